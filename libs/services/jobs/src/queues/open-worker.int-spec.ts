import { once } from 'node:events';
import { KlosetError } from '@etcd-kloset/errors';
import { describeWith, reserveFreePorts, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { Queue } from 'bullmq';
import { connectRedis } from '../redis/connect-redis.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { sampleBackupJob, samplePutJob, sampleSealJob } from '../spec-support/job-data.ts';
import { JobSystem } from '../spec-support/job-system.ts';
import { isUnfinished, parseJobFailure } from './job-state.ts';
import { openQueue } from './open-queue.ts';
import { drainWorker } from './open-worker.ts';
import { findUnservedQueues, queueDepths, queuesWithWork } from './queue-depths.ts';
import { QUEUE_POLICIES } from './queue-policies.ts';

/**
 * Renews locks and checks for stalled jobs often. The lock duration stays long, so a slow machine loses no
 * lock.
 */
const WATCHFUL = { lockRenewMs: 100, stalledIntervalMs: 500 };

await describeWith(requireRedis(), 'a queue worker', (program) => {
  let system: JobSystem;
  beforeEach(async () => {
    system = await JobSystem.start(program);
  });
  afterEach(() => system.stop());

  it('processes jobs and stores their return values', async () => {
    const queue = system.openQueue('chunks');
    const data = sampleSealJob();
    system.startWorker('chunks', (job, _token, _signal) =>
      Promise.resolve({ sequence: job.data.chunk.sequence }),
    );
    const job = await queue.add('seal', data);
    const { id } = job;
    expect((await system.waitForJobState(queue, id!, 'completed')).returnvalue).toEqual({ sequence: 0 });
    expect(await isUnfinished(job)).toBe(false);
    expect(await isUnfinished(undefined)).toBe(false);
    expect(await isUnfinished(await queue.add('seal', data, { delay: 60_000 }))).toBe(true);
  });

  it('postpones a job without using up an attempt while Redis is full', async () => {
    const { client } = system.redis;
    const queue = system.openQueue('backups.main');
    const job = await queue.add('backup', sampleBackupJob(), { attempts: 1, delay: 60_000 });
    let runs = 0;
    await client.config('SET', 'maxmemory', '1');
    system.startWorker('backups.main', async (_job, _token, _signal) => {
      runs++;
      await client.set('result', 'done');
    });
    for (const taken of [1, 2, 3]) {
      await job.changeDelay(1);
      await pollUntil(
        async () => (await queue.getJob(job.id!))!.attemptsStarted >= taken && (await job.isDelayed()),
      );
    }
    expect(runs).toBe(1);
    await client.config('SET', 'maxmemory', '0');
    await job.promote();
    expect((await system.waitForJobState(queue, job.id!, 'completed')).attemptsMade).toBe(1);
  });

  it('keeps the lock of a running job while Redis is full', async () => {
    const { client } = system.redis;
    const queue = system.openQueue('backups.main');
    const mayEnd = Promise.withResolvers<undefined>();
    system.startWorker('backups.main', (_job, _token, _signal) => mayEnd.promise, WATCHFUL);
    const { id } = await queue.add('backup', sampleBackupJob());
    await system.waitForJobState(queue, id!, 'active');
    await client.config('SET', 'maxmemory', '1');
    const lock = `${queue.toKey(id!)}:lock`;
    await client.pexpire(lock, 20_000);
    await pollUntil(async () => (await client.pttl(lock)) > 20_000);
    await client.config('SET', 'maxmemory', '0');
    mayEnd.resolve(undefined);
    expect((await system.waitForJobState(queue, id!, 'completed')).stalledCounter).toBe(0);
  });

  it('fails a job immediately on a non-retryable error and keeps its code and advice', async () => {
    const queue = system.openQueue('backups.main');
    system.startWorker('backups.main', (_job, _token, _signal) =>
      Promise.reject(
        new KlosetError('etcd.denied', 'The cluster refuses us.', { advice: 'Give us a role.' }),
      ),
    );
    const { id } = await queue.add('backup', sampleBackupJob());
    const job = await system.waitForJobState(queue, id!, 'failed');
    expect(job.attemptsMade).toBe(1);
    expect(parseJobFailure(job)).toEqual({
      code: 'etcd.denied',
      message: 'The cluster refuses us.',
      advice: 'Give us a role.',
    });
  });

  it('does not mistake a socket error from etcd for a Redis error', async () => {
    const queue = system.openQueue('backups.main');
    system.startWorker('backups.main', (_job, _token, _signal) =>
      Promise.reject(new KlosetError('etcd.unreachable', 'a:2379 broke off: read ECONNRESET.')),
    );
    const { id } = await queue.add('backup', sampleBackupJob());
    expect(parseJobFailure(await system.waitForJobState(queue, id!, 'failed'))?.code).toBe(
      'etcd.unreachable',
    );
  });

  it('retries retryable and unexpected errors', async () => {
    const queue = system.openQueue('chunks');
    const errors = [
      new KlosetError('etcd.unreachable', 'Away.', { retryable: true }),
      new TypeError('x is not a function'),
    ];
    system.startWorker('chunks', (_job, _token, _signal) => {
      const error = errors.shift();
      return error === undefined ? Promise.resolve('done') : Promise.reject(error);
    });
    const { id } = await queue.add('seal', sampleSealJob());
    const job = await system.waitForJobState(queue, id!, 'completed');
    expect(job.attemptsMade).toBe(3);
    expect(parseJobFailure(job)).toEqual({ code: 'job.unexpected', message: 'x is not a function' });
  });

  it('fails a job after the number of attempts in its policy', async () => {
    const queue = system.openQueue('chunks');
    system.startWorker('chunks', (_job, _token, _signal) => Promise.reject(new Error('again')));
    const { id } = await queue.add('seal', sampleSealJob());
    expect((await system.waitForJobState(queue, id!, 'failed')).attemptsMade).toBe(
      QUEUE_POLICIES.chunks.attempts,
    );
  });

  it('pauses the whole queue when the store throttles requests', async () => {
    const queue = system.openQueue('puts.s3.main');
    const busy = new KlosetError('storage.busy', 'Slow down.', { retryable: true });
    const tries: number[] = [];
    const worker = system.startWorker(
      'puts.s3.main',
      (_job, _token, _signal) => (tries.push(Date.now()) === 1 ? Promise.reject(busy) : Promise.resolve(1)),
      {
        concurrency: 1,
      },
    );
    const failed = once(worker, 'failed');
    const first = await queue.add('put', samplePutJob());
    await failed;
    const second = await queue.add('put', samplePutJob());
    await system.waitForJobState(queue, second.id!, 'completed');
    await system.waitForJobState(queue, first.id!, 'completed');
    // Only the queue pause explains this delay: the second job has no back-off, and the first job's is at
    // most a second.
    expect(tries[1]! - tries[0]!).toBeGreaterThan(1500);
    expect(await queue.getRateLimitTtl(1_000_000)).toBeLessThanOrEqual(0);
  });

  it('rejects invalid jobs both when they are added and when they are processed', async () => {
    const queue = system.openQueue('chunks');
    await expect(queue.add('seal', { ...sampleSealJob(), level: 99 })).rejects.toMatchObject({
      code: 'job.invalid',
    });
    await expect(queue.addBulk([{ name: 'seal', data: {} as never }])).rejects.toMatchObject({
      code: 'job.invalid',
    });
    const labels = Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`l${at}`, 'x'.repeat(400)]));
    await expect(
      system.openQueue('backups.main').add('backup', sampleBackupJob({ labels })),
    ).rejects.toMatchObject({
      code: 'job.too-large',
    });

    let ran = false;
    system.startWorker('chunks', (_job, _token, _signal) => Promise.resolve((ran = true)));
    const raw = new Queue('chunks', { connection: system.redis.client, prefix: system.redis.prefix });
    const { id } = await raw.add('seal', { ...sampleSealJob(), level: 'secret-value' }, { attempts: 5 });
    const failed = await system.waitForJobState(queue, id!, 'failed');
    expect(parseJobFailure(failed)).toMatchObject({ code: 'job.invalid' });
    expect(failed.failedReason).not.toContain('secret-value');
    expect(ran).toBe(false);
    await raw.close();
  });

  it('reruns a job whose worker has died', async () => {
    const queue = system.openQueue('chunks');
    const stuck = system.startWorker(
      'chunks',
      (_job, _token, _signal) => new Promise(() => undefined),
      WATCHFUL,
    );
    const { id } = await queue.add('seal', sampleSealJob());
    await system.waitForJobState(queue, id!, 'active');
    await stuck.close(true);
    // Simulate the expiry of the lock.
    await system.redis.client.del(`${system.redis.prefix}:chunks:${id}:lock`);
    system.startWorker('chunks', (_job, _token, _signal) => Promise.resolve('by another'), WATCHFUL);
    const job = await system.waitForJobState(queue, id!, 'completed');
    expect(job.returnvalue).toBe('by another');
    expect(job.stalledCounter).toBe(1);
  });

  it('renews the lock of a job and aborts the job when the lock is lost', async () => {
    const queue = system.openQueue('chunks');
    const reasons: unknown[] = [];
    let runs = 0;
    const worker = system.startWorker(
      'chunks',
      async (_job, _token, signal) => {
        if (++runs > 1) return 'second';
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        reasons.push((signal.reason as KlosetError).code);
        throw signal.reason;
      },
      WATCHFUL,
    );
    const renewed = new Promise((resolve) => worker.once('locksRenewed', resolve));
    const { id } = await queue.add('seal', sampleSealJob());
    await renewed;
    await system.redis.client.del(`${system.redis.prefix}:chunks:${id}:lock`);
    expect((await system.waitForJobState(queue, id!, 'completed')).returnvalue).toBe('second');
    expect(reasons).toEqual(['job.lock-lost']);
  });

  it('continues after Redis was killed and restarted', async () => {
    const queue = system.openQueue('chunks');
    let go: (value: string) => void = () => undefined;
    const released = new Promise<string>((resolve) => (go = resolve));
    system.startWorker('chunks', (_job, _token, _signal) => released, { concurrency: 1 });
    const first = await queue.add('seal', sampleSealJob());
    await system.waitForJobState(queue, first.id!, 'active');
    await system.server.kill();
    go('done');
    await system.server.restart();
    expect((await system.waitForJobState(queue, first.id!, 'completed')).returnvalue).toBe('done');
    const second = await queue.add('seal', sampleSealJob());
    await system.waitForJobState(queue, second.id!, 'completed');
  });

  describe('during shutdown', () => {
    it('finishes running jobs and accepts no new ones', async () => {
      const queue = system.openQueue('chunks');
      let go: (value: string) => void = () => undefined;
      const released = new Promise<string>((resolve) => (go = resolve));
      const worker = system.startWorker('chunks', (_job, _token, _signal) => released, { concurrency: 1 });
      const first = await queue.add('seal', sampleSealJob());
      await system.waitForJobState(queue, first.id!, 'active');
      const drained = drainWorker(worker, 60_000);
      const second = await queue.add('seal', sampleSealJob());
      go('done');
      await drained;
      expect(await (await queue.getJob(first.id!))!.getState()).toBe('completed');
      expect(await (await queue.getJob(second.id!))!.getState()).toBe('waiting');
    });

    it('returns unfinished jobs to the queue without using up an attempt', async () => {
      const queue = system.openQueue('chunks');
      const reasons: unknown[] = [];
      const began = Promise.withResolvers<undefined>();
      const worker = system.startWorker('chunks', async (_job, _token, signal) => {
        began.resolve(undefined);
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        reasons.push((signal.reason as KlosetError).code);
        throw new KlosetError('chunk.odd', 'Any error counts for an interruption now.');
      });
      const { id } = await queue.add('seal', sampleSealJob());
      await began.promise;
      await drainWorker(worker, 0);
      expect(reasons).toEqual(['job.interrupted']);
      await system.waitForJobState(queue, id!, 'waiting');
      system.startWorker('chunks', (_job, _token, _signal) => Promise.resolve('by another'));
      const job = await system.waitForJobState(queue, id!, 'completed');
      expect([job.returnvalue, job.attemptsMade]).toEqual(['by another', 1]);
    });

    it('does not wait for a job that ignores its signal, and disconnects when that job ends', async () => {
      const queue = system.openQueue('chunks');
      const began = Promise.withResolvers<undefined>();
      const released = Promise.withResolvers<undefined>();
      const worker = system.startWorker('chunks', (_job, _token, _signal) => {
        began.resolve(undefined);
        return released.promise;
      });
      const { id } = await queue.add('seal', sampleSealJob());
      // Wait for the processor to start. A job that is only active in Redis would be returned to the queue.
      await began.promise;
      await drainWorker(worker, 0);
      expect(await (await queue.getJob(id!))!.getState()).toBe('active');
      const paused = once(worker, 'paused');
      released.resolve(undefined);
      await paused;
      const name = Buffer.from('chunks').toString('base64');
      await pollUntil(async () => !String(await system.redis.client.client('LIST')).includes(name));
    });

    it('does not wait for an unavailable Redis', async () => {
      const queue = system.openQueue('chunks');
      let go: (value: string) => void = () => undefined;
      const released = new Promise<string>((resolve) => (go = resolve));
      const worker = system.startWorker('chunks', (_job, _token, _signal) => released);
      const { id } = await queue.add('seal', sampleSealJob());
      await system.waitForJobState(queue, id!, 'active');
      system.server.pause();
      go('done');
      await drainWorker(worker, 0);
      system.server.resume();
    });
  });

  it('has its queue depth reported by queueDepths', async () => {
    const queue = system.openQueue('chunks');
    const empty = {
      queue: 'chunks',
      waiting: 0,
      active: 0,
      delayed: 0,
      waitingChildren: 0,
      failed: 0,
      completed: 0,
      oldestWaitMs: 0,
    };
    expect(await queueDepths(system.redis, ['chunks', 'backups.main'])).toEqual([
      empty,
      { ...empty, queue: 'backups.main' },
    ]);
    await queue.add('seal', sampleSealJob(), { timestamp: Date.now() - 60_000 });
    await queue.add('seal', sampleSealJob());
    await queue.add('seal', sampleSealJob(), { delay: 60_000 });
    const [depth] = await queueDepths(system.redis, ['chunks']);
    expect(depth).toMatchObject({ waiting: 2, delayed: 1 });
    expect(depth!.oldestWaitMs).toBeGreaterThanOrEqual(60_000);

    // Jobs in a paused queue still count as waiting. The alert for an unserved queue relies on this.
    await queue.pause();
    expect(await queueDepths(system.redis, ['chunks'])).toMatchObject([{ waiting: 2 }]);

    // The wait of a delayed job counts from the time it became due.
    const hour = 3_600_000;
    const times = { timestamp: Date.now() - hour, delay: hour - 60_000 };
    const late = await system.openQueue('backups.main').add('backup', sampleBackupJob(), times);
    await late.promote();
    const [ofBackups] = await queueDepths(system.redis, ['backups.main']);
    expect(ofBackups).toMatchObject({ waiting: 1, delayed: 0 });
    expect(ofBackups!.oldestWaitMs).toBeGreaterThanOrEqual(60_000);
    expect(ofBackups!.oldestWaitMs).toBeLessThan(1_800_000);
  });

  it('counts jobs with a priority as waiting, and reports that no worker takes them', async () => {
    const queue = system.openQueue('backups.main');
    await queue.add('backup', sampleBackupJob(), { priority: 1, timestamp: Date.now() - 60_000 });
    expect(await queuesWithWork(system.redis, ['chunks', 'backups.main'])).toEqual(['backups.main']);
    // A newer job without a priority is taken first, and must not hide the older one.
    await queue.add('backup', sampleBackupJob());
    expect(await queueDepths(system.redis, ['chunks', 'backups.main'])).toMatchObject([
      { waiting: 0, oldestWaitMs: 0 },
      { waiting: 2 },
    ]);
    expect(await findUnservedQueues(system.redis, ['backups.main'], 30_000)).toEqual(['backups.main']);
  });
});

await describeWith(requireRedis(), 'a queue with a failFast handle', (program) => {
  it('rejects jobs while Redis is unavailable and accepts them once it is back', async () => {
    const [port] = await reserveFreePorts(1);
    const redis = connectRedis({ url: `redis://127.0.0.1:${port}`, failFast: true });
    const queue = openQueue(redis, 'chunks');
    const add = (jobId: string): Promise<unknown> =>
      orRedisError(queue.add('seal', sampleSealJob(), { jobId }));
    await expect(add('never')).rejects.toMatchObject({ code: 'redis.unreachable' });
    const server = await RedisServer.start(program, { port });
    // Use fixed job ids, because an add that timed out may still have reached Redis.
    await pollUntil(() =>
      add('first')
        .then(() => true)
        .catch(() => false),
    );
    await server.kill();
    await expect(add('never-either')).rejects.toMatchObject({ code: 'redis.unreachable' });
    await server.restart();
    await pollUntil(() =>
      add('second')
        .then(() => true)
        .catch(() => false),
    );
    expect(await queue.getWaitingCount()).toBe(2);
    expect(await isUnfinished(await queue.getJob('first'))).toBe(true);
    await queue.close();
    await redis.close();
    await server.stop();
  });
});

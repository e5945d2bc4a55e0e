import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { type BackupResult } from '../backup/backup-job.ts';
import { requestCancel } from '../backup/cancel-flag.ts';
import { JobsError } from '../errors.ts';
import { consumeEvents } from '../events/consume-events.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { isFinished } from '../queues/job-state.ts';
import { openQueue } from '../queues/open-queue.ts';
import { drainWorker, openWorker } from '../queues/open-worker.ts';
import { backupsQueue, REQUESTS_QUEUE } from '../queues/queue-names.ts';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { RESULT } from '../spec-support/sample-events.ts';
import { FakeService, type FakeServiceOptions } from '../spec-support/fake-service.ts';
import { followBackup, type FollowBackupOptions, waitForBackup } from './follow-backup.ts';
import { requestBackup } from './request-backup.ts';
import { readRequestState } from './request-state.ts';

await describeWith(requireRedis(), 'following a backup request', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let service: FakeService | undefined;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  beforeEach(() => redis.client.flushall());
  afterEach(async () => {
    await service?.close();
    service = undefined;
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  function serve(options: FakeServiceOptions = {}): void {
    service = new FakeService(redis, options);
  }
  async function follow(request: string, options: FollowBackupOptions = {}): Promise<CloudEvent[]> {
    const events: CloudEvent[] = [];
    for await (const event of followBackup(redis, request, options)) events.push(event);
    return events;
  }
  const eventTypes = (events: readonly CloudEvent[]): string[] => events.map(({ type }) => type);
  const ask = (cluster: string) => requestBackup(redis, { cluster });
  const failing = (): never => {
    throw new JobsError('etcd.unreachable' as 'job.invalid', 'No member answers.', {
      advice: 'Look at them.',
    });
  };
  async function until(condition: () => Promise<boolean>): Promise<void> {
    while (!(await condition())) await sleep(5);
  }
  async function untilFinished(backup: string): Promise<void> {
    const queue = openQueue(redis, backupsQueue('main'));
    await until(async () => isFinished(await queue.getJobState(backup)));
    await queue.close();
  }
  /** Makes the job look as if it had finished an hour ago. */
  async function age(backup: string): Promise<void> {
    await redis.client.hset(`${redis.prefix}:backups.main:${backup}`, 'finishedOn', Date.now() - 3_600_000);
  }

  it('yields the events from the request to the commit', async () => {
    serve();
    const { request } = await ask('prod');
    const events = await follow(request, { progress: true });
    expect(eventTypes(events)).toEqual([
      'backup.requested',
      'backup.started',
      'backup.progress',
      'backup.committed',
    ]);
    expect(events.at(-1)).toMatchObject({
      subject: 'prod',
      data: { backup: request, result: { cluster: 'prod' } },
    });
    expect(await readRequestState(redis, request)).toMatchObject({
      state: 'accepted',
      backup: request,
      joined: false,
    });
  });

  it('yields the same events after the backup has finished, by default without progress', async () => {
    serve();
    const { request } = await ask('prod');
    const first = await follow(request, { progress: true });
    const later = await follow(request);
    expect(later).toEqual(first.filter(({ type }) => type !== 'backup.progress'));
    expect(await waitForBackup(redis, request)).toEqual({ ...RESULT, cluster: 'prod' });
  });

  it('waits until a service is running', async () => {
    const { request } = await ask('prod');
    const result = waitForBackup(redis, request);
    await sleep(20);
    serve();
    expect(await result).toMatchObject({ cluster: 'prod', proof: 'proven' });
  });

  it('switches to the backup that the request joined', async () => {
    const gate = Promise.withResolvers<undefined>();
    serve({
      backup: async (cluster) => {
        await gate.promise;
        return { ...RESULT, cluster };
      },
    });
    const first = await ask('prod');
    await until(async () => (await readRequestState(redis, first.request)) !== undefined);
    const second = await ask('prod');
    await until(async () => (await readRequestState(redis, second.request)) !== undefined);
    const [one, two] = [follow(first.request), follow(second.request)];
    gate.resolve(undefined);
    const events = await two;
    expect(events.find(({ type }) => type === 'backup.requested')).toMatchObject({
      data: { request: second.request, backup: first.request, joined: true },
    });
    expect(events.at(-1)).toEqual((await one).at(-1));
    expect(events.at(-1)).toMatchObject({ type: 'backup.committed', data: { backup: first.request } });
  });

  it.each(['unproven', 'mismatch'] as const)('returns a result whose proof is %s', async (proof) => {
    serve({ backup: (cluster): BackupResult => ({ ...RESULT, cluster, proof, proofReason: 'because' }) });
    const { request } = await ask('prod');
    expect(eventTypes(await follow(request)).slice(-2)).toEqual([`backup.${proof}`, 'backup.committed']);
    expect(await waitForBackup(redis, request)).toMatchObject({ proof, proofReason: 'because' });
  });

  it('throws the error code of a failed backup', async () => {
    serve({ backup: failing });
    const { request } = await ask('prod');
    expect((await follow(request)).at(-1)).toMatchObject({
      type: 'backup.failed',
      data: { backup: request },
    });
    await expect(waitForBackup(redis, request)).rejects.toMatchObject({
      name: 'JobsError',
      code: 'etcd.unreachable',
      message: 'No member answers.',
      advice: 'Look at them.',
    });
  });

  it('reports the refusal for an unknown cluster', async () => {
    serve();
    const { request } = await ask('no-such-cluster');
    expect(eventTypes(await follow(request))).toEqual(['request.refused']);
    await expect(waitForBackup(redis, request)).rejects.toMatchObject({ code: 'cluster.unknown' });
  });

  it.each([
    ['committed', undefined, ['backup.committed']],
    [
      'mismatch',
      (): BackupResult => ({ ...RESULT, corruptMembers: ['b'] }),
      ['backup.mismatch', 'backup.committed'],
    ],
    ['failed', failing, ['backup.failed']],
  ])('falls back to the job state if the events are missing: %s', async (_what, backup, types) => {
    serve({ backup, emitsEvents: false });
    const { request } = await ask('prod');
    await untilFinished(request);
    await age(request);
    const events = await follow(request);
    expect(eventTypes(events)).toEqual(types);
    expect(events[0]).toMatchObject({
      id: `${request}/${types[0]!.slice('backup.'.length)}`,
      time: new Date(
        Number(await redis.client.hget(`${redis.prefix}:backups.main:${request}`, 'finishedOn')),
      ).toISOString(),
    });
  });

  it('keeps the event source of the installation, even if the events are missing', async () => {
    const named = connectRedis({ url: server.url, source: '/etcd-kloset/berlin' });
    const sources = new Set<string>();
    for (const emitsEvents of [true, false]) {
      service = new FakeService(named, { emitsEvents });
      for (const cluster of ['prod', 'no-such-cluster']) {
        const { request } = await ask(cluster);
        if (!emitsEvents && cluster === 'prod') {
          await untilFinished(request);
          await age(request);
        }
        for (const event of await follow(request)) sources.add(event.source);
      }
      await service.close();
    }
    service = undefined;
    await named.close();
    expect([...sources]).toEqual(['/etcd-kloset/berlin']);
  });

  it('works with the restricted Redis user from the README, who cannot modify backups', async () => {
    const readme = readFileSync(path.join(import.meta.dirname, '../../README.md'), 'utf8');
    const [createUser, allowGroups] = readme
      .match(/(?<=ACL )SETUSER [^`]*/g)!
      .map((text) => text.trim().split(/\s+/));
    await redis.client.call('ACL', ...createUser!);
    const theirs = connectRedis({ url: server.url.replace('://', '://payments:PASSWORD@') });
    const stream = `${theirs.prefix}:events`;
    await expect(theirs.client.xreadgroup('GROUP', 'webhooks', 'a', 'STREAMS', stream, '>')).rejects.toThrow(
      'NOPERM',
    );
    await redis.client.call('ACL', ...allowGroups!);
    for (const line of [
      'DEL @',
      'XTRIM @ MAXLEN 0',
      'XADD @ * a b',
      'XGROUP DESTROY @ webhooks',
      'XGROUP SETID @ webhooks $',
    ]) {
      const [command, ...words] = line.replace('@', stream).split(' ');
      await expect(theirs.client.call(command!, ...words)).rejects.toThrow('NOPERM');
    }
    await expect(theirs.client.eval("return redis.call('DEL', KEYS[1])", 1, stream)).rejects.toThrow(
      /access|permission/,
    );
    const got = Promise.withResolvers<string>();
    const ending = new AbortController();
    const consuming = consumeEvents(theirs, {
      group: 'payments',
      consumer: 'a',
      from: '0',
      signal: ending.signal,
      handler: ({ type }) => got.resolve(type),
      onPoison: () => undefined,
    });
    for (const emitsEvents of [true, false]) {
      serve({ emitsEvents });
      const { request } = await requestBackup(theirs, { cluster: 'prod' });
      if (!emitsEvents) await untilFinished(request).then(() => age(request));
      expect(await waitForBackup(theirs, request)).toMatchObject({ proof: 'proven' });
      await service!.close();
      const change = theirs.client.hset(`${theirs.prefix}:backups.main:${request}`, 'data', '{}');
      await expect(change).rejects.toThrow('NOPERM');
    }
    service = undefined;
    expect(await got.promise).toBe('backup.requested');
    ending.abort();
    await consuming;
    await expect(requestCancel(theirs, randomUUID())).rejects.toMatchObject({ code: 'redis.denied' });
    await theirs.close();
  });

  it('ignores an earlier failure reason of a committed backup whose events are missing', async () => {
    const { request } = await ask('prod');
    serve({
      backup: async (cluster) => {
        // A snapshot worker records this reason while the store is unavailable.
        const reason = '[storage.busy] Slow down.';
        await redis.client.hset(`${redis.prefix}:backups.main:${request}`, 'failedReason', reason);
        return { ...RESULT, cluster };
      },
      emitsEvents: false,
    });
    await untilFinished(request);
    await age(request);
    expect(await waitForBackup(redis, request)).toEqual({ ...RESULT, cluster: 'prod' });
  });

  it('reports a refusal from the request state if the event is missing', async () => {
    serve({ emitsEvents: false });
    const { request } = await ask('no-such-cluster');
    await until(async () => (await readRequestState(redis, request)) !== undefined);
    expect(eventTypes(await follow(request))).toEqual(['request.refused']);
  });

  it('finds the events among thousands of unrelated ones', async () => {
    serve();
    const { request } = await ask('prod');
    await waitForBackup(redis, request);
    const noise = redis.client.pipeline();
    for (let at = 0; at < 2000; at++)
      noise.xadd(keys.events(redis.prefix), '*', 'type', 'store.reachable', 'event', '{}');
    await noise.exec();
    expect((await follow(request)).at(-1)!.type).toBe('backup.committed');
  });

  it('throws request.unknown for an unknown or expired request', async () => {
    for (const request of [randomUUID(), 'no uuid']) {
      await expect(follow(request)).rejects.toMatchObject({ code: 'request.unknown' });
      await expect(waitForBackup(redis, request)).rejects.toMatchObject({ code: 'request.unknown' });
    }
    serve({ emitsEvents: false });
    const { request } = await ask('prod');
    await untilFinished(request);
    await redis.client.del(`${redis.prefix}:backups.main:${request}`);
    await expect(waitForBackup(redis, request)).rejects.toMatchObject({ code: 'request.unknown' });
  });

  it('throws request.unknown if the request job completed but Redis lost its state', async () => {
    const worker = openWorker(redis, REQUESTS_QUEUE, () => Promise.resolve());
    try {
      const { request } = await ask('prod');
      await expect(waitForBackup(redis, request)).rejects.toMatchObject({ code: 'request.unknown' });
    } finally {
      await drainWorker(worker, 100);
    }
  });

  it('follows the backup that the request job names, if Redis lost only the state of the request', async () => {
    serve();
    const { request } = await ask('prod');
    const result = await waitForBackup(redis, request);
    await redis.client.del(keys.request(redis.prefix, request));
    expect(await waitForBackup(redis, request)).toEqual(result);
  });

  it('throws the failure of a request job that could not be processed', async () => {
    const worker = openWorker(redis, REQUESTS_QUEUE, () => {
      throw new JobsError('job.invalid', 'It cannot be read.');
    });
    try {
      const { request } = await ask('prod');
      await expect(waitForBackup(redis, request)).rejects.toMatchObject({ code: 'job.invalid' });
    } finally {
      await drainWorker(worker, 100);
    }
  });

  it('stops on abort, and waitForBackup throws the abort reason', async () => {
    const { request } = await ask('prod');
    const controller = new AbortController();
    const waiting = waitForBackup(redis, request, { signal: controller.signal });
    const following = follow(request, { signal: controller.signal });
    controller.abort(new Error('we go home'));
    await expect(waiting).rejects.toThrow('we go home');
    expect(await following).toEqual([]);
  });

  it('survives a restart of Redis', async () => {
    const [begun, gate] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    serve({
      backup: async (cluster) => {
        begun.resolve(undefined);
        await gate.promise;
        return { ...RESULT, cluster };
      },
    });
    const { request } = await ask('prod');
    const result = waitForBackup(redis, request);
    await begun.promise;
    await server.kill();
    await server.restart();
    gate.resolve(undefined);
    expect(await result).toMatchObject({ proof: 'proven' });
  });
});

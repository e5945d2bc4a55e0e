import { randomUUID } from 'node:crypto';
import {
  addChild,
  backupsQueue,
  CHUNKS_QUEUE,
  connectRedis,
  drainWorker,
  type JobQueue,
  openQueue,
  openWorker,
  QUEUE_POLICIES,
  type RedisHandle,
  Staging,
  waitForChildren,
} from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { until } from '../spec-support/call.ts';
import { describeJob } from './job-view.ts';

const QUEUE = backupsQueue('main');
const MIB = 1024 * 1024;

await describeWith(requireRedis(), 'a backup whose chunks are being processed', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let backups: JobQueue<typeof QUEUE>;
  let chunks: JobQueue<typeof CHUNKS_QUEUE>;
  let staging: Staging;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
    backups = openQueue(redis, QUEUE);
    chunks = openQueue(redis, CHUNKS_QUEUE);
    const limits = { totalBytes: 32 * MIB, perStoreBytes: 32 * MIB, perBackupBytes: 32 * MIB };
    staging = new Staging(redis, { ...limits, expiryMs: 600_000 });
  });
  afterAll(async () => {
    staging.close();
    await Promise.all([backups.close(), chunks.close()]);
    await redis.close();
    await server.stop();
  });

  it('shows how many chunks are stored, although no worker holds its job', async () => {
    const [backup, attempt] = [randomUUID(), randomUUID()];
    await staging.beginAttempt(backup, attempt, 'main');
    const requestedAt = new Date().toISOString();
    const startedAt = '2026-11-24T19:31:45.123Z';
    const known = { cluster: 'prod', store: 'main', trigger: 'api', attempt, startedAt } as const;
    const data = { version: 1, backup, ...known } as const;
    await backups.add('backup', { ...data, requestedAt, step: 'read' }, { jobId: backup });
    const progress = {
      stage: 'wait',
      streamBytes: 9,
      chunks: { cut: 2, stored: 0 },
      storedBytes: 0,
    } as const;
    const worker = openWorker(redis, QUEUE, async (job, token) => {
      const parent = { id: job.id!, queue: job.queueQualifiedName };
      const chunk = { backup, attempt, sequence: 0 };
      const encryptionJob = {
        version: 1,
        chunk,
        store: 'main',
        cluster: 'c'.repeat(32),
        epoch: 1,
        bytes: 3,
        level: 3,
      };
      await addChild(parent, chunks, { ...encryptionJob, version: 1 });
      await job.updateProgress(progress);
      await job.updateData({ ...job.data, step: 'commit' });
      await waitForChildren(redis, job, token);
    });
    const look = async () => describeJob(redis, { job: (await backups.getJob(backup))!, queue: backups });
    await until(
      () => backups.getJobState(backup),
      (state) => state === 'waiting-children',
    );
    expect(await look()).toMatchObject({ state: 'running', progress, startedAt, attempts: { made: 1 } });

    const chunk = { backup, attempt, sequence: 0 };
    await staging.reserveAndPut(chunk, 'main', Buffer.from('plain'));
    const encryptedChunk = await staging.replaceBySealed(
      chunk,
      Buffer.from('sealed'),
      'd'.repeat(64),
      'a mac',
    );
    await staging.stored(chunk, encryptedChunk);
    expect((await look())?.progress).toEqual({ ...progress, chunks: { cut: 2, stored: 1 }, storedBytes: 6 });
    await drainWorker(worker, 0);
  });

  it('shows its due time while it is delayed', async () => {
    const backup = randomUUID();
    const of = { version: 1, backup, cluster: 'late', store: 'main', trigger: 'schedule' } as const;
    const data = { ...of, requestedAt: new Date().toISOString(), step: 'read' } as const;
    const job = await backups.add('backup', data, { jobId: backup, delay: 3_600_000 });
    const look = () => describeJob(redis, { job, queue: backups });
    const dueAt = new Date(job.timestamp + 3_600_000).toISOString();
    expect(await look()).toMatchObject({ state: 'delayed', dueAt });
    await job.promote();
    expect((await look())?.dueAt).toBeUndefined();
    await job.remove();
  });

  it('counts the running attempt and the attempts whose worker died', async () => {
    const backup = randomUUID();
    const requestedAt = new Date().toISOString();
    const data = { version: 1, backup, cluster: 'cut', store: 'main', trigger: 'api' } as const;
    const { attempts } = QUEUE_POLICIES.backups;
    await backups.add('backup', { ...data, requestedAt, step: 'read' }, { jobId: backup });
    const made = async () => {
      const view = await describeJob(redis, { job: (await backups.getJob(backup))!, queue: backups });
      return view?.attempts;
    };
    expect(await made()).toEqual({ made: 0, most: attempts });
    const work = () =>
      openWorker(redis, QUEUE, () => new Promise(() => undefined), { stalledIntervalMs: 500 });
    const killed = work();
    await until(made, (now) => now?.made === 1);
    await killed.close(true);
    // Delete the lock to simulate its expiry. A very short lock could also expire for a live worker.
    await redis.client.del(backups.toKey(`${backup}:lock`));
    const next = work();
    await until(made, (now) => now?.made === 2);
    await next.close(true);
  });
});

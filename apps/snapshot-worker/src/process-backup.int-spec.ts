import { randomUUID } from 'node:crypto';
import {
  type BackupJob,
  type BackupResult,
  backupsQueue,
  connectRedis,
  type JobQueue,
  openQueue,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { createLogger } from '@etcd-kloset/platform';
import { StorageError } from '@etcd-kloset/storage';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { DelayedError, type Job, Worker } from 'bullmq';
import { type BackupRun } from './context.ts';
import { cleanUpFailureAndPrepareRetry } from './process-backup.ts';

const QUEUE = backupsQueue('main');
const TOKEN = 'token';
const OUTAGE_MS = 3_600_000;

await describeWith(requireRedis(), 'a backup whose store is unavailable', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let queue: JobQueue<typeof QUEUE>;
  /** Takes a job only when a test asks for one. */
  let worker: Worker<BackupJob, BackupResult>;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
    queue = openQueue(redis, QUEUE);
    worker = new Worker(QUEUE, undefined, { connection: redis.client, prefix: redis.prefix });
  });
  afterAll(async () => {
    await worker.close();
    await queue.close();
    await redis.close();
    await server.stop();
  });

  async function add(waitedMs: number): Promise<void> {
    const backup = randomUUID();
    const of = { version: 1, backup, cluster: 'prod', store: 'main', trigger: 'api' } as const;
    const data = { ...of, requestedAt: new Date().toISOString(), step: 'commit' } as const;
    await queue.add('backup', data, { jobId: backup, timestamp: Date.now() - waitedMs });
  }
  const take = async (): Promise<Job<BackupJob, BackupResult>> => await worker.getNextJob(TOKEN);
  const fail = (job: Job<BackupJob, BackupResult>): Promise<unknown> => {
    const config = { limits: { storeOutage: OUTAGE_MS } };
    const log = createLogger({ service: 'test', level: 'error' });
    const run = { config, job, log, redis, token: TOKEN } as unknown as BackupRun;
    return cleanUpFailureAndPrepareRetry(
      run,
      new StorageError('storage.busy', 'Slow down.', { retryable: true }),
    );
  };

  it('waits for the full outage timeout regardless of its time in the queue, and then fails', async () => {
    await add(2 * OUTAGE_MS);
    const first = await take();
    expect(await fail(first)).toBeInstanceOf(DelayedError);
    expect(await first.getState()).toBe('delayed');

    await first.promote();
    const second = await take();
    const since = Date.parse(second.data.outageSince!);
    // Backdate the start of the outage.
    await second.updateData({ ...second.data, outageSince: new Date(since - OUTAGE_MS).toISOString() });
    expect(await fail(second)).toMatchObject({ code: 'storage.busy', retryable: false });
  });
});

import { DoubtfulBackupError } from '@etcd-kloset/kloset';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  backupsQueue,
  claimRunning,
  connectRedis,
  drainWorker,
  type JobQueue,
  JobsError,
  keys,
  openQueue,
  openWorker,
  type RedisHandle,
  type BackupResult,
} from '@etcd-kloset/jobs/internal';
import { createLogger, startTelemetry, type Telemetry } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { sampleBackupResult } from '../spec-support/backup-worker.ts';
import { finalizeBackup } from './finalize-backups.ts';

const QUEUE = backupsQueue('main');
const SNAPSHOT = '20261124t193145123z-9f86d081';

await describeWith(requireRedis(), 'a finished backup', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let queue: JobQueue<typeof QUEUE>;
  let telemetry: Telemetry;
  let lines: string[];
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
    queue = openQueue(redis, QUEUE);
  });
  afterAll(async () => {
    await queue.close();
    await redis.close();
    await server.stop();
  });
  const log = createLogger({ service: 'api', destination: { write: (line) => void lines.push(line) } });
  beforeEach(async () => {
    lines = [];
    telemetry = await startTelemetry('api', {}, log);
  });
  afterEach(() => telemetry.shutdown());

  async function runJob(work: () => BackupResult, doubtfulResult?: BackupResult) {
    const backup = randomUUID();
    const data = {
      ...({ version: 1, backup, cluster: 'prod', store: 'main', step: 'read', trigger: 'schedule' } as const),
      requestedAt: new Date().toISOString(),
      attempt: randomUUID(),
      doubtfulResult,
    };
    await queue.add('backup', data, { jobId: backup });
    const worker = openWorker(redis, QUEUE, () => Promise.resolve().then(work));
    const state = (await Promise.race([
      once(worker, 'completed').then(() => 'completed'),
      once(worker, 'failed').then(() => 'failed'),
    ])) as 'completed' | 'failed';
    await drainWorker(worker, 0);
    const job = (await queue.getJob(backup))!;
    const staging = { endAttempt: () => Promise.resolve() };
    return { backup, job, state, parts: { redis, staging, metrics: telemetry.metrics, log } };
  }

  /** Runs a job, then finalizes it concurrently as two replicas would, and once more later. */
  async function settleTwice(work: () => BackupResult, doubtfulResult?: BackupResult): Promise<string> {
    const { backup, job, state, parts } = await runJob(work, doubtfulResult);
    await Promise.all([finalizeBackup(parts, queue, job, state), finalizeBackup(parts, queue, job, state)]);
    await finalizeBackup(parts, queue, job, state);
    return backup;
  }
  const eventTypes = async (backup: string): Promise<string[]> => {
    const entries = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
    return entries.filter(([, fields]) => fields[5]!.includes(backup)).map(([, fields]) => fields[1]!);
  };

  it('is reported, counted and logged once, however often it is finalized', async () => {
    const backup = await settleTwice(() => sampleBackupResult('prod', SNAPSHOT, 'unproven'));
    expect(await eventTypes(backup)).toEqual(['backup.unproven', 'backup.committed']);
    expect(await telemetry.renderPrometheusMetrics()).toMatch(
      /kloset_backups_total\{store="main",outcome="committed",proof="unproven"\} 1\n/,
    );
    expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
      expect.objectContaining({
        level: 'info',
        msg: 'A backup is committed.',
        backup,
        cluster: 'prod',
        store: 'main',
        trigger: 'schedule',
        snapshot: SNAPSHOT,
        revision: 7,
        proof: 'unproven',
        rows_new: 1,
        stream_bytes: 20_000,
        added_bytes: 100,
        duration_ms: 5,
      }),
    ]);
  });

  it('has released its cluster by the time it is marked as finalized, because no replica looks at it again', async () => {
    const { backup, job, state, parts } = await runJob(() => sampleBackupResult('prod', SNAPSHOT, 'proven'));
    await claimRunning(redis, {
      store: 'main',
      cluster: 'prod',
      backup,
      isAlive: () => Promise.resolve(false),
    });
    // `finalizeBackup` logs right after it has marked the backup as finalized, so this logger simulates a crash at that point.
    const dyingLog = {
      ...log,
      info: (): never => {
        throw new Error('the replica has died');
      },
    };
    await expect(finalizeBackup({ ...parts, log: dyingLog }, queue, job, state)).rejects.toThrow('has died');
    expect(await redis.client.get(keys.running(redis.prefix, 'main', 'prod'))).toBeNull();
  });

  it('is counted as failed, but not recorded as a second problem, if its snapshot is doubtful', async () => {
    const backup = await settleTwice(
      () => {
        throw new DoubtfulBackupError('backup.not-proven', 'It is not verified.');
      },
      sampleBackupResult('prod', SNAPSHOT, 'unproven'),
    );
    expect(await eventTypes(backup)).toEqual(['backup.unproven', 'backup.failed']);
    expect(await telemetry.renderPrometheusMetrics()).toMatch(
      /kloset_backups_total\{store="main",outcome="failed",proof="unproven"\} 1\n/,
    );
    expect(await redis.client.hget(keys.kept(redis.prefix, 'main'), 'backup prod')).toBeNull();
  });

  it('is counted by its error code and logged with advice if it failed', async () => {
    const backup = await settleTwice(() => {
      throw new JobsError('staging.too-large', 'It is too large.', { advice: 'Make it smaller.' });
    });
    expect(await eventTypes(backup)).toEqual(['backup.failed']);
    const metrics = await telemetry.renderPrometheusMetrics();
    expect(metrics).toMatch(/kloset_backups_total\{store="main",outcome="failed",proof="none"\} 1\n/);
    expect(metrics).toMatch(/kloset_backup_failures_total\{code="staging.too-large"\} 1\n/);
    expect(lines.map((line) => JSON.parse(line) as { error: { message: string } })).toEqual([
      expect.objectContaining({
        level: 'warn',
        msg: 'A backup failed.',
        backup,
        cluster: 'prod',
        store: 'main',
        error: expect.objectContaining({ code: 'staging.too-large' }) as unknown,
      }),
    ]);
    expect(lines[0]).toContain('Make it smaller.');
  });

  it('does not count as a failure if it was cancelled', async () => {
    await settleTwice(() => {
      throw new JobsError('backup.cancelled', 'It was cancelled.');
    });
    const metrics = await telemetry.renderPrometheusMetrics();
    expect(metrics).toMatch(/kloset_backups_total\{store="main",outcome="cancelled",proof="none"\} 1\n/);
    expect(metrics).not.toMatch(/^kloset_backup_failures_total/m);
    expect(JSON.parse(lines[0]!)).toMatchObject({ level: 'info', msg: 'A backup was cancelled.' });
    expect(lines).toHaveLength(1);
  });
});

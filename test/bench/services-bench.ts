/**
 * Measures the overhead of the services by alternating the same backups between the API and the CLI.
 *
 *   npm run bench -- services [--rounds=3] [--megabytes=400]
 *
 * All processes, including etcd and Redis, run on one machine and compete for its cores.
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { availableParallelism } from 'node:os';
import { type BackupResult, readEvents } from '@etcd-kloset/jobs';
import {
  simulateHourOfKubeActivity,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  requireRedis,
} from '@etcd-kloset/testing';
import { callApi } from '../e2e/support/services/api-calls.ts';
import { triggerSchedules } from '../e2e/support/services/trigger-schedules.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { BackupClock } from './backup-clock.ts';
import { runAndMeasure, median } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const ROUNDS = numberOption('rounds', 3);
const MEGABYTES = numberOption('megabytes', 400);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');
const WORKERS = ['snapshot-worker', 'chunk-worker', 'storage-writer'] as const;
const FLEETS = [1, 10, 50, 100, 200];
const LARGEST_FLEET = Math.max(...FLEETS);
/** Small clusters whose schedules are due in the same minute. */
const DUE_TOGETHER = 20;
/** The number of concurrent medium-sized backups in the test of adding workers. */
const TOGETHER = 6;

if (spawnSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const redisServer = await requireRedis(console.log);

const large = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
const middle = await EtcdCluster.start();
const small = await EtcdCluster.start();
const numberedNames = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}-${i}`);
const system = await TestSystem.start({
  redisServer,
  // Use the production setting. Tests default to an fsync after every write.
  redisOptions: { args: ['--appendfsync', 'everysec'] },
  stores: ['main'],
  configuration: {
    clusters: Object.fromEntries([
      ...numberedNames('first', ROUNDS).map((name) => [name, clusterDefinition(large)]),
      ...numberedNames('middle', 4 * TOGETHER).map((name) => [name, clusterDefinition(middle)]),
      ...numberedNames('small', LARGEST_FLEET).map((name) => [name, clusterDefinition(small)]),
      ...numberedNames('due', DUE_TOGETHER).map((name) => [
        name,
        { ...clusterDefinition(small), schedule: { cron: '0 0 29 2 *' } },
      ]),
    ]) as Record<string, ReturnType<typeof clusterDefinition>>,
    api: {
      rateLimit: { requestsPerMinute: 1_000_000 },
      quotas: { writesPerDay: 1_000_000, clusters: 100_000 },
    },
    // Use the default spool folder, as the CLI does.
    limits: { spoolFolder: undefined },
  },
});
const clock = new BackupClock(system.redis);
try {
  const client = await large.createClient();
  const state = await fillEtcdWithKubeObjects(client, { targetBytes: MEGABYTES * 1024 * 1024 });
  await fillEtcdWithKubeObjects(await middle.createClient(), { targetBytes: 40 * 1024 * 1024 });
  await fillEtcdWithKubeObjects(await small.createClient(), { targetBytes: 1024 * 1024 });
  await system.run('api');
  await system.runAll(WORKERS);
  console.log(
    `database ${formatMegabytes((await client.status()).dbSize)}, ${availableParallelism()} processors`,
  );

  console.log(
    `\n## First backup, one worker of each kind (${ROUNDS} times, alternating with the command line)`,
  );
  const firsts: number[] = [];
  for (const name of numberedNames('first', ROUNDS)) {
    const ours = await timeCliBackup(`${name}-command`);
    const services = await timeApiBackup(name);
    firsts.push(services.ms / ours);
    console.log(`  command line ${formatSeconds(ours)}, services ${formatSeconds(services.ms)}`);
  }
  printMeasurement('services / command line', median(firsts), 1.15);

  console.log(`\n## Hourly backups (${2 * ROUNDS} times)`);
  const further: number[] = [];
  for (let hour = 0; hour < 2 * ROUNDS; hour++) {
    await simulateHourOfKubeActivity(client, state);
    const services = await timeApiBackup('first-0');
    const ours = await timeCliBackup('first-0-command');
    further.push(services.ms / ours);
    console.log(
      `  command line ${formatSeconds(ours)}, services ${formatSeconds(services.ms)}; ${services.result.rows.new} rows new`,
    );
  }
  printMeasurement('services / command line', median(further), 1.3);

  console.log('\n## Small unchanged cluster: time from request to event, minus the backup itself');
  await timeApiBackup('small-0');
  const overheads: number[] = [];
  for (let i = 0; i < 10; i++) {
    const { ms, result } = await timeApiBackup('small-0');
    overheads.push(ms - result.durationMs);
  }
  printMeasurement('overhead of the queues / 300 ms', median(overheads) / 300, 1);

  console.log(`\n## ${TOGETHER} first backups of 40 MB at once, as workers are added`);
  const throughput: number[] = [];
  for (let workers = 1; workers <= 4; workers++) {
    if (workers > 1) await system.runAll(WORKERS);
    const clusters = numberedNames('middle', 4 * TOGETHER).slice(
      (workers - 1) * TOGETHER,
      workers * TOGETHER,
    );
    const start = performance.now();
    const done = await backUpAllThroughApi(clusters);
    const bytes = done.reduce((sum, { result }) => sum + result.bytes.stream, 0);
    throughput.push(bytes / ((performance.now() - start) / 1000));
    console.log(
      `  ${workers} of each kind: ${formatMegabytes(throughput.at(-1)!)} read from etcd per second`,
    );
  }

  console.log('\n## Small clusters at once, with four workers of each kind');
  await backUpAllThroughApi(numberedNames('small', LARGEST_FLEET));
  for (const count of FLEETS) {
    const start = performance.now();
    const done = await backUpAllThroughApi(numberedNames('small', count));
    const whole = performance.now() - start;
    const waits = done.map(({ ms }) => ms).sort((a, b) => a - b);
    console.log(
      `  ${count}: ${(whole / count).toFixed(0)} ms per cluster; done after ${formatSeconds(waits[0]!)} to ${formatSeconds(waits.at(-1)!)}`,
    );
  }

  console.log(`\n## ${DUE_TOGETHER} small clusters that are due in the same minute, each for the first time`);
  const start = performance.now();
  await triggerSchedules(system.redis, numberedNames('due', DUE_TOGETHER));
  await waitForFirstBackups(numberedNames('due', DUE_TOGETHER));
  console.log(`  all done after ${formatSeconds(performance.now() - start)}`);

  const peaks = system.services.map((service) => `${service.service} ${formatMegabytes(service.peakRss())}`);
  console.log(`\n## Peak memory\n  ${peaks.join(', ')}`);
} finally {
  await clock.stop();
  await system.stop();
  await Promise.all([large.stop(), middle.stop(), small.stop()]);
}

function clusterDefinition(cluster: EtcdCluster): { store: string; endpoints: string[] } {
  return { store: 'main', endpoints: [...cluster.endpoints] };
}

async function timeCliBackup(cluster: string): Promise<number> {
  const { folder, writerKeyFile } = system.stores['main']!;
  const { ms } = await runAndMeasure(process.execPath, [
    ...[PROGRAM, 'backup', '--store', folder, '--key-file', writerKeyFile, '--json'],
    ...['--cluster', cluster, '--endpoints', large.endpoints.join(), '--require-proof'],
  ]);
  return ms;
}

async function timeApiBackup(cluster: string): Promise<{ ms: number; result: BackupResult }> {
  const start = performance.now();
  const answer = await callApi(system, 'POST', `/v1/clusters/${cluster}/backups`, {});
  const { job } = (await answer.json()) as { job: { id: string } };
  const { at, result } = await clock.waitForCommit(job.id);
  return { ms: at - start, result };
}

/** Waits until the first backup of each cluster is committed. */
async function waitForFirstBackups(clusters: readonly string[]): Promise<void> {
  const left = new Set(clusters);
  const stop = new AbortController();
  const types = ['backup.committed', 'backup.failed'] as const;
  for await (const { event } of readEvents(system.redis, { from: '0', types, signal: stop.signal })) {
    if (!left.delete(event.subject)) continue;
    if (event.type === 'backup.failed') throw new Error(`The backup of ${event.subject} failed.`);
    if (left.size === 0) stop.abort();
  }
}

function backUpAllThroughApi(clusters: readonly string[]): Promise<{ ms: number; result: BackupResult }[]> {
  return Promise.all(clusters.map(timeApiBackup));
}

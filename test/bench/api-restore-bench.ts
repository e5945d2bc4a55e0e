/**
 * Compares a restore through the API with a direct one. The API is measured at a quarter of the size too, to show whether
 * its memory grows with the database:
 *
 *   npm run bench -- api-restore [--megabytes=400] [--runs=5]
 */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { PROGRAM } from '../e2e/support/command.ts';
import { callApi } from '../e2e/support/services/api-calls.ts';
import { storeArguments } from '../e2e/support/services/test-store.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { startClusterOnKeptDatabase } from './kept-database.ts';
import { median, runAndMeasure } from './measured-run.ts';
import { formatMegabytes, formatSeconds, numberOption, printMeasurement } from './report.ts';

const MEGABYTES = numberOption('megabytes', 400);
const RUNS = numberOption('runs', 5);
const PROBE_PAUSE_MS = 20;

for (const script of ['apps/cli/build.ts', 'tools/build-services.ts'])
  if (spawnSync(process.execPath, [script], { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const system = await TestSystem.start({ redisServer: await requireRedis(), stores: ['main'] });
const run = (...words: string[]) =>
  runAndMeasure(process.execPath, [PROGRAM, ...words, '--no-cache'], { ETCD_KLOSET_API_KEY: system.apiKey });
try {
  for (const megabytes of [Math.ceil(MEGABYTES / 4), MEGABYTES]) await compareRestores(megabytes);
} finally {
  await system.stop();
}

async function compareRestores(megabytes: number): Promise<void> {
  const cluster = ['--cluster', `of-${megabytes}-mb`];
  const owner = storeArguments(system.stores['main']!);
  const etcd = await startClusterOnKeptDatabase(megabytes, 1);
  await run('backup', ...owner, ...cluster, '--endpoints', etcd.endpoints.join(',')).finally(() =>
    etcd.stop(),
  );
  const output = path.join(system.folder, 'snapshot.db');
  const restore = async (...access: string[]): Promise<number> => {
    const { ms } = await run('restore', 'latest', ...access, ...cluster, '--output', output);
    rmSync(output);
    return ms;
  };

  // Each size gets a new process, because the peak of a process never falls.
  const api = await system.run('api');
  await run('snapshots', '--api', system.apiUrl, ...cluster);
  const idleBytes = api.peakRss();
  const [directMs, throughApiMs]: [number[], number[]] = [[], []];
  for (let round = 0; round < RUNS; round++) {
    directMs.push(await restore(...owner));
    throughApiMs.push(await restore('--api', system.apiUrl));
  }
  const silenceMs = await measureLongestSilence(restore('--api', system.apiUrl));
  console.log(
    `${megabytes} MB: direct ${formatSeconds(median(directMs))}, through the API ${formatSeconds(median(throughApiMs))}; ` +
      `the API's peak memory is ${formatMegabytes(api.peakRss())} (${formatMegabytes(idleBytes)} before), and its longest silence ${Math.round(silenceMs)} ms`,
  );
  printMeasurement(
    'through the API / direct',
    median(throughApiMs) / median(directMs),
    megabytes === MEGABYTES ? 1.5 : undefined,
  );
  await api.stop();
}

/** The probes would slow a restore down, so they accompany one that is not timed. */
async function measureLongestSilence(restore: Promise<unknown>): Promise<number> {
  const hasEnded = restore.then(() => true);
  let longestMs = 0;
  do {
    const sentAt = performance.now();
    await (await callApi(system, 'GET', '/v1/version')).arrayBuffer();
    longestMs = Math.max(longestMs, performance.now() - sentAt);
  } while (!(await Promise.race([hasEnded, sleep(PROBE_PAUSE_MS, false)])));
  return longestMs;
}

/**
 * Measures restores from a week of change log: their time, their requests, and the size of the store. The baseline of every restore is
 * that of the same database from a store with one snapshot and no change log.
 *
 *   npm run bench -- point-in-time [--megabytes=400] [--days=7] [--rounds=5] [--latency=30] [--only=size,time,requests,latency,day]
 *     [--folder=FOLDER] [--steps=N]
 *
 * Building the stores is slow. `--folder` keeps them for further runs, and `--steps` ends a run after that many
 * steps of building them. `--days=0` generates nothing around the recorded hours.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readSnapshotCatalog } from '@etcd-kloset/catalog';
import { isExtraBaseSnapshot, readRecordWithoutDecrypting } from '@etcd-kloset/kloset';
import { planForget } from '@etcd-kloset/retention';
import { timeOfRevision } from './generate-week.ts';
import { median, runAndMeasure } from './measured-run.ts';
import { buildStores, listFiles, openCluster, PASSPHRASE, type Stores } from './point-in-time-stores.ts';
import { CLUSTER } from './record-history.ts';
import { formatMegabytes, formatSeconds, numberOption, printMeasurement } from './report.ts';
import { serveFolderAsS3 } from './serve-folder-as-s3.ts';

const ROUNDS = numberOption('rounds', 5);
/** A segment of this load records one write time per 118 ms, in which at most two revisions are written. */
const MAX_OMITTED_REVISIONS = 1;
const textOption = (name: string): string | undefined =>
  process.argv.find((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3);
const parts = (textOption('only') ?? 'size,time,requests,latency,day').split(',');

let peakRestoreBytes = 0;

interface RestorePoint {
  readonly name: string;
  readonly store: string;
  readonly revision: number;
  readonly time: string;
}

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const folder = textOption('folder') ?? mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const inFolder = (name: string): string => path.join(folder, name);
try {
  mkdirSync(folder, { recursive: true });
  writeFileSync(inFolder('passphrase'), PASSPHRASE, { mode: 0o600 });
  const stores = await buildStores(folder, {
    megabytes: numberOption('megabytes', 400),
    days: numberOption('days', 7),
    maxSteps: numberOption('steps', Infinity),
  });
  if (stores !== undefined) await measure(stores);
} finally {
  if (textOption('folder') === undefined) rmSync(folder, { recursive: true });
}

async function measure(stores: Stores): Promise<void> {
  console.log(`\n## Point-in-time restores of a database of ${formatMegabytes(stores.databaseBytes)}`);
  const hasWeek = 'seconds' in stores.weeks;
  const points = await choosePoints(stores);
  if (parts.includes('size') && hasWeek) await compareStoreSizes();
  if (parts.includes('time')) await compareRestores(points, 'a folder', inFolder);
  if (parts.includes('day') && hasWeek) await compareCommandsWithDayOfLog();
  if (!parts.includes('requests') && !parts.includes('latency')) return;
  const server = await serveFolderAsS3(folder, [
    ...new Set(['baseline', ...points.map(({ store }) => store)]),
  ]);
  try {
    Object.assign(process.env, server.env);
    for (const point of parts.includes('requests') ? [undefined, ...points] : []) {
      await timeRestore(server.url(point?.store ?? 'baseline'), point);
      const requests = server.requests.splice(0);
      const listings = requests.filter((request) => request.includes('list-type')).length;
      printMeasurement(
        `requests for ${point?.name ?? 'the baseline'}, with ${listings} listings`,
        requests.length,
        300,
      );
    }
    server.latencyMs = numberOption('latency', 30);
    if (parts.includes('latency'))
      await compareRestores(points, `S3 with ${server.latencyMs} ms of latency`, (store) =>
        server.url(store),
      );
  } finally {
    server.close();
  }
}

/** The longest replay ends just before the history that the follower's extra snapshot holds. A typical one is half an hour long. */
async function choosePoints({ weeks, hourStarts }: Stores): Promise<RestorePoint[]> {
  const extra = (await readSnapshotCatalog(await openCluster(inFolder('recorded')))).intactSnapshots.find(
    isExtraBaseSnapshot,
  );
  const newest = hourStarts.at(-1)!;
  const typical = Math.floor((hourStarts[1]! + hourStarts[2]!) / 2);
  const candidates = [
    ['minutes', 'a typical point', typical],
    ['minutes', 'the longest replay', extra && extra.compactRevision - 1],
    ['seconds', 'the longest replay', extra && extra.compactRevision - 1],
    ['seconds' in weeks ? 'seconds' : 'minutes', 'the newest point', newest],
  ] as const;
  return candidates.flatMap(([store, name, revision]) => {
    const week = weeks[store];
    if (week === undefined || revision === undefined) return [];
    const point = {
      revision,
      time: new Date(timeOfRevision(week, revision)).toISOString(),
    };
    return [store, `${store}-pruned`].map((each) => ({ ...point, store: each, name: `${name} of ${each}` }));
  });
}

/** Earlier releases had no replay limit, and wrote no header indexes. `--keep-last 1` gives the largest difference. */
async function compareStoreSizes(): Promise<void> {
  const cluster = await openCluster(inFolder('minutes'));
  const sizeOf = async (store: string, minReplayLimitBytes?: number): Promise<number> => {
    const { decisions } = await planForget(cluster, {
      overrides: { option: { retention: { last: 1 } } },
      minReplayLimitBytes,
    });
    const kept = decisions.filter(({ keep }) => keep);
    const records = await Promise.all(
      kept.map(({ snapshot }) => readRecordWithoutDecrypting(cluster, snapshot.id)),
    );
    const objects = new Map(
      records.flatMap(({ neededObjects }) => neededObjects.map(({ digest, size }) => [digest, size])),
    );
    const snapshotBytes = [...objects.values()].reduce((sum, size) => sum + size, 0);
    const logBytes = listFiles(inFolder(`${store}/followed`))
      .filter((name) => minReplayLimitBytes === undefined || !name.includes('index'))
      .reduce((sum, name) => sum + statSync(inFolder(`${store}/followed/${name}`)).size, 0);
    console.log(
      `  ${kept.length} snapshots with ${formatMegabytes(snapshotBytes)}, and ${formatMegabytes(logBytes)} of change log`,
    );
    return snapshotBytes + logBytes;
  };
  const ratio = (await sizeOf('minutes-pruned')) / (await sizeOf('minutes-pruned', Infinity));
  printMeasurement('the size of a pruned week / with one base snapshot a day and no indexes', ratio, 1.4);
}

async function compareRestores(
  points: readonly RestorePoint[],
  where: string,
  urlOf: (store: string) => string,
): Promise<void> {
  const [baseline, ...times] = await measureInTurn(
    [undefined, ...points].map((point) => () => timeRestore(urlOf(point?.store ?? 'baseline'), point)),
  );
  console.log(`  from ${where}: the baseline takes ${formatSeconds(baseline!)}`);
  for (const [index, ms] of times.entries())
    printMeasurement(`${points[index]!.name}, in ${formatSeconds(ms)} / the baseline`, ms / baseline!, 1.5);
  printMeasurement('peak memory of a restore in MB', peakRestoreBytes / 1e6, 400);
}

async function compareCommandsWithDayOfLog(): Promise<void> {
  const commands: Record<string, (store: string) => Promise<number>> = {
    'restore latest': (store) => timeRestore(store),
    status: async (store) => (await runCommand(store, 'status')).ms,
    'restore-points': async (store) => (await runCommand(store, 'restore-points')).ms,
  };
  for (const [name, run] of Object.entries(commands)) {
    const [without, withLog] = await measureInTurn(
      ['no-log', 'day'].map((store) => () => run(inFolder(store))),
    );
    printMeasurement(
      `${name}: seconds that a day of change log adds to ${formatSeconds(without!)}`,
      (withLog! - without!) / 1000,
      0.2,
    );
  }
}

/** Returns the median of each measurement. They alternate, so that a slow period of the machine affects all of them. */
async function measureInTurn(measurements: readonly (() => Promise<number>)[]): Promise<number[]> {
  const times = measurements.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++)
    for (const [index, run] of measurements.entries()) times[index]!.push(await run());
  return times.map(median);
}

/**
 * Restores to a file, and requires the expected revision. Every restore compares the last hash before its point. In compressed time, the
 * follower often misses the hash after it, so the point itself may be unverified.
 */
async function timeRestore(store: string, point?: RestorePoint): Promise<number> {
  const time = point === undefined ? [] : ['--time', point.time];
  const { ms, stdout, peakRss } = await runCommand(
    store,
    'restore',
    'latest',
    '--output',
    inFolder('restored'),
    ...time,
  );
  rmSync(inFolder('restored'));
  peakRestoreBytes = Math.max(peakRestoreBytes, peakRss);
  const { verification, revision } = JSON.parse(stdout) as { verification: string; revision: number };
  const omittedRevisions = (point?.revision ?? revision) - revision;
  if (verification === 'mismatch' || omittedRevisions < 0 || omittedRevisions > MAX_OMITTED_REVISIONS)
    throw new Error(
      `the restore of ${point?.name ?? store} gave revision ${revision}, which is ${verification}`,
    );
  return ms;
}

/** No command has a cache. `status` exits with code 1, because the generated follower has stopped. */
function runCommand(store: string, ...words: readonly string[]) {
  const options = [
    '--json',
    '--no-cache',
    '--store',
    store,
    '--cluster',
    CLUSTER,
    '--passphrase-file',
    inFolder('passphrase'),
  ];
  return runAndMeasure(
    process.execPath,
    ['apps/cli/dist/etcd-kloset.js', ...words, ...options],
    {},
    words[0] === 'status' ? [0, 1] : [0],
  );
}

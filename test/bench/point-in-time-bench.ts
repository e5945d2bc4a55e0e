/**
 * Measures the slowest point-in-time restores, and the size of a store with a week of change log. The baseline of every restore is that
 * of the same database from a store with one snapshot and no change log.
 *
 *   npm run bench -- point-in-time [--megabytes=400] [--hours=4] [--scheduled-hours=2] [--rounds=5] [--latency=30] [--folder=FOLDER]
 *
 * `--folder` keeps the stores for further runs. `--latency=0` leaves out MinIO.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage } from '@etcd-kloset/storage';
import { requireEtcd } from '@etcd-kloset/testing';
import { median, runAndMeasure } from './measured-run.ts';
import { buildStores, CLUSTER, DESCRIPTION_FILE, type StoresDescription } from './point-in-time-stores.ts';
import { startMinioBackend } from './remote-places.ts';
import { formatMegabytes, formatSeconds, numberOption, printMeasurement } from './report.ts';

const STORES = ['baseline', 'followed', 'pruned'] as const;
const HOURS_PER_WEEK = 168;
const ROUNDS = numberOption('rounds', 5);
const LATENCY_MS = numberOption('latency', 30);

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const keptFolder = process.argv.find((arg) => arg.startsWith('--folder='))?.slice('--folder='.length);
const folder = keptFolder ?? mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
try {
  mkdirSync(folder, { recursive: true });
  const megabytes = numberOption('megabytes', 400);
  if (!existsSync(path.join(folder, DESCRIPTION_FILE)))
    await buildStores(folder, {
      megabytes,
      hours: numberOption('hours', 4),
      scheduledHours: numberOption('scheduled-hours', 2),
      minuteMs: Math.max(200, megabytes * 1.25),
    });
  const stores = JSON.parse(readFileSync(path.join(folder, DESCRIPTION_FILE), 'utf8')) as StoresDescription;
  console.log(`\n## Point-in-time restores of a database of ${formatMegabytes(stores.databaseBytes)}`);
  printStoreSize(stores);
  if (ROUNDS > 0) await compareRestores(stores, 'a folder', (name) => path.join(folder, name));
  if (ROUNDS > 0 && LATENCY_MS > 0) await compareRestoresWithLatency(stores);
} finally {
  if (keptFolder === undefined) rmSync(folder, { recursive: true });
}

/** The ratio is an upper bound, because its baseline keeps no snapshot except the first. */
function printStoreSize({ hours, segments, changeLogBytes, snapshots }: StoresDescription): void {
  console.log(`  ${hours} hours of change log: ${segments} objects, ${formatMegabytes(changeLogBytes)}`);
  for (const { revision, addedBytes, isExtra, isIncremental } of snapshots)
    console.log(
      `  ${isExtra ? 'extra' : 'scheduled'} ${isIncremental ? 'incremental' : 'full'} snapshot of revision ${revision}: ${formatMegabytes(addedBytes)}`,
    );
  const [first = 0, ...later] = snapshots.map(({ addedBytes }) => addedBytes);
  const withoutBases = first + (changeLogBytes / hours) * HOURS_PER_WEEK;
  const bases = Math.max(HOURS_PER_WEEK, (later.length / hours) * HOURS_PER_WEEK) * Math.max(...later);
  printMeasurement(
    'a week with all base snapshots / with only the first (extrapolated)',
    (withoutBases + bases) / withoutBases,
    1.4,
  );
}

async function compareRestoresWithLatency(stores: StoresDescription): Promise<void> {
  const minio = await startMinioBackend();
  try {
    Object.assign(process.env, minio.env);
    for (const name of STORES) {
      const source = await openStorage(path.join(folder, name));
      const target = await openStorage(minio.url(name, 'straight'));
      for await (const object of source.list(''))
        await target.put(object.name, await source.get(object.name));
      await Promise.all([source.close(), target.close()]);
    }
    minio.proxy!.slow({ delayMs: LATENCY_MS / 2 });
    await compareRestores(stores, `MinIO with ${LATENCY_MS} ms of latency`, (name) =>
      minio.url(name, 'proxy'),
    );
  } finally {
    await minio.stop();
  }
}

/** The longest replays end just before the history that the next snapshot holds. */
async function compareRestores(
  { snapshots }: StoresDescription,
  where: string,
  urlOf: (store: string) => string,
): Promise<void> {
  const replays = snapshots.slice(1).map(({ compactRevision, isExtra }, index) => ({
    revision: compactRevision - 1,
    length: compactRevision - 1 - snapshots[index]!.revision,
    isExtra,
  }));
  const longest = [...Map.groupBy(replays, ({ isExtra }) => isExtra).values()].map((group) =>
    group.reduce((a, b) => (b.length >= a.length ? b : a)),
  );
  const cases = STORES.slice(1).flatMap((store) =>
    longest.map((replay) => ({ ...replay, store, times: [] as number[] })),
  );
  const baselineTimes: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    baselineTimes.push(await timeRestore(urlOf('baseline')));
    for (const { store, revision, times } of cases)
      times.push(await timeRestore(urlOf(store), '--revision', String(revision)));
  }
  console.log(`  from ${where}: the baseline takes ${formatSeconds(median(baselineTimes))}`);
  for (const { store, length, isExtra, times } of cases)
    printMeasurement(
      `${length} revisions before ${isExtra ? 'an extra' : 'a scheduled'} snapshot, ${store === 'pruned' ? 'after' : 'before'} prune, in ${formatSeconds(median(times))} / the baseline`,
      median(times) / median(baselineTimes),
      1.5,
    );
}

/** Restores to a file without a cache, and requires a verified result. */
async function timeRestore(store: string, ...options: readonly string[]): Promise<number> {
  const [output, passphrase] = [path.join(folder, 'restored'), path.join(folder, 'passphrase')];
  // A test store's passphrase has no key stretching, so it unlocks as fast as an identity.
  writeFileSync(passphrase, 'open sesame', { mode: 0o600 });
  const { ms, stdout } = await runAndMeasure(process.execPath, [
    ...['apps/cli/dist/etcd-kloset.js', 'restore', 'latest', '--json', '--no-cache', '--output', output],
    ...['--store', store, '--cluster', CLUSTER, '--passphrase-file', passphrase, ...options],
  ]);
  rmSync(output);
  const { verification } = JSON.parse(stdout) as { verification: string };
  if (verification !== 'verified') throw new Error(`the restore from ${store} is ${verification}`);
  return ms;
}

/**
 * Measures how much a backup slows down the fsync of etcd's write-ahead log (WAL) when the spool file is on
 * the same disk.
 *
 *   npm run bench -- disk [--megabytes=1500] [--runs=3]
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { fillRandom } from '../e2e/support/services/fill-random.ts';
import { runAndMeasure, median } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const MEGABYTES = numberOption('megabytes', 1500);
const RUNS = numberOption('runs', 3);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');
const QUIET_MS = 5000;

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const tools = await requireEtcd('3.5', console.log);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
// Real stores are on other hosts. Keep this one in memory, so that it causes no disk I/O.
const elsewhere = mkdtempSync('/dev/shm/etcd-kloset-bench-');
const cluster = await EtcdCluster.start({ fsync: true, flags: ['--quota-backend-bytes=8000000000'] });
try {
  await bench();
} finally {
  await cluster.stop();
  for (const each of [folder, elsewhere]) rmSync(each, { recursive: true, force: true });
}

async function bench(): Promise<void> {
  const client = await cluster.createClient();
  await fillRandom(client, MEGABYTES * 1e6);
  console.log(
    `database ${formatMegabytes((await client.status()).dbSize)}, one disk for etcd and the spool file`,
  );
  const identity = path.join(folder, 'identity');
  const ratios: { usual: number; saving: number }[] = [];
  for (let run = 0; run < RUNS; run++) {
    const store = path.join(elsewhere, `store-${run}`);
    await runAndMeasure(process.execPath, [
      PROGRAM,
      'init',
      store,
      '--generate-identity',
      `${identity}-${run}`,
    ]);
    const writing = new AbortController();
    const writes = writeSteadily(writing.signal);
    const usual = await measureFsyncDuring(() => sleep(QUIET_MS));
    // The baseline is the slowdown that any snapshot causes in etcd.
    const saved = [
      '--endpoints',
      cluster.endpoints.join(','),
      'snapshot',
      'save',
      path.join(elsewhere, 'saved'),
    ];
    const saving = await measureFsyncDuring(() => runAndMeasure(tools.etcdctl, saved, { ETCDCTL_API: '3' }));
    let [took, peak] = [0, 0];
    const busy = await measureFsyncDuring(async () => {
      const where = ['--store', store, '--cluster', 'bench', '--endpoints', cluster.endpoints.join(',')];
      const how = ['--key-file', `${identity}-${run}`, '--spool-dir', folder, '--quiet'];
      ({ ms: took, peakRss: peak } = await runAndMeasure(process.execPath, [
        PROGRAM,
        'backup',
        ...where,
        ...how,
      ]));
    });
    writing.abort();
    await writes;
    ratios.push({ usual: busy / usual, saving: busy / saving });
    console.log(
      `  idle fsync ${usual.toFixed(2)} ms, during etcdctl snapshot save ${saving.toFixed(2)} ms, during a backup of ${formatSeconds(took)} ${busy.toFixed(2)} ms; peak memory ${formatMegabytes(peak)}`,
    );
    rmSync(store, { recursive: true });
  }
  printMeasurement(
    'WAL fsync during a backup / without a backup',
    median(ratios.map((each) => each.usual)),
    2,
  );
  printMeasurement(
    'WAL fsync during a backup / during etcdctl snapshot save',
    median(ratios.map((each) => each.saving)),
    1.2,
  );
}

/** Simulates a cluster in use with up to 100 small writes per second. */
async function writeSteadily(signal: AbortSignal): Promise<void> {
  const client = await cluster.createClient();
  for (let i = 0; !signal.aborted; i++) {
    await client.put(`/steady/${i % 100}`, `${i}`.padEnd(1000, '.'));
    await sleep(10);
  }
}

/** Returns the mean WAL fsync time in milliseconds while `work` runs, from the member's metrics. */
async function measureFsyncDuring(work: () => Promise<unknown>): Promise<number> {
  const before = await readFsyncMetrics();
  await work();
  const after = await readFsyncMetrics();
  return ((after.sum - before.sum) / (after.count - before.count)) * 1000;
}

async function readFsyncMetrics(): Promise<{ sum: number; count: number }> {
  const text = await (await fetch(`${cluster.endpoints[0]!}/metrics`)).text();
  const readMetric = (name: string): number =>
    Number(new RegExp(`^etcd_disk_wal_fsync_duration_seconds_${name} (\\S+)$`, 'm').exec(text)?.[1]);
  return { sum: readMetric('sum'), count: readMetric('count') };
}

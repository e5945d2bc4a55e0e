/**
 * Measures backup speed and store size. A Kubernetes-like etcd of about 400 MB receives twelve hours of writes.
 * After each hour it is backed up with `etcdctl snapshot save`, with etcdctl plus restic, and with etcd-kloset.
 *
 *   npm run bench -- engine [--hours=12] [--firsts=3] [--restores=5]
 *
 * Absolute times are noisy. Rely on the ratios, which compare measurements from the same run.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  simulateHourOfKubeActivity,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  requireRestic,
} from '@etcd-kloset/testing';
import { runAndMeasure, median, type MeasuredRun } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const HOURS = numberOption('hours', 12);
const FIRSTS = numberOption('firsts', 3);
const RESTORES = numberOption('restores', 5);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');

interface BackupDocument {
  readonly snapshot: string;
  readonly rows: { total: number; new: number };
  readonly bytes: { stream: number; added: number };
  readonly proof: string;
  readonly stages: Readonly<Record<string, number>>;
}

if (spawnSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const tools = await requireEtcd('3.5', console.log);
const restic = await requireRestic(console.log);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const cluster = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
try {
  await bench();
} finally {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}

async function bench(): Promise<void> {
  const client = await cluster.createClient();
  const state = await fillEtcdWithKubeObjects(client);
  await simulateHourOfKubeActivity(client, state);
  const endpoints = cluster.endpoints.join(',');
  console.log(`etcd ${tools.version}, database ${formatMegabytes((await client.status()).dbSize)}`);

  const identity = path.join(folder, 'identity');
  const resticEnv = { RESTIC_PASSWORD: 'bench', RESTIC_CACHE_DIR: path.join(folder, 'restic-cache') };
  const resticRepo = path.join(folder, 'restic');
  const saved = path.join(folder, 'saved.db');

  const save = async (): Promise<MeasuredRun> => {
    rmSync(saved, { force: true });
    return runAndMeasure(tools.etcdctl, ['--endpoints', endpoints, 'snapshot', 'save', saved], {
      ETCDCTL_API: '3',
    });
  };
  const resticBackup = () => runAndMeasure(restic, ['-r', resticRepo, 'backup', '--quiet', saved], resticEnv);
  const identityFilePath = (store: string) => `${identity}-${path.basename(store)}`;
  // As recommended for production, the backup host has only a writer key.
  const init = async (store: string): Promise<void> => {
    const owner = ['--store', store, '--key-file', identityFilePath(store)];
    await runAndMeasure(process.execPath, [
      PROGRAM,
      'init',
      store,
      '--generate-identity',
      identityFilePath(store),
    ]);
    await runAndMeasure(process.execPath, [
      PROGRAM,
      'keys',
      'writer',
      ...owner,
      '--output',
      `${store}.writer`,
    ]);
  };
  const backup = async (store: string): Promise<MeasuredRun & { document: BackupDocument }> => {
    const run = await runAndMeasure(process.execPath, [
      ...[PROGRAM, 'backup', '--store', store, '--cluster', 'bench', '--endpoints', endpoints, '--json'],
      ...['--key-file', `${store}.writer`, '--require-proof'],
    ]);
    return { ...run, document: JSON.parse(run.stdout) as BackupDocument };
  };

  console.log(`\n## First backup (${FIRSTS} times, each into a fresh store)`);
  const firsts: { save: number; ours: number; saveAndRestic: number; peak: number }[] = [];
  const store = path.join(folder, 'store-0');
  for (let i = FIRSTS - 1; i >= 0; i--) {
    const each = path.join(folder, `store-${i}`);
    await init(each);
    const plain = await save();
    const ours = await backup(each);
    rmSync(resticRepo, { recursive: true, force: true });
    await runAndMeasure(restic, ['-r', resticRepo, 'init'], resticEnv);
    const kept = await resticBackup();
    firsts.push({ save: plain.ms, ours: ours.ms, saveAndRestic: plain.ms + kept.ms, peak: ours.peakRss });
    console.log(
      `  etcdctl ${formatSeconds(plain.ms)}, ours ${formatSeconds(ours.ms)}, etcdctl + restic ${formatSeconds(plain.ms + kept.ms)}; ${formatStageTimes(ours.document)}`,
    );
  }
  printMeasurement('ours / etcdctl snapshot save', median(firsts.map((f) => f.ours / f.save)), 1.5);
  printMeasurement(
    'ours / (etcdctl snapshot save + restic)',
    median(firsts.map((f) => f.ours / f.saveAndRestic)),
    0.5,
  );

  console.log('\n## Hourly backups');
  const hours: { save: number; ours: number; added: number; peak: number; defragmented: boolean }[] = [];
  for (let hour = 1; hour <= HOURS; hour++) {
    const { writes } = await simulateHourOfKubeActivity(client, state);
    const defragmented = hour === Math.ceil(HOURS / 2);
    if (defragmented) await client.defragment();
    const plain = await save();
    await resticBackup();
    const ours = await backup(store);
    const { rows, bytes } = ours.document;
    hours.push({ save: plain.ms, ours: ours.ms, added: bytes.added, peak: ours.peakRss, defragmented });
    console.log(
      `  ${hour}: ${writes} writes${defragmented ? ', defragmented' : ''}; etcdctl ${formatSeconds(plain.ms)}, ours ${formatSeconds(ours.ms)}; ` +
        `${rows.new} of ${rows.total} rows new, ${formatMegabytes(bytes.added)} added of ${formatMegabytes(bytes.stream)}; ${formatStageTimes(ours.document)}`,
    );
  }
  printMeasurement('ours / etcdctl snapshot save', median(hours.map((h) => h.ours / h.save)), 1.15);
  const usual = median(hours.filter((h) => !h.defragmented).map((h) => h.added));
  const moved = hours.find((h) => h.defragmented);
  if (moved !== undefined)
    printMeasurement('bytes added after defragmentation / in a normal hour', moved.added / usual, 2);

  console.log(`\n## Store size after ${HOURS + 1} snapshots, including metadata`);
  const kept = measureTreeSize(store);
  const resticKept = measureTreeSize(resticRepo);
  console.log(`  ours ${formatMegabytes(kept)}, restic ${formatMegabytes(resticKept)}`);
  printMeasurement('ours / restic', kept / resticKept, 0.1);

  console.log('\n## Restore of the latest snapshot to a file (restic always uses a password)');
  const passphrase = path.join(folder, 'passphrase');
  writeFileSync(passphrase, 'bench\n', { mode: 0o600 });
  await runAndMeasure(process.execPath, [
    ...[PROGRAM, 'keys', 'add', '--store', store, '--key-file', identityFilePath(store)],
    ...['--new-passphrase-file', passphrase],
  ]);
  const output = path.join(folder, 'restored.db');
  const restore = async (...key: string[]): Promise<MeasuredRun> => {
    rmSync(output, { force: true });
    return runAndMeasure(process.execPath, [
      ...[PROGRAM, 'restore', 'latest', '--store', store, ...key],
      ...['--output', output],
    ]);
  };
  const dump = async (): Promise<MeasuredRun> => {
    rmSync(output, { force: true });
    const words = ['-c', `exec "$0" -r "$1" dump latest "$2" > "$3"`, restic, resticRepo, saved, output];
    return runAndMeasure('/bin/sh', words, resticEnv);
  };
  const restores: { identity: number; passphrase: number; restic: number; flush: number; peak: number }[] =
    [];
  for (let i = 0; i < RESTORES; i++) {
    const byIdentity = await restore('--key-file', identityFilePath(store));
    const theirs = await dump();
    // Our restore flushes its file to the disk, and restic leaves that to the system.
    const flush = await runAndMeasure('sync', [output]);
    const byPassphrase = await restore('--passphrase-file', passphrase);
    restores.push({
      identity: byIdentity.ms,
      passphrase: byPassphrase.ms,
      restic: theirs.ms,
      flush: flush.ms,
      peak: Math.max(byIdentity.peakRss, byPassphrase.peakRss),
    });
    console.log(
      `  ours with an identity ${formatSeconds(byIdentity.ms)}, with a passphrase ${formatSeconds(byPassphrase.ms)}, restic dump ${formatSeconds(theirs.ms)}`,
    );
  }
  rmSync(output);
  printMeasurement(
    'with an identity / (restic dump + sync)',
    median(restores.map((r) => r.identity / (r.restic + r.flush))),
    1,
  );
  printMeasurement(
    'with a passphrase / (restic dump + sync)',
    median(restores.map((r) => r.passphrase / (r.restic + r.flush))),
    1.6,
  );

  const dataDir = path.join(folder, 'data-dir');
  const dataDirRatios: number[] = [];
  for (let i = 0; i < RESTORES; i++) {
    const ours = await runAndMeasure(process.execPath, [
      ...[PROGRAM, 'restore', 'latest', '--store', store, '--key-file', identityFilePath(store)],
      ...['--data-dir', dataDir, '--etcdutl', tools.etcdutl!],
    ]);
    rmSync(dataDir, { recursive: true });
    const dumped = await dump();
    const restored = await runAndMeasure(tools.etcdutl!, [
      'snapshot',
      'restore',
      output,
      '--data-dir',
      dataDir,
    ]);
    for (const each of [dataDir, output]) rmSync(each, { recursive: true });
    console.log(
      `  data directory: ours ${formatSeconds(ours.ms)}, restic ${formatSeconds(dumped.ms)}, etcdutl ${formatSeconds(restored.ms)}`,
    );
    dataDirRatios.push(ours.ms / (dumped.ms + restored.ms));
  }
  printMeasurement('restore --data-dir / (restic dump + etcdutl)', median(dataDirRatios), 0.9);

  await measureWithDirtyPageCache(async () => {
    await simulateHourOfKubeActivity(client, state);
    const plain = await save();
    return { save: plain.ms, ours: (await backup(store)).ms };
  });

  console.log('\n## Peak memory');
  const peak = Math.max(
    ...firsts.map((f) => f.peak),
    ...hours.map((h) => h.peak),
    ...restores.map((r) => r.peak),
  );
  console.log(
    `  first backups ${formatMegabytes(Math.max(...firsts.map((f) => f.peak)))}, hourly backups ${formatMegabytes(Math.max(...hours.map((h) => h.peak)))}, restores ${formatMegabytes(Math.max(...restores.map((r) => r.peak)))}`,
  );
  printMeasurement('peak / 350 MB', peak / 350e6, 1);
}

/** Repeats the comparison with a page cache full of dirty data, as after a container image pull. */
async function measureWithDirtyPageCache(turn: () => Promise<{ save: number; ours: number }>): Promise<void> {
  console.log('\n## Hourly backups while other programs have 1.5 GB of unflushed writes');
  const others = path.join(folder, 'others');
  const piece = Buffer.alloc(16 * 1024 * 1024, 'layer');
  const ratios: number[] = [];
  for (let i = 0; i < FIRSTS; i++) {
    for (let written = 0; written < 1.5e9; written += piece.length)
      writeFileSync(others, piece, { flag: written === 0 ? 'w' : 'a' });
    const { save, ours } = await turn();
    console.log(`  etcdctl ${formatSeconds(save)}, ours ${formatSeconds(ours)}`);
    ratios.push(ours / save);
  }
  rmSync(others);
  printMeasurement('ours / etcdctl snapshot save', median(ratios), 1.3);
}

function formatStageTimes({ stages: times }: BackupDocument): string {
  return Object.entries(times)
    .map(([stage, time]) => `${stage} ${time.toFixed(0)}`)
    .join(' ')
    .concat(' ms');
}

function measureTreeSize(place: string): number {
  const stat = statSync(place);
  if (!stat.isDirectory()) return stat.size;
  return readdirSync(place).reduce((sum, name) => sum + measureTreeSize(path.join(place, name)), 0);
}

/**
 * Measures first backups and restores of a Kubernetes-like etcd with a folder, OpenSSH and two S3 servers, all on
 * loopback. The baseline is a local store whose encrypted objects rclone transfers. First backups are also
 * measured with added network latency.
 *
 *   npm run bench -- storage [--megabytes=400] [--rounds=3] [--latency=50] [--only=local|sshd|minio|versitygw]
 *
 * Absolute times are noisy. Rely on the ratios, each of which compares two consecutive runs.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EtcdCluster, fillEtcdWithKubeObjects, requireEtcd, requireRclone } from '@etcd-kloset/testing';
import { runAndMeasure, median } from './measured-run.ts';
import {
  localBackend,
  startMinioBackend,
  type RemotePlaces,
  startSftpBackend,
  startVersityBackend,
} from './remote-places.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const MEGABYTES = numberOption('megabytes', 400);
const ROUNDS = numberOption('rounds', 3);
/** Added to each round trip, milliseconds. */
const LATENCY = numberOption('latency', 50);
const ONLY = process.argv.find((arg) => arg.startsWith('--only='))?.slice('--only='.length);
const PLACES: Readonly<Record<string, () => Promise<RemotePlaces>>> = {
  local: () => Promise.resolve(localBackend(folder)),
  sshd: startSftpBackend,
  minio: startMinioBackend,
  versitygw: startVersityBackend,
};
/** Build into a separate folder, so that another build cannot replace the program during the long run. */
const BUILT = path.resolve('.cache/storage-bench');
const PROGRAM = path.join(BUILT, 'etcd-kloset.js');

if (spawnSync(process.execPath, ['apps/cli/build.ts', BUILT], { stdio: 'inherit' }).status !== 0)
  process.exit(1);
await requireEtcd('3.5', console.log);
const rclone = await requireRclone(console.log);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-storage-bench-'));
const cluster = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
const identity = path.join(folder, 'identity');
const writer = path.join(folder, 'writer.key');
const sealed = path.join(folder, 'sealed');
let stores = 0;

try {
  const client = await cluster.createClient();
  await fillEtcdWithKubeObjects(client, { targetBytes: MEGABYTES * 1024 * 1024 });
  await run({}, 'init', sealed, '--generate-identity', identity);
  await run({}, 'keys', 'writer', ...ownerArguments(sealed), '--output', writer);
  await backup(sealed, {});
  console.log(`database ${formatMegabytes((await client.status()).dbSize)}`);
  for (const [name, start] of Object.entries(PLACES)) {
    if (ONLY !== undefined && ONLY !== name) continue;
    const places = await start();
    try {
      await bench(places);
    } finally {
      await places.stop();
    }
  }
} finally {
  await cluster.stop();
  rmSync(folder, { recursive: true, force: true });
}

async function bench(places: RemotePlaces): Promise<void> {
  console.log(`\n## ${places.name} (${ROUNDS} times)`);
  const rounds: Record<
    'backup' | 'restore' | 'copy' | 'there' | 'back' | 'plain' | 'plainRestore',
    number
  >[] = [];
  for (let i = 0; i < ROUNDS; i++) {
    const nearby = path.join(folder, `plain-${stores++}`);
    const plain = await firstBackup({ url: nearby, env: {} });
    const url = places.url(`store-${stores++}`, 'straight');
    const backup = await firstBackup({ url, env: places.env });
    const theirs = places.rclone(`rclone-${stores++}`);
    const there = await runAndMeasure(rclone, ['copy', sealed, theirs.target], theirs.env);
    const restore = await restoreFrom(url, places.env);
    const plainRestore = await restoreFrom(nearby, {});
    const fetched = path.join(folder, 'fetched');
    const back = await runAndMeasure(rclone, ['copy', theirs.target, fetched], theirs.env);
    rmSync(fetched, { recursive: true });
    const copied = places.url(`copy-${stores++}`, 'straight');
    await run(places.env, 'init', copied, '--copy-keys-from', sealed);
    const copy = await run(places.env, 'copy', '--from', sealed, '--to', copied);
    rounds.push({ plain, plainRestore, backup, there: there.ms, restore, back: back.ms, copy });
    console.log(
      `  backup ${formatSeconds(backup)} (to a folder ${formatSeconds(plain)}), rclone upload ${formatSeconds(there.ms)}, our copy ${formatSeconds(copy)}; ` +
        `restore ${formatSeconds(restore)} (from a folder ${formatSeconds(plainRestore)}), rclone download ${formatSeconds(back.ms)}`,
    );
  }
  const ratio = (of: (each: (typeof rounds)[number]) => number): number => median(rounds.map(of));
  printMeasurement(
    'first backup / (to a folder, then rclone)',
    ratio((r) => r.backup / (r.plain + r.there)),
    1.3,
  );
  printMeasurement(
    'restore / (rclone, then from a folder)',
    ratio((r) => r.restore / (r.back + r.plainRestore)),
    1.3,
  );
  printMeasurement(
    'copy of the encrypted objects / rclone',
    ratio(({ copy, there }) => copy / there),
  );
  if (places.proxy !== undefined) await benchLatency(places, places.proxy);
}

async function benchLatency(places: RemotePlaces, proxy: RemotePlaces['proxy'] & object): Promise<void> {
  const ratios: number[] = [];
  for (let i = 0; i < ROUNDS; i++) {
    proxy.setLinkSpeed({ delayMs: 0 });
    const near = await firstBackup({ url: places.url(`near-${stores++}`, 'proxy'), env: places.env });
    const far = await firstBackup({ url: places.url(`far-${stores++}`, 'proxy'), env: places.env }, () =>
      proxy.setLinkSpeed({ delayMs: LATENCY / 2 }),
    );
    proxy.setLinkSpeed({ delayMs: 0 });
    ratios.push(far / near);
    console.log(
      `  first backup ${formatSeconds(near)}, with ${LATENCY} ms of added round-trip time ${formatSeconds(far)}`,
    );
  }
  printMeasurement('first backup with added latency / without', median(ratios), 1.33);
}

/** Creates a store, calls `before`, and returns the duration of the first backup. */
async function firstBackup(
  { url, env }: { url: string; env: NodeJS.ProcessEnv },
  before: () => void = () => undefined,
): Promise<number> {
  await run(env, 'init', url, '--copy-keys-from', sealed);
  before();
  return backup(url, env);
}

async function restoreFrom(url: string, env: NodeJS.ProcessEnv): Promise<number> {
  const output = path.join(folder, 'restored.db');
  const ms = await run(env, 'restore', 'latest', ...ownerArguments(url), '--no-cache', '--output', output);
  rmSync(output);
  return ms;
}

function backup(url: string, env: NodeJS.ProcessEnv): Promise<number> {
  const endpoints = cluster.endpoints.join();
  const where = ['--store', url, '--key-file', writer, '--cluster', 'bench'];
  return run(env, 'backup', ...where, '--endpoints', endpoints, '--no-cache');
}

function ownerArguments(url: string): string[] {
  return ['--store', url, '--key-file', identity];
}

/** Runs the CLI and returns its duration in milliseconds. */
async function run(env: NodeJS.ProcessEnv, ...args: string[]): Promise<number> {
  return (await runAndMeasure(process.execPath, [PROGRAM, ...args], env)).ms;
}

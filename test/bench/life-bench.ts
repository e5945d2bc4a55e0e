/**
 * Measures the time and the storage requests of listing, forget, prune and check on a store with many snapshots:
 *
 *   npm run bench -- life [--snapshots=10000] [--clusters=50]
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  checkStore,
  chunkName,
  clusterByName,
  createDiskCache,
  listSnapshots,
  type NeededObject,
  newTimestampedId,
  encryptRecord,
  selectClusters,
  snapshotRecordName,
  type Store,
  type SnapshotSummary,
  tableName,
} from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { withRequestCounts, openStorage } from '@etcd-kloset/storage';
import { planForget, prune } from '@etcd-kloset/retention';
import { runAndMeasure } from './measured-run.ts';
import { numberOption, printMeasurement, formatSeconds } from './report.ts';

const SNAPSHOTS = numberOption('snapshots', 10_000);
const CLUSTERS = numberOption('clusters', 50);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');
/** Chunks per snapshot, typical of a 400 MB database after a few months. */
const CHUNKS = 60;
const RULES = { hourly: 200 };
const HOUR = 3_600_000;

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
try {
  await bench();
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function bench(): Promise<void> {
  const place = path.join(folder, 'store');
  mkdirSync(place);
  const storage = withRequestCounts(await openStorage(place));
  const passphrase = path.join(folder, 'passphrase');
  writeFileSync(passphrase, 'a passphrase of a bench\n', { mode: 0o600 });
  const { store, ring } = await newStore(storage, { passphrase: 'a passphrase of a bench', workFactor: 4 });
  for (let cluster = 0; cluster < CLUSTERS; cluster++)
    writeSyntheticCluster(store, ring, place, `cluster-${cluster}`);
  console.log(`${SNAPSHOTS} snapshots of ${CLUSTERS} clusters, on this machine's disk`);

  const keys = ['--store', place, '--passphrase-file', passphrase];
  for (const [what, words, bar] of [
    ['snapshots --json, cold cache', ['snapshots', '--json'], 10],
    ['snapshots --json, warm cache', ['snapshots', '--json'], 2],
    ['forget --dry-run', ['forget', '--keep-hourly', '200', '--dry-run', '--json'], 2],
    ['prune, nothing to do', ['prune', '--json'], undefined],
  ] as const) {
    const { ms } = await runAndMeasure(process.execPath, [PROGRAM, ...words, ...keys]);
    printMeasurement(`${what}, ${formatSeconds(ms)}; in seconds`, ms / 1000, bar);
  }

  // Use a disk cache, as the CLI does for remote stores.
  const cache = createDiskCache(store.id, { folder: path.join(folder, 'cache'), warn: console.warn });
  const far: Store = { ...store, cache };
  const clusters = await selectClusters(far, ring);
  const works: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['snapshots, cold cache', () => listSnapshots(clusters)],
    ['snapshots, warm cache', () => listSnapshots(clusters)],
    [
      'preview of forget, warm cache',
      () =>
        Promise.all(
          clusters.map((cluster) => planForget(cluster, { overrides: { option: { retention: RULES } } })),
        ),
    ],
    ['prune with nothing to do, warm cache', () => prune(far, ring)],
    ['check without data', () => checkStore(far, { ring, note: false, reads: 'none' })],
  ];
  for (const [what, work] of works) {
    const before = { ...storage.counts };
    const began = performance.now();
    await work();
    const { get, list } = storage.counts;
    console.log(
      `  ${what}: ${get - before.get} objects read, ${list - before.list} listings, ${formatSeconds(performance.now() - began)}`,
    );
  }
  await storage.close();
}

/** Writes a cluster's objects directly to disk, because the storage layer would fsync each file. */
function writeSyntheticCluster(
  store: Store,
  ring: Parameters<typeof clusterByName>[1],
  place: string,
  name: string,
): void {
  const { id: cluster } = clusterByName(store, ring, name);
  const put = (object: string, parts: readonly Uint8Array[]): void => {
    const file = path.join(place, object);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, Buffer.concat(parts));
  };
  const count = SNAPSHOTS / CLUSTERS;
  const needs: NeededObject[] = Array.from({ length: CHUNKS + count }, (_, at) => ({
    kind: at % 8 === 7 ? 'table' : 'chunk',
    digest: at.toString(16).padStart(64, '0'),
    size: 1,
  }));
  for (const { kind, digest } of needs) {
    put((kind === 'chunk' ? chunkName : tableName)(cluster, digest), [Buffer.from('x')]);
  }
  for (let at = 0; at < count; at++) {
    const time = new Date(Date.now() - (count - at) * HOUR);
    const id = newTimestampedId(time);
    const summary = sampleSummary(name, id, time);
    put(
      snapshotRecordName(cluster, id),
      encryptRecord(
        ring,
        cluster,
        summary,
        { tables: [], rowChunks: [], bucketChunks: [] },
        needs.slice(at, at + CHUNKS),
      ),
    );
  }
}

/** Returns a summary that is typical of a three-member Kubernetes cluster. */
function sampleSummary(cluster: string, id: string, time: Date): SnapshotSummary {
  const members = ['a', 'b', 'c'].map((name) => ({
    id: name.repeat(16),
    name: `control-plane-${name}`,
    learner: false,
    peerUrls: [`https://10.0.0.1:2380`],
  }));
  const at = { revision: 1_000_000, compactRevision: 990_000 };
  return {
    format: 1,
    id,
    cluster,
    time: time.toISOString(),
    source: 'cluster',
    etcd: {
      clusterId: 'c'.repeat(16),
      member: 'control-plane-a',
      memberId: 'a'.repeat(16),
      version: '3.6.0',
      members,
      alarms: [],
    },
    encoding: 'rows',
    ...at,
    pageSize: 4096,
    rows: { total: 100_000, new: 600 },
    buckets: ['alarm', 'auth', 'authRoles', 'authUsers', 'cluster', 'key', 'lease', 'members', 'meta'].map(
      (name) => ({ name, rows: 10, bytes: 1000, sequence: '0' }),
    ),
    statusHash: 1,
    stream: { bytes: 400_000_000, sha256: 'd'.repeat(64) },
    bytes: { stream: 400_000_032, added: 1_900_000 },
    chunks: { new: 2, total: CHUNKS },
    hashKV: members.map((member) => ({
      member: member.name,
      memberId: member.id,
      ...at,
      hash: 1,
      equal: true,
      source: false,
    })),
    proof: 'proven',
    labels: {},
    attachments: [],
    kubernetes: { keys: 50_000, prefixes: ['/registry'], encrypted: [] },
    warnings: [],
    durationMs: 3000,
    tool: { name: 'etcd-kloset', version: '0.1.0' },
  };
}

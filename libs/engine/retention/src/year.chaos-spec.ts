import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  checkStore,
  clusterByName,
  listClusterObjects,
  listSnapshots,
  newTimestampedId,
  readSnapshot,
  type SnapshotMap,
} from '@etcd-kloset/kloset';
import { withTestClock, newStore, type TestClock } from '@etcd-kloset/kloset/testing';
import { StatusHash } from '@etcd-kloset/mvcc';
import { withRequestCounts, openStorage, type CountingStorage } from '@etcd-kloset/storage';
import { restoreToFile } from '@etcd-kloset/restore';
import {
  encodeRow,
  sampleSummary,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import {
  commitSnapshotRecord,
  encodeWrites,
  readParent,
  readStoredRows,
  selectReusableParentChunks,
  SimulatedCluster,
  storeWrites,
} from '@etcd-kloset/backup/testing';
import { applyForgetPlan, planForget, prune } from './index.ts';

const HOUR = 3_600_000;
/** Set the variable for a shorter run while working on this test. Growth is checked only from 180 days on. */
const HOURS = Number(process.env['ETCD_KLOSET_YEAR_HOURS'] ?? 365 * 24);
const BEGIN = Date.UTC(2025, 0, 1);
const RULES = { hourly: 48, daily: 14, weekly: 8, monthly: 12 };

/** The statistics of one day, for the figures in test/bench/README.md. */
export interface Day {
  readonly day: number;
  readonly snapshots: number;
  readonly objects: number;
  readonly bytes: number;
  /** The storage requests of the day's last backup. */
  readonly requests: number;
  /** The mean duration of the day's backups, in real milliseconds. */
  readonly ms: number;
  /** The share of stored rows that no snapshot uses. */
  readonly deadShare: number;
}

let scratch: ScratchFolder;
let threads: WorkerThreads;
let storage: CountingStorage;
let test: TestStore;
const clock: TestClock = { now: new Date(BEGIN) };
const days: Day[] = [];

beforeAll(async () => {
  scratch = new ScratchFolder();
  threads = new WorkerThreads(1);
  const folder = path.join(scratch.folder, 'store');
  mkdirSync(folder);
  storage = withRequestCounts(withTestClock(await openStorage(folder), clock));
  const { store, bundle, ring } = await newStore(storage);
  const cluster = clusterByName(store, ring, 'prod');
  test = {
    folder: scratch.folder,
    storage,
    bundle,
    ring,
    cluster,
    target: { publicKey: ring.dataPublicKey(1), store: ring.store, cluster: cluster.id, epoch: 1 },
    remove: () => storage.close(),
  };
});
afterAll(async () => {
  const report = process.env['ETCD_KLOSET_YEAR_REPORT'];
  if (report !== undefined) writeFileSync(report, JSON.stringify(days));
  await threads.close();
  await storage.close();
  scratch.remove();
});

/** Creates a seeded random number generator, so that a failing run can be repeated. */
function seededRandom(seed: number): () => number {
  let state = seed;
  return () => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
}

const hashRows = (content: readonly Buffer[]): string => {
  const digest = createHash('sha256');
  for (const row of content) digest.update(row);
  return digest.digest('hex');
};

async function backUp(rows: readonly Write[], revision: number): Promise<string> {
  const { cluster } = test;
  const warnings: string[] = [];
  const warn = (sentence: string): void => void warnings.push(sentence);
  const read = await readParent(cluster, warn);
  const parent = selectReusableParentChunks(read, 'rows', warn);
  const before = parent.map && { tables: parent.map.tables, rowChunks: parent.chunks };
  const { stored, map } = await storeWrites(test, scratch, threads, rows, before);
  const status = new StatusHash().addBucket(Buffer.from('key'));
  for (const [key, value] of rows.map(encodeRow)) status.addRow(key, value);
  const id = newTimestampedId(clock.now);
  await commitSnapshotRecord({
    cluster,
    summary: sampleSummary({
      id,
      time: clock.now.toISOString(),
      revision,
      rows: { total: rows.length, new: stored.newRows },
      buckets: [{ name: 'key', rows: rows.length, bytes: 0, sequence: '0' }],
      statusHash: status.value(),
      ...(parent.summary !== undefined && { parent: parent.summary.id }),
    }),
    map: { ...map, bucketChunks: [] },
    attachmentSizes: new Map(),
    startedAt: clock.now,
    now: () => clock.now,
  });
  scratch.closeFiles();
  expect(warnings).toEqual([]);
  return id;
}

/** Computes the share of stored rows that no snapshot uses. */
async function deadShare(ids: readonly string[]): Promise<number> {
  const held = new Map<string, { readonly rows: number; readonly live: Uint8Array }>();
  for (const id of ids) {
    const { snapshotMap: map }: { snapshotMap: SnapshotMap } = await readSnapshot(test.cluster, id);
    for (const { digest, rows, live } of map.rowChunks) {
      const seen = held.get(digest) ?? { rows, live: new Uint8Array(Math.ceil(rows / 8)) };
      for (let at = 0; at < seen.live.length; at++) seen.live[at]! |= live?.[at] ?? 255;
      held.set(digest, seen);
    }
  }
  let [all, live] = [0, 0];
  for (const { rows, live: bits } of held.values()) {
    all += rows;
    for (let row = 0; row < rows; row++) live += (bits[row >>> 3]! >>> (row & 7)) & 1;
  }
  return 1 - live / all;
}

describe('a year of hourly backups, with forget and prune every day', () => {
  it(
    'keeps the snapshots that the rules select, can restore them all, and stays bounded in size',
    async () => {
      const chance = seededRandom(20_250_101);
      const prod = new SimulatedCluster(600, chance);
      const expected = new Map<string, string>();
      let older: readonly Write[] = prod.rows;
      let spent = 0;
      for (let hour = 0; hour < HOURS; hour++) {
        clock.now = new Date(BEGIN + hour * HOUR);
        prod.simulateHour();
        // Every two months, roll the cluster back by five days.
        if (hour % (61 * 24) === 0) older = [...prod.rows];
        if (hour % (61 * 24) === 5 * 24) prod.restore(older);
        const requests = countRequests(storage);
        const began = performance.now();
        const id = await backUp(prod.rows, prod.revision);
        spent += performance.now() - began;
        expected.set(id, hashRows(encodeWrites(prod.rows)));
        if (hour % 24 !== 23) continue;

        const ofBackup = countRequests(storage) - requests;
        const plan = await planForget(test.cluster, { overrides: { option: { retention: RULES } } });
        expect(plan.anomaly).toBeUndefined();
        await applyForgetPlan(plan, clock.now);
        const { clusters } = await prune(test.cluster.store, test.ring, { now: () => clock.now });
        expect(clusters[0]).toMatchObject({ stopped: undefined, warnings: [] });
        const { chunks, tables, bytes, snapshots } = await listClusterObjects(test.cluster);
        const isMonth = hour % (30 * 24) === 23 || hour > HOURS - 24;
        days.push({
          day: (hour + 1) / 24,
          snapshots: snapshots.length,
          objects: chunks.size + tables.size + snapshots.length,
          bytes,
          requests: ofBackup,
          ms: spent / 24,
          deadShare: isMonth ? await deadShare(snapshots) : (days.at(-1)?.deadShare ?? 0),
        });
        spent = 0;
        if (isMonth) await requireContent(expected);
      }

      const kept = await requireContent(expected);
      expect(kept.length).toBeLessThan(48 + 14 + 8 + 12 + 2);
      for (const id of kept.slice(-3)) await restore(id);
      const { problems } = await checkStore(test.cluster.store, { ring: test.ring, now: () => clock.now });
      expect(problems).toEqual([]);
      if (HOURS >= 180 * 24) requireBounds();
    },
    60 * 60_000,
  );
});

/**
 * Expects every retained snapshot to hold the rows that were backed up.
 * @returns their ids
 */
async function requireContent(expected: ReadonlyMap<string, string>): Promise<string[]> {
  const { snapshots, unreadable } = await listSnapshots([test.cluster]);
  expect(unreadable).toEqual([]);
  const ids = snapshots.map(({ summary }) => summary.id);
  for (const id of ids) {
    const { snapshotMap } = await readSnapshot(test.cluster, id);
    expect([id, hashRows(await readStoredRows(test, snapshotMap))]).toEqual([id, expected.get(id)]);
  }
  return ids;
}

async function restore(id: string): Promise<void> {
  const { summary, snapshotMap } = await readSnapshot(test.cluster, id);
  const output = path.join(scratch.folder, `${id}.db`);
  const { statusHash } = await restoreToFile({ cluster: test.cluster, summary, snapshotMap }, output);
  expect(statusHash).toBe(summary.statusHash);
}

/**
 * Expects the last quarter to be only moderately larger than the second, as more monthly snapshots are
 * retained.
 */
function requireBounds(): void {
  const half = days.slice(Math.floor(days.length / 4), Math.floor(days.length / 2));
  const last = days.slice(-half.length);
  const most = (of: readonly Day[], what: keyof Day): number => Math.max(...of.map((day) => day[what]));
  expect(most(days, 'deadShare')).toBeLessThan(0.5);
  expect(most(last, 'requests')).toBeLessThanOrEqual(most(half, 'requests') + 5);
  expect(most(last, 'objects')).toBeLessThan(most(half, 'objects') * 1.5);
  expect(most(last, 'bytes')).toBeLessThan(most(half, 'bytes') * 1.5);
}

function countRequests({ counts }: CountingStorage): number {
  const { put, get, stat, list, delete: deleted, now } = counts;
  return put + get + stat + list + deleted + now;
}

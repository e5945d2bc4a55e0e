import { readdir } from 'node:fs/promises';
import path from 'node:path';
import * as fc from 'fast-check';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  readTable,
  encryptTable,
  tableName,
  type RowChunk,
  type SnapshotMap,
  type TableSection,
} from '@etcd-kloset/kloset';
import { importFile } from '@etcd-kloset/backup';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import { writeEtcdFile, type EtcdWrite } from './support/etcd-file.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

function writes(from: number, to: number): EtcdWrite[] {
  return Array.from({ length: to - from }, (_, i) => ({
    revision: from + i,
    key: `/registry/pods/${(from + i) % 17}`,
    value: i % 9 === 4 ? undefined : Buffer.from(`value ${from + i}`),
  }));
}

/** Simulates a stolen writer key: records and tables are encrypted correctly but have arbitrary content. */
describe('a restore of a maliciously crafted snapshot', () => {
  let at: TestStore;
  let intactSnapshot: OpenedSnapshot;
  let tables: Map<string, TableSection[]>;

  beforeAll(async () => {
    at = await makeTestStore();
    const file = path.join(at.folder, 'etcd.db');
    for (const last of [60, 90]) {
      await writeEtcdFile(file, writes(2, last));
      await importFile({ store: at.store, ring: at.owner, cluster: 'prod', file });
    }
    intactSnapshot = await openSnapshot(at.store, at.owner, 'latest');
    expect(intactSnapshot.snapshotMap.rowChunks).toHaveLength(2);
    tables = new Map();
    for (const { digest } of intactSnapshot.snapshotMap.tables)
      tables.set(digest, await readTable(intactSnapshot.cluster, digest));
  });
  afterAll(() => at.remove());

  const anyNumber = fc.oneof(
    fc.constantFrom(0, 1, 2, 59, 0xffff, 2 ** 31, 2 ** 32, 2 ** 52, Number.MAX_SAFE_INTEGER),
    fc.nat(200),
  );
  const chunkChange = fc.oneof(
    fc.record({ rows: anyNumber }),
    fc.record({ section: anyNumber }),
    fc.record({ firstMain: anyNumber }),
    fc.record({ live: fc.uint8Array({ maxLength: 9 }) }),
    fc.constantFrom('digest' as const, 'table' as const).map((field) => ({ field })),
  );

  /** Asserts that the restore either succeeds, or fails with a KlosetError and leaves no file behind. */
  async function expectSuccessOrCleanFailure(snapshot: OpenedSnapshot): Promise<void> {
    const folder = (await readdir(at.folder)).sort();
    const output = path.join(at.folder, `out-${folder.length}.db`);
    try {
      await restoreToFile(snapshot, output);
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      expect((await readdir(at.folder)).sort()).toEqual(folder);
    }
  }

  async function expectRefused(restoring: Promise<unknown>): Promise<void> {
    const outcome = await restoring.then(
      () => 'restored',
      (error: unknown) => (isKlosetError(error) ? 'refused' : error),
    );
    expect(outcome).toBe('refused');
    expect(await readdir(at.folder)).not.toContainEqual(expect.stringMatching(/never|partial/));
  }

  it('succeeds or fails cleanly when the map has arbitrary chunk fields', () =>
    fc.assert(
      fc.property(fc.nat(1), chunkChange, async (i, change) => {
        const rowChunks = intactSnapshot.snapshotMap.rowChunks.map((chunk, at): RowChunk => {
          if (at !== i) return chunk;
          if (!('field' in change)) return { ...chunk, ...change };
          return { ...chunk, [change.field]: intactSnapshot.snapshotMap.rowChunks[1 - i]![change.field] };
        });
        await expectSuccessOrCleanFailure({
          ...intactSnapshot,
          snapshotMap: { ...intactSnapshot.snapshotMap, rowChunks },
        });
      }),
      { numRuns: 12 },
    ));

  it('rejects a map with extra, missing or misplaced chunks', async () => {
    const { snapshotMap } = intactSnapshot;
    const [first, second] = snapshotMap.rowChunks;
    const buckets = snapshotMap.bucketChunks[0]!;
    const asRows = { ...first!, digest: buckets.digest };
    const changes: Partial<SnapshotMap>[] = [
      { rowChunks: [] },
      { rowChunks: [first!] },
      { rowChunks: [first!, second!, second!] },
      { rowChunks: [first!, asRows] },
      { bucketChunks: [] },
      { bucketChunks: [buckets, buckets] },
      { bucketChunks: [{ digest: first!.digest, size: first!.objectSize }] },
    ];
    for (const change of changes) {
      const restoring = restoreToFile(
        { ...intactSnapshot, snapshotMap: { ...snapshotMap, ...change } },
        path.join(at.folder, 'never.db'),
      );
      await expectRefused(restoring);
    }
  });

  it('rejects a summary that describes the database file incorrectly', async () => {
    const { summary } = intactSnapshot;
    const changes: Partial<typeof summary>[] = [
      ...[0, 3, 512, 1 << 30].map((pageSize) => ({ pageSize })),
      { statusHash: summary.statusHash ^ 1 },
      { rows: { total: 0, new: 0 } },
      { buckets: summary.buckets.map((each) => ({ ...each, sequence: '99999999999999999999' })) },
      { encoding: 'opaque' },
    ];
    for (const change of changes) {
      const restoring = restoreToFile(
        { ...intactSnapshot, summary: { ...summary, ...change } },
        path.join(at.folder, 'never.db'),
      );
      await expectRefused(restoring);
    }
  });

  it('succeeds or fails cleanly when a table has arbitrary row metadata', () =>
    fc.assert(
      fc.property(
        fc.nat(1),
        fc.double({ min: 0, max: 0.99, noNaN: true }),
        fc.nat(255),
        async (i, where, value) => {
          const { table, section } = intactSnapshot.snapshotMap.rowChunks[i]!;
          const sections = tables.get(table)!.map((each, at) => {
            if (at !== section) return each;
            const columns = Uint8Array.from(each.columns);
            columns[Math.floor(where * columns.length)] = value;
            return { ...each, columns };
          });
          const forged = encryptTable(intactSnapshot.cluster, sections);
          await at.storage.put(tableName(intactSnapshot.cluster.id, forged.digest), forged.parts);
          const rowChunks = intactSnapshot.snapshotMap.rowChunks.map((chunk) =>
            chunk.table === table ? { ...chunk, table: forged.digest } : chunk,
          );
          await expectSuccessOrCleanFailure({
            ...intactSnapshot,
            snapshotMap: { ...intactSnapshot.snapshotMap, rowChunks },
          });
        },
      ),
      { numRuns: 12 },
    ));
});

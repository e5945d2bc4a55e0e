import { utimes } from 'node:fs/promises';
import path from 'node:path';
import { type Storage, StorageError } from '@etcd-kloset/storage';
import { checkStore } from '../check/check-store.ts';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { sampleRows } from '../check/testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from '../check/testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { chunkName, markerName } from '../format/object-names.ts';
import { type RowChunk } from '../format/snapshot-map.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putIncompleteMarker } from './snapshot-losses.ts';
import { findSnapshot, listSnapshots, readSnapshotWithRepairs } from '../snapshots/snapshots.ts';
import {
  putReplacementMarker,
  readUnverifiedReplacements,
  readActiveReplacements,
  type Replacement,
} from './replaced-object-markers.ts';

let test: TestStore;
let parts: SnapshotParts;
let cluster: Cluster;
/** The marker declares `other` to be the replacement of `original`. */
let original: RowChunk;
let other: RowChunk;
const now = new Date('2026-11-24T19:31:45.123Z');

beforeEach(async () => {
  test = await makeTestStore();
  parts = await putSnapshot(test, {
    cluster: 'prod',
    chunks: [sampleRows(2, 20), sampleRows(22, 20)],
    time: new Date('2026-11-24T10:00:00Z'),
  });
  ({ cluster } = parts);
  [original, other] = parts.map.rowChunks as [RowChunk, RowChunk];
  await putReplacementMarker(cluster, original.digest, partialReplacement(), now);
});
afterEach(() => test.remove());

/** A replacement that has only the first eight rows. */
function partialReplacement(): Replacement {
  const { digest, objectSize, plainBytes, firstMain, firstSub } = other;
  return {
    kind: 'chunk',
    chunk: { digest, size: objectSize },
    table: parts.map.tables[0]!,
    rows: 8,
    plainBytes,
    firstMain,
    firstSub,
    held: Buffer.from([0xff, 0, 0]).toString('base64'),
  };
}
const name = (): string => chunkName(cluster.id, original.digest);
const activeReplacements = async (of: Cluster = cluster): Promise<readonly string[]> => {
  const { markers } = await listClusterObjects(of);
  const plain = await readUnverifiedReplacements(of);
  const found = await readActiveReplacements(of, markers.replaced, { needs: parts.needs });
  expect([...plain.keys()]).toEqual([...found.keys()]);
  return [...found.keys()];
};
const read = async () =>
  readSnapshotWithRepairs(await findSnapshot(test.store, test.ring, parts.summary.id), true);

describe('a replacement object', () => {
  it('is ignored while the original is intact', async () => {
    expect(await activeReplacements()).toEqual([]);
    const { snapshotMap, loss } = await read();
    expect([snapshotMap.rowChunks, loss]).toEqual([[original, other], undefined]);
    expect(await checkStore(test, { ring: test.ring, readData: true })).toMatchObject({ sound: true });
    expect((await findSnapshot(test.store, test.ring, 'latest')).doubt).toBeUndefined();
  });

  it.each([
    ['missing', () => undefined],
    ['truncated', (bytes: Buffer) => bytes.subarray(0, 9)],
    ['damaged', (bytes: Buffer) => flipBit(bytes, 99)],
  ])('is used while the original is %s, and ignored once that is restored', async (_, how) => {
    const undoDamage = await damageObject(test.folder, name(), how);
    expect(await activeReplacements()).toEqual([original.digest]);
    expect((await read()).loss).toMatchObject({ rows: 12, ofRows: 40 });
    const found = await findSnapshot(test.store, test.ring, parts.summary.id);
    expect(await captureErrorCode(() => readSnapshotWithRepairs(found))).toBe('snapshot.incomplete');
    await undoDamage();
    expect(await activeReplacements()).toEqual([]);
    expect((await read()).loss).toBeUndefined();
  });

  it('does not stop a prune if it is missing and unneeded, and the prune removes its marker', async () => {
    const table = { digest: 'ab'.repeat(32), size: 9 };
    await putReplacementMarker(cluster, original.digest, { ...partialReplacement(), table }, now);
    const { clusters } = await pruneForgotten(test.store, test.ring);
    expect(clusters.map(({ stopped }) => stopped)).toEqual([undefined]);
    expect((await listClusterObjects(cluster)).markers.replaced).toEqual([]);
  });

  it('is ignored if it is a table that claims to replace a chunk', async () => {
    const { digest, size } = parts.map.tables[0]!;
    await putReplacementMarker(
      cluster,
      original.digest,
      { kind: 'table', table: { digest: 'ab'.repeat(32), size } },
      now,
    );
    expect((await read()).snapshotMap.rowChunks.map(({ table }) => table)).toEqual([digest, digest]);
    expect(await checkStore(test, { ring: test.ring })).toMatchObject({ sound: true, orphans: { count: 0 } });
  });

  it('is not used while the original is in cold storage, because that may be intact', async () => {
    const storage: Storage = {
      ...test.storage,
      get: async (object, ...rest) => {
        if (object === name()) throw new StorageError('storage.frozen', `${object} is frozen`);
        return test.storage.get(object, ...rest);
      },
    };
    const cold = { ...cluster, store: { ...test.store, storage } };
    expect(await activeReplacements(cold)).toEqual([]);
    const spared = await readActiveReplacements(cold, [original.digest], { treatFrozenAsLost: true });
    expect([...spared.keys()]).toEqual([original.digest]);
  });

  it('is ignored if its marker was signed with a retired maintenance key', async () => {
    await damageObject(test.folder, name(), () => undefined);
    const ring = createOwnerRing(addEpoch(test.bundle, new Date('2025-11-24T10:00:00Z')));
    const file = path.join(test.folder, markerName(cluster.id, 'replaced', original.digest));
    const counts = async (hoursLater: number): Promise<number> => {
      const written = new Date(Date.UTC(2025, 10, 24, 10 + hoursLater));
      await utimes(file, written, written);
      return (await readActiveReplacements({ ...cluster, ring }, [original.digest])).size;
    };
    expect([await counts(-2), await counts(48)]).toEqual([1, 0]);
  });

  it('causes one read of the original, and only if the snapshot needs it', async () => {
    const asked: string[] = [];
    const storage: Storage = {
      ...test.storage,
      get: (object, ...rest) => (asked.push(object), test.storage.get(object, ...rest)),
    };
    const here = { ...cluster, store: { ...test.store, storage } };
    const { markers } = await listClusterObjects(cluster);
    await readActiveReplacements(here, markers.replaced, { needs: parts.needs.slice(1) });
    await readActiveReplacements(here, [], { needs: parts.needs });
    expect(asked).toEqual([]);
    for (let time = 0; time < 2; time++)
      await readActiveReplacements(here, markers.replaced, { needs: parts.needs });
    expect(asked.filter((object) => object === name())).toHaveLength(1);
  });
});

it('a snapshot is listed as incomplete only while its lost chunk is missing', async () => {
  const isIncomplete = async () =>
    (await listSnapshots([cluster])).snapshots.map((each) => each.isIncomplete);
  const loss = { objects: [other.digest], rows: 20, ofRows: 40, buckets: false, files: [] };
  const undoDamage = await damageObject(test.folder, chunkName(cluster.id, other.digest), () => undefined);
  await putIncompleteMarker(cluster, parts.summary.id, loss, [], now);
  expect(await isIncomplete()).toEqual([true]);
  await undoDamage();
  expect(await isIncomplete()).toEqual([false]);
});

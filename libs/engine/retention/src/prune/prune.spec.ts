import { jest } from '@jest/globals';
import {
  captureErrorCode,
  damageObject,
  flipBit,
  makeTestStore,
  putSnapshot,
  type SnapshotParts,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import {
  checkStore,
  chunkName,
  type Cluster,
  clusterByName,
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
  type KeyRing,
  listClusterObjects,
  listSnapshots,
  markerName,
  type PrunedCluster,
  type PruneOptions,
  putDamageNote,
  putMarkerUnlessValidExists,
  readDamagedDigests,
  rotateKeys,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { unforget } from '../pin-or-forget-one.ts';
import { prune } from '../prune.ts';

const HOUR = 3_600_000;
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

let main = 0;
/** Backs up one unique row, an hour after the previous backup. */
async function backUp(kept?: SnapshotParts): Promise<SnapshotParts> {
  clock.now = new Date(clock.now.getTime() + HOUR);
  main++;
  const chunks = [[{ main, key: `key-${main}`, value: `value ${main}` }]];
  return putSnapshot(test, { cluster: 'prod', chunks, time: clock.now, kept });
}
const forget = (...parts: readonly SnapshotParts[]): Promise<unknown> =>
  Promise.all(
    parts.map(({ summary }) => putMarkerUnlessValidExists(cluster, 'forgotten', summary.id, {}, clock.now)),
  );
const advanceHours = (hours: number): void => {
  clock.now = new Date(clock.now.getTime() + hours * HOUR);
};
async function run(options: PruneOptions = {}): Promise<PrunedCluster> {
  const keeper = createCredentialRing(issueMaintenanceCredential(test.bundle));
  const { clusters } = await prune(test.store, keeper, { now: () => clock.now, ...options });
  return clusters[0]!;
}
const isIntact = async (): Promise<boolean> =>
  (await checkStore(test.store, { ring: test.ring, readData: true, note: false })).sound;
const ids = async (): Promise<string[]> =>
  (await listSnapshots([cluster])).snapshots.map(({ summary }) => summary.id);

describe('prune', () => {
  it('deletes the record of a forgotten snapshot, and its unshared objects two days later', async () => {
    const first = await backUp();
    const second = await backUp(first);
    const third = await backUp();
    advanceHours(30);
    const before = await listClusterObjects(cluster);
    await forget(first, third);
    const newest = await backUp(second);
    expect(await ids()).toEqual([second.summary.id, newest.summary.id]);

    expect(await run()).toMatchObject({
      removed: [first.summary.id, third.summary.id],
      stopped: undefined,
      // These are the third snapshot's two chunks and table, and the first snapshot's bucket chunk.
      waiting: [{ why: 'grace', objects: 4, from: new Date(clock.now.getTime() + 48 * HOUR) }],
    });
    expect((await listClusterObjects(cluster)).chunks.size).toBe(before.chunks.size + 2);
    advanceHours(47);
    expect(await run()).toMatchObject({ removed: [], freed: { objects: 0 } });
    advanceHours(1);
    expect(await run()).toMatchObject({ removed: [], freed: { objects: 4 }, waiting: [] });
    const { chunks, markers } = await listClusterObjects(cluster);
    expect(chunks.size).toBe(before.chunks.size + 2 - 3);
    expect(markers.forgotten).toEqual([]);
    expect(await isIntact()).toBe(true);
    // The deletion lists are removed once no prune can still be using them.
    advanceHours(48);
    expect(await run()).toMatchObject({ removed: [], freed: { objects: 0 }, waiting: [] });
    expect((await listClusterObjects(cluster)).deletionLists.size).toBe(0);
  });

  it('removes the damage notes of deleted objects', async () => {
    const first = await backUp();
    const second = await backUp();
    const [gone, there] = [first, second].map(({ sections }) => sections[0]!.digest) as [string, string];
    await putDamageNote(cluster, { type: 'damaged', objects: [gone, there] }, clock.now);
    const noted = async (): Promise<string[]> => [
      ...(await readDamagedDigests(cluster, (await listClusterObjects(cluster)).notes, () => undefined)),
    ];
    await backUp();
    await forget(first);
    await run();
    expect(await noted()).toEqual([gone, there]);
    for (let runs = 0; runs < 2; runs++) {
      advanceHours(49);
      await run();
    }
    expect(await noted()).toEqual([there]);
  });

  it('keeps the objects that a running backup reuses from a snapshot forgotten in the meantime', async () => {
    const parent = await backUp();
    const other = await backUp();
    advanceHours(30);
    await forget(parent);
    await run();
    // The backup commits a day later.
    advanceHours(22);
    const late = await backUp(parent);
    advanceHours(48);
    expect(await run()).toMatchObject({ stopped: undefined });
    expect(await isIntact()).toBe(true);
    expect(await ids()).toEqual([other.summary.id, late.summary.id]);
  });

  it('keeps the newest, the newest verified and pinned snapshots even if they are forgotten', async () => {
    const [old, pinned, newest] = [await backUp(), await backUp(), await backUp()];
    await forget(old, pinned, newest);
    await putMarkerUnlessValidExists(cluster, 'pinned', pinned.summary.id, {}, clock.now);
    const { removed, kept } = await run();
    expect(removed).toEqual([old.summary.id]);
    expect(new Map(kept.map(({ snapshot, reasons }) => [snapshot, reasons]))).toEqual(
      new Map([
        [pinned.summary.id, ['pinned']],
        [newest.summary.id, ['newest']],
      ]),
    );
  });

  it('requires the maintenance key and ignores a damaged marker', async () => {
    const [old] = [await backUp(), await backUp()];
    await forget(old);
    const name = snapshotRecordName(cluster.id, old.summary.id).replace('snapshots', 'forgotten');
    await damageObject(test.folder, name, (bytes) => flipBit(bytes, 40));
    const { removed, warnings } = await run();
    expect([removed, warnings.length]).toEqual([[], 1]);
    const writer = createCredentialRing(issueWriterCredential(test.bundle));
    expect(await captureErrorCode(() => prune(test.store, writer))).toBe('key.needs-keeper');
  });

  it('fails for a snapshot that was forgotten with a retired key, until it is forgotten with a new one', async () => {
    const [first] = [await backUp(), await backUp()];
    advanceHours(1);
    const rotated = await rotateKeys(test.store, test.bundle);
    advanceHours(0.1);
    await forget(first);
    const keeper = createCredentialRing(issueMaintenanceCredential(rotated));
    const prunedWith = async (ring: KeyRing): Promise<PrunedCluster> =>
      (await prune(test.store, ring, { now: () => clock.now })).clusters[0]!;
    expect(await prunedWith(keeper)).toMatchObject({
      removed: [],
      stopped: { code: 'key.ended', message: expect.stringContaining(first.summary.id) as string },
    });
    await putMarkerUnlessValidExists(
      { ...cluster, ring: keeper },
      'forgotten',
      first.summary.id,
      {},
      clock.now,
    );
    expect(await prunedWith(keeper)).toMatchObject({ removed: [first.summary.id], stopped: undefined });
  });

  it('continues if a concurrent prune deletes a record that it is about to read', async () => {
    const first = await backUp();
    const second = await backUp();
    await backUp();
    await forget(first, second);
    const { storage } = test.store;
    const read = storage.get.bind(storage);
    const going = [
      markerName(cluster.id, 'forgotten', second.summary.id),
      snapshotRecordName(cluster.id, second.summary.id),
    ];
    const reading = jest.spyOn(storage, 'get').mockImplementation(async (name, ...more) => {
      if (name === going[0]) for (const each of going) await storage.delete(each);
      return read(name, ...more);
    });
    expect(await run()).toMatchObject({ removed: [first.summary.id], stopped: undefined });
    reading.mockRestore();
    expect(await isIntact()).toBe(true);
  });

  it('changes nothing in a dry run', async () => {
    const [old] = [await backUp(), await backUp()];
    advanceHours(30);
    await forget(old);
    const before = await listClusterObjects(cluster);
    expect(await run({ dryRun: true })).toMatchObject({
      removed: [old.summary.id],
      waiting: [{ objects: 3 }],
    });
    expect(await listClusterObjects(cluster)).toEqual(before);
    await unforget(cluster, old.summary.id);
    expect(await run({ dryRun: true })).toMatchObject({ removed: [], waiting: [] });
  });

  it.each([
    [
      'an object with an unknown name',
      'prune.unknown-names',
      () => test.storage.put(`clusters/${cluster.id}/later/x`, Buffer.from('x')),
    ],
    [
      'a record that cannot be read',
      'prune.unreadable',
      async (_: SnapshotParts, newest: SnapshotParts) =>
        damageObject(test.folder, snapshotRecordName(cluster.id, newest.summary.id), (bytes) =>
          flipBit(bytes, 70),
        ),
    ],
    [
      'a missing object',
      'prune.incomplete',
      (_: SnapshotParts, newest: SnapshotParts) =>
        test.storage.delete(chunkName(cluster.id, newest.sections[0]!.digest)),
    ],
  ])('deletes no object if the cluster has %s', async (_, code, spoil) => {
    const [old, newest] = [await backUp(), await backUp()];
    advanceHours(30);
    await forget(old);
    await run();
    advanceHours(48);
    const before = await listClusterObjects(cluster);
    await spoil(old, newest);
    const { stopped, freed } = await run();
    expect([stopped?.code, freed.objects]).toEqual([code, 0]);
    expect(before.chunks.size - (await listClusterObjects(cluster)).chunks.size).toBeLessThanOrEqual(1);
  });

  it('continues if a missing chunk belongs to a snapshot that is marked incomplete', async () => {
    const [old, damaged] = [await backUp(), await backUp()];
    await backUp();
    advanceHours(30);
    await forget(old);
    await test.storage.delete(chunkName(cluster.id, damaged.sections[0]!.digest));
    await putMarkerUnlessValidExists(cluster, 'incomplete', damaged.summary.id, {}, clock.now);
    expect(await run()).toMatchObject({ stopped: undefined, removed: [old.summary.id] });
  });

  it('deletes the leftovers of a failed backup, but not the objects of a running one', async () => {
    await backUp();
    await test.storage.put(chunkName(cluster.id, 'a'.repeat(64)), Buffer.from('left'));
    expect(await run()).toMatchObject({ waiting: [] });
    advanceHours(24);
    expect(await run()).toMatchObject({ waiting: [{ objects: 1, bytes: 4 }] });
    advanceHours(48);
    expect(await run()).toMatchObject({ freed: { objects: 1, bytes: 4 } });
  });
});

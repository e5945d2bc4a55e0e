import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { changeLogObjectName, isMergedObjectId } from '../format/object-names.ts';
import { createCredentialRing, issueMaintenanceCredential } from '../keys/credential.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { clusterByName, type Cluster } from '../cluster/cluster-folder.ts';
import { splitSegmentObject, putSegment } from '../change-log/segment.ts';
import { buildMergedObject } from '../change-log/joined-segments.ts';
import { readSegmentHeaders } from '../change-log/segment-headers.ts';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { listSegments } from '../change-log/segment-objects.ts';
import { readSegment, readSegmentChunk } from '../change-log/segment-rows.ts';
import { planRepair } from '../repair/plan-repair.ts';
import { repair } from '../repair/repair.ts';
import { withTestClock, type TestClock } from '../testing/index.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { type PrunedCluster } from './prune-run.ts';

const MINUTE = 60_000;
const BEGIN = new Date('2026-06-01T00:00:00Z');
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
let main: number;
beforeEach(async () => {
  clock = { now: BEGIN };
  main = 1;
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
  await test.storage.put(`clusters/${cluster.id}/chunks/${'a'.repeat(64)}`, Buffer.from('under way'));
});
afterEach(() => test.remove());

const advanceMinutes = (minutes: number): void => {
  clock.now = new Date(clock.now.getTime() + minutes * MINUTE);
};
const follow = (by = cluster): Promise<string> =>
  putSegment(
    by,
    { etcdCluster: 'cdf818194e3a8c32', after: main, to: main + 1, times: [[main + 1, +clock.now / 1000]] },
    encodeRawRows(sampleRows(++main, 1)),
    clock.now,
  );
async function followTimes(count: number, everyMinutes = 1): Promise<string[]> {
  const ids: string[] = [];
  for (; count > 0; count--) {
    ids.push(await follow());
    advanceMinutes(everyMinutes);
  }
  return ids;
}
/** Reads segments in the form that `buildMergedObject` takes, with `BEGIN` as their arrival time. */
const readForJoining = (ids: readonly string[], by = cluster) =>
  Promise.all(
    ids.map(async (id) => {
      const name = changeLogObjectName(by.id, id);
      const { head } = splitSegmentObject(await test.storage.get(name), name);
      return { ...(await readSegment(by, id)), arrived: BEGIN, head };
    }),
  );
async function run(): Promise<PrunedCluster> {
  const keeper = createCredentialRing(issueMaintenanceCredential(test.bundle));
  return (await pruneForgotten(test.store, keeper, { now: () => clock.now })).clusters[0]!;
}
const objects = async (): Promise<{ single: string[]; joined: string[] }> => {
  const ids = (await listSegmentObjects(cluster)).map(({ id }) => id);
  return { single: ids.filter((id) => !isMergedObjectId(id)), joined: ids.filter(isMergedObjectId) };
};
async function collect<Of>(items: AsyncIterable<Of>): Promise<Of[]> {
  const all: Of[] = [];
  for await (const each of items) all.push(each);
  return all;
}
const validSegmentIds = async (by = cluster, since = BEGIN): Promise<string[]> =>
  (await collect(readSegmentHeaders(by, since))).map(({ id }) => id);

describe('joining change-log segments', () => {
  it('creates one object per hour and deletes the single segments an hour later', async () => {
    const ids = await followTimes(14, 10);
    const before = await Promise.all(ids.map((id) => readSegment(cluster, id)));
    const listed = await listSegments(cluster);
    expect(await run()).toMatchObject({ followed: 0, freed: { objects: 0 }, warnings: [] });
    const first = expect.stringMatching(/^20260601t0050/) as string;
    expect(await objects()).toEqual({ single: ids, joined: [first] });
    // The newest segment of the second hour is not an hour old yet.
    advanceMinutes(29);
    await run();
    expect((await objects()).joined).toHaveLength(1);
    advanceMinutes(1);
    await run();
    expect(await objects()).toEqual({ single: ids, joined: [first, expect.any(String)] });
    advanceMinutes(30);
    await run();
    expect((await objects()).single).toEqual(ids.slice(6));
    advanceMinutes(60);
    await run();
    expect((await objects()).single).toEqual([]);
    expect((await objects()).joined).toHaveLength(3);
    expect(await listSegments(cluster)).toEqual(listed);
    expect(await validSegmentIds()).toEqual(ids);
    expect(await validSegmentIds(cluster, new Date(+BEGIN + 30 * MINUTE))).toEqual(ids.slice(3));
    const after = await Promise.all(ids.map((id) => readSegment(cluster, id)));
    expect(after).toEqual(before);
    expect(await run()).toMatchObject({ followed: 0 });
    advanceMinutes(7 * 24 * 60);
    expect(await run()).toMatchObject({ followed: 3, freed: { objects: 3 } });
    expect(await listSegments(cluster)).toEqual([]);
  });

  it('leaves a late or damaged segment as a single object', async () => {
    const [bad, ...ids] = await followTimes(10);
    await damageObject(test.folder, changeLogObjectName(cluster.id, bad!), (bytes) => flipBit(bytes, 100));
    advanceMinutes(120);
    await run();
    const late = await putSegment(
      cluster,
      { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 2, times: [] },
      encodeRawRows(sampleRows(2, 1)),
      new Date(+BEGIN + 5 * MINUTE + 1),
    );
    advanceMinutes(60);
    await run();
    expect((await objects()).single).toEqual([bad, late]);
    expect(await validSegmentIds()).toEqual([...ids.slice(0, 5), late, ...ids.slice(5)].sort());
  });

  it('leaves a retraction as a single object', async () => {
    await followTimes(3);
    const none = encodeRawRows([]);
    const wrong = await putSegment(
      cluster,
      { etcdCluster: 'c1', after: 2, to: 2, times: [], missed: [2, 4] },
      none,
      clock.now,
    );
    for (let prunes = 0; prunes < 2; prunes++) {
      advanceMinutes(180);
      await run();
    }
    expect(await objects()).toEqual({ single: [wrong], joined: [expect.any(String)] });
  });

  it('deletes single segments only if the whole joined object is intact', async () => {
    const ids = await followTimes(3);
    advanceMinutes(60);
    await run();
    const { joined } = await objects();
    await damageObject(test.folder, changeLogObjectName(cluster.id, joined[0]!), (bytes) =>
      flipBit(bytes, bytes.length - 50),
    );
    advanceMinutes(60);
    await run();
    expect((await objects()).single).toEqual(ids);
    // A segment that is damaged in the joined object is read from its single object.
    for await (const head of readSegmentHeaders(cluster, BEGIN))
      expect((await readSegmentChunk(cluster, head)).length).toBe(head.chunkLocation.size);
  });

  it('waits for locked single segments, which readers no longer need', async () => {
    const ids = await followTimes(30);
    advanceMinutes(60);
    await run();
    advanceMinutes(60);
    const until = new Date(+clock.now + 60 * MINUTE);
    const locked = new StorageError('storage.locked', 'locked', { context: { until: until.toISOString() } });
    const deleting = jest.spyOn(test.storage, 'delete').mockRejectedValue(locked);
    expect(await run()).toMatchObject({
      waiting: [{ why: 'locked', objects: 30, from: until }],
      warnings: [],
    });
    expect(deleting).toHaveBeenCalledTimes(16);
    const reading = jest.spyOn(test.storage, 'get');
    expect(await validSegmentIds()).toEqual(ids);
    expect(reading).toHaveBeenCalledTimes(1);
  });

  it('does not disturb a reader that listed the segments earlier', async () => {
    const ids = await followTimes(3);
    const heads = await collect(readSegmentHeaders(cluster, BEGIN));
    const list = test.storage.list.bind(test.storage);
    const listed = await collect(list(`followed/${cluster.id}/`));
    for (let hour = 0; hour < 2; hour++) {
      advanceMinutes(60);
      await run();
    }
    expect((await objects()).single).toEqual([]);
    for (const head of heads)
      expect((await readSegmentChunk(cluster, head)).length).toBe(head.chunkLocation.size);
    jest.spyOn(test.storage, 'list').mockImplementationOnce(async function* () {
      yield* await Promise.resolve(listed);
    });
    expect(await validSegmentIds()).toEqual(ids);
  });

  it('does not make segments valid that were written with a retired key', async () => {
    const thief = cluster;
    const good = await followTimes(3);
    const ended = addEpoch(test.bundle, clock.now);
    cluster = { ...cluster, ring: createOwnerRing(ended) };
    advanceMinutes(61);
    const late = [await follow(thief), await follow(thief)].sort();
    expect(await validSegmentIds()).toEqual(good);
    const keep = async (): Promise<unknown> =>
      pruneForgotten(test.store, createCredentialRing(issueMaintenanceCredential(ended)), {
        now: () => clock.now,
      });
    for (let hour = 0; hour < 2; hour++) {
      advanceMinutes(60);
      await keep();
    }
    expect((await objects()).single).toEqual(late);
    expect(await validSegmentIds()).toEqual(good);
    // Nor can a retired maintenance key make them valid by claiming an earlier arrival time.
    const { id, parts } = buildMergedObject(thief, await readForJoining(late, thief));
    const object = changeLogObjectName(cluster.id, id);
    await test.storage.put(object, parts);
    expect(await validSegmentIds()).toEqual(good);
    // Nor does a repair re-sign the intact segments of that object.
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, bytes.length - 50));
    const { steps } = await planRepair(test.store, cluster.ring);
    const own = steps.filter((step) => step.object === object);
    expect(own).toMatchObject([{ do: 'remove' }]);
    expect(await repair({ steps: own, left: [], notes: [] })).toMatchObject({ failed: [] });
    expect(await validSegmentIds()).toEqual(good);
  });

  it('is repeated if the joined object was written after its key epoch ended', async () => {
    const ids = await followTimes(3);
    const { id, parts } = buildMergedObject(cluster, await readForJoining(ids));
    const ended = addEpoch(test.bundle, clock.now);
    cluster = { ...cluster, ring: createOwnerRing(ended) };
    advanceMinutes(1);
    await test.storage.put(changeLogObjectName(cluster.id, id), parts);
    for (let hour = 0; hour < 2; hour++) {
      advanceMinutes(60);
      const keeper = createCredentialRing(issueMaintenanceCredential(ended));
      await pruneForgotten(test.store, keeper, { now: () => clock.now });
    }
    expect((await objects()).single).toEqual([]);
    expect(await validSegmentIds()).toEqual(ids);
  });

  it('is repeated after a key rotation, so that a later copy of the object stays valid', async () => {
    const ids = await followTimes(3);
    const keep = async (bundle = test.bundle): Promise<void> => {
      advanceMinutes(60);
      await pruneForgotten(test.store, createCredentialRing(issueMaintenanceCredential(bundle)), {
        now: () => clock.now,
      });
    };
    await keep();
    await keep();
    const before = await objects();
    const rotated = addEpoch(test.bundle, clock.now);
    cluster = { ...cluster, ring: createOwnerRing(rotated) };
    await keep(rotated);
    expect((await objects()).joined).toHaveLength(2);
    for (let hour = 0; hour < 2; hour++) await keep(rotated);
    const { single, joined } = await objects();
    expect([single, joined.length, joined[0] === before.joined[0]]).toEqual([[], 1, false]);
    const name = changeLogObjectName(cluster.id, joined[0]!);
    const bytes = await test.storage.get(name);
    await test.storage.delete(name);
    advanceMinutes(24 * 60);
    await test.storage.put(name, bytes);
    expect(await validSegmentIds()).toEqual(ids);
  });

  it('deletes nothing on the evidence of a retired key or of another object from the same hour', async () => {
    const ids = await followTimes(4);
    const all = await readForJoining(ids);
    const put = async (
      who: Cluster,
      ...joined: Parameters<typeof buildMergedObject>[1][]
    ): Promise<string[]> => {
      const made = joined.map((each) => buildMergedObject(who, each, String(joined.length)));
      for (const { id, parts } of made) await test.storage.put(changeLogObjectName(cluster.id, id), parts);
      return made.map(({ id }) => id);
    };
    const [, damaged] = await put(cluster, all.slice(0, 2), all.slice(2));
    await damageObject(test.folder, changeLogObjectName(cluster.id, damaged!), (bytes) => flipBit(bytes, 0));
    for (const id of ids.slice(0, 2)) await test.storage.delete(changeLogObjectName(cluster.id, id));
    advanceMinutes(1);
    const rotated = addEpoch(test.bundle, clock.now);
    const thief = cluster;
    cluster = { ...cluster, ring: createOwnerRing(rotated) };
    advanceMinutes(1);
    await put(thief, all.slice(0, 2));
    for (let hour = 0; hour < 3; hour++) {
      advanceMinutes(60);
      await pruneForgotten(test.store, createCredentialRing(issueMaintenanceCredential(rotated)), {
        now: () => clock.now,
      });
    }
    expect(await validSegmentIds()).toEqual(ids);
    expect((await objects()).joined).toContain(damaged);
  });

  it('ignores a joined object that was not signed with the maintenance key', async () => {
    const ids = await followTimes(2);
    const other = await makeTestStore();
    const ring = { ...test.ring, maintenancePrivateKey: () => other.ring.maintenancePrivateKey(1) };
    await other.remove();
    const { id, parts } = buildMergedObject({ ...cluster, ring }, await readForJoining(ids));
    await test.storage.put(changeLogObjectName(cluster.id, id), parts);
    for (let hour = 0; hour < 2; hour++) {
      advanceMinutes(61);
      await run();
    }
    expect((await objects()).single).toEqual(ids);
    expect(await validSegmentIds()).toEqual(ids);
  });

  it('limits the size of each joined object', async () => {
    await followTimes(5);
    advanceMinutes(60);
    const list = test.storage.list.bind(test.storage);
    jest.spyOn(test.storage, 'list').mockImplementation(async function* (...which) {
      for await (const info of list(...which)) yield { ...info, size: 6 * 1024 * 1024 };
    });
    await run();
    expect(await objects()).toMatchObject({ single: { length: 5 }, joined: { length: 2 } });
  });
});

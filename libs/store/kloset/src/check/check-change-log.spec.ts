import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import { changeLogObjectName } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { clusterByName, type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putSegment } from '../change-log/segment.ts';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { listSegments } from '../change-log/segment-objects.ts';
import { joinSegmentsNow } from '../testing/index.ts';
import { recordExpiry } from '../change-log/lost-ends.ts';
import { type SegmentDescription } from '../change-log/segment-schema.ts';
import { ObjectDeleter } from '../prune/object-deleter.ts';
import { pruneChangeLog } from '../prune/prune-change-log.ts';
import { type PruneDecision } from '../prune/prune-decision.ts';
import { KEEP_CHANGE_LOG } from '../prune/testing/store-to-prune.ts';
import { planRepair } from '../repair/plan-repair.ts';
import { repair } from '../repair/repair.ts';
import { checkStore } from './check-store.ts';
import { damageObject, flipBit } from './testing/damage.ts';
import { encodeRawRows, sampleRows } from './testing/plain-rows.ts';
import { putSnapshot } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

describe('a check of the change log', () => {
  const time = new Date('2026-06-01T00:00:00Z');
  let test: TestStore;
  let cluster: Cluster;
  beforeEach(async () => {
    test = await makeTestStore();
    cluster = clusterByName(test.store, test.ring, 'prod');
    await putSnapshot(test, {
      cluster: 'prod',
      chunks: [sampleRows(2, 9)],
      time,
      change: ({ summary, ...parts }) => {
        const etcd = { ...summary.etcd, clusterId: 'cdf818194e3a8c32' };
        return { ...parts, summary: { ...summary, etcd, compactRevision: 7 } };
      },
    });
  });
  afterEach(() => test.remove());

  const follow = (after: number, to: number, more: Partial<SegmentDescription> = {}): Promise<string> =>
    putSegment(
      cluster,
      { etcdCluster: 'cdf818194e3a8c32', after, to, times: [], ...more },
      encodeRawRows(sampleRows(after + 1, to - after)),
      // With equal times, the random part of the ids would decide the order in a merged object.
      new Date(+time + to),
    );

  const listExpectedWarnings = (options: object): string[] =>
    'ring' in options
      ? []
      : [`only a check with a key finds missing change-log segments of cluster ${cluster.id}`];

  it('accepts intact segments, and warns that it needs a key to find missing ones', async () => {
    await follow(10, 12);
    for (const options of [
      {},
      { ring: test.ring },
      { ring: test.ring, readData: true },
      { cluster: cluster.id },
    ]) {
      const result = await checkStore(test, { note: false, ...options });
      expect(result).toMatchObject({
        sound: true,
        warnings: listExpectedWarnings(options),
        gaps: [],
        clusters: 1,
      });
      const objects: number[] = [];
      for await (const { size } of test.storage.list('')) objects.push(size);
      expect(result.objects).toBe(objects.length);
      expect(result.bytes).toBe(objects.reduce((sum, size) => sum + size, 0));
    }
  });

  it('reports a corrupt segment, which a repair removes', async () => {
    const [bad, good] = [await follow(10, 12), await follow(12, 13)];
    const object = changeLogObjectName(cluster.id, bad);
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, 100));
    expect((await checkStore(test)).problems).toMatchObject([
      { object, kind: 'followed', problem: 'rotten', cluster: cluster.id, neededBy: [] },
    ]);
    const { steps, left } = await planRepair(test.store, test.ring);
    expect([steps, left]).toMatchObject([[{ do: 'remove', object }], []]);
    await repair({ steps, left, notes: [] });
    expect((await listSegments(cluster)).map(({ id }) => id)).toEqual([good]);
    expect((await checkStore(test)).sound).toBe(true);
  });

  it('reports a corrupt segment in later quick checks too, until a repair has removed it', async () => {
    const object = changeLogObjectName(cluster.id, await follow(10, 12));
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, 100));
    const checkOnDay = (day: number, reads: 'all' | 'none') =>
      checkStore(test, { ring: test.ring, report: true, reads, now: () => new Date(Date.UTC(2026, 6, day)) });
    expect((await checkOnDay(1, 'none')).sound).toBe(true);
    await checkOnDay(2, 'all');
    for (const day of [3, 4]) expect((await checkOnDay(day, 'none')).problems).toMatchObject([{ object }]);
    await repair(await planRepair(test.store, test.ring));
    expect((await checkOnDay(5, 'none')).sound).toBe(true);
  });

  it('reports corrupt rows in a later quick check although the first check saved no report', async () => {
    const object = changeLogObjectName(cluster.id, await follow(10, 12));
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, bytes.length - 50));
    await checkStore(test, { ring: test.ring });
    expect((await checkStore(test, { ring: test.ring, reads: 'none' })).problems).toMatchObject([{ object }]);
  });

  it('keeps the damage note of a corrupt segment until a repair can delete the segment', async () => {
    const object = changeLogObjectName(cluster.id, await follow(10, 12));
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, bytes.length - 50));
    const deleteObject = test.storage.delete.bind(test.storage);
    const lock = jest
      .spyOn(test.storage, 'delete')
      .mockImplementation((name, options) =>
        name === object
          ? Promise.reject(new StorageError('storage.denied', 'No.'))
          : deleteObject(name, options),
      );
    expect((await repair(await planRepair(test.store, test.ring))).failed).toHaveLength(1);
    expect((await listClusterObjects(cluster)).notes).toHaveLength(1);
    lock.mockRestore();
    expect((await repair(await planRepair(test.store, test.ring))).failed).toEqual([]);
    expect((await listClusterObjects(cluster)).notes).toEqual([]);
  });

  it('reads merged objects, and a repair keeps their intact segments', async () => {
    const ids = [await follow(10, 12), await follow(12, 13), await follow(13, 15)];
    await joinSegmentsNow(cluster);
    const [joined] = await listSegmentObjects(cluster);
    const object = changeLogObjectName(cluster.id, joined!.id);
    for (const options of [{}, { ring: test.ring, readData: true }])
      expect(await checkStore(test, options)).toMatchObject({
        sound: true,
        warnings: listExpectedWarnings(options),
        gaps: [],
      });
    await damageObject(test.folder, object, (bytes) => flipBit(bytes, bytes.length - 50));
    const { problems } = await checkStore(test);
    expect(problems).toMatchObject([{ object, kind: 'followed', problem: 'rotten', neededBy: [] }]);
    const plan = await planRepair(test.store, test.ring);
    expect(plan).toMatchObject({ steps: [{ do: 'remove', object }], left: [] });
    expect(await repair(plan)).toMatchObject({ failed: [] });
    expect((await listSegments(cluster)).map(({ id }) => id)).toEqual(ids.sort().slice(0, 2));
    expect((await checkStore(test, { ring: test.ring, readData: true })).sound).toBe(true);
  });

  it('detects a renamed segment only with a key', async () => {
    const id = await follow(10, 12);
    const object = changeLogObjectName(cluster.id, id.replace(/.{8}$/, '00000000'));
    await test.storage.put(object, await test.storage.get(changeLogObjectName(cluster.id, id)));
    expect((await checkStore(test)).sound).toBe(true);
    const { problems } = await checkStore(test, { ring: test.ring });
    expect(problems).toMatchObject([{ object, problem: 'does-not-open' }]);
  });

  it('reports a gap before a snapshot that the follower started from, but not as damage', async () => {
    await follow(2, 4);
    await follow(10, 14);
    const { sound, gaps } = await checkStore(test, { ring: test.ring });
    expect([sound, gaps]).toEqual([true, [{ cluster: cluster.id, after: 4, to: 7 }]]);
  });

  it('reports a hole that no snapshot bridges as damage, until a repair has recorded the loss', async () => {
    await follow(10, 11);
    await follow(12, 14);
    await follow(13, 15);
    expect(await checkStore(test, { ring: test.ring })).toMatchObject({
      problems: [
        {
          kind: 'followed',
          problem: 'missing',
          message: expect.stringContaining('lost revision 12') as string,
        },
      ],
      gaps: [],
    });
    const plan = await planRepair(test.store, test.ring);
    expect(plan.steps).toMatchObject([{ do: 'mark lost', revisions: { after: 11, to: 12 } }]);
    await repair(plan);
    expect(await checkStore(test, { ring: test.ring })).toMatchObject({
      sound: true,
      gaps: [{ after: 11, to: 12 }],
    });
    expect((await planRepair(test.store, test.ring)).steps).toEqual([]);
  });

  it('plans no loss for two holes that one merged object of another store fills', async () => {
    const ids: string[] = [];
    for (let revision = 10; revision < 15; revision++) ids.push(await follow(revision, revision + 1));
    const replica = await makeTestStore();
    try {
      const from = { ...test.store, storage: replica.storage };
      const objects = ids.map((id) => changeLogObjectName(cluster.id, id));
      for (const object of objects) await replica.storage.put(object, await test.storage.get(object));
      await joinSegmentsNow({ ...cluster, store: from });
      for (const index of [1, 3]) await test.storage.delete(objects[index]!);
      expect((await planRepair(test.store, test.ring, { from })).steps.map((step) => step.do)).toEqual([
        'put back',
      ]);
    } finally {
      await replica.remove();
    }
  });

  it('finds a missing segment although it reads only a share of the objects', async () => {
    const ids: string[] = [];
    for (let revision = 10; revision < 30; revision++) ids.push(await follow(revision, revision + 1));
    const options = { ring: test.ring, reads: { allWithinMs: 300 * 86_400_000 } };
    const intactResult = await checkStore(test, options);
    expect(intactResult.sound).toBe(true);
    expect(intactResult.listed.objects).toBeGreaterThan(10);
    await test.storage.delete(changeLogObjectName(cluster.id, ids[5]!));
    expect((await checkStore(test, options)).problems).toMatchObject([
      { problem: 'missing', message: expect.stringContaining('lost revision 16') as string },
    ]);
  });

  describe.each([
    ['a full check', 'all'],
    ['a partial check', { allWithinMs: 300 * 86_400_000 }],
  ] as const)('after %s has stored its report', (_, reads) => {
    let ids: string[];
    const check = () => checkStore(test, { ring: test.ring, report: true, reads });
    const listMessages = async () => (await check()).problems.map(({ message }) => message);
    const deleteSegments = (...indexes: number[]) =>
      Promise.all(indexes.map((index) => test.storage.delete(changeLogObjectName(cluster.id, ids[index]!))));
    const expireBefore = async (revision: number): Promise<void> => {
      const changeLog = { ...KEEP_CHANGE_LOG, sinceMs: +time + revision, arrivedSinceMs: Infinity };
      await pruneChangeLog(
        cluster,
        { changeLog } as PruneDecision,
        new ObjectDeleter(test.store, { dryRun: false, signal: undefined }, () => undefined),
        {
          now: time,
          dryRun: false,
          signal: undefined,
          warn: () => undefined,
          onExpiring: (before) => recordExpiry(cluster, before),
        },
      );
    };
    beforeEach(async () => {
      ids = [];
      for (let revision = 10; revision < 16; revision++)
        ids.push(await follow(revision, revision + 1, { previous: ids.at(-1), connectedAt: +time }));
      // After this recovery, retention may delete the whole change log of the first timeline.
      await putSnapshot(test, {
        cluster: 'prod',
        chunks: [sampleRows(2, 3)],
        time: new Date(+time + 1000),
        change: ({ summary, ...parts }) => {
          const etcd = { ...summary.etcd, clusterId: 'cdf818194e3a8c32', timeline: 2 };
          return { ...parts, summary: { ...summary, etcd } };
        },
      });
      expect(await listMessages()).toEqual([]);
    });

    it.each([
      ['newest', [4, 5], 'revisions 15 to 16'],
      ['oldest', [0, 1], 'revisions 11 to 12'],
      ['only', [0, 1, 2, 3, 4, 5], 'revisions 11 to 16'],
    ])('reports the loss of the %s segments until a repair has recorded it', async (_end, indexes, lost) => {
      await deleteSegments(...indexes);
      for (let run = 0; run < 2; run++) expect(await listMessages()).toEqual([expect.stringContaining(lost)]);
      await repair(await planRepair(test.store, test.ring));
      expect((await planRepair(test.store, test.ring)).losses).toHaveLength(1);
      for (let run = 0; run < 2; run++) expect(await listMessages()).toEqual([]);
    });

    it('reports a lost end although the follower has started again after a gap', async () => {
      await deleteSegments(5);
      await follow(30, 31, { connectedAt: +time });
      expect(await listMessages()).toEqual([expect.stringContaining('lost revision 16:')]);
    });

    it('restores a lost end from another store', async () => {
      const replica = await makeTestStore();
      try {
        const object = changeLogObjectName(cluster.id, ids[5]!);
        await replica.storage.put(object, await test.storage.get(object));
        await deleteSegments(5);
        const from = { ...test.store, storage: replica.storage };
        await repair(await planRepair(test.store, test.ring, { from }), { from });
        expect([await listMessages(), (await listSegments(cluster)).length]).toEqual([[], 6]);
      } finally {
        await replica.remove();
      }
    });

    it.each([13, 99])('accepts that a prune has expired the revisions before %i', async (revision) => {
      await expireBefore(revision);
      expect((await listSegments(cluster)).length).toBeLessThan(ids.length);
      expect(await listMessages()).toEqual([]);
    });

    it('reports the loss of the first segment that a prune has kept', async () => {
      await expireBefore(13);
      await deleteSegments(2);
      expect(await listMessages()).toEqual([expect.stringContaining('to 13')]);
    });

    it('accepts merged segments, and revisions that a snapshot still holds', async () => {
      await deleteSegments(5);
      await joinSegmentsNow(cluster);
      await putSnapshot(test, {
        cluster: 'prod',
        chunks: [sampleRows(2, 15)],
        time: new Date(+time + 500),
        change: ({ summary, ...parts }) => {
          const etcd = { ...summary.etcd, clusterId: 'cdf818194e3a8c32' };
          return { ...parts, summary: { ...summary, etcd, compactRevision: 16 } };
        },
      });
      expect(await listMessages()).toEqual([]);
    });
  });

  it('ignores segments written with a revoked key, as a restore does', async () => {
    await follow(10, 12);
    const ring = createOwnerRing(addEpoch(test.bundle, new Date(Date.now() - 3 * 3_600_000)));
    cluster = { ...cluster, ring };
    await follow(9, 11);
    await follow(12, 14);
    const { gaps } = await checkStore(test, { ring });
    expect(gaps).toEqual([{ cluster: cluster.id, after: 11, to: 12 }]);
  });

  it('continues if the change log may not be listed, and reports it as skipped', async () => {
    const [list, folders] = [test.storage.list.bind(test.storage), test.storage.folders.bind(test.storage)];
    const denied = (prefix: string): void => {
      if (prefix.startsWith('followed/')) throw new StorageError('storage.denied', 'nobody may');
    };
    jest.spyOn(test.storage, 'list').mockImplementation((prefix, options) => {
      denied(prefix);
      return list(prefix, options);
    });
    jest.spyOn(test.storage, 'folders').mockImplementation((prefix, options) => {
      denied(prefix);
      return folders(prefix, options);
    });
    const { sound, skipped } = await checkStore(test, { cluster: cluster.id });
    expect([sound, skipped]).toEqual([true, ['the change log could not be listed: nobody may']]);
  });

  it('reads no segments in a quick check', async () => {
    await damageObject(test.folder, changeLogObjectName(cluster.id, await follow(10, 12)), (bytes) =>
      flipBit(bytes, 100),
    );
    const { sound, listed } = await checkStore(test, { reads: 'none' });
    expect([sound, listed.objects]).toEqual([true, 4]);
  });
});

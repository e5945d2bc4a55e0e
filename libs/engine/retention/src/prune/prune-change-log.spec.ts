import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import {
  encodeRawRows,
  makeTestStore,
  putRecord,
  putSnapshot,
  RECENT_FOLDER,
  sampleRows,
  type SnapshotParts,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import {
  changeLogObjectName,
  type Cluster,
  clusterByName,
  createCredentialRing,
  DEFAULT_POLICY,
  issueMaintenanceCredential,
  listSegments,
  listSnapshots,
  newTimestampedId,
  planReplay,
  type PrunedCluster,
  putDamageNote,
  putMarkerUnlessValidExists,
  putRetraction,
  putSegment,
  readSegmentOutlines,
  readSegmentsAfterSnapshot,
  recordPolicy,
} from '@etcd-kloset/kloset';
import { prune, type RetentionPruneOptions } from '../prune.ts';
import { planForget, applyForgetPlan } from '../forget.ts';

const HOUR = 3_600_000;
const WEEK = 168 * HOUR;
const ETCD = 'cdf818194e3a8c32';
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const pass = (hours: number): void => {
  clock.now = new Date(clock.now.getTime() + hours * HOUR);
};
let main = 1;
const backUp = (): Promise<SnapshotParts> =>
  putSnapshot(test, { cluster: 'prod', chunks: [sampleRows(++main, 1)], time: clock.now });
const follow = (): Promise<string> =>
  putSegment(
    cluster,
    { etcdCluster: ETCD, after: main, to: main + 1, times: [] },
    encodeRawRows(sampleRows(++main, 1)),
    clock.now,
  );
/** Stores only the record of a snapshot, and returns its id. */
async function record({
  isDamaged = false,
  compactRevision = 0,
  clusterId = ETCD,
  lastUnambiguousId = undefined as string | undefined,
} = {}): Promise<string> {
  const [id, time] = [newTimestampedId(clock.now), clock.now.toISOString()];
  const etcd = { clusterId, members: [], alarms: [] };
  await putRecord(
    cluster,
    { id, time, cluster: 'prod', revision: main, compactRevision, proof: 'proven', etcd, lastUnambiguousId },
    isDamaged ? [{ kind: 'chunk', digest: 'a'.repeat(64), size: 100 }] : [],
  );
  return id;
}
async function listRequiredBases(): Promise<string[]> {
  const { decisions } = await planForget(cluster, { overrides: { option: { retention: { last: 1 } } } });
  return decisions.filter(({ reasons }) => reasons.includes('followed')).map(({ snapshot }) => snapshot.id);
}
const left = async (): Promise<string[]> => (await listSegments(cluster)).map(({ id }) => id);
async function run(options: RetentionPruneOptions = {}): Promise<PrunedCluster> {
  return (await prune(test.store, test.ring, { now: () => clock.now, ...options })).clusters[0]!;
}

describe('pruning the change log', () => {
  it('removes segments older than a week, or than the given window', async () => {
    await record();
    await follow();
    pass(1);
    await record();
    pass(99);
    const later = await follow();
    pass(67);
    expect(await run()).toMatchObject({ followed: 0, freed: { objects: 0 } });
    pass(1);
    // The window begins before the second snapshot.
    expect(await run()).toMatchObject({ followed: 0 });
    pass(1);
    expect(await run({ dryRun: true })).toMatchObject({ followed: 1, freed: { objects: 1 } });
    expect(await left()).toHaveLength(2);
    expect(await run({ overrides: { option: { recoveryWindowMs: 200 * HOUR } } })).toMatchObject({
      followed: 0,
    });
    expect(await run()).toMatchObject({ followed: 1, freed: { objects: 1 }, stopped: undefined });
    expect(await left()).toEqual([later]);
    expect(await run({ overrides: { option: { recoveryWindowMs: 0 } } })).toMatchObject({ followed: 1 });
    expect(await left()).toEqual([]);
  });

  it("keeps the recovery window of the owner's policy and its base snapshots against a maintenance key", async () => {
    const host = { ...cluster, ring: createCredentialRing(issueMaintenanceCredential(test.bundle)) };
    await recordPolicy(cluster, { ...DEFAULT_POLICY, retention: { last: 1 }, recoveryWindowMs: 3 * WEEK });
    const [bases, segments] = [[], []] as [string[], string[]];
    for (const hours of [1, 1, 400]) {
      bases.push(await record({ compactRevision: main }));
      segments.push(await follow());
      pass(hours);
    }
    await applyForgetPlan(await planForget(host, {}));
    await putMarkerUnlessValidExists(host, 'forgotten', bases[0]!, {}, clock.now);
    expect(await run({ dryRun: true })).toMatchObject({
      followed: 0,
      removed: [bases[1]],
      kept: expect.arrayContaining([{ snapshot: bases[0], reasons: ['followed'] }]) as unknown,
    });
    await prune(host.store, host.ring, { overrides: { option: { recoveryWindowMs: 0 } } });
    expect(await left()).toEqual(segments);
  });

  it("keeps the base of the owner's recovery window if another cluster's snapshot follows it", async () => {
    const host = { ...cluster, ring: createCredentialRing(issueMaintenanceCredential(test.bundle)) };
    await recordPolicy(cluster, { ...DEFAULT_POLICY, retention: { last: 1 } });
    const base = await record({ compactRevision: main });
    await follow();
    pass(1);
    await record({ clusterId: 'a1', lastUnambiguousId: base });
    pass(200);
    await follow();
    pass(1);
    await record({ compactRevision: main });
    await putMarkerUnlessValidExists(host, 'forgotten', base, {}, clock.now);
    expect((await run({ dryRun: true })).kept).toContainEqual({ snapshot: base, reasons: ['followed'] });
  });

  it('removes the empty folder of a series that has ended', async () => {
    await record();
    const folder = path.join(test.folder, changeLogObjectName(cluster.id, RECENT_FOLDER));
    const endedSeries = newTimestampedId(clock.now);
    pass(2);
    const currentSeries = newTimestampedId(clock.now);
    for (const series of [endedSeries, currentSeries])
      await mkdir(path.join(folder, series), { recursive: true });
    await run();
    expect(await readdir(folder)).toEqual([currentSeries]);
  });

  it('keeps the last writes after backups have stopped, until a snapshot holds them', async () => {
    await record();
    await follow();
    pass(1);
    await record();
    pass(1);
    const lastWrites = await follow();
    pass(1000);
    await run();
    expect(await left()).toEqual([lastWrites]);
    await record();
    await run();
    expect(await left()).toEqual([]);
  });

  it.each([
    ['a backup of another cluster', 'a1'],
    ['a data loss', ETCD],
  ])('keeps the last writes before %s until the name is unambiguous again', async (_, clusterId) => {
    const lastUnambiguousId = await record();
    const lastWrites = await follow();
    pass(1);
    await record({ clusterId, lastUnambiguousId });
    pass(1000);
    await run();
    expect(await left()).toEqual([lastWrites]);
    await record();
    await run();
    expect(await left()).toEqual([]);
  });

  it('keeps the restore point before a mass deletion until its hold ends', async () => {
    const massDeletion = { minKeys: 20, minPercent: 0, hold: 2 * WEEK };
    const base = await record();
    pass(1);
    const before = await follow();
    const revisionBefore = main;
    pass(1);
    const minute = +clock.now / 60_000;
    const activity = [{ minute, kind: 'secrets', written: 0, deleted: 50, firstDeletion: main + 1 }];
    const description = { etcdCluster: ETCD, after: main, to: main + 1, times: [], activity };
    await putSegment(cluster, description, encodeRawRows(sampleRows(++main, 1)), clock.now);
    const passDays = async (days: number): Promise<void> => {
      for (let day = 0; day < days; day++) {
        pass(24);
        await record();
        await follow();
        await applyForgetPlan(
          await planForget(cluster, { overrides: { option: { retention: { last: 1 } } } }),
          clock.now,
        );
        await run({ overrides: { configuration: { massDeletion } } });
      }
    };
    await passDays(13);
    expect(await left()).toContain(before);
    const { snapshots } = await listSnapshots([cluster]);
    expect(snapshots[0]!.summary).toMatchObject({ id: base, revision: revisionBefore - 1 });
    expect((await run({ dryRun: true })).followed).toBeGreaterThan(0);
    await passDays(2);
    expect(await left()).not.toContain(before);
  });

  it('removes segments without a base snapshot after a day', async () => {
    const first = await backUp();
    pass(1);
    await follow();
    pass(23);
    const near = await follow();
    pass(2);
    await backUp();
    expect(await run()).toMatchObject({ followed: 0 });
    await putMarkerUnlessValidExists(cluster, 'forgotten', first.summary.id, {}, clock.now);
    expect(await run({ dryRun: true })).toMatchObject({ removed: [first.summary.id], followed: 1 });
    expect(await run()).toMatchObject({ removed: [first.summary.id], followed: 1 });
    expect(await left()).toEqual([near]);
  });

  it('keeps every restore point of the week usable, whatever retention forgets', async () => {
    const written: { readonly revision: number; readonly at: number }[] = [];
    for (let step = 0; step < 40; step++) {
      // These two snapshots come after gaps in the change log.
      if (step === 18 || step === 29) main += 5;
      await record();
      pass(3);
      await follow();
      written.push({ revision: main, at: +clock.now });
      pass(3);
      if (step % 4 !== 3) continue;
      await applyForgetPlan(
        await planForget(cluster, { overrides: { option: { retention: { last: 2 } } } }),
        clock.now,
      );
      await run();
      const kept = (await listSnapshots([cluster])).snapshots.map(({ summary }) => summary);
      const pointsByBase = Map.groupBy(
        written.filter((each) => +clock.now - each.at < WEEK),
        ({ revision }) => kept.findLast((each) => each.revision < revision)!,
      );
      for (const [base, points] of pointsByBase) {
        const segments = await readSegmentsAfterSnapshot(cluster, base);
        for (const { revision, at } of points) {
          expect(planReplay(base, revision, segments).reachedRevision).toBe(revision);
          expect(at - Date.parse(base.time)).toBeLessThanOrEqual(25 * HOUR);
        }
      }
      expect(kept.length).toBeLessThanOrEqual(11);
    }
    pass(2 * 168);
    await run();
    await applyForgetPlan(
      await planForget(cluster, { overrides: { option: { retention: { last: 2 } } } }),
      clock.now,
    );
    await run();
    expect((await listSnapshots([cluster])).snapshots).toHaveLength(2);
  });

  it.each([
    ['is known to be wrong', () => putRetraction(cluster, { etcdCluster: ETCD }, [main - 1, main + 1])],
    ['was undone by a restore', () => Promise.resolve(main--)],
  ])('keeps the first snapshot after a change log that %s', async (_, spoil) => {
    const ids: string[] = [];
    for (let hour = 0; hour < 4; hour++) {
      ids.push(await record());
      pass(0.5);
      await follow();
      if (hour === 1) await spoil();
      pass(0.5);
    }
    expect(await listRequiredBases()).toEqual([ids[0], ids[2]]);
  });

  it.each(['snapshot', 'segment'])('keeps the first snapshot after a damaged %s', async (kind) => {
    const ids: string[] = [];
    for (let hour = 0; hour < 4; hour++) {
      ids.push(await record({ isDamaged: kind === 'snapshot' && hour === 0 }));
      pass(0.5);
      await follow();
      pass(0.5);
    }
    const [first] = await readSegmentOutlines(cluster, new Date(1), undefined);
    if (kind === 'segment')
      await putDamageNote(cluster, { type: 'damaged', objects: [first!.digest] }, clock.now);
    // A prune must not remove the note of a segment that still exists.
    await run();
    expect(await listRequiredBases()).toEqual([ids[0], ids[1]]);
  });

  it('keeps the only intact snapshot that holds a revision of the change log', async () => {
    const damaged = await record({ isDamaged: true });
    pass(1);
    await follow();
    await follow();
    const holder = await record();
    pass(1);
    await record({ compactRevision: main });
    expect(await listRequiredBases()).toEqual([damaged, holder]);
  });

  it('keeps the last snapshot of an ended timeline if it has writes that the change log lacks', async () => {
    const first = await record();
    pass(1);
    await follow();
    main++;
    pass(1);
    const last = await record();
    pass(1);
    main += 1_000_000_000;
    await record({ clusterId: '1111111111111111', compactRevision: main });
    expect(await listRequiredBases()).toEqual([first, last]);
  });

  it('keeps the segments after the last intact snapshot before the window', async () => {
    await record();
    const needed = await follow();
    pass(5);
    await record({ isDamaged: true });
    pass(200);
    const recent = await follow();
    await run();
    expect(await left()).toEqual([needed, recent]);
  });

  it('keeps segments while the first snapshot is still being taken', async () => {
    await test.storage.put(`clusters/${cluster.id}/chunks/${'a'.repeat(64)}`, Buffer.from('under way'));
    const id = await follow();
    pass(100);
    expect(await run()).toMatchObject({ followed: 0 });
    expect(await left()).toEqual([id]);
  });

  it('skips a locked segment, and does not try newer ones', async () => {
    await backUp();
    for (let made = 0; made < 20; made++) await follow();
    pass(200);
    const until = new Date(clock.now.getTime() + HOUR);
    const locked = new StorageError('storage.locked', 'locked', { context: { until: until.toISOString() } });
    const deleting = jest.spyOn(test.storage, 'delete').mockRejectedValue(locked);
    expect(await run()).toMatchObject({
      followed: 0,
      stopped: undefined,
      waiting: [{ why: 'locked', objects: 20, from: until }],
    });
    expect(deleting).toHaveBeenCalledTimes(16);
  });

  it('continues if the change log may not be listed', async () => {
    const old = await backUp();
    pass(1);
    await backUp();
    await putMarkerUnlessValidExists(cluster, 'forgotten', old.summary.id, {}, clock.now);
    const [list, folders] = [test.storage.list.bind(test.storage), test.storage.folders.bind(test.storage)];
    jest.spyOn(test.storage, 'list').mockImplementation((prefix, options) => {
      if (prefix.startsWith('followed/')) throw new StorageError('storage.denied', 'nobody may');
      return list(prefix, options);
    });
    jest.spyOn(test.storage, 'folders').mockImplementation((prefix, options) => {
      if (prefix.startsWith('followed/')) throw new StorageError('storage.denied', 'nobody may');
      return folders(prefix, options);
    });
    const { removed, warnings } = await run();
    expect(removed).toEqual([old.summary.id]);
    expect(warnings).toEqual(['the change log could not be listed: nobody may']);
  });
});

import path from 'node:path';
import {
  createDiskCache,
  type SegmentDescription,
  putSegment,
  type SnapshotSummary,
  type Cluster,
  readTimelines,
} from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { jest } from '@jest/globals';
import { makeTestStore, sampleSummary, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { chooseBaseSnapshot, listRestoreRanges, type RestoreRange } from './restore-ranges.ts';

/** When a revision was written. */
const BEGIN = Date.parse('2026-06-01T00:00:00Z');
const writtenAt = (revision: number): Date => new Date(BEGIN + revision * 60_000);

/** A snapshot of the etcd cluster `c1`, unless another id is given. */
const taken = (
  id: string,
  [compactRevision, revision]: readonly [number, number],
  { clusterId = 'c1', ...more }: Partial<SnapshotSummary> & { readonly clusterId?: string | undefined } = {},
): SnapshotSummary =>
  sampleSummary({
    id,
    compactRevision,
    revision,
    time: writtenAt(revision).toISOString(),
    etcd: { clusterId, members: [], alarms: [] },
    ...more,
  });

let test: TestStore;
beforeEach(async () => {
  test = await makeTestStore();
});
afterEach(() => test.remove());

const follow = (
  after: number,
  to: number,
  more: Partial<SegmentDescription> = {},
  now = writtenAt(to),
): Promise<string> =>
  putSegment(
    test.cluster,
    { etcdCluster: 'c1', after, to, times: [[to, +now / 1000]], ...more },
    { bytes: new Uint8Array(0), lengths: new Uint32Array(0), tombstones: new Uint8Array(0) },
    now,
  );

const readRanges = async (cluster: Cluster, summaries: readonly SnapshotSummary[]): Promise<RestoreRange[]> =>
  (await readTimelines(cluster, summaries)).flatMap(listRestoreRanges);
const findBases = (ranges: readonly RestoreRange[], revision: number): SnapshotSummary[] =>
  ranges.flatMap((range) => chooseBaseSnapshot([range], revision) ?? []);

const shown = async (summaries: readonly SnapshotSummary[]) =>
  (await readRanges(test.cluster, summaries)).map(({ from, to, snapshots, previous }) => [
    `${from}-${to}`,
    snapshots.map(({ id }) => id).join(),
    previous?.id,
  ]);

describe('restore ranges', () => {
  it('are joined where snapshots overlap or meet', async () => {
    const all = [taken('a', [0, 50]), taken('b', [40, 90]), taken('c', [91, 120]), taken('d', [122, 130])];
    expect(await shown(all)).toEqual([
      ['1-120', 'a,b,c', undefined],
      ['122-130', 'd', 'c'],
    ]);
  });

  it('reach as far back as a later snapshot does after a restore has undone a compaction', async () => {
    const all = [taken('a', [40, 50]), taken('b', [80, 90]), taken('c', [10, 120])];
    expect(await shown(all)).toEqual([['10-120', 'a,b,c', undefined]]);
  });

  it.each([
    ['with another etcd cluster id', { clusterId: 'c2' }],
    ['of a cluster that took the name', { lastUnambiguousId: 'a' }],
  ])('are not joined across snapshots %s', async (_, other) => {
    const all = [taken('a', [1, 50]), taken('b', [40, 90], other), taken('c', [45, 95], other)];
    expect(await shown(all)).toEqual([
      ['1-50', 'a', undefined],
      ['40-95', 'b,c', undefined],
    ]);
  });

  it('are not joined where revisions fall under the same id', async () => {
    const all = [taken('a', [1, 50]), taken('b', [1, 30]), taken('c', [20, 60])];
    expect(await shown(all)).toEqual([
      ['1-50', 'a', undefined],
      ['1-60', 'b,c', undefined],
    ]);
  });

  it('are not joined across imported files, which have no cluster id', async () => {
    const etcd = { members: [], alarms: [] };
    expect(await shown([taken('a', [1, 50], { etcd }), taken('b', [1, 60], { etcd })])).toHaveLength(2);
  });

  it('use the first snapshot of each timeline that holds a revision as its base', async () => {
    const all = [taken('a', [1, 50]), taken('b', [40, 90]), taken('c', [1, 45], { clusterId: 'c2' })];
    const ranges = await readRanges(test.cluster, all);
    const found = (revision: number) => findBases(ranges, revision).map(({ id }) => id);
    expect([45, 60, 91].map(found)).toEqual([['a', 'c'], ['b'], []]);
  });

  it('are extended and joined by the change log', async () => {
    const all = [taken('a', [1, 50]), taken('b', [80, 90]), taken('c', [110, 120])];
    await follow(70, 85);
    await follow(45, 70);
    await follow(115, 130);
    await follow(90, 200, { etcdCluster: 'c2' });
    expect(await shown(all)).toEqual([
      ['1-90', 'a,b', undefined],
      ['110-130', 'c', 'b'],
    ]);
    const ranges = await readRanges(test.cluster, all);
    expect(ranges.map(({ changeLogUntil }) => changeLogUntil)).toEqual([undefined, writtenAt(130)]);
    const found = (revision: number) => findBases(ranges, revision).map(({ id }) => id);
    expect([50, 60, 85, 100, 125].map(found)).toEqual([['a'], ['a'], ['b'], [], ['c']]);
  });

  it('are listed separately after a rollback that keeps the cluster id', async () => {
    await follow(50, 200);
    const time = (minutes: number): Date => new Date(+writtenAt(200) + minutes * 60_000);
    const after = taken('b', [1, 60], { time: time(30).toISOString() });
    await follow(60, 70, {}, time(60));
    const all = [taken('a', [1, 50]), after];
    expect(await shown(all)).toEqual([
      ['1-200', 'a', undefined],
      ['1-70', 'b', undefined],
    ]);
    const ranges = await readRanges(test.cluster, all);
    const found = (revision: number) => findBases(ranges, revision).map(({ id }) => id);
    expect([65, 150].map(found)).toEqual([['a', 'b'], ['a']]);
  });

  it('cost one request for each hour of merged segments, and none when cached', async () => {
    const begin = Date.parse('2026-06-01T00:00:00Z');
    const [hours, perHour] = [24, 10];
    for (let at = 0; at < hours * perHour; at++)
      await follow(at + 1, at + 2, {}, new Date(begin + (at * 3_600_000) / perHour));
    await joinSegmentsNow(test.cluster);
    const { storage } = test.cluster.store;
    const [reading, listing] = [jest.spyOn(storage, 'get'), jest.spyOn(storage, 'list')];
    const snapshot = taken('a', [1, 1], { time: new Date(begin).toISOString() });
    expect(await shown([snapshot])).toEqual([[`1-${hours * perHour + 1}`, 'a', undefined]]);
    expect([reading.mock.calls.length, listing.mock.calls.length]).toEqual([hours, 1]);
    const folder = path.join(test.folder, 'cache');
    const cache = createDiskCache(test.ring.store, { folder, warn: () => undefined });
    const cached = { ...test.cluster, store: { ...test.cluster.store, cache } };
    reading.mockClear();
    for (let look = 0; look < 2; look++)
      expect(await readRanges(cached, [snapshot])).toMatchObject([{ to: hours * perHour + 1 }]);
    expect(reading).toHaveBeenCalledTimes(hours);
  });
});

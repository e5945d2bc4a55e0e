import { newTimestampedId, parseIdTime } from '@etcd-kloset/kloset';
import * as fc from 'fast-check';
import {
  getSnapshotSortKey,
  mergeNewestFirst,
  type IndexedCluster,
  type ListedSnapshot,
} from './snapshots.service.ts';

/** Few distinct times, so that several stores have snapshots of the same time. */
const time = fc.integer({ min: 0, max: 20 }).map((minute) => new Date(minute * 60_000));
const idsAt = new Map<number, string>();
/** A copy has the id of the original. */
const idAt = (at: Date): string => {
  const id = idsAt.get(at.getTime()) ?? newTimestampedId(at);
  idsAt.set(at.getTime(), id);
  return id;
};
const part = fc
  .record({
    store: fc.constantFrom('a', 'b'),
    cluster: fc.constantFrom('x', 'y', 'z'),
    times: fc.array(time),
  })
  .map(({ store, cluster, times }): IndexedCluster => ({
    store,
    folder: cluster,
    snapshots: { cluster, ids: [...new Set(times.map(idAt))].sort(), newest: new Map() },
  }));
const parts = fc.uniqueArray(part, { selector: ({ store, folder }) => `${store} ${folder}` });
const bound = fc.option(time, { nil: undefined });

describe('mergeNewestFirst', () => {
  it('yields all snapshots within the bounds, from all stores and clusters, in descending order', async () => {
    await fc.assert(
      fc.property(parts, bound, bound, fc.nat(30), (all, since, until, skipped) => {
        const sorted = all
          .flatMap((each) => each.snapshots.ids.map((id): ListedSnapshot => ({ id, clusterInStore: each })))
          .filter(({ id }) => since === undefined || parseIdTime(id) >= since)
          .filter(({ id }) => until === undefined || parseIdTime(id) < until)
          .map(getSnapshotSortKey)
          .sort()
          .reverse();
        const keys = (after?: string): string[] =>
          [...mergeNewestFirst(all, { since, until, after })].map(getSnapshotSortKey);
        expect(keys()).toEqual(sorted);
        expect(keys(sorted[skipped])).toEqual(
          sorted[skipped] === undefined ? sorted : sorted.slice(skipped + 1),
        );
      }),
    );
  });
});

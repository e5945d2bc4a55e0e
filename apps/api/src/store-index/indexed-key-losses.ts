/* Finds the losses of most keys among the indexed snapshots, without a request to the store. */
import {
  type CountedSnapshot,
  findKeyLosses,
  type KeyLoss,
  type RoutineDeletions,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type SnapshotView } from '../contract/routes/snapshots.ts';

/** The counts are kept as JSON, which needs a fraction of the memory. */
const countsByView = new WeakMap<SnapshotView, string>();
const resultsByNewestView = new WeakMap<
  SnapshotView,
  { readonly inputs: string; readonly losses: KeyLoss[] }
>();
/** A forged record must not exhaust the API's memory. */
const MAX_CHARACTERS = 64 * 1024;

export function indexKeyCounts(view: SnapshotView, summary: SnapshotSummary): void {
  const {
    id,
    time,
    source,
    encoding,
    parent,
    lastUnambiguousId,
    labels,
    revision,
    compactRevision,
    rows,
    etcd,
    keys,
  } = summary;
  const counts = JSON.stringify({
    id,
    time,
    source,
    encoding,
    parent,
    lastUnambiguousId,
    labels,
    revision,
    compactRevision,
    rows,
    etcd: { timeline: etcd.timeline, linkedRevision: etcd.linkedRevision },
    keys: keys && { ...keys, oldest: [], uids: [] },
  } satisfies CountedSnapshot);
  if (counts.length <= MAX_CHARACTERS) countsByView.set(view, counts);
}

export function findIndexedKeyLosses(
  oldestFirst: readonly SnapshotView[],
  routine: RoutineDeletions | undefined,
): readonly KeyLoss[] {
  const newest = oldestFirst.at(-1);
  if (newest === undefined) return [];
  const inputs = JSON.stringify([oldestFirst.length, oldestFirst[0]!.id, routine]);
  const cached = resultsByNewestView.get(newest);
  if (cached?.inputs === inputs) return cached.losses;
  const snapshots = oldestFirst
    .flatMap((view) => countsByView.get(view) ?? [])
    .map((json) => JSON.parse(json) as CountedSnapshot);
  const losses = findKeyLosses(snapshots, routine);
  resultsByNewestView.set(newest, { inputs, losses });
  return losses;
}

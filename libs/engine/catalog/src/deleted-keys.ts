/*
 * Lists the keys that were deleted in a period. It reads no values, so it cannot tell which Kubernetes objects an incident
 * has lost. The library `revert` decides that.
 *
 * A view of a base snapshot with its change log knows the keys that were deleted up to its revision. Opening a view is expensive,
 * so the activity counts in the segment headers select the base snapshots that are worth opening.
 */
import { getResourceKind } from '@etcd-kloset/change-log';
import { type KeyEntry, type KeyView } from '@etcd-kloset/inspect';
import { planReplay, type SegmentOutline, type Timeline } from '@etcd-kloset/kloset';
import { type RestorePointCatalog } from './restore-point-catalog.ts';
import { createWriteTimeLookup, type WriteTimeBound } from './write-time.ts';

export interface DeletedKeyQuery {
  readonly since: Date;
  readonly until: Date | undefined;
  readonly afterRevision?: number | undefined;
  /** Default: the current timeline. */
  readonly timeline?: Timeline | undefined;
  /** Whether to include the keys of Kubernetes objects. */
  readonly includesObjects: boolean;
  /** Whether to include deleted keys that have since been recreated. Default: false. */
  readonly recreated?: boolean;
  /** Selects the keys to list. It receives each key as Latin-1, with the key prefixes of the cluster's API servers. */
  readonly matches: (key: string, prefixes: readonly string[]) => boolean;
  readonly limit: number;
}

export interface DeletedObject {
  /** The last state of the key. */
  readonly entry: KeyEntry;
  /** The base snapshot from which the last state of the key can be read. */
  readonly snapshot: string;
  readonly deletedRevision: number;
  readonly deletedAt: WriteTimeBound;
  readonly isRecreated: boolean;
  readonly prefixes: readonly string[];
}

/** Lends a view of a snapshot at a revision to `work`. Without a revision, the view shows the snapshot itself. */
type WithView = <Result>(
  snapshot: string,
  revision: number | undefined,
  work: (view: KeyView) => Promise<Result>,
) => Promise<Result>;

/** The maximum number of snapshot views that one request searches, which limits its cost. */
const MAX_VIEWS = 48;

/** @returns the newest deletions first, and the time of the newest stored write */
export async function listDeletedKeys(
  { ranges }: RestorePointCatalog,
  query: DeletedKeyQuery,
  withView: WithView,
): Promise<{
  readonly items: readonly DeletedObject[];
  readonly truncated: boolean;
  /** How many of the deleted keys exist again, whether they are listed or not. */
  readonly recreatedCount: number;
  readonly newestWriteAt: Date | undefined;
}> {
  const currentRange = ranges.findLast(({ isCurrentTimeline }) => isCurrentTimeline);
  if (currentRange === undefined)
    return { items: [], truncated: false, recreatedCount: 0, newestWriteAt: undefined };
  const {
    since,
    until,
    afterRevision = 0,
    timeline = currentRange.timeline,
    includesObjects,
    recreated: includesRecreatedKeys = false,
    matches: matchesKey,
    limit,
  } = query;
  const findWriteTime = createWriteTimeLookup(timeline);
  const latestSnapshot = currentRange.snapshots.at(-1)!;
  const candidateViews = chooseViewsWithDeletions(timeline, query).reverse();
  const deletedObjectsByKey = new Map<string, DeletedObject>();
  let searchedViewCount = 0;
  for (const { snapshot, revision } of candidateViews.slice(0, MAX_VIEWS)) {
    if (deletedObjectsByKey.size > limit) break;
    searchedViewCount++;
    await withView(snapshot, revision, async (view) => {
      const prefixes = view.kubernetesPrefixes;
      const isNewMatchingKey = (key: string): boolean =>
        !deletedObjectsByKey.has(key) &&
        (includesObjects || getResourceKind(Buffer.from(key, 'latin1'), prefixes) === '') &&
        matchesKey(key, prefixes);
      const deletedKeys = (await view.listDeletedKeys?.(isNewMatchingKey, true)) ?? [];
      for (const { entry, deletionRevision } of deletedKeys.toSorted(
        (a, b) => b.deletionRevision - a.deletionRevision,
      )) {
        const deletedAt = findWriteTime(deletionRevision)!;
        const isInPeriod =
          deletionRevision > afterRevision &&
          deletedAt.time >= since &&
          (until === undefined || deletedAt.time <= until);
        if (!isInPeriod || deletedObjectsByKey.has(entry.latin1Key)) continue;
        deletedObjectsByKey.set(entry.latin1Key, {
          entry,
          snapshot,
          deletedRevision: deletionRevision,
          deletedAt,
          isRecreated: false,
          prefixes,
        });
      }
    });
  }
  if (deletedObjectsByKey.size > 0) {
    await withView(
      latestSnapshot.id,
      currentRange.to > latestSnapshot.revision ? currentRange.to : undefined,
      async (view) => {
        for await (const entryBatch of view.entries()) {
          for (const { latin1Key } of entryBatch) {
            const recreatedObject = deletedObjectsByKey.get(latin1Key);
            if (recreatedObject !== undefined)
              deletedObjectsByKey.set(latin1Key, { ...recreatedObject, isRecreated: true });
          }
        }
      },
    );
  }
  const allDeletedObjects = [...deletedObjectsByKey.values()];
  const listedDeletions = allDeletedObjects
    .filter(({ isRecreated }) => includesRecreatedKeys || !isRecreated)
    .sort((a, b) => b.deletedRevision - a.deletedRevision);
  return {
    items: listedDeletions.slice(0, limit),
    truncated: listedDeletions.length > limit || searchedViewCount < candidateViews.length,
    recreatedCount: allDeletedObjects.filter(({ isRecreated }) => isRecreated).length,
    newestWriteAt: new Date(
      Math.max(Date.parse(latestSnapshot.time), currentRange.changeLogUntil?.getTime() ?? 0),
    ),
  };
}

/** Returns the views that can show deletions in the period, oldest first. */
function chooseViewsWithDeletions(
  { snapshots, segments }: Timeline,
  query: DeletedKeyQuery,
): { snapshot: string; revision: number | undefined }[] {
  let coveredRevision = -Infinity;
  return snapshots.flatMap((snapshot, index) => {
    const nextSnapshotRevision = snapshots[index + 1]?.revision ?? Infinity;
    const replayPlan = planReplay(snapshot, nextSnapshotRevision, segments);
    const lastSegmentWithDeletions = replayPlan.segments.findLast((segment) =>
      mayHaveDeletions(segment, query),
    );
    // If no change log leads to a snapshot, only the snapshot knows the deletions that etcd had not yet compacted.
    const takenAtMs = Date.parse(snapshot.time);
    const onlySnapshotShowsDeletions =
      coveredRevision < snapshot.revision &&
      takenAtMs >= +query.since &&
      takenAtMs <= +(query.until ?? Infinity);
    coveredRevision = replayPlan.reachedRevision;
    if (
      snapshot.encoding !== 'rows' ||
      (lastSegmentWithDeletions === undefined && !onlySnapshotShowsDeletions)
    )
      return [];
    return [
      {
        snapshot: snapshot.id,
        revision:
          lastSegmentWithDeletions &&
          Math.min(lastSegmentWithDeletions.to, replayPlan.reachedRevision, nextSnapshotRevision),
      },
    ];
  });
}

function mayHaveDeletions(
  { activity, receivedMs }: SegmentOutline,
  { since, until, includesObjects }: DeletedKeyQuery,
): boolean {
  if (receivedMs < +since) return false;
  // Segments from version 0.1 have no activity counts, so they are assumed to contain deletions.
  return (
    activity?.some(
      ({ minute, kind, deleted: deletedCount }) =>
        deletedCount > 0 && (includesObjects || kind === '') && minute * 60_000 <= +(until ?? Infinity),
    ) ?? true
  );
}

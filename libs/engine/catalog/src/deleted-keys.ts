/*
 * Lists the keys that were deleted in a period, from the current timeline.
 *
 * A view of a base snapshot with its change log knows the keys that were deleted up to its revision. Opening a view is expensive,
 * so the activity counts in the segment headers select the base snapshots that are worth opening.
 */
import { getResourceKind } from '@etcd-kloset/change-log';
import { type KeyEntry, type KeyView } from '@etcd-kloset/inspect';
import { isRoutinelyDeletedKind, planReplay, type SegmentOutline, type Timeline } from '@etcd-kloset/kloset';
import { parseObjectKey } from '@etcd-kloset/kubernetes';
import { isHelmRecord, LiveHelmReleases } from './helm-release-records.ts';
import { type RestorePointCatalog } from './restore-point-catalog.ts';
import { createWriteTimeLookup, type WriteTimeBound } from './write-time.ts';

export interface DeletedKeyQuery {
  readonly since: Date;
  readonly until: Date | undefined;
  /** Whether to include the kinds that Kubernetes deletes all the time, and the release records that Helm has expired. */
  readonly routine: boolean;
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
    routine: includesRoutineDeletions,
    recreated: includesRecreatedKeys = false,
    matches: matchesKey,
    limit,
  } = query;
  const findWriteTime = createWriteTimeLookup(currentRange.timeline);
  const latestSnapshot = currentRange.snapshots.at(-1)!;
  const candidateViews = chooseViewsWithDeletions(currentRange.timeline, query).reverse();
  const deletedObjectsByKey = new Map<string, DeletedObject>();
  const deletedNamespaces = new Set<string | undefined>();
  // A workload is listed only if its namespace was deleted too. `etcdctl del` can delete the two in any order.
  const workloadsByKey = new Map<string, { namespace: string | undefined; deletedObject: DeletedObject }>();
  let searchedViewCount = 0;
  for (const { snapshot, revision } of candidateViews.slice(0, MAX_VIEWS)) {
    // Most of Helm's records are left out below, so they must not end the search.
    const isCounted = (key: string): boolean => includesRoutineDeletions || !isHelmRecord(key);
    if ([...deletedObjectsByKey.keys()].filter(isCounted).length > limit) break;
    searchedViewCount++;
    await withView(snapshot, revision, async (view) => {
      const classifyViewKey = (key: string) => classifyKey(key, view.kubernetesPrefixes);
      const isNewMatchingKey = (key: string): boolean =>
        !deletedObjectsByKey.has(key) &&
        (includesRoutineDeletions || classifyViewKey(key) !== 'routine') &&
        matchesKey(key, view.kubernetesPrefixes);
      const deletedKeys =
        (await view.listDeletedKeys?.(
          (key) => isNewMatchingKey(key) || classifyViewKey(key) === 'namespace',
          true,
        )) ?? [];
      for (const { entry, deletionRevision } of deletedKeys.toSorted(
        (a, b) => b.deletionRevision - a.deletionRevision,
      )) {
        const { name, namespace } = parseObjectKey(entry.latin1Key, view.kubernetesPrefixes) ?? {};
        const category = classifyViewKey(entry.latin1Key);
        const deletedAt = findWriteTime(deletionRevision)!;
        if (category === 'namespace' && deletedAt.time >= since) deletedNamespaces.add(name);
        if (!isNewMatchingKey(entry.latin1Key)) continue;
        if (deletedAt.time < since || (until !== undefined && deletedAt.time > until)) continue;
        const deletedObject = {
          entry,
          snapshot,
          deletedRevision: deletionRevision,
          deletedAt,
          isRecreated: false,
          prefixes: view.kubernetesPrefixes,
        };
        if (includesRoutineDeletions || category !== 'workload')
          deletedObjectsByKey.set(entry.latin1Key, deletedObject);
        else if (!workloadsByKey.has(entry.latin1Key))
          workloadsByKey.set(entry.latin1Key, { namespace, deletedObject });
      }
    });
    for (const [key, { namespace, deletedObject }] of workloadsByKey)
      if (deletedNamespaces.has(namespace)) deletedObjectsByKey.set(key, deletedObject);
  }
  const helmReleases = new LiveHelmReleases();
  if (deletedObjectsByKey.size > 0) {
    await withView(
      latestSnapshot.id,
      currentRange.to > latestSnapshot.revision ? currentRange.to : undefined,
      async (view) => {
        for await (const entryBatch of view.entries()) {
          for (const { latin1Key } of entryBatch) {
            helmReleases.add(latin1Key);
            const recreatedObject = deletedObjectsByKey.get(latin1Key);
            if (recreatedObject !== undefined)
              deletedObjectsByKey.set(latin1Key, { ...recreatedObject, isRecreated: true });
          }
        }
      },
    );
  }
  const allDeletedObjects = [...deletedObjectsByKey.values()].filter(
    ({ entry, isRecreated }) =>
      includesRoutineDeletions || isRecreated || !helmReleases.isSuperseded(entry.latin1Key),
  );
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

/** Routinely deleted kinds that nothing recreates unless they have an owner. */
const WORKLOAD_KINDS: ReadonlySet<string> = new Set(['pods', 'jobs', 'replicasets']);

/** Deletions of workloads this close to that of a namespace are searched, even if nothing else was deleted with them. */
const NAMESPACE_DELETION_MINUTES = 60;

function classifyKey(
  key: string,
  prefixes: readonly string[],
): 'namespace' | 'workload' | 'routine' | 'other' {
  const kind = getResourceKind(Buffer.from(key, 'latin1'), prefixes);
  if (kind === 'namespaces') return 'namespace';
  if (WORKLOAD_KINDS.has(kind)) return 'workload';
  return isRoutinelyDeletedKind(kind) ? 'routine' : 'other';
}

/** Returns the views that can show deletions in the period, oldest first. */
function chooseViewsWithDeletions(
  { snapshots, segments }: Timeline,
  query: DeletedKeyQuery,
): { snapshot: string; revision: number | undefined }[] {
  const namespaceDeletionMinutes = segments
    .flatMap(({ activity = [], receivedMs }) => (receivedMs < +query.since ? [] : activity))
    .flatMap(({ kind, deleted, minute }) => (kind === 'namespaces' && deleted > 0 ? minute : []));
  let coveredRevision = -Infinity;
  return snapshots.flatMap((snapshot, index) => {
    const nextSnapshotRevision = snapshots[index + 1]?.revision ?? Infinity;
    const replayPlan = planReplay(snapshot, nextSnapshotRevision, segments);
    const lastSegmentWithDeletions = replayPlan.segments.findLast((segment) =>
      mayHaveDeletions(segment, query, namespaceDeletionMinutes),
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
  { since, until, routine: includesRoutineDeletions }: DeletedKeyQuery,
  namespaceDeletionMinutes: readonly number[],
): boolean {
  const mayBelongToDeletedNamespace = (kind: string, minute: number): boolean =>
    WORKLOAD_KINDS.has(kind) &&
    namespaceDeletionMinutes.some((each) => Math.abs(each - minute) <= NAMESPACE_DELETION_MINUTES);
  if (receivedMs < +since) return false;
  // Segments from version 0.1 have no activity counts, so they are assumed to contain deletions.
  return (
    activity?.some(
      ({ minute, kind, deleted: deletedCount }) =>
        deletedCount > 0 &&
        (includesRoutineDeletions ||
          !isRoutinelyDeletedKind(kind) ||
          mayBelongToDeletedNamespace(kind, minute)) &&
        minute * 60_000 <= +(until ?? Infinity),
    ) ?? true
  );
}

/* Reads the snapshots of a cluster together with the markers that retention and prune must respect. */
import { mapConcurrently } from '@etcd-kloset/timing';
import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { isObjectError } from '../errors.ts';
import { isBackdatedId } from '../format/object-names.ts';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { classifyRetiredKeyWrite } from '../keys/late-writes-with-retired-keys.ts';
import { chooseLatestSnapshot } from '../snapshots/latest.ts';
import { type Marker, readValidMarkers } from '../markers/markers.ts';
import { readIncompleteIds } from '../snapshots/snapshots.ts';
import { type ReadSummary } from '../snapshots/summary-cache.ts';
import { type KeepReason, rankCompleteSnapshot } from './choose-snapshots-to-keep.ts';
import { type SummarizedCandidate, estimateBackupInterval } from './anomalies.ts';
import {
  type ReadDecisionsOptions,
  readSnapshotDecisions,
  type SnapshotDecisions,
} from '../markers/snapshot-decisions.ts';

const READ_CONCURRENCY = 16;

/** The part of a cluster's history that has been accepted as genuine. */
export interface AcceptedHistory {
  /** The id of the last accepted snapshot. */
  readonly upTo: string;
  /** When the last accepted snapshot (`upTo`) arrived, by the store's clock. */
  readonly arrived: Date;
  /** The expected backup interval from now on, in milliseconds, if it is known. */
  readonly every: number | undefined;
}

/** A cluster's snapshots, classified by their markers. */
export interface History {
  /** The snapshots that are not forgotten, sorted by the time that they were taken. */
  readonly present: readonly SummarizedCandidate[];
  /** Empty without `isForRemoval`, because Object Lock keeps hundreds of them. */
  readonly forgotten: readonly SummarizedCandidate[];
  readonly decisions: SnapshotDecisions;
  /**
   * Snapshots written with retired keys. They are not in `present`, so they cannot displace other snapshots.
   */
  readonly retiredKeySnapshots: readonly SummarizedCandidate[];
  /** Ids of records that cannot be read. */
  readonly unreadable: readonly string[];
  readonly pinned: ReadonlySet<string>;
  readonly incomplete: ReadonlySet<string>;
  /** The most recent `accepted` marker. */
  readonly lastAccepted: Omit<AcceptedHistory, 'upTo'> | undefined;
  /** The observed backup interval in milliseconds; see {@link estimateBackupInterval}. */
  readonly observedIntervalMs: number | undefined;
}

export function compareByTime(a: SummarizedCandidate, b: SummarizedCandidate): number {
  return +a.time - +b.time || (a.id < b.id ? -1 : 1);
}

/**
 * @param read returns the summary of a snapshot and the key epoch of its record
 */
export async function readSnapshotHistory(
  cluster: Cluster,
  { snapshots, arrivals, markers }: Pick<ClusterListing, 'snapshots' | 'arrivals' | 'markers'>,
  read: ReadSummary,
  options?: ReadDecisionsOptions,
): Promise<History> {
  const [decisions, acceptedMarkers] = await Promise.all([
    readSnapshotDecisions(cluster, { snapshots, arrivals, markers }, options),
    readValidMarkers(cluster, 'accepted', markers.accepted),
  ]);
  const { forgottenIds, pins } = decisions;
  const incompleteIds = await readIncompleteIds(cluster, markers);
  const unreadableIds: string[] = [];
  const retiredKeySnapshotIds = new Set<string>();
  const readRetentionCandidate = async (id: string): Promise<SummarizedCandidate[]> => {
    try {
      const { summary, epoch } = await read(id);
      if (classifyRetiredKeyWrite(cluster.ring, epoch, id, arrivals.get(id)) === 'after')
        retiredKeySnapshotIds.add(id);
      const retentionRank = incompleteIds.has(id) || isBackdatedId(id) ? 0 : rankCompleteSnapshot(summary);
      return [{ id, time: new Date(summary.time), arrived: arrivals.get(id)!, retentionRank, summary }];
    } catch (error) {
      if (!isObjectError(error)) throw error;
      unreadableIds.push(id);
      return [];
    }
  };
  const idsToRead = snapshots.filter((id) => options?.isForRemoval === true || !forgottenIds.has(id));
  const readableSnapshots = (await mapConcurrently(idsToRead, READ_CONCURRENCY, readRetentionCandidate))
    .flat()
    .sort(compareByTime);
  const unforgottenSnapshots = readableSnapshots.filter(({ id }) => !forgottenIds.has(id));
  const presentSnapshots = unforgottenSnapshots.filter(({ id }) => !retiredKeySnapshotIds.has(id));
  return {
    present: presentSnapshots,
    retiredKeySnapshots: unforgottenSnapshots.filter(({ id }) => retiredKeySnapshotIds.has(id)),
    forgotten: readableSnapshots.filter(({ id }) => forgottenIds.has(id)),
    decisions,
    unreadable: unreadableIds,
    pinned: new Set(pins.keys()),
    incomplete: incompleteIds,
    lastAccepted: findLastAcceptedHistory([...acceptedMarkers.values()]),
    observedIntervalMs: estimateBackupInterval(presentSnapshots),
  };
}

/**
 * Returns the snapshots that can never be forgotten: the newest, which the next backup builds on, and the
 * newest verified one.
 *
 * @param present oldest first
 * @param allRecordIds the ids of all records, including unreadable ones
 */
export async function findAlwaysKeptSnapshots(
  { store }: Pick<Cluster, 'store'>,
  present: readonly SummarizedCandidate[],
  allRecordIds: readonly string[],
): Promise<Map<string, KeepReason[]>> {
  const summariesById = new Map(present.map((each) => [each.id, each.summary]));
  const sortedPresentIds = [...summariesById.keys()].sort();
  const latestSnapshot = await chooseLatestSnapshot({
    ids: sortedPresentIds,
    readSnapshot: (id) => Promise.resolve(summariesById.get(id)),
    readStoreClock: () => store.storage.now().catch(() => new Date()),
  });
  const keepReasonsById = new Map<string, KeepReason[]>();
  const addKeepReason = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined) keepReasonsById.set(id, [...new Set([...(keepReasonsById.get(id) ?? []), reason])]);
  };
  // Keep the snapshot with the last id, because older releases use it as the parent of the next backup.
  addKeepReason(
    allRecordIds.findLast((id) => !isBackdatedId(id)),
    'newest',
  );
  addKeepReason(
    sortedPresentIds.findLast((id) => !isBackdatedId(id)),
    'newest',
  );
  addKeepReason(latestSnapshot?.id, 'newest');
  addKeepReason(present.findLast(({ retentionRank }) => retentionRank === 2)?.id, 'newest-proven');
  // Also keep the newest verified snapshot that is not an extra base snapshot, because `status` uses it to check the
  // backup schedule.
  addKeepReason(
    present.findLast(({ retentionRank, summary }) => retentionRank === 2 && !isExtraBaseSnapshot(summary))
      ?.id,
    'newest-proven',
  );
  return keepReasonsById;
}

function findLastAcceptedHistory(markers: readonly Marker[]): Omit<AcceptedHistory, 'upTo'> | undefined {
  const parsedMarkers = markers.flatMap(({ arrived, every: intervalMs }) => {
    const arrivedAt = new Date(String(arrived));
    return Number.isNaN(+arrivedAt)
      ? []
      : [{ arrived: arrivedAt, every: typeof intervalMs === 'number' ? intervalMs : undefined }];
  });
  return parsedMarkers.sort((a, b) => +a.arrived - +b.arrived).at(-1);
}

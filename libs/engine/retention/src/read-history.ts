/* Reads the inputs of `decideNeeded` from a store. */
import {
  chooseLatestSnapshot,
  type Cluster,
  type ClusterListing,
  ignoreObjectError,
  isAboutPin,
  isBackdatedId,
  isSnapshotDamaged,
  type JournalObject,
  listClusterObjects,
  listJournalForPolicy,
  parseIdTime,
  readConfirmations,
  readDamagedDigests,
  readExpiryStart,
  readJournalEntries,
  readMassDeletions,
  readPolicy,
  readSnapshotHistory,
  type ReadSummary,
  readTimelinesAndAllSegments,
  type SegmentOutline,
  selectWitnessedPolicyIds,
  type SnapshotDecisions,
  type SnapshotHistory,
  snapshotRecordName,
  type StoredPolicy,
  withSummaryCache,
} from '@etcd-kloset/kloset';
import { mapConcurrently } from '@etcd-kloset/timing';
import { findOwnerRulesAt } from './applied-policy.ts';
import { canBeBaseSnapshot } from './base-snapshots.ts';
import { findLateArrivals } from './choose-snapshots-to-keep.ts';
import { decideNeeded, type Needed } from './decide-needed.ts';
import { type Decisions, type History, type HistorySnapshot, type RetentionPolicy } from './history.ts';
import { OVERRIDE_ENTRY } from './overrides.ts';
import { listForgottenAgainstRules } from './violations.ts';

const READ_CONCURRENCY = 16;

export interface ClusterState {
  readonly cluster: Cluster;
  readonly listing: ClusterListing;
  readonly journal: readonly JournalObject[];
  /** It lacks the change log until {@link withChangeLog} has read that. */
  readonly history: History;
  readonly decisions: Decisions;
  /** The forgotten snapshots that no unreadable entry may have pinned. */
  readonly deletableIds: ReadonlySet<string>;
  /** The whole change log, once {@link withChangeLog} has read it. */
  readonly segments?: readonly SegmentOutline[];
}

interface ReadOptions {
  readonly listing?: ClusterListing | undefined;
  /** The whole journal, with its hidden entries. */
  readonly journal?: readonly JournalObject[] | undefined;
  /** The snapshots of the listing, if the caller has read all of them. */
  readonly records?: SnapshotHistory | undefined;
  /** Reads only what the incidents depend on. The result must not lead to a deletion. */
  readonly isOnlyForIncidents?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** @throws StorageError; the signal's reason */
export async function readClusterState(cluster: Cluster, options: ReadOptions = {}): Promise<ClusterState> {
  const { signal, isOnlyForIncidents = false } = options;
  const listing = options.listing ?? (await listClusterObjects(cluster, signal));
  const journal = options.journal ?? (await listJournalForPolicy(cluster));
  const stored = await readPolicy(cluster, journal, selectWitnessedPolicyIds(listing.fences));
  const readSnapshots = async (read: ReadSummary): Promise<[SnapshotHistory, HistorySnapshot[]]> => {
    const records =
      options.records ??
      (await readSnapshotHistory(cluster, listing, read, { journal, isForRemoval: !isOnlyForIncidents }));
    const snapshots = await withFirstArrivals(cluster, listSnapshots(listing, records, stored));
    return [records, isOnlyForIncidents ? await withSummariesOfSuspects(snapshots, stored, read) : snapshots];
  };
  const [records, snapshots] = await withSummaryCache(cluster, listing, (read) =>
    readSnapshots((id) => {
      signal?.throwIfAborted();
      return read(id);
    }),
  );
  const candidates = new Map(
    snapshots.flatMap(({ id, state, summary, hasRetiredKey }) =>
      state === 'listed' && summary !== undefined && hasRetiredKey !== true ? [[id, summary] as const] : [],
    ),
  );
  const latest = await chooseLatestSnapshot({
    ids: [...candidates.keys()].sort(),
    readSnapshot: (id) => Promise.resolve(candidates.get(id)),
    readStoreClock: () => cluster.store.storage.now().catch(() => new Date()),
  });
  return {
    cluster,
    listing,
    journal,
    history: { snapshots, latestId: latest?.id, damagedIds: new Set(), massDeletionTimes: [] },
    decisions: {
      ...records.decisions,
      stored,
      forgottenAt: listing.forgottenAt,
      confirmations: await readConfirmations(cluster, journal, listing.markers.accepted),
      overrides: (await readJournalEntries(cluster, OVERRIDE_ENTRY, journal)).entries,
      awaitedIds: new Set(),
    },
    deletableIds: records.decisions.releasedIds,
  };
}

function listSnapshots(
  listing: ClusterListing,
  { summaries, decisions, unreadable, incomplete, retiredKeyIds }: SnapshotHistory,
  stored: StoredPolicy,
): HistorySnapshot[] {
  return listing.snapshots
    .map((id): HistorySnapshot => {
      const summary = summaries.get(id);
      const isReleased = (): boolean =>
        isForgottenOnPurpose(decisions.entriesBySnapshot.get(id) ?? [], stored);
      return {
        id,
        time: summary === undefined ? parseIdTime(id) : new Date(summary.time),
        arrived: listing.arrivals.get(id)!,
        summary,
        state: !decisions.forgottenIds.has(id) ? 'listed' : isReleased() ? 'released' : 'expired',
        isIncomplete: incomplete.has(id) || isBackdatedId(id),
        isUnreadable: unreadable.includes(id),
        hasRetiredKey: retiredKeyIds.has(id),
      };
    })
    .sort((a, b) => +a.time - +b.time || (a.id < b.id ? -1 : 1));
}

function isForgottenOnPurpose(
  allEntries: NonNullable<ReturnType<SnapshotDecisions['entriesBySnapshot']['get']>>,
  stored: StoredPolicy,
): boolean {
  const entries = allEntries.filter(({ body }) => !isAboutPin(body));
  const undoIndex = entries.findLastIndex(({ body }) => body.action === 'unforget');
  // The rules of release 0.4 forget again what retention has restored, and do not record their cause.
  const defaultCause = entries[undoIndex]?.body.cause ?? 'operator';
  return entries
    .slice(undoIndex + 1)
    .some(
      ({ signer, body }) =>
        (body.cause ?? defaultCause) === 'operator' && (signer === 'owner' || stored.signer !== 'owner'),
    );
}

/** A repair, or an intruder, can store a record again. It would then look backdated, so the time of its oldest version counts. */
async function withFirstArrivals(cluster: Cluster, snapshots: HistorySnapshot[]): Promise<HistorySnapshot[]> {
  if (findLateArrivals(snapshots).size === 0) return snapshots;
  const prefix = snapshotRecordName(cluster.id, '');
  const pendingHistories = cluster.store.storage.versions?.history?.(prefix, {
    filter: ({ versions }) => versions.length > 1,
  });
  const histories = (pendingHistories && (await ignoreObjectError(pendingHistories))) ?? [];
  const firstArrivals = new Map(histories.map(({ name, versions }) => [name, versions.at(-1)!.modified]));
  return snapshots.map((each) => ({ ...each, arrived: firstArrivals.get(prefix + each.id) ?? each.arrived }));
}

/** A locked store has hundreds of expired records, so this reads only those that the owner's rules seem to keep. */
async function withSummariesOfSuspects(
  snapshots: HistorySnapshot[],
  stored: StoredPolicy,
  read: ReadSummary,
): Promise<HistorySnapshot[]> {
  const readIds = new Set<string>();
  for (let result = snapshots; ;) {
    const unreadIds = listForgottenAgainstRules({ snapshots: result }, findOwnerRulesAt(stored)).filter(
      (id) => !readIds.has(id),
    );
    if (unreadIds.length === 0) return result;
    const summaries = new Map(
      await mapConcurrently(
        unreadIds,
        READ_CONCURRENCY,
        async (id) => [id, (await ignoreObjectError(read(id)))?.summary] as const,
      ),
    );
    for (const id of unreadIds) readIds.add(id);
    result = result.map((each) => ({ ...each, summary: each.summary ?? summaries.get(each.id) }));
  }
}

/** Adds the mass deletions whose hold may outlast the recovery window or the expiry. @throws StorageError */
export async function withMassDeletions(
  state: ClusterState,
  { massDeletion, recoveryWindowMs, keepRetiredForMs = Infinity }: RetentionPolicy,
  now: Date,
  signal?: AbortSignal,
): Promise<ClusterState> {
  if (recoveryWindowMs === 0 || massDeletion.hold <= Math.min(recoveryWindowMs, keepRetiredForMs))
    return state;
  const deletions = await readMassDeletions(
    state.cluster,
    massDeletion,
    new Date(+now - massDeletion.hold),
    signal,
    state.segments,
  );
  return { ...state, history: { ...state.history, massDeletionTimes: deletions.map(({ since }) => since) } };
}

/** Adds the change log from its start, because a later snapshot may hold the revisions whose first base is lost. @throws StorageError */
export async function withChangeLog(state: ClusterState, signal?: AbortSignal): Promise<ClusterState> {
  const { cluster, listing, history } = state;
  const summaries = history.snapshots.flatMap((each) =>
    each.state !== 'released' && canBeBaseSnapshot(each) ? (each.summary ?? []) : [],
  );
  const { timelines, segments, skipped } = await readTimelinesAndAllSegments(cluster, summaries, signal, 0);
  const damagedDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  const damagedIds = new Set(segments.flatMap(({ id, digest }) => (damagedDigests.has(digest) ? id : [])));
  const timesMs = [...segments, ...skipped].map(({ id }) => +parseIdTime(id));
  const changeLogEndMs = timesMs.length === 0 ? undefined : timesMs.reduce((a, b) => Math.max(a, b));
  return { ...state, segments, history: { ...history, timelines, changeLogEndMs, damagedIds } };
}

/**
 * Calls `decideNeeded` until each snapshot that its result relies on has been tested for damage. Testing all of them would
 * take a request for each record.
 *
 * @throws StorageError
 */
export async function readNeeded(
  { cluster, listing, history, decisions }: ClusterState,
  policy: RetentionPolicy,
  now: Date,
  minReplayLimitBytes?: number,
): Promise<Needed> {
  const damagedDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  const damagedIds = new Set(history.damagedIds);
  const expiryStartsAt =
    policy.keepRetiredForMs === undefined ? undefined : await readExpiryStart(cluster, listing);
  const testedIds = new Set<string>();
  for (;;) {
    const needed = decideNeeded(
      { ...history, damagedIds, expiryStartsAt },
      policy,
      decisions,
      now,
      minReplayLimitBytes,
    );
    const untestedIds = [...needed.trustedIds].filter((id) => !testedIds.has(id));
    const results = await mapConcurrently(untestedIds, READ_CONCURRENCY, (id) =>
      isSnapshotDamaged(cluster, listing, damagedDigests, id),
    );
    if (!results.includes(true)) return needed;
    for (const id of untestedIds) testedIds.add(id);
    for (const [index, id] of untestedIds.entries()) if (results[index] === true) damagedIds.add(id);
  }
}

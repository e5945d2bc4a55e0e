import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Cluster, type ClusterListing, listClusterObjects } from '../cluster/cluster-folder.ts';
import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { type RoutineDeletions } from '../change-log/routine-deletions.ts';
import { readDamagedDigests } from '../damage/damage-notes.ts';
import { selectSnapshotsForHostFiles } from '../snapshots/host-files.ts';
import { isSnapshotDamaged } from '../snapshots/missing-objects.ts';
import { replaceMarker } from '../markers/markers.ts';
import { withSummaryCache } from '../snapshots/summary-cache.ts';
import { type BackupSchedule, chooseSnapshotsToKeep, type KeepReason } from './choose-snapshots-to-keep.ts';
import { readAwaitedSnapshots } from './awaited-copies.ts';
import { canBeBaseSnapshot, findRequiredBaseSnapshots } from './base-snapshots.ts';
import {
  validateRetentionRules,
  type RetentionRules,
  keepsAtLeastAsMuch,
} from '../policy/retention-rules.ts';
import {
  type SummarizedCandidate,
  chooseBackupInterval,
  findAnomaly,
  type RetentionAnomaly,
} from './anomalies.ts';
import {
  type AcceptedHistory,
  compareByTime,
  findAlwaysKeptSnapshots,
  readSnapshotHistory,
} from './snapshot-history.ts';
import { announceChange } from '../journal/change-notices.ts';
import { withRoutineDeletions } from '../policy/protection-policy.ts';
import { findShortestIntervalSince, getDeletionPolicy, listJournalForPolicy } from '../policy/read-policy.ts';
import { type HistoryReview, reviewHistory } from './review-history.ts';
import { forgetUnderPolicy } from './settle-violations.ts';
import { recordAcceptanceByOwner } from '../policy/overrides.ts';

/**
 * Retention decides which snapshots to keep and writes a `forgotten` marker for each of the others. It
 * deletes nothing; prune does that later, and until then the decision can be undone.
 *
 * Invariants:
 * - Whatever the rules say, retention keeps the newest snapshot, the newest intact verified snapshot, pinned
 *   snapshots, snapshots that still have to be replicated, the newest copy of the host files, and the base
 *   snapshots of the change log.
 * - The follower's extra base snapshots never displace another snapshot.
 * - Unreadable snapshots and snapshots written with retired keys are kept, and they do not count towards any
 *   rule.
 * - Snapshots that an attacker adds with a writer key cannot displace real ones (see choose-snapshots-to-keep.ts).
 * - If the history looks like an attack or an unnoticed disaster, nothing is forgotten until an operator
 *   accepts it (see anomalies.ts).
 * - Rules that would keep nothing are rejected.
 */

export interface ForgetOptions {
  /** Default: the rules of the stored policy. Without those, every snapshot is kept. */
  readonly rules?: RetentionRules | undefined;
  /**
   * The scheduled backup interval in milliseconds. Default: the last accepted interval, or else the observed
   * one.
   */
  readonly every?: number | undefined;
  /** The loss of these keys does not stop retention. */
  readonly routineKeys?: RoutineDeletions | undefined;
  /** Ids of snapshots that still have to be copied to another store. Default: those that the services have recorded. */
  readonly wantedElsewhere?: ReadonlySet<string> | undefined;
  /** Only snapshots with these labels are considered. Default: all. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Plans as if {@link acceptSnapshotAnomalies} had stored this, for a preview. */
  readonly assumeAccepted?: AcceptedHistory | undefined;
  /** Lets a simulation reach the replay limit with little data. See `computeMaxReplayCost`. */
  readonly minReplayLimitBytes?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ForgetDecision {
  readonly snapshot: SnapshotSummary;
  readonly keep: boolean;
  /** Why the snapshot is kept. Empty if it is to be forgotten. */
  readonly reasons: readonly KeepReason[];
}

/** Which of a cluster's snapshots would be forgotten, and why the others are kept. */
export interface ForgetPlan {
  readonly cluster: Cluster;
  readonly review: HistoryReview;
  /** Oldest first. Snapshots that are already forgotten are omitted. */
  readonly decisions: readonly ForgetDecision[];
  /** If set, nothing is forgotten until an operator has reviewed this anomaly; see {@link acceptSnapshotAnomalies}. */
  readonly anomaly: RetentionAnomaly | undefined;
  /** Ids of unreadable records, which are kept. */
  readonly unreadable: readonly string[];
  /** The backup interval and acceptance time that the plan is based on. */
  readonly history: BackupSchedule;
  /** The current state, to pass to {@link acceptSnapshotAnomalies}. Undefined if there are no snapshots. */
  readonly current: AcceptedHistory | undefined;
  /**
   * Whether `applyForgetPlan` should store `current`, because nothing was accepted yet or the schedule has changed.
   */
  readonly shouldAcceptCurrent: boolean;
}

/** The observed backup interval must grow by this factor to be recorded as a new schedule. */
const NEW_SCHEDULE_FACTOR = 1.5;
const QUICKER_SCHEDULE_FRACTION = 0.75;
const KEEP_ALL: RetentionRules = { last: -1 };

/**
 * Applies the retention rules to a cluster without changing anything.
 *
 * @throws KlosetStoreError `retention.bad-rules`; StorageError
 */
export async function planForget(cluster: Cluster, options: ForgetOptions): Promise<ForgetPlan> {
  const { signal, labels = {} } = options;
  if (options.rules !== undefined) validateRetentionRules(options.rules);
  const listing = await listClusterObjects(cluster, signal);
  const journal = await listJournalForPolicy(cluster);
  const review = await reviewHistory(cluster, { listing, journal });
  const policy = getDeletionPolicy(review.stored);
  const rules = options.rules ?? policy?.retention ?? KEEP_ALL;
  const notYetCopiedIds =
    options.wantedElsewhere ??
    (rules.last === -1 ? undefined : await readAwaitedSnapshots(cluster, listing, journal));
  const {
    present: presentSnapshots,
    retiredKeySnapshots,
    unreadable,
    pinned: pinnedIds,
    lastAccepted: storedAcceptedHistory,
    observedIntervalMs,
  } = await withSummaryCache(cluster, listing, (read) =>
    readSnapshotHistory(
      cluster,
      listing,
      (id) => {
        signal?.throwIfAborted();
        return read(id);
      },
      { journal },
    ),
  );
  const lastAcceptedHistory = options.assumeAccepted ?? storedAcceptedHistory;
  const backupSchedule = {
    accepted: lastAcceptedHistory?.arrived,
    every: chooseBackupInterval(
      presentSnapshots,
      options.every,
      lastAcceptedHistory,
      findShortestIntervalSince(review.stored, lastAcceptedHistory?.arrived),
    ),
  };

  const matchesLabelFilter = ({ summary }: SummarizedCandidate): boolean =>
    Object.entries(labels).every(([key, value]) => summary.labels[key] === value);
  const ruleKeepReasons = applyRulesWithExtraBaseFallback(
    presentSnapshots.filter(matchesLabelFilter),
    rules,
    backupSchedule,
  );
  const alwaysKeepReasons = await findAlwaysKeptSnapshots(cluster, presentSnapshots, listing.snapshots);
  const consideredSnapshots = [...presentSnapshots, ...retiredKeySnapshots]
    .filter(matchesLabelFilter)
    .sort(compareByTime);
  const keepReasonsById = new Map(
    consideredSnapshots.map(({ id }): [string, KeepReason[]] => [
      id,
      [
        ...(retiredKeySnapshots.some((each) => each.id === id) ? (['ended-keys'] as const) : []),
        ...(alwaysKeepReasons.get(id) ?? []),
        ...(pinnedIds.has(id) ? (['pinned'] as const) : []),
        ...(notYetCopiedIds?.has(id) === true ? (['not-copied'] as const) : []),
        ...(ruleKeepReasons.get(id) ?? []),
      ],
    ]),
  );
  // Rules that keep less than the owner's are an explicit decision against the policy, which the review will judge.
  const followsPolicy = keepsAtLeastAsMuch(rules, review.stored.layers.owner?.retention ?? KEEP_ALL);
  for (const [id, reasons] of keepReasonsById)
    if (reasons.length === 0 && (review.isSuspended || (followsPolicy && review.protectedIds.has(id))))
      reasons.push('policy');
  const possibleBases = presentSnapshots.filter(canBeBaseSnapshot);
  const isKept = (id: string): boolean => keepReasonsById.get(id)?.length !== 0;
  const rankedSummaries = presentSnapshots.flatMap(({ retentionRank, summary }) =>
    retentionRank > 0 ? [summary] : [],
  );
  for (const { id } of selectSnapshotsForHostFiles(rankedSummaries))
    if (!isKept(id)) keepReasonsById.set(id, ['host-files']);
  if (!consideredSnapshots.every(({ id }) => isKept(id))) {
    const intactId = await findNewestIntactSnapshot(cluster, listing, presentSnapshots);
    if (intactId !== undefined && !isKept(intactId)) keepReasonsById.set(intactId, ['newest-proven']);
  }
  for (const id of await findRequiredBaseSnapshots(
    cluster,
    listing,
    possibleBases.map(({ summary }) => summary),
    isKept,
    options,
  ))
    keepReasonsById.set(id, ['followed']);
  const decisions = consideredSnapshots.map(({ id, summary }): ForgetDecision => ({
    snapshot: summary,
    keep: isKept(id),
    reasons: keepReasonsById.get(id)!,
  }));
  const anomaly = findAnomaly(
    presentSnapshots,
    backupSchedule,
    withRoutineDeletions(policy?.massDeletion ?? {}, options.routineKeys),
  );
  const lastWrittenSnapshot = presentSnapshots.toSorted((a, b) => +a.arrived - +b.arrived).at(-1);
  const hasBackupIntervalGrown =
    observedIntervalMs !== undefined &&
    observedIntervalMs > (lastAcceptedHistory?.every ?? 0) * NEW_SCHEDULE_FACTOR;
  // Prune and `status` do not get the option `every`, so they must learn a faster schedule from the acceptance.
  const hasScheduleQuickened =
    (options.every ?? Infinity) < (lastAcceptedHistory?.every ?? 0) &&
    (observedIntervalMs ?? Infinity) < lastAcceptedHistory!.every! * QUICKER_SCHEDULE_FRACTION;
  return {
    cluster,
    review,
    decisions,
    anomaly,
    unreadable,
    history: backupSchedule,
    current: lastWrittenSnapshot && {
      upTo: lastWrittenSnapshot.id,
      arrived: lastWrittenSnapshot.arrived,
      every: observedIntervalMs,
    },
    shouldAcceptCurrent: lastAcceptedHistory === undefined || hasBackupIntervalGrown || hasScheduleQuickened,
  };
}

/** Returns the id of the newest verified snapshot that neither the listing nor a check shows to be damaged. */
async function findNewestIntactSnapshot(
  cluster: Cluster,
  listing: ClusterListing,
  oldestFirst: readonly SummarizedCandidate[],
): Promise<string | undefined> {
  const corruptDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  for (const { id, retentionRank } of oldestFirst.toReversed())
    if (retentionRank === 2 && !(await isSnapshotDamaged(cluster, listing, corruptDigests, id))) return id;
  return undefined;
}

/**
 * Applies the rules as if there were no extra base snapshots. The rules then also keep an extra base snapshot for each period that has no
 * other snapshot, so that a failing backup schedule leaves no hole.
 */
function applyRulesWithExtraBaseFallback(
  candidates: readonly SummarizedCandidate[],
  rules: RetentionRules,
  schedule: BackupSchedule,
): ReadonlyMap<string, KeepReason[]> {
  const extraBaseIds = new Set(
    candidates.filter(({ summary }) => isExtraBaseSnapshot(summary)).map(({ id }) => id),
  );
  const keepReasonsById = chooseSnapshotsToKeep(
    candidates.filter(({ id }) => !extraBaseIds.has(id)),
    rules,
    schedule,
  );
  if (extraBaseIds.size === 0) return keepReasonsById;
  const candidatesWithExtrasDemoted = candidates.map((each) =>
    extraBaseIds.has(each.id) ? { ...each, retentionRank: 0 as const } : each,
  );
  for (const [id, reasons] of chooseSnapshotsToKeep(candidatesWithExtrasDemoted, rules))
    if (extraBaseIds.has(id)) keepReasonsById.set(id, reasons);
  return keepReasonsById;
}

/**
 * Writes the `forgotten` markers of a plan. {@link unforget} undoes this until the next prune.
 *
 * @returns the ids of the newly forgotten snapshots, or none if the plan was stopped
 * @throws `key.needs-keeper`; StorageError
 */
export async function applyForgetPlan(
  plan: ForgetPlan,
  now = new Date(),
  signal?: AbortSignal,
): Promise<string[]> {
  if (plan.anomaly !== undefined) return [];
  const { cluster, current: historyToAccept, shouldAcceptCurrent } = plan;
  const expiredIds = plan.decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
  if (shouldAcceptCurrent && historyToAccept !== undefined)
    await putAcceptedMarker(cluster, historyToAccept, now);
  await forgetUnderPolicy(cluster, expiredIds, plan.review, { cause: 'retention', now, signal });
  if (expiredIds.length > 0) await announceChange(cluster, 'changed');
  return expiredIds;
}

/**
 * Accepts the history up to a snapshot as genuine, so that its anomalies no longer stop retention.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function acceptSnapshotAnomalies(
  cluster: Cluster,
  history: AcceptedHistory,
  now: Date,
): Promise<void> {
  // The entry precedes the marker, so that a monitor does not take the marker for a host's.
  await recordAcceptanceByOwner(cluster, history.arrived);
  await putAcceptedMarker(cluster, history, now);
}

async function putAcceptedMarker(
  cluster: Cluster,
  { upTo: lastAcceptedId, arrived, every: intervalMs }: AcceptedHistory,
  now: Date,
): Promise<void> {
  const markerFields = {
    arrived: arrived.toISOString(),
    ...(intervalMs !== undefined && { every: intervalMs }),
  };
  // Replace an existing marker, because it may record another backup interval.
  await replaceMarker(cluster, 'accepted', lastAcceptedId, markerFields, now);
  await announceChange(cluster, 'changed');
}

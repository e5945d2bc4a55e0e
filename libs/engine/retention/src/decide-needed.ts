/*
 * The one rule of retention. Prune deletes what it does not return, lock extension locks what it returns, replication
 * copies that, and a preview is the difference between two calls. See docs/decisions/0066-one-retention-rule.md.
 *
 * Invariants:
 * - The function is pure.
 * - A `forgotten` marker does not make a snapshot unneeded. Only the state `released` does, once it can no longer be undone.
 * - An incident only adds to the result.
 * - Once the backups of a retired cluster have expired, the rules, the recovery window and being the newest keep nothing.
 */
import { type RestoreRange } from '@etcd-kloset/catalog';
import {
  DEFAULT_MAX_KEEP_FOR_MS,
  isBackdatedId,
  isContradicted,
  isExtraBaseSnapshot,
  type NeededChangeLog,
  selectSnapshotsForHostFiles,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { createIntervalLookup } from './applied-policy.ts';
import {
  findChangeLogNeeds,
  findHeldWindow,
  findWindowStart,
  listHeldDeletions,
} from './change-log-needs.ts';
import { chooseSnapshotsToKeep, isVerified, type RuleName } from './choose-snapshots-to-keep.ts';
import {
  type Decisions,
  findExpiryTime,
  hasLabels,
  type History,
  type HistorySnapshot,
  isDatedAfter,
  type RetentionPolicy,
} from './history.ts';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';
import { listRestorePointsWith } from './lost-periods.ts';
import { withoutDecisionsSince } from './undoable-decisions.ts';

/** Why a snapshot is kept. */
export type KeepReason =
  | RuleName
  | 'newest'
  | 'newest-proven'
  | 'pinned'
  /** The backup was requested, and its lifetime has not ended. */
  | 'requested'
  | 'not-copied'
  /** The snapshot is a base snapshot of the change log. */
  | 'followed'
  /** The snapshot has the newest copy of the host files, and no other reason keeps it. */
  | 'host-files'
  /** An incident that has not been confirmed holds the snapshot. */
  | 'held'
  /** The snapshot is dated in the future, so no rule applies to it yet. */
  | 'future'
  /** The snapshot was written with retired keys and needs an operator's review. */
  | 'ended-keys'
  /** No rule applies to the snapshot, or the policy cannot be read. */
  | 'policy'
  /** A user has recently forgotten the snapshot against the policy, or unpinned it, and can still undo that. */
  | 'undoable'
  | 'unreadable';

export interface Needed {
  readonly snapshots: ReadonlyMap<string, readonly KeepReason[]>;
  readonly changeLog: NeededChangeLog;
  /** The promised restore points: the revisions that a restore reaches with the needed snapshots and segments. */
  readonly listRestorePoints: () => RestoreRange[];
  /** The start of the earliest recovery window, including those that incidents hold. */
  readonly windowStartMs: number;
  readonly incidents: readonly Incident[];
  /** Whether the cluster is retired and has expired, and nothing keeps one of its snapshots. */
  readonly isClusterExpired: boolean;
  /** The result is final once each of these snapshots has been tested for damage. */
  readonly trustedIds: ReadonlySet<string>;
}

/**
 * @param now the store's time
 * @param minReplayLimitBytes lets a simulation reach the replay limit with little data. See `computeMaxReplayCost`
 */
export function decideNeeded(
  history: History,
  policy: RetentionPolicy,
  decisions: Decisions,
  now: Date,
  minReplayLimitBytes?: number,
): Needed {
  const incidents = findIncidents(history, decisions, policy.massDeletion);
  const decide = (each: History): Needed =>
    decideWithIncidents(each, incidents, policy, decisions, now, minReplayLimitBytes);
  const needed = decide(history);
  const earlier = policy.undoableSince && withoutDecisionsSince(policy.undoableSince, history, decisions);
  if (earlier === undefined) return needed;
  const neededEarlier = decide(earlier.history);
  const undoableIds = [...neededEarlier.snapshots.keys(), ...earlier.unpinnedIds];
  return {
    ...needed,
    snapshots: new Map([...undoableIds.map((id) => [id, ['undoable']] as const), ...needed.snapshots]),
    changeLog: uniteChangeLogs(needed.changeLog, neededEarlier.changeLog),
    trustedIds: new Set([...needed.trustedIds, ...neededEarlier.trustedIds]),
  };
}

function uniteChangeLogs(a: NeededChangeLog, b: NeededChangeLog): NeededChangeLog {
  const listUnneeded = ({ sinceMs, gaps = [] }: NeededChangeLog): NonNullable<NeededChangeLog['gaps']> => [
    { afterMs: -Infinity, beforeMs: sinceMs },
    ...gaps,
  ];
  const gaps = listUnneeded(a).flatMap((first) =>
    listUnneeded(b).map((second) => ({
      afterMs: Math.max(first.afterMs, second.afterMs),
      beforeMs: Math.min(first.beforeMs, second.beforeMs),
    })),
  );
  return {
    sinceMs: Math.min(a.sinceMs, b.sinceMs),
    gaps: gaps.filter(({ afterMs, beforeMs }) => afterMs > -Infinity && afterMs < beforeMs),
    arrivedSinceMs: Math.min(a.arrivedSinceMs, b.arrivedSinceMs),
    orphanedBeforeMs: Math.min(a.orphanedBeforeMs, b.orphanedBeforeMs),
  };
}

function decideWithIncidents(
  history: History,
  incidents: readonly Incident[],
  policy: RetentionPolicy,
  decisions: Decisions,
  now: Date,
  minReplayLimitBytes: number | undefined,
): Needed {
  const snapshots = new Map<string, KeepReason[]>();
  const keep = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined) snapshots.set(id, [...new Set([...(snapshots.get(id) ?? []), reason])]);
  };
  const keepUnlessKept = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined && !snapshots.has(id)) keep(id, reason);
  };
  const unreleased = history.snapshots.filter(({ state }) => state !== 'released');
  const listed = unreleased.filter(({ state }) => state === 'listed');
  const isPolicyInDoubt = decisions.stored.rejected.length > 0;
  const isExpired = !isPolicyInDoubt && haveBackupsExpired(history, policy, now);

  if (!isExpired) for (const [id, reason] of listAlwaysKept(history)) keep(id, reason);
  for (const snapshot of listed) {
    const { id } = snapshot;
    if (snapshot.hasRetiredKey === true) keep(id, 'ended-keys');
    if (snapshot.isUnreadable === true) keep(id, 'unreadable');
    if (isDatedAfter(snapshot, now)) keep(id, 'future');
    if (decisions.pins.get(id)?.some(({ untilMs }) => untilMs > +now) === true) keep(id, 'pinned');
    if (decisions.awaitedIds.has(id)) keep(id, 'not-copied');
  }
  for (const [id, reason] of listPromisedAt(now, unreleased, policy, decisions))
    if (!isExpired || reason === 'requested') keep(id, reason);
  for (const { id } of listed.filter(
    (each) => (policy.retention === undefined && !isExpired) || !hasLabels(each, policy.labels),
  ))
    keepUnlessKept(id, 'policy');
  if (isPolicyInDoubt) for (const { id } of unreleased) keepUnlessKept(id, 'policy');
  // A cluster that got its policy before its first backup was never without one.
  const { until = new Date(0), recoveryWindowMs: earlierWindowMs = 0 } = policy.beforeFirstPolicy ?? {};
  const isFirstPolicyNew =
    policy.beforeFirstPolicy !== undefined && unreleased.some(({ time }) => time < until);
  for (const { id, state } of isFirstPolicyNew ? unreleased : [])
    // Some stores report whole seconds.
    if (state === 'listed' || +(decisions.forgottenAt.get(id) ?? Infinity) > +until - 1000)
      keepUnlessKept(id, 'policy');

  for (const { time, evidenceIds } of incidents) {
    const earlier = unreleased.filter((each) => each.time <= time);
    const heldIds = [
      ...earlier
        .filter(({ state }) => state === 'listed' || policy.retention === undefined)
        .map(({ id }) => id),
      ...Array.from(listPromisedAt(time, earlier, policy, decisions), ([id]) => id),
      ...evidenceIds.filter((id) => unreleased.some((each) => each.id === id)),
    ];
    for (const id of heldIds) keepUnlessKept(id, 'held');
  }

  const complete = unreleased.filter(isUsable);
  // Any snapshot that stays may need the host files.
  if (!isExpired || snapshots.size > 0)
    for (const { id } of selectSnapshotsForHostFiles(complete.flatMap(({ summary }) => summary ?? [])))
      keepUnlessKept(id, 'host-files');
  const intactId = isExpired
    ? undefined
    : complete.findLast((each) => isVerified(each) && !history.damagedIds.has(each.id))?.id;
  keepUnlessKept(intactId, 'newest-proven');

  const recoveryWindowMs = Math.max(policy.recoveryWindowMs, isFirstPolicyNew ? earlierWindowMs : 0);
  const startMs = isPolicyInDoubt
    ? -Infinity
    : findWindowStart(history, { ...policy, recoveryWindowMs }, now);
  const windows = [
    ...incidents.map((each) => findHeldWindow(history, policy, each, now)),
    ...(isExpired ? [] : [{ startMs }]),
  ];
  const { baseIds, trustedIds, ...periods } = findChangeLogNeeds(
    history,
    windows,
    new Set(snapshots.keys()),
    minReplayLimitBytes,
  );
  for (const id of baseIds) keep(id, 'followed');
  // The day allows for clock skew.
  const oldestMs = history.snapshots
    .filter(({ id, state }) => state === 'listed' || snapshots.has(id))
    .reduce(
      (oldest, { time, arrived, isUnreadable }) =>
        Math.min(oldest, isUnreadable === true ? -Infinity : +time, +arrived),
      Infinity,
    );
  return {
    snapshots,
    changeLog: {
      ...periods,
      arrivedSinceMs: isExpired ? Infinity : startMs,
      orphanedBeforeMs: oldestMs === Infinity ? -Infinity : oldestMs - DAY_MS,
    },
    listRestorePoints: () => listRestorePointsWith(history, (id) => snapshots.has(id), [periods]),
    windowStartMs: Math.min(...windows.map((each) => each.startMs)),
    incidents,
    isClusterExpired: isExpired && snapshots.size === 0,
    trustedIds: new Set([...trustedIds, ...(intactId === undefined ? [] : [intactId])]),
  };
}

/** Whether the period of a retired cluster has ended. The hold of a mass deletion postpones that. */
export function haveBackupsExpired(
  history: Pick<History, 'expiryStartsAt'> & Partial<Pick<History, 'massDeletionTimes'>>,
  policy: RetentionPolicy,
  now: Date,
): boolean {
  return (
    +(findExpiryTime(history, policy) ?? Infinity) <= +now &&
    listHeldDeletions(history.massDeletionTimes ?? [], policy, now).length === 0
  );
}

function isUsable({ isIncomplete, isUnreadable, hasRetiredKey }: HistorySnapshot): boolean {
  return isIncomplete !== true && isUnreadable !== true && hasRetiredKey !== true;
}

/** Lists the snapshots that nobody can forget: the newest, which the next backup builds on, the base of `latest`, and the newest verified one. */
export function* listAlwaysKept({
  snapshots,
  latestId,
}: History): Generator<readonly [string | undefined, 'newest' | 'newest-proven']> {
  const findLastId = (candidates: readonly HistorySnapshot[]): string | undefined =>
    candidates
      .map(({ id }) => id)
      .filter((id) => !isBackdatedId(id))
      .sort()
      .at(-1);
  const listed = snapshots.filter(({ state }) => state === 'listed');
  yield [findLastId(snapshots), 'newest'];
  yield [
    findLastId(listed.filter((each) => each.isUnreadable !== true && each.hasRetiredKey !== true)),
    'newest',
  ];
  yield [latestId, 'newest'];
  yield [findBaseOfLatest(listed, latestId), 'newest'];
  const isProven = (each: HistorySnapshot): boolean => isUsable(each) && isVerified(each);
  yield [(listed.findLast(isProven) ?? snapshots.findLast(isProven))?.id, 'newest-proven'];
  // `status` judges the schedule by the newest verified snapshot that the follower did not take.
  yield [
    listed.findLast((each) => isProven(each) && !isExtraBaseSnapshot(each.summary ?? {}))?.id,
    'newest-proven',
  ];
}

/** If the newest snapshot is an imported file, or comes from a corrupt or cut-off member, `latest` restores an earlier one. */
function findBaseOfLatest(
  listed: readonly HistorySnapshot[],
  latestId: string | undefined,
): string | undefined {
  const backups = listed
    .filter(isUsable)
    .flatMap(({ summary }) => (summary?.source === 'cluster' ? summary : []));
  const newest = backups.find(({ id }) => id === latestId) ?? backups.at(-1);
  if (newest === undefined || newest.proof === 'proven') return newest?.id;
  const { clusterId, timeline } = newest.etcd;
  return backups
    .filter(
      (each) => each.etcd.clusterId === clusterId && each.etcd.timeline === timeline && !isContradicted(each),
    )
    .sort((a, b) => a.revision - b.revision)
    .at(-1)?.id;
}

/** Lists the snapshots that the rules and the lifetimes of requested backups keep at a time. */
function* listPromisedAt(
  time: Date,
  snapshots: readonly HistorySnapshot[],
  policy: RetentionPolicy,
  { stored }: Decisions,
): Generator<readonly [string, KeepReason]> {
  const { retention, labels, maxKeepForMs = DEFAULT_MAX_KEEP_FOR_MS } = policy;
  const counted = snapshots.filter(
    (each) =>
      each.hasRetiredKey !== true &&
      !(each.isUnreadable === true && each.state === 'listed') &&
      !isDatedAfter(each, time) &&
      !isDatedAfter(each, each.arrived) &&
      hasLabels(each, labels),
  );
  const schedule = {
    getIntervalMs: createIntervalLookup(stored, policy),
    isOwnerSigned: stored.signer === 'owner',
  };
  for (const [id, rules] of retention === undefined
    ? []
    : chooseSnapshotsToKeep(counted, retention, schedule))
    for (const rule of rules) yield [id, rule];
  for (const snapshot of counted) {
    const keepForMs = snapshot.summary?.keepForMs;
    if (keepForMs !== undefined && +snapshot.time + Math.min(keepForMs, maxKeepForMs) > +time)
      yield [snapshot.id, 'requested'];
  }
}

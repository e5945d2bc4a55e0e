/*
 * The one rule of retention. Prune deletes what it does not return, lock extension locks what it returns, replication
 * copies that, and a preview is the difference between two calls. See docs/decisions/0066-one-retention-rule.md.
 *
 * Invariants:
 * - The function is pure.
 * - A `forgotten` marker does not make a snapshot unneeded. Only the state `released` does.
 * - An incident only adds to the result.
 */
import { listRestoreRanges, type RestoreRange } from '@etcd-kloset/catalog';
import {
  DEFAULT_MAX_KEEP_FOR_MS,
  isBackdatedId,
  isExtraBaseSnapshot,
  MASS_DELETION_LOOKBACK_MS,
  type NeededChangeLog,
  parseIdTime,
  selectSnapshotsForHostFiles,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { createIntervalLookup } from './applied-policy.ts';
import { findWindowNeeds } from './base-snapshots.ts';
import { chooseSnapshotsToKeep, isVerified, type RuleName } from './choose-snapshots-to-keep.ts';
import {
  type Decisions,
  hasLabels,
  type History,
  type HistorySnapshot,
  isDatedAfter,
  type RetentionPolicy,
} from './history.ts';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';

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
  | 'unreadable';

export interface Needed {
  readonly snapshots: ReadonlyMap<string, readonly KeepReason[]>;
  readonly changeLog: NeededChangeLog;
  /** The promised restore points: the revisions that a restore reaches with the needed snapshots and segments. */
  readonly listRestorePoints: () => RestoreRange[];
  /** From when every stored write can be restored, including holds. */
  readonly windowStartMs: number;
  readonly incidents: readonly Incident[];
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
  const snapshots = new Map<string, KeepReason[]>();
  const keep = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined) snapshots.set(id, [...new Set([...(snapshots.get(id) ?? []), reason])]);
  };
  const keepUnlessKept = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined && !snapshots.has(id)) keep(id, reason);
  };
  const unreleased = history.snapshots.filter(({ state }) => state !== 'released');
  const listed = unreleased.filter(({ state }) => state === 'listed');
  const incidents = findIncidents(history, decisions, policy.massDeletion);

  for (const [id, reason] of listAlwaysKept(history)) keep(id, reason);
  for (const snapshot of listed) {
    const { id } = snapshot;
    if (snapshot.hasRetiredKey === true) keep(id, 'ended-keys');
    if (snapshot.isUnreadable === true) keep(id, 'unreadable');
    if (isDatedAfter(snapshot, now)) keep(id, 'future');
    if (decisions.pins.get(id)?.some(({ untilMs }) => untilMs > +now) === true) keep(id, 'pinned');
    if (decisions.awaitedIds.has(id)) keep(id, 'not-copied');
  }
  for (const [id, reason] of listPromisedAt(now, unreleased, policy, decisions)) keep(id, reason);
  for (const { id } of listed.filter(
    (each) => policy.retention === undefined || !hasLabels(each, policy.labels),
  ))
    keepUnlessKept(id, 'policy');
  const isPolicyInDoubt = decisions.stored.rejected.length > 0;
  if (isPolicyInDoubt) for (const { id } of unreleased) keepUnlessKept(id, 'policy');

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
  for (const { id } of selectSnapshotsForHostFiles(complete.flatMap(({ summary }) => summary ?? [])))
    keepUnlessKept(id, 'host-files');
  const intactId = complete.findLast((each) => isVerified(each) && !history.damagedIds.has(each.id))?.id;
  keepUnlessKept(intactId, 'newest-proven');

  const windowStartMs = isPolicyInDoubt ? -Infinity : findWindowStart(history, policy, incidents, now);
  const keptIds = new Set(snapshots.keys());
  const window = findWindowNeeds(
    history,
    { startMs: windowStartMs, isHeld: incidents.length > 0 },
    (id) => keptIds.has(id),
    minReplayLimitBytes,
  );
  for (const id of window.baseIds) keep(id, 'followed');
  const sinceMs = windowStartMs === Infinity ? Infinity : window.sinceMs;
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
      sinceMs,
      arrivedSinceMs: windowStartMs,
      orphanedBeforeMs: oldestMs === Infinity ? -Infinity : oldestMs - DAY_MS,
    },
    listRestorePoints: () =>
      (history.timelines ?? []).flatMap((timeline) =>
        listRestoreRanges({
          ...timeline,
          snapshots: timeline.snapshots.filter(({ id }) => snapshots.has(id)),
          segments: timeline.segments.filter(({ id }) => +parseIdTime(id) >= sinceMs),
        }),
      ),
    windowStartMs,
    incidents,
    trustedIds: new Set([...window.trustedIds, ...(intactId === undefined ? [] : [intactId])]),
  };
}

function isUsable({ isIncomplete, isUnreadable, hasRetiredKey }: HistorySnapshot): boolean {
  return isIncomplete !== true && isUnreadable !== true && hasRetiredKey !== true;
}

/** Lists the snapshots that nobody can forget: the newest, which the next backup builds on, and the newest verified one. */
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
  const isProven = (each: HistorySnapshot): boolean => isUsable(each) && isVerified(each);
  yield [(listed.findLast(isProven) ?? snapshots.findLast(isProven))?.id, 'newest-proven'];
  // `status` judges the schedule by the newest verified snapshot that the follower did not take.
  yield [
    listed.findLast((each) => isProven(each) && !isExtraBaseSnapshot(each.summary ?? {}))?.id,
    'newest-proven',
  ];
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

/**
 * An incident keeps the window that the cluster had at its time. The hold of a mass deletion also covers the minutes that
 * the detection reads, so that the next run finds the same deletion. A window of zero asks to delete the whole change log.
 */
function findWindowStart(
  { massDeletionTimes }: History,
  { recoveryWindowMs, massDeletion }: RetentionPolicy,
  incidents: readonly Incident[],
  now: Date,
): number {
  const heldSinceMs = incidents.map(({ time }) => Math.min(+time, +now) - recoveryWindowMs - 1);
  if (recoveryWindowMs === 0) return Math.min(...heldSinceMs);
  const deletionsMs = massDeletionTimes
    .filter((time) => +now - +time <= massDeletion.hold + MASS_DELETION_LOOKBACK_MS)
    .map((time) => +time - MASS_DELETION_LOOKBACK_MS);
  return Math.min(+now - recoveryWindowMs, ...heldSinceMs, ...deletionsMs);
}

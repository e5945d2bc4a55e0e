/* Explains why a time cannot be restored. Each refusal names the cause that the store shows, and the nearest restore point. */
import { offerPoint } from '@etcd-kloset/errors';
import {
  recordsEtcdHistory,
  listSegmentObjects,
  ignoreObjectError,
  getLastRevision,
  getObservationTimeMs,
  type SnapshotSummary,
  type StoredHistory,
} from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { formatDuration } from '@etcd-kloset/timing';
import { listChangeLogDamage } from './change-log-damage.ts';
import { findCurrentTimeline } from './current-timeline.ts';
import { type NamedSnapshot, type Resolved } from './resolve-restore-point.ts';
import { type LastKnownState } from './resolve-time.ts';
import { chooseBaseSnapshot, listIntactRanges } from './restore-ranges.ts';

interface UnresolvedTime {
  readonly namedSnapshot: NamedSnapshot;
  readonly time: Date;
  readonly history: StoredHistory;
  readonly damagedIds: ReadonlySet<string>;
  readonly lastKnownState: LastKnownState | undefined;
  /** The first snapshot after the requested time. */
  readonly snapshotAfterTime: SnapshotSummary | undefined;
  /** Set if all Kubernetes lease renewals in the snapshot `snapshotAfterTime` are later than the requested time. */
  readonly oldestRenewal: Date | undefined;
}

/** A restore point that has every write up to a requested time, and possibly later ones. */
export interface PointAfterTime {
  readonly snapshot: string;
  readonly revision: number;
}

/** A snapshot from after a data loss, of another cluster or of a corrupt member is not offered. */
export function toPointAfterTime(snapshot: SnapshotSummary | undefined): PointAfterTime | undefined {
  if (snapshot === undefined || snapshot.lastUnambiguousId !== undefined || snapshot.proof === 'mismatch')
    return undefined;
  return { snapshot: snapshot.id, revision: getLastRevision(snapshot) };
}

/** Refuses a time whose best answer may be too old, and offers the restore points on both sides of it. */
export function buildUncertainTimeError(
  time: Date,
  { snapshot, at }: Resolved,
  { cause, later }: { readonly cause: string; readonly later: PointAfterTime | undefined },
  known: Pick<UnresolvedTime, 'damagedIds' | 'lastKnownState'>,
): SnapshotOperationError {
  const { revision, uncertaintyMs = 0 } = at!;
  const intact = known.lastKnownState && findLastRestorableRevision(known.lastKnownState, known.damagedIds);
  const isDamaged =
    known.damagedIds.has(snapshot) ||
    (known.lastKnownState?.state.revision === revision && intact?.revision !== revision);
  const earlier = isDamaged
    ? intact && { snapshot: intact.base.id, revision: intact.revision }
    : { snapshot, revision };
  const earlierAdvice = isDamaged
    ? describeNearestRestorePoint(known)
    : `Revision ${revision} of snapshot ${snapshot} has no later write, but can be up to ${formatDuration(uncertaintyMs)} older.`;
  return new SnapshotOperationError(
    'moment.doubtful',
    `the state at ${time.toISOString()} is not known: ${cause}`,
    {
      advice: `${earlierAdvice} ${describePointAfterTime(later)}`.trim(),
      context: {
        snapshot,
        time: time.toISOString(),
        ...(earlier === undefined ? later && offerPoint(later) : offerPoint(earlier, later)),
      },
    },
  );
}

function describePointAfterTime(point: PointAfterTime | undefined): string {
  return point === undefined
    ? ''
    : `Revision ${point.revision} of snapshot ${point.snapshot} can have later writes.`;
}

export async function buildUnrestorableTimeError(
  unresolved: UnresolvedTime,
): Promise<SnapshotOperationError> {
  const { namedSnapshot, time, history, snapshotAfterTime, oldestRenewal } = unresolved;
  const { cluster, summary, isLatest } = namedSnapshot;
  const requestedTime = time.toISOString();
  const { lastKnownState, damagedIds } = unresolved;
  const earlier = lastKnownState && findLastRestorableRevision(lastKnownState, damagedIds);
  const later = earlier && toPointAfterTime(snapshotAfterTime);
  const oldestSnapshot = findOldestSnapshotIfAfterTime(unresolved);
  const offered =
    earlier === undefined
      ? oldestSnapshot && { snapshot: oldestSnapshot.id }
      : { snapshot: earlier.base.id, revision: earlier.revision };
  const errorContext = {
    snapshot: (snapshotAfterTime ?? summary).id,
    time: requestedTime,
    ...(offered && offerPoint(offered, later)),
  };
  const nearestPointAdvice =
    `${describeNearestRestorePoint(unresolved)} ${describePointAfterTime(later)}`.trim();
  const buildRefusalError = (
    code: SnapshotOperationError['code'],
    message: string,
    advice: string,
    extraContext = {},
  ): SnapshotOperationError =>
    new SnapshotOperationError(code, message, {
      advice: `${nearestPointAdvice} ${advice}`.trim(),
      context: { ...errorContext, ...extraContext },
    });

  const damageMessage = describeChangeLogDamageAtTime(unresolved);
  if (damageMessage !== undefined)
    return buildRefusalError(
      'moment.ahead',
      `${requestedTime} cannot be restored: ${damageMessage}`,
      '`etcd-kloset check` shows how to repair the change log.',
    );
  const misdatedSnapshot = history.timelines
    .flatMap(({ snapshots }) => snapshots)
    .findLast((each) => getObservationTimeMs(each) <= +time && +time < Date.parse(each.time));
  if (misdatedSnapshot !== undefined)
    return buildRefusalError(
      'moment.no-times',
      `${requestedTime} cannot be restored, because the clocks disagreed: snapshot ${misdatedSnapshot.id} was taken at ${new Date(getObservationTimeMs(misdatedSnapshot)).toISOString()} by the store's clock, but at ${misdatedSnapshot.time} by its host's clock`,
      `If the store's clock was right, name snapshot ${misdatedSnapshot.id} without a time.`,
    );
  const oldestSnapshotAdvice =
    oldestSnapshot &&
    `The oldest snapshot is ${oldestSnapshot.id} of ${oldestSnapshot.time}: name it instead, without a time.`;
  if (oldestRenewal !== undefined) {
    const oldestRenewalTimeText = oldestRenewal.toISOString();
    const advice =
      nearestPointAdvice === ''
        ? `Run \`etcd-kloset restore-points --at ${requestedTime}\` to see what exists for ${summary.cluster}.`
        : '';
    return buildRefusalError(
      'moment.compacted',
      `snapshot ${snapshotAfterTime!.id} holds nothing that old: etcd had compacted everything before ${oldestRenewalTimeText}`,
      `${oldestSnapshotAdvice ?? ''} ${advice}`.trim(),
      { from: oldestRenewalTimeText },
    );
  }
  if (oldestSnapshotAdvice !== undefined)
    return buildRefusalError(
      'moment.no-times',
      `${requestedTime} is before the oldest restore point of ${summary.cluster} with a known time`,
      `${oldestSnapshotAdvice} If it holds earlier revisions, select one with --revision N: \`etcd-kloset get KEY --all-versions\` lists those of a key.`,
    );
  if (snapshotAfterTime !== undefined) {
    const hasChangeLog =
      history.segments.length > 0 ||
      ((await ignoreObjectError(listSegmentObjects(cluster))) ?? []).length > 0;
    const cause = hasChangeLog
      ? 'The follower was not running then, or that part of the change log has expired.'
      : 'The store has no change log: continuous backup was off, or its change log has expired. Other times come only from the Lease objects of Kubernetes.';
    const message = `the change log does not cover that time, and snapshot ${snapshotAfterTime.id} holds no write times`;
    return buildRefusalError(
      'moment.no-times',
      message,
      `${cause} Use --revision N: \`etcd-kloset get KEY --all-versions\` lists the revisions of a key.`,
    );
  }
  const advice =
    'If the cluster still runs, `etcd-kloset backup` stores every revision that etcd has not compacted yet.';
  if (!isLatest)
    return buildRefusalError(
      'moment.ahead',
      `snapshot ${summary.id} was taken before that time, at ${summary.time}, and the change log does not cover the time`,
      advice,
    );
  const hasLaterChanges = history.segments.some(
    (each) => recordsEtcdHistory(each) && each.receivedMs > +time,
  );
  return hasLaterChanges
    ? buildRefusalError(
        'moment.ahead',
        `${requestedTime} cannot be restored: later changes are stored, but no snapshot leads to them`,
        advice,
      )
    : buildRefusalError('moment.none', `no snapshot or change was stored since ${requestedTime}`, advice);
}

/** Returns the oldest intact snapshot, if the store has nothing from before the requested time. */
function findOldestSnapshotIfAfterTime({
  history,
  time,
  lastKnownState,
  damagedIds,
}: UnresolvedTime): SnapshotSummary | undefined {
  const snapshots = history.timelines
    .flatMap((timeline) => timeline.snapshots)
    .toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time));
  const isBeforeAll =
    lastKnownState === undefined && snapshots.every((each) => Date.parse(each.time) > +time);
  return isBeforeAll ? snapshots.find(({ id }) => !damagedIds.has(id)) : undefined;
}

function describeChangeLogDamageAtTime({
  history,
  lastKnownState,
  damagedIds,
}: UnresolvedTime): string | undefined {
  if (lastKnownState === undefined) return undefined;
  const { timeline, state } = lastKnownState;
  const reachedRevision = findLastRestorableRevision(lastKnownState, damagedIds)?.revision ?? 0;
  return listChangeLogDamage(
    history,
    timeline,
    timeline === findCurrentTimeline(history.timelines),
    damagedIds,
  ).find(({ after }) => reachedRevision <= after && after <= state.revision)?.message;
}

function findLastRestorableRevision({ timeline, state }: LastKnownState, damagedIds: ReadonlySet<string>) {
  const range = listIntactRanges(timeline, damagedIds).findLast(({ from }) => from <= state.revision);
  const revision = Math.min(state.revision, range?.to ?? 0);
  const base = range && chooseBaseSnapshot([range], revision);
  return base && { base, revision };
}

/** Names the last state that is known to be from before the requested time. */
function describeNearestRestorePoint({
  lastKnownState,
  damagedIds,
}: Pick<UnresolvedTime, 'damagedIds' | 'lastKnownState'>): string {
  const nearestPoint = lastKnownState && findLastRestorableRevision(lastKnownState, damagedIds);
  if (nearestPoint === undefined) return '';
  const { base, revision } = nearestPoint;
  if (revision === Math.max(1, base.revision))
    return `The last snapshot before that time is ${base.id} of ${base.time}, with revision ${revision}: name it instead, without a time.`;
  const writeTimeSuffix =
    revision === lastKnownState!.state.revision
      ? `, written ${lastKnownState!.state.written.toISOString()}`
      : '';
  return (
    `The last restore point that is known to precede that time is revision ${revision}${writeTimeSuffix}. Later writes up to the requested time may be missing. ` +
    `Snapshot ${base.id} with --revision ${revision} restores that state.`
  );
}

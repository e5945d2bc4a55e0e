/* Selects the part of a change log that a copy transfers. */
import { isBackdatedId, type ListedSegment, parseIdTime, SKEW_MS } from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { findChangeLogStartByIds } from '@etcd-kloset/retention';

type DatedSegment = Pick<ListedSegment, 'id' | 'modified'>;

/**
 * Until the target has a segment of this age, each copy transfers the source's whole change log. This lets a retry complete a first
 * copy that was interrupted.
 */
const FIRST_COPY_MS = 86_400_000;
/** A longer period without segments in the target was pruned there, or had no follower. */
const MAX_PAUSE_MS = 86_400_000;

/**
 * Returns the time at which a copy of the change log starts. Earlier segments are useless in the target, because it has no snapshot to
 * replay them on.
 *
 * @param snapshots the snapshot ids in the target
 * @returns the earliest time of a segment id, or undefined if there is no snapshot
 */
export function findChangeLogCopyStart(snapshots: readonly string[]): number | undefined {
  const [oldestTime] = listSnapshotTimes(snapshots);
  return oldestTime && +oldestTime - SKEW_MS;
}

/**
 * Returns a predicate for the segments that the target should have. Ids do not show which snapshot is a usable base, so a new target
 * gets all that the source has kept. Later copies go back to the start of the target's unbroken change log, and at least cover the
 * recovery window. They do not repeat what the target has pruned.
 *
 * @param snapshots the snapshot ids in the target
 */
export async function createCopyFilter(
  target: Storage,
  snapshots: readonly string[],
  inTarget: readonly DatedSegment[],
  recoveryWindowMs?: number,
): Promise<(segment: DatedSegment) => boolean> {
  const nowMs = +(await target.now());
  if (inTarget.every(({ modified }) => nowMs - +modified < FIRST_COPY_MS)) return () => true;
  const retentionStartMs = findChangeLogStartByIds(snapshots, new Date(nowMs), recoveryWindowMs);
  // During a hold, the target keeps an old part of its change log, and prunes what follows it.
  const timesMs = inTarget.map(({ id }) => +parseIdTime(id)).sort((a, b) => a - b);
  const oldestMs = timesMs.findLast(
    (timeMs, index) => timeMs - (timesMs[index - 1] ?? -Infinity) > MAX_PAUSE_MS,
  )!;
  return ({ id, modified }) => +parseIdTime(id) >= oldestMs || +modified > retentionStartMs;
}

function listSnapshotTimes(snapshots: readonly string[]): Date[] {
  return snapshots
    .filter((id) => !isBackdatedId(id))
    .sort()
    .map(parseIdTime);
}

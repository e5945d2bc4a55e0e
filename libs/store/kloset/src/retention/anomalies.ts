import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { type RoutineDeletions } from '../change-log/routine-deletions.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { findKeyLosses } from './key-losses.ts';
import {
  type Candidate,
  wasStoredSoonAfterTaken,
  type BackupSchedule,
  findSnapshotsCloserThanScheduled,
} from './choose-snapshots-to-keep.ts';

/** An anomaly that stops retention for a cluster until an operator has reviewed it. */
export interface RetentionAnomaly {
  readonly code: 'retention.collapse' | 'retention.too-many' | 'retention.wrong-time';
  readonly message: string;
  /** The snapshot that shows the anomaly. */
  readonly snapshot: string;
}

export interface SummarizedCandidate extends Candidate {
  readonly summary: SnapshotSummary;
}

/** The tolerated skew between a writer's clock and the store's clock. */
const MAX_SKEW_MS = 10 * 60_000;
/** The tolerated number of manual backups between scheduled ones. */
const MANUAL_BACKUPS = 5;

/**
 * Looks for signs of an attacker with a writer key or of an unnoticed disaster: a future timestamp, a loss of
 * more than half of the keys, or too many snapshots. In each case, the older snapshots must not expire.
 *
 * @param oldestFirst the snapshots of one cluster
 */
export function findAnomaly(
  oldestFirst: readonly SummarizedCandidate[],
  schedule: BackupSchedule,
  routineKeys?: RoutineDeletions,
): RetentionAnomaly | undefined {
  const isNotYetAccepted = ({ arrived }: Candidate): boolean =>
    schedule.accepted === undefined || arrived > schedule.accepted;
  const futureDatedSnapshot = oldestFirst.find((each) => isNotYetAccepted(each) && isDatedInFuture(each));
  if (futureDatedSnapshot !== undefined) {
    const message = `${futureDatedSnapshot.id} is dated in the future: it was stored at ${futureDatedSnapshot.arrived.toISOString()}`;
    return { code: 'retention.wrong-time', message, snapshot: futureDatedSnapshot.id };
  }
  const unacceptedIds = new Set(oldestFirst.filter(isNotYetAccepted).map(({ id }) => id));
  const summaries = oldestFirst.map(({ summary }) => summary);
  const loss = findKeyLosses(summaries, routineKeys).find(({ after }) => unacceptedIds.has(after.id));
  if (loss !== undefined) {
    const { before, after, keysBefore, keysAfter } = loss;
    const earlier = before.id === after.id ? 'the restored cluster' : `${before.id}, the one before it,`;
    const message = `${after.id} has ${keysAfter} keys; ${earlier} had ${keysBefore}`;
    return { code: 'retention.collapse', message, snapshot: after.id };
  }
  // The extra base snapshots that the follower takes follow no schedule.
  const scheduledSnapshots = oldestFirst.filter(({ summary }) => !isExtraBaseSnapshot(summary));
  return findTooManySnapshotsAnomaly(scheduledSnapshots, schedule);
}

export function isDatedInFuture({ time, arrived }: Pick<Candidate, 'time' | 'arrived'>): boolean {
  return +time - +arrived > MAX_SKEW_MS;
}

function findTooManySnapshotsAnomaly(
  oldestFirst: readonly SummarizedCandidate[],
  schedule: BackupSchedule,
): RetentionAnomaly | undefined {
  const { every: intervalMs } = schedule;
  if (intervalMs === undefined) return undefined;
  const promptlyStoredSnapshots = oldestFirst.filter(wasStoredSoonAfterTaken);
  const tooCloseIds = findSnapshotsCloserThanScheduled(promptlyStoredSnapshots, schedule);
  const [firstTooCloseSnapshot] = promptlyStoredSnapshots.filter(({ id }) => tooCloseIds.has(id));
  if (firstTooCloseSnapshot === undefined) return undefined;
  // For each run of close snapshots, compare their number with what the schedule allows in that time.
  let maxExcessCount = 0;
  let firstInRun: SummarizedCandidate | undefined;
  let countInRun = 0;
  for (const candidate of [...promptlyStoredSnapshots, undefined]) {
    if (candidate !== undefined && tooCloseIds.has(candidate.id)) {
      firstInRun ??= candidate;
      countInRun++;
      const countAllowedBySchedule = Math.floor((+candidate.time - +firstInRun.time) / intervalMs) + 1;
      maxExcessCount = Math.max(maxExcessCount, countInRun - countAllowedBySchedule);
    } else {
      firstInRun = undefined;
      countInRun = 0;
    }
  }
  const tooCloseCount = tooCloseIds.size;
  if (maxExcessCount <= MANUAL_BACKUPS && tooCloseCount <= 4 * MANUAL_BACKUPS) return undefined;
  const message = `${tooCloseCount} snapshots since ${firstTooCloseSnapshot.id} are closer together than the backup interval of ${Math.round(intervalMs / 60_000)} minutes`;
  return { code: 'retention.too-many', message, snapshot: firstTooCloseSnapshot.id };
}

/** The backup interval is estimated from this many recent backups. */
const MAX_SAMPLES = 15;
const MIN_SAMPLES = 4;

/**
 * Returns the interval by which the snapshots since the last acceptance are judged. If backups have become less frequent, the earlier
 * interval applies until retention has recorded the new one. Otherwise the older snapshots would look like a flood.
 *
 * @param policyMs the shortest interval that the stored policy has had since the last acceptance
 */
export function chooseBackupInterval(
  oldestFirst: readonly SummarizedCandidate[],
  scheduledMs: number | undefined,
  accepted: Pick<BackupSchedule, 'every'> | undefined,
  policyMs: number | undefined,
): number | undefined {
  const known = [scheduledMs, accepted?.every].filter((each) => each !== undefined);
  const intervalsMs =
    known.length > 0
      ? known
      : [oldestFirst.slice(0, MAX_SAMPLES), oldestFirst].flatMap(
          (each) => estimateBackupInterval(each) ?? [],
        );
  return intervalsMs.length === 0 ? undefined : Math.min(...intervalsMs, policyMs ?? Infinity);
}

/**
 * Returns the median interval of recent backups in milliseconds. It uses the timestamp in each snapshot's
 * parent id, which works even if the parent has been forgotten. Extra base snapshots are skipped.
 *
 * @param oldestFirst the snapshots of one cluster
 * @returns undefined if there are too few backups
 */
export function estimateBackupInterval(oldestFirst: readonly SummarizedCandidate[]): number | undefined {
  /** Maps each extra base snapshot to its nearest ancestor that is not an extra base snapshot. */
  const regularAncestorByExtraBase = new Map<string, string | undefined>();
  const skipExtraBases = (id: string | undefined): string | undefined =>
    id !== undefined && regularAncestorByExtraBase.has(id) ? regularAncestorByExtraBase.get(id) : id;
  for (const { id, summary } of oldestFirst)
    if (isExtraBaseSnapshot(summary)) regularAncestorByExtraBase.set(id, skipExtraBases(summary.parent));
  const intervalsMs = oldestFirst
    .filter(
      (each) =>
        wasStoredSoonAfterTaken(each) &&
        each.summary.source === 'cluster' &&
        !regularAncestorByExtraBase.has(each.id),
    )
    .flatMap(({ time, summary }) => {
      const parentId = skipExtraBases(summary.parent);
      return parentId === undefined ? [] : [+time - +parseIdTime(parentId)];
    })
    .filter((distance) => distance > 0)
    .slice(-MAX_SAMPLES);
  if (intervalsMs.length < MIN_SAMPLES) return undefined;
  return intervalsMs.sort((a, b) => a - b)[Math.floor(intervalsMs.length / 2)];
}

import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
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
/** A cluster with fewer keys than this is not checked for key loss, because losing half of so few keys is not unusual. */
const MIN_KEYS = 100;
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
): RetentionAnomaly | undefined {
  const isNotYetAccepted = ({ arrived }: Candidate): boolean =>
    schedule.accepted === undefined || arrived > schedule.accepted;
  const futureDatedSnapshot = oldestFirst.find(
    (each) => isNotYetAccepted(each) && +each.time - +each.arrived > MAX_SKEW_MS,
  );
  if (futureDatedSnapshot !== undefined) {
    const message = `${futureDatedSnapshot.id} is dated in the future: it was stored at ${futureDatedSnapshot.arrived.toISOString()}`;
    return { code: 'retention.wrong-time', message, snapshot: futureDatedSnapshot.id };
  }
  // Also check without the extra base snapshots that the follower takes. They follow no schedule, and could hide one
  // large loss of keys by splitting it into small steps.
  const scheduledSnapshots = oldestFirst.filter(({ summary }) => !isExtraBaseSnapshot(summary));
  return (
    findKeyCountDrop(oldestFirst, isNotYetAccepted) ??
    findKeyCountDrop(scheduledSnapshots, isNotYetAccepted) ??
    findTooManySnapshotsAnomaly(scheduledSnapshots, schedule)
  );
}

function findKeyCountDrop(
  oldestFirst: readonly SummarizedCandidate[],
  isNew: (each: Candidate) => boolean,
): RetentionAnomaly | undefined {
  const summariesById = new Map(oldestFirst.map((each) => [each.id, each.summary]));
  let previousSnapshot: SnapshotSummary | undefined;
  for (const candidate of oldestFirst) {
    const { summary } = candidate;
    if (summary.source === 'file' || summary.encoding === 'opaque') continue;
    const parent =
      (summary.parent === undefined ? undefined : summariesById.get(summary.parent)) ?? previousSnapshot;
    previousSnapshot = summary;
    if (!isNew(candidate) || parent === undefined || parent.encoding === 'opaque') continue;
    const [parentKeyCount, currentKeyCount] = getComparableKeyOrRowCounts(parent, summary);
    if (!hasLostOverHalfOfKeys(parentKeyCount, currentKeyCount) || isExplainedByCompaction(parent, summary))
      continue;
    const message = `${summary.id} has ${currentKeyCount} keys; ${parent.id}, the one before it, had ${parentKeyCount}`;
    return { code: 'retention.collapse', message, snapshot: summary.id };
  }
  return undefined;
}

function hasLostOverHalfOfKeys(previousCount: number, currentKeyCount: number): boolean {
  return previousCount >= MIN_KEYS && currentKeyCount * 2 < previousCount;
}

/**
 * Whether a compaction explains a drop in the count of Kubernetes keys. The count includes old versions of keys, which
 * a compaction or a recovery removes. Each revision adds about one row, so the count minus the uncompacted revisions
 * estimates the objects that existed at the last compaction.
 */
function isExplainedByCompaction(parent: SnapshotSummary, summary: SnapshotSummary): boolean {
  const [parentKeyCount = 0, currentKeyCount = 0] = [parent.kubernetes?.keys, summary.kubernetes?.keys];
  if (currentKeyCount < MIN_KEYS || parentKeyCount === 0 || summary.compactRevision <= parent.compactRevision)
    return false;
  const compactedRevisionCount = Math.min(parent.revision, summary.compactRevision) - parent.compactRevision;
  return !hasLostOverHalfOfKeys(
    parentKeyCount - compactedRevisionCount,
    currentKeyCount - (summary.revision - summary.compactRevision),
  );
}

/**
 * Compares Kubernetes key counts if the parent has one. Otherwise compares row counts, less the rows that a
 * compaction may have removed.
 */
function getComparableKeyOrRowCounts(
  parent: SnapshotSummary,
  summary: SnapshotSummary,
): [had: number, has: number] {
  if (parent.kubernetes !== undefined) return [parent.kubernetes.keys, summary.kubernetes?.keys ?? 0];
  const compactedRevisionCount = Math.max(0, summary.compactRevision - parent.compactRevision);
  return [parent.rows.total - compactedRevisionCount, summary.rows.total];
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

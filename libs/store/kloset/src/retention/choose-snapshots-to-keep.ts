import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import {
  subtractDuration,
  PERIODS,
  type RetentionRules,
  createPeriodClassifier,
  type PeriodKeys,
} from '../policy/retention-rules.ts';

/** The properties of a snapshot that retention uses. */
export interface Candidate {
  readonly id: string;
  /** When the snapshot was taken, according to its writer. */
  readonly time: Date;
  /** When the snapshot's record was written, by the store's clock. A writer cannot forge this time. */
  readonly arrived: Date;
  /**
   * The rank within an hour, day or other period: 2 if verified, 1 if not or if it was taken after a loss of
   * data, and 0 if it is incomplete or damaged.
   */
  readonly retentionRank: 0 | 1 | 2;
}

/**
 * Ranks a complete snapshot for retention: 2 if it is verified and was not taken after a loss of data, and otherwise 1.
 * An etcd that has lost its data passes verification, but its snapshot must not displace one that has the data.
 */
export function rankCompleteSnapshot({
  proof,
  lastUnambiguousId,
}: Pick<SnapshotSummary, 'proof' | 'lastUnambiguousId'>): 1 | 2 {
  return proof === 'proven' && lastUnambiguousId === undefined ? 2 : 1;
}

/** Why a snapshot is kept. */
export type KeepReason =
  | 'last'
  | 'within'
  | (typeof PERIODS)[number]
  /** The snapshot is closer to another snapshot than the schedule explains, so either of them may be forged. */
  | 'close-together'
  | 'newest'
  | 'newest-proven'
  | 'pinned'
  | 'not-copied'
  /** The snapshot is a base snapshot of the change log. */
  | 'followed'
  /** The snapshot has the newest copy of the host files, and no other reason keeps it. */
  | 'host-files'
  /** The snapshot was written with retired keys and needs an operator's review. */
  | 'ended-keys'
  /** The owner's policy keeps the snapshot, or a violation of that policy is open. */
  | 'policy'
  | 'unreadable';

/** The longest normal delay between taking a snapshot and committing it: one day, plus clock skew. */
const MAX_ARRIVAL_DELAY_MS = 25 * 3_600_000;
/** Two snapshots are too close together if their distance is below this fraction of the backup interval. */
const TOO_CLOSE_FRACTION = 0.75;

export interface BackupSchedule {
  /**
   * The scheduled backup interval in milliseconds. If it is unknown, no snapshots count as too close
   * together.
   */
  readonly every?: number | undefined;
  /** The snapshots that arrived up to this time, by the store's clock, have been accepted as genuine. */
  readonly accepted?: Date | undefined;
}

/**
 * Applies the retention rules, and returns the ids of the snapshots to keep with the reasons.
 *
 * An attacker with a stolen writer key can add snapshots, but must not be able to push real ones out.
 * Therefore:
 * - Snapshots that are closer together than the schedule explains are kept, but do not count towards a rule's
 *   limit.
 * - Snapshots that arrived long after they were taken, such as copies and imports, follow the same rules but
 *   never displace a snapshot that arrived on time.
 * - Such late snapshots are grouped into batches by arrival time. One can be displaced only by a snapshot of
 *   the same or an earlier batch, by one that arrived on time, or by one that was taken after its batch had
 *   arrived.
 */
export function chooseSnapshotsToKeep(
  candidates: readonly Candidate[],
  rules: RetentionRules,
  schedule: BackupSchedule = {},
): Map<string, KeepReason[]> {
  const keepReasonsById = new Map<string, KeepReason[]>();
  const oldestFirst = candidates.toSorted((a, b) => +a.time - +b.time || (a.id < b.id ? -1 : 1));
  const arrivalBatchById = assignArrivalBatches(oldestFirst);
  const getPeriodKeys = createPeriodClassifier(rules.timeZone);
  const batchedCandidates = oldestFirst.map((each): BatchedCandidate => ({
    ...each,
    batch: arrivalBatchById.get(each.id)!,
    slots: getPeriodKeys(each.time),
  }));
  const tooCloseIds = findSnapshotsCloserThanScheduled(oldestFirst.filter(wasStoredSoonAfterTaken), schedule);
  for (const [batchNumber, batchSnapshots] of Map.groupBy(batchedCandidates, (each) => each.batch)) {
    const lastArrivalMs = Math.max(...batchSnapshots.map(({ arrived }) => +arrived));
    const competingSnapshots =
      batchNumber === ON_TIME_BATCH
        ? batchSnapshots
        : batchedCandidates.filter((each) => each.batch <= batchNumber || +each.time > lastArrivalMs);
    markSnapshotsKeptByRules(competingSnapshots, tooCloseIds, rules, (each, reason) => {
      if (each.batch !== batchNumber) return;
      const reasons = keepReasonsById.get(each.id) ?? [];
      if (!reasons.includes(reason)) reasons.push(reason);
      keepReasonsById.set(each.id, reasons);
    });
  }
  return keepReasonsById;
}

interface BatchedCandidate extends Candidate {
  readonly batch: number;
  readonly slots: PeriodKeys;
}

const ON_TIME_BATCH = 0;

/**
 * Assigns a batch number to each snapshot: 0 if it arrived on time, and otherwise one ascending number per
 * import or copy.
 */
function assignArrivalBatches(candidates: readonly Candidate[]): ReadonlyMap<string, number> {
  const batchNumberById = new Map<string, number>();
  let batchNumber = ON_TIME_BATCH + 1;
  let previousArrival: Date | undefined;
  for (const candidate of candidates.toSorted((a, b) => +a.arrived - +b.arrived)) {
    if (wasStoredSoonAfterTaken(candidate)) {
      batchNumberById.set(candidate.id, ON_TIME_BATCH);
      continue;
    }
    if (previousArrival !== undefined && +candidate.arrived - +previousArrival > MAX_ARRIVAL_DELAY_MS)
      batchNumber++;
    batchNumberById.set(candidate.id, batchNumber);
    previousArrival = candidate.arrived;
  }
  return batchNumberById;
}

export function wasStoredSoonAfterTaken({ time, arrived }: Pick<Candidate, 'time' | 'arrived'>): boolean {
  return +arrived - +time <= MAX_ARRIVAL_DELAY_MS;
}

/** Returns the ids of the snapshots that are closer to a neighbor than the schedule explains. */
export function findSnapshotsCloserThanScheduled(
  oldestFirst: readonly Pick<Candidate, 'id' | 'time' | 'arrived'>[],
  { every: intervalMs, accepted: acceptedUntil }: BackupSchedule,
): ReadonlySet<string> {
  const tooCloseIds = new Set<string>();
  if (intervalMs === undefined) return tooCloseIds;
  for (let index = 1; index < oldestFirst.length; index++) {
    const [earlierSnapshot, laterSnapshot] = [oldestFirst[index - 1]!, oldestFirst[index]!];
    if (
      acceptedUntil !== undefined &&
      earlierSnapshot.arrived <= acceptedUntil &&
      laterSnapshot.arrived <= acceptedUntil
    )
      continue;
    if (+laterSnapshot.time - +earlierSnapshot.time >= intervalMs * TOO_CLOSE_FRACTION) continue;
    tooCloseIds.add(earlierSnapshot.id);
    tooCloseIds.add(laterSnapshot.id);
  }
  return tooCloseIds;
}

type Keep = (each: BatchedCandidate, reason: KeepReason) => void;

function markSnapshotsKeptByRules(
  oldestFirst: readonly BatchedCandidate[],
  tooCloseIds: ReadonlySet<string>,
  rules: RetentionRules,
  markKept: Keep,
): void {
  const [oldestSnapshot, newestSnapshot] = [oldestFirst[0]!, oldestFirst.at(-1)!];
  if (rules.within !== undefined) {
    const windowStart = subtractDuration(rules.within, newestSnapshot.time);
    for (const candidate of oldestFirst) if (candidate.time > windowStart) markKept(candidate, 'within');
  }
  const newestFirst = oldestFirst.toReversed();
  const keepOptions = { isClose: tooCloseIds, keep: markKept, oldest: oldestSnapshot };
  keepBestOfGroups(
    newestFirst.map((each) => [each]),
    rules.last,
    'last',
    keepOptions,
  );
  for (const period of PERIODS) {
    if ((rules[period] ?? 0) === 0) continue;
    const snapshotsPerPeriod = [
      ...Map.groupBy(newestFirst, ({ slots: periodKeys }) => periodKeys[period]).values(),
    ];
    keepBestOfGroups(
      snapshotsPerPeriod.map((group) => group.toSorted(compareByPrecedence)),
      rules[period],
      period,
      keepOptions,
    );
  }
}

/**
 * Sorts the preferred snapshot of a period first: complete before incomplete, then the earlier batch, then
 * verified.
 */
function compareByPrecedence(a: BatchedCandidate, b: BatchedCandidate): number {
  return (
    Number(a.retentionRank === 0) - Number(b.retentionRank === 0) ||
    a.batch - b.batch ||
    b.retentionRank - a.retentionRank
  );
}

/**
 * Keeps the best snapshot of each group, for up to `count` groups.
 *
 * @param groups newest group first, each sorted with its best snapshot first
 */
function keepBestOfGroups(
  groups: readonly (readonly BatchedCandidate[])[],
  count = 0,
  reason: KeepReason,
  {
    isClose: tooCloseIds,
    keep: markKept,
    oldest,
  }: { readonly isClose: ReadonlySet<string>; readonly keep: Keep; readonly oldest: BatchedCandidate },
): void {
  let remainingCount = count === -1 ? Infinity : count;
  for (const group of groups) {
    if (remainingCount === 0) return;
    const bestCandidate = group.find(({ id }) => !tooCloseIds.has(id));
    for (const candidate of group) {
      if (
        tooCloseIds.has(candidate.id) &&
        (bestCandidate === undefined || candidate.time > bestCandidate.time)
      )
        markKept(candidate, 'close-together');
    }
    // A group of only suspicious snapshots does not count, or an attacker could use up the limit.
    if (bestCandidate === undefined) continue;
    markKept(bestCandidate, reason);
    remainingCount--;
  }
  // While the rule has not reached its limit, also keep the oldest snapshot, as restic does.
  if (remainingCount > 0) markKept(oldest, reason);
}

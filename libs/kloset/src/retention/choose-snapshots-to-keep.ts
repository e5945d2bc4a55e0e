import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import {
  subtractDuration,
  PERIODS,
  type RetentionRules,
  createPeriodClassifier,
  type PeriodKeys,
} from './rules.ts';

/** The properties of a snapshot that retention uses. */
export interface Candidate {
  readonly id: string;
  /** When it was taken, according to its writer. */
  readonly time: Date;
  /** When its record was written, by the store's clock. A writer cannot forge this time. */
  readonly arrived: Date;
  /**
   * The rank within an hour, day or other period: 2 if verified, 1 if not or if it was taken after a loss of
   * data, and 0 if it is incomplete or damaged.
   */
  readonly worth: 0 | 1 | 2;
}

/** An etcd that has lost its data passes verification, but its snapshot must not displace one that has the data. */
export function rankCompleteSnapshot({
  proof,
  insteadOf,
}: Pick<SnapshotSummary, 'proof' | 'insteadOf'>): 1 | 2 {
  return proof === 'proven' && insteadOf === undefined ? 2 : 1;
}

/** Why a snapshot is kept. */
export type KeepReason =
  | 'last'
  | 'within'
  | (typeof PERIODS)[number]
  /** It is closer to another snapshot than the schedule explains, so either of them may be forged. */
  | 'close-together'
  | 'newest'
  | 'newest-proven'
  | 'pinned'
  | 'not-copied'
  /** It is a base snapshot of the change log. */
  | 'followed'
  /** It has the newest copy of the host files, and no other reason keeps it. */
  | 'host-files'
  /** It was written with retired keys and needs an operator's review. */
  | 'ended-keys'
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
  const kept = new Map<string, KeepReason[]>();
  const oldestFirst = candidates.toSorted((a, b) => +a.time - +b.time || (a.id < b.id ? -1 : 1));
  const batches = assignArrivalBatches(oldestFirst);
  const classify = createPeriodClassifier(rules.timeZone);
  const dated = oldestFirst.map((each): BatchedCandidate => ({
    ...each,
    batch: batches.get(each.id)!,
    slots: classify(each.time),
  }));
  const isClose = findSnapshotsCloserThanScheduled(oldestFirst.filter(arrivedOnTime), schedule);
  for (const [batch, members] of Map.groupBy(dated, (each) => each.batch)) {
    const batchArrival = Math.max(...members.map(({ arrived }) => +arrived));
    const competing =
      batch === ON_TIME_BATCH
        ? members
        : dated.filter((each) => each.batch <= batch || +each.time > batchArrival);
    applyRules(competing, isClose, rules, (each, reason) => {
      if (each.batch !== batch) return;
      const reasons = kept.get(each.id) ?? [];
      if (!reasons.includes(reason)) reasons.push(reason);
      kept.set(each.id, reasons);
    });
  }
  return kept;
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
  const batches = new Map<string, number>();
  let batch = ON_TIME_BATCH + 1;
  let before: Date | undefined;
  for (const each of candidates.toSorted((a, b) => +a.arrived - +b.arrived)) {
    if (arrivedOnTime(each)) {
      batches.set(each.id, ON_TIME_BATCH);
      continue;
    }
    if (before !== undefined && +each.arrived - +before > MAX_ARRIVAL_DELAY_MS) batch++;
    batches.set(each.id, batch);
    before = each.arrived;
  }
  return batches;
}

export function arrivedOnTime({ time, arrived }: Pick<Candidate, 'time' | 'arrived'>): boolean {
  return +arrived - +time <= MAX_ARRIVAL_DELAY_MS;
}

/** Returns the ids of the snapshots that are closer to a neighbor than the schedule explains. */
export function findSnapshotsCloserThanScheduled(
  oldestFirst: readonly Pick<Candidate, 'id' | 'time' | 'arrived'>[],
  { every, accepted }: BackupSchedule,
): ReadonlySet<string> {
  const close = new Set<string>();
  if (every === undefined) return close;
  for (let at = 1; at < oldestFirst.length; at++) {
    const [one, other] = [oldestFirst[at - 1]!, oldestFirst[at]!];
    if (accepted !== undefined && one.arrived <= accepted && other.arrived <= accepted) continue;
    if (+other.time - +one.time >= every * TOO_CLOSE_FRACTION) continue;
    close.add(one.id);
    close.add(other.id);
  }
  return close;
}

type Keep = (each: BatchedCandidate, reason: KeepReason) => void;

function applyRules(
  oldestFirst: readonly BatchedCandidate[],
  isClose: ReadonlySet<string>,
  rules: RetentionRules,
  keep: Keep,
): void {
  const [oldest, newest] = [oldestFirst[0]!, oldestFirst.at(-1)!];
  if (rules.within !== undefined) {
    const begin = subtractDuration(rules.within, newest.time);
    for (const each of oldestFirst) if (each.time > begin) keep(each, 'within');
  }
  const newestFirst = oldestFirst.toReversed();
  const limits = { isClose, keep, oldest };
  keepBestOfGroups(
    newestFirst.map((each) => [each]),
    rules.last,
    'last',
    limits,
  );
  for (const period of PERIODS) {
    if ((rules[period] ?? 0) === 0) continue;
    const groups = [...Map.groupBy(newestFirst, ({ slots }) => slots[period]).values()];
    keepBestOfGroups(
      groups.map((group) => group.toSorted(compareByPrecedence)),
      rules[period],
      period,
      limits,
    );
  }
}

/**
 * Sorts the preferred snapshot of a period first: complete before incomplete, then the earlier batch, then
 * verified.
 */
function compareByPrecedence(a: BatchedCandidate, b: BatchedCandidate): number {
  return Number(a.worth === 0) - Number(b.worth === 0) || a.batch - b.batch || b.worth - a.worth;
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
    isClose,
    keep,
    oldest,
  }: { readonly isClose: ReadonlySet<string>; readonly keep: Keep; readonly oldest: BatchedCandidate },
): void {
  let left = count === -1 ? Infinity : count;
  for (const group of groups) {
    if (left === 0) return;
    const best = group.find(({ id }) => !isClose.has(id));
    for (const each of group) {
      if (isClose.has(each.id) && (best === undefined || each.time > best.time)) keep(each, 'close-together');
    }
    // A group of only suspicious snapshots does not count, or an attacker could use up the limit.
    if (best === undefined) continue;
    keep(best, reason);
    left--;
  }
  // While the rule has not reached its limit, also keep the oldest snapshot, as restic does.
  if (left > 0) keep(oldest, reason);
}

/*
 * Applies the retention rules.
 *
 * Invariant: no snapshot displaces another one sooner than the next scheduled snapshots would. The rules are therefore applied
 * to several subsets, and a snapshot is kept if any of them keeps it. A wrong guess about a subset can only keep more.
 */
import {
  createPeriodClassifier,
  isExtraBaseSnapshot,
  type Period,
  type PeriodKeys,
  PERIODS,
  type RetentionRules,
  subtractDuration,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type HistorySnapshot } from './history.ts';

export type RuleName = 'last' | 'within' | Period;

export function isRuleName(reason: string): reason is RuleName {
  return ['last', 'within', ...PERIODS].includes(reason);
}

/** The longest normal delay between taking a snapshot and committing it: one day, plus clock skew. */
const MAX_DELAY_MS = 25 * HOUR_MS;
/** Snapshots that follow each other more closely than this are a burst. */
const BURST_MS = 5 * 60_000;

/**
 * A requested backup or an extra base snapshot fills a period without another snapshot, but displaces none. A backup with
 * a lifetime of zero comes from the user's own scheduler, so it is a scheduled one.
 */
function isUnscheduled({ summary }: HistorySnapshot): boolean {
  return summary !== undefined && ((summary.keepForMs ?? 0) > 0 || isExtraBaseSnapshot(summary));
}

/** An etcd that has lost its data passes verification, but its snapshot must not displace one that has the data. */
export function isVerified({ summary }: HistorySnapshot): boolean {
  return summary === undefined || (summary.proof === 'proven' && summary.lastUnambiguousId === undefined);
}

interface Schedule {
  /** Returns the time between scheduled snapshots that the policy stated at a time. */
  readonly getIntervalMs?: (time: Date) => number | undefined;
  /** A maintenance key marks snapshots as incomplete, so that must not release one that the owner's rules keep. */
  readonly isOwnerSigned?: boolean;
}

/**
 * @param snapshots oldest first
 * @returns the ids of the snapshots to keep, with the rules that keep each
 */
export function chooseSnapshotsToKeep(
  snapshots: readonly HistorySnapshot[],
  rules: RetentionRules,
  { getIntervalMs = () => undefined, isOwnerSigned = false }: Schedule = {},
): Map<string, RuleName[]> {
  const rulesById = new Map<string, RuleName[]>();
  const applyRules = createRuleEvaluator(rules);
  const keep = (matches: Iterable<RuleMatch>): void => {
    for (const [{ id }, rule] of matches)
      rulesById.set(id, [...new Set([...(rulesById.get(id) ?? []), rule])]);
  };
  const regular = snapshots.filter(
    (each) => !isUnscheduled(each) && (isOwnerSigned || each.isIncomplete !== true),
  );
  keep(applyRules(regular, (each) => Number(isVerified(each))));
  keep(
    applyRules(snapshots, (each) =>
      each.isIncomplete === true ? 0 : isUnscheduled(each) ? 1 : 2 + Number(isVerified(each)),
    ),
  );

  const lateIds = findLateArrivals(regular);
  const timely = regular.filter(
    ({ id, summary }) =>
      !lateIds.has(id) && summary?.source !== 'file' && summary?.lastUnambiguousId === undefined,
  );
  keep(applyRules(selectFirstPerInterval(timely, getIntervalMs), (each) => Number(isVerified(each))));
  keep(
    createRuleEvaluator({ last: rules.last })(
      selectLastPerHour(timely.filter(({ time }) => getIntervalMs(time) === undefined)),
      () => 0,
    ),
  );
  // A backdated snapshot must not displace those of an earlier import or copy either.
  const delayed = regular.filter(
    ({ id, time, arrived }) => lateIds.has(id) || +arrived - +time > MAX_DELAY_MS,
  );
  const delayedIds = new Set(delayed.map(({ id }) => id));
  const arrivalsMs = delayed.map(({ arrived }) => +arrived).sort((a, b) => a - b);
  for (const endMs of arrivalsMs.filter(
    (each, index) => (arrivalsMs[index + 1] ?? each) - each > MAX_DELAY_MS,
  )) {
    const competitors = regular.filter(
      ({ id, time, arrived }) => !delayedIds.has(id) || +arrived <= endMs || +time > endMs,
    );
    keep(applyRules(competitors, (each) => Number(isVerified(each))));
  }
  return rulesById;
}

/**
 * Returns the snapshots that every reading of the rules keeps, in this release and in earlier ones. No honest program
 * forgets one of them.
 */
export function chooseUndisputedSnapshots(
  snapshots: readonly HistorySnapshot[],
  rules: RetentionRules,
): HistorySnapshot[] {
  const lateIds = findLateArrivals(snapshots);
  const rank = (each: HistorySnapshot): number =>
    each.summary && isExtraBaseSnapshot(each.summary) ? 0 : 1 + Number(isVerified(each));
  return [
    ...new Set(Array.from(createRuleEvaluator(rules)(snapshots, rank), ([snapshot]) => snapshot)),
  ].filter(
    (each) =>
      !isUnscheduled(each) &&
      // Release 0.5 does not count a backup with a lifetime of zero as scheduled.
      each.summary?.keepForMs === undefined &&
      !lateIds.has(each.id) &&
      each.summary?.source !== 'file',
  );
}

/**
 * Finds the snapshots that arrived over an hour after a newer one, such as imports and backdated forgeries. Only the order
 * of arrival counts, so a store that was moved as a whole has none.
 */
export function findLateArrivals(snapshots: readonly HistorySnapshot[]): Set<string> {
  const lateIds = new Set<string>();
  let firstNewerArrivalMs = Infinity;
  for (const { id, arrived } of snapshots.toReversed()) {
    if (+arrived - firstNewerArrivalMs > HOUR_MS) lateIds.add(id);
    firstNewerArrivalMs = Math.min(firstNewerArrivalMs, +arrived);
  }
  return lateIds;
}

function selectFirstPerInterval(
  snapshots: readonly HistorySnapshot[],
  getIntervalMs: Required<Schedule>['getIntervalMs'],
): HistorySnapshot[] {
  const intervals = Map.groupBy(snapshots, ({ id, time }) => {
    const intervalMs = getIntervalMs(time);
    return intervalMs === undefined ? id : +time - (+time % intervalMs);
  });
  return Array.from(intervals.values(), (group) => group.find(isVerified) ?? group[0]!);
}

/** Without a stated interval, an hourly schedule is assumed, so that a burst cannot use up the rule `last`. */
function selectLastPerHour(snapshots: readonly HistorySnapshot[]): HistorySnapshot[] {
  const outsideBursts = snapshots.filter(
    ({ time }, index) => +(snapshots[index + 1]?.time ?? Infinity) - +time > BURST_MS,
  );
  return [...new Map(outsideBursts.map((each) => [Math.floor(+each.time / HOUR_MS), each])).values()];
}

type RuleMatch = readonly [HistorySnapshot, RuleName];
/** Of the snapshots with the highest rank in a period, the newest is kept. */
type Rank = (snapshot: HistorySnapshot) => number;

/** Evaluates the rules as restic does. */
function createRuleEvaluator(
  rules: RetentionRules,
): (oldestFirst: readonly HistorySnapshot[], rank: Rank) => Iterable<RuleMatch> {
  const classify = createPeriodClassifier(rules.timeZone);
  const periodsById = new Map<string, PeriodKeys>();
  const getPeriods = ({ id, time }: HistorySnapshot): PeriodKeys => {
    if (!periodsById.has(id)) periodsById.set(id, classify(time));
    return periodsById.get(id)!;
  };
  return function* (oldestFirst, rank) {
    if (oldestFirst.length === 0) return;
    if (rules.within !== undefined) {
      const start = subtractDuration(rules.within, oldestFirst.at(-1)!.time);
      for (const snapshot of oldestFirst) if (snapshot.time > start) yield [snapshot, 'within'];
    }
    for (const rule of ['last', ...PERIODS] as const) {
      const count = rules[rule] === -1 ? Infinity : (rules[rule] ?? 0);
      if (count === 0) continue;
      const groups = [
        ...Map.groupBy(oldestFirst.toReversed(), (each) =>
          rule === 'last' ? each.id : getPeriods(each)[rule],
        ).values(),
      ];
      for (const group of groups.slice(0, count))
        yield [group.reduce((best, each) => (rank(each) > rank(best) ? each : best)), rule];
      // Until a rule has reached its count, it also keeps the oldest snapshot.
      if (groups.length < count) yield [oldestFirst[0]!, rule];
    }
  };
}

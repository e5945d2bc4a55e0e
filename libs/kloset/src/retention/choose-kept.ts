import { beginningOf, PERIODS, type RetentionRules, slotFinder, type Slots } from './rules.ts';

/** A snapshot, as the rules of retention look at it. */
export interface Candidate {
  readonly id: string;
  /** When it was taken, as its writer says. */
  readonly time: Date;
  /** When it came, by the store's clock. */
  readonly arrived: Date;
  /** Of two in the same hour or day the better one is kept: 2 for a proven one, 1 for another, 0 for one that has lost rows. */
  readonly worth: 0 | 1 | 2;
}

/** Why a snapshot stays. */
export type KeepReason =
  | 'last'
  | 'within'
  | (typeof PERIODS)[number]
  /** It came closer to another one than backups are scheduled: nobody can tell which of them is the one that counts. */
  | 'close-together'
  | 'newest'
  | 'newest-proven'
  | 'pinned'
  | 'not-copied'
  /** What was followed goes on from it. */
  | 'followed'
  /** It was made under keys that had ended: somebody is to look at it. */
  | 'ended-keys'
  | 'unreadable';

/** A backup takes up to a day; clocks are minutes apart. */
const LATEST_MS = 25 * 3_600_000;
/** Backups that come within this share of their usual distance are more than the schedule explains. */
const CLOSE = 0.75;

export interface Choice {
  /** Milliseconds between backups as they are scheduled. Unknown: no snapshot is one too many. */
  readonly every?: number | undefined;
  /** What came until then, by the store's clock, was found in order. */
  readonly accepted?: Date | undefined;
}

/**
 * What the rules keep, and why.
 *
 * Whoever has stolen a writer's key can add snapshots, and must not push others out with them. So a snapshot that comes between two
 * that were scheduled takes nobody's place. One that was taken long before it came, as copies and imports are, goes by the same rules,
 * and counts for none that came in time. For another copy or import it counts if that came with it or after it, or was there before it was
 * taken: then time has passed, as it has when backups come in time.
 */
export function chooseKept(
  candidates: readonly Candidate[],
  rules: RetentionRules,
  choice: Choice = {},
): Map<string, KeepReason[]> {
  const kept = new Map<string, KeepReason[]>();
  const oldestFirst = candidates.toSorted((a, b) => +a.time - +b.time || (a.id < b.id ? -1 : 1));
  const runs = runsOf(oldestFirst);
  const slotsOf = slotFinder(rules.timeZone);
  const dated = oldestFirst.map((each): Dated => ({
    ...each,
    run: runs.get(each.id)!,
    slots: slotsOf(each.time),
  }));
  const isClose = closeOnes(oldestFirst.filter(cameInTime), choice);
  for (const [run, its] of Map.groupBy(dated, (each) => each.run)) {
    const there = Math.max(...its.map(({ arrived }) => +arrived));
    const counting = run === IN_TIME ? its : dated.filter((each) => each.run <= run || +each.time > there);
    chooseOf(counting, isClose, rules, (each, reason) => {
      if (each.run !== run) return;
      const reasons = kept.get(each.id) ?? [];
      if (!reasons.includes(reason)) reasons.push(reason);
      kept.set(each.id, reasons);
    });
  }
  return kept;
}

interface Dated extends Candidate {
  readonly run: number;
  readonly slots: Slots;
}

const IN_TIME = 0;

/** Which of them were brought together, by one import or copy: numbers that ascend with time, after that of all that came in time. */
function runsOf(candidates: readonly Candidate[]): ReadonlyMap<string, number> {
  const runs = new Map<string, number>();
  let run = IN_TIME + 1;
  let before: Date | undefined;
  for (const each of candidates.toSorted((a, b) => +a.arrived - +b.arrived)) {
    if (cameInTime(each)) {
      runs.set(each.id, IN_TIME);
      continue;
    }
    if (before !== undefined && +each.arrived - +before > LATEST_MS) run++;
    runs.set(each.id, run);
    before = each.arrived;
  }
  return runs;
}

export function cameInTime({ time, arrived }: Pick<Candidate, 'time' | 'arrived'>): boolean {
  return +arrived - +time <= LATEST_MS;
}

/** Those that come closer to the one before or behind them than the schedule explains. */
export function closeOnes(
  oldestFirst: readonly Pick<Candidate, 'id' | 'time' | 'arrived'>[],
  { every, accepted }: Choice,
): ReadonlySet<string> {
  const close = new Set<string>();
  if (every === undefined) return close;
  for (let at = 1; at < oldestFirst.length; at++) {
    const [one, other] = [oldestFirst[at - 1]!, oldestFirst[at]!];
    if (accepted !== undefined && one.arrived <= accepted && other.arrived <= accepted) continue;
    if (+other.time - +one.time >= every * CLOSE) continue;
    close.add(one.id);
    close.add(other.id);
  }
  return close;
}

type Keep = (each: Dated, reason: KeepReason) => void;

function chooseOf(
  oldestFirst: readonly Dated[],
  isClose: ReadonlySet<string>,
  rules: RetentionRules,
  keep: Keep,
): void {
  const [oldest, newest] = [oldestFirst[0]!, oldestFirst.at(-1)!];
  if (rules.within !== undefined) {
    const begin = beginningOf(rules.within, newest.time);
    for (const each of oldestFirst) if (each.time > begin) keep(each, 'within');
  }
  const newestFirst = oldestFirst.toReversed();
  const limits = { isClose, keep, oldest };
  keepSome(
    newestFirst.map((each) => [each]),
    rules.last,
    'last',
    limits,
  );
  for (const period of PERIODS) {
    if ((rules[period] ?? 0) === 0) continue;
    const groups = [...Map.groupBy(newestFirst, ({ slots }) => slots[period]).values()];
    keepSome(
      groups.map((group) => group.toSorted(byPrecedence)),
      rules[period],
      period,
      limits,
    );
  }
}

/** What came first keeps its place, unless it has lost rows. */
function byPrecedence(a: Dated, b: Dated): number {
  return Number(a.worth === 0) - Number(b.worth === 0) || a.run - b.run || b.worth - a.worth;
}

/**
 * Keeps one of each group, up to a number of them.
 *
 * @param groups newest first, the best one of each first
 */
function keepSome(
  groups: readonly (readonly Dated[])[],
  count = 0,
  reason: KeepReason,
  {
    isClose,
    keep,
    oldest,
  }: { readonly isClose: ReadonlySet<string>; readonly keep: Keep; readonly oldest: Dated },
): void {
  let left = count === -1 ? Infinity : count;
  for (const group of groups) {
    if (left === 0) return;
    const best = group.find(({ id }) => !isClose.has(id));
    for (const each of group) {
      if (isClose.has(each.id) && (best === undefined || each.time > best.time)) keep(each, 'close-together');
    }
    // Whoever adds some must not use up the number.
    if (best === undefined) continue;
    keep(best, reason);
    left--;
  }
  // As long as there are fewer than are wanted, history reaches as far back as it can.
  if (left > 0) keep(oldest, reason);
}

import { DAY_MS } from '@etcd-kloset/timing';
import { KlosetStoreError } from '../errors.ts';
import { COUNT_RULES, mapCountRules, type Period, type RetentionRules } from './policy-settings.ts';

/**
 * Whether the rules would keep no snapshot. Check user input with this: people write `0` or `0d` to mean "no
 * limit", but such rules would forget everything except the newest snapshot.
 */
export function keepsNothing({ timeZone: _, within = '', ...keepCountsByRule }: RetentionRules): boolean {
  return (
    !/[1-9]/.test(within) &&
    Object.values(keepCountsByRule).every((count?: number) => count === undefined || count === 0)
  );
}

/** @throws KlosetStoreError `retention.bad-rules` */
export function validateRetentionRules(rules: RetentionRules): void {
  const keepCounts = COUNT_RULES.map((rule) => rules[rule]);
  for (const count of keepCounts) {
    if (count !== undefined && (!Number.isSafeInteger(count) || count < -1)) {
      throw badRulesError(
        `${count} is not a number of snapshots to keep`,
        'Give a whole number, or -1 for all.',
      );
    }
  }
  if (rules.within !== undefined) subtractDuration(rules.within, new Date());
  createPeriodClassifier(rules.timeZone);
  if (keepsNothing(rules)) {
    throw badRulesError(
      'no rule says which snapshots to keep',
      'Set at least one rule above zero, such as 7 daily snapshots. Use -1 to keep all of them.',
    );
  }
}

const WITHIN = /^(?:(\d{1,5})y)?(?:(\d{1,5})m)?(?:(\d{1,6})d)?(?:(\d{1,7})h)?$/;

/** Subtracts the duration `within` from a time. */
export function subtractDuration(within: string, newest: Date): Date {
  const match = WITHIN.exec(within);
  if (match === null || within === '') {
    throw badRulesError(
      `${JSON.stringify(within)} is not a duration such as 2y5m7d3h`,
      'Give years, months, days and hours, in this order; each may be left out.',
    );
  }
  const [years = 0, months = 0, days = 0, hours = 0] = (match.slice(1) as (string | undefined)[]).map(
    (digits) => Number(digits ?? 0),
  );
  const windowStart = new Date(newest);
  windowStart.setUTCFullYear(
    windowStart.getUTCFullYear() - years,
    windowStart.getUTCMonth() - months,
    windowStart.getUTCDate() - days,
  );
  windowStart.setTime(windowStart.getTime() - hours * 3_600_000);
  return Number.isNaN(windowStart.getTime()) ? new Date(0) : windowStart;
}

/** Which hour, day, week, month and year a time belongs to. */
export type PeriodKeys = Readonly<Record<Period, string>>;

/** @throws KlosetStoreError `retention.bad-rules` for an unknown time zone */
export function createPeriodClassifier(timeZone = 'UTC'): (time: Date) => PeriodKeys {
  let dateFormatter: Intl.DateTimeFormat;
  try {
    dateFormatter = new Intl.DateTimeFormat('en-US', {
      timeZone,
      calendar: 'gregory',
      numberingSystem: 'latn',
      year: 'numeric',
      month: 'numeric',
      day: 'numeric',
      hour: 'numeric',
      hourCycle: 'h23',
      // The offset distinguishes the two occurrences of an hour when daylight saving time ends.
      timeZoneName: 'longOffset',
    });
  } catch (cause) {
    throw badRulesError(
      `${JSON.stringify(timeZone)} is not a time zone`,
      'Give one such as Europe/Berlin.',
      cause,
    );
  }
  return (time) => {
    const datePartsByType = new Map(
      dateFormatter.formatToParts(time).map(({ type, value }) => [type, value]),
    );
    const [year, month, day] = (['year', 'month', 'day'] as const).map((part) =>
      Number(datePartsByType.get(part)),
    );
    const midnightUtcMs = Date.UTC(year!, month! - 1, day);
    const daysSinceMonday = (new Date(midnightUtcMs).getUTCDay() + 6) % 7;
    return {
      hourly: `${midnightUtcMs} ${datePartsByType.get('hour')!} ${datePartsByType.get('timeZoneName')!}`,
      daily: String(midnightUtcMs),
      // Weeks begin on Monday.
      weekly: String(midnightUtcMs - daysSinceMonday * DAY_MS),
      monthly: `${year} ${month}`,
      yearly: String(year),
    };
  };
}

function badRulesError(what: string, advice: string, cause?: unknown): KlosetStoreError {
  return new KlosetStoreError('retention.bad-rules', what, { advice, cause });
}

export function areRetentionRulesValid(rules: RetentionRules): boolean {
  try {
    validateRetentionRules(rules);
    return true;
  } catch (error) {
    if (error instanceof KlosetStoreError) return false;
    throw error;
  }
}

/** Returns the rules as arguments of `forget`. */
export function formatRetentionRules(rules: RetentionRules): string[] {
  return [
    ...([...COUNT_RULES, 'within'] as const).flatMap((rule) =>
      rules[rule] ? [`--keep-${rule}`, rules[rule] === -1 ? 'unlimited' : String(rules[rule])] : [],
    ),
    ...(rules.timeZone === undefined || rules.timeZone === 'UTC' ? [] : ['--time-zone', rules.timeZone]),
  ];
}

/** Returns the more generous value of each rule, in the time zone of `first`. */
export function mergeRulesKeepingMost(first: RetentionRules, second: RetentionRules): RetentionRules {
  const largerKeepCount = (a = 0, b = 0): number => (a === -1 || b === -1 ? -1 : Math.max(a, b));
  return {
    ...mapCountRules((rule) => largerKeepCount(first[rule], second[rule])),
    within: toHours(first.within) >= toHours(second.within) ? first.within : second.within,
    timeZone: first.timeZone,
  };
}

function toHours(duration = ''): number {
  const amountsPerUnit = ['y', 'm', 'd', 'h'].map((unit) =>
    Number(new RegExp(`(\\d+)${unit}`).exec(duration)?.[1] ?? 0),
  );
  const [years, months, days, hours] = amountsPerUnit as [number, number, number, number];
  return (years * 365.25 + months * 30.5 + days) * 24 + hours;
}

export function keepsAtLeastAsMuch(rules: RetentionRules, other: RetentionRules): boolean {
  return (
    formatRetentionRules(mergeRulesKeepingMost(other, rules)).join() === formatRetentionRules(rules).join()
  );
}

import { DAY_MS, getUtcOffsetMs, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { type CronExpression, CronExpressionParser } from 'cron-parser';

/**
 * Computes when a cron schedule is due. The scheduler, the detection of missed backups and the list of next
 * runs all use this module.
 *
 * Daylight saving time: a local time that is skipped is shifted forward by the size of the change (RFC 5545),
 * and times that then coincide run once. In a repeated hour, fixed times run only the first time. Schedules
 * with steps, ranges or asterisks in the minute or hour field run in both passes.
 */

type Times = Readonly<Record<'cron' | 'timeZone', string>>;

/** The next times after `from`, without jitter. */
export function listNextDueTimes(schedule: Times, from: Date, count: number): Date[] {
  const dueTimeIterator = iterateDueTimes(schedule, from.getTime() + 1, 1);
  return Array.from({ length: count }, () => new Date(dueTimeIterator.next().value!));
}

/** The last due time at or before `until`. */
export function findLastDueTime(schedule: Times, until: Date): Date {
  return new Date(iterateDueTimes(schedule, until.getTime(), -1).next().value!);
}

/**
 * Yields the due times in order, forwards or backwards from `from`. Local times are represented as if they
 * were UTC.
 */
function* iterateDueTimes(
  { cron, timeZone }: Times,
  from: number,
  step: 1 | -1,
): Generator<number, undefined> {
  const rule = parseCronRule(cron);
  const startDayMs = Math.floor((from + getUtcOffsetMs(from, timeZone)) / DAY_MS) * DAY_MS;
  let bufferedDueTimesMs: number[] = [];
  // Start a day early, because a clock change can shift a time into the next day.
  for (let localMidnightMs = startDayMs - step * DAY_MS; ; localMidnightMs += step * DAY_MS) {
    const isScheduledDay = rule.matchesDay(new Date(localMidnightMs));
    if (!isScheduledDay && bufferedDueTimesMs.length === 0) continue;
    // No time zone changes its offset twice within three days.
    const utcOffsetsAroundDayMs = [
      getUtcOffsetMs(localMidnightMs - DAY_MS, timeZone),
      getUtcOffsetMs(localMidnightMs + 2 * DAY_MS, timeZone),
    ] as const;
    if (bufferedDueTimesMs.length === 0 && utcOffsetsAroundDayMs[0] === utcOffsetsAroundDayMs[1]) {
      for (const timeOfDayMs of step === 1 ? rule.times : rule.times.toReversed())
        if (step * (localMidnightMs + timeOfDayMs - utcOffsetsAroundDayMs[0] - from) >= 0)
          yield localMidnightMs + timeOfDayMs - utcOffsetsAroundDayMs[0];
      continue;
    }
    if (isScheduledDay) {
      const dueTimesOfDayMs = rule.times
        .flatMap((time) =>
          localTimeToInstants(
            localMidnightMs + time,
            utcOffsetsAroundDayMs,
            timeZone,
            rule.runsTwiceInRepeatedHour,
          ),
        )
        .filter((time) => step * (time - from) >= 0);
      bufferedDueTimesMs = [...new Set([...bufferedDueTimesMs, ...dueTimesOfDayMs])].sort(
        (a, b) => step * (a - b),
      );
    }
    // Yield only the times that no later day can precede.
    const isSafeToYield = (time: number): boolean =>
      step === 1
        ? time < localMidnightMs + DAY_MS - Math.max(...utcOffsetsAroundDayMs)
        : time >= localMidnightMs - Math.min(...utcOffsetsAroundDayMs);
    const firstHeldBackIndex = bufferedDueTimesMs.findIndex((time) => !isSafeToYield(time));
    const yieldableTimesMs = bufferedDueTimesMs.splice(
      0,
      firstHeldBackIndex === -1 ? bufferedDueTimesMs.length : firstHeldBackIndex,
    );
    yield* yieldableTimesMs;
  }
}

/**
 * The instants at which a local time is due, which are two in a repeated hour. @param utcOffsetsAroundDayMs the UTC offsets
 * before and after the day
 */
function localTimeToInstants(
  localTimeMs: number,
  [offsetBeforeMs, offsetAfterMs]: readonly [number, number],
  timeZone: string,
  runsTwiceInRepeatedHour: boolean,
): number[] {
  if (offsetBeforeMs === offsetAfterMs) return [localTimeMs - offsetBeforeMs];
  const instants = [localTimeMs - offsetBeforeMs, localTimeMs - offsetAfterMs].filter(
    (time) => time + getUtcOffsetMs(time, timeZone) === localTimeMs,
  );
  if (instants.length === 0) return [localTimeMs - offsetBeforeMs];
  return runsTwiceInRepeatedHour ? instants : instants.slice(0, 1);
}

interface Rule {
  readonly matchesDay: (day: Date) => boolean;
  /** The due times within a matching day, in milliseconds after midnight. */
  readonly times: readonly number[];
  readonly runsTwiceInRepeatedHour: boolean;
}

const MAX_CACHED = 1000;
const rules = new Map<string, Rule>();

function parseCronRule(cron: string): Rule {
  const cachedRule = rules.get(cron);
  if (cachedRule !== undefined) return cachedRule;
  const { fields } = CronExpressionParser.parse(cron, { tz: 'UTC' });
  const minutes = fields.minute.values;
  const timesOfDayMs = fields.hour.values.flatMap((hour) =>
    minutes.map((minute) => hour * HOUR_MS + minute * MINUTE_MS),
  );
  const [minuteField = '', hourField = '', dayOfMonthField = '', , weekdayField = ''] = cron
    .trim()
    .split(/\s+/);
  const rule = {
    matchesDay: createDayMatcher(fields, /^[*?]/.test(dayOfMonthField) || /^[*?]/.test(weekdayField)),
    times: timesOfDayMs,
    runsTwiceInRepeatedHour: !/^[\d,]+$/.test(minuteField + hourField),
  };
  if (rules.size >= MAX_CACHED) rules.clear();
  rules.set(cron, rule);
  return rule;
}

/**
 * Builds the test for matching days. As in crontab(5), if both the day of the month and the weekday are
 * restricted, either one matches.
 *
 * @param hasWildcardDayField whether one of the two fields starts with an asterisk, in which case both must match
 */
function createDayMatcher(
  { month, dayOfMonth, dayOfWeek }: CronExpression['fields'],
  hasWildcardDayField: boolean,
): Rule['matchesDay'] {
  const months: readonly number[] = month.values;
  const daysOfMonth: readonly unknown[] = dayOfMonth.values;
  const weekdays = dayOfWeek.values;
  const { nthDay: nthWeekdayOfMonth } = dayOfWeek;
  const runsOnLastDayOfMonth = dayOfMonth.hasLastChar;
  // If the date never exists, such as 30 February, requiring both would never match. The weekday alone
  // applies then.
  const mustMatchDateAndWeekday =
    hasWildcardDayField &&
    (runsOnLastDayOfMonth ||
      months.some((each) =>
        daysOfMonth.some((date) => Number(date) <= new Date(Date.UTC(2028, each, 0)).getUTCDate()),
      ));
  return (day) => {
    if (!months.includes(day.getUTCMonth() + 1)) return false;
    const dayOfMonthNumber = day.getUTCDate();
    const isInLastDaysOfMonth = (days: number): boolean =>
      new Date(day.getTime() + days * DAY_MS).getUTCDate() <= days;
    const matchesDayOfMonth =
      daysOfMonth.includes(dayOfMonthNumber) || (runsOnLastDayOfMonth && isInLastDaysOfMonth(1));
    const matchesWeekday = weekdays.some((each) => {
      if (Number.parseInt(String(each), 10) % 7 !== day.getUTCDay()) return false;
      return typeof each === 'number'
        ? nthWeekdayOfMonth <= 0 || Math.ceil(dayOfMonthNumber / 7) === nthWeekdayOfMonth
        : isInLastDaysOfMonth(7);
    });
    return mustMatchDateAndWeekday
      ? matchesDayOfMonth && matchesWeekday
      : matchesDayOfMonth || matchesWeekday;
  };
}

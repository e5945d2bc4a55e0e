import { CronExpressionParser } from 'cron-parser';
import * as fc from 'fast-check';
import { findLastDueTime, listNextDueTimes } from './cron-times.ts';
import { listDueSnapshots } from './due-snapshot.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

/** Days before a daylight-saving change. */
const DAYS = [
  ['Europe/Berlin', '2026-03-28'],
  ['Europe/Berlin', '2026-10-24'],
  ['Australia/Lord_Howe', '2026-04-03'],
  ['Australia/Lord_Howe', '2026-10-02'],
  // By two hours.
  ['Antarctica/Troll', '2026-10-24'],
  // Across midnight.
  ['America/Havana', '2026-03-07'],
  ['America/Havana', '2026-10-31'],
  ['America/Santiago', '2026-09-05'],
] as const;

interface Minute {
  readonly time: number;
  /** The local time, represented as UTC. */
  readonly clock: number;
}

/** The local time of each minute over two and a half days. */
function watchClock(timeZone: string, from: string): Minute[] {
  const format = new Intl.DateTimeFormat('en', {
    timeZone,
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
  });
  const began = Date.parse(from);
  return Array.from({ length: (2.5 * DAY_MS) / MINUTE_MS }, (_, minute) => {
    const time = began + minute * MINUTE_MS;
    const shown = new Map(format.formatToParts(time).map(({ type, value }) => [type, Number(value)]));
    const [year, month, day, hour, minutes] = (['year', 'month', 'day', 'hour', 'minute'] as const).map(
      (type) => shown.get(type)!,
    ) as [number, number, number, number, number];
    return { time, clock: Date.UTC(year, month - 1, day, hour, minutes) };
  });
}

/** A reference implementation that checks the local time minute by minute. */
function dueByWatching(
  watched: readonly Minute[],
  minutes: readonly number[],
  hours: readonly number[],
  comesOnce: boolean,
): number[] {
  const isDue = (clock: number): boolean => {
    const minute = (clock % DAY_MS) / MINUTE_MS;
    return minutes.includes(minute % 60) && hours.includes(Math.floor(minute / 60));
  };
  const due = new Set<number>();
  const shown = new Set<number>();
  let before = watched[0]!.clock - MINUTE_MS;
  for (const { time, clock } of watched) {
    // Skipped local times are shifted forward by the size of the change.
    for (let missing = before + MINUTE_MS; missing < clock; missing += MINUTE_MS)
      if (isDue(missing)) due.add(time + missing - before - MINUTE_MS);
    if (isDue(clock) && !(comesOnce && shown.has(clock))) due.add(time);
    shown.add(clock);
    before = clock;
  }
  return [...due].sort((a, b) => a - b);
}

const numbers = (most: number) =>
  fc.uniqueArray(fc.integer({ min: 0, max: most }), { minLength: 1, maxLength: 4 });
const field = (most: number) =>
  fc.oneof(
    numbers(most).map((values) => ({ text: values.join(), values, isNumbers: true })),
    fc.integer({ min: 1, max: Math.ceil(most / 2) }).map((step) => ({
      text: step === 1 ? '*' : `*/${step}`,
      values: Array.from({ length: most + 1 }, (_, value) => value).filter((value) => value % step === 0),
      isNumbers: false,
    })),
    fc.tuple(fc.nat(most), fc.nat(most)).map((ends) => {
      const [from, to] = ends.sort((a, b) => a - b);
      const values = Array.from({ length: to - from + 1 }, (_, at) => from + at);
      return { text: `${from}-${to}`, values, isNumbers: false };
    }),
  );

describe('due times', () => {
  it.each(DAYS)('match the reference implementation: %s from %s', async (timeZone, day) => {
    const watched = watchClock(timeZone, day);
    const [first, end] = [watched[0]!.time + DAY_MS / 4, watched.at(-1)!.time - DAY_MS / 4];
    await fc.assert(
      fc.property(
        field(59),
        field(23),
        fc.nat(end - first),
        fc.nat(DAY_MS / 4),
        (minute, hour, at, distance) => {
          const schedule = { cron: `${minute.text} ${hour.text} * * *`, timeZone };
          const comesOnce = minute.isNumbers && hour.isNumbers;
          const due = dueByWatching(watched, minute.values, hour.values, comesOnce);
          const from = first + at;
          const next = due.filter((time) => time > from).slice(0, 5);
          const known = next.filter((time) => time < end);
          expect(listNextDueTimes(schedule, new Date(from), known.length).map(Number)).toEqual(known);
          const last = due.findLast((time) => time <= from);
          if (last !== undefined) expect(Number(findLastDueTime(schedule, new Date(from)))).toBe(last);

          // After an outage: one backup for all missed times, and one that is due now.
          const since = due.filter((time) => time >= from - distance && time <= from);
          const [late, now] = [since.filter((time) => from - time > 5 * MINUTE_MS), since.at(-1)];
          const wanted = new Set([late.at(-1), now].filter((time) => time !== undefined));
          const served = listDueSnapshots(
            { schedule: { ...schedule, paused: false } },
            new Date(from - distance),
            new Date(from),
          );
          expect(served.map(Number)).toEqual([...wanted]);
        },
      ),
      { numRuns: 10 },
    );
  });

  it.each([
    '0 0 * * 5L',
    '5 0 L * *',
    '0 0 ? * 1#2',
    '0 0 1,15 * SUN',
    '0 0 29 2 *',
    '0 9 31 * 7',
    '0 0 L 1-6 3L',
  ])('fall on the days that cron specifies: %s', (cron) => {
    const currentDate = new Date('2026-03-27T12:00Z');
    const days = CronExpressionParser.parse(cron, { currentDate, tz: 'UTC' }).take(12);
    const schedule = { cron, timeZone: 'UTC' };
    expect(listNextDueTimes(schedule, currentDate, 12)).toEqual(days.map((day) => day.toDate()));
    expect(findLastDueTime(schedule, days.at(-1)!.toDate())).toEqual(days.at(-1)!.toDate());
  });

  it.each([
    // The first Sunday of a month.
    ['0 3 1-7 * */7', ['12-06', '01-03', '02-07']],
    // Mondays with an odd date.
    ['0 3 */2 * 1', ['12-07', '12-21', '01-11']],
    // No day matches both fields.
    ['0 3 30 2 */7', ['02-07', '02-14', '02-21']],
  ])('must match both day fields if one starts with an asterisk: %s', (cron, days) => {
    const next = listNextDueTimes({ cron, timeZone: 'UTC' }, new Date('2026-12-01T00:00Z'), 3);
    expect(next.map((time) => time.toISOString().slice(5, 10))).toEqual(days);
  });

  it('still occur on a day when all or half of their hour is skipped', () => {
    const on = (schedule: { cron: string; timeZone: string }, day: string): string[] =>
      listNextDueTimes(schedule, new Date(day), 3).map((time) => time.toISOString().slice(5, 16));
    expect(on({ cron: '15 2 * * *', timeZone: 'Australia/Lord_Howe' }, '2026-10-02T12:00Z')).toEqual([
      '10-02T15:45',
      '10-03T15:45',
      '10-04T15:15',
    ]);
    expect(on({ cron: '30 2 * * *', timeZone: 'Europe/Berlin' }, '2026-03-27T12:00Z')).toEqual([
      '03-28T01:30',
      '03-29T01:30',
      '03-30T00:30',
    ]);
  });
});

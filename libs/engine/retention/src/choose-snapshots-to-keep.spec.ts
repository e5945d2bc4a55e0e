import * as fc from 'fast-check';
import { type Period, PERIODS, type RetentionRules } from '@etcd-kloset/kloset';
import { chooseSnapshotsToKeep as chooseFromSorted } from './choose-snapshots-to-keep.ts';
import { sampleSummary } from '@etcd-kloset/kloset/testing';
import { type HistorySnapshot } from './history.ts';

const HOUR = 3_600_000;

const at = (time: Date, proof: 'proven' | 'unproven' = 'proven', arrived = time): HistorySnapshot => ({
  id: `${time.toISOString().replace(/[-:.]/g, '').toLowerCase()}-${arrived.getTime() % 10 ** 8}`,
  time,
  arrived,
  summary: proof === 'proven' ? undefined : sampleSummary({ proof }),
  state: 'listed',
});
const chooseSnapshotsToKeep: typeof chooseFromSorted = (snapshots, ...rest) =>
  chooseFromSorted(
    snapshots.toSorted((a, b) => +a.time - +b.time),
    ...rest,
  );
const hourlySchedule = { getIntervalMs: () => HOUR };

const formats = new Map<string, Intl.DateTimeFormat>();
function formatterFor(timeZone: string, options: Intl.DateTimeFormatOptions): (time: number) => string {
  const key = JSON.stringify([timeZone, options]);
  const format = formats.get(key) ?? new Intl.DateTimeFormat('sv-SE', { timeZone, ...options });
  formats.set(key, format);
  return (time) => format.format(time);
}

/**
 * A naive implementation of the rules in restic's manual. An hour that repeats when clocks go back counts as
 * two hours.
 */
function model(times: readonly Date[], rules: RetentionRules): Set<number> {
  const newestFirst = times.map(Number).sort((a, b) => b - a);
  const kept = new Set(rules.last === -1 ? newestFirst : newestFirst.slice(0, rules.last ?? 0));
  if ((rules.last ?? 0) > newestFirst.length || rules.last === -1) kept.add(newestFirst.at(-1)!);
  const zone = rules.timeZone ?? 'UTC';
  const formatDay = (time: number): string => formatterFor(zone, { dateStyle: 'short' })(time);
  const labels: Record<Period, (time: number) => string> = {
    hourly: (time) =>
      `${formatDay(time)} ${formatterFor(zone, { hour: '2-digit', timeZoneName: 'longOffset' })(time)}`,
    daily: formatDay,
    weekly: (time) => {
      // The week belongs to the year of its Thursday.
      const day = new Date(`${formatDay(time)}T12:00:00Z`);
      day.setUTCDate(day.getUTCDate() + 4 - (day.getUTCDay() || 7));
      const first = Date.UTC(day.getUTCFullYear(), 0, 1);
      return `${day.getUTCFullYear()}-${Math.ceil(((+day - first) / (24 * HOUR) + 1) / 7)}`;
    },
    monthly: (time) => formatDay(time).slice(0, 7),
    yearly: (time) => formatDay(time).slice(0, 4),
  };
  for (const period of PERIODS) {
    const count = rules[period] ?? 0;
    if (count === 0) continue;
    const seen = [...new Set(newestFirst.map(labels[period]))];
    const wanted = count === -1 ? seen : seen.slice(0, count);
    for (const label of wanted) kept.add(newestFirst.find((time) => labels[period](time) === label)!);
    if (count === -1 || seen.length < count) kept.add(newestFirst.at(-1)!);
  }
  return kept;
}

const count = fc.option(fc.integer({ min: -1, max: 12 }), { nil: undefined });
const zones = [
  'UTC',
  'Europe/Berlin',
  'America/New_York',
  'Asia/Kolkata',
  'Australia/Lord_Howe',
  'Pacific/Apia',
];

describe('the retention rules', () => {
  it('keep the same snapshots as a naive model, in every time zone and across daylight saving changes', async () => {
    const time = fc.oneof(
      fc.date({ min: new Date('2019-01-01'), max: new Date('2026-12-31'), noInvalidDate: true }),
      // Nights on which clocks change.
      fc.integer({ min: 0, max: 20 }).map((half) => new Date(Date.UTC(2026, 9, 24, 20) + (half * HOUR) / 2)),
      fc.integer({ min: 0, max: 20 }).map((half) => new Date(Date.UTC(2026, 2, 28, 20) + (half * HOUR) / 2)),
    );
    const rules = fc.record({
      last: count,
      hourly: count,
      daily: count,
      weekly: count,
      monthly: count,
      yearly: count,
      timeZone: fc.constantFrom(...zones),
    });
    await fc.assert(
      fc.property(
        fc.uniqueArray(time, { selector: Number, minLength: 1, maxLength: 40 }),
        rules,
        (times, wanted) => {
          const candidates = times.map((each) => at(each));
          const kept = chooseSnapshotsToKeep(candidates, wanted, { getIntervalMs: () => 1 });
          const found = candidates.filter(({ id }) => kept.has(id)).map((each) => +each.time);
          expect(new Set(found)).toEqual(model(times, wanted));
        },
      ),
      { numRuns: 30 },
    );
  });

  it('measure `within` from the newest snapshot, so that nothing expires if backups stop', () => {
    const times = [0, 10, 20, 29, 30, 31].map((day) => at(new Date(Date.UTC(2020, 0, 1 + day))));
    expect([...chooseSnapshotsToKeep(times, { within: '1d12h' }).keys()]).toEqual([
      times[4]!.id,
      times[5]!.id,
    ]);
    expect(chooseSnapshotsToKeep(times, { within: '1m' }).size).toBe(5);
  });

  it('keep the last verified snapshot of a day, or the last one if none is verified', () => {
    const day = (date: number, hour: number, proof: 'proven' | 'unproven') =>
      at(new Date(Date.UTC(2026, 5, date, hour)), proof);
    const [proven, later] = [day(1, 3, 'proven'), day(1, 9, 'unproven')];
    const [early, unproven] = [day(2, 3, 'unproven'), day(2, 9, 'unproven')];
    const newest = day(3, 1, 'proven');
    const kept = chooseSnapshotsToKeep([proven, later, early, unproven, newest], { daily: 3 });
    expect([...kept.keys()].sort()).toEqual([proven.id, unproven.id, newest.id].sort());
  });
});

describe('snapshots that were imported or copied long after they were taken', () => {
  const DAY = 24 * HOUR;
  const now = Date.UTC(2026, 5, 1);
  const live = Array.from({ length: 40 }, (_, ago) => at(new Date(now - ago * DAY)));
  const imported = (time: number, arrived: number): HistorySnapshot =>
    at(new Date(time), 'proven', new Date(arrived));
  const keptIds = (
    all: readonly HistorySnapshot[],
    ...[rules, choice]: [RetentionRules, typeof hourlySchedule?]
  ) => [...chooseSnapshotsToKeep(all, rules, choice).keys()].sort();

  it('follow the same rules and do not displace regular snapshots', () => {
    const old = Array.from({ length: 40 }, (_, ago) => imported(Date.UTC(2024, 0, 31) - ago * DAY, now));
    for (const rules of [{ within: '30d' }, { last: 5 }, { daily: 14 }, { daily: 7, monthly: 2 }])
      expect(keptIds([...live, ...old], rules)).toEqual(keptIds(live, rules));
    // The oldest snapshot of 2026 is kept too, because the regular snapshots cover fewer than three years.
    const years = [old[31]!, old[0]!, live[39]!, live[0]!].map(({ id }) => id);
    expect(keptIds([...live, ...old], { yearly: 3 })).toEqual(years);
  });

  it('are not displaced by later imports from the same minute or month', () => {
    const good = imported(Date.UTC(2026, 0, 10), Date.UTC(2026, 2, 1));
    const later = Date.UTC(2026, 2, 5);
    const [forged, twin] = [imported(Date.UTC(2026, 0, 20), later), imported(+good.time + 60_000, later)];
    for (const rules of [{ monthly: 1 }, { last: 1 }, { within: '1d' }, { yearly: 1 }])
      expect(keptIds([good, forged, twin], rules, hourlySchedule)).toContain(good.id);
  });

  it('still expire in a store that receives all of its snapshots late', () => {
    const weekly = Array.from({ length: 70 }, (_, day) => {
      const time = now + day * DAY;
      return imported(time, now + (Math.floor(day / 7) * 7 + 9) * DAY);
    });
    const kept = keptIds(weekly, { daily: 7 });
    expect(kept).toEqual(expect.arrayContaining(weekly.slice(-7).map(({ id }) => id)));
    // Some snapshots of a batch were taken before the previous batch arrived, so up to two weeks are kept.
    expect(weekly.slice(0, -14).filter(({ id }) => kept.includes(id))).toEqual([]);
  });
});

describe('an attacker with a writer key', () => {
  const begin = Date.UTC(2026, 5, 1);
  const rules = { last: 3, hourly: 24, daily: 14, weekly: 4, monthly: 6 };
  const real = Array.from({ length: 24 * 40 }, (_, hour) => at(new Date(begin + hour * HOUR)));
  const wanted = new Set(chooseSnapshotsToKeep(real, rules, hourlySchedule).keys());

  it.each([
    ['just before midnight', (day: number) => [(day + 1) * 24 * HOUR - 1]],
    ['in the middle between two', (day: number) => [(day * 24 + 23.5) * HOUR]],
    [
      'every minute',
      (day: number) => Array.from({ length: 1440 }, (_, minute) => day * 24 * HOUR + minute * 60_000 + 1),
    ],
  ])('cannot displace real snapshots by adding one %s for a week', (_, timesOf) => {
    const forged = [33, 34, 35, 36, 37, 38, 39]
      .flatMap(timesOf)
      .map((time) => ({ ...at(new Date(begin + time)), id: `false-${time}` }));
    const kept = chooseSnapshotsToKeep([...real, ...forged], rules, hourlySchedule);
    expect([...wanted].filter((id) => !kept.has(id))).toEqual([]);
  });

  it('cannot use up the rule `last` with a burst, even if no interval is known', () => {
    const burst = Array.from({ length: 50 }, (_, second) =>
      at(new Date(+real.at(-1)!.time + HOUR / 2 + second * 1000)),
    );
    const kept = chooseSnapshotsToKeep([...real, ...burst], { last: 5 });
    expect(real.slice(-5, -1).filter(({ id }) => !kept.has(id))).toEqual([]);
  });

  it('cannot displace real snapshots with backdated ones that look like copies', () => {
    const now = new Date(begin + 24 * 40 * HOUR);
    const past = Array.from({ length: 24 * 39 }, (_, hour) =>
      at(new Date(begin + (hour + 0.9) * HOUR), 'proven', now),
    );
    const kept = chooseSnapshotsToKeep([...real, ...past], rules, hourlySchedule);
    expect([...wanted].filter((id) => !kept.has(id))).toEqual([]);
  });

  it('cannot displace copied snapshots with later copies', () => {
    const old = real.map((each) => ({ ...each, arrived: new Date(begin + 24 * 50 * HOUR) }));
    const kept = new Set(chooseSnapshotsToKeep(old, rules, hourlySchedule).keys());
    const forged = real.map((each, at_) => ({
      id: `false-${at_}`,
      time: new Date(+each.time + HOUR / 2),
      arrived: new Date(begin + 24 * 60 * HOUR),
      summary: undefined,
      state: 'listed' as const,
    }));
    const after = chooseSnapshotsToKeep([...old, ...forged], rules, hourlySchedule);
    expect([...kept].filter((id) => !after.has(id))).toEqual([]);
  });
});

import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { type TimeZoneOptions } from './name-time-zone.ts';
import { determineNameTimeZone, determineSnapshotTime, type TimeClues } from './snapshot-time.ts';

const now = new Date('2026-11-10T12:03:00Z');
const NEWEST_MS = Date.parse('2026-11-10T12:00:00Z');

const listTimes = (count: number, intervalMs: number, newestMs = NEWEST_MS): number[] =>
  Array.from({ length: count }, (_, index) => newestMs - (count - 1 - index) * intervalMs);
const HOURLY = listTimes(16, HOUR_MS);
/** Daylight saving time ends during these days, both in Europe and in America. */
const DAILY = listTimes(30, DAY_MS);

/** Describes the files of a cron job that names them with `date` in a time zone. */
function cronFiles(
  timesMs: readonly number[],
  timeZone: string,
  more: Partial<TimeClues> = {},
  suffix = '',
): TimeClues[] {
  return timesMs.map((timeMs) => ({
    file: `etcd-${new Date(timeMs).toLocaleString('sv-SE', { timeZone }).replace(' ', '_').replaceAll(':', '')}${suffix}.db`,
    packing: 'none',
    modified: new Date(timeMs + 2000),
    now,
    ...more,
  }));
}

function date(files: readonly TimeClues[], options: TimeZoneOptions = {}): number[] {
  const zone = determineNameTimeZone(files, options, now);
  return files.map((clues) => +determineSnapshotTime(clues, zone).time);
}

const ZONES = [
  'UTC',
  'Asia/Shanghai',
  'America/New_York',
  'Europe/London',
  'Asia/Kathmandu',
  'Pacific/Kiritimati',
];
const copied = { modified: new Date(+now + 15_000 - MINUTE_MS) };
const ASKS = 'The time zone in the';

describe.each(ZONES)('the files of a cron job in %s', (timeZone) => {
  it('are dated correctly on their own host, also alone and across a change of the clocks', () => {
    const repeatedHour = listTimes(6, HOUR_MS, Date.parse('2026-11-01T08:00:00Z'));
    for (const times of [HOURLY, DAILY, [NEWEST_MS], repeatedHour])
      expect(date(cronFiles(times, timeZone), { localTimeZone: timeZone, mayAssumeUtc: false })).toEqual(
        times,
      );
  });

  it('are dated correctly elsewhere, if they or their archives keep their modification times', () => {
    const files = cronFiles(HOURLY, timeZone);
    expect(date(files, { localTimeZone: 'Europe/Berlin' })).toEqual(HOURLY);
    const archives = files.map((each) => ({
      ...each,
      packing: 'gzip' as const,
      kept: each.modified,
      modified: new Date(+now + 17 * MINUTE_MS),
    }));
    expect(date(archives)).toEqual(HOURLY);
  });

  it('need the option once copying has reset their modification times', () => {
    const files = cronFiles(DAILY, timeZone, copied);
    expect(() => date(files, { localTimeZone: timeZone, mayAssumeUtc: false })).toThrow(ASKS);
    expect(date(files, { timeZone })).toEqual(DAILY);
  });
});

describe('UTC', () => {
  it('is assumed for copies if that is allowed, although each of them happens to match some zone', () => {
    expect(date(cronFiles(HOURLY, 'UTC', copied))).toEqual(HOURLY);
  });

  it.each<[string, TimeClues[], string]>([
    ['the offset changes', cronFiles(DAILY, 'America/New_York'), 'suggest -05:00 or -04:00'],
    ['only the newer files match it', cronFiles(DAILY, 'Europe/London'), 'suggest +01:00'],
    ['one file matches another zone', cronFiles([NEWEST_MS - DAY_MS], 'Asia/Shanghai'), 'suggest +08:00'],
    ['a name would be in the future', cronFiles(HOURLY, 'Asia/Shanghai', copied), ASKS],
    ['the names say EST', cronFiles(DAILY, 'America/New_York', copied, '_EST'), ASKS],
    ['the names say -0500', cronFiles(DAILY, 'America/New_York', copied, '-0500'), ASKS],
  ])('is not assumed if %s', (_, files, message) => {
    expect(() => date(files)).toThrow(message);
  });
});

it('a file that took long to write gets the zone of the others', () => {
  const [first, ...others] = cronFiles(HOURLY, 'Asia/Shanghai');
  expect(date([{ ...first!, modified: new Date(HOURLY[0]! + 20 * MINUTE_MS) }, ...others])).toEqual(HOURLY);
});

it('a zone that puts a name in the future is refused', () => {
  expect(() => date(cronFiles(HOURLY, 'Asia/Shanghai'), { timeZone: 'UTC' })).toThrow('is in the future');
});

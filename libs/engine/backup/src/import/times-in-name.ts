import { HOUR_MS } from '@etcd-kloset/timing';

/** A time found in a file name. */
export interface NamedTime {
  readonly time: Date;
  /** The matched part of the name. */
  readonly text: string;
  /** False if the name has no time zone, in which case `time` reads it as UTC. */
  readonly hasZone: boolean;
  /** The name has only a date. `time` is the start of that day. */
  readonly isDateOnly: boolean;
}

const YEAR = String.raw`(?<year>20\d\d)`;

const MONTH = String.raw`(?<month>0[1-9]|1[0-2])`;

const DAY = String.raw`(?<day>0[1-9]|[12]\d|3[01])`;

const DATE = String.raw`(?<!\d)${YEAR}(?<dash>[-_.]?)${MONTH}\k<dash>${DAY}`;

const CLOCK = String.raw`(?<hour>[01]\d|2[0-3])(?<colon>[-_:.]?)(?<minute>[0-5]\d)(?:\k<colon>(?<second>[0-5]\d))?`;

/**
 * A negative offset without a colon is not matched, because `-0001` is more often a sequence number than a
 * zone.
 */
const ZONE = String.raw`(?<zone>Z|[-_. ]?(?:UTC|GMT)(?![a-z+]|-\d\d?\b)|[+]\d\d:?\d\d|-\d\d:\d\d)?`;

/** `2026-05-01T02:03:04Z`, `2026-05-01_020304`, `20260501-0203`, `20260501020304`. */
const DATE_TIME = new RegExp(`${DATE}(?:T|[-_. ]{0,2})${CLOCK}(?:[.,]\\d{1,9})?${ZONE}(?!\\d)`, 'gi');

/** `2026-05-01`, `20260501`. */
const YEAR_FIRST = new RegExp(`${DATE}(?!\\d)`, 'g');

/** `01-05-2026`: the first of May, or the fifth of January. */
const YEAR_LAST = /(?<!\d)(?<first>\d\d)(?<dash>[-_.])(?<second>\d\d)\k<dash>(?<year>20\d\d)(?!\d)/g;

/** Seconds or milliseconds since 1970, from 2014 on. A smaller number cannot be the time of a snapshot. */
const EPOCH = /(?<![0-9A-Za-z])(?<seconds>1[4-9]\d{8}|[2-9]\d{9})(?<ms>\d{3})?(?![0-9A-Za-z])/g;

/**
 * K3s, RKE2 and etcd-backup-restore put the time last, after node names or revisions that may look like
 * times.
 */
const TIME_IS_LAST = [
  /^(?:etcd-snapshot|on-demand)-.*-(?<seconds>\d{10})(?:\.zip)?$/,
  /^(?:Full|Incr)-\d{8,}-\d{8,}-(?<seconds>\d{10})(?:\.[a-z]+)*$/,
];

type Groups = Readonly<Record<string, string | undefined>>;

/**
 * Finds the times in a file name. More than one result means that the name is ambiguous.
 * @param name without folders
 */
export function findTimesInName(name: string): readonly NamedTime[] {
  for (const pattern of TIME_IS_LAST) {
    const seconds = pattern.exec(name)?.groups?.['seconds'];
    if (seconds !== undefined) return [fromUnixTimestamp(seconds, Number(seconds) * 1000)];
  }
  const timesFoundInName: NamedTime[] = [];
  // Remove each match, so that a later pattern cannot match the same digits.
  let remainingName = name;
  const extractTimes = (
    pattern: RegExp,
    toTimes: (match: Groups, text: string) => readonly NamedTime[],
  ): void => {
    remainingName = remainingName.replace(pattern, (text, ...replacerArgs) => {
      const times = toTimes(replacerArgs.at(-1) as Groups, text);
      timesFoundInName.push(...times);
      return times.length > 0 ? '/' : text;
    });
  };
  extractTimes(DATE_TIME, parseDateTime);
  extractTimes(YEAR_FIRST, ({ year, month, day }, text) => parseDate(text, year!, month!, day!));
  extractTimes(YEAR_LAST, ({ first: firstDayOrMonth, second: secondDayOrMonth, year }, text) => [
    ...parseDate(text, year!, secondDayOrMonth!, firstDayOrMonth!),
    ...(firstDayOrMonth === secondDayOrMonth
      ? []
      : parseDate(text, year!, firstDayOrMonth!, secondDayOrMonth!)),
  ]);
  extractTimes(EPOCH, ({ seconds, ms }, text) => [
    fromUnixTimestamp(text, Number(seconds) * 1000 + Number(ms ?? 0)),
  ]);
  return removeRedundantTimes(timesFoundInName);
}

function parseDateTime({ year, month, day, hour, minute, second, zone }: Groups, text: string): NamedTime[] {
  const date = `${year!}-${month!}-${day!}`;
  if (!isValidDate(date)) return [];
  const utcOffsetText =
    zone === undefined || /[a-z]/i.test(zone) ? 'Z' : `${zone.slice(0, 3)}:${zone.slice(-2)}`;
  const time = new Date(`${date}T${hour!}:${minute!}:${second ?? '00'}${utcOffsetText}`);
  return Number.isNaN(time.getTime()) ? [] : [{ time, text, hasZone: zone !== undefined, isDateOnly: false }];
}

function parseDate(text: string, year: string, month: string, day: string): NamedTime[] {
  const date = `${year}-${month}-${day}`;
  return isValidDate(date) ? [{ time: new Date(date), text, hasZone: false, isDateOnly: true }] : [];
}

function fromUnixTimestamp(text: string, ms: number): NamedTime {
  return { time: new Date(ms), text, hasZone: true, isDateOnly: false };
}

/**
 * Whether the date exists in the calendar. Parsing alone does not show that, because JavaScript parses 31 February as 3
 * March.
 */
function isValidDate(date: string): boolean {
  const time = new Date(date);
  return !Number.isNaN(time.getTime()) && time.toISOString().startsWith(date);
}

/** Removes duplicate times, and dates for which a full timestamp on that day was also found. */
function removeRedundantTimes(times: readonly NamedTime[]): readonly NamedTime[] {
  const exactTimes = times.filter(({ isDateOnly }) => !isDateOnly);
  const isWithinDay = (day: NamedTime, { time, hasZone }: NamedTime): boolean => {
    const offsetMs = time.getTime() - day.time.getTime();
    // The date may be in any time zone.
    const timeZoneToleranceMs = hasZone ? 14 * HOUR_MS : 0;
    return offsetMs >= -timeZoneToleranceMs && offsetMs < 24 * HOUR_MS + timeZoneToleranceMs;
  };
  const keptTimes = times.filter(
    (each) => !each.isDateOnly || !exactTimes.some((exactTime) => isWithinDay(each, exactTime)),
  );
  return keptTimes.filter((each, index) => keptTimes.findIndex(({ time }) => +time === +each.time) === index);
}

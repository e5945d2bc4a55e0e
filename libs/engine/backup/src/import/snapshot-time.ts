import path from 'node:path';
import { MAX_CLOCK_SKEW_MS, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { HOUR_MS } from '@etcd-kloset/timing';

/** When a snapshot file was taken, and how that was determined. */
export interface SnapshotTime {
  readonly time: Date;
  /** The source: the user's option, a file or folder name, the archive entry, or the modification time. */
  readonly from: 'option' | 'name' | 'archive' | 'file';
  /** A description of where the time came from. It continues the sentence "the time of FILE is …, ". */
  readonly how: string;
}

interface TimeClues {
  readonly file: string;
  /** The time that the user gave. */
  readonly given?: Date | undefined;
  /** The name of the database inside its archive. */
  readonly entry?: string | undefined;
  /** The modification time recorded in the archive. */
  readonly kept?: Date | undefined;
  /**
   * The modification time of the file itself, which for a copy is often the time of copying. A pipe has none.
   */
  readonly modified: Date | undefined;
  readonly now: Date;
}

/** No etcd snapshot is older than this. Archives record 1970 or 1980 when they have no time. */
const EARLIEST_SNAPSHOT_TIME = new Date('2014-01-01');

/**
 * Determines when a snapshot file was taken. A time in the name takes precedence, because copying changes the
 * modification time. Future times are never used, because such a snapshot would count as the latest one until
 * then.
 * @throws SnapshotOperationError `import.no-time` if the time is ambiguous, unknown or in the future
 */
export function determineSnapshotTime({
  file,
  given: explicitTime,
  entry: archiveEntryName,
  kept: archiveEntryTime,
  modified: modifiedAt,
  now,
}: TimeClues): SnapshotTime {
  if (explicitTime !== undefined) return { time: explicitTime, from: 'option', how: 'as given with --time' };
  const latestAllowedMs = now.getTime() + MAX_CLOCK_SKEW_MS;
  const fileAndFolderNames = [
    { name: path.basename(file), whose: 'its name' },
    {
      name: archiveEntryName === undefined ? '' : path.posix.basename(archiveEntryName),
      whose: 'its name in the archive',
    },
    // Some tools create one folder per snapshot and give all files the same name.
    {
      name: modifiedAt === undefined ? '' : path.basename(path.dirname(path.resolve(file))),
      whose: 'the name of its folder',
    },
  ];
  for (const [index, { name, whose: nameDescription }] of fileAndFolderNames.entries()) {
    const pastTimes = findTimesInName(name).filter(({ time }) => time.getTime() <= latestAllowedMs);
    // Folder names contain many kinds of numbers, so a date counts only together with a time of day.
    const usableTimesInName = index === 2 ? pastTimes.filter(({ isDateOnly }) => !isDateOnly) : pastTimes;
    if (usableTimesInName.length > 0)
      return toSnapshotTime(
        chooseTimeInFileName(usableTimesInName, modifiedAt, file),
        nameDescription,
        modifiedAt,
        now,
      );
  }
  if (
    archiveEntryTime !== undefined &&
    archiveEntryTime >= EARLIEST_SNAPSHOT_TIME &&
    archiveEntryTime.getTime() <= latestAllowedMs
  ) {
    return {
      time: pickEarlierDate(archiveEntryTime, now),
      from: 'archive',
      how: 'as recorded in the archive',
    };
  }
  if (modifiedAt === undefined) {
    // Do not default to the current time, because an old snapshot would then count as the latest one.
    throw new SnapshotOperationError('import.no-time', `The time of the snapshot in ${file} is unknown.`, {
      advice: 'Use --time to give the time when it was taken.',
    });
  }
  if (modifiedAt.getTime() > latestAllowedMs) {
    throw new SnapshotOperationError(
      'import.no-time',
      `The modification time of ${file} is in the future (${modifiedAt.toISOString()}).`,
      { advice: 'Use --time to give the time when it was taken.' },
    );
  }
  return {
    time: pickEarlierDate(modifiedAt, now),
    from: 'file',
    how: 'its modification time, because its name contains no time',
  };
}

function toSnapshotTime(
  namedTime: NamedTime,
  nameDescription: string,
  modifiedAt: Date | undefined,
  now: Date,
): SnapshotTime {
  const { time, text: matchedNamePart, hasZone, isDateOnly } = namedTime;
  if (
    isDateOnly &&
    modifiedAt !== undefined &&
    matchesModificationTime(namedTime, modifiedAt) &&
    modifiedAt <= now
  ) {
    return {
      time: modifiedAt,
      from: 'file',
      how: `its modification time, which matches the date in ${nameDescription}`,
    };
  }
  const timeZoneNote = hasZone ? '' : ', assumed to be UTC';
  const timeSourceDescription = isDateOnly
    ? `midnight on the date in ${nameDescription}`
    : `taken from ${nameDescription}`;
  return {
    time: pickEarlierDate(time, now),
    from: 'name',
    how: `${timeSourceDescription} (${matchedNamePart}${timeZoneNote})`,
  };
}

/** Chooses the only time, or the only one that agrees with the modification time. */
function chooseTimeInFileName(
  times: readonly NamedTime[],
  modifiedAt: Date | undefined,
  file: string,
): NamedTime {
  const [firstTime, ...otherTimes] = times;
  if (otherTimes.length === 0) return firstTime!;
  const [matchingTime, ...otherMatches] = times.filter(
    (each) => modifiedAt !== undefined && matchesModificationTime(each, modifiedAt),
  );
  if (matchingTime !== undefined && otherMatches.length === 0) return matchingTime;
  const candidateIsoTimes = times.map(({ time }) => time.toISOString().replace('.000Z', 'Z'));
  throw new SnapshotOperationError(
    'import.no-time',
    `The time in the name of ${file} is ambiguous: ${candidateIsoTimes.join(', ')}.`,
    {
      advice: 'Use --time to give the time when it was taken.',
    },
  );
}

/**
 * Checks a time found in the file name against the modification time. Writing the file may take up to an hour, and a
 * time without a zone may be any local time.
 */
function matchesModificationTime({ time, hasZone, isDateOnly }: NamedTime, modifiedAt: Date): boolean {
  const timeZoneToleranceMs = hasZone ? 0 : 14 * HOUR_MS;
  const offsetMs = modifiedAt.getTime() - time.getTime();
  return (
    offsetMs >= -timeZoneToleranceMs && offsetMs <= timeZoneToleranceMs + (isDateOnly ? 24 : 1) * HOUR_MS
  );
}

function pickEarlierDate(a: Date, b: Date): Date {
  return a < b ? a : b;
}

/** A time found in a file name. */
interface NamedTime {
  readonly time: Date;
  /** The matched part of the name. */
  readonly text: string;
  /** False if the name has no time zone, in which case UTC is assumed. */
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
const ZONE = String.raw`(?<zone>Z|[+]\d\d:?\d\d|-\d\d:\d\d)?`;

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
  const utcOffsetText = zone === undefined || /z/i.test(zone) ? 'Z' : `${zone.slice(0, 3)}:${zone.slice(-2)}`;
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

import path from 'node:path';
import { MAX_CLOCK_SKEW_MS, type Packing, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { HOUR_MS } from '@etcd-kloset/timing';
import {
  ASSUMED_UTC,
  chooseNameTimeZone,
  type LocalTimeInName,
  MAX_UTC_OFFSET_MS,
  type NameTimeZone,
  type TimeZoneOptions,
  toInstant,
} from './name-time-zone.ts';
import { findTimesInName, type NamedTime } from './times-in-name.ts';

/** When a snapshot file was taken, and how that was determined. */
export interface SnapshotTime {
  readonly time: Date;
  /** The source: the user's option, a file or folder name, the archive entry, or the modification time. */
  readonly from: 'option' | 'name' | 'archive' | 'file';
  /** A description of where the time came from. It continues the sentence "the time of FILE is …, ". */
  readonly how: string;
  /** Set if the time comes from a name that has a time of day but no zone. */
  readonly zone?: NameTimeZone;
}

export interface TimeClues {
  readonly file: string;
  readonly packing: Packing;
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

/** An abbreviation as `date +%Z` prints it, or a negative offset as `date +%z` does, at the start of a text. */
const ZONE_HINT =
  /^(?:[-_. ]?(?:[ECMP][SD]T|[CEW]ES?T|A[CEKW][SD]T|NZ[SD]T|[BHIJK]ST|HKT|SGT|MSK|UTC|GMT)(?![A-Za-z])|-(?:0[2-9]|1[01])[03]0(?!\d))/;

/**
 * Chooses the time zone of the names of the files of one import.
 * @throws SnapshotOperationError `import.no-time` if the zone is unknown
 */
export function determineNameTimeZone(
  files: readonly TimeClues[],
  options: TimeZoneOptions,
  now: Date,
): NameTimeZone {
  const localTimes = files.flatMap((clues): LocalTimeInName[] => {
    const { name = '', times = [] } =
      (clues.given === undefined ? findNameWithTimes(clues) : undefined) ?? {};
    return times
      .filter(({ hasZone, isDateOnly }) => !hasZone && !isDateOnly)
      .map(({ time, text }) => ({
        file: clues.file,
        wallClockMs: +time,
        modifiedAtMs: listModificationTimesMs(clues),
        hasZoneHint: ZONE_HINT.test(name.slice(name.indexOf(text) + text.length)),
      }));
  });
  return chooseNameTimeZone(localTimes, options, now);
}

/** A zip archive is left out, because its times may themselves be local. */
function listModificationTimesMs({ modified, kept, packing }: TimeClues): number[] {
  return [modified, packing === 'zip' ? undefined : kept].filter((time) => time !== undefined).map(Number);
}

interface NameWithTimes {
  readonly name: string;
  readonly description: string;
  readonly times: readonly NamedTime[];
}

/** Returns the first of a file's names with a time that may be in the past. */
function findNameWithTimes({ file, entry, modified, now }: TimeClues): NameWithTimes | undefined {
  const mayBePast = (each: NamedTime): boolean => {
    // East of UTC, a local time can look like a future one.
    const mayBeLocal =
      !each.hasZone &&
      (!each.isDateOnly || (modified !== undefined && matchesModificationTime(each, modified)));
    return +each.time <= +now + MAX_CLOCK_SKEW_MS + (mayBeLocal ? MAX_UTC_OFFSET_MS : 0);
  };
  return [
    { name: path.basename(file), description: 'its name' },
    { name: path.posix.basename(entry ?? ''), description: 'its name in the archive' },
    // Some tools create one folder per snapshot and give all files the same name. Folder names contain many kinds of
    // numbers, so a date counts only together with a time of day.
    {
      name: modified === undefined ? '' : path.basename(path.dirname(path.resolve(file))),
      description: 'the name of its folder',
      needsTimeOfDay: true,
    },
  ]
    .map(({ name, description, needsTimeOfDay = false }) => ({
      name,
      description,
      times: findTimesInName(name).filter((each) => mayBePast(each) && !(needsTimeOfDay && each.isDateOnly)),
    }))
    .find(({ times }) => times.length > 0);
}

/**
 * Determines when a snapshot file was taken. A time in the name takes precedence, because copying changes the
 * modification time. Future times are never used, because such a snapshot would count as the latest one until
 * then.
 * @param zone the result of {@link determineNameTimeZone}
 * @throws SnapshotOperationError `import.no-time` if the time is ambiguous, unknown or in the future
 */
export function determineSnapshotTime(clues: TimeClues, zone: NameTimeZone = ASSUMED_UTC): SnapshotTime {
  const { file, given: explicitTime, kept: archiveEntryTime, modified: modifiedAt, now } = clues;
  if (explicitTime !== undefined) return { time: explicitTime, from: 'option', how: 'as given with --time' };
  const latestAllowedMs = now.getTime() + MAX_CLOCK_SKEW_MS;
  const named = findNameWithTimes(clues);
  if (named !== undefined)
    return toSnapshotTime(
      chooseTimeInFileName(named.times, modifiedAt, file),
      named.description,
      clues,
      zone,
    );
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
    how: 'its modification time, because its name contains no past time',
  };
}

function toSnapshotTime(
  namedTime: NamedTime,
  nameDescription: string,
  clues: TimeClues,
  zone: NameTimeZone,
): SnapshotTime {
  const { file, modified: modifiedAt, now } = clues;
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
  const instant = hasZone
    ? time
    : toInstant({ wallClockMs: +time, modifiedAtMs: listModificationTimesMs(clues) }, zone.timeZone);
  if (!isDateOnly && +instant > +now + MAX_CLOCK_SKEW_MS)
    throw new SnapshotOperationError(
      'import.no-time',
      `In the time zone ${zone.timeZone}, the time in the name of ${file} is in the future.`,
      {
        advice: 'Give the right zone with --time-zone, or the time with --time.',
      },
    );
  const timeZoneNote = hasZone ? '' : `, ${describeNameTimeZone(zone)}`;
  const timeSourceDescription = isDateOnly
    ? `midnight on the date in ${nameDescription}`
    : `taken from ${nameDescription}`;
  return {
    time: pickEarlierDate(instant, now),
    from: 'name',
    how: `${timeSourceDescription} (${matchedNamePart}${timeZoneNote})`,
    ...(!hasZone && !isDateOnly && { zone }),
  };
}

/** The result continues a sentence about a time, such as "its name has 02:00, …". */
export function describeNameTimeZone({ timeZone, from }: NameTimeZone): string {
  if (from === 'assumption') return `assumed to be ${timeZone}`;
  return `in ${timeZone} according to ${from === 'option' ? '--time-zone' : 'the modification time'}`;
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
  const timeZoneToleranceMs = hasZone ? 0 : MAX_UTC_OFFSET_MS;
  const offsetMs = modifiedAt.getTime() - time.getTime();
  return (
    offsetMs >= -timeZoneToleranceMs && offsetMs <= timeZoneToleranceMs + (isDateOnly ? 24 : 1) * HOUR_MS
  );
}

function pickEarlierDate(a: Date, b: Date): Date {
  return a < b ? a : b;
}

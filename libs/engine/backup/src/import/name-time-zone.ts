/* A cron job names its files with `date`, in its host's time zone. The modification times show which zone that was. */
import { MAX_CLOCK_SKEW_MS, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { DAY_MS, getUtcOffsetMs, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';

/** A time of day in a file's name that does not say which zone it is in. */
export interface LocalTimeInName {
  readonly file: string;
  /** The time, read as if it were UTC. */
  readonly wallClockMs: number;
  /** The modification times of the file, and of the database in its archive. */
  readonly modifiedAtMs: readonly number[];
  /** Whether something that looks like a zone follows the time, such as `EST`, whose meaning is not certain. */
  readonly hasZoneHint: boolean;
}

export interface TimeZoneOptions {
  /** The zone of times in file names, such as `Europe/Berlin` or `+08:00`. Default: it is detected. */
  readonly timeZone?: string | undefined;
  /** Whether UTC is assumed if nothing shows another zone. Otherwise the import then fails. Default: true. */
  readonly mayAssumeUtc?: boolean | undefined;
  /** This machine's time zone. */
  readonly localTimeZone?: string | undefined;
}

export interface NameTimeZone {
  readonly timeZone: string;
  readonly from: 'option' | 'modification-times' | 'assumption';
}

export const ASSUMED_UTC: NameTimeZone = { timeZone: 'UTC', from: 'assumption' };

/** A script reads the clock shortly before it saves the snapshot, or just afterwards. */
const WRITE_DELAY_MS = { min: -MINUTE_MS, max: 10 * MINUTE_MS };
export const MAX_UTC_OFFSET_MS = 14 * HOUR_MS;
const WHOLE_HOUR_OFFSETS = Array.from({ length: 26 }, (_, index) => index - 11);
const FRACTIONAL_OFFSETS = [-9.5, -3.5, -2.5, 3.5, 4.5, 5.5, 5.75, 6.5, 8.75, 9.5, 10.5, 12.75, 13.75];
/** The offsets that are in use, except that of UTC. */
const OTHER_OFFSETS = [...WHOLE_HOUR_OFFSETS, ...FRACTIONAL_OFFSETS]
  .filter((hours) => hours !== 0)
  .map(formatOffset);

/**
 * Chooses one time zone for all files of an import. A copy that was made whole hours after a backup also matches
 * some zone, so most files must match the zone, and none may match only another one.
 *
 * @throws SnapshotOperationError `import.no-time`, which asks for the zone
 */
export function chooseNameTimeZone(
  times: readonly LocalTimeInName[],
  { timeZone, mayAssumeUtc = true, localTimeZone = 'UTC' }: TimeZoneOptions,
  now: Date,
): NameTimeZone {
  if (timeZone !== undefined) return { timeZone, from: 'option' };
  if (times.length === 0) return ASSUMED_UTC;
  const listMatches = (zone: string): LocalTimeInName[] => times.filter((time) => matchesZone(time, zone));
  const matchesByOffset = new Map(['UTC', ...OTHER_OFFSETS].map((zone) => [zone, listMatches(zone)]));
  const timesWithAnyMatch = new Set([...matchesByOffset.values()].flat());
  // One file is no evidence for an offset that is neither UTC nor this machine's.
  const candidates = ['UTC', localTimeZone, ...(times.length > 1 ? OTHER_OFFSETS : [])];
  const detectedZone = candidates.find((zone) => {
    const matches = matchesByOffset.get(zone) ?? listMatches(zone);
    return matches.length > times.length / 2 && matches.length >= timesWithAnyMatch.size;
  });
  if (detectedZone !== undefined) return { timeZone: detectedZone, from: 'modification-times' };

  const suspectedOffsets = OTHER_OFFSETS.filter(
    (offset) => matchesByOffset.get(offset)!.length >= Math.min(2, times.length),
  );
  const contradictsUtc = ({ wallClockMs, hasZoneHint }: LocalTimeInName): boolean =>
    hasZoneHint || wallClockMs > +now + MAX_CLOCK_SKEW_MS;
  if (mayAssumeUtc && suspectedOffsets.length === 0 && !times.some(contradictsUtc)) return ASSUMED_UTC;
  const names =
    times.length === 1
      ? `name of ${times[0]!.file}`
      : `names of ${times.length} files, such as ${times[0]!.file},`;
  const suspicion =
    suspectedOffsets.length === 0 ? '' : ` The modification times suggest ${suspectedOffsets.join(' or ')}.`;
  throw new SnapshotOperationError(
    'import.no-time',
    `The time zone in the ${names} is unknown.${suspicion}`,
    {
      advice:
        'Give the zone of the host that named the files, such as --time-zone UTC or --time-zone Europe/Berlin.',
    },
  );
}

/**
 * Returns the instant at which a zone's clocks showed a time. If they showed it twice, the modification time decides,
 * and otherwise the later one is used, so that the snapshot never appears to precede a change that it contains.
 */
export function toInstant(
  time: Pick<LocalTimeInName, 'wallClockMs' | 'modifiedAtMs'>,
  timeZone: string,
): Date {
  const { wallClockMs, modifiedAtMs } = time;
  const candidates = [-DAY_MS, DAY_MS].map(
    (shift) => wallClockMs - getUtcOffsetMs(wallClockMs + shift, timeZone),
  );
  const instants = candidates.filter((each) => each + getUtcOffsetMs(each, timeZone) === wallClockMs);
  return new Date(
    instants.find((each) => wasWrittenAt(each, modifiedAtMs)) ?? instants.at(-1) ?? candidates[0]!,
  );
}

function matchesZone(time: LocalTimeInName, timeZone: string): boolean {
  return wasWrittenAt(+toInstant(time, timeZone), time.modifiedAtMs);
}

function wasWrittenAt(instantMs: number, modifiedAtMs: readonly number[]): boolean {
  return modifiedAtMs.some(
    (each) => each - instantMs >= WRITE_DELAY_MS.min && each - instantMs <= WRITE_DELAY_MS.max,
  );
}

function formatOffset(hours: number): string {
  return `${hours < 0 ? '-' : '+'}${new Date(Math.abs(hours) * HOUR_MS).toISOString().slice(11, 16)}`;
}

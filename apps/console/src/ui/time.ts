/* Every absolute time in the console names its zone. The default is UTC, which the CLI prints too. */
import { parseDuration as parseMilliseconds } from '@etcd-kloset/timing';

const ZONE_SETTING = 'time-zone';

export function usesUtc(): boolean {
  return !('document' in globalThis) || localStorage.getItem(ZONE_SETTING) !== 'local';
}

/** Reloads the page, so that every time on it is formatted again. */
export function setTimeZoneAndReload(zone: 'utc' | 'local'): void {
  localStorage.setItem(ZONE_SETTING, zone);
  location.reload();
}

/** Minutes east of UTC at the given time, in the zone that the user has chosen. */
export function getZoneOffsetMinutes(time: number): number {
  return usesUtc() ? 0 : -new Date(time).getTimezoneOffset();
}

/** Formats an offset in minutes as `UTC` or `UTC+01:00`. */
export function formatZone(offsetMinutes = getZoneOffsetMinutes(Date.now())): string {
  if (offsetMinutes === 0) return 'UTC';
  const hoursAndMinutes = new Date(Math.abs(offsetMinutes) * 60_000).toISOString().slice(11, 16);
  return `UTC${offsetMinutes < 0 ? '-' : '+'}${hoursAndMinutes}`;
}

/** `2026-12-21 06:10:39 UTC`. */
export function formatTime(
  time: string | number,
  offsetMinutes = getZoneOffsetMinutes(+new Date(time)),
): string {
  const isoTimeInZone = new Date(+new Date(time) + offsetMinutes * 60_000).toISOString();
  return `${isoTimeInZone.slice(0, 10)} ${isoTimeInZone.slice(11, 19)} ${formatZone(offsetMinutes)}`;
}

/** The label of a tick on a time axis: the month and day at midnight, and the time otherwise. */
export function formatAxisTime(time: number): string {
  const [date = '', timeOfDay = ''] = formatTime(time).split(' ');
  return timeOfDay === '00:00:00' ? date.slice(5) : timeOfDay.slice(0, 5);
}

/** `13:17, 14:17 UTC`. A time includes its date when the day changes. */
export function formatTimeList(times: readonly string[]): string {
  const dateTimeZoneParts = [Date.now(), ...times].map(
    (time) => formatTime(time).split(' ') as [string, string, string],
  );
  return dateTimeZoneParts
    .slice(1)
    .map(([date, timeOfDay, zone], at) => {
      const datePrefix = date === dateTimeZoneParts[at]![0] ? '' : `${date.slice(5)} `;
      return `${datePrefix}${timeOfDay.slice(0, 5)}${zone === dateTimeZoneParts[at + 2]?.[2] ? '' : ` ${zone}`}`;
    })
    .join(', ');
}

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };

/**
 * Parses a duration as the command line accepts it (`90s`, `1h30m`) or as the console prints it (`10 min`).
 *
 * @returns whole seconds, or undefined for any other text
 */
export function parseDuration(text: string): number | undefined {
  try {
    const seconds =
      parseMilliseconds(
        text
          .trim()
          .replace(/ (?=[a-z])|(?<=[a-z]) /g, '')
          .replace('min', 'm'),
      ) / 1000;
    return Number.isInteger(seconds) ? seconds : undefined;
  } catch {
    return undefined;
  }
}

/** The inverse of {@link parseDuration}, in the largest unit that needs no rounding. */
export function formatExactDuration(seconds: number): string {
  const unit = ['d', 'h', 'm'].find((each) => seconds % UNIT_SECONDS[each]! === 0) ?? 's';
  return `${seconds / UNIT_SECONDS[unit]!}${unit}`;
}

const DATE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC)?([+-]\d\d:\d\d)?$/;

/**
 * Parses `10m ago`, an RFC 3339 time, or a time as the console prints it. A time without a zone is in the chosen zone.
 *
 * @returns an RFC 3339 time in UTC, or undefined for any other text
 */
export function parseTime(text: string, now = Date.now()): string | undefined {
  const ageSeconds = text.trim().endsWith(' ago') ? parseDuration(text.trim().slice(0, -4)) : undefined;
  const [, date, timeOfDay, utcSuffix, offset] = DATE_TIME.exec(text.trim()) ?? [];
  // `Date.parse` would turn February 30 into a day in March.
  if (date !== undefined && new Date(date).getUTCDate() !== Number(date.slice(8))) return undefined;
  const zone = offset ?? (utcSuffix !== undefined || usesUtc() ? 'Z' : '');
  const time = new Date(
    ageSeconds === undefined ? Date.parse(`${date}T${timeOfDay}${zone}`) : now - ageSeconds * 1000,
  );
  return Number.isNaN(+time) ? undefined : time.toISOString();
}

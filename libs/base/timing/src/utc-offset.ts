import { HOUR_MS, MINUTE_MS } from './units.ts';

const MAX_CACHED = 1000;
const offsetFormatters = new Map<string, Intl.DateTimeFormat>();

/** The UTC offset of a time zone at an instant, in milliseconds. */
export function getUtcOffsetMs(time: number, timeZone: string): number {
  const offsetFormatter =
    offsetFormatters.get(timeZone) ?? new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  if (offsetFormatters.size >= MAX_CACHED) offsetFormatters.clear();
  offsetFormatters.set(timeZone, offsetFormatter);
  const [, sign, hours, minutes] = /GMT([+-])(\d\d):(\d\d)/.exec(offsetFormatter.format(time)) ?? [];
  if (sign === undefined) return 0;
  const absoluteOffsetMs = Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS;
  return sign === '+' ? absoluteOffsetMs : -absoluteOffsetMs;
}

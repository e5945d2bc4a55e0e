/**
 * Parsers for times and durations from user input. Their error messages continue a sentence that starts with
 * the input, such as "is in the future".
 */

const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 } as const;

/** Parses a duration such as `90s`, `2h`, `1h30m` or `1d` into milliseconds. */
export function parseDuration(text: string): number {
  const amountAndUnitMatches = [...text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d|w)/g)];
  if (
    amountAndUnitMatches.length === 0 ||
    amountAndUnitMatches.map(([matchedText]) => matchedText).join('') !== text
  ) {
    throw new Error('is not a duration such as 90s, 30m, 2h or 1d');
  }
  const durationMs = amountAndUnitMatches.reduce(
    (sum, [, amountText, unit]) => sum + Number(amountText) * UNIT_MS[unit as keyof typeof UNIT_MS],
    0,
  );
  if (!Number.isSafeInteger(Math.round(durationMs))) throw new Error('is too long');
  return Math.round(durationMs);
}

/** RFC 3339, and the forms that Go, PostgreSQL, `date` and `kubectl` print. */
const TIME =
  /^(\d{4}-\d\d-\d\d)(?:[Tt ](\d\d:\d\d(?::\d\d(?:[.,]\d{1,9})?)?) ?(?:([Zz]|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{2,5})?)?)?$/;
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
/** RFC 2822, as in `kubectl describe` and HTTP: `Tue, 24 Nov 2026 20:00:00 +0100`. */
const RFC_2822 = /^(?:[A-Za-z]{3},? )?(?<day>\d\d?) (?<month>[A-Za-z]{3}) (?<year>\d{4}) (?<rest>\d.*)$/;
/** The default output of `date`: `Tue Nov 24 20:00:00 UTC 2026`. */
const UNIX_DATE = /^[A-Za-z]{3} (?<month>[A-Za-z]{3}) (?<day>\d\d?) (?<rest>\d.*) (?<year>\d{4})$/;
const UNIT_WORDS = /\s*(?:(s)ec(?:ond)?s?|(m)in(?:ute)?s?|(h)(?:ou)?rs?|(d)ays?|(w)eeks?)\b/gi;

/** Unix timestamps from 2001 on. A smaller number is more likely a date, a revision or a typing mistake. */
const SECONDS = /^[1-9]\d{9}$/;
const MILLISECONDS = /^[1-9]\d{12}$/;

/**
 * Parses a time in the past. It accepts RFC 3339 (`2026-11-24T20:00:00Z`), a date (midnight UTC), a Unix
 * timestamp in seconds or milliseconds (distinguished by the number of digits), and a relative time such as
 * `10m ago`.
 */
export function parsePastTime(input: string): Date {
  // `date` and systemd write a Unix timestamp with a leading @.
  const text = input.trim().replace(/^@(?=\d+$)/, '');
  const [, textBeforeAgo] = /^(.+) ago$/i.exec(text) ?? [];
  const compactDurationText = textBeforeAgo
    ?.replace(/^an? /i, '1 ')
    .replace(UNIT_WORDS, (word) => word.trim()[0]!.toLowerCase())
    .replace(/\s+/g, '');
  const time =
    compactDurationText !== undefined
      ? new Date(Date.now() - parseDuration(compactDurationText))
      : SECONDS.test(text)
        ? new Date(Number(text) * 1000)
        : MILLISECONDS.test(text)
          ? new Date(Number(text))
          : parseAbsoluteTime(text);
  if (time.getTime() > Date.now()) throw new Error('is in the future');
  // The negated comparison also catches NaN, which results from a time too far in the past for a Date.
  if (!(time.getTime() >= 0)) throw new Error('is before 1970');
  return time;
}

/** Parses the target of a point-in-time recovery: a past time, or `now` for the newest stored write. */
export function parseTargetTime(text: string): Date | 'now' {
  return text.trim().toLowerCase() === 'now' ? 'now' : parsePastTime(text);
}

/** Parses a time in the future, given in RFC 3339 or as a date (midnight UTC). */
export function parseFutureTime(text: string): Date {
  const time = parseAbsoluteTime(text);
  if (time.getTime() <= Date.now()) throw new Error('is in the past');
  return time;
}

function parseAbsoluteTime(input: string): Date {
  const text = convertMonthNameDateToIso(input.trim().replace(/\s+/g, ' '));
  const match = TIME.exec(text);
  if (match === null) {
    if (/^\d{4}-\d\d-\d\d[Tt ][\d:.]+ [A-Z]{2,5}$/.test(text))
      throw new Error(
        'names its time zone by an ambiguous abbreviation: use UTC, or an offset such as +01:00',
      );
    throw new Error(
      'is not a time such as 2026-11-24T20:00:00Z, "10m ago", or 1795550400 for the seconds since 1970',
    );
  }
  const [, isoDateText, timeOfDay, utcDesignator, offsetHours, offsetMinutes = '00'] = match;
  if (timeOfDay !== undefined && utcDesignator === undefined && offsetHours === undefined)
    throw new Error('has no time zone: add Z for UTC, or an offset such as +01:00');
  const normalizedTimeOfDay = timeOfDay?.replace(',', '.') ?? '00:00:00';
  const timeWithSeconds =
    normalizedTimeOfDay.length === 5 ? `${normalizedTimeOfDay}:00` : normalizedTimeOfDay;
  const zoneOffsetText = offsetHours === undefined ? 'Z' : `${offsetHours}:${offsetMinutes}`;
  const time = new Date(`${isoDateText}T${timeWithSeconds}${zoneOffsetText}`);
  const midnightUtc = new Date(`${isoDateText}T00:00:00Z`);
  if (Number.isNaN(time.getTime()) || Number.isNaN(midnightUtc.getTime()))
    throw new Error('is not a time that exists');
  // JavaScript would silently turn 31 February into 3 March.
  if (!midnightUtc.toISOString().startsWith(isoDateText!)) throw new Error('is not a time that exists');
  return time;
}

/** Rewrites a date with a month name as `YYYY-MM-DD`. Other text is returned unchanged. */
function convertMonthNameDateToIso(text: string): string {
  const {
    day,
    month: monthName = '',
    year,
    rest: timeAndZoneText,
  } = (RFC_2822.exec(text) ?? UNIX_DATE.exec(text))?.groups ?? {};
  const monthNumber = MONTHS.indexOf(monthName.toLowerCase()) + 1;
  return monthNumber === 0
    ? text
    : `${year!}-${String(monthNumber).padStart(2, '0')}-${day!.padStart(2, '0')} ${timeAndZoneText!}`;
}

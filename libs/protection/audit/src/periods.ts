import { UsageError } from '@etcd-kloset/errors';
import { DAY_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import { JOURNAL_RETENTION_MS } from '@etcd-kloset/kloset';

/** Milliseconds since the Unix epoch. The end is not part of the period. */
export interface Period {
  readonly start: number;
  readonly end: number;
}

const DEFAULT_DAYS = 30;

/** Converts the first and the last day (UTC) of a report to a period that ends now at the latest. @throws UsageError */
export function resolveReportPeriod(
  { from, to }: { readonly from?: string | undefined; readonly to?: string | undefined },
  now: Date,
): Period {
  const end = Math.min(+now + 1, to === undefined ? Infinity : parseDay(to) + DAY_MS);
  const start = from === undefined ? (Math.ceil(end / DAY_MS) - DEFAULT_DAYS) * DAY_MS : parseDay(from);
  if (start >= end)
    throw new UsageError(
      'The first day of the report is in the future, or after its last day.',
      'Choose an earlier first day. Days are in UTC.',
    );
  if (end - start > JOURNAL_RETENTION_MS)
    throw new UsageError(
      `A report covers at most ${JOURNAL_RETENTION_MS / DAY_MS} days.`,
      'Choose a later first day.',
    );
  return { start, end };
}

function parseDay(text: string): number {
  if (z.iso.date().safeParse(text).success && Date.parse(text) >= 0) return Date.parse(text);
  throw new UsageError(`${JSON.stringify(text)} is not a day since 1970.`, 'Write a day as 2026-10-01.');
}

export function splitIntoDays({ start, end }: Period): Period[] {
  if (start >= end) return [];
  const midnight = Math.floor(start / DAY_MS) * DAY_MS;
  return Array.from({ length: Math.ceil((end - midnight) / DAY_MS) }, (_, index) => ({
    start: Math.max(start, midnight + index * DAY_MS),
    end: Math.min(end, midnight + (index + 1) * DAY_MS),
  }));
}

/** Returns the parts of the periods that lie within `bounds`, in order and without overlaps. */
export function mergeWithin(periods: readonly Period[], bounds: Period): Period[] {
  const merged: Period[] = [];
  for (const period of periods.toSorted((a, b) => a.start - b.start)) {
    const start = Math.max(period.start, bounds.start);
    const end = Math.min(period.end, bounds.end);
    if (start >= end) continue;
    const last = merged.at(-1);
    if (last === undefined || last.end < start) merged.push({ start, end });
    else merged[merged.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return merged;
}

/** Returns how many milliseconds of `bounds` the periods cover. */
export function measureWithin(periods: readonly Period[], bounds: Period): number {
  return mergeWithin(periods, bounds).reduce((sum, { start, end }) => sum + end - start, 0);
}

export function toTimestamp(ms: number): string {
  return new Date(ms).toISOString();
}

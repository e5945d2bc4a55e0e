import { createHash } from 'node:crypto';
import {
  FULL_SHARE,
  findLastFullReadStart,
  isDigestInReadRange,
  addDigestRangeToReadProgress,
  type ReadProgress,
  computeDigestRangeToRead,
} from './check-reports.ts';

const DAY = 86_400_000;
const START = Date.UTC(2026, 0, 1);

const digests = Array.from({ length: 300 }, (_, i) => createHash('sha256').update(String(i)).digest('hex'));

/** Simulates checks on the given days, and returns the longest time in days that any object went unread. */
function longestUnread(days: readonly number[], withinDays: number, isWritten = true): number {
  const lastRead = new Map(digests.map((digest) => [digest, days[0]!]));
  let longest = 0;
  let read: ReadProgress | undefined;
  for (const day of days) {
    const now = new Date(START + day * DAY);
    const share = computeDigestRangeToRead(withinDays * DAY, now, read);
    if (isWritten) read = addDigestRangeToReadProgress(share, now, read);
    for (const digest of digests) {
      if (!isDigestInReadRange(share, digest)) continue;
      longest = Math.max(longest, day - lastRead.get(digest)!);
      lastRead.set(digest, day);
    }
  }
  return Math.max(longest, ...[...lastRead.values()].map((last) => days.at(-1)! - last));
}

const every = (step: number, count: number): number[] => Array.from({ length: count }, (_, i) => i * step);

describe('the share of objects that a check reads', () => {
  it.each([1, 7, 1 / 24, 10, 20])('covers everything within 30 days, with a check every %d days', (step) => {
    expect(longestUnread(every(step, Math.ceil(100 / step)), 30)).toBeLessThanOrEqual(30);
  });

  it('catches up after missed days', () => {
    const workdays = every(1, 140).filter((day) => day % 7 < 5);
    // Without catching up, the 29 checks of a full round would take 40 days.
    expect(longestUnread(workdays, 30)).toBeLessThanOrEqual(32);
  });

  it('is derived from the date if there is no earlier report', () => {
    expect(longestUnread(every(1, 100), 30, false)).toBeLessThanOrEqual(30);
  });

  it('is small for a daily check', () => {
    const now = new Date(START);
    const { width } = computeDigestRangeToRead(
      30 * DAY,
      now,
      addDigestRangeToReadProgress(FULL_SHARE, new Date(START - DAY), undefined),
    );
    expect(width / FULL_SHARE.width).toBeCloseTo(1 / 29);
  });

  it('is one day’s share if the last report is dated in the future', () => {
    const ahead = addDigestRangeToReadProgress(FULL_SHARE, new Date(START + 300 * DAY), undefined);
    expect(computeDigestRangeToRead(30 * DAY, new Date(START), ahead).width / FULL_SHARE.width).toBeCloseTo(
      1 / 29,
    );
  });

  it('reports the start of the last complete round once there is one', () => {
    let read: ReadProgress | undefined;
    const since: (string | undefined)[] = [];
    for (let day = 0; day < 40; day++) {
      const now = new Date(START + day * DAY);
      read = addDigestRangeToReadProgress(computeDigestRangeToRead(30 * DAY, now, read), now, read);
      since.push(findLastFullReadStart(read));
    }
    expect(since[27]).toBeUndefined();
    expect(since[28]).toBe(new Date(START).toISOString());
    expect(since[39]).toBe(new Date(START + 11 * DAY).toISOString());
    expect(read!.runs.length).toBeLessThan(31);
    expect(findLastFullReadStart(addDigestRangeToReadProgress(FULL_SHARE, new Date(START), read))).toBe(
      new Date(START).toISOString(),
    );
  });
});

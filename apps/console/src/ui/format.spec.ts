import {
  asSentence,
  formatBytes,
  formatRelativeTime,
  formatDuration,
  formatCountWithNoun,
} from './format.ts';

describe('formatting', () => {
  it('chooses a suitable unit for bytes', () => {
    expect([0, 999, 1000, 25_400_000, 2.1e12].map(formatBytes)).toEqual([
      '0 B',
      '999 B',
      '1.0 kB',
      '25.4 MB',
      '2.1 TB',
    ]);
    // This value would round to 1000.0 kB.
    expect(formatBytes(999_960)).toBe('1.0 MB');
  });

  it('adds a second unit to durations of one or two hours or days', () => {
    const seconds = [0, 40, 90, 3600, 4800, 10_800, 93_600, 864_000];
    expect(seconds.map(formatDuration)).toEqual([
      '0 s',
      '40 s',
      '1 min',
      '1 h',
      '1 h 20 min',
      '3 h',
      '1 d 2 h',
      '10 d',
    ]);
  });

  it('distinguishes past from future times', () => {
    const now = Date.parse('2026-12-21T12:00:00Z');
    expect(formatRelativeTime('2026-12-21T09:00:00Z', now)).toBe('3 h ago');
    expect(formatRelativeTime('2026-12-21T12:12:00Z', now)).toBe('in 12 min');
    expect(formatRelativeTime('2026-12-21T12:00:02Z', now)).toBe('just now');
  });

  it('pluralizes counts and separates thousands', () => {
    expect([1, 999, 6900, 1_234_567].map((count) => formatCountWithNoun(count, 'key'))).toEqual([
      '1 key',
      '999 keys',
      '6,900 keys',
      '1,234,567 keys',
    ]);
  });
});

it('asSentence completes a message, and keeps the case of a name', () => {
  expect(asSentence('the probe ended with exit code 1')).toBe('The probe ended with exit code 1.');
  expect(asSentence('archive lacks 2 snapshots.')).toBe('archive lacks 2 snapshots.');
});

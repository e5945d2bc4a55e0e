import { formatExactDuration, formatTime, parseDuration, parseTime } from './time.ts';

const TIME = '2026-12-21T23:10:39.000Z';

describe('times in the console', () => {
  it('name their zone', () => {
    expect(formatTime(TIME)).toBe('2026-12-21 23:10:39 UTC');
    expect(formatTime(TIME, 60)).toBe('2026-12-22 00:10:39 UTC+01:00');
    expect(formatTime(TIME, -210)).toBe('2026-12-21 19:40:39 UTC-03:30');
  });

  it('can be pasted back in any zone, and from the CLI', () => {
    for (const offset of [0, 60, -210]) expect(parseTime(formatTime(TIME, offset))).toBe(TIME);
    expect(parseTime('2026-12-21T23:10:39Z')).toBe(TIME);
    expect(parseTime('10m ago', Date.parse(TIME) + 600_000)).toBe(TIME);
  });

  it('are rejected if they are incomplete or impossible', () => {
    for (const text of [
      '',
      ' 00:00',
      '2026-12-21',
      '2026-13-01 10:00',
      '2026-02-30 10:00',
      'ten minutes ago',
    ])
      expect(parseTime(text)).toBeUndefined();
  });
});

it('the console formats a duration for a form field without losing precision', () => {
  for (const seconds of [10, 90, 5400, 93_600, 172_800])
    expect(parseDuration(formatExactDuration(seconds))).toBe(seconds);
  expect(formatExactDuration(93_600)).toBe('26h');
});

it('the console accepts the durations of the command line, and only whole seconds', () => {
  expect(['1h30m', '1 h 30 min', ' 90m ', '1.5h'].map(parseDuration)).toEqual([5400, 5400, 5400, 5400]);
  for (const text of ['', '90', '1 0m', '500ms', 'soon']) expect(parseDuration(text)).toBeUndefined();
});

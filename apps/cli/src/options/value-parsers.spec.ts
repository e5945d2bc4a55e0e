import {
  parseClusterName,
  duration,
  parseLabel,
  pastTime,
  parseTimeout,
  parseWholeNumber,
} from './value-parsers.ts';

describe('the duration parser', () => {
  it.each([
    ['90s', 90_000],
    ['2h', 7_200_000],
    ['1d', 86_400_000],
    ['1h30m', 5_400_000],
    ['250ms', 250],
    ['1.5h', 5_400_000],
    ['0s', 0],
    ['2w', 1_209_600_000],
  ])('parses %s', (text, ms) => {
    expect(duration(text)).toBe(ms);
  });

  it.each(['', '2', 'h', '2 h', '-2h', '2hours', '2h!', '1e3s', '∞', '99999999999999d'])(
    'refuses %j',
    (text) => {
      expect(() => duration(text)).toThrow(/^is /);
    },
  );

  it('limits a timeout to the range of a timer', () => {
    expect(parseTimeout('5s')).toBe(5000);
    expect(() => parseTimeout('0s')).toThrow('is not a duration between 1ms and 24d');
    expect(() => parseTimeout('25d')).toThrow('is not a duration between 1ms and 24d');
  });
});

describe('parseWholeNumber', () => {
  it('parses safe integers', () => {
    expect(parseWholeNumber('0')).toBe(0);
    expect(parseWholeNumber('1000000000')).toBe(1_000_000_000);
  });

  it.each(['', '-1', '1.5', '1e9', '0x10', 'a', '9007199254740993'])('refuses %j', (text) => {
    expect(() => parseWholeNumber(text)).toThrow('is not a whole number');
  });
});

describe('pastTime', () => {
  it.each([
    ['2026-05-01T02:03:04Z', '2026-05-01T02:03:04.000Z'],
    ['2026-05-01T02:03:04.5+02:00', '2026-05-01T00:03:04.500Z'],
    ['2026-05-01 02:03Z', '2026-05-01T02:03:00.000Z'],
    ['2026-05-01T02:03:04-0730', '2026-05-01T09:33:04.000Z'],
    ['2026-05-01', '2026-05-01T00:00:00.000Z'],
    ['2024-02-29', '2024-02-29T00:00:00.000Z'],
    ['1700000000', '2023-11-14T22:13:20.000Z'],
    ['@1700000000', '2023-11-14T22:13:20.000Z'],
    ['1700000000123', '2023-11-14T22:13:20.123Z'],
  ])('parses %s', (text, time) => {
    expect(pastTime(text).toISOString()).toBe(time);
  });

  it.each([
    '2026-05-01 02:03:04 UTC',
    '2026-05-01 02:03:04Z',
    '2026-05-01 04:03:04+02',
    '2026-05-01 04:03:04 +0200 CEST',
    '2026-05-01T02:03:04,000000000+00:00',
    'Fri, 01 May 2026 04:03:04 +0200',
    'Fri, 1 May 2026 02:03:04 GMT',
    'Fri May  1 02:03:04 UTC 2026',
  ])('parses %j, as other tools print it', (text) => {
    expect(pastTime(text).toISOString()).toBe('2026-05-01T02:03:04.000Z');
  });

  it.each(['10 minutes ago', '10 min ago', '600 seconds ago', '0 hours 10 minutes ago'])(
    'parses %j',
    (text) => {
      expect(Math.round((Date.now() - pastTime(text).getTime()) / 60_000)).toBe(10);
    },
  );

  it('parses relative times', () => {
    const age = Date.now() - pastTime('1h30m ago').getTime();
    expect(Math.round(age / 1000)).toBe(5400);
    expect(() => pastTime('soon ago')).toThrow('is not a duration');
  });

  it.each([
    ['yesterday', 'is not a time'],
    ['2026-05-01T02:03:04', 'has no time zone'],
    ['2026-05-01 02:03:04 CST', 'ambiguous abbreviation'],
    ['20260501', 'is not a time'],
    ['20260501020304', 'is not a time'],
    ['170000000', 'is not a time'],
    ['9999999999', 'is in the future'],
    ['9999999999999', 'is in the future'],
    ['2026-02-30', 'does not exist|that exists'],
    ['2026-13-01', 'exists'],
    ['2026-05-01T25:00:00Z', 'exists'],
    ['9999-01-01', 'is in the future'],
    ['1969-12-31', 'is before 1970'],
    ['30000w ago', 'is before 1970'],
    ['14880000w ago', 'is before 1970'],
  ])('refuses %j', (text, reason) => {
    expect(() => pastTime(text)).toThrow(new RegExp(reason));
  });
});

describe('parseLabel', () => {
  it('explains why a key is invalid', () => {
    expect(() => parseLabel('_x=y')).toThrow('with a letter or a digit at both ends');
  });

  it('is split at the first =', () => {
    expect(parseLabel('note=a=b, c')).toEqual(['note', 'a=b, c']);
    expect(parseLabel('example.net/team=')).toEqual(['example.net/team', '']);
  });

  it.each(['', 'a', '=b', 'a b=c', '-a=b', 'a=b\n', 'a=\ud800'])('refuses %j', (text) => {
    expect(() => parseLabel(text)).toThrow();
  });
});

describe('parseClusterName', () => {
  it('accepts any single line of text', () => {
    expect(parseClusterName('prod / Zürich')).toBe('prod / Zürich');
  });

  it.each(['', ' a', 'a ', 'a\nb', 'a\u001b[31m', 'x'.repeat(300), '\ud800'])('refuses %j', (text) => {
    expect(() => parseClusterName(text)).toThrow(/^is /);
  });
});

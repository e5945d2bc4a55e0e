import { compareStreamIds, findGapAfter, isStreamId, chooseResumePosition } from './stream.ts';

describe('stream ids', () => {
  it('sort numerically, not alphabetically', () => {
    const ids = ['0-0', '9-1', '10-0', '10-9', '10-10', '1700000000000-0', '18446744073709551615-1'];
    expect([...ids].reverse().sort(compareStreamIds)).toEqual(ids);
    expect(compareStreamIds('5', '5-0')).toBe(0);
  });

  it('are distinguished from any other client input', () => {
    expect(['0', '1700000000000', '1700000000000-12'].every(isStreamId)).toBe(true);
    const others = ['', '$', '-', '+', '>', '1-', '-1', '1-2-3', 'x', '1-1\r\nFLUSHALL', '9'.repeat(30)];
    expect(others.some(isStreamId)).toBe(false);
  });
});

describe('a reader whose last entry was 10-0', () => {
  const info = (first: string | undefined, lastGenerated: string) => ({ first, lastGenerated });

  it('has no gap if that entry still exists or nothing was added after it', () => {
    expect(findGapAfter('10-0', info('5-0', '20-0'))).toBeUndefined();
    expect(findGapAfter('10-0', info('10-0', '10-0'))).toBeUndefined();
    expect(findGapAfter('10-0', info(undefined, '10-0'))).toBeUndefined();
    expect(findGapAfter('0-0', info('5-0', '20-0'))).toBeUndefined();
    expect(findGapAfter('0', undefined)).toBeUndefined();
    expect(chooseResumePosition('10-0', info('5-0', '20-0'))).toBe('10-0');
  });

  it('has a gap if that entry was trimmed', () => {
    expect(findGapAfter('10-0', info('10-1', '20-0'))).toEqual({ after: '10-0', next: '10-1' });
    expect(findGapAfter('10-0', info(undefined, '20-0'))).toEqual({ after: '10-0', next: undefined });
    expect(chooseResumePosition('10-0', info('10-1', '20-0'))).toBe('10-0');
  });

  it('continues from the start if the stream no longer exists', () => {
    expect(findGapAfter('10-0', undefined)).toEqual({ after: '10-0', next: undefined });
    expect(chooseResumePosition('10-0', undefined)).toBe('0-0');
  });

  it('continues after the last remaining entry if the newest entries were lost', () => {
    expect(findGapAfter('10-0', info('3-0', '9-0'))).toEqual({ after: '10-0', next: '3-0' });
    expect(chooseResumePosition('10-0', info('3-0', '9-0'))).toBe('9-0');
  });
});

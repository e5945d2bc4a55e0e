import { compareMinors, parseMinorVersion } from './find-and-run-etcdutl.ts';

describe('parseMinorVersion', () => {
  it.each([
    ['3.5.16', 3, 5],
    ['3.6.0-rc.1', 3, 6],
    ['3.10.2', 3, 10],
    ['v3.4.27', 3, 4],
    ['3.5', 3, 5],
    ['3.5.0+git', 3, 5],
  ])('parses %s', (version, major, minor) => {
    expect(parseMinorVersion(version)).toEqual({ major, minor });
  });

  it.each([undefined, '', '3', 'three.five', '3.5x', '3.', '999999.1'])(
    'returns undefined for %s',
    (version) => {
      expect(parseMinorVersion(version)).toBeUndefined();
    },
  );

  it('compares numerically, not alphabetically', () => {
    expect(compareMinors(parseMinorVersion('3.10.0')!, parseMinorVersion('3.9.9')!)).toBeGreaterThan(0);
    expect(compareMinors(parseMinorVersion('3.5.30')!, parseMinorVersion('3.5.1')!)).toBe(0);
    expect(compareMinors(parseMinorVersion('3.6.0')!, parseMinorVersion('4.0.0')!)).toBeLessThan(0);
  });
});

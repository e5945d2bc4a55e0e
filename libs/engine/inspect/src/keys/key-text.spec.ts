import { parseKey, formatKey } from './key-text.ts';

const CASES: readonly (readonly [bytes: string | Buffer, text: string])[] = [
  ['/registry/pods/shop/web', '/registry/pods/shop/web'],
  ['größe/東京', 'größe/東京'],
  ['two\nlines\r\t', 'two\\x0alines\\x0d\\x09'],
  ['\u001b[31mred', '\\x1b[31mred'],
  ['a\u202eb', 'a\\xe2\\x80\\xaeb'],
  ['C:\\x41\\dir', 'C:\\x5cx41\\dir'],
  [Buffer.from([0x61, 0xff, 0x5c, 0x78, 0x34, 0x31, 0xfe]), 'a\\xff\\x5cx41\\xfe'],
  [Buffer.from([0xef, 0xbb, 0xbf, 0x61]), '\\xef\\xbb\\xbfa'],
  ['', ''],
];

describe('formatKey and parseKey', () => {
  it.each(CASES)('format %j as one printable line that parses to the same key', (key, text) => {
    const bytes = Buffer.from(key);
    expect(formatKey(bytes.toString('latin1'))).toBe(text);
    expect(parseKey(text)).toEqual(bytes);
  });

  it('round-trip arbitrary bytes', () => {
    const bytes = Buffer.from(Array.from({ length: 2048 }, (_, at) => (at * 7 + (at >> 5)) % 256));
    for (let at = 0; at < bytes.length; at += 5) {
      const key = bytes.subarray(at, at + (at % 11));
      expect(parseKey(formatKey(key.toString('latin1')))).toEqual(Buffer.from(key));
    }
  });
});

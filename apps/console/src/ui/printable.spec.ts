import { truncateText, toKey, formatKey, escapeInvisibleCharacters } from './printable.ts';

describe('printable text', () => {
  it('escapes control characters and right-to-left marks, and keeps other Unicode', () => {
    expect(escapeInvisibleCharacters('a\u202egpj.exe\u0007\n\tb <b>"')).toBe(
      'a\\u{202e}gpj.exe\\u{7}\n\tb <b>"',
    );
    expect(escapeInvisibleCharacters('Zürich 東京 👍')).toBe('Zürich 東京 👍');
  });

  it('formats a key on one line, also if it is not UTF-8', () => {
    expect(formatKey(toKey('a\nb', undefined))).toBe('a\\nb');
    expect(formatKey(toKey(undefined, btoa('a\xff\x01')))).toBe('a\\xff\\x01');
  });

  it('shortens a very long key', () => {
    expect(formatKey(toKey('k'.repeat(20_000), undefined))).toBe(`${'k'.repeat(300)}… (20,000 characters)`);
  });

  it('truncates at the end of a line, and never leaves half a character', () => {
    expect(truncateText('short', 10)).toBe('short');
    expect(truncateText('one\ntwo two\nthree', 14)).toBe('one\ntwo two\n');
    expect(truncateText('aaa👍', 4)).toBe('aaa\ufffd');
  });
});

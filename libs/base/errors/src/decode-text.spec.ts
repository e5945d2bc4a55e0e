import { decodeText, findPasteMistakes } from './decode-text.ts';

const TEXT = 'url: /srv/Größe\r\n';
const utf16 = Buffer.from(TEXT, 'utf16le');

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16 as PowerShell writes it', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16 without a byte-order mark', utf16],
  ['big-endian UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('decodeText decodes %s', (_, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT);
});

it('decodeText returns undefined for text in a legacy code page', () => {
  expect(decodeText(Buffer.from(TEXT, 'latin1'))).toBeUndefined();
});

it('decodeText does not detect UTF-16 without a byte-order mark if guessing is disabled', () => {
  expect(decodeText(Buffer.from('key', 'utf16le'), { guess: false })).toBe('k\0e\0y\0');
});

it.each([
  ['correct horse', []],
  ['Zoë’s', ['has typographic quotes']],
  [' a', ['begins with a space']],
  ['a\u00a0', ['ends with a space', 'contains a no-break space or another unusual space']],
  ['"a b"', ['is enclosed in quotes']],
  ['a\u200bb', ['contains invisible characters']],
  ['a–b', ['has a long dash']],
  ['Gro\u0308ße', []],
])('the check of pasted text reports likely copy-and-paste mistakes in %j', (secret, signs) => {
  expect(findPasteMistakes(secret)).toEqual(signs);
});

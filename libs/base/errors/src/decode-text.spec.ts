import { decodeText, decodeTextStrictly } from './decode-text.ts';

const TEXT = 'url: /srv/Größe\r\n';

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16 as PowerShell writes it', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['big-endian UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('both decoders read %s', (_, bytes) => {
  expect([decodeText(bytes), decodeTextStrictly(bytes)]).toEqual([TEXT, TEXT]);
});

it('only the strict decoder rejects text in a legacy code page', () => {
  const bytes = Buffer.from(TEXT, 'latin1');
  expect(decodeText(bytes)).toBe('url: /srv/Gr\ufffd\ufffde\r\n');
  expect(() => decodeTextStrictly(bytes)).toThrow(TypeError);
});

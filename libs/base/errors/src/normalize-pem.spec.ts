import { generateKeyPairSync } from 'node:crypto';
import { normalizePem } from './normalize-pem.ts';

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const first = privateKey.export({ type: 'sec1', format: 'pem' });
const pem = first + publicKey.export({ type: 'spki', format: 'pem' });

describe('normalizePem', () => {
  it.each([
    ['that is already clean', pem],
    ['from a YAML block', `ca.crt: |\n${pem.replace(/^/gm, '    ')}`],
    ['with Windows line endings and a byte order mark', `\ufeff${pem.replaceAll('\n', '\r\n')}`],
    ['whose line breaks became spaces', pem.replaceAll('\n', ' ')],
    ['with the no-break spaces of a web page', pem.replace(/^/gm, '  ').replaceAll(' ', '\u00a0')],
    ['from a JSON string', JSON.stringify(pem)],
    ['in Base64', btoa(pem)],
    ['in Base64 with line breaks', btoa(pem).replace(/.{76}/g, '$&\n')],
    ['from a line of a Secret', `  tls.key: ${btoa(pem)}\n`],
    ['from a line of a Secret in JSON', `"tls.key": "${btoa(pem)}",`],
  ])('restores PEM %s', (_form, text) => {
    expect(normalizePem(text)).toBe(pem);
  });

  it.each([
    ['other text', 'not a key'],
    ['other Base64', btoa('not a key')],
    ['a bundle whose last block is cut off', pem.slice(0, -40)],
    [
      'an encrypted key',
      privateKey.export({ type: 'sec1', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' }),
    ],
  ])('leaves %s unchanged', (_form, text) => {
    expect(normalizePem(text)).toBe(text);
  });
});

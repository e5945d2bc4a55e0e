import { createDecipheriv, type webcrypto } from 'node:crypto';
import { CipherSuite, ExportOnly, HkdfSha256 } from '@hpke/core';
import { XWing } from '@hpke/hybridkem-x-wing';
import { createSectionDecrypter, encryptSections } from './chunk-object.ts';
import { encodeContext, type ObjectContext } from '../crypto/object-context.ts';
import { generateXWingSeed, X_WING, deriveXWingPublicKey } from '../crypto/x-wing.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';

const privateKey = generateXWingSeed();
const publicKey = deriveXWingPublicKey(privateKey);
const context: ObjectContext = {
  format: 1,
  store: '00112233445566778899aabbccddeeff',
  cluster: 'ffeeddccbbaa99887766554433221100',
  kind: 'chunk',
  id: '',
  epoch: 1,
};
const header = Buffer.from('header');
const keys = { plain: Buffer.from('the keys'), aad: header };
const values = { plain: Buffer.from('the values, which are longer'), aad: header };

describe('the encrypted sections of a chunk', () => {
  it('fail to decrypt after any bit flip in the encapsulated key', async () => {
    const { enc, ciphertexts } = encryptSections(publicKey, context, [keys]);
    const flips = [...Array(X_WING.encapsulationBytes).keys()].map((byte) => byte * 8 + (byte % 8));
    // Flip every bit of the X25519 key. X25519 ignores its highest bit, so only the hash protects that one.
    for (let bit = 1088 * 8; bit < 1120 * 8; bit += 1) flips.push(bit);
    for (const bit of flips) {
      const altered = Uint8Array.from(enc);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      const open = (): unknown =>
        createSectionDecrypter(privateKey, altered, context, 1).decrypt(0, ciphertexts[0]!, header);
      expect(await captureErrorCode(open)).toBe('seal.does-not-open');
    }
  });

  it('fail to decrypt if the encapsulated key is truncated or a low-order point', async () => {
    const { enc, ciphertexts } = encryptSections(publicKey, context, [keys]);
    const zero = Uint8Array.from(enc).fill(0, 1088);
    for (const wrong of [enc.subarray(1), new Uint8Array(0), zero]) {
      const open = (): unknown =>
        createSectionDecrypter(privateKey, wrong, context, 1).decrypt(0, ciphertexts[0]!, header);
      expect(await captureErrorCode(open)).toBe('seal.does-not-open');
    }
  });

  it('cannot be swapped, dropped, repeated or used with another header', async () => {
    const { enc, ciphertexts } = encryptSections(publicKey, context, [keys, values]);
    const both = createSectionDecrypter(privateKey, enc, context, 2);
    expect(await captureErrorCode(() => both.decrypt(0, ciphertexts[1]!, header))).toBe('seal.does-not-open');
    expect(await captureErrorCode(() => both.decrypt(1, ciphertexts[0]!, header))).toBe('seal.does-not-open');
    expect(await captureErrorCode(() => both.decrypt(1, ciphertexts[1]!, Buffer.from('Header')))).toBe(
      'seal.does-not-open',
    );
    expect(await captureErrorCode(() => both.decrypt(1, ciphertexts[1]!))).toBe('seal.does-not-open');
    for (const count of [1, 3]) {
      const other = createSectionDecrypter(privateKey, enc, context, count);
      expect(await captureErrorCode(() => other.decrypt(0, ciphertexts[0]!, header))).toBe(
        'seal.does-not-open',
      );
    }
    const second = encryptSections(publicKey, context, [keys, values]);
    expect(await captureErrorCode(() => both.decrypt(0, second.ciphertexts[0]!, header))).toBe(
      'seal.does-not-open',
    );
  });

  it.each<[string, Partial<ObjectContext>]>([
    ['another epoch', { epoch: 2 }],
    ['another kind', { kind: 'table' }],
    ['another format', { format: 2 }],
  ])('fail to decrypt in %s', async (_where, change) => {
    const { enc, ciphertexts } = encryptSections(publicKey, context, [keys]);
    const opener = createSectionDecrypter(privateKey, enc, { ...context, ...change }, 1);
    expect(await captureErrorCode(() => opener.decrypt(0, ciphertexts[0]!, header))).toBe(
      'seal.does-not-open',
    );
  });

  it('can be decrypted with another HPKE implementation, as documented', async () => {
    const { enc, ciphertexts } = encryptSections(publicKey, context, [keys, values]);
    const suite = new CipherSuite({ kem: new XWing(), kdf: new HkdfSha256(), aead: new ExportOnly() });
    const pair = (await new XWing().generateKeyPairDerand(privateKey)) as webcrypto.CryptoKeyPair;
    const hpke = await suite.createRecipientContext({
      recipientKey: pair.privateKey,
      enc: Uint8Array.from(enc).buffer,
      info: Uint8Array.from(encodeContext(context)).buffer,
    });
    const label = Buffer.from('etcd-kloset/v1/chunk-section');
    const exporterContext = Buffer.concat([
      ...[Buffer.of(0, 0, 0, label.length), label],
      ...[Buffer.of(0, 0, 0, 4), Buffer.of(0, 0, 0, 1)],
      ...[Buffer.of(0, 0, 0, 4), Buffer.of(0, 0, 0, 2)],
    ]);
    const key = Buffer.from(await hpke.export(Uint8Array.from(exporterContext).buffer, 32));
    const decipher = createDecipheriv('aes-256-gcm', key, Buffer.alloc(12));
    decipher.setAAD(header);
    decipher.setAuthTag(ciphertexts[1]!.subarray(-16));
    const plain = Buffer.concat([decipher.update(ciphertexts[1]!.subarray(0, -16)), decipher.final()]);
    expect(plain).toEqual(values.plain);
  });
});

import { randomBytes } from 'node:crypto';
import { verifySignature, deriveSigningPublicKey, signInContext } from './signature.ts';
import { type ObjectContext } from './object-context.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';

const signingKey = new Uint8Array(randomBytes(32));
const publicKey = deriveSigningPublicKey(signingKey);
const context: ObjectContext = {
  format: 1,
  store: '00112233445566778899aabbccddeeff',
  cluster: 'ffeeddccbbaa99887766554433221100',
  kind: 'forgotten',
  id: 'a-snapshot',
  epoch: 1,
};
const body = Buffer.from('by the retention of 7 days');

describe('a maintenance key signature', () => {
  it('derives the public key of RFC 8032, section 7.1, test 1', () => {
    const secret = Buffer.from('9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60', 'hex');
    expect(Buffer.from(deriveSigningPublicKey(secret)).toString('hex')).toBe(
      'd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a',
    );
  });

  it('verifies for the signed content', async () => {
    const signature = signInContext(signingKey, context, body);
    expect(await captureErrorCode(() => verifySignature(publicKey, context, body, signature))).toBe(
      'it did not fail',
    );
  });

  it('fails for another body, id, cluster or key, and when it is corrupt or truncated', async () => {
    const signature = signInContext(signingKey, context, body);
    const check = (
      key: Uint8Array,
      change: Partial<ObjectContext>,
      of: Uint8Array,
      with_: Uint8Array,
    ): Promise<string> => captureErrorCode(() => verifySignature(key, { ...context, ...change }, of, with_));
    const other = deriveSigningPublicKey(new Uint8Array(randomBytes(32)));
    const flipped = Uint8Array.from(signature);
    flipped[10]! ^= 4;
    expect(await check(publicKey, {}, Buffer.from('another'), signature)).toBe('seal.not-the-keeper');
    expect(await check(publicKey, { id: 'b-snapshot' }, body, signature)).toBe('seal.not-the-keeper');
    expect(await check(publicKey, { cluster: context.store }, body, signature)).toBe('seal.not-the-keeper');
    expect(await check(other, {}, body, signature)).toBe('seal.not-the-keeper');
    expect(await check(publicKey, {}, body, flipped)).toBe('seal.not-the-keeper');
    expect(await check(publicKey, {}, body, signature.subarray(1))).toBe('seal.not-the-keeper');
    expect(await check(publicKey, {}, body, new Uint8Array(0))).toBe('seal.not-the-keeper');
  });
});

import { createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { KlosetStoreError } from '../errors.ts';
import { METADATA_OVERHEAD, decryptMetadata, encryptMetadata } from './encrypt-metadata.ts';
import { encodeContext, type ObjectContext } from './object-context.ts';

const key = new Uint8Array(randomBytes(32));
const context: ObjectContext = {
  format: 1,
  store: '00112233445566778899aabbccddeeff',
  cluster: 'ffeeddccbbaa99887766554433221100',
  kind: 'snapshot',
  id: '20260102T030405Z-abcd',
  epoch: 1,
};

const thrownError = (call: () => unknown): KlosetStoreError => {
  try {
    call();
  } catch (error) {
    if (error instanceof KlosetStoreError) return error;
    throw error;
  }
  throw new Error('it should have failed');
};

describe('encrypted metadata', () => {
  it('round-trips any content with an overhead of 48 bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 3000 }), (plain) => {
        const ciphertext = encryptMetadata({ key, context }, plain);
        expect(ciphertext).toHaveLength(plain.length + METADATA_OVERHEAD);
        expect(Buffer.from(decryptMetadata({ key, context }, ciphertext))).toEqual(Buffer.from(plain));
      }),
    );
  });

  it('fails to decrypt after any bit flip', () => {
    const ciphertext = encryptMetadata({ key, context }, Buffer.from('a record'));
    for (let bit = 0; bit < ciphertext.length * 8; bit += 1) {
      const altered = Uint8Array.from(ciphertext);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      expect(thrownError(() => decryptMetadata({ key, context }, altered)).code).toBe('seal.does-not-open');
    }
  });

  it('fails to decrypt when it is truncated or extended', () => {
    const ciphertext = encryptMetadata({ key, context }, Buffer.from('a record'));
    for (let length = 0; length < ciphertext.length; length += 1) {
      const cut = ciphertext.subarray(0, length);
      expect(thrownError(() => decryptMetadata({ key, context }, cut)).code).toBe('seal.does-not-open');
    }
    const longer = Buffer.concat([ciphertext, Buffer.of(0)]);
    expect(thrownError(() => decryptMetadata({ key, context }, longer)).code).toBe('seal.does-not-open');
  });

  it.each<[string, Partial<ObjectContext>]>([
    ['under another name', { id: '20260102T030405Z-abce' }],
    ['as another kind', { kind: 'note' }],
    ['in another cluster', { cluster: 'ffeeddccbbaa99887766554433221101' }],
    ['as a store-wide object', { cluster: undefined }],
    ['in another store', { store: '00112233445566778899aabbccddeefe' }],
    ['in another epoch', { epoch: 2 }],
    ['in another format', { format: 2 }],
    ['with a character moved from its id to its kind', { kind: 'snapshot2', id: '0260102T030405Z-abcd' }],
  ])('fails to decrypt %s', (_where, change) => {
    const ciphertext = encryptMetadata({ key, context }, Buffer.from('a record'));
    const error = thrownError(() => decryptMetadata({ key, context: { ...context, ...change } }, ciphertext));
    expect(error.code).toBe('seal.does-not-open');
  });

  it('fails to decrypt with another key, and the error names the object and the possible causes', () => {
    const ciphertext = encryptMetadata({ key, context }, Buffer.from('a record'));
    const error = thrownError(() =>
      decryptMetadata({ key: new Uint8Array(randomBytes(32)), context }, ciphertext),
    );
    expect(error.message).toContain('snapshot 20260102T030405Z-abcd');
    expect(error.message).toMatch(/damaged or altered.*another name.*key/);
    expect(error.advice).toBeDefined();
  });

  it('produces a different ciphertext each time', () => {
    const ciphertexts = [1, 2].map(() => encryptMetadata({ key, context }, Buffer.from('a record')));
    expect(Buffer.from(ciphertexts[0]!)).not.toEqual(Buffer.from(ciphertexts[1]!));
  });

  it('is laid out as documented', () => {
    const ciphertext = Buffer.from(encryptMetadata({ key, context }, Buffer.from('a record')));
    const label = Buffer.from('etcd-kloset/v1/metadata-object');
    const info = Buffer.concat([Buffer.of(0, 0, 0, label.length), label]);
    const objectKey = Buffer.from(hkdfSync('sha256', key, ciphertext.subarray(0, 32), info, 32));
    const decipher = createDecipheriv('aes-256-gcm', objectKey, Buffer.alloc(12));
    decipher.setAAD(encodeContext(context));
    decipher.setAuthTag(ciphertext.subarray(-16));
    const plain = decipher.update(ciphertext.subarray(32, -16), undefined, 'utf8') + decipher.final('utf8');
    expect(plain).toBe('a record');
    expect(Buffer.from(encodeContext(context)).toString('hex')).toBe(
      [
        '00000016' + Buffer.from('etcd-kloset/v1/context').toString('hex'),
        '00000004' + '00000001',
        '00000010' + context.store,
        '00000010' + context.cluster!,
        '00000008' + Buffer.from('snapshot').toString('hex'),
        '00000015' + Buffer.from('20260102T030405Z-abcd').toString('hex'),
        '00000004' + '00000001',
      ].join(''),
    );
  });

  it('throws a TypeError for an invalid cluster id', () => {
    expect(() => encryptMetadata({ key, context: { ...context, cluster: 'prod' } }, key)).toThrow(TypeError);
  });
});

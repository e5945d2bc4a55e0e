import * as fc from 'fast-check';
import { addEpoch, createMasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { CHUNK_KINDS, type ChunkKind, openChunk, encryptChunk } from './chunk-object.ts';

const bundle = addEpoch(createMasterBundle());
const ring = createOwnerRing(bundle);
const here = { store: ring.store, cluster: ring.getClusterId('prod') };
const keyIn = (epoch: number) => ({ ...here, epoch });
const encrypt = (kind: ChunkKind, index: Uint8Array, values: Uint8Array, epoch = 2): Buffer =>
  Buffer.concat(encryptChunk(ring.dataPublicKey(epoch), keyIn(epoch), kind, { index, values }));
const open = (bytes: Uint8Array, where = here) =>
  openChunk(bytes, (epoch) => ring.dataPrivateKey(epoch), where, 'x');

const index = Buffer.from('keys '.repeat(50));
const values = Buffer.from('values '.repeat(80));
const object = encrypt('rows', index, values);
/** Header, kind, sizes. */
const HEAD = 26;
const ENC = 1120;

describe('a chunk', () => {
  it('round-trips its kind and both sections, which can be decrypted in any order', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...CHUNK_KINDS),
        fc.uint8Array({ maxLength: 300 }),
        fc.uint8Array({ maxLength: 300 }),
        fc.constantFrom(1, 2),
        (kind, one, other, epoch) => {
          const opened = open(encrypt(kind, one, other, epoch));
          expect(opened.kind).toBe(kind);
          expect(Buffer.from(opened.decryptValues()).equals(other)).toBe(true);
          expect(Buffer.from(opened.decryptIndex()).equals(one)).toBe(true);
        },
      ),
      { numRuns: 8 },
    );
  });

  it('has the documented layout: header, kind, sizes, encapsulated key, sections', () => {
    expect(object.toString('latin1', 0, 3)).toBe('KLC');
    expect(object.readUInt32LE(5)).toBe(2);
    expect(object[9]).toBe(1);
    expect([object.readUInt32LE(10), object.readUInt32LE(18)]).toEqual([index.length, values.length]);
    expect(HEAD + ENC + object.readUInt32LE(14) + object.readUInt32LE(22)).toBe(object.length);
    expect(encrypt('blocks', index, values)[9]).toBe(3);
    // The repetitive content is compressed.
    expect(object.length - HEAD - ENC).toBeLessThan(200);
  });

  it('cannot be decrypted in another cluster or store, or with another key', async () => {
    const elsewhere = { ...here, cluster: ring.getClusterId('test') };
    expect(await captureErrorCode(() => open(object, elsewhere).decryptIndex())).toBe('seal.does-not-open');
    expect(
      await captureErrorCode(() => open(object, { ...here, store: '0'.repeat(32) }).decryptIndex()),
    ).toBe('seal.does-not-open');
    const other = createOwnerRing(createMasterBundle());
    expect(
      await captureErrorCode(() =>
        openChunk(object, () => other.dataPrivateKey(1), here, 'x').decryptIndex(),
      ),
    ).toBe('seal.does-not-open');
    expect(
      await captureErrorCode(() => openChunk(object, () => ring.dataPrivateKey(1), here, 'x').decryptIndex()),
    ).toBe('seal.does-not-open');
  });

  it('fails to decrypt after any bit flip', async () => {
    const flips = new Set<number>();
    for (let byte = 0; byte < object.length; byte++) {
      // The encapsulated key has tests of its own; one bit in sixteen bytes of it is enough here.
      if (byte < HEAD || byte >= HEAD + ENC) for (let bit = 0; bit < 8; bit++) flips.add(byte * 8 + bit);
      else if (byte % 16 === 0) flips.add(byte * 8 + (byte % 8));
    }
    for (const flip of flips) {
      const altered = Buffer.from(object);
      altered[flip >> 3]! ^= 1 << (flip & 7);
      const code = await captureErrorCode(() => {
        const opened = open(altered);
        // A flip in one section leaves the other intact, so decrypt both.
        opened.decryptIndex();
        opened.decryptValues();
      });
      expect(['object.malformed', 'store.newer-format', 'seal.does-not-open', 'key.epoch']).toContain(code);
    }
  });

  it('is malformed if it is truncated or extended', async () => {
    for (let length = 0; length < object.length; length += 7)
      expect(await captureErrorCode(() => open(object.subarray(0, length)))).toBe('object.malformed');
    expect(await captureErrorCode(() => open(Buffer.concat([object, Buffer.of(0)])))).toBe(
      'object.malformed',
    );
  });

  it('is rejected for an unknown kind or an unknown key epoch', async () => {
    for (const kind of [0, 4]) {
      const altered = Buffer.from(object);
      altered[9] = kind;
      expect(await captureErrorCode(() => open(altered))).toBe('object.malformed');
    }
    const later = Buffer.concat(encryptChunk(ring.dataPublicKey(2), keyIn(3), 'rows', { index, values }));
    expect(await captureErrorCode(() => open(later))).toBe('key.epoch');
  });
});

import * as fc from 'fast-check';
import { addEpoch, createMasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import {
  type MetadataKind,
  decryptMetadataObject,
  compressWithSizePrefix,
  encryptMetadataObject,
  decompressWithSizePrefix,
} from './metadata-object.ts';
import { compress } from '../format/compress.ts';

describe('packed bytes', () => {
  it('round-trip from one part or several', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 4 }), (parts) => {
        expect(Buffer.concat([decompressWithSizePrefix(compressWithSizePrefix(parts), 'it')])).toEqual(
          Buffer.concat(parts),
        );
      }),
      { numRuns: 12 },
    );
  });

  it('are malformed if they are truncated or declare the wrong size', async () => {
    const packed = Buffer.from(compressWithSizePrefix([Buffer.from('some plain text')]));
    for (let length = 0; length < packed.length; length++)
      expect(await captureErrorCode(() => decompressWithSizePrefix(packed.subarray(0, length), 'it'))).toBe(
        'object.malformed',
      );
    for (const size of [0, 14, 16, 2 ** 32 - 1]) {
      packed.writeUInt32LE(size);
      expect(await captureErrorCode(() => decompressWithSizePrefix(packed, 'it'))).toBe('object.malformed');
    }
  });

  it('cannot be written above the size that readers accept', async () => {
    expect(
      await captureErrorCode(() => compressWithSizePrefix([Buffer.alloc(64 * 1024 * 1024), Buffer.alloc(1)])),
    ).toBe('object.malformed');
  });

  it('are rejected before decompression if they declare too large a size', async () => {
    const size = 65 * 1024 * 1024;
    const claim = Buffer.alloc(4);
    claim.writeUInt32LE(size);
    const frame = Buffer.concat([claim, compress(Buffer.alloc(1000))]);
    expect(await captureErrorCode(() => decompressWithSizePrefix(frame, 'it'))).toBe('object.malformed');
    const cause = { message: expect.stringContaining(`claims ${size}`) as string };
    expect(() => decompressWithSizePrefix(frame, 'it')).toThrow(
      expect.objectContaining({ cause: expect.objectContaining(cause) as Error }) as Error,
    );
  });
});

const bundle = createMasterBundle();
const ring = createOwnerRing(bundle);
const cluster = ring.getClusterId('prod');
const TABLE: MetadataKind = { magic: 'KLT', kind: 'table', id: '' };
const NOTE: MetadataKind = { magic: 'KLN', kind: 'note', id: '20261124t193145123z-9f86d081' };
const CONFIG: MetadataKind = { magic: 'KLG', kind: 'config', id: '00000001' };
const plain = Buffer.from('what is told '.repeat(20));
const encrypt = (what: MetadataKind, by = ring, where = cluster): Buffer =>
  Buffer.concat(encryptMetadataObject(by, where, what, [plain.subarray(0, 9), plain.subarray(9)]));
const opened = (bytes: Uint8Array, what: MetadataKind, by = ring, where = cluster) =>
  Buffer.from(decryptMetadataObject(by, where, what, bytes, 'x'));

describe.each([
  ['a table', TABLE],
  ['a note', NOTE],
  ['a configuration', CONFIG],
])('%s that is encrypted as a metadata object', (_, what) => {
  it('can be decrypted only with its cluster’s keys, including after a rotation', async () => {
    const object = encrypt(what);
    expect(opened(object, what)).toEqual(plain);
    expect(opened(object, what, createOwnerRing(addEpoch(bundle)))).toEqual(plain);
    expect(opened(object, what, createCredentialRing(issueWriterCredential(bundle, 'prod')))).toEqual(plain);
    const stranger = createOwnerRing(createMasterBundle());
    expect(await captureErrorCode(() => opened(object, what, stranger))).toBe('seal.does-not-open');
    const older = createOwnerRing(bundle);
    expect(
      await captureErrorCode(() => opened(encrypt(what, createOwnerRing(addEpoch(bundle))), what, older)),
    ).toBe('key.epoch');
  });

  it('cannot be decrypted as another cluster, kind or id', async () => {
    const object = encrypt(what);
    const elsewhere = ring.getClusterId('test');
    expect(await captureErrorCode(() => opened(object, what, ring, elsewhere))).toBe('seal.does-not-open');
    const others = ['table', 'note', 'config'] as const;
    for (const kind of others.filter((each) => each !== what.kind))
      expect(await captureErrorCode(() => opened(object, { ...what, kind }))).toBe('seal.does-not-open');
    if (what.id !== '') {
      expect(await captureErrorCode(() => opened(object, { ...what, id: `${what.id.slice(0, -1)}9` }))).toBe(
        'seal.does-not-open',
      );
    }
  });

  it('fails after any bit flip or truncation', async () => {
    const object = encrypt(what);
    for (let bit = 0; bit < object.length * 8; bit += 3) {
      const altered = Buffer.from(object);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      const code = await captureErrorCode(() => opened(altered, what));
      // An object with a trailer fails its checksum before anything else is checked.
      const expected =
        what.id === ''
          ? ['object.malformed', 'store.newer-format', 'seal.does-not-open', 'key.epoch']
          : ['object.rotten'];
      expect(expected).toContain(code);
    }
    for (let length = 0; length < object.length; length++)
      expect(await captureErrorCode(() => opened(object.subarray(0, length), what))).not.toBe(
        'it did not fail',
      );
  });
});

it('only objects that are not named after their digest have a trailer', () => {
  const [table, note] = [encrypt(TABLE), encrypt(NOTE)];
  expect(note.length - table.length).toBe(32);
});

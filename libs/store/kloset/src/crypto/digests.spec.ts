import { createHash, hkdfSync, randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import {
  verifyAndStripChecksumTrailer,
  ROW_HASH_BYTES,
  createRowHasher,
  TRAILER_BYTES,
  appendChecksumTrailer,
} from './digests.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';

const idKey = new Uint8Array(randomBytes(32));

const derived = (purpose: string): Uint8Array => {
  const label = Buffer.from(`etcd-kloset/v1/${purpose}`);
  const info = Buffer.concat([Buffer.of(0, 0, 0, label.length), label]);
  return new Uint8Array(hkdfSync('sha256', idKey, new Uint8Array(0), info, 32));
};

const expected = (row: Uint8Array): Buffer =>
  createHash('sha256').update(derived('row-hash')).update(row).digest().subarray(0, 16);

describe('the keyed hash of a row', () => {
  it('is the first half of SHA-256 over the derived key and the row, written at the given offset', async () => {
    const hashRowInto = createRowHasher(idKey);
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 400 }),
        fc.nat(30),
        fc.nat(30),
        fc.nat(20),
        (bytes, before, after, outOffset) => {
          const start = Math.min(before, bytes.length);
          const end = Math.max(start, bytes.length - after);
          const out = Buffer.alloc(64, 0xee);
          hashRowInto(bytes, start, end, out, outOffset);
          const wanted = Buffer.alloc(64, 0xee);
          expected(bytes.subarray(start, end)).copy(wanted, outOffset);
          expect(out).toEqual(wanted);
        },
      ),
    );
  });

  it.each([0, 1, (1 << 18) - 1, 1 << 18, (1 << 18) + 1, 1_500_000])(
    'is correct for a row of %d bytes, regardless of the previous row',
    (length) => {
      const hashRowInto = createRowHasher(idKey);
      const out = Buffer.alloc(ROW_HASH_BYTES);
      hashRowInto(randomBytes(5000), 0, 5000, out, 0);
      const row = new Uint8Array(randomBytes(length));
      hashRowInto(row, 0, length, out, 0);
      expect(out).toEqual(expected(row));
    },
  );

  it('differs under another key', () => {
    const [mine, other] = [idKey, new Uint8Array(randomBytes(32))].map((key) => {
      const out = Buffer.alloc(ROW_HASH_BYTES);
      createRowHasher(key)(Buffer.from('a row'), 0, 5, out, 0);
      return out;
    });
    expect(mine).not.toEqual(other);
  });

  it('rejects offsets outside of the input or output buffer', () => {
    const hashRowInto = createRowHasher(idKey);
    expect(() => hashRowInto(Buffer.alloc(10), 0, 11, Buffer.alloc(16), 0)).toThrow(RangeError);
    expect(() => hashRowInto(Buffer.alloc(10), 6, 5, Buffer.alloc(16), 0)).toThrow(RangeError);
    expect(() => hashRowInto(Buffer.alloc(10), 0, 10, Buffer.alloc(16), 1)).toThrow(RangeError);
  });
});

describe('an object with a trailer', () => {
  it('returns its body, however the parts were split', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 100 }), { maxLength: 5 }), (parts) => {
        const object = Buffer.concat(appendChecksumTrailer(parts));
        expect(object).toHaveLength(Buffer.concat(parts).length + TRAILER_BYTES);
        expect(Buffer.from(verifyAndStripChecksumTrailer(object, 'an object'))).toEqual(Buffer.concat(parts));
      }),
    );
  });

  it('is reported by name as corrupt after any bit flip, truncation or addition', async () => {
    const object = Buffer.concat(appendChecksumTrailer([Buffer.from('a small record')]));
    for (let bit = 0; bit < object.length * 8; bit += 1) {
      const altered = Buffer.from(object);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      expect(await captureErrorCode(() => verifyAndStripChecksumTrailer(altered, 'x'))).toBe('object.rotten');
    }
    for (let length = 0; length < object.length; length += 1) {
      expect(
        await captureErrorCode(() => verifyAndStripChecksumTrailer(object.subarray(0, length), 'x')),
      ).toBe('object.rotten');
    }
    expect(() => verifyAndStripChecksumTrailer(Buffer.concat([object, Buffer.of(0)]), 'snapshots/1')).toThrow(
      /snapshots\/1/,
    );
  });
});

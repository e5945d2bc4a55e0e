import * as fc from 'fast-check';
import { isKlosetError } from '@etcd-kloset/errors';
import { KlosetStoreError } from '../errors.ts';

/**
 * Runs a parser on arbitrary bytes.
 * @returns its result or its `KlosetStoreError`. Any other error is rethrown
 */
export function parseOrReject<T>(read: () => T): { readonly value: T } | KlosetStoreError {
  try {
    return { value: read() };
  } catch (error) {
    if (error instanceof KlosetStoreError) return error;
    throw error;
  }
}

/** Returns the error code of a call that is expected to fail. */
export async function captureErrorCode(call: () => unknown): Promise<string> {
  try {
    await call();
  } catch (error) {
    if (isKlosetError(error)) return error.code;
    throw error;
  }
  return 'it did not fail';
}

/** One way of corrupting bytes. Positions are fractions of the length. */
type Damage =
  | { readonly flip: number; readonly bit: number }
  | { readonly cut: number }
  | { readonly drop: number; readonly length: number }
  | { readonly insert: number; readonly bytes: Uint8Array }
  | { readonly set: number; readonly bytes: Uint8Array };

const place = fc.double({ min: 0, max: 1, noNaN: true, maxExcluded: true });
const some = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 9 }),
  // Varints at and beyond their limits, a length of 16 GiB, and a padded varint.
  fc.constantFrom(
    Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f),
    Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x1f),
    Uint8Array.of(0x80, 0x80, 0x80, 0x80, 0x40),
    Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f),
    Uint8Array.of(0x80, 0x00),
  ),
);
const flip: fc.Arbitrary<Damage> = fc.record({ flip: place, bit: fc.nat({ max: 7 }) });
const damage: fc.Arbitrary<Damage> = fc.oneof(
  flip,
  fc.record({ cut: place }),
  fc.record({ drop: place, length: fc.nat({ max: 12 }) }),
  fc.record({ insert: place, bytes: some }),
  fc.record({ set: place, bytes: some }),
);

/** Generates functions that corrupt bytes with one bit flip or a few larger changes. */
export const damages = fc
  .oneof(fc.tuple(flip), fc.array(damage, { minLength: 1, maxLength: 3 }))
  .map((all) => (original: Uint8Array) => all.reduce(applyMutation, original));

function applyMutation(original: Uint8Array, each: Damage): Uint8Array {
  const offsetAtFraction = (share: number): number => Math.floor(share * original.length);
  if ('flip' in each) {
    const bytes = Buffer.from(original);
    if (bytes.length > 0) bytes[offsetAtFraction(each.flip)]! ^= 1 << each.bit;
    return bytes;
  }
  if ('cut' in each) return Buffer.from(original.subarray(0, offsetAtFraction(each.cut)));
  if ('drop' in each) {
    return Buffer.concat([
      original.subarray(0, offsetAtFraction(each.drop)),
      original.subarray(offsetAtFraction(each.drop) + each.length),
    ]);
  }
  const start = 'insert' in each ? offsetAtFraction(each.insert) : offsetAtFraction(each.set);
  const rest = 'insert' in each ? start : start + each.bytes.length;
  return Buffer.concat([original.subarray(0, start), each.bytes, original.subarray(rest)]);
}

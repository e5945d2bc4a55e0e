import { createHash, hash } from 'node:crypto';
import { REPAIR_ADVICE, KlosetStoreError } from '../errors.ts';
import { deriveKey, KEY_BYTES } from './object-context.ts';

/** Length in bytes of a row's keyed hash. */
export const ROW_HASH_BYTES = 16;

/** Rows up to this size are copied into a reusable buffer. Larger rows are hashed in place. */
const SCRATCH_BYTES = 1 << 18;

/** `Buffer#copy`, which needs no view of the source and works on any Uint8Array. */
const { copy: copyInto } = Buffer.prototype as {
  copy: (this: Uint8Array, target: Buffer, targetStart: number, start: number, end: number) => number;
};

/** Writes the keyed hash of `bytes[start, end)` to `output` at `outOffset`, 16 bytes. */
export type HashRowInto = (
  bytes: Uint8Array,
  start: number,
  end: number,
  output: Buffer,
  outOffset: number,
) => void;

/** Length in bytes of the SHA-256 that ends an object which is not named by its own digest. */
export const TRAILER_BYTES = 32;

/**
 * Appends the SHA-256 of all parts, so that corruption can be detected without a key. The trailer does not
 * protect against tampering; the encryption or signature inside the object does.
 */
export function appendChecksumTrailer(parts: readonly Uint8Array[]): Uint8Array[] {
  const hasher = createHash('sha256');
  for (const part of parts) hasher.update(part);
  return [...parts, hasher.digest()];
}

/**
 * @param name the object's name in the store, for the error
 * @returns the object without its trailer, as a view
 * @throws `object.rotten`
 */
export function verifyAndStripChecksumTrailer(bytes: Uint8Array, name: string): Uint8Array {
  if (bytes.length < TRAILER_BYTES) throw corruptError(name, `it has only ${bytes.length} bytes`);
  const body = bytes.subarray(0, bytes.length - TRAILER_BYTES);
  if (!hash('sha256', body, 'buffer').equals(bytes.subarray(body.length))) {
    throw corruptError(name, 'its checksum does not match');
  }
  return body;
}

function corruptError(name: string, reason: string): KlosetStoreError {
  return new KlosetStoreError('object.rotten', `${name} is damaged: ${reason}.`, {
    advice: REPAIR_ADVICE,
    context: { object: name },
  });
}

/**
 * Returns the keyed hash function that identifies rows for deduplication: the first 16 bytes of SHA-256(k ‖
 * row), where k is derived from the id key with the purpose `row-hash`.
 *
 * It omits HMAC's second pass, because rows are many and small; this takes a third of HMAC's time at 5 KB.
 * That pass prevents length-extension attacks, which truncation prevents here: an attacker sees 16 of the 32
 * state bytes and would have to guess the other 128 bits. Two rows collide by chance with probability 2^-128.
 * Searching for a collision needs the id key and 2^64 attempts.
 *
 * @param idKey `KeyRing.rowHashKey(cluster, epoch)`, 32 bytes
 * @returns a function that is not reentrant, because it reuses one buffer
 */
export function createRowHasher(idKey: Uint8Array): HashRowInto {
  const key = deriveKey(idKey, 'row-hash');
  const scratch = Buffer.allocUnsafeSlow(KEY_BYTES + SCRATCH_BYTES);
  scratch.set(key);
  return (bytes, start, end, output, outOffset) => {
    const length = end - start;
    if (length < 0 || start < 0 || end > bytes.length)
      throw new RangeError('the row is outside of the input buffer');
    if (outOffset < 0 || outOffset + ROW_HASH_BYTES > output.length)
      throw new RangeError('the hash does not fit into the output buffer');
    // The one-shot hash returns a binary string faster than a Buffer.
    let digest: string;
    if (length <= SCRATCH_BYTES) {
      copyInto.call(bytes, scratch, KEY_BYTES, start, end);
      digest = hash('sha256', scratch.subarray(0, KEY_BYTES + length), 'binary');
    } else {
      digest = createHash('sha256').update(key).update(bytes.subarray(start, end)).digest('binary');
    }
    output.write(digest, outOffset, ROW_HASH_BYTES, 'latin1');
  };
}

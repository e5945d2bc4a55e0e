import { randomBytes } from 'node:crypto';

/**
 * A seeded 64-bit hash of user keys, used to find the rows that belong to the same key. Hashes are never
 * stored. The seed is random by default, so that a client that writes keys cannot provoke a collision. If two
 * keys collide by chance (2^-64 per pair), the computed HashKV differs from etcd's and the backup reports the
 * mismatch.
 */
export interface KeyHasher {
  /** Hashes `bytes[start, end)` into `low` and `high` of this object. */
  hash(bytes: Uint8Array, start: number, end: number): void;
  low: number;
  high: number;
}

export function createKeyHasher(seed: Uint8Array = randomBytes(16)): KeyHasher {
  const view = new DataView(seed.buffer, seed.byteOffset, 16);
  const seedA = view.getInt32(0);
  const seedB = view.getInt32(4);
  const seedC = view.getInt32(8) | 1;
  const seedD = view.getInt32(12) | 1;
  return {
    low: 0,
    high: 0,
    hash(bytes, start, end) {
      let hashA = seedA ^ (end - start);
      let hashB = seedB;
      let offset = start;
      for (; offset + 4 <= end; offset += 4) {
        const word =
          bytes[offset]! |
          (bytes[offset + 1]! << 8) |
          (bytes[offset + 2]! << 16) |
          (bytes[offset + 3]! << 24);
        hashA = Math.imul(hashA ^ word, seedC);
        hashB = Math.imul(hashB ^ rotateLeft(word, 16), seedD);
        hashA = rotateLeft(hashA, 13) + hashB;
        hashB = rotateLeft(hashB, 17) ^ hashA;
      }
      for (; offset < end; offset++) {
        hashA = Math.imul(hashA ^ bytes[offset]!, seedC);
        hashB = rotateLeft(Math.imul(hashB ^ hashA, seedD), 15) + hashA;
      }
      this.low = finalizeHash(hashA ^ rotateLeft(hashB, 9)) >>> 0;
      this.high = finalizeHash(hashB + Math.imul(hashA, 0x9e3779b1)) >>> 0;
    },
  };
}

/** A map by user key that stores only 53 bits of each key's hash, not the key itself. */
export class KeyMap<Value> {
  readonly #hasher = createKeyHasher();
  readonly #values = new Map<number, Value>();

  get size(): number {
    return this.#values.size;
  }

  set(key: Uint8Array, value: Value): void {
    this.#values.set(this.#hashKey(key, 0, key.length), value);
  }

  delete(key: Uint8Array): void {
    if (this.size > 0) this.#values.delete(this.#hashKey(key, 0, key.length));
  }

  has(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    return this.size > 0 && this.#values.has(this.#hashKey(bytes, start, end));
  }

  values(): Iterable<Value> {
    return this.#values.values();
  }

  #hashKey(bytes: Uint8Array, start: number, end: number): number {
    this.#hasher.hash(bytes, start, end);
    return this.#hasher.high * 2 ** 21 + (this.#hasher.low >>> 11);
  }
}

function rotateLeft(x: number, bits: number): number {
  return (x << bits) | (x >>> (32 - bits));
}

function finalizeHash(x: number): number {
  let mixedHash = x ^ (x >>> 16);
  mixedHash = Math.imul(mixedHash, 0x85ebca6b);
  mixedHash ^= mixedHash >>> 13;
  mixedHash = Math.imul(mixedHash, 0xc2b2ae35);
  return mixedHash ^ (mixedHash >>> 16);
}

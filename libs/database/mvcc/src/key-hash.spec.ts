import * as fc from 'fast-check';
import { createKeyHasher, type KeyHasher } from './key-hash.ts';

const seed = Uint8Array.from({ length: 16 }, (_, i) => i * 17 + 3);

function hashToString(hasher: KeyHasher, key: Uint8Array): string {
  hasher.hash(key, 0, key.length);
  expect(hasher.low).toBe(hasher.low >>> 0);
  expect(hasher.high).toBe(hasher.high >>> 0);
  return `${hasher.low}:${hasher.high}`;
}

describe('the hash of a user key', () => {
  it('depends only on the key, not on its offset or the surrounding bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ maxLength: 9 }), (key, around) => {
        const hasher = createKeyHasher(seed);
        const alone = hashToString(hasher, key);
        const inside = Buffer.concat([around, key, around]);
        hasher.hash(inside, around.length, around.length + key.length);
        expect(`${hasher.low}:${hasher.high}`).toBe(alone);
        expect(hashToString(createKeyHasher(seed), key)).toBe(alone);
      }),
    );
  });

  it('differs in both halves for keys that differ in a single bit', () => {
    const hasher = createKeyHasher(seed);
    const keys = new Set<string>();
    for (let length = 0; length <= 20; length++) {
      for (const fill of [0, 1, 0x80, 0xff]) {
        const key = Buffer.alloc(length, fill);
        keys.add(key.toString('latin1'));
        for (let bit = 0; bit < length * 8; bit++) {
          const other = Buffer.from(key);
          other[bit >> 3]! ^= 1 << (bit & 7);
          keys.add(other.toString('latin1'));
        }
      }
    }
    const lows = new Set<number>();
    const highs = new Set<number>();
    for (const key of keys) {
      hasher.hash(Buffer.from(key, 'latin1'), 0, key.length);
      lows.add(hasher.low);
      highs.add(hasher.high);
    }
    // With about 5,000 keys, a chance collision in 32 bits has a probability of 1 in 300. The seed is fixed,
    // so the test is stable.
    expect(keys.size).toBeGreaterThan(5000);
    expect(lows.size).toBe(keys.size);
    expect(highs.size).toBe(keys.size);
  });

  it('spreads sequential keys evenly over table slots and passes', () => {
    const hasher = createKeyHasher(seed);
    const slots = new Uint32Array(256);
    const passes = new Uint32Array(16);
    for (let i = 0; i < 16_384; i++) {
      const key = Buffer.from(`/registry/pods/namespace-${i % 16}/pod-${i}`);
      hasher.hash(key, 0, key.length);
      slots[hasher.low & 255]!++;
      passes[hasher.high % 16]!++;
    }
    // The expected counts are 64 and 1,024. Six standard deviations are 48 and 186.
    expect(Math.min(...slots)).toBeGreaterThan(64 - 48);
    expect(Math.max(...slots)).toBeLessThan(64 + 48);
    expect(Math.min(...passes)).toBeGreaterThan(1024 - 186);
    expect(Math.max(...passes)).toBeLessThan(1024 + 186);
  });

  it('depends on every byte of the seed, which is random by default', () => {
    const key = Buffer.from('/registry/pods/default/web-1');
    const known = hashToString(createKeyHasher(seed), key);
    for (let at = 0; at < 16; at++) {
      const other = Uint8Array.from(seed);
      other[at]! ^= 0x40;
      expect(hashToString(createKeyHasher(other), key)).not.toBe(known);
    }
    expect(hashToString(createKeyHasher(), key)).not.toBe(hashToString(createKeyHasher(), key));
  });
});

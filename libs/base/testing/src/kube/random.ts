/**
 * A small seeded pseudo-random number generator (sfc32, implemented from its description in PractRand).
 * Unlike `Math.random`, it produces the same data on every machine.
 */
export interface Random {
  /** From 0 up to but not including 2^32. */
  readonly uint32: () => number;
  /** From `low` to `high`, both included. */
  readonly between: (low: number, high: number) => number;
  /** True once in `n` times. */
  readonly oneIn: (n: number) => boolean;
  readonly pick: <T>(choices: readonly T[]) => T;
  /** Lower-case hexadecimal digits. */
  readonly hex: (length: number) => string;
  /** The letters and digits that Kubernetes uses for generated names. */
  readonly suffix: (length: number) => string;
  readonly uuid: () => string;
  readonly base64: (length: number) => string;
}

const SUFFIX_ALPHABET = 'bcdfghjklmnpqrstvwxz2456789';
const BASE64_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

export function createRandom(seed: number): Random {
  let stateA = seed >>> 0;
  let stateB = 0x9e3779b9;
  let stateC = 0x243f6a88;
  let counter = 1;
  const uint32 = (): number => {
    const out = (stateA + stateB + counter) >>> 0;
    counter = (counter + 1) >>> 0;
    stateA = stateB ^ (stateB >>> 9);
    stateB = (stateC + (stateC << 3)) >>> 0;
    stateC = (((stateC << 21) | (stateC >>> 11)) + out) >>> 0;
    return out;
  };
  for (let warmUpRound = 0; warmUpRound < 12; warmUpRound++) uint32();

  const between = (low: number, high: number): number =>
    low + Math.floor((uint32() / 0x1_0000_0000) * (high - low + 1));
  const pick = <T>(choices: readonly T[]): T => choices[between(0, choices.length - 1)]!;
  const hex = (length: number): string => {
    let text = '';
    while (text.length < length) text += uint32().toString(16).padStart(8, '0');
    return text.slice(0, length);
  };
  return {
    uint32,
    between,
    oneIn: (n) => uint32() % n === 0,
    pick,
    hex,
    suffix: (length) => {
      let text = '';
      for (let index = 0; index < length; index++)
        text += SUFFIX_ALPHABET[uint32() % SUFFIX_ALPHABET.length]!;
      return text;
    },
    uuid: () => {
      const digits = hex(32);
      const firstUuidGroups = [digits.slice(0, 8), digits.slice(8, 12), `4${digits.slice(13, 16)}`];
      return [...firstUuidGroups, `a${digits.slice(17, 20)}`, digits.slice(20)].join('-');
    },
    base64: (length) => {
      let text = '';
      for (; text.length < length;) {
        let bits = uint32();
        for (let digitIndex = 0; digitIndex < 5; digitIndex++, bits >>>= 6)
          text += BASE64_ALPHABET[bits & 63]!;
      }
      return text.slice(0, length);
    },
  };
}

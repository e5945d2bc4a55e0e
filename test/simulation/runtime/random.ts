import { createHash } from 'node:crypto';

/** A seeded source of random choices. */
export class Random {
  readonly #seed: string;
  #block = Buffer.alloc(0);
  #blocks = 0;

  constructor(seed: string | number) {
    this.#seed = String(seed);
  }

  bytes(count: number): Buffer {
    if (this.#block.length < count)
      this.#block = createHash('shake128', { outputLength: count + 4096 })
        .update(`${this.#seed} ${this.#blocks++}`)
        .digest();
    const bytes = this.#block.subarray(0, count);
    this.#block = this.#block.subarray(count);
    return bytes;
  }

  /** Returns an integer from `low` to `high`, both included. */
  between(low: number, high: number): number {
    return low + (this.bytes(6).readUIntLE(0, 6) % (high - low + 1));
  }

  oneIn(count: number): boolean {
    return this.between(1, count) === 1;
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.between(0, choices.length - 1)]!;
  }

  /** Returns up to `count` different elements. */
  sample<T>(choices: readonly T[], count: number): T[] {
    const left = [...choices];
    const length = Math.min(count, left.length);
    return Array.from({ length }, () => left.splice(this.between(0, left.length - 1), 1)[0]!);
  }
}

import { keyHasher } from './key-hash.ts';

const FIRST_SLOTS = 1 << 14;
const TOMBSTONE = 1;
const TAKEN = 2;

/** How many keys are alive in one of two sets alone, and how many have another newest version in each. */
export interface KeyDifferences {
  readonly onlyHere: number;
  readonly onlyThere: number;
  readonly changed: number;
}

/**
 * Tells which keys are alive, given their versions in any order: for each key it holds the newest version
 * seen so far and a number that came with it. 24 bytes a slot, by hash: keys themselves are not held.
 */
export class LiveKeys {
  readonly #hasher;
  #low: Uint32Array;
  #high: Uint32Array;
  #main: Float64Array;
  #sub: Uint32Array;
  /** Group << 2 | TAKEN | TOMBSTONE. */
  #state: Uint32Array;
  #count = 0;

  /**
   * @param seed of 16 bytes, the same for two that are to be compared
   * @param keys how many there will be, about: that saves growing
   */
  constructor(seed?: Uint8Array, keys = 0) {
    const slots = Math.max(FIRST_SLOTS, 2 ** Math.ceil(Math.log2(keys * 2)));
    this.#hasher = keyHasher(seed);
    this.#low = new Uint32Array(slots);
    this.#high = new Uint32Array(slots);
    this.#main = new Float64Array(slots);
    this.#sub = new Uint32Array(slots);
    this.#state = new Uint32Array(slots);
  }

  /** @param group a number below 2^30, of which that of the newest version is kept */
  add(key: Uint8Array, main: number, sub: number, isTombstone: boolean, group: number): void {
    if (this.#count * 2 >= this.#state.length) this.#grow();
    this.#hasher.hash(key, 0, key.length);
    const { low, high } = this.#hasher;
    const slot = this.#slotOf(low, high);
    if (this.#state[slot] === 0) this.#count++;
    else if (this.#main[slot]! > main || (this.#main[slot] === main && this.#sub[slot]! > sub)) return;
    this.#low[slot] = low;
    this.#high[slot] = high;
    this.#main[slot] = main;
    this.#sub[slot] = sub;
    this.#state[slot] = (group << 2) | TAKEN | (isTombstone ? TOMBSTONE : 0);
  }

  /** How many keys of each group are alive. */
  counts(groups: number): Float64Array {
    const counts = new Float64Array(groups);
    for (const group of this.aliveGroups()) counts[group]!++;
    return counts;
  }

  /** The group of each key that is alive, in no order. */
  aliveGroups(): Uint32Array {
    const groups = new Uint32Array(this.#count);
    let count = 0;
    for (const state of this.#state)
      if ((state & (TAKEN | TOMBSTONE)) === TAKEN) groups[count++] = state >>> 2;
    return groups.subarray(0, count);
  }

  /** @param there has the same seed; two versions are the same if they came with the same number */
  compare(there: LiveKeys): KeyDifferences {
    const isAlive = (state: number): boolean => (state & (TAKEN | TOMBSTONE)) === TAKEN;
    let [onlyHere, changed, inBoth] = [0, 0, 0];
    for (const [slot, state] of this.#state.entries()) {
      if (!isAlive(state)) continue;
      const other = there.#state[there.#slotOf(this.#low[slot]!, this.#high[slot]!)]!;
      if (!isAlive(other)) onlyHere++;
      else {
        inBoth++;
        if (other !== state) changed++;
      }
    }
    const aliveThere = there.#state.reduce((sum, state) => sum + (isAlive(state) ? 1 : 0), 0);
    return { onlyHere, onlyThere: aliveThere - inBoth, changed };
  }

  #slotOf(low: number, high: number): number {
    const mask = this.#state.length - 1;
    let slot = low & mask;
    while (this.#state[slot] !== 0 && (this.#low[slot] !== low || this.#high[slot] !== high)) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  #grow(): void {
    const [low, high, main, sub, state] = [this.#low, this.#high, this.#main, this.#sub, this.#state];
    const slots = state.length * 2;
    this.#low = new Uint32Array(slots);
    this.#high = new Uint32Array(slots);
    this.#main = new Float64Array(slots);
    this.#sub = new Uint32Array(slots);
    this.#state = new Uint32Array(slots);
    for (let i = 0; i < state.length; i++) {
      if (state[i] === 0) continue;
      const slot = this.#slotOf(low[i]!, high[i]!);
      this.#low[slot] = low[i]!;
      this.#high[slot] = high[i]!;
      this.#main[slot] = main[i]!;
      this.#sub[slot] = sub[i]!;
      this.#state[slot] = state[i]!;
    }
  }
}

import { createKeyHasher } from './key-hash.ts';

const INITIAL_SLOTS = 1 << 14;
const TOMBSTONE = 1;
const OCCUPIED = 2;

/**
 * The result of {@link LiveKeys.compare}: how many keys are live only in this set, only in the other set, or
 * in both with different versions.
 */
export interface KeyDifferences {
  readonly onlyHere: number;
  readonly onlyThere: number;
  readonly changed: number;
}

/**
 * Determines which keys are live, given their versions in any order. For each key it stores the newest
 * revision seen so far and a number chosen by the caller, the group. Keys are stored only as hashes, in 24
 * bytes per slot.
 */
export class LiveKeys {
  readonly #hasher;
  #low: Uint32Array;
  #high: Uint32Array;
  #main: Float64Array;
  #sub: Uint32Array;
  /** The packed state of each slot: `(group << 2) | OCCUPIED | TOMBSTONE`. 0 is a free slot. */
  #state: Uint32Array;
  #count = 0;

  /**
   * @param seed 16 bytes. Two sets can be compared only if they have the same seed.
   * @param expectedKeyCount the expected number of keys, to avoid resizing
   */
  constructor(seed?: Uint8Array, expectedKeyCount = 0) {
    const slotCount = Math.max(INITIAL_SLOTS, 2 ** Math.ceil(Math.log2(expectedKeyCount * 2)));
    this.#hasher = createKeyHasher(seed);
    this.#low = new Uint32Array(slotCount);
    this.#high = new Uint32Array(slotCount);
    this.#main = new Float64Array(slotCount);
    this.#sub = new Uint32Array(slotCount);
    this.#state = new Uint32Array(slotCount);
  }

  /** @param group a number below 2^30. The group of the key's newest version is kept. */
  addKeyVersion(key: Uint8Array, main: number, sub: number, isTombstone: boolean, group: number): void {
    if (this.#count * 2 >= this.#state.length) this.#grow();
    this.#hasher.hash(key, 0, key.length);
    const { low: keyHashLow, high: keyHashHigh } = this.#hasher;
    const slot = this.#findSlot(keyHashLow, keyHashHigh);
    if (this.#state[slot] === 0) this.#count++;
    else if (this.#main[slot]! > main || (this.#main[slot] === main && this.#sub[slot]! > sub)) return;
    this.#low[slot] = keyHashLow;
    this.#high[slot] = keyHashHigh;
    this.#main[slot] = main;
    this.#sub[slot] = sub;
    this.#state[slot] = (group << 2) | OCCUPIED | (isTombstone ? TOMBSTONE : 0);
  }

  /** Counts the live keys in each group. */
  countByGroup(groupCount: number): Float64Array {
    const counts = new Float64Array(groupCount);
    for (const group of this.listGroupsOfLiveKeys()) counts[group]!++;
    return counts;
  }

  /** Returns the group of each live key, in no particular order. */
  listGroupsOfLiveKeys(): Uint32Array {
    const groups = new Uint32Array(this.#count);
    let count = 0;
    for (const packedSlotState of this.#state)
      if ((packedSlotState & (OCCUPIED | TOMBSTONE)) === OCCUPIED) groups[count++] = packedSlotState >>> 2;
    return groups.subarray(0, count);
  }

  /**
   * Compares with a set that has the same seed. Two versions of a key count as equal if they have the same
   * group.
   */
  compare(actual: LiveKeys): KeyDifferences {
    const isAlive = (state: number): boolean => (state & (OCCUPIED | TOMBSTONE)) === OCCUPIED;
    let [onlyHereCount, changedCount, sharedCount] = [0, 0, 0];
    for (const [slot, packedSlotState] of this.#state.entries()) {
      if (!isAlive(packedSlotState)) continue;
      const otherSetSlotState = actual.#state[actual.#findSlot(this.#low[slot]!, this.#high[slot]!)]!;
      if (!isAlive(otherSetSlotState)) onlyHereCount++;
      else {
        sharedCount++;
        if (otherSetSlotState !== packedSlotState) changedCount++;
      }
    }
    const otherSetLiveCount = actual.#state.reduce((sum, state) => sum + (isAlive(state) ? 1 : 0), 0);
    return { onlyHere: onlyHereCount, onlyThere: otherSetLiveCount - sharedCount, changed: changedCount };
  }

  #findSlot(keyHashLow: number, keyHashHigh: number): number {
    const mask = this.#state.length - 1;
    let slot = keyHashLow & mask;
    while (this.#state[slot] !== 0 && (this.#low[slot] !== keyHashLow || this.#high[slot] !== keyHashHigh)) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  #grow(): void {
    const [lowHashes, highHashes, mainRevisions, subRevisions, oldSlotStates] = [
      this.#low,
      this.#high,
      this.#main,
      this.#sub,
      this.#state,
    ];
    const slotCount = oldSlotStates.length * 2;
    this.#low = new Uint32Array(slotCount);
    this.#high = new Uint32Array(slotCount);
    this.#main = new Float64Array(slotCount);
    this.#sub = new Uint32Array(slotCount);
    this.#state = new Uint32Array(slotCount);
    for (let i = 0; i < oldSlotStates.length; i++) {
      if (oldSlotStates[i] === 0) continue;
      const slot = this.#findSlot(lowHashes[i]!, highHashes[i]!);
      this.#low[slot] = lowHashes[i]!;
      this.#high[slot] = highHashes[i]!;
      this.#main[slot] = mainRevisions[i]!;
      this.#sub[slot] = subRevisions[i]!;
      this.#state[slot] = oldSlotStates[i]!;
    }
  }
}

import { createEmptyFields, type KeyHasher, parseCanonicalKeyValue } from '@etcd-kloset/mvcc';

/** A slot takes 20 bytes. The table starts small, because many clusters write to only a few hundred keys. */
const MIN_SLOTS = 256;
const MAX_SLOTS = 4096;

/**
 * Remembers the last version of recently written keys. etcd numbers the versions of a key from 1, and starts
 * again after a deletion, so a skipped number shows that a change was missed.
 *
 * The number of slots is limited. If two keys share a slot, the newer one is remembered.
 */
export class KeyVersions {
  readonly #fields = createEmptyFields();
  readonly #hasher: KeyHasher;
  #slots = new VersionHashTable(MIN_SLOTS);

  constructor(hasher: KeyHasher) {
    this.#hasher = hasher;
  }

  /**
   * Records a change. If an earlier change of the key was missed, it returns the revision at which the key
   * was last seen.
   */
  recordChangeAndDetectGap(keyValue: Uint8Array, revision: number): number | undefined {
    const keyValueFields = this.#fields;
    // A row with unknown fields, from a newer etcd, is not checked.
    if (!parseCanonicalKeyValue(keyValue, 0, keyValue.length, keyValueFields)) return undefined;
    this.#hasher.hash(keyValue, keyValueFields.keyStart, keyValueFields.keyEnd);
    const { low: keyHashLow, high: keyHashHigh } = this.#hasher;
    const slot = this.#slots.slotIndex(keyHashLow);
    const { hashes, versions, revisions } = this.#slots;
    const slotHoldsThisKey = hashes[2 * slot] === keyHashLow && hashes[2 * slot + 1] === keyHashHigh;
    const [lastSeenRevision, seenVersion] = [revisions[slot]!, versions[slot]!];
    // A deletion has no version.
    this.#slots.put(keyHashLow, keyHashHigh, keyValueFields.version, revision);
    if (this.#slots.isFull && this.#slots.count < MAX_SLOTS) this.#slots = this.#slots.withDoubledSize();
    if (!slotHoldsThisKey || lastSeenRevision === 0) return undefined;
    const isNextVersion =
      keyValueFields.version === 0 ? seenVersion > 0 : keyValueFields.version === seenVersion + 1;
    return isNextVersion ? undefined : lastSeenRevision;
  }
}

class VersionHashTable {
  readonly count: number;
  readonly hashes: Uint32Array;
  /** Version 0 stands for a deleted key. */
  readonly versions: Uint32Array;
  /** Revision 0 marks a free slot. */
  readonly revisions: Float64Array;
  #usedSlotCount = 0;

  constructor(count: number) {
    this.count = count;
    this.hashes = new Uint32Array(2 * count);
    this.versions = new Uint32Array(count);
    this.revisions = new Float64Array(count);
  }

  slotIndex(low: number): number {
    return low % this.count;
  }

  /** Whether collisions between keys have become frequent. */
  get isFull(): boolean {
    return this.#usedSlotCount > this.count / 4;
  }

  put(low: number, high: number, version: number, revision: number): void {
    const slot = this.slotIndex(low);
    if (this.revisions[slot] === 0) this.#usedSlotCount++;
    this.hashes[2 * slot] = low;
    this.hashes[2 * slot + 1] = high;
    this.versions[slot] = version;
    this.revisions[slot] = revision;
  }

  withDoubledSize(): VersionHashTable {
    const doubledTable = new VersionHashTable(2 * this.count);
    for (const [slot, revision] of this.revisions.entries()) {
      if (revision === 0) continue;
      doubledTable.put(this.hashes[2 * slot]!, this.hashes[2 * slot + 1]!, this.versions[slot]!, revision);
    }
    return doubledTable;
  }
}

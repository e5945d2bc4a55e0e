import { crc32c } from './crc32c.ts';
import { findUserKey } from './key-value.ts';
import { REVISION_KEY_SIZE, TOMBSTONE_KEY_SIZE, writeRevisionKey } from './revision.ts';

/** A row as etcd stores it in the bucket `key` of its database. */
export interface RevisionRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The rows of one revision, in database order. They share one buffer, because one deletion can have a million rows, and
 * objects for them would need several times the memory of their bytes.
 */
export class RevisionRows implements Iterable<RevisionRow> {
  /** The key and the value of each row. The buffer is not a slice of Node's pool, so it keeps no other memory alive. */
  readonly bytes: Buffer;
  /** The size of each row's key plus value. */
  readonly lengths: readonly number[];
  /** 1 for each tombstone, and 0 for any other row. */
  readonly tombstones: readonly number[];

  constructor(bytes: Buffer, lengths: readonly number[], tombstones: readonly number[]) {
    this.bytes = bytes;
    this.lengths = lengths;
    this.tombstones = tombstones;
  }

  get length(): number {
    return this.lengths.length;
  }

  /** The revision must have a row. */
  get first(): RevisionRow {
    return this.#readRow(0, 0);
  }

  /** The revision must have a row. */
  get last(): RevisionRow {
    return this.#readRow(this.length - 1, this.bytes.length - this.lengths.at(-1)!);
  }

  /** Returns the CRC-32C of each row's key and value. */
  computeChecksums(): number[] {
    let end = 0;
    return this.lengths.map((length) => crc32c(this.bytes.subarray(end, (end += length))));
  }

  *[Symbol.iterator](): Generator<RevisionRow, void, undefined> {
    for (let index = 0, start = 0; index < this.length; start += this.lengths[index++]!)
      yield this.#readRow(index, start);
  }

  #readRow(index: number, start: number): RevisionRow {
    const valueStart = start + getKeySize(this.tombstones[index] === 1);
    return {
      key: this.bytes.subarray(start, valueStart),
      value: this.bytes.subarray(valueStart, start + this.lengths[index]!),
    };
  }
}

/** For each change, the builder notes the index of its source buffer, its offset and size there, and whether it is a deletion. */
const FIELDS_PER_CHANGE = 4;

/** Collects the changes of one revision in transaction order. It copies their bytes only in `build`. */
export class RevisionRowsBuilder {
  /** The number of rows so far. */
  length = 0;
  /** The size of the rows so far. */
  byteLength = 0;
  readonly #sourceBuffers: ArrayBufferLike[] = [];
  /** Long ordinary arrays would make V8 enlarge its young generation by tens of megabytes. */
  #changes = new Uint32Array(FIELDS_PER_CHANGE);

  /** @param keyValue an encoded KeyValue. A tombstone keeps only its user key, whereas a watch adds the revision. */
  add(keyValue: Uint8Array, isDelete: boolean): this {
    const at = FIELDS_PER_CHANGE * this.length++;
    if (at === this.#changes.length) {
      const grownChanges = new Uint32Array(2 * at);
      grownChanges.set(this.#changes);
      this.#changes = grownChanges;
    }
    if (this.#sourceBuffers.at(-1) !== keyValue.buffer) this.#sourceBuffers.push(keyValue.buffer);
    const valueSize = isDelete ? findUserKeyEnd(keyValue) : keyValue.length;
    this.#changes[at] = this.#sourceBuffers.length - 1;
    this.#changes[at + 1] = keyValue.byteOffset;
    this.#changes[at + 2] = valueSize;
    this.#changes[at + 3] = Number(isDelete);
    this.byteLength += getKeySize(isDelete) + valueSize;
    return this;
  }

  build(revision: number): RevisionRows {
    const changes = this.#changes;
    const bytes = Buffer.allocUnsafeSlow(this.byteLength);
    const lengths = new Array<number>(this.length);
    const tombstones = new Array<number>(this.length);
    for (let sub = 0, start = 0; sub < this.length; start += lengths[sub++]!) {
      const at = FIELDS_PER_CHANGE * sub;
      const value = new Uint8Array(this.#sourceBuffers[changes[at]!]!, changes[at + 1], changes[at + 2]);
      tombstones[sub] = changes[at + 3]!;
      const keySize = writeRevisionKey(bytes, start, revision, sub, tombstones[sub] === 1);
      bytes.set(value, start + keySize);
      lengths[sub] = keySize + value.length;
    }
    return new RevisionRows(bytes, lengths, tombstones);
  }
}

function getKeySize(isTombstone: boolean): number {
  return isTombstone ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
}

function findUserKeyEnd(keyValue: Uint8Array): number {
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  findUserKey(keyValue, 0, keyValue.length, keyBounds);
  return keyBounds.keyEnd;
}

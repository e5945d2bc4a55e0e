import { type KeyRow } from '@etcd-kloset/kloset';
import { createEventLoopYielder } from '@etcd-kloset/snapshot-io';
import { type DeletedKey, type KeyEntry, type KeyVersion } from './key-view.ts';

const BLOCK_KEYS = 1024;

/** A version of a key, with the location of its value in a chunk or file. */
export class RowEntry implements KeyVersion {
  latin1Key: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly sub: number;
  readonly version: number;
  readonly lease: bigint;
  readonly isDeleted: boolean;
  readonly valueStart: number;
  readonly valueSize: number;
  /** A unique name for the container of the value, such as the digest of a chunk. */
  readonly source: string;

  constructor(
    row: Omit<KeyRow, 'key' | 'keyBytes' | 'keySize' | 'isNewKey' | 'chunk'>,
    source: string,
    latin1: string,
  ) {
    this.latin1Key = latin1;
    this.createRevision = row.createRevision;
    this.modRevision = row.main;
    this.sub = row.sub;
    this.version = row.version;
    this.lease = row.lease;
    this.isDeleted = row.isTombstone;
    this.valueStart = row.valueStart;
    this.valueSize = row.valueEnd - row.valueStart;
    this.source = source;
  }

  get key(): Uint8Array {
    return Buffer.from(this.latin1Key, 'latin1');
  }
}

/** Prefixes the `source` of a chunk from the change log. Such chunks are never in cold storage. */
export const CHANGE_LOG_TAG = 'followed ';

export function asRowEntry(entry: KeyEntry): RowEntry {
  if (entry instanceof RowEntry) return entry;
  throw new TypeError(`the key ${entry.latin1Key} belongs to another view`);
}

/** Returns the digest of the chunk that holds the value of a snapshot's entry. */
export function getChunkDigest(entry: KeyEntry): string {
  const { source } = asRowEntry(entry);
  return source.startsWith(CHANGE_LOG_TAG) ? source.slice(CHANGE_LOG_TAG.length) : source;
}

/** Whether two entries refer to the same stored row. Their values are then equal without being read. */
export function isSameRow(a: KeyEntry, b: KeyEntry): boolean {
  return (
    a instanceof RowEntry &&
    b instanceof RowEntry &&
    a.source === b.source &&
    a.valueStart === b.valueStart &&
    a.modRevision === b.modRevision &&
    a.latin1Key === b.latin1Key
  );
}

/**
 * Yields the keys that exist at a revision, in blocks.
 *
 * @param rows sorted by key, then by revision
 * @param sourceOf maps a chunk number to its `source`
 */
export async function* iterateLiveKeysAt(
  revision: number,
  rows: Iterable<KeyRow>,
  sourceOf: (chunk: number) => string,
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly RowEntry[]> {
  const liveKeyBatch = new AliveBlock();
  const yieldIfDue = createEventLoopYielder(signal);
  let isNewKey = true;
  for (const row of rows) {
    isNewKey ||= row.isNewKey;
    if (row.main > revision) continue;
    if (isNewKey) {
      if (liveKeyBatch.size >= BLOCK_KEYS) {
        yield liveKeyBatch.takeEntries();
        await yieldIfDue();
      }
      liveKeyBatch.startKey(row);
      isNewKey = false;
    }
    liveKeyBatch.newest = new RowEntry(row, sourceOf(row.chunk), '');
  }
  const lastEntries = liveKeyBatch.takeEntries();
  if (lastEntries.length > 0) yield lastEntries;
}

/**
 * Returns the newest deletion up to a revision of each key whose version before it is still in `rows`. Parameters are
 * as for `iterateLiveKeysAt`.
 */
export function listDeletedKeysAt(
  revision: number,
  rows: Iterable<KeyRow>,
  sourceOf: (chunk: number) => string,
  isWanted: (latin1: string) => boolean,
  withRecreated = false,
): readonly DeletedKey[] {
  const deletedKeys: DeletedKey[] = [];
  let lastLiveVersion: RowEntry | undefined;
  let lastDeletionOfKey: DeletedKey | undefined;
  const flushKeyDeletion = (): void => {
    if (
      lastDeletionOfKey !== undefined &&
      (withRecreated || lastLiveVersion === undefined) &&
      isWanted(lastDeletionOfKey.entry.latin1Key)
    )
      deletedKeys.push(lastDeletionOfKey);
    lastLiveVersion = lastDeletionOfKey = undefined;
  };
  for (const row of rows) {
    if (row.isNewKey) flushKeyDeletion();
    if (row.main > revision) continue;
    if (!row.isTombstone) lastLiveVersion = new RowEntry(row, sourceOf(row.chunk), '');
    else if (lastLiveVersion !== undefined) {
      lastLiveVersion.latin1Key = row.key;
      lastDeletionOfKey = { entry: lastLiveVersion, deletionRevision: row.main };
      lastLiveVersion = undefined;
    }
  }
  flushKeyDeletion();
  return deletedKeys;
}

/** Returns the versions up to `revision` of each key that changed after `afterRevision`. Parameters are as for `iterateLiveKeysAt`. */
export function listVersionsOfKeysChangedBetween(
  afterRevision: number,
  revision: number,
  rows: Iterable<KeyRow>,
  sourceOf: (chunk: number) => string,
  isWanted: (latin1: string) => boolean,
): RowEntry[][] {
  const versionLists: RowEntry[][] = [];
  let versions: RowEntry[] = [];
  /** Undefined until a row shows that the key has changed, because decoding every key would be slow. */
  let key: string | undefined;
  let isSkipped = false;
  for (const row of rows) {
    if (row.isNewKey) [versions, key, isSkipped] = [[], undefined, false];
    if (row.main > revision || isSkipped) continue;
    if (key === undefined && row.main > afterRevision) {
      key = row.key;
      isSkipped = !isWanted(key);
      if (!isSkipped) versionLists.push(versions);
      for (const version of versions) version.latin1Key = key;
    }
    versions.push(new RowEntry(row, sourceOf(row.chunk), key ?? ''));
  }
  return versionLists;
}

/**
 * Decodes a block of keys as one string and slices it. Decoding each key separately would dominate a listing.
 */
class AliveBlock {
  /** The newest row so far of the current key. */
  newest: RowEntry | undefined;
  #entries: RowEntry[] = [];
  #keys = Buffer.allocUnsafe(BLOCK_KEYS * 64);
  /** The end offset of each entry's key in `#keys`. */
  #ends: number[] = [];
  #end = 0;

  get size(): number {
    return this.#entries.length;
  }

  startKey({ keyBytes, keySize }: KeyRow): void {
    this.#finishKey();
    const end = this.#end + keySize;
    if (end > this.#keys.length) this.#keys = Buffer.concat([this.#keys], end * 2);
    for (let i = 0; i < keySize; i++) this.#keys[this.#end + i] = keyBytes[i]!;
    this.#end = end;
  }

  takeEntries(): readonly RowEntry[] {
    this.#finishKey();
    const entries = this.#entries;
    const concatenatedKeys = this.#keys.toString('latin1', 0, this.#end);
    let start = 0;
    for (let i = 0; i < entries.length; i++) {
      const end = this.#ends[i]!;
      entries[i]!.latin1Key = concatenatedKeys.slice(start, end);
      start = end;
    }
    this.#entries = [];
    this.#ends = [];
    this.#end = 0;
    return entries;
  }

  #finishKey(): void {
    if (this.newest === undefined) return;
    if (this.newest.isDeleted) this.#end = this.#ends.at(-1) ?? 0;
    else {
      this.#entries.push(this.newest);
      this.#ends.push(this.#end);
    }
    this.newest = undefined;
  }
}

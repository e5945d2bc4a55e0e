import { withMemoryBudget } from './read-object.ts';
import { type Store } from './store.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { ListingMirror } from './listing-mirror.ts';
import { ObjectCopies } from './object-copies.ts';

/** The memo keeps at most this many bytes of objects, which is several hours of a busy cluster's change log. */
export const MAX_HELD_OBJECT_BYTES = 32 * 1024 * 1024;

/** A header, summary or marker that was taken from an index or a checkpoint, and not from its own object. */
export interface IndexClaim {
  /** The time in the name of the object that the claim describes. */
  readonly timeMs: number;
  /** Reads the object itself, and returns whether it matches the index entry. */
  readonly matchesStoredObject: () => Promise<boolean>;
}

/** A summary, and the key epoch of its record. */
export interface SummaryWithEpoch {
  readonly summary: SnapshotSummary;
  readonly epoch: number;
}

/**
 * Has the same shape as `Cluster`, which cannot be imported here because that type and the functions that take it are
 * declared in higher layers.
 */
interface ClusterHandle {
  readonly store: Store;
  readonly ring: KeyRing;
  readonly id: string;
}

/** What one read-only operation, such as a restore, has learned about a store. */
export class ReadMemo {
  readonly results = new Map<string, Promise<unknown>>();
  /** The claims that were not compared with their objects yet, by object name. */
  readonly unverifiedIndexEntries = new Map<string, IndexClaim>();
  /** The digests of the segments whose rows could not be read. */
  readonly corruptDigests = new Set<string>();
  readonly mirror: ListingMirror;
  readonly copies: ObjectCopies;
  usesIndexes = true;
  usesCheckpoints = true;
  /** Reads snapshot summaries from a checkpoint and from header indexes. */
  readIndexedSummaries:
    | ((cluster: ClusterHandle, ids: readonly string[]) => Promise<ReadonlyMap<string, SummaryWithEpoch>>)
    | undefined;
  /** Whether the indexes of a cluster must not be used. */
  readonly hasKnownCorruption: (cluster: ClusterHandle, signal: AbortSignal | undefined) => Promise<boolean>;
  hasSeenRecentSegments = false;
  heldBytes = 0;

  constructor(storage: Store['storage'], hasKnownCorruption: ReadMemo['hasKnownCorruption']) {
    this.mirror = new ListingMirror(storage);
    this.copies = new ObjectCopies(this.mirror);
    this.hasKnownCorruption = hasKnownCorruption;
  }

  /** From now on, every header, summary and marker is read from its own object. */
  stopUsingCopies(): void {
    this.usesIndexes = this.usesCheckpoints = false;
    this.unverifiedIndexEntries.clear();
    for (const key of this.results.keys()) if (key.startsWith('marker ')) this.results.delete(key);
  }
}

/**
 * Calls `read` only once for each key if the handle has a memo. A failure is not remembered.
 *
 * @param key must determine the result
 */
export function readThroughMemo<T>(
  { memo }: Pick<Store, 'memo'>,
  key: string,
  read: () => Promise<T>,
): Promise<T> {
  if (memo === undefined) return read();
  if (!memo.results.has(key)) {
    const readPromise = read();
    memo.results.set(key, readPromise);
    readPromise.catch(() => memo.results.delete(key));
  }
  return memo.results.get(key) as Promise<T>;
}

/** Returns the unverified bytes of an object, if {@link readObjectIntoMemo} has read them. */
export function findMemoizedObject({ memo }: Store, name: string): Promise<Buffer> | undefined {
  return memo?.results.get(`bytes ${name}`) as Promise<Buffer> | undefined;
}

/** Reads a whole object and keeps it in the memo. @returns undefined if the handle has no memo, or the memo is full */
export function readObjectIntoMemo(
  store: Store,
  name: string,
  length: number,
  signal: AbortSignal | undefined,
): Promise<Buffer> | undefined {
  const { memo, storage } = store;
  if (memo === undefined || memo.heldBytes + length > MAX_HELD_OBJECT_BYTES)
    return findMemoizedObject(store, name);
  return readThroughMemo(store, `bytes ${name}`, () => {
    memo.heldBytes += length;
    return withMemoryBudget(storage.url, length, () => storage.get(name, { offset: 0, length }, { signal }));
  });
}

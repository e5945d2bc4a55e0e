/*
 * Retention, the search for mass deletions, the expiry of segments and their indexing each read the change log. Object
 * Lock keeps a month of single segments, so one run of these steps shares a listing and the headers that it has read.
 *
 * Invariant: an object that is read completely always comes from the storage. Prune relies on that when it merges
 * segments, and when it verifies a merged object before it deletes the originals.
 */
import { type Storage, wrapStorage } from '@etcd-kloset/storage';
import { hasLockedBacklog } from '../cluster/partial-listings.ts';
import { CHANGE_LOG_PREFIX, isMergedObjectId } from '../format/object-names.ts';
import { ListingMirror } from '../store/listing-mirror.ts';
import { ObjectCopies } from '../store/object-copies.ts';
import { type Store } from '../store/store.ts';

const MAX_AGE_MS = 10 * 60_000;

interface SharedReads {
  readonly clusterId: string;
  readonly startedAtMs: number;
  readonly mirror: ListingMirror;
  readonly headers: ObjectCopies;
  readonly deletedNames: Set<string>;
}

/** Wraps a store for one run of retention and prune. Its listings of a change log show its own writes and deletions. */
export function withSharedChangeLogReads(store: Store): Store {
  if (!hasLockedBacklog(store)) return store;
  const { storage } = store;
  let current: SharedReads | undefined;

  /** Only one cluster is kept in memory. @returns undefined for a name outside a cluster's change log */
  function findReads(name: string): SharedReads | undefined {
    const clusterId = name.startsWith(CHANGE_LOG_PREFIX) ? name.split('/')[1]! : '';
    if (clusterId === '') return undefined;
    if (current?.clusterId !== clusterId || Math.abs(Date.now() - current.startedAtMs) > MAX_AGE_MS) {
      const mirror = new ListingMirror(storage);
      current = {
        clusterId,
        startedAtMs: Date.now(),
        mirror,
        headers: new ObjectCopies(mirror),
        deletedNames: new Set(),
      };
    }
    return current;
  }

  const sharedStorage: Storage = wrapStorage(
    () => storage,
    (_operation, options, send) => send(storage, options),
    {
      async *list(prefix, options) {
        const reads = findReads(prefix);
        for await (const object of (reads?.mirror.storage ?? storage).list(prefix, options))
          if (reads?.deletedNames.has(object.name) !== true) yield object;
      },
      async get(name, range, options) {
        const reads = findReads(name);
        if (reads === undefined) return storage.get(name, range, options);
        const { mirror, headers } = reads;
        const isHeader =
          range?.offset === 0 && range.length < (mirror.find(name)?.size ?? 0) && !isMergedObjectId(name);
        const copy = isHeader ? await headers.get(name) : undefined;
        if (copy !== undefined && copy.length === range?.length) return copy;
        const bytes = await mirror.storage.get(name, range, options);
        if (isHeader) await headers.put(name, bytes);
        return bytes;
      },
      async put(name, parts, options) {
        const outcome = await storage.put(name, parts, options);
        // Asking the mirror for an object adds it to the listing.
        await findReads(name)?.mirror.storage.stat(name);
        return outcome;
      },
      async delete(name, options) {
        await storage.delete(name, options);
        findReads(name)?.deletedNames.add(name);
      },
      close: () => storage.close(),
    },
  );
  return { ...store, storage: sharedStorage };
}

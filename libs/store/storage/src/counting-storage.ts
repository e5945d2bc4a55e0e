import { type Storage } from './storage.ts';
import { wrapStorage } from './storage-wrappers.ts';

/** The requests made to a storage since it was wrapped. */
interface StorageCounts {
  put: number;
  /** Reads of current objects and of older versions. */
  get: number;
  /** Metadata requests: object information, cold storage state and locks. */
  stat: number;
  /** Listings of objects, of folders and of versions. */
  list: number;
  thaw: number;
  /** Locks that were verified or extended. */
  lock: number;
  delete: number;
  now: number;
  /** The number of objects returned by listings. */
  listed: number;
  /** Bytes handed to `put`, whether or not the object was there already. */
  bytesPut: number;
  /** Bytes returned by `get`. */
  bytesGot: number;
}

export interface CountingStorage extends Storage {
  readonly counts: Readonly<StorageCounts>;
}

/** Wraps a storage and counts its requests, for tests and benchmarks. */
export function withRequestCounts(storage: Storage): CountingStorage {
  const counts: StorageCounts = {
    put: 0,
    get: 0,
    stat: 0,
    list: 0,
    thaw: 0,
    lock: 0,
    delete: 0,
    now: 0,
    listed: 0,
    bytesPut: 0,
    bytesGot: 0,
  };

  const wrappedStorage = wrapStorage(
    () => storage,
    async (operation, options, send) => {
      counts[operation === 'folders' ? 'list' : operation] += 1;
      const operationResult = await send(storage, options);
      if (operation === 'get') counts.bytesGot += (operationResult as Buffer).byteLength;
      return operationResult;
    },
    {
      async *list(prefix, options) {
        counts.list += 1;
        for await (const info of storage.list(prefix, options)) {
          counts.listed += 1;
          yield info;
        }
      },
      async put(name, parts, options) {
        counts.put += 1;
        for (const part of parts instanceof Uint8Array ? [parts] : parts) counts.bytesPut += part.byteLength;
        return storage.put(name, parts, options);
      },
      close: () => storage.close(),
    },
  );
  return Object.assign(wrappedStorage, { counts });
}

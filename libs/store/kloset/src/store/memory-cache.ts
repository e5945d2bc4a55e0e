import { isCacheable, type ObjectCache } from '../cache/disk-cache.ts';
import { type Store } from './store.ts';

const MAX_BYTES = 32 * 1024 * 1024;

/** Returns a handle for one operation whose steps read the same objects. Without a local cache, it keeps them in memory. */
export function withMemoryCache(store: Store): Store {
  if (store.cache !== undefined) return store;
  const bytesByName = new Map<string, Buffer>();
  let totalBytes = 0;
  const cache: ObjectCache = {
    get: (name) => Promise.resolve(bytesByName.get(name)),
    put(name, parts) {
      if (totalBytes < MAX_BYTES && isCacheable(name)) {
        const bytes = Buffer.concat([parts].flat());
        bytesByName.set(name, bytes);
        totalBytes += bytes.length;
      }
      return Promise.resolve();
    },
    evict: (name) => Promise.resolve(void bytesByName.delete(name)),
  };
  return { ...store, cache };
}

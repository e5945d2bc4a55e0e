import { countKeysByPrefix, type KeyCounts } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { LRUCache } from 'lru-cache';
import * as z from 'zod';
import { type keysPage } from '../contract/routes/snapshots.ts';
import { decodeCursor, encodeCursor, type PageRequest } from '../http/pagination.ts';

type Count = (snapshot: OpenedSnapshot) => Promise<KeyCounts>;

/** Caches the key counts of snapshots, so that all pages of a list share one count. */
export interface KeyCountCache {
  /** @param work opens the snapshot and counts its keys; it is called only on a cache miss */
  getOrCompute(snapshot: string, work: (count: Count) => Promise<KeyCounts>): Promise<KeyCounts>;
}

/** The number of snapshots whose key counts are cached. Each cache entry has at most about 4,000 prefixes. */
const MAX_CACHED_SNAPSHOTS = 20;

export function createKeyCountCache(): KeyCountCache {
  const countsCache = new LRUCache<string, Promise<KeyCounts>>({ max: MAX_CACHED_SNAPSHOTS });
  return {
    getOrCompute(snapshot, work) {
      const cachedCounts = countsCache.get(snapshot);
      if (cachedCounts !== undefined) return cachedCounts;
      const countsPromise = work((openedSnapshot) => countKeysByPrefix(openedSnapshot));
      countsCache.set(snapshot, countsPromise);
      countsPromise.catch(() => countsCache.delete(snapshot));
      return countsPromise;
    },
  };
}

/** A page of a snapshot's key counts. They never change, so the cursor is an offset. */
export function paginateKeyCounts(
  snapshot: { readonly snapshot: string; readonly cluster: string },
  { prefixes: countsPerPrefix, keys: totalKeyCount, rows: totalRowCount, bytes: totalBytes }: KeyCounts,
  { limit, cursor }: PageRequest,
): z.infer<typeof keysPage> {
  const startIndex = decodeCursor(cursor, z.number().int().nonnegative()) ?? 0;
  const items = countsPerPrefix.slice(startIndex, startIndex + limit);
  const endIndex = startIndex + items.length;
  return {
    ...snapshot,
    keys: totalKeyCount,
    rows: totalRowCount,
    bytes: totalBytes,
    items: [...items],
    ...(endIndex < countsPerPrefix.length ? { next: encodeCursor(endIndex) } : {}),
  };
}

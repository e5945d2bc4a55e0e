import { chunkName, type Cluster, tableName } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

const MAX_HELD_BYTES = 32 * 1024 * 1024;

/**
 * Returns the snapshot's cluster with a cache that keeps the snapshot's tables and bucket chunks in memory. The replay, its verification
 * and the layout of the file all read them.
 */
export function withInMemoryMetadataCache({ cluster, snapshotMap }: OpenedSnapshot): Cluster {
  const { cache: diskCache } = cluster.store;
  const objectNamesToCache = new Set([
    ...snapshotMap.tables.map(({ digest }) => tableName(cluster.id, digest)),
    ...snapshotMap.bucketChunks.map(({ digest }) => chunkName(cluster.id, digest)),
  ]);
  const cachedObjects = new Map<string, Buffer>();
  let cacheBytesLeft = MAX_HELD_BYTES;
  const cache: typeof diskCache = {
    // A reader may release the buffer, so each gets a copy.
    get: async (name, maxBytes) =>
      cachedObjects.has(name) ? Buffer.from(cachedObjects.get(name)!) : diskCache?.get(name, maxBytes),
    async put(name, parts) {
      // The reader may already have transferred the bytes to another thread.
      const hasNoDetachedBuffer = [parts].flat().every(({ buffer }) => !(buffer as ArrayBuffer).detached);
      if (hasNoDetachedBuffer && objectNamesToCache.delete(name)) {
        const bytes = Buffer.concat([parts].flat());
        if ((cacheBytesLeft -= bytes.length) >= 0) cachedObjects.set(name, bytes);
      }
      await diskCache?.put(name, parts);
    },
    async evict(name) {
      cachedObjects.delete(name);
      await diskCache?.evict(name);
    },
  };
  return { ...cluster, store: { ...cluster.store, cache } };
}

import { type Cluster, type SegmentOutline, readSegmentChunk } from '@etcd-kloset/kloset';
import { type Storage, wrapStorage } from '@etcd-kloset/storage';

/**
 * Wraps a cluster's storage so that it also serves the chunks inside segments. Code that reads a snapshot
 * then needs no special case for them.
 *
 * @param segmentsByChunkName by the object name of their chunk
 * @param inMemory objects that are served without a request, by name
 */
export function withSegmentChunks(
  originalCluster: Cluster,
  segmentsByChunkName: ReadonlyMap<string, SegmentOutline>,
  inMemory: ReadonlyMap<string, Uint8Array> = new Map(),
): Storage {
  const { storage } = originalCluster.store;
  const { url, capabilities, versions } = storage;
  const close = (): Promise<void> => storage.close();
  // The reader of a chunk has already reserved memory under the store's URL. Reading the segment uses another
  // URL, so that it does not wait for that same reservation.
  const segmentReadStorage = wrapStorage(
    () => ({ url: `${url}#followed`, capabilities, versions }),
    (_operation, options, send) => send(storage, options),
    { list: (...args) => storage.list(...args), close },
  );
  const cluster = { ...originalCluster, store: { ...originalCluster.store, storage: segmentReadStorage } };
  return wrapStorage(
    () => storage,
    (_operation, options, send) => send(storage, options),
    {
      async get(name, range, options) {
        const segment = segmentsByChunkName.get(name);
        const objectBytes =
          inMemory.get(name) ?? (segment && (await readSegmentChunk(cluster, segment, options?.signal)));
        if (objectBytes === undefined) return storage.get(name, range, options);
        const { offset, length } = range ?? { offset: 0, length: objectBytes.length };
        return Buffer.from(objectBytes.subarray(offset, offset + length));
      },
      async *list(prefix, options) {
        yield* storage.list(prefix, options);
        for (const [name, { chunkLocation }] of segmentsByChunkName)
          if (name.startsWith(prefix)) yield { name, size: chunkLocation.size, modified: new Date(0) };
      },
      close,
    },
  );
}

import { chunkName, type Cluster, fetchChunkKey, openChunk, readEncryptedChunk } from '@etcd-kloset/kloset';
import { abortableCluster } from '@etcd-kloset/snapshot-io';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type KeyEntry, type ValueCallback } from './key-view.ts';
import { asRowEntry, getChunkDigest } from './row-entry.ts';

/** While the caller works on one chunk, Node's thread pool decompresses the others. */
export const CHUNKS_AT_ONCE = 3;

/** Downloads, verifies, decrypts and decompresses a chunk. */
export async function readChunkSections(
  cluster: Cluster,
  digest: string,
  objectSize: number | undefined,
  signal: AbortSignal | undefined,
): Promise<{ readonly index: Uint8Array; readonly values: Uint8Array }> {
  const { store, ring, id } = abortableCluster(cluster, signal);
  const encryptedChunk = await readEncryptedChunk({ store, id }, digest, objectSize);
  return openChunk(
    encryptedChunk,
    await fetchChunkKey(ring, encryptedChunk),
    { store: ring.store, cluster: id },
    chunkName(id, digest),
  ).decryptSections();
}

/** Reads the values of entries from the chunks of a cluster, downloading each chunk once. */
export async function readValues(
  cluster: Cluster,
  chunkSizesByDigest: ReadonlyMap<string, number>,
  entries: readonly KeyEntry[],
  onValue: ValueCallback,
  signal: AbortSignal | undefined,
): Promise<void> {
  const entryIndexesByChunkDigest = Map.groupBy(entries.keys(), (index) => getChunkDigest(entries[index]!));
  await forEachConcurrently(
    [...entryIndexesByChunkDigest],
    { atOnce: CHUNKS_AT_ONCE },
    async ([digest, entryIndexes]) => {
      const { values } = await readChunkSections(cluster, digest, chunkSizesByDigest.get(digest), signal);
      for (const index of entryIndexes) {
        const { valueStart, valueSize } = asRowEntry(entries[index]!);
        await onValue(index, values.subarray(valueStart, valueStart + valueSize));
      }
    },
  );
}

import { StorageError } from '@etcd-kloset/storage';
import { chunkName, keyListCacheName, keySectionCacheName } from '../format/object-names.ts';
import { deriveKey } from '../crypto/object-context.ts';
import { type MetadataKeyAndContext, decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { type Cluster, readEncryptedChunk } from '../cluster/cluster-folder.ts';
import { KlosetStoreError } from '../errors.ts';
import { type RowChunk } from '../format/snapshot-map.ts';
import {
  fetchChunkKey,
  readIndexEndOffset,
  CHUNK_PREFIX_BYTES,
  decryptIndexSection,
} from '../objects/chunk-object.ts';

/**
 * Listing the etcd keys of a large snapshot means merging all of its chunks, so the result is kept in the
 * local cache. The cached list is encrypted with a key derived from the owner key, because a writer must not
 * learn the etcd keys.
 */

/** The size limit for a cached key list, which is enough for about ten million keys. */
const MAX_BYTES = 256 * 1024 * 1024;

/**
 * Returns the cached key list of a snapshot, or undefined if there is none.
 *
 * @param sourceFingerprint identifies what the list was built from. A list cached with a different value is ignored
 * @throws KlosetStoreError `key.needs-owner`
 */
export async function readCachedKeyList(
  cluster: Cluster,
  snapshotId: string,
  sourceFingerprint: string,
): Promise<Uint8Array | undefined> {
  const encryptionParams = buildEncryptionParams(cluster, sourceFingerprint);
  const ciphertext = await cluster.store.cache?.get(keyListCacheName(cluster.id, snapshotId), MAX_BYTES);
  if (ciphertext === undefined) return undefined;
  try {
    return decryptMetadata(encryptionParams, ciphertext);
  } catch {
    return undefined;
  }
}

/** @param sourceFingerprint see {@link readCachedKeyList} */
export async function cacheKeyList(
  cluster: Cluster,
  snapshotId: string,
  sourceFingerprint: string,
  list: Uint8Array,
): Promise<void> {
  await cluster.store.cache?.put(
    keyListCacheName(cluster.id, snapshotId),
    encryptMetadata(buildEncryptionParams(cluster, sourceFingerprint), list),
  );
}

function buildEncryptionParams({ ring, id: cluster }: Cluster, id: string): MetadataKeyAndContext {
  const { store, epoch } = ring;
  return {
    key: ring.delegation?.keyListKey ?? deriveKey(ring.dataPrivateKey(epoch), 'key-list'),
    context: { format: FORMAT_VERSION, store, cluster, kind: 'key-list', id, epoch },
  };
}

/** An upper estimate of the encrypted index bytes per row. A larger index costs a second request. */
const USUAL_ROW_BYTES = 40;

/**
 * Reads the index section of a chunk of rows, which has keys, revisions and sizes but no values. This usually
 * takes one small range request. The local cache keeps the section in encrypted form.
 *
 * @throws the errors of `readEncryptedChunk` and `openChunk`
 */
export async function readChunkIndexSection(
  cluster: Cluster,
  chunk: Pick<RowChunk, 'digest' | 'objectSize' | 'rows'>,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  const { store, ring, id } = cluster;
  const name = chunkName(id, chunk.digest);
  const cacheName = keySectionCacheName(id, chunk.digest);
  const decryptIndexFromPrefix = async (beginning: Uint8Array): Promise<Uint8Array> =>
    decryptIndexSection(
      beginning,
      await fetchChunkKey(ring, beginning),
      { store: ring.store, cluster: id },
      name,
    );
  const cachedBytes = await store.cache?.get(cacheName);
  if (cachedBytes !== undefined) {
    try {
      return await decryptIndexFromPrefix(cachedBytes);
    } catch (error) {
      rethrowKeyError(error);
      if (!(error instanceof KlosetStoreError)) throw error;
      await store.cache?.evict(cacheName);
    }
  }
  try {
    const prefixBytes = await readChunkPrefix(cluster, chunk, name, signal);
    const indexSection = await decryptIndexFromPrefix(prefixBytes);
    await store.cache?.put(cacheName, prefixBytes);
    return indexSection;
  } catch (error) {
    rethrowKeyError(error);
    const isBadObject =
      error instanceof KlosetStoreError ||
      (error instanceof StorageError && ['storage.not-found', 'storage.bad-range'].includes(error.code));
    if (!isBadObject) throw error;
    // Reading the whole chunk gives a precise error, or recovers the chunk from an older version.
    return decryptIndexFromPrefix(await readEncryptedChunk(cluster, chunk.digest, chunk.objectSize));
  }
}

/** Rethrows key errors, because reading the chunk again cannot fix those. */
function rethrowKeyError(error: unknown): void {
  if (error instanceof KlosetStoreError && error.code.startsWith('key.')) throw error;
}

async function readChunkPrefix(
  { store: { storage } }: Cluster,
  { objectSize, rows: rowCount }: Pick<RowChunk, 'objectSize' | 'rows'>,
  name: string,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const readRange = (offset: number, end: number): Promise<Buffer> =>
    storage.get(name, { offset, length: end - offset }, { signal });
  const firstBytes = await readRange(
    0,
    Math.min(objectSize, CHUNK_PREFIX_BYTES + rowCount * USUAL_ROW_BYTES),
  );
  const indexEndOffset = readIndexEndOffset(firstBytes, name);
  if (indexEndOffset <= firstBytes.length) return firstBytes.subarray(0, indexEndOffset);
  return Buffer.concat([
    firstBytes,
    await readRange(firstBytes.length, Math.min(indexEndOffset, objectSize)),
  ]);
}

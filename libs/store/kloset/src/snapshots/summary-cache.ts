import { zstdDecompressSync } from 'node:zlib';
import * as z from 'zod';
import { compress } from '../format/compress.ts';
import { snapshotRecordName, summariesCacheName } from '../format/object-names.ts';
import { summarySchema } from '../format/snapshot-summary.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { decryptSummary, parseSnapshotRecord } from '../objects/snapshot-record.ts';
import { decryptMetadata, type MetadataKeyAndContext, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type Cluster, type ClusterListing, RECORD_BYTES } from '../cluster/cluster-folder.ts';
import { readObject } from '../store/read-object.ts';
import { readThroughMemo, type SummaryWithEpoch } from '../store/read-memo.ts';

/**
 * Listing snapshots needs only the summary of each record. The local cache keeps all summaries of a cluster
 * in one encrypted file, because opening and decrypting thousands of files takes longer than parsing them.
 */

interface CachedSummary extends SummaryWithEpoch {
  readonly id: string;
  /** When the record was written, in milliseconds since the Unix epoch. If this changes, the record is read again. */
  readonly modified: number;
}

/**
 * Reads the summary of a snapshot.
 * @throws the errors of `readSummary`
 */
export type ReadSummary = (snapshot: string) => Promise<SummaryWithEpoch>;

/** The size limit for the summary cache file, which is enough for more than 100,000 snapshots. */
const MAX_CACHE_FILE_BYTES = 256 * 1024 * 1024;

/** Calls `work` with a summary reader that uses the cache, and updates the cache afterwards. */
export async function withSummaryCache<T>(
  cluster: Cluster,
  { arrivals, markers }: Pick<ClusterListing, 'arrivals' | 'markers'>,
  work: (loadSummary: ReadSummary) => Promise<T>,
): Promise<T> {
  const { store, ring, id: clusterId } = cluster;
  const cacheFileName = summariesCacheName(clusterId);
  const cachedSummaries = decryptCacheFile(
    cluster,
    await store.cache?.get(cacheFileName, MAX_CACHE_FILE_BYTES),
  );
  const summariesToCacheById = new Map<string, CachedSummary>();
  let cacheMissCount = 0;
  const forgottenIds = new Set(markers.forgotten);
  const indexedSummaries = await store.memo?.readIndexedSummaries?.(
    cluster,
    [...arrivals.keys()].filter((id) => !cachedSummaries.has(id) && !forgottenIds.has(id)).sort(),
  );
  const loadSummary: ReadSummary = async (id) => {
    const name = snapshotRecordName(clusterId, id);
    const recordWrittenAtMs = arrivals.get(id)?.getTime() ?? 0;
    const cachedSummary = cachedSummaries.get(id);
    if (cachedSummary?.modified === recordWrittenAtMs) {
      summariesToCacheById.set(id, cachedSummary);
      return cachedSummary;
    }
    if (indexedSummaries?.has(id) === true) return indexedSummaries.get(id)!;
    const cacheEntry = await readThroughMemo(store, `summary ${name} ${recordWrittenAtMs}`, () =>
      readObject(store, name, RECORD_BYTES, (bytes) => {
        const record = parseSnapshotRecord(bytes, name);
        const summary = decryptSummary(ring, clusterId, id, record, name);
        return { id, modified: recordWrittenAtMs, epoch: record.epoch, summary };
      }),
    );
    cacheMissCount++;
    summariesToCacheById.set(id, cacheEntry);
    return cacheEntry;
  };
  const result = await work(loadSummary);
  if (cacheMissCount > 0) {
    const plaintext = Buffer.from(JSON.stringify([...summariesToCacheById.values()]));
    await store.cache?.put(
      cacheFileName,
      encryptMetadata(buildEncryptionParams(cluster), compress(plaintext)),
    );
  }
  return result;
}

/**
 * Returns an empty map if the cache file is missing, corrupt, or was written with a different summary schema.
 */
function decryptCacheFile(cluster: Cluster, ciphertext: Buffer | undefined): Map<string, CachedSummary> {
  if (ciphertext === undefined) return new Map();
  try {
    const compressedBytes = decryptMetadata(buildEncryptionParams(cluster), ciphertext);
    const plaintext = zstdDecompressSync(compressedBytes, { maxOutputLength: MAX_CACHE_FILE_BYTES });
    const cachedSummaries = JSON.parse(plaintext.toString()) as readonly CachedSummary[];
    return new Map(cachedSummaries.map((each) => [each.id, each]));
  } catch {
    return new Map();
  }
}

function buildEncryptionParams({ ring, id: cluster }: Cluster): MetadataKeyAndContext {
  summarySchemaJson ??= JSON.stringify(z.toJSONSchema(summarySchema));
  const { store, epoch } = ring;
  const context = { format: FORMAT_VERSION, store, cluster, kind: 'summaries', id: summarySchemaJson, epoch };
  return { key: ring.metadataKey(cluster, epoch), context };
}

/**
 * The summary schema, used as encryption context. A newer program thus ignores a cache that lacks its new
 * fields.
 */
let summarySchemaJson: string | undefined;

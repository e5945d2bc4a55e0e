/*
 * Lets a monitor continue from its previous round. The monitor runs the same reader as `status`, on listings that
 * refresh-listings.ts has brought up to date, so its requests depend on what has changed and not on the store's age.
 */
import { deserialize, serialize } from 'node:v8';
import { zstdDecompressSync } from 'node:zlib';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { decryptMetadata, encryptMetadata, type MetadataKeyAndContext } from '../crypto/encrypt-metadata.ts';
import { monitorCacheName } from '../format/object-names.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { compress } from '../format/compress.ts';
import { withReadMemo } from '../readers/reader-handles.ts';
import { type ListingMirror } from '../store/listing-mirror.ts';
import { type ObjectCopy } from '../store/object-copies.ts';
import { refreshListings, type RoundTimes } from './refresh-listings.ts';

interface SavedRound extends Pick<ListingMirror, 'listings' | 'answers'>, RoundTimes {
  readonly copies: Map<string, ObjectCopy>;
}

/** Change this number together with {@link SavedRound}. A round that another version has saved is then ignored. */
const SAVED_ROUND_VERSION = 1;

/**
 * Runs one round of monitoring, and keeps its listings in the store's local cache. Only buckets charge for requests, so
 * other storages are listed completely in every round.
 *
 * @param read must not delete or forget anything through its handle
 * @throws StorageError
 */
export async function monitorCluster<T>(opened: Cluster, read: (cluster: Cluster) => Promise<T>): Promise<T> {
  const { cache, storage } = opened.store;
  const cluster = withReadMemo(opened);
  if (cache === undefined || storage.versions === undefined) return read(cluster);
  const memo = cluster.store.memo!;
  // A forged checkpoint must not mislead the alarms, and the cache already has what a checkpoint would supply.
  memo.usesCheckpoints = false;
  memo.readIndexedSummaries = undefined;
  const { mirror, copies } = memo;
  const startedAtMs = +(await storage.now());
  const previous = await loadRound(opened);
  if (previous !== undefined) {
    previous.listings.forEach((listing, prefix) => mirror.listings.set(prefix, listing));
    previous.answers.forEach((answer, key) => mirror.answers.set(key, answer));
    copies.inherited = previous.copies;
    memo.isContinued = await refreshListings(cluster, previous, startedAtMs);
    if (!memo.isContinued) mirror.clear();
  }
  const result = await read(cluster);
  const round: SavedRound = {
    startedAtMs,
    fullyListedAtMs: memo.isContinued ? previous!.fullyListedAtMs : startedAtMs,
    listings: mirror.listings,
    answers: mirror.answers,
    copies: copies.used,
  };
  await cache.put(
    monitorCacheName(cluster.id),
    encryptMetadata(getKeyAndContext(opened), compress(serialize(round))),
  );
  return result;
}

/** Returns undefined if no round was saved, or if it is corrupt or belongs to another key epoch or location. */
async function loadRound(cluster: Cluster): Promise<SavedRound | undefined> {
  const bytes = await cluster.store.cache?.get(monitorCacheName(cluster.id));
  try {
    return (
      bytes &&
      (deserialize(zstdDecompressSync(decryptMetadata(getKeyAndContext(cluster), bytes))) as SavedRound)
    );
  } catch {
    return undefined;
  }
}

/** A copy of a store has the same id and cache folder as its source, so the context includes the address. */
function getKeyAndContext({ store, ring, id }: Cluster): MetadataKeyAndContext {
  const { epoch } = ring;
  return {
    key: ring.metadataKey(id, epoch),
    context: {
      format: FORMAT_VERSION,
      store: ring.store,
      cluster: id,
      kind: 'monitor',
      id: `${SAVED_ROUND_VERSION} ${store.storage.url}`,
      epoch,
    },
  };
}

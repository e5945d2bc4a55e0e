import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import {
  fetchChunkKey,
  chunkName,
  type Cluster,
  type IndexedChunk,
  openChunk,
  readEncryptedChunk,
  readChunkIndexSection,
  iterateRowsByKey,
} from '@etcd-kloset/kloset';
import {
  abortableCluster,
  KNOWN_PREFIXES,
  type OpenedSnapshot,
  SnapshotOperationError,
  listKubernetesKeyPrefixes,
} from '@etcd-kloset/snapshot-io';
import { extendToRevision, getRevisionRange, type WantedChunks } from '@etcd-kloset/restore';
import { toKeyBounds, type KeyEntry, type KeyView, decodeLatin1, type ValueCallback } from './key-view.ts';
import { passThroughAndCacheKeys, readCachedKeys, countRows } from './key-list-cache.ts';
import {
  iterateLiveKeysAt,
  listDeletedKeysAt,
  listVersionsOfKeysChangedBetween,
  RowEntry,
} from './row-entry.ts';

export interface ViewOptions {
  /** Any revision in the snapshot or in the change log after it. Default: the snapshot's last revision. */
  readonly revision?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A view that keeps its key index in memory. */
export interface SnapshotKeyView extends KeyView {
  /** The memory that the view uses now or may use later. */
  readonly heldBytes: number;
}

/** Index sections are small, so their reads are limited by the latency of the store. */
const SECTIONS_AT_ONCE = 16;
const CHUNKS_AT_ONCE = 2;
/** Prefixes the `source` of a chunk from the change log. Such chunks are never in cold storage. */
const CHANGE_LOG_TAG = 'followed ';
/** The approximate size of one row in an index section. */
const SECTION_ROW_BYTES = 12;

/**
 * Opens a view of a snapshot without restoring it. Keys come from the index sections of its chunks, which are
 * read once, or from the cached key list. Reading a value downloads the one chunk that contains it.
 *
 * @throws SnapshotOperationError `look.opaque`, `moment.compacted`, `moment.ahead`; KlosetStoreError `key.needs-owner`
 * and chunk errors
 */
export async function viewSnapshot(
  baseSnapshot: OpenedSnapshot,
  options: ViewOptions = {},
): Promise<SnapshotKeyView> {
  const { signal } = options;
  if (baseSnapshot.summary.encoding !== 'rows')
    throw opaqueSnapshotError(baseSnapshot.summary.id, 'it is an opaque snapshot, stored without decoding');
  const revision = options.revision ?? getRevisionRange(baseSnapshot.summary).to;
  const snapshot = await extendToRevision(baseSnapshot, revision, signal);
  const { summary, snapshotMap } = snapshot;
  const cluster = abortableCluster(snapshot.cluster, signal);
  const readAllIndexSections = (): Promise<readonly IndexedChunk[]> =>
    mapConcurrently(snapshotMap.rowChunks, SECTIONS_AT_ONCE, async (chunk) => ({
      index: await readChunkIndexSection(cluster, chunk, signal),
      live: chunk.live,
    }));
  // Only the snapshot's own last revision is cached, because the change log keeps growing.
  const isAtSnapshotRevision = snapshot === baseSnapshot && revision === summary.revision;
  const cachedKeys = isAtSnapshotRevision ? await readCachedKeys(snapshot) : undefined;
  let chunkIndexSections = cachedKeys === undefined ? await readAllIndexSections() : undefined;
  const chunkSizesByDigest = new Map(
    snapshotMap.rowChunks.map(({ digest, objectSize }) => [digest, objectSize]),
  );
  const baseChunkCount = baseSnapshot.snapshotMap.rowChunks.length;
  const rejectUndecodableRow = (): never => {
    throw opaqueSnapshotError(summary.id, 'some of its rows are not in the encoding that etcd writes');
  };
  const getChunkSourceId = (chunk: number): string =>
    `${chunk < baseChunkCount ? '' : CHANGE_LOG_TAG}${snapshotMap.rowChunks[chunk]!.digest}`;
  /** The summary describes only the base snapshot, which may be older than the first write of an API server. */
  const findKubernetesPrefixes = (): readonly string[] => {
    if ((summary.kubernetes?.keys ?? 0) > 0) return listKubernetesKeyPrefixes(summary);
    const replayed = chunkIndexSections?.slice(baseChunkCount) ?? [];
    const hasNamespaces = (prefix: string): boolean => {
      const bounds = toKeyBounds({ prefix: Buffer.from(`${prefix}namespaces/`) });
      const [row] = iterateRowsByKey(replayed, bounds, rejectUndecodableRow);
      return row !== undefined;
    };
    return KNOWN_PREFIXES.some(hasNamespaces) ? KNOWN_PREFIXES : [];
  };

  return {
    title: `snapshot ${summary.id}`,
    heldBytes:
      chunkIndexSections?.reduce((sum, { index: indexSection }) => sum + indexSection.byteLength, 0) ??
      cachedKeys!.byteLength + countRows(snapshotMap) * SECTION_ROW_BYTES,
    revision,
    compactRevision: summary.compactRevision,
    kubernetesPrefixes: findKubernetesPrefixes(),

    entries(range = {}) {
      if (cachedKeys !== undefined) return cachedKeys.entries(range);
      const bounds = toKeyBounds(range);
      const entries = iterateLiveKeysAt(
        revision,
        iterateRowsByKey(chunkIndexSections!, bounds, rejectUndecodableRow),
        getChunkSourceId,
        range.signal,
      );
      const coversAllKeys = bounds.from === '' && bounds.to === undefined;
      return isAtSnapshotRevision && coversAllKeys ? passThroughAndCacheKeys(snapshot, entries) : entries;
    },

    readValues: (entries, onValue, readSignal = signal) =>
      readValues(snapshot.cluster, chunkSizesByDigest, entries, onValue, readSignal),

    async listKeyVersions(key: Uint8Array) {
      const startKey = decodeLatin1(key);
      chunkIndexSections ??= await readAllIndexSections();
      const rows = iterateRowsByKey(
        chunkIndexSections,
        { from: startKey, to: `${startKey}\0` },
        rejectUndecodableRow,
      );
      return Array.from(rows, (row) => new RowEntry(row, getChunkSourceId(row.chunk), row.key));
    },

    async listDeletedKeys(isWanted, withRecreated) {
      chunkIndexSections ??= await readAllIndexSections();
      return listDeletedKeysAt(
        revision,
        iterateRowsByKey(chunkIndexSections, {}, rejectUndecodableRow),
        getChunkSourceId,
        isWanted,
        withRecreated,
      );
    },

    async listVersionsOfChangedKeys(afterRevision, isWanted) {
      chunkIndexSections ??= await readAllIndexSections();
      const rows = iterateRowsByKey(chunkIndexSections, {}, rejectUndecodableRow);
      return listVersionsOfKeysChangedBetween(afterRevision, revision, rows, getChunkSourceId, isWanted);
    },

    close: () => Promise.resolve(),
  };
}

/**
 * Reads the values of entries from the chunks of a cluster, downloading each chunk once.
 *
 * @param chunkSizesByDigest chunk sizes by digest
 */
export async function readValues(
  cluster: Cluster,
  chunkSizesByDigest: ReadonlyMap<string, number>,
  entries: readonly KeyEntry[],
  onValue: ValueCallback,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { store, ring, id } = abortableCluster(cluster, signal);
  const entryIndexesByChunkDigest = new Map<string, number[]>();
  for (const [index, entry] of entries.entries()) {
    const digest = asRowEntry(entry).source.replace(CHANGE_LOG_TAG, '');
    const entryIndexes = entryIndexesByChunkDigest.get(digest);
    if (entryIndexes === undefined) entryIndexesByChunkDigest.set(digest, [index]);
    else entryIndexes.push(index);
  }
  const chunkContext = { store: ring.store, cluster: id };
  await forEachConcurrently(
    [...entryIndexesByChunkDigest],
    { atOnce: CHUNKS_AT_ONCE },
    async ([digest, entryIndexes]) => {
      const encryptedChunk = await readEncryptedChunk({ store, id }, digest, chunkSizesByDigest.get(digest));
      const valuesSection = openChunk(
        encryptedChunk,
        await fetchChunkKey(ring, encryptedChunk),
        chunkContext,
        chunkName(id, digest),
      ).decryptValues();
      for (const index of entryIndexes) {
        const { valueStart, valueSize } = asRowEntry(entries[index]!);
        await onValue(index, valuesSection.subarray(valueStart, valueStart + valueSize));
      }
    },
  );
}

/** Lists the chunks that hold the values of the entries and may be in cold storage. */
export function listChunksForEntries(entries: readonly KeyEntry[]): WantedChunks {
  const chunkSourceIds = entries.map((entry) => asRowEntry(entry).source);
  return new Map(
    chunkSourceIds.filter((each) => !each.startsWith(CHANGE_LOG_TAG)).map((digest) => [digest, undefined]),
  );
}

function asRowEntry(entry: KeyEntry): RowEntry {
  if (entry instanceof RowEntry) return entry;
  throw new TypeError(`the key ${entry.latin1Key} belongs to another view`);
}

function opaqueSnapshotError(id: string, reason: string): SnapshotOperationError {
  return new SnapshotOperationError('look.opaque', `cannot read the keys of snapshot ${id}: ${reason}`, {
    advice: 'Restore it with `etcd-kloset restore`, start an etcd on the result and query that instead.',
    context: { snapshot: id },
  });
}

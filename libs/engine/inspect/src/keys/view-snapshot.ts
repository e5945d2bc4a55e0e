import { mapConcurrently } from '@etcd-kloset/timing';
import { type IndexedChunk, readChunkIndexSection, iterateRowsByKey } from '@etcd-kloset/kloset';
import {
  abortableCluster,
  KNOWN_PREFIXES,
  type OpenedSnapshot,
  SnapshotOperationError,
  listKubernetesKeyPrefixes,
} from '@etcd-kloset/snapshot-io';
import { extendToRevision, getRevisionRange, type WantedChunks } from '@etcd-kloset/restore';
import { toKeyBounds, type KeyEntry, type KeyView, decodeLatin1 } from './key-view.ts';
import { passThroughAndCacheKeys, readCachedKeys, countRows } from './key-list-cache.ts';
import { readValues } from './read-chunk-values.ts';
import {
  asRowEntry,
  CHANGE_LOG_TAG,
  iterateLiveKeysAt,
  listDeletedKeysAt,
  listVersionsOfKeysChangedBetween,
  RowEntry,
} from './row-entry.ts';
import { RowHashMatcher } from './row-hash-matcher.ts';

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

    createValueMatcher: () => new RowHashMatcher(cluster, snapshotMap),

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

/** Lists the chunks that hold the values of the entries and may be in cold storage. */
export function listChunksForEntries(entries: readonly KeyEntry[]): WantedChunks {
  const chunkSourceIds = entries.map((entry) => asRowEntry(entry).source);
  return new Map(
    chunkSourceIds.filter((each) => !each.startsWith(CHANGE_LOG_TAG)).map((digest) => [digest, undefined]),
  );
}

function opaqueSnapshotError(id: string, reason: string): SnapshotOperationError {
  return new SnapshotOperationError('look.opaque', `cannot read the keys of snapshot ${id}: ${reason}`, {
    advice: 'Restore it with `etcd-kloset restore`, start an etcd on the result and query that instead.',
    context: { snapshot: id },
  });
}

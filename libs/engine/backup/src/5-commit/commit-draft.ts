import {
  type Cluster,
  ensureClusterConfigObject,
  KlosetStoreError,
  type LoadTable,
  recheckEpochBeforeCommit,
  type SnapshotSummary,
  createTableLoader,
  type TableSection,
} from '@etcd-kloset/kloset';
import {
  abortableCluster,
  preferAbortReason,
  type Observer,
  SnapshotOperationError,
  requireClockInSyncWithStore,
  timeStage,
} from '@etcd-kloset/snapshot-io';
import { type SnapshotDraft } from '../4-store/snapshot-draft.ts';
import { type StoredChunk } from '../4-store/chunk-sink.ts';
import { confirmExistingSnapshot, commitSnapshotRecord } from './commit.ts';
import { storeTables, toTableSection } from '../4-store/store-tables.ts';

interface CommitOptions extends Observer {
  readonly signal?: AbortSignal | undefined;
  readonly now?: (() => Date) | undefined;
  /** Reads the parent's tables. The caller passes it if some of them are still in memory. */
  readonly loadTable?: LoadTable | undefined;
  /**
   * True if the caller has just created the draft, which skips the check for an earlier commit. Default:
   * false.
   */
  readonly isNew?: boolean | undefined;
}

/**
 * Turns a draft whose chunks are stored into a snapshot. It writes the tables, the configuration and the
 * record, and then checks that all objects exist. It needs only the store, and is idempotent across machines:
 * there is only ever one record, and its summary is returned.
 *
 * @param findStoredChunk looks up the chunks that were still in progress when the draft was made
 * @throws SnapshotOperationError `draft.chunk-missing`, `draft.stale` (the cluster must be read again);
 * KlosetStoreError `key.ended`, `store.clock-skew`, `store.backup-too-long`, `store.incomplete`;
 * StorageError; the signal's reason
 */
export async function commitDraft(
  cluster: Cluster,
  draft: SnapshotDraft,
  findStoredChunk: (sequence: number) => StoredChunk | undefined,
  options: CommitOptions = {},
): Promise<SnapshotSummary> {
  const { signal } = options;
  try {
    signal?.throwIfAborted();
    requireSameStoreClusterAndEpoch(cluster, draft);
    return await writeTablesAndRecord(abortableCluster(cluster, signal), draft, findStoredChunk, options);
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

async function writeTablesAndRecord(
  cluster: Cluster,
  draft: SnapshotDraft,
  findStoredChunk: (sequence: number) => StoredChunk | undefined,
  options: CommitOptions,
): Promise<SnapshotSummary> {
  const { now = () => new Date(), loadTable = createTableLoader(cluster, draft.tables) } = options;
  const { startedAt, bucketChunks, attachmentChunks } = draft;
  if (options.isNew !== true) {
    const existingSnapshot = await confirmExistingSnapshot(cluster, draft.summary.id);
    if (existingSnapshot !== undefined) return existingSnapshot;
  }
  await recheckEpochBeforeCommit(cluster, {
    begun: startedAt,
    now: now(),
    warn: (each) => options.warn?.(each),
  });
  const sections = buildTableSectionsFromDraft(draft, findStoredChunk);
  const tableSizes = new Map(draft.tables.map(({ digest, size }) => [digest, size]));
  const warnings = [...draft.summary.warnings];
  const { newestConfig: newestConfigObjectId } = draft;
  const clockSkewCheckPromise = requireClockInSyncWithStore(cluster.store.storage, now);
  clockSkewCheckPromise.catch(() => undefined);
  const [storedTablesResult] = await Promise.all([
    storeTables(cluster, draft.rowChunks, sections, tableSizes, loadTable),
    ensureClusterConfigObject(
      cluster,
      draft.summary.cluster,
      newestConfigObjectId === undefined ? [] : [newestConfigObjectId],
      now(),
      (sentence) => {
        warnings.push(sentence);
        options.warn?.(sentence);
      },
    ),
  ]);
  const addedChunkBytes = sections.reduce((sum, { objectSize }) => sum + objectSize, 0);
  const { bytes: draftByteCounts } = draft.summary;
  const commitPromise = commitSnapshotRecord({
    cluster,
    summary: {
      ...draft.summary,
      warnings,
      bytes: {
        ...draftByteCounts,
        added: draftByteCounts.added + addedChunkBytes + storedTablesResult.added,
      },
      // The duration is clamped to zero, because the start and the end may have been measured on different machines.
      durationMs: Math.max(0, now().getTime() - startedAt.getTime()),
    },
    map: { tables: storedTablesResult.tables, rowChunks: storedTablesResult.rowChunks, bucketChunks },
    attachmentSizes: new Map(attachmentChunks.map(({ digest, size }) => [digest, size])),
    startedAt,
    now,
    clock: clockSkewCheckPromise,
  });
  return timeStage(options, 'commit', commitPromise);
}

function buildTableSectionsFromDraft(
  draft: SnapshotDraft,
  findStoredChunk: (sequence: number) => StoredChunk | undefined,
): TableSection[] {
  return draft.sections.map((section) => {
    const storedChunk = section.stored ?? findStoredChunk(section.sequence);
    if (storedChunk === undefined) throw missingChunkError(draft, section.sequence);
    return toTableSection(section, storedChunk);
  });
}

function missingChunkError({ summary }: SnapshotDraft, sequence: number): SnapshotOperationError {
  return new SnapshotOperationError(
    'draft.chunk-missing',
    `the draft of snapshot ${summary.id} needs chunk ${sequence}, which is not known to be stored`,
    {
      advice: 'The cluster has to be read again.',
      retryable: true,
      context: { snapshot: summary.id, sequence },
    },
  );
}

/** @throws SnapshotOperationError `draft.stale`; KlosetStoreError `key.wrong-store`, `key.wrong-cluster` */
function requireSameStoreClusterAndEpoch(
  { ring, id }: Cluster,
  { store, cluster, epoch, summary }: SnapshotDraft,
): void {
  if (store !== ring.store || cluster !== id) {
    throw new KlosetStoreError(
      store === ring.store ? 'key.wrong-cluster' : 'key.wrong-store',
      `the draft of snapshot ${summary.id} belongs to the cluster ${cluster} in the store ${store}, not to ${id} in ${ring.store}`,
      { advice: 'Check which store and cluster the worker was given.' },
    );
  }
  if (epoch === ring.epoch) return;
  throw new SnapshotOperationError(
    'draft.stale',
    `the keys were rotated during the backup of snapshot ${summary.id}: its chunks use key epoch ${epoch}, but the current key has epoch ${ring.epoch}`,
    { advice: 'The cluster has to be read again.', retryable: true, context: { snapshot: summary.id } },
  );
}

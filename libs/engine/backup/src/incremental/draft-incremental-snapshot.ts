import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { LENGTH, ROW_U32, type RowSequence, StatusHash } from '@etcd-kloset/mvcc';
import { type KubernetesFindings, listKubernetesKeyPrefixes, timeStage } from '@etcd-kloset/snapshot-io';
import { rebuildLeaseAndMetaBuckets, summarizeBuckets } from '../4-store/rebuild-incremental-buckets.ts';
import { type ChunkSink } from '../4-store/chunk-sink.ts';
import { examineKeySample } from '../4-store/key-sample.ts';
import { selectReusableParentChunks, type ReadParent } from '../4-store/parent-snapshot.ts';
import { readBackParentIfDue } from '../4-store/read-back-parent.ts';
import { type MadeDraft } from '../4-store/snapshot-draft.ts';
import { storeIncrementalRows } from '../4-store/store-decoded-rows.ts';
import { storeBuckets } from '../4-store/store-buckets-and-attachments.ts';
import { buildSnapshotDraft, createWarnCallback } from '../5-commit/draft-record.ts';
import { type RecordOptions } from '../5-commit/record-inputs.ts';
import { type ReadChanges } from './read-changes.ts';

interface DraftChangesOptions extends Omit<RecordOptions, 'intake'> {
  readonly sink: ChunkSink;
  readonly read: ReadParent;
}

/** Stores the rows written since the parent snapshot, and drafts the record of the incremental snapshot. */
export async function storeChangesAndDraftRecord(
  options: DraftChangesOptions,
  changes: ReadChanges,
): Promise<MadeDraft> {
  const { cluster } = options;
  const loadedParent = await readBackParentIfDue(options.read, options);
  const { parent, rows, spooledRows, revision, compactRevision, verdict } = changes;
  const { basis: parentMetaRowsAndBucketCrcs, map: parentSnapshotMap, summary: parentSummary } = parent;
  const reusableParent = {
    ...selectReusableParentChunks(loadedParent, 'rows', createWarnCallback(options)),
    read: loadedParent,
  };
  const rebuiltBuckets = rebuildLeaseAndMetaBuckets(
    { basis: parentMetaRowsAndBucketCrcs, buckets: parentSummary.buckets },
    compactRevision,
    changes.leases,
  );
  const reusedRowCount = rows.count - changes.added.count;
  const storePromise = storeIncrementalRows(
    { ...options, intake: spooledRows },
    { rows, known: reusedRowCount },
    { chunks: parent.chunks, tables: parentSnapshotMap.tables },
  );
  const [storedRows, bucketChunk] = await Promise.all([
    timeStage(options, 'store', storePromise),
    storeBuckets(cluster, rebuiltBuckets),
  ]);
  const totalRowBytes = sumRowBytes(rows);
  const keyBucketSummary = {
    rows: rows.count,
    bytes: totalRowBytes,
    crc: new StatusHash().addRows(rows).value(),
  };
  const { buckets, statusHash } = summarizeBuckets(
    { basis: parentMetaRowsAndBucketCrcs, buckets: parentSummary.buckets },
    rebuiltBuckets,
    keyBucketSummary,
  );
  const streamSizeAndChecksums = { size: changes.databaseBytes, sha256: '', trailer: undefined };
  const draft = await buildSnapshotDraft(
    { ...options, intake: streamSizeAndChecksums },
    reusableParent,
    storedRows,
    {
      encoding: 'rows',
      revision,
      compactRevision,
      pageSize: parentSummary.pageSize,
      total: rows.count,
      keys: examineKeySample(
        changes.sampledKeys,
        { ...parent.keys, live: changes.keySample.offeredCount },
        listKubernetesKeyPrefixes(parentSummary),
      ),
      buckets,
      statusHash,
      kubernetes: mergeKubernetesFindings(
        parentSummary.kubernetes,
        spooledRows.summarizeKubernetesObjects(changes.added),
        changes,
      ),
      bucketChunks: [bucketChunk],
      keptBucketChunks: parentSnapshotMap.bucketChunks.slice(0, -1),
      basis: { ...parentMetaRowsAndBucketCrcs, full: parentMetaRowsAndBucketCrcs.full ?? parentSummary.id },
      verdict,
      opaqueReason: undefined,
      sequence: rows,
    },
  );
  const { summary } = draft;
  return {
    draft: {
      ...draft,
      summary: { ...summary, bytes: { ...summary.bytes, stream: changes.receivedBytes } },
    },
    loadTable: storedRows.loadTable,
  };
}

function sumRowBytes(rows: RowSequence): number {
  let bytes = 0;
  for (const { u32, count } of rows.batches())
    for (let i = 0; i < count; i++) bytes += u32[i * ROW_U32 + LENGTH]!;
  return bytes;
}

type Encrypted = KubernetesFindings['encrypted'][number];

/**
 * Merges the Kubernetes findings of the parent snapshot with those of the new rows.
 * If some of the parent's rows are gone, the number of encrypted values is unknown and reported as 0.
 * Encryption keys that are no longer in use may stay listed until the next full snapshot.
 */
function mergeKubernetesFindings(
  parentFindings: SnapshotSummary['kubernetes'],
  added: KubernetesFindings | undefined,
  {
    keepsParentRows,
    keptKubernetesRowCount,
  }: Pick<ReadChanges, 'keepsParentRows' | 'keptKubernetesRowCount'>,
): KubernetesFindings | undefined {
  const kubernetesRowCount =
    (keepsParentRows ? (parentFindings?.keys ?? 0) : keptKubernetesRowCount) + (added?.keys ?? 0);
  if (kubernetesRowCount === 0) return undefined;
  const buildEncryptionKeyId = ({ provider, key }: Encrypted): string => JSON.stringify([provider, key]);
  const encryptionKeysById = new Map(
    parentFindings?.encrypted.map((each) => [
      buildEncryptionKeyId(each),
      keepsParentRows ? each : { ...each, values: 0 },
    ]),
  );
  for (const encryptionKey of added?.encrypted ?? []) {
    const knownEntry = encryptionKeysById.get(buildEncryptionKeyId(encryptionKey));
    encryptionKeysById.set(buildEncryptionKeyId(encryptionKey), {
      ...encryptionKey,
      resources: [...new Set([...(knownEntry?.resources ?? []), ...encryptionKey.resources])],
      values: knownEntry?.values === 0 ? 0 : (knownEntry?.values ?? 0) + encryptionKey.values,
    });
  }
  const prefixes = new Set([...(parentFindings?.prefixes ?? []), ...(added?.prefixes ?? [])]);
  return {
    keys: kubernetesRowCount,
    prefixes: [...prefixes].sort(),
    encrypted: [...encryptionKeysById.values()],
  };
}

import { tmpdir } from 'node:os';
import { unlessAborted } from '@etcd-kloset/timing';
import {
  type Cluster,
  type HashAnswer,
  isNearQuota,
  type PlainBucket,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { findNewestLiveRows, type PositionSet, RowLog, RowRuns, type RowSequence } from '@etcd-kloset/mvcc';
import { type DecodedFile, runWithYields, timeStage } from '@etcd-kloset/snapshot-io';
import { findAuthSetting } from '@etcd-kloset/restore';
import { estimateLargestPrefixes } from './1-take/largest-prefixes.ts';
import { type Intake } from './1-take/stream-intake.ts';
import { type Verdict } from './3-prove/compare-hashes.ts';
import {
  CHUNK_LEVEL,
  type ChunkSink,
  buildEncryptionTarget,
  type StoredChunk,
} from './4-store/chunk-sink.ts';
import { buildIncrementalBasis, isLeaseOrMetaBucket } from './4-store/rebuild-incremental-buckets.ts';
import { chooseParentFromSameCluster, type OwnParent } from './4-store/ambiguous-cluster-name.ts';
import {
  selectReusableParentChunks,
  readParent,
  type ReadParent,
  findChunksUnderMinStorageDuration,
} from './4-store/parent-snapshot.ts';
import { type MadeDraft } from './4-store/snapshot-draft.ts';
import { convertBlocksToRows } from './4-store/blocks-as-rows.ts';
import { examineLiveKeys } from './4-store/examine-live-keys.ts';
import { storeDecodedRows } from './4-store/store-decoded-rows.ts';
import { readBackParentIfDue } from './4-store/read-back-parent.ts';
import { storeRows } from './4-store/store-rows.ts';
import { storeBuckets } from './4-store/store-buckets-and-attachments.ts';
import { buildSnapshotDraft, createWarnCallback } from './5-commit/draft-record.ts';
import { type ChosenParent, type RecordOptions } from './5-commit/record-inputs.ts';

export interface MakeDraftOptions extends RecordOptions {
  readonly intake: Intake;
  readonly sink: ChunkSink;
  /** Verifies the rows against the members' hashes. It runs while the rows are being stored. */
  readonly verifyRows: (rows: RowSequence, file: DecodedFile, newest: PositionSet) => Promise<Verdict>;
  /** Builds the verdict for an opaque snapshot. `hashes` are the members' answers, if any were compared. */
  readonly buildOpaqueVerdict: (reason: string, hashes: readonly HashAnswer[]) => Verdict;
  /** The previous snapshot, if the caller has already started to read it. */
  readonly parent?: Promise<ReadParent> | undefined;
  readonly spoolFolder: string | undefined;
  /** Whether the snapshot must be usable as the parent of incremental snapshots. Default: false. */
  readonly isBasis?: boolean | undefined;
}

/** Splits a scanned stream into chunks, passes them to the sink, and drafts the record. */
export async function storeChunksAndDraftRecord(options: MakeDraftOptions): Promise<MadeDraft> {
  const { cluster, intake: scannedSpool, signal } = options;
  const { analysis: databaseScanResult } = scannedSpool;
  if (!databaseScanResult.decoded) return storeAndDraftOpaqueSnapshot(options, databaseScanResult.reason);

  const rows = RowRuns.fromShared(RowLog.fromShared(databaseScanResult.log), databaseScanResult.runs);
  const pendingNewest = runWithYields(findNewestLiveRows(rows, databaseScanResult.revision), signal);
  const pendingVerdict = timeStage(
    options,
    'prove',
    pendingNewest.then((newest) => options.verifyRows(rows, databaseScanResult, newest)),
  );
  // The verdict is awaited below. If storing fails first, a failure of the verification is irrelevant.
  pendingVerdict.catch(() => undefined);
  const parent = await timeStage(options, 'parent', chooseParent(options, 'rows'));
  const bucketChunksPromise = storeNonKeyBuckets(cluster, databaseScanResult.others, options.isBasis);
  // A failure to store the rows is reported first.
  bucketChunksPromise.catch(() => undefined);
  const storedRows = await timeStage(options, 'store', storeDecodedRows(options, rows, parent));
  const bucketChunks = await bucketChunksPromise;
  const verdict = await unlessAborted(pendingVerdict, signal);
  if (verdict.decodingIsWrong) {
    return storeAndDraftOpaqueSnapshot(
      options,
      verdict.reason ?? "the decoded rows do not match the source member's hash",
      databaseScanResult,
      verdict,
    );
  }
  const keys = await examineLiveKeys({
    file: databaseScanResult,
    rows,
    newest: await pendingNewest,
    spool: scannedSpool.spool,
    hashKey: cluster.id,
    signal,
  });
  const draft = await buildSnapshotDraft(
    withLargestPrefixes(options, rows, databaseScanResult),
    parent,
    storedRows,
    {
      encoding: 'rows',
      revision: databaseScanResult.revision,
      compactRevision: databaseScanResult.compactRevision,
      pageSize: databaseScanResult.pageSize,
      total: rows.count,
      keys,
      buckets: databaseScanResult.buckets.map(({ sequence, ...bucket }) => ({
        ...bucket,
        sequence: String(sequence),
      })),
      statusHash: databaseScanResult.statusHash,
      kubernetes: databaseScanResult.kubernetes,
      bucketChunks,
      basis: options.isBasis === true ? buildIncrementalBasis(databaseScanResult.others) : undefined,
      auth: findAuthSetting(databaseScanResult.others),
      verdict,
      opaqueReason: undefined,
      sequence: rows,
    },
  );
  return { draft, loadTable: storedRows.loadTable };
}

/** If the database is near its quota, adds the key prefixes that use the most space to the record options. */
function withLargestPrefixes(options: MakeDraftOptions, rows: RowSequence, file: DecodedFile): RecordOptions {
  const { facts: snapshotMetadata, intake: scannedSpool } = options;
  const { database: databaseUsage } = snapshotMetadata.etcd;
  if (!isNearQuota(databaseUsage)) return options;
  const kubernetesKeyPrefixes = (file.kubernetes?.prefixes ?? [])
    .map((prefix) => prefix.replace(/\/?$/, '/'))
    .sort();
  const largestPrefixes = estimateLargestPrefixes(rows, scannedSpool.spool, kubernetesKeyPrefixes);
  return {
    ...options,
    facts: {
      ...snapshotMetadata,
      etcd: { ...snapshotMetadata.etcd, database: { ...databaseUsage, largestPrefixes } },
    },
  };
}

/**
 * Stores the buckets other than `key`. For incremental snapshots they are split into a reusable chunk and a
 * rebuilt one.
 */
async function storeNonKeyBuckets(
  cluster: Cluster,
  nonKeyBuckets: readonly PlainBucket[],
  isBasis = false,
): Promise<StoredChunk[]> {
  const bucketGroups = isBasis
    ? [
        nonKeyBuckets.filter((each) => !isLeaseOrMetaBucket(each)),
        nonKeyBuckets.filter((each) => isLeaseOrMetaBucket(each)),
      ]
    : [nonKeyBuckets];
  return Promise.all(bucketGroups.map((buckets) => storeBuckets(cluster, buckets)));
}

/**
 * Stores the database as raw blocks, so that a decoding problem never prevents a backup.
 * @param decoded the scan result, if the file was decoded but failed the verification
 */
async function storeAndDraftOpaqueSnapshot(
  options: MakeDraftOptions,
  reason: string,
  decoded?: DecodedFile,
  verdict?: Verdict,
): Promise<MadeDraft> {
  const { cluster, intake: scannedSpool, facts: snapshotMetadata, spoolFolder, signal } = options;
  options.warn?.(
    `the database is stored as an opaque snapshot, because it cannot be decoded without loss: ${reason}`,
  );
  const parent = await chooseParent(options, 'opaque');
  const fileBlocksAsRows = await convertBlocksToRows(
    scannedSpool,
    cluster.ring.rowHashKey(cluster.id, cluster.ring.epoch),
    spoolFolder ?? tmpdir(),
    signal,
  );
  const encryptionTarget = buildEncryptionTarget(cluster);
  try {
    const storedRows = await storeRows({
      ...options,
      rows: fileBlocksAsRows.rows,
      parent: parent.chunks,
      parentTables: parent.map?.tables ?? [],
      young: findChunksUnderMinStorageDuration(parent.listing),
      buildChunkJob: ({ rows, locations: _ }) => ({
        kind: 'blocks',
        spool: scannedSpool.spool,
        numbers: rows.main.slice(0, rows.count),
        lengths: rows.length.slice(0, rows.count),
        crcs: rows.crc.slice(0, rows.count),
        target: encryptionTarget,
        level: CHUNK_LEVEL,
      }),
    });
    const draft = await buildSnapshotDraft(options, parent, storedRows, {
      encoding: 'opaque',
      revision: decoded?.revision ?? snapshotMetadata.revisionAtLeast,
      compactRevision: decoded?.compactRevision ?? 0,
      pageSize: scannedSpool.analysis.pageSize,
      total: fileBlocksAsRows.rows.count,
      buckets: [],
      statusHash: 0,
      kubernetes: decoded?.kubernetes,
      bucketChunks: [],
      verdict: options.buildOpaqueVerdict(reason, verdict?.hashKV ?? []),
      opaqueReason: reason,
    });
    return { draft, loadTable: storedRows.loadTable };
  } finally {
    fileBlocksAsRows.close();
  }
}

async function chooseParent(
  options: MakeDraftOptions,
  encoding: SnapshotSummary['encoding'],
): Promise<ChosenParent> {
  const { cluster, facts: snapshotMetadata, isAlreadyCompared } = options;
  const warn = createWarnCallback(options);
  const latestParent = await (options.parent ?? readParent(cluster, warn));
  const sameClusterParent: OwnParent =
    isAlreadyCompared === true
      ? latestParent
      : await chooseParentFromSameCluster(cluster, latestParent, snapshotMetadata.etcd.clusterId, warn);
  const parent = await readBackParentIfDue(sameClusterParent, options);
  return { ...selectReusableParentChunks(parent, encoding, warn), read: parent };
}

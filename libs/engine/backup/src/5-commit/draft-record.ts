import {
  CLOCK_MARGIN_MS,
  type ClusterListing,
  getObservationTimeMs,
  type SnapshotSummary,
  ensurePruneFence,
  DEFAULT_MAX_KEEP_FOR_MS,
  readPolicy,
  DEFAULT_KEEP_FOR_MS,
  formatPolicyDuration,
  isSegment,
} from '@etcd-kloset/kloset';
import {
  includesEncryptionConfig,
  type Observer,
  version,
  listKubernetesKeyPrefixes,
} from '@etcd-kloset/snapshot-io';
import {
  detectTimeline,
  findCheckpoints,
  type HistoryEnd,
  findSupersededTimeMs,
  readHistoryEnd,
  type TimelineLink,
} from '@etcd-kloset/change-log';
import { type SnapshotDraft } from '../4-store/snapshot-draft.ts';
import { storeAttachments } from '../4-store/store-buckets-and-attachments.ts';
import { findContestingSnapshotId, warnAboutAmbiguousName } from '../4-store/ambiguous-cluster-name.ts';
import { type Parent } from '../4-store/parent-snapshot.ts';
import { type CompareRows, createRowComparison } from '../4-store/row-overlap.ts';
import { type StoredRowsResult } from '../4-store/store-rows.ts';
import { warnIfMostKeysAreGone, warnIfOtherCluster } from '../1-take/source-warnings.ts';
import { completeCensus } from './complete-census.ts';
import { identifyCluster } from './detect-ambiguous-name.ts';
import { type ChosenParent, type RecordOptions, type ScannedContent } from './record-inputs.ts';
import { newSnapshotId, chooseIdTimeAfterCorruptRecord, chooseIdTimeAfterParent } from './snapshot-id.ts';
import { verifyChangeLogAndRetractWrong } from './verify-change-log.ts';

/** Drafts the record of a snapshot whose rows are stored. */
export async function buildSnapshotDraft(
  options: RecordOptions,
  parent: ChosenParent,
  stored: StoredRowsResult,
  scannedContent: ScannedContent,
): Promise<SnapshotDraft> {
  const { cluster, startedAt, signal } = options;
  const isFromLiveCluster = options.readClusterRevision !== undefined;
  const clockOffsetMs = await chooseClockOffsetMs(options, parent.summary, scannedContent);
  const runningBackup = { revision: scannedContent.revision, time: options.facts.time, clockOffsetMs };
  const [storedAttachments, storedHistoryEnd, kubernetesVersion] = await Promise.all([
    storeAttachments(cluster, options.attachments, parent),
    isFromLiveCluster
      ? readHistoryEnd(cluster, parent.summary, parent.listing.snapshots, signal, runningBackup)
      : undefined,
    scannedContent.kubernetes && options.readKubernetesVersion?.(listKubernetesKeyPrefixes(scannedContent)),
  ]);
  const compareRows = createRowComparison(cluster, scannedContent.sequence, parent, stored, signal);
  const timelineLink = await detectTimelineOfLiveBackup(
    options,
    storedHistoryEnd,
    compareRows,
    scannedContent,
  );
  const supersedesUntilMs =
    storedHistoryEnd &&
    timelineLink &&
    findSupersededTimeMs(storedHistoryEnd, timelineLink.timeline, Date.now() + clockOffsetMs);
  const etcdInfoWithTimeline = {
    ...options.facts.etcd,
    ...timelineLink,
    supersedesUntilMs,
    auth: scannedContent.auth,
  };
  const lastRevisionChecksums = findCheckpoints(
    scannedContent.sequence,
    scannedContent.compactRevision,
    new Set([scannedContent.revision]),
  ).get(scannedContent.revision);
  const { lastUnambiguousId, newClusterAfter, restoredFrom, restoredTo } = await identifyCluster(
    options,
    parent,
    { end: storedHistoryEnd, link: timelineLink, compareRows },
    scannedContent,
  );
  if ((options.verifyChangeLog ?? storedHistoryEnd?.pieces.some(isSegment)) === true)
    await verifyChangeLogAndRetractWrong(options, etcdInfoWithTimeline, scannedContent);
  const keys = await completeCensus(options, parent, scannedContent, etcdInfoWithTimeline.linkedRevision);
  if (options.isAlreadyCompared !== true) {
    warnIfMostKeysAreGone(options, parent.summary, keys);
    // A concurrent backup may have stored a higher revision of the same history.
    const continuesVerifiedHistory =
      (timelineLink?.linkedRevision ?? 0) > 0 &&
      scannedContent.verdict.proof === 'proven' &&
      parent.read.otherClusterSnapshot === undefined;
    if (lastUnambiguousId !== undefined)
      await warnAboutAmbiguousName(options, options.facts, lastUnambiguousId, parent.listing.snapshots);
    else if (!continuesVerifiedHistory)
      warnIfOtherCluster(
        options,
        options.facts,
        parent.read.otherClusterSnapshot ?? parent.summary,
        scannedContent,
      );
  }
  await prepareRequestedBackup(options, parent.listing);
  options.signal?.throwIfAborted();
  const { time, isDoubted: isKnownCorrupt } = options.facts;
  const timeAfterParent = chooseIdTimeAfterParent(
    time,
    clockOffsetMs,
    parent.read.otherClusterSnapshot ?? parent.summary,
  );
  const idTime = isFromLiveCluster
    ? await chooseIdTimeAfterCorruptRecord(cluster, parent.listing.snapshots, timeAfterParent)
    : time;
  const id = await newSnapshotId(cluster, parent.listing.snapshots, {
    time: idTime,
    revision: scannedContent.revision,
    isDoubted: isKnownCorrupt,
  });

  const rowChunks = [...stored.kept, ...stored.tabled];
  const usedTableDigests = new Set(rowChunks.map(({ table }) => table));
  const tables = [
    ...(parent.map?.tables ?? []).filter(({ digest }) => usedTableDigests.has(digest)),
    ...[...stored.tables].map(([digest, size]) => ({ digest, size })),
  ];
  return {
    store: cluster.ring.store,
    cluster: cluster.id,
    epoch: cluster.ring.epoch,
    startedAt,
    summary: {
      ...buildSummary(id, options, parent, stored, scannedContent, storedAttachments, kubernetesVersion),
      etcd: etcdInfoWithTimeline,
      keys,
      hasEncryptionConfig: scannedContent.kubernetes?.encrypted.length
        ? await includesEncryptionConfig(options.attachments)
        : undefined,
      readBackAt: parent.read.readBackAt ?? startedAt.toISOString(),
      lastRowCrc: lastRevisionChecksums?.firstRow,
      laterRowsCrc: lastRevisionChecksums?.laterRows,
      clockOffsetMs: clockOffsetMs === 0 ? undefined : clockOffsetMs,
      lastUnambiguousId,
      newClusterAfter,
      restoredFrom,
      restoredTo,
      contestedBy:
        newClusterAfter !== undefined
          ? undefined
          : findContestingSnapshotId(
              options.facts,
              storedHistoryEnd?.snapshot ?? parent.summary,
              parent.read,
            ),
    },
    rowChunks,
    tables,
    sections: stored.sections,
    bucketChunks: [...(scannedContent.keptBucketChunks ?? []), ...scannedContent.bucketChunks],
    attachmentChunks: [...storedAttachments.sizes].map(([digest, size]) => ({ digest, size })),
    newestConfig: parent.listing.configs.at(-1),
  };
}

async function prepareRequestedBackup(
  { cluster, facts: { keepForMs = 0 }, warn }: RecordOptions,
  { fences }: ClusterListing,
): Promise<void> {
  if (keepForMs === 0) return;
  await ensurePruneFence(cluster, fences);
  if (keepForMs <= DEFAULT_KEEP_FOR_MS) return;
  const { maxKeepForMs = DEFAULT_MAX_KEEP_FOR_MS } = (await readPolicy(cluster)).policy ?? {};
  if (keepForMs > maxKeepForMs)
    warn?.(
      `the policy keeps a requested backup for at most ${formatPolicyDuration(maxKeepForMs)}. To keep this one for longer, pin it`,
    );
}

/**
 * Returns the offset that converts the snapshot's time to the store's clock. The measured offset is exact only to a few seconds. If
 * another backup has recorded a data loss within that margin, and etcd no longer has this snapshot's revision, the offset is lowered so
 * that this snapshot sorts before the other one.
 */
async function chooseClockOffsetMs(
  { clockOffset, facts: { time }, readClusterRevision }: RecordOptions,
  lastBackup: SnapshotSummary | undefined,
  { revision, verdict }: ScannedContent,
): Promise<number> {
  const measuredOffsetMs = (await clockOffset) ?? 0;
  if (lastBackup?.lastUnambiguousId === undefined || verdict.proof === 'mismatch') return measuredOffsetMs;
  const afterLastBackupMs = time.getTime() + measuredOffsetMs - getObservationTimeMs(lastBackup);
  const wasReadBeforeLoss =
    afterLastBackupMs >= 0 &&
    afterLastBackupMs < CLOCK_MARGIN_MS &&
    lastBackup.etcd.linkedRevision === 0 &&
    lastBackup.revision < revision &&
    ((await readClusterRevision?.()) ?? Infinity) < revision;
  return wasReadBeforeLoss ? measuredOffsetMs - afterLastBackupMs - 1 : measuredOffsetMs;
}

/** @returns undefined unless the snapshot was taken from a running cluster */
async function detectTimelineOfLiveBackup(
  {
    cluster,
    facts: { etcd: sourceEtcdInfo, revisionAtLeast: quorumRevision },
    readClusterRevision,
    startedAt,
    clockOffset: clockOffsetMsPromise,
  }: RecordOptions,
  storedHistoryEnd: HistoryEnd | undefined,
  compareRows: CompareRows,
  { revision, compactRevision, sequence: rowSequence, verdict }: ScannedContent,
): Promise<TimelineLink | undefined> {
  if (readClusterRevision === undefined) return undefined;
  return detectTimeline(storedHistoryEnd, {
    etcd: sourceEtcdInfo,
    revision,
    compactRevision,
    // Omit the rows after a hash mismatch, because the rows of a corrupt member differ from the store even without a rollback.
    rows: verdict.proof === 'mismatch' ? undefined : rowSequence,
    epoch: cluster.ring.epoch,
    startedAtMs: startedAt.getTime() + ((await clockOffsetMsPromise) ?? 0),
    isConfirmed: verdict.proof === 'proven' || (verdict.proof === 'unproven' && quorumRevision > 0),
    readClusterRevision,
    compareRows,
  });
}

function buildSummary(
  id: string,
  options: RecordOptions,
  parent: Parent,
  stored: StoredRowsResult,
  scannedContent: ScannedContent,
  attached: Awaited<ReturnType<typeof storeAttachments>>,
  kubernetesVersion: string | undefined,
): SnapshotSummary {
  const { intake: streamSizeAndChecksums, facts: snapshotMetadata } = options;
  const { kubernetes: kubernetesFindings, verdict } = scannedContent;
  return {
    format: 1,
    id,
    cluster: snapshotMetadata.clusterName,
    time: snapshotMetadata.time.toISOString(),
    source: snapshotMetadata.source,
    etcd: snapshotMetadata.etcd,
    encoding: scannedContent.encoding,
    opaqueReason: scannedContent.opaqueReason,
    revision: scannedContent.revision,
    compactRevision: scannedContent.compactRevision,
    pageSize: scannedContent.pageSize,
    rows: { total: scannedContent.total, new: stored.newRows },
    buckets: scannedContent.buckets,
    statusHash: scannedContent.statusHash,
    stream: { bytes: streamSizeAndChecksums.size, sha256: streamSizeAndChecksums.sha256 },
    bytes: {
      stream: streamSizeAndChecksums.size + (streamSizeAndChecksums.trailer === undefined ? 0 : 32),
      added:
        sumNumbers(stored.tabled.map(({ objectSize }) => objectSize)) +
        sumNumbers([...stored.tables.values()]) +
        sumNumbers(scannedContent.bucketChunks.map(({ size }) => size)) +
        attached.added,
    },
    chunks: {
      new: stored.tabled.length + stored.sections.length + scannedContent.bucketChunks.length,
      total:
        stored.kept.length +
        stored.tabled.length +
        stored.sections.length +
        scannedContent.bucketChunks.length +
        (scannedContent.keptBucketChunks?.length ?? 0),
    },
    hashKV: [...verdict.hashKV],
    proof: verdict.proof,
    proofReason: verdict.reason,
    parent: parent.summary?.id,
    labels: { ...snapshotMetadata.labels },
    keepForMs: snapshotMetadata.keepForMs,
    request: snapshotMetadata.request,
    attachments: attached.attachments,
    kubernetes: kubernetesFindings && {
      keys: kubernetesFindings.keys,
      version: kubernetesVersion,
      prefixes: [...kubernetesFindings.prefixes],
      encrypted: kubernetesFindings.encrypted.map((each) => ({ ...each, resources: [...each.resources] })),
    },
    basis: scannedContent.basis,
    warnings: [...options.warnings],
    durationMs: 0,
    tool: { name: 'etcd-kloset', version },
  };
}

function sumNumbers(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

export function createWarnCallback({ warn }: Observer): (sentence: string) => void {
  return (sentence) => warn?.(sentence);
}

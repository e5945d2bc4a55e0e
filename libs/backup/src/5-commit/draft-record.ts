import {
  CLOCK_MARGIN_MS,
  type Cluster,
  getObservationTimeMs,
  putRetraction,
  type SnapshotSummary,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { type RowSequence } from '@etcd-kloset/mvcc';
import { type AttachmentFile, type DecodedFile, type Observer, version } from '@etcd-kloset/snapshot-io';
import {
  findDifferingSegments,
  type ChangeLogGap,
  detectTimeline,
  findCheckpoints,
  type HistoryEnd,
  type ObservedState,
  readHistoryEnd,
  type TimelineLink,
} from '@etcd-kloset/change-log';
import { type SnapshotDraft } from '../4-store/snapshot-draft.ts';
import { type Verdict } from '../3-prove/compare-hashes.ts';
import { type StoredChunk } from '../4-store/chunk-sink.ts';
import { type Intake } from '../1-take/stream-intake.ts';
import { storeAttachments } from '../4-store/store-buckets-and-attachments.ts';
import {
  findAmbiguityWithConcurrentBackup,
  findContestingSnapshotId,
  findLastUnambiguousSnapshotId,
  findConcurrentFirstBackup,
  isNewClusterConfirmed,
  type OwnParent,
  warnAboutAmbiguousName,
} from '../4-store/ambiguous-cluster-name.ts';
import { type Parent } from '../4-store/parent-snapshot.ts';
import {
  type CompareRows,
  compareWithSnapshotAndChangeLog,
  createRowComparison,
} from '../4-store/row-overlap.ts';
import { type StoredRowsResult } from '../4-store/store-rows.ts';
import { warnIfRowCountHalved, warnIfOtherCluster } from '../1-take/source-warnings.ts';
import { newSnapshotId, chooseIdTimeAfterCorruptRecord, chooseIdTimeAfterParent } from './snapshot-id.ts';

/** The metadata of a snapshot that does not come from its rows. */
export interface SnapshotFacts {
  readonly clusterName: string;
  readonly time: Date;
  readonly source: SnapshotSummary['source'];
  readonly etcd: SnapshotSummary['etcd'];
  /** A revision that the database is known to have reached, or 0. In a full backup, a quorum has confirmed it. */
  readonly revisionAtLeast: number;
  /** The file is known to be corrupt. It is stored, but never counts as the latest snapshot. */
  readonly isDoubted?: boolean | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

/** The inputs of a record besides the results of the scan. */
export interface RecordOptions extends Observer {
  readonly cluster: Cluster;
  /** The size and checksums of the stream. */
  readonly intake: Pick<Intake, 'size' | 'sha256' | 'trailer'>;
  readonly facts: SnapshotFacts;
  /** True for a copy, which was already compared with its predecessor when it was first taken. */
  readonly isAlreadyCompared?: boolean | undefined;
  /** The user has declared that the name now refers to this cluster. */
  readonly isNewCluster?: boolean | undefined;
  /** Whether to verify the change log against the rows that etcd still has. */
  readonly verifyChangeLog?: boolean | undefined;
  /** Set for a backup of a live cluster, whose timeline has to be detected. */
  readonly readClusterRevision?: ObservedState['readClusterRevision'] | undefined;
  /** How far the store's clock is ahead of this host's, in milliseconds. */
  readonly clockOffset?: Promise<number> | undefined;
  readonly onGap?: ((gap: ChangeLogGap) => unknown) | undefined;
  /** The list of the observer's warnings, which keeps growing. It is copied into the record. */
  readonly warnings: readonly string[];
  readonly attachments: readonly AttachmentFile[];
  readonly startedAt: Date;
  readonly signal: AbortSignal | undefined;
}

interface ScannedContent {
  readonly encoding: SnapshotSummary['encoding'];
  readonly revision: number;
  readonly compactRevision: number;
  readonly pageSize: number;
  readonly total: number;
  readonly buckets: SnapshotSummary['buckets'];
  readonly statusHash: number;
  readonly kubernetes: DecodedFile['kubernetes'];
  /** The new bucket chunks. In the map they follow the reused ones. */
  readonly bucketChunks: readonly StoredChunk[];
  /** The parent's bucket chunks that are reused. */
  readonly keptBucketChunks?: readonly StoredChunk[] | undefined;
  readonly basis?: SnapshotSummary['basis'];
  readonly verdict: Verdict;
  readonly opaqueReason: string | undefined;
  /** The rows, if the file was decoded. */
  readonly sequence?: RowSequence | undefined;
}

export interface ChosenParent extends Parent {
  readonly read: OwnParent;
}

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
  const [storedAttachments, storedHistoryEnd] = await Promise.all([
    storeAttachments(cluster, options.attachments, parent),
    isFromLiveCluster
      ? readHistoryEnd(cluster, parent.summary, parent.listing.snapshots, signal, runningBackup)
      : undefined,
  ]);
  const compareRows = createRowComparison(cluster, scannedContent.sequence, parent, stored, signal);
  const timelineLink = await detectTimelineOfLiveBackup(
    options,
    storedHistoryEnd,
    compareRows,
    scannedContent,
  );
  const etcdInfoWithTimeline = { ...options.facts.etcd, ...timelineLink };
  const lastRevisionChecksums = findCheckpoints(
    scannedContent.sequence,
    scannedContent.compactRevision,
    new Set([scannedContent.revision]),
  ).get(scannedContent.revision);
  const lastUnambiguousId = await findLastUnambiguousIdIfAmbiguous(
    options,
    parent,
    { end: storedHistoryEnd, link: timelineLink, compareRows },
    scannedContent,
  );
  if (options.verifyChangeLog === true)
    await verifyChangeLogAndRetractWrong(options, etcdInfoWithTimeline, scannedContent);
  if (options.isAlreadyCompared !== true) {
    warnIfRowCountHalved(options, parent.summary, scannedContent);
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
      ...buildSummary(id, options, parent, stored, scannedContent, storedAttachments),
      etcd: etcdInfoWithTimeline,
      lastRowCrc: lastRevisionChecksums?.firstRow,
      laterRowsCrc: lastRevisionChecksums?.laterRows,
      clockOffsetMs: clockOffsetMs === 0 ? undefined : clockOffsetMs,
      insteadOf: lastUnambiguousId,
      contestedBy:
        options.isNewCluster === true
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
  if (lastBackup?.insteadOf === undefined || verdict.proof === 'mismatch') return measuredOffsetMs;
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

async function verifyChangeLogAndRetractWrong(
  options: RecordOptions,
  etcd: SnapshotSummary['etcd'],
  scannedContent: ScannedContent,
): Promise<void> {
  const { cluster, facts: snapshotMetadata, signal } = options;
  const { sequence: rows, revision, compactRevision } = scannedContent;
  if (rows === undefined) return;
  const observedEtcdState = {
    etcdCluster: etcd.clusterId,
    timeline: etcd.timeline,
    time: snapshotMetadata.time,
    revision,
    compactRevision,
    rows,
  };
  for (const {
    after: revisionBeforeSegment,
    to: segmentEndRevision,
    hasSameLastRow,
  } of await findDifferingSegments(cluster, observedEtcdState, signal)) {
    // Retract segments only if the change log is certainly wrong. Otherwise the source member may be at fault, or the
    // cluster was restored, which is when restore points are needed most.
    const isChangeLogWrong = hasSameLastRow && scannedContent.verdict.proof === 'proven';
    const reason =
      `the change log from revision ${revisionBeforeSegment + 1} to ${segmentEndRevision} differs from the data in etcd` +
      (isChangeLogWrong
        ? ', so it is no longer used for restore points. Please report this'
        : '. A restore of the cluster or a corrupt member can cause this. If neither applies, do not restore across these revisions, and report this as a bug');
    options.warn?.(reason);
    if (isChangeLogWrong)
      await ignoreObjectError(
        putRetraction(cluster, { etcdCluster: etcd.clusterId!, timeline: etcd.timeline }, [
          revisionBeforeSegment,
          segmentEndRevision + 1,
        ]),
        signal,
      );
    await options.onGap?.({ after: revisionBeforeSegment, reason });
  }
}

/**
 * Determines the summary's `insteadOf`: the last unambiguous snapshot, if the cluster name has become
 * ambiguous.
 */
async function findLastUnambiguousIdIfAmbiguous(
  { cluster, facts: snapshotMetadata, isAlreadyCompared, isNewCluster, signal }: RecordOptions,
  parent: ChosenParent,
  {
    end: storedHistoryEnd,
    link: timelineLink,
    compareRows,
  }: { end: HistoryEnd | undefined; link: TimelineLink | undefined; compareRows: CompareRows },
  { revision, compactRevision, total: rowCount, sequence: rowSequence }: ScannedContent,
): Promise<string | undefined> {
  // Prefer the last snapshot of the live cluster. The parent may be an imported file, which does not show which cluster
  // the name refers to.
  const previousSnapshot = storedHistoryEnd?.snapshot ?? parent.summary;
  if (
    isAlreadyCompared === true ||
    isNewCluster === true ||
    snapshotMetadata.isDoubted === true ||
    previousSnapshot === undefined
  )
    return undefined;
  // Every etcd starts empty at revision 1. If two clusters may share this name, a match at only that revision does not
  // show that this backup and the previous snapshot come from the same cluster.
  const continuesPreviousTimeline =
    timelineLink !== undefined &&
    timelineLink.linkedRevision > (parent.read.ambiguousSnapshot === undefined ? 0 : 1) &&
    timelineLink.timeline === previousSnapshot.etcd.timeline;
  const concurrentBackup = await findConcurrentFirstBackup(
    cluster,
    previousSnapshot,
    parent.listing.snapshots,
  );
  if (
    continuesPreviousTimeline &&
    (previousSnapshot.insteadOf ?? parent.read.otherClusterSnapshot ?? concurrentBackup) === undefined
  )
    return undefined;
  const compareRowsIncludingChangeLog: CompareRows = (snapshot) =>
    rowSequence && storedHistoryEnd
      ? compareWithSnapshotAndChangeLog(
          cluster,
          snapshot,
          { rows: rowSequence, compactRevision },
          compareRows,
          signal,
        )
      : compareRows(snapshot);
  const newSnapshot = {
    etcd: snapshotMetadata.etcd,
    // The new snapshot may continue a timeline that began after the previous snapshot.
    isRolledBack:
      storedHistoryEnd !== undefined &&
      (timelineLink?.linkedRevision === 0 ||
        storedHistoryEnd.timeline > (previousSnapshot.etcd.timeline ?? Infinity)),
    time: snapshotMetadata.time,
    revision,
    compactRevision,
    rows: rowCount,
    compareRows: compareRowsIncludingChangeLog,
  };
  const unambiguousId =
    (await findLastUnambiguousSnapshotId(cluster, newSnapshot, previousSnapshot, parent.read)) ??
    (concurrentBackup &&
      (await findAmbiguityWithConcurrentBackup(
        cluster,
        newSnapshot,
        previousSnapshot,
        concurrentBackup,
        parent.listing,
      )));
  return unambiguousId === undefined || (await isNewClusterConfirmed(cluster, unambiguousId))
    ? undefined
    : unambiguousId;
}

function buildSummary(
  id: string,
  options: RecordOptions,
  parent: Parent,
  stored: StoredRowsResult,
  scannedContent: ScannedContent,
  attached: Awaited<ReturnType<typeof storeAttachments>>,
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
    attachments: attached.attachments,
    kubernetes: kubernetesFindings && {
      keys: kubernetesFindings.keys,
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

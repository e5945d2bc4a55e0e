import {
  type Cluster,
  isObjectError,
  idBetween,
  newBackdatedId,
  newTimestampedId,
  putRetraction,
  readSummary,
  type SnapshotSummary,
  timestampPrefix,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { type RowSequence } from '@etcd-kloset/mvcc';
import { type AttachmentFile, type DecodedFile, type Observer, version } from '@etcd-kloset/pipeline';
import {
  findDifferingSegments,
  type ChangeLogGap,
  detectTimeline,
  findFirstRowChecksums,
  type ObservedState,
  readStoredHistory,
} from '@etcd-kloset/change-log';
import { type SnapshotDraft } from '../4-store/snapshot-draft.ts';
import { type Verdict } from '../3-prove/compare-hashes.ts';
import { type StoredChunk } from '../4-store/chunk-sink.ts';
import { type Intake } from '../1-take/stream-intake.ts';
import { storeAttachments } from '../4-store/store-buckets-and-attachments.ts';
import {
  isRestoredFrom,
  findLastUnambiguousSnapshotId,
  type OwnParent,
  warnAboutAmbiguousName,
} from '../4-store/ambiguous-cluster-name.ts';
import { type Parent } from '../4-store/parent-snapshot.ts';
import { type StoredRowsResult } from '../4-store/store-rows.ts';
import { warnIfRowCountHalved, warnIfOtherCluster } from '../1-take/source-warnings.ts';

/** The metadata of a snapshot that does not come from its rows. */
export interface SnapshotFacts {
  readonly clusterName: string;
  readonly time: Date;
  readonly source: SnapshotSummary['source'];
  readonly etcd: SnapshotSummary['etcd'];
  /** For a file that cannot be decoded: a revision that it is known to have reached. */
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
  readonly judgedBefore?: boolean | undefined;
  /** The user has declared that the name now refers to this cluster. */
  readonly isNewCluster?: boolean | undefined;
  /** Whether to verify the change log against the rows that etcd still has. */
  readonly isFollowed?: boolean | undefined;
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

interface Found {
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
export async function draftRecord(
  options: RecordOptions,
  parent: ChosenParent,
  stored: StoredRowsResult,
  found: Found,
): Promise<SnapshotDraft> {
  const { cluster, startedAt } = options;
  const [attached, etcd] = await Promise.all([
    storeAttachments(cluster, options.attachments, parent),
    addTimeline(options, parent, found),
  ]);
  const clockOffsetMs = await options.clockOffset;
  const lastRowCrc = found.sequence && findFirstRowChecksums(found.sequence, found.revision)?.crc;
  const insteadOf = await resolveUnambiguousSnapshot(options, parent, stored, found);
  if (options.isFollowed === true) await compareChangeLogWithSnapshot(options, etcd, found);
  if (options.judgedBefore !== true) {
    warnIfRowCountHalved(options, parent.summary, found);
    if (insteadOf !== undefined) warnAboutAmbiguousName(options, options.facts.clusterName, insteadOf);
    else warnIfOtherCluster(options, options.facts, parent.read.rival ?? parent.summary, found);
  }
  options.signal?.throwIfAborted();
  const { time, isDoubted } = options.facts;
  const id = await newSnapshotId(cluster, parent.listing.snapshots, {
    time,
    revision: found.revision,
    isDoubted,
  });

  const rowChunks = [...stored.kept, ...stored.tabled];
  const used = new Set(rowChunks.map(({ table }) => table));
  const tables = [
    ...(parent.map?.tables ?? []).filter(({ digest }) => used.has(digest)),
    ...[...stored.tables].map(([digest, size]) => ({ digest, size })),
  ];
  return {
    store: cluster.ring.store,
    cluster: cluster.id,
    epoch: cluster.ring.epoch,
    startedAt,
    summary: {
      ...buildSummary(id, options, parent, stored, found, attached),
      etcd,
      lastRowCrc,
      clockOffsetMs: clockOffsetMs === 0 ? undefined : clockOffsetMs,
      insteadOf,
    },
    rowChunks,
    tables,
    sections: stored.sections,
    bucketChunks: [...(found.keptBucketChunks ?? []), ...found.bucketChunks],
    attachmentChunks: [...attached.sizes].map(([digest, size]) => ({ digest, size })),
    newestConfig: parent.listing.configs.at(-1),
  };
}

async function addTimeline(
  { cluster, facts: { etcd }, readClusterRevision, startedAt, signal }: RecordOptions,
  parent: Parent,
  { revision, sequence, verdict }: Found,
): Promise<SnapshotSummary['etcd']> {
  if (readClusterRevision === undefined) return etcd;
  const stored = await readStoredHistory(cluster, parent.summary, parent.listing.snapshots, signal);
  // The rows of a corrupt member differ from the store without any rollback.
  const rows = verdict.proof === 'mismatch' ? undefined : sequence;
  return {
    ...etcd,
    timeline: await detectTimeline(cluster, stored, { etcd, revision, rows, startedAt, readClusterRevision }),
  };
}

async function compareChangeLogWithSnapshot(
  options: RecordOptions,
  etcd: SnapshotSummary['etcd'],
  found: Found,
): Promise<void> {
  const { cluster, facts, signal } = options;
  const { sequence: rows, revision, compactRevision } = found;
  if (rows === undefined) return;
  const held = {
    etcdCluster: etcd.clusterId,
    timeline: etcd.timeline,
    time: facts.time,
    revision,
    compactRevision,
    rows,
  };
  for (const { after, to, endsAlike } of await findDifferingSegments(cluster, held, signal)) {
    // Retract only if the change log is certainly wrong. Otherwise the source member may be at fault, or the
    // cluster was restored, which is when restore points are needed most.
    const isWrong = endsAlike && found.verdict.proof === 'proven';
    const reason =
      `the change log from revision ${after + 1} to ${to} differs from the data in etcd` +
      (isWrong
        ? ', so it is no longer used for restore points. Please report this'
        : '. A restore of the cluster or a corrupt member can cause this. If neither applies, do not restore across these revisions, and report this as a bug');
    options.warn?.(reason);
    if (isWrong)
      await ignoreObjectError(
        putRetraction(cluster, { etcdCluster: etcd.clusterId!, timeline: etcd.timeline }, [after, to + 1]),
        signal,
      );
    await options.onGap?.({ after, reason });
  }
}

/**
 * Determines the summary's `insteadOf`: the last unambiguous snapshot, if the cluster name has become
 * ambiguous.
 */
async function resolveUnambiguousSnapshot(
  options: RecordOptions,
  parent: ChosenParent,
  stored: StoredRowsResult,
  { encoding, revision, compactRevision, total, sequence }: Found,
): Promise<string | undefined> {
  const { cluster, facts, judgedBefore, isNewCluster } = options;
  if (judgedBefore === true || isNewCluster === true || facts.isDoubted === true) return undefined;
  const isCompared =
    encoding === 'rows' &&
    parent.summary?.encoding === 'rows' &&
    parent.chunks.length === parent.map?.rowChunks.length &&
    stored.sawAll;
  const newcomer = {
    clusterId: facts.etcd.clusterId,
    time: facts.time,
    revision,
    compactRevision,
    rows: total,
    known: isCompared ? stored.knownRows : undefined,
  };
  const id = findLastUnambiguousSnapshotId(newcomer, parent, parent.read.rival);
  // If the parent was itself ambiguous, check whether this cluster was restored from the last unambiguous
  // snapshot.
  const isOlder = id !== undefined && id === parent.summary?.insteadOf;
  if (!isOlder || sequence === undefined) return id;
  return (await isRestoredFrom(
    cluster,
    id,
    parent.read,
    sequence,
    createWarnCallback(options),
    options.signal,
  ))
    ? undefined
    : id;
}

function buildSummary(
  id: string,
  options: RecordOptions,
  parent: Parent,
  stored: StoredRowsResult,
  found: Found,
  attached: Awaited<ReturnType<typeof storeAttachments>>,
): SnapshotSummary {
  const { intake, facts } = options;
  const { kubernetes, verdict } = found;
  return {
    format: 1,
    id,
    cluster: facts.clusterName,
    time: facts.time.toISOString(),
    source: facts.source,
    etcd: facts.etcd,
    encoding: found.encoding,
    opaqueReason: found.opaqueReason,
    revision: found.revision,
    compactRevision: found.compactRevision,
    pageSize: found.pageSize,
    rows: { total: found.total, new: stored.newRows },
    buckets: found.buckets,
    statusHash: found.statusHash,
    stream: { bytes: intake.size, sha256: intake.sha256 },
    bytes: {
      stream: intake.size + (intake.trailer === undefined ? 0 : 32),
      added:
        sum(stored.tabled.map(({ objectSize }) => objectSize)) +
        sum([...stored.tables.values()]) +
        sum(found.bucketChunks.map(({ size }) => size)) +
        attached.added,
    },
    chunks: {
      new: stored.tabled.length + stored.sections.length + found.bucketChunks.length,
      total:
        stored.kept.length +
        stored.tabled.length +
        stored.sections.length +
        found.bucketChunks.length +
        (found.keptBucketChunks?.length ?? 0),
    },
    hashKV: [...verdict.hashKV],
    proof: verdict.proof,
    proofReason: verdict.reason,
    parent: parent.summary?.id,
    labels: { ...facts.labels },
    attachments: attached.attachments,
    kubernetes: kubernetes && {
      keys: kubernetes.keys,
      prefixes: [...kubernetes.prefixes],
      encrypted: kubernetes.encrypted.map((each) => ({ ...each, resources: [...each.resources] })),
    },
    basis: found.basis,
    warnings: [...options.warnings],
    durationMs: 0,
    tool: { name: 'etcd-kloset', version },
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

interface NewSnapshot {
  readonly time: Date;
  readonly revision: number;
  /** The snapshot must never count as the latest one. */
  readonly isDoubted?: boolean | undefined;
}

/**
 * Generates the id of a new snapshot. Snapshots can share a time, as with files whose names give only the
 * day. Their ids then sort by revision, and for equal revisions by the order in which they were stored.
 *
 * @param listed the ids of the cluster's snapshots
 */
async function newSnapshotId(
  cluster: Cluster,
  listed: readonly string[],
  { time, revision, isDoubted = false }: NewSnapshot,
): Promise<string> {
  const id = isDoubted ? newBackdatedId(time) : newTimestampedId(time);
  const sameTime = listed.filter((each) => timestampPrefix(each) === timestampPrefix(id)).sort();
  if (sameTime.length === 0) return id;
  const revisions = await Promise.all(sameTime.map((each) => tryReadRevision(cluster, each)));
  const at = revisions.findLastIndex((each) => each !== undefined && each <= revision);
  return idBetween(sameTime[at], sameTime[at + 1]) ?? id;
}

async function tryReadRevision(cluster: Cluster, id: string): Promise<number | undefined> {
  try {
    return (await readSummary(cluster, id)).revision;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}

export function createWarnCallback({ warn }: Observer): (sentence: string) => void {
  return (sentence) => warn?.(sentence);
}

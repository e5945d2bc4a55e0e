import { offerPoint } from '@etcd-kloset/errors';
import {
  createEmptyLiveRowTrackers,
  ignoreObjectError,
  findSnapshot,
  isNewClusterConfirmed,
  type KeyRing,
  KlosetStoreError,
  iterateLiveRows,
  markRowLive,
  readSnapshotWithRepairs,
  readSummary,
  type SnapshotSummary,
  type Store,
  createTableLoader,
  withLiveMap,
  readSegmentHeaders,
  LEASE_LOOKBACK_MS,
  readSegmentsAfterSnapshot,
  SKEW_MS,
  type StoredSegment,
  parseIdTime,
  readRejectedSnapshotIds,
} from '@etcd-kloset/kloset';
import {
  createEventLoopYielder,
  type OpenedSnapshot,
  SnapshotOperationError,
} from '@etcd-kloset/snapshot-io';
import {
  collectLeaseTtls,
  findDataLoss,
  replayChangeLog,
  verifyReplayAgainstRecordedHashes,
} from '@etcd-kloset/change-log';

/**
 * @param reference `latest`, an id, or a prefix of an id
 * @throws KlosetStoreError `snapshot.incomplete`; `snapshot.ambiguous`, also for `latest` if the name may
 * stand for two clusters
 */
export async function openSnapshot(
  store: Store,
  ring: KeyRing,
  reference: string,
  clusterName?: string,
): Promise<OpenedSnapshot> {
  const foundSnapshot = await findSnapshot(store, ring, reference, clusterName);
  const snapshot = { cluster: foundSnapshot.cluster, ...(await readSnapshotWithRepairs(foundSnapshot)) };
  if (reference === 'latest') await requireUnambiguousLatest(snapshot);
  return snapshot;
}

/**
 * Refuses a snapshot as `latest` if it was taken after etcd lost its data, or if its cluster's name may stand for two clusters.
 *
 * @throws KlosetStoreError `snapshot.ambiguous`
 */
export async function requireUnambiguousLatest({
  cluster,
  summary,
}: Omit<OpenedSnapshot, 'snapshotMap'>): Promise<void> {
  const { id, lastUnambiguousId } = summary;
  if (lastUnambiguousId === undefined) return;
  // A rejected snapshot may be an intruder's, so the advice must never offer it.
  if ((await readRejectedSnapshotIds(cluster)).has(lastUnambiguousId)) {
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `the latest snapshot of ${summary.cluster}, ${describeSnapshotOrigin(summary)}, was compared only with a snapshot that the owner has rejected since`,
      {
        advice: `If it is from your cluster, name ${id} instead of latest. Otherwise choose an earlier one from \`etcd-kloset snapshots\`. After the next backup of your cluster, latest works again.`,
        context: { snapshot: id, ...offerPoint({ snapshot: id, time: 'now' }) },
      },
    );
  }
  const confirmedAdvice = (await isNewClusterConfirmed(cluster, lastUnambiguousId))
    ? `${summary.cluster} has been confirmed as a new cluster, so latest works again after its next backup. To use its data now, name snapshot ${id}.`
    : undefined;
  const etcdDataLossFinding = await findDataLoss(cluster, summary);
  if (etcdDataLossFinding !== undefined) {
    const { lastWrite } = etcdDataLossFinding;
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `${etcdDataLossFinding.message}. Snapshot ${id} was taken after the loss`,
      {
        advice: `${confirmedAdvice ?? `If ${summary.cluster} was rebuilt on purpose, run \`etcd-kloset confirm\`, and take a backup.`} To use the last write before the loss, name snapshot ${lastWrite.snapshot} with the time "now".`,
        context: {
          snapshot: id,
          insteadOf: lastUnambiguousId,
          ...offerPoint({ snapshot: lastWrite.snapshot, time: 'now' }),
        },
      },
    );
  }
  const otherSummary = await ignoreObjectError(readSummary(cluster, lastUnambiguousId));
  const otherSnapshotDescription =
    otherSummary === undefined ? lastUnambiguousId : describeSnapshotOrigin(otherSummary);
  if (
    summary.source === 'file' &&
    summary.encoding === 'rows' &&
    (summary.keys?.live ?? summary.rows.total) === 0
  ) {
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `the latest snapshot of ${summary.cluster}, ${id}, is an imported file without any keys. The last snapshot before it is ${otherSnapshotDescription}`,
      {
        advice: `Name the snapshot that you mean: ${lastUnambiguousId} or ${id}.`,
        context: {
          snapshot: id,
          insteadOf: lastUnambiguousId,
          ...offerPoint({ snapshot: lastUnambiguousId, time: 'now' }),
        },
      },
    );
  }
  // If the latest snapshot has less than a tenth of the other's keys, the advice lists the other snapshot first.
  const suggestedSnapshotIds =
    10 * (summary.keys?.live ?? summary.rows.total) <
    (otherSummary?.keys?.live ?? otherSummary?.rows.total ?? 0)
      ? [lastUnambiguousId, id]
      : [id, lastUnambiguousId];
  // If either snapshot is imported or unreadable, its source etcd is unknown, so the message also names data loss as
  // a possible cause.
  const message =
    summary.source === 'cluster' && otherSummary?.source === 'cluster'
      ? `${summary.cluster} may refer to two clusters: the latest snapshot is ${describeSnapshotOrigin(summary)}, and the last one of the other cluster is ${otherSnapshotDescription}`
      : `${summary.cluster} may refer to two clusters, or etcd may have lost its data: the latest snapshot is ${describeSnapshotOrigin(summary)}, and it does not continue ${otherSnapshotDescription}`;
  throw new KlosetStoreError('snapshot.ambiguous', message, {
    advice:
      `Name the snapshot that you mean: ${suggestedSnapshotIds.join(' or ')}. ` +
      (confirmedAdvice ??
        `If ${summary.cluster} was rebuilt, run \`etcd-kloset confirm\`, and take a backup; if another cluster was backed up by mistake, give that one a name of its own.`),
    context: {
      snapshot: id,
      insteadOf: lastUnambiguousId,
      ...offerPoint({ snapshot: suggestedSnapshotIds[0]!, time: 'now' }),
    },
  });
}

/** Returns the refusal of {@link requireUnambiguousLatest} as a warning, for commands that continue anyway. */
export async function findAmbiguousLatestWarning(
  snapshot: Pick<OpenedSnapshot, 'cluster' | 'summary'>,
): Promise<string | undefined> {
  try {
    await requireUnambiguousLatest(snapshot);
    return undefined;
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'snapshot.ambiguous') return error.message;
    throw error;
  }
}

/** Describes a snapshot so that a user can recognise it: its time, source, revision and size. */
export function describeSnapshotOrigin({
  id,
  time,
  source,
  etcd,
  revision,
  rows: rowCounts,
  encoding,
}: SnapshotSummary): string {
  const memberNamesText = etcd.members.map(({ name, id: memberId }) => name || memberId).join(', ');
  const originText =
    source === 'file' ? 'a file' : memberNamesText === '' ? 'a cluster' : `the cluster of ${memberNamesText}`;
  const rowCountSuffix = encoding === 'rows' ? `, ${rowCounts.total} rows` : '';
  return `${id} (${time.slice(0, 19)}Z, from ${originText}, revision ${revision}${rowCountSuffix})`;
}

/** The revisions whose state a snapshot holds. */
export interface RevisionRange {
  readonly from: number;
  readonly to: number;
}

/**
 * A snapshot holds every revision since its last compaction. An undecoded database can be restored only at
 * its last revision.
 */
export function getRevisionRange({
  revision,
  compactRevision,
  encoding,
}: Pick<SnapshotSummary, 'revision' | 'compactRevision' | 'encoding'>): RevisionRange {
  // An etcd without any write is at revision 1.
  const endRevision = Math.max(1, revision);
  return { from: encoding === 'rows' ? Math.max(1, compactRevision) : endRevision, to: endRevision };
}

/** @throws SnapshotOperationError `moment.compacted`, `moment.ahead` */
export function requireRevisionInSnapshot(summary: SnapshotSummary, revision: number): void {
  const { from, to } = getRevisionRange(summary);
  if (revision >= from && revision <= to) return;
  const { id, cluster, encoding } = summary;
  const isBeforeRange = revision < from;
  const reason =
    revision < 1
      ? "etcd's revisions begin at 1"
      : encoding === 'opaque'
        ? 'its database could not be decoded, so only its last revision can be restored'
        : isBeforeRange
          ? 'etcd had compacted it when the snapshot was taken'
          : 'the snapshot was taken before that revision';
  throw new SnapshotOperationError(
    isBeforeRange ? 'moment.compacted' : 'moment.ahead',
    `snapshot ${id} does not hold revision ${revision}: ${reason}`,
    {
      advice:
        (from === to ? `It holds revision ${to}. ` : `It holds the revisions from ${from} to ${to}. `) +
        (revision < 1
          ? 'For the newest write, omit the revision.'
          : `\`etcd-kloset restore-points --revision ${revision}\` searches the other snapshots of ${cluster}.`),
      context: { snapshot: id, revision, from, to },
    },
  );
}

/** Whether a revision is newer than the snapshot, so that the change log has to be replayed. */
function needsReplay(summary: SnapshotSummary, revision: number): boolean {
  return summary.encoding === 'rows' && revision > getRevisionRange(summary).to;
}

/**
 * Returns a snapshot that holds a revision: the given one, with the change log replayed if necessary.
 *
 * @throws SnapshotOperationError `moment.compacted`, `moment.ahead`; KlosetStoreError
 */
export async function extendToRevision(
  snapshot: OpenedSnapshot,
  revision: number,
  signal?: AbortSignal,
): Promise<OpenedSnapshot> {
  const { summary } = snapshot;
  if (needsReplay(summary, revision)) return (await replayChangeLog(snapshot, revision, { signal })).state;
  requireRevisionInSnapshot(summary, revision);
  return snapshot;
}

/**
 * Returns the state at a revision as a snapshot of its own, which has only the rows up to that revision.
 * Users, roles, alarms and attachments stay as they are in the base snapshot.
 *
 * @throws SnapshotOperationError `moment.compacted`, `moment.ahead`; KlosetStoreError
 */
export async function deriveSnapshotAtRevision(
  snapshot: OpenedSnapshot,
  revision: number,
  signal?: AbortSignal,
): Promise<OpenedSnapshot> {
  const { cluster, summary, snapshotMap } = snapshot;
  if (needsReplay(summary, revision)) return replayForRestore(snapshot, revision, signal);
  requireRevisionInSnapshot(summary, revision);
  if (revision === getRevisionRange(summary).to) return snapshot;
  const liveRowTrackerPerChunk = createEmptyLiveRowTrackers(snapshotMap.rowChunks);
  const yieldIfDue = createEventLoopYielder(signal);
  let rowCount = 0;
  let lastRevision = 0;
  reading: for await (const liveRowBatch of iterateLiveRows(
    snapshotMap.rowChunks,
    createTableLoader(cluster, snapshotMap.tables),
  )) {
    await yieldIfDue();
    for (let i = 0; i < liveRowBatch.count; i++) {
      if (liveRowBatch.main[i]! > revision) break reading;
      markRowLive(
        liveRowTrackerPerChunk[liveRowBatch.chunk[i]!]!,
        liveRowBatch.index[i]!,
        liveRowBatch.length[i]!,
      );
      lastRevision = liveRowBatch.main[i]!;
      rowCount++;
    }
  }
  return {
    ...snapshot,
    // Take the revision from the rows instead of the request, because a revision bump leaves revision numbers that have no row.
    summary: {
      ...summary,
      revision: Math.max(lastRevision, summary.compactRevision),
      rows: { ...summary.rows, total: rowCount },
    },
    snapshotMap: {
      ...snapshotMap,
      rowChunks: liveRowTrackerPerChunk.filter(({ rows: liveRowCount }) => liveRowCount > 0).map(withLiveMap),
    },
    baseSnapshot: { summary, snapshotMap },
    leaseTtls: await readLeaseTtlsBefore(snapshot, revision, signal),
  };
}

/** The limit on the changes that a replay holds. It is enough for a little more than an hour of changes in a busy cluster. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;

/** Compacts the replayed state as etcd had it at that revision. Otherwise a day of changes could exceed etcd's quota. */
async function replayForRestore(
  snapshot: OpenedSnapshot,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<OpenedSnapshot> {
  const segments = await readSegmentsAfterSnapshot(snapshot.cluster, snapshot.summary, signal);
  const { state: replayedSnapshot, replayed: replayedSegments } = await replayChangeLog(snapshot, revision, {
    segments,
    maxHeldBytes: MAX_HELD_BYTES,
    signal,
  });
  let { compactRevision } = snapshot.summary;
  for (const { compacted: [revisionWhenCompacted, compactedUpToRevision] = [0, 0] } of replayedSegments)
    if (revisionWhenCompacted < revision)
      compactRevision = Math.max(compactRevision, Math.min(revisionWhenCompacted, compactedUpToRevision));
  return {
    ...replayedSnapshot,
    summary: { ...replayedSnapshot.summary, compactRevision },
    leaseTtls: collectLeaseTtls(segments, revision),
    verify: (visit) => verifyReplayAgainstRecordedHashes(replayedSnapshot, segments, signal, visit),
  };
}

async function readLeaseTtlsBefore(
  { cluster, summary }: OpenedSnapshot,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<bigint, number>> {
  const takenAtMs = Date.parse(summary.time);
  const sameClusterSegments: StoredSegment[] = [];
  for await (const segment of readSegmentHeaders(
    cluster,
    new Date(Math.max(1, takenAtMs - LEASE_LOOKBACK_MS)),
    signal,
  )) {
    if (parseIdTime(segment.id).getTime() > takenAtMs + SKEW_MS) break;
    if (segment.etcdCluster === summary.etcd.clusterId) sameClusterSegments.push(segment);
  }
  return collectLeaseTtls(sameClusterSegments, revision);
}

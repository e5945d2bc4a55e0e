/* Reads what a store holds about one cluster. It needs no owner key. */
import {
  type ChangeLogState,
  extractChangeLogReports,
  type FollowerLiveness,
  readChangeLogState,
  readSnapshotCatalog,
} from '@etcd-kloset/catalog';
import { type DataLoss, findDataLoss } from '@etcd-kloset/change-log';
import { type DrillReport, isDrillReport, readNewestReports } from '@etcd-kloset/drill';
import {
  type Cluster,
  type ClusterListing,
  DEFAULT_MASS_DELETION_THRESHOLDS,
  findKeyLosses,
  findLatestEligibleSnapshot,
  hasHostFiles,
  isExtraBaseSnapshot,
  ignoreObjectError,
  listClusterObjects,
  type Marker,
  planForget,
  readAcknowledgements,
  readDamagedDigests,
  readForgottenIds,
  readMassDeletions,
  readSummary,
  type RoutineDeletions,
  type SnapshotSummary,
  type UnreadableSnapshot,
  listMissingObjects,
  withReadMemo,
  reviewHistory,
} from '@etcd-kloset/kloset';
import { findExpiringLock } from './expiring-locks.ts';
import { MASS_DELETION_OPEN_MS } from './problems/cluster-findings.ts';
import {
  type ClusterEvidence,
  countsTowardsRpo,
  type DataLossEvidence,
  type ExpiringLock,
  type Failure,
  type MassDeletionEvidence,
  toSnapshotEvidence,
} from './problems/evidence.ts';
import { findHostFilesProblem } from './problems/host-files.ts';
import { listUnloggedDeletions } from './problems/key-loss-evidence.ts';

/** A verified snapshot that cannot be restored, because objects are missing, truncated or known to be corrupt. */
interface IncompleteSnapshot {
  readonly id: string;
  /** The names of those objects, or of the marker that records a permanent loss. */
  readonly missing: readonly string[];
}

/** What a store holds about one cluster. */
export interface StoredEvidence {
  /** The snapshot that `latest` means. */
  readonly newest: SnapshotSummary | undefined;
  /** The newest verified snapshot whose objects all exist. Only a check shows whether they are intact. */
  readonly newestVerified: SnapshotSummary | undefined;
  /**
   * The newest snapshot that counts towards the RPO and whose objects all exist. It may be an imported file. An extra
   * base snapshot counts only if no other does.
   */
  readonly restorable: SnapshotSummary | undefined;
  /** Newer verified snapshots that cannot be restored, newest first. */
  readonly incomplete: readonly IncompleteSnapshot[];
  /** Ids of snapshots that were written with a revoked key. */
  readonly retiredKeySnapshotIds: readonly string[];
  readonly unreadable: readonly UnreadableSnapshot[];
  /** When the cluster was first backed up, even if retention has removed that snapshot. */
  readonly firstBackupAt?: string | undefined;
  readonly lastDrill: (DrillReport & Marker) | undefined;
  readonly lastCheck: { readonly time: string; readonly sound: boolean } | undefined;
  /** Undefined for a cluster without continuous backup. */
  readonly changeLog: (ChangeLogState & { readonly mismatch: string | undefined }) | undefined;
  /** The newest revision of the current timeline that was verified against etcd's hashes. */
  readonly verifiedUpTo: number | undefined;
  /** The size of all objects of the cluster. */
  readonly bytes: number;
  readonly dataLoss?: DataLoss | undefined;
  readonly expiringLock?: Pick<ExpiringLock, 'until'> | undefined;
  readonly operations?: Pick<
    ClusterEvidence,
    'massDeletions' | 'acknowledged' | 'retentionStop' | 'policyViolations' | 'hostFilesProblem'
  >;
}

/**
 * @param hasChangeLog false saves the requests for the change log
 * @throws StorageError
 */
export async function readStoredEvidence(
  uncachedCluster: Cluster,
  hasChangeLog: boolean,
  { now, routineDeletions }: { readonly now: Date; readonly routineDeletions?: RoutineDeletions | undefined },
): Promise<StoredEvidence> {
  const cluster = withReadMemo(uncachedCluster);
  const {
    validSnapshots,
    intactSnapshots,
    revoked: revokedKeySnapshotIds,
    unreadable,
  } = await readSnapshotCatalog(cluster);
  const listing = await listClusterObjects(cluster);
  const restorableEvidence = await findNewestRestorable(cluster, listing, validSnapshots);
  // The follower's snapshots must not hide that the scheduled backups have stopped.
  const scheduledBackupEvidence =
    restorableEvidence.restorable && isExtraBaseSnapshot(restorableEvidence.restorable)
      ? await findNewestRestorable(
          cluster,
          listing,
          validSnapshots.filter((each) => !isExtraBaseSnapshot(each)),
        )
      : restorableEvidence;
  const { drill: drillReport, check: checkReport } = await readNewestReports(
    cluster,
    listing.markers.report,
    ['drill', 'check'],
  );
  const newestSnapshot = intactSnapshots.at(-1);
  const massDeletions = await readOpenMassDeletions(
    cluster,
    intactSnapshots,
    hasChangeLog,
    now,
    routineDeletions,
  );
  return {
    ...restorableEvidence,
    restorable: scheduledBackupEvidence.restorable ?? restorableEvidence.restorable,
    newest: newestSnapshot,
    retiredKeySnapshotIds: revokedKeySnapshotIds,
    unreadable,
    firstBackupAt: listing.createdAt?.toISOString() ?? intactSnapshots[0]?.time,
    lastDrill: drillReport !== undefined && isDrillReport(drillReport) ? drillReport : undefined,
    lastCheck: checkReport && { time: checkReport.time, sound: checkReport['sound'] === true },
    ...(await readChangeLogEvidence(
      cluster,
      hasChangeLog ? newestSnapshot : undefined,
      restorableEvidence.newestVerified,
      [checkReport, drillReport],
    )),
    bytes: listing.bytes,
    dataLoss: newestSnapshot && (await findDataLoss(cluster, newestSnapshot)),
    expiringLock: newestSnapshot && (await findExpiringLock(cluster, listing, newestSnapshot.id, now)),
    operations: {
      retentionStop: await findAnomalyBlockingRetention(cluster, routineDeletions),
      policyViolations: (await reviewHistory(cluster, { listing })).violations.map(({ message }) => message),
      hostFilesProblem: findHostFilesProblem(newestSnapshot, intactSnapshots.findLast(hasHostFiles)),
      massDeletions,
      acknowledged:
        hasChangeLog || massDeletions.length > 0 ? await readAcknowledgements(cluster) : undefined,
    },
  };
}

async function readOpenMassDeletions(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  hasChangeLog: boolean,
  now: Date,
  routineDeletions: RoutineDeletions | undefined,
): Promise<MassDeletionEvidence[]> {
  const openSinceMs = +now - MASS_DELETION_OPEN_MS;
  const losses = findKeyLosses(snapshots, routineDeletions).filter(
    ({ after }) => Date.parse(after.time) > openSinceMs,
  );
  // A logged deletion that has expired still explains the loss in the next snapshot.
  const since = new Date(Math.min(openSinceMs, ...losses.map(({ before }) => Date.parse(before.time))));
  const policy = { ...DEFAULT_MASS_DELETION_THRESHOLDS, ...routineDeletions };
  const logged = (hasChangeLog ? await readMassDeletions(cluster, policy, since) : []).map((deletion) => ({
    ...deletion,
    since: deletion.since.toISOString(),
  }));
  return [...logged.filter(({ until }) => +until > openSinceMs), ...listUnloggedDeletions(losses, logged)];
}

/**
 * The anomaly that would stop `forget`. Until retention has run, frequent backups do not count as an anomaly, because
 * the usual backup interval is unknown.
 */
async function findAnomalyBlockingRetention(
  cluster: Cluster,
  routineKeys: RoutineDeletions | undefined,
): Promise<Failure | undefined> {
  const { anomaly, history: retentionHistory } = await planForget(cluster, {
    rules: { last: -1 },
    routineKeys,
  });
  return retentionHistory.accepted !== undefined || anomaly?.code === 'retention.collapse'
    ? anomaly
    : undefined;
}

/** The facts about a cluster that cannot be derived from a cached snapshot listing. */
export interface CatalogFindings {
  /** The id of the snapshot that `latest` means. */
  readonly latest?: string | undefined;
  readonly forgotten: readonly string[];
  readonly changeLog?: ClusterEvidence['changeLog'];
  /** Set if a follower had missed the time for its next segment. */
  readonly silentFollower?: ReturnType<typeof toOptionalFollowerEvidence>;
  readonly verifiedUpTo?: number | undefined;
  readonly expiringLock?: Pick<ExpiringLock, 'until'> | undefined;
}

/** @throws StorageError */
export async function readCatalogFindings(cluster: Cluster, hasChangeLog: boolean): Promise<CatalogFindings> {
  const now = new Date();
  const listing = await listClusterObjects(cluster);
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, listing);
  const findingsWithoutChangeLog = {
    latest: latestSnapshot?.id,
    forgotten: [...(await readForgottenIds(cluster, listing))],
    expiringLock: latestSnapshot && (await findExpiringLock(cluster, listing, latestSnapshot.id, now)),
  };
  const summary =
    latestSnapshot && hasChangeLog
      ? await ignoreObjectError(readSummary(cluster, latestSnapshot.id))
      : undefined;
  if (summary === undefined) return findingsWithoutChangeLog;
  const { drill: drillReport, check: checkReport } = await readNewestReports(
    cluster,
    listing.markers.report,
    ['drill', 'check'],
  );
  const { changeLog, verifiedUpTo } = await readChangeLogEvidence(
    cluster,
    summary,
    summary.proof === 'proven' ? summary : undefined,
    [checkReport, drillReport],
  );
  const { follower } = changeLog ?? {};
  return {
    ...findingsWithoutChangeLog,
    silentFollower:
      follower?.nextRecordBy !== undefined && follower.nextRecordBy < now
        ? toOptionalFollowerEvidence(follower)
        : undefined,
    changeLog: { unusable: changeLog?.unusable, mismatch: changeLog?.mismatch },
    verifiedUpTo,
  };
}

/** If no maximum lag is configured, a follower is late once it has missed the deadline that it recorded for its next segment. */
export function toOptionalFollowerEvidence({
  upToDateAt,
  nextRecordBy: nextSegmentDeadline,
}: FollowerLiveness): { storedUntil: string; maxLagMs: number; isOptional: boolean } | undefined {
  return (
    nextSegmentDeadline && {
      storedUntil: upToDateAt.toISOString(),
      maxLagMs: +nextSegmentDeadline - +upToDateAt,
      isOptional: true,
    }
  );
}

export function toDataLossEvidence({ detectedAt, message, lastWrite }: DataLoss): DataLossEvidence {
  return { detectedAt: detectedAt.toISOString(), message, snapshot: lastWrite.snapshot };
}

/** Whether etcd lost its data before a snapshot, for a caller that has only its id. @throws StorageError */
export async function findDataLossBySnapshotId(
  cluster: Cluster,
  latestSnapshotId: string,
): Promise<{ readonly latest: string; readonly dataLoss: DataLossEvidence | undefined }> {
  const summary = await ignoreObjectError(readSummary(cluster, latestSnapshotId));
  const dataLoss = summary && (await findDataLoss(cluster, summary));
  return { latest: latestSnapshotId, dataLoss: dataLoss && toDataLossEvidence(dataLoss) };
}

async function readChangeLogEvidence(
  cluster: Cluster,
  latest: SnapshotSummary | undefined,
  newestVerifiedSnapshot: SnapshotSummary | undefined,
  reports: readonly (Marker | undefined)[],
): Promise<Pick<StoredEvidence, 'changeLog' | 'verifiedUpTo'>> {
  if (latest === undefined) return { changeLog: undefined, verifiedUpTo: newestVerifiedSnapshot?.revision };
  const changeLogState = await readChangeLogState(cluster, latest);
  const changeLogReports = extractChangeLogReports(reports).filter(({ snapshot }) => snapshot === latest.id);
  const isVerifiedOnLatestTimeline =
    newestVerifiedSnapshot !== undefined && newestVerifiedSnapshot.etcd.timeline === latest.etcd.timeline;
  const verifiedRevisions = [
    ...(isVerifiedOnLatestTimeline ? [newestVerifiedSnapshot.revision] : []),
    ...changeLogReports.flatMap(({ verifiedUpTo }) => verifiedUpTo ?? []),
  ];
  return {
    changeLog: {
      ...changeLogState,
      mismatch:
        changeLogState.disagreement ?? changeLogReports.find(({ status }) => status === 'mismatch')?.reason,
    },
    verifiedUpTo: verifiedRevisions.length === 0 ? undefined : Math.max(...verifiedRevisions),
  };
}

async function findNewestRestorable(
  cluster: Cluster,
  listing: ClusterListing,
  snapshotsOldestFirst: readonly SnapshotSummary[],
): Promise<Pick<StoredEvidence, 'newestVerified' | 'restorable' | 'incomplete'>> {
  const corruptDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  const incompleteSnapshots: IncompleteSnapshot[] = [];
  let restorableSnapshot: SnapshotSummary | undefined;
  for (const summary of snapshotsOldestFirst.toReversed()) {
    const isVerified = summary.proof === 'proven';
    if (restorableSnapshot === undefined ? !countsTowardsRpo(toSnapshotEvidence(summary)) : !isVerified)
      continue;
    const missingObjects = await listMissingObjects(cluster, listing, summary.id, corruptDigests);
    if (missingObjects.length === 0) restorableSnapshot ??= summary;
    else if (restorableSnapshot === undefined)
      incompleteSnapshots.push({ id: summary.id, missing: missingObjects });
    if (missingObjects.length === 0 && isVerified)
      return { newestVerified: summary, restorable: restorableSnapshot, incomplete: incompleteSnapshots };
  }
  return { newestVerified: undefined, restorable: restorableSnapshot, incomplete: incompleteSnapshots };
}

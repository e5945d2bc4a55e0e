import {
  findDataLoss,
  findFirstMatchingSummary,
  findLastBackupBeforeLoss,
  findLastNonImportedSnapshot,
  findLastUnambiguousBackup,
  sharesClusterIdOrPeerUrl,
  type RowOverlap,
} from '@etcd-kloset/change-log';
import { suggestCommand } from '@etcd-kloset/errors';
import {
  type Cluster,
  ignoreObjectError,
  buildNewClusterConfirmationToken,
  getObservationTimeMs,
  readAcknowledgements,
  readSegmentsAfterSnapshot,
  readSummary,
  type SnapshotSummary,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { type Observer } from '@etcd-kloset/snapshot-io';
import { readFirstReadableParent, type ReadParent } from './parent-snapshot.ts';
import { type CompareRows } from './row-overlap.ts';

/*
 * A cluster name in the store can end up referring to a different etcd cluster: a user mistyped the name, a clone runs the
 * original's backup timer, or the cluster was rebuilt from scratch. These cases cannot be told apart, so no backup is
 * refused. Instead, the snapshot records the last unambiguous snapshot in `insteadOf`. That continues until a user
 * resolves it with --new-cluster, or only the new cluster has been backed up for a week.
 */

/** How many earlier snapshots are searched for one whose rows can be read. */
const MAX_SNAPSHOTS_SEARCHED = 16;
/** A cluster that has not been backed up for this long loses its claim to the name. */
const CLAIM_EXPIRY_MS = 7 * 24 * 60 * 60 * 1000;
/** The share of rows that unrelated clusters may have in common by chance, such as example data. */
const CHANCE_OVERLAP = 0.1;
/**
 * A cluster that went back to less than this share of its rows has lost its data. A few shared rows prove nothing,
 * because a new control plane makes the same first writes.
 */
const MIN_SURVIVING_SHARE = 0.01;
/** If the rows cannot be compared, a rollback to less than this share of their number counts as a data loss. */
const MIN_SHARE_AFTER_ROLLBACK = 0.1;

/** The parent of a backup, chosen with knowledge of the etcd cluster id. */
export interface OwnParent extends ReadParent {
  /** The latest snapshot, if another cluster took it after this cluster's last backup. */
  readonly otherClusterSnapshot?: SnapshotSummary | undefined;
  /** Set if the latest snapshot may belong to another cluster. The parent is then the last snapshot that was not ambiguous. */
  readonly ambiguousSnapshot?: SnapshotSummary | undefined;
}

/**
 * Chooses a better parent if the latest snapshot is from another cluster: the last unambiguous snapshot, or
 * else this cluster's own latest. Two clusters that alternate under one name are then still deduplicated.
 */
export async function chooseParentFromSameCluster(
  cluster: Cluster,
  defaultParent: ReadParent,
  clusterId: string | undefined,
  warn: (sentence: string) => void,
): Promise<OwnParent> {
  const newestSnapshot = defaultParent.snapshot?.summary;
  if (newestSnapshot === undefined || clusterId === undefined) return defaultParent;
  // An imported file does not say which etcd wrote it, so the last backup of a live cluster is compared instead.
  const latestLiveClusterBackup =
    newestSnapshot.etcd.clusterId === undefined
      ? await findLastNonImportedSnapshot(cluster, defaultParent.listing.snapshots)
      : newestSnapshot;
  if (latestLiveClusterBackup === undefined || latestLiveClusterBackup.etcd.clusterId === clusterId)
    return defaultParent;
  if (latestLiveClusterBackup.insteadOf !== undefined) {
    const { insteadOf } = latestLiveClusterBackup;
    const unambiguousSnapshot = await readUnambiguousOrEarlier(cluster, insteadOf, defaultParent.listing);
    const unambiguousParent = await readFirstReadableParent(
      cluster,
      [{ id: unambiguousSnapshot?.id ?? insteadOf }],
      defaultParent,
      warn,
    );
    return unambiguousParent.snapshot === undefined
      ? defaultParent
      : { ...unambiguousParent, ambiguousSnapshot: latestLiveClusterBackup };
  }
  const earlierIds = defaultParent.listing.snapshots.filter((id) => id < latestLiveClusterBackup.id);
  const sameClusterBackup = await findLastNonImportedSnapshot(cluster, earlierIds, clusterId);
  if (sameClusterBackup === undefined) return defaultParent;
  const parent = await readFirstReadableParent(cluster, [{ id: sameClusterBackup.id }], defaultParent, warn);
  return parent.snapshot === undefined
    ? defaultParent
    : { ...parent, otherClusterSnapshot: latestLiveClusterBackup };
}

/** Reads the snapshot that `insteadOf` names. If its record is unreadable, it returns the earlier backup that `findDataLoss` recommends. */
async function readUnambiguousOrEarlier(
  cluster: Cluster,
  id: string,
  { snapshots: snapshotIds }: OwnParent['listing'],
): Promise<SnapshotSummary | undefined> {
  return (
    (await ignoreObjectError(readSummary(cluster, id))) ?? findLastUnambiguousBackup(cluster, snapshotIds, id)
  );
}

/** The properties of a new snapshot that are compared with earlier snapshots of the same name. */
interface Newcomer {
  readonly etcd: SnapshotSummary['etcd'];
  readonly isRolledBack: boolean;
  readonly time: Date;
  readonly revision: number;
  readonly compactRevision: number;
  readonly rows: number;
  readonly compareRows: CompareRows;
}

/**
 * @param previous the snapshot that the new one should descend from
 * @returns the snapshot id for `insteadOf`, or undefined if the name appears to refer to this cluster
 */
export async function findLastUnambiguousSnapshotId(
  cluster: Cluster,
  newSnapshot: Newcomer,
  previous: SnapshotSummary,
  {
    otherClusterSnapshot,
    ambiguousSnapshot,
    listing,
  }: Pick<OwnParent, 'otherClusterSnapshot' | 'ambiguousSnapshot' | 'listing'>,
): Promise<string | undefined> {
  const { insteadOf: lastUnambiguousId } = previous;
  /** If the rows of a snapshot cannot be read, an earlier snapshot of the same data is compared instead. */
  const descendsFrom = async (id: string, summary?: SnapshotSummary): Promise<boolean | undefined> => {
    for (const candidateId of listing.snapshots
      .filter((other) => other <= id)
      .slice(-MAX_SNAPSHOTS_SEARCHED)
      .reverse()) {
      const earlierSummary =
        candidateId === summary?.id ? summary : await ignoreObjectError(readSummary(cluster, candidateId));
      if (
        earlierSummary === undefined ||
        (candidateId !== id && (earlierSummary.insteadOf !== undefined || earlierSummary.source === 'file'))
      )
        continue;
      const rowOverlap = await newSnapshot.compareRows(earlierSummary);
      if (rowOverlap !== undefined) return mayDescendFrom(newSnapshot, earlierSummary, rowOverlap);
    }
    return undefined;
  };
  // An imported file does not prove that the running cluster has recovered from its data loss, so the name stays ambiguous.
  const isNewerImportedFile =
    newSnapshot.etcd.clusterId === undefined && +newSnapshot.time > Date.parse(previous.time);
  if (isNewerImportedFile && (await findDataLoss(cluster, previous)) !== undefined) return lastUnambiguousId;
  const isDescendant =
    (await descendsFrom(previous.id, previous)) ??
    (otherClusterSnapshot && newSnapshot.isRolledBack
      ? await descendsFrom(otherClusterSnapshot.id, otherClusterSnapshot)
      : undefined) ??
    (mayDescendFromUnreadable(newSnapshot, previous) &&
      (ambiguousSnapshot === undefined ||
        (await descendsFrom(ambiguousSnapshot.id, ambiguousSnapshot)) === false));
  if (otherClusterSnapshot !== undefined) {
    // A single switch back to the earlier cluster may mean that a restore was undone. It is accepted unless the two
    // clusters keep alternating or have no data in common.
    const isReturnToEarlierCluster = isDescendant && lastUnambiguousId === undefined;
    if (isReturnToEarlierCluster && (await areClustersAlternating(cluster, otherClusterSnapshot, previous)))
      return otherClusterSnapshot.id;
    return ((await descendsFrom(otherClusterSnapshot.id, otherClusterSnapshot)) ?? isReturnToEarlierCluster)
      ? undefined
      : otherClusterSnapshot.id;
  }
  if (lastUnambiguousId === undefined) return isDescendant ? undefined : previous.id;
  const unambiguousSnapshot = await readUnambiguousOrEarlier(cluster, lastUnambiguousId, listing);
  if (
    isDescendant &&
    (await hasOldClusterNameClaimExpired(
      cluster,
      lastUnambiguousId,
      unambiguousSnapshot,
      newSnapshot,
      listing.snapshots,
    ))
  )
    return undefined;
  // The cluster may have been restored from the last unambiguous snapshot. Its id cannot show that, because a cluster that loses its
  // disk keeps the id.
  const overlap = unambiguousSnapshot && (await newSnapshot.compareRows(unambiguousSnapshot));
  // If the last unambiguous snapshot cannot be read, an ambiguous imported file makes the new snapshot ambiguous only
  // if the two share rows.
  const mustCompareWithImportedFile = overlap === undefined && previous.source === 'file';
  if (mustCompareWithImportedFile && (await newSnapshot.compareRows(previous))?.sharedRows === 0)
    return undefined;
  return overlap !== undefined && isRestoredFrom(newSnapshot, unambiguousSnapshot!, overlap)
    ? undefined
    : lastUnambiguousId;
}

/**
 * Returns an earlier backup that was still running when the first snapshot of a name was stored. The two were never compared, so the
 * next snapshot is compared with both.
 */
export async function findConcurrentFirstBackup(
  cluster: Cluster,
  previous: SnapshotSummary,
  snapshotIds: readonly string[],
): Promise<SnapshotSummary | undefined> {
  if (previous.parent !== undefined || previous.source !== 'cluster' || previous.copiedFrom !== undefined)
    return undefined;
  const earlierBackup = await findLastNonImportedSnapshot(
    cluster,
    snapshotIds.filter((id) => id < previous.id),
  );
  return earlierBackup?.parent === undefined ? earlierBackup : undefined;
}

/** Like {@link findLastUnambiguousSnapshotId}. `previous` began after `concurrentBackup`, so a lower Raft index shows a rollback in between. */
export function findAmbiguityWithConcurrentBackup(
  cluster: Cluster,
  newSnapshot: Newcomer,
  previous: SnapshotSummary,
  concurrentBackup: SnapshotSummary,
  listing: OwnParent['listing'],
): Promise<string | undefined> {
  const isRolledBack =
    newSnapshot.isRolledBack ||
    (previous.etcd.raftIndex ?? Infinity) < (concurrentBackup.etcd.raftIndex ?? 0);
  return findLastUnambiguousSnapshotId(cluster, { ...newSnapshot, isRolledBack }, concurrentBackup, {
    listing,
  });
}

/**
 * Whether the other cluster had also used the name before `previous`, so that its latest backup has its own earlier
 * snapshot as parent.
 */
async function areClustersAlternating(
  cluster: Cluster,
  { parent: parentSnapshotId, etcd }: SnapshotSummary,
  previous: SnapshotSummary,
): Promise<boolean> {
  if (parentSnapshotId === undefined || parentSnapshotId >= previous.id) return false;
  // Check the parent's cluster id too, because the parent is also older than `previous` if `previous` was still being
  // taken when the other cluster's backup began.
  const parentSummary = await ignoreObjectError(readSummary(cluster, parentSnapshotId));
  return parentSummary === undefined || parentSummary.etcd.clusterId === etcd.clusterId;
}

/**
 * A cluster keeps its claim to the name while its follower runs, even without a new snapshot. The claim expires only if
 * the new cluster's backups have also warned about the ambiguous name for the whole expiry period. Otherwise a data
 * loss after a week without backups would be accepted by the second backup.
 */
async function hasOldClusterNameClaimExpired(
  cluster: Cluster,
  id: string,
  summary: SnapshotSummary | undefined,
  newSnapshot: Newcomer,
  snapshotIds: readonly string[],
): Promise<boolean> {
  const expiredBeforeMs = newSnapshot.time.getTime() - CLAIM_EXPIRY_MS;
  const weekOldAmbiguousSnapshot = await findFirstMatchingSummary(
    cluster,
    snapshotIds.filter((each) => each > id && parseIdTime(each).getTime() <= expiredBeforeMs).reverse(),
    (each) =>
      each.insteadOf === id &&
      (each.etcd.clusterId === newSnapshot.etcd.clusterId || sharesClusterIdOrPeerUrl(each, newSnapshot)),
    undefined,
  );
  if (weekOldAmbiguousSnapshot === undefined) return false;
  const segments = summary === undefined ? [] : await readSegmentsAfterSnapshot(cluster, summary);
  return segments.every((each) => getObservationTimeMs(each) < expiredBeforeMs);
}

/**
 * Returns the snapshot id for `contestedBy`. The cluster that had the name first gets it back with its next backup, although that
 * cluster may be the one that was backed up by mistake.
 *
 * @param previous the last backup, whose `contestedBy` is inherited until it expires
 */
export function findContestingSnapshotId(
  { etcd, time }: Pick<Newcomer, 'etcd' | 'time'>,
  previous: SnapshotSummary | undefined,
  { ambiguousSnapshot, snapshot: parent }: Pick<OwnParent, 'ambiguousSnapshot' | 'snapshot'>,
): string | undefined {
  const isNameClaimedByOtherEtcd =
    ambiguousSnapshot !== undefined &&
    parent !== undefined &&
    ![{ etcd }, parent.summary].some((each) => sharesClusterIdOrPeerUrl(ambiguousSnapshot, each));
  const id = isNameClaimedByOtherEtcd ? ambiguousSnapshot.id : previous?.contestedBy;
  return id !== undefined && +time - +parseIdTime(id) < CLAIM_EXPIRY_MS ? id : undefined;
}

/** Whether an operator has confirmed through the services that the name belongs to another cluster than it did at this snapshot. */
export async function isNewClusterConfirmed(cluster: Cluster, snapshot: string): Promise<boolean> {
  return (await readAcknowledgements(cluster)).includes(buildNewClusterConfirmationToken(snapshot));
}

function isRestoredFrom(
  newSnapshot: Newcomer,
  earlier: SnapshotSummary,
  { sharedRows: sharedRowCount, storedRows: earlierRowCount }: RowOverlap,
): boolean {
  const maxRowsSharedByChance = isKnownToBeOtherEtcd(newSnapshot, earlier)
    ? Math.min(newSnapshot.rows, earlierRowCount) * CHANCE_OVERLAP
    : 0;
  return sharedRowCount > Math.max(maxRowsSharedByChance, earlierRowCount * MIN_SURVIVING_SHARE);
}

/** An imported file does not say which etcd wrote it. */
function isKnownToBeOtherEtcd(newSnapshot: Newcomer, earlier: SnapshotSummary): boolean {
  return (
    newSnapshot.etcd.clusterId !== undefined &&
    earlier.etcd.clusterId !== undefined &&
    !sharesClusterIdOrPeerUrl(earlier, newSnapshot)
  );
}

/** Whether the new snapshot may be from the cluster of an earlier one, or from a cluster that was restored from it. */
function mayDescendFrom(newSnapshot: Newcomer, earlier: SnapshotSummary, rowOverlap: RowOverlap): boolean {
  const { isRolledBack, revision, compactRevision } = newSnapshot;
  const {
    storedRows: earlierRowCount,
    storedRevision,
    sharedRows: sharedRowCount,
    olderRows: rowCountUpToStoredRevision,
    hasDiverged,
  } = rowOverlap;
  if (earlierRowCount === 0) return !isKnownToBeOtherEtcd(newSnapshot, earlier);
  if (isKnownToBeOtherEtcd(newSnapshot, earlier) || isRolledBack || hasDiverged || revision < storedRevision)
    return isRestoredFrom(newSnapshot, earlier, rowOverlap);
  // A compaction may have removed all rows of the earlier snapshot. Otherwise at least its last row must still exist.
  return sharedRowCount > 0 || (rowCountUpToStoredRevision === 0 && compactRevision >= storedRevision);
}

/** Like {@link mayDescendFrom}, but from the summary alone, for a snapshot whose rows cannot be compared. */
function mayDescendFromUnreadable(newSnapshot: Newcomer, earlier: SnapshotSummary): boolean {
  const { isRolledBack, rows: rowCount } = newSnapshot;
  // A row count of 0 means that the database was not decoded, because an empty one can always be compared.
  const hasLostMostRows =
    isRolledBack && rowCount > 0 && rowCount < earlier.rows.total * MIN_SHARE_AFTER_ROLLBACK;
  return !hasLostMostRows && !isKnownToBeOtherEtcd(newSnapshot, earlier);
}

/** @param unambiguousId the snapshot that `insteadOf` names */
export async function warnAboutAmbiguousName(
  { cluster, warn }: Observer & { readonly cluster: Cluster },
  { clusterName: name, etcd }: { readonly clusterName: string; readonly etcd: SnapshotSummary['etcd'] },
  unambiguousId: string,
  snapshotIds: readonly string[],
): Promise<void> {
  const earlierBackup = await findLastBackupBeforeLoss(cluster, snapshotIds, unambiguousId);
  if (earlierBackup !== undefined && sharesClusterIdOrPeerUrl(earlierBackup, { etcd })) {
    const suggestedRecoverCommand = suggestCommand('recover', [earlierBackup.id], {
      cluster: name,
      time: 'now',
    });
    warn?.(
      `etcd lost its data: ${name} no longer has the keys of snapshot ${earlierBackup.id}. To recover the last write before the loss, run ` +
        `\`${suggestedRecoverCommand}\` with your other options. If ${name} was rebuilt on purpose, run one backup with --new-cluster`,
    );
    return;
  }
  const dataLossClause = earlierBackup === undefined ? ', or etcd may have lost its data' : '';
  warn?.(
    `the name ${name} may refer to two clusters${dataLossClause}: this snapshot does not continue snapshot ${unambiguousId}. Both are kept, and \`restore latest\` asks which one you mean. ` +
      `If this cluster is not ${name}, give it its own name. If ${name} was rebuilt, run one backup with --new-cluster`,
  );
}

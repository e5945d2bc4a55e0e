import {
  findDataLoss,
  findLastBackupBeforeLoss,
  findLastNonImportedSnapshot,
  findLastUnambiguousBackup,
  findLatestBackup,
  sharesClusterIdOrPeerUrl,
} from '@etcd-kloset/change-log';
import { suggestCommand } from '@etcd-kloset/errors';
import {
  type Cluster,
  ignoreObjectError,
  readSummary,
  type SnapshotSummary,
  readRejectedSnapshotIds,
} from '@etcd-kloset/kloset';
import { type Observer } from '@etcd-kloset/snapshot-io';
import { readFirstReadableParent, type ReadParent } from './parent-snapshot.ts';
import { isSameCluster, mayContinueUnreadable, type Newcomer } from './cluster-identity.ts';
import { hasNoUserData } from './row-overlap.ts';

/*
 * A cluster name in the store can end up referring to a different etcd cluster: a user mistyped the name, a clone runs the
 * original's backup timer, or the cluster was rebuilt from scratch. These cases cannot be told apart, so no backup is
 * refused. Instead, the snapshot records the last unambiguous snapshot in `lastUnambiguousId`. That continues until a user
 * confirms the new cluster, or the first cluster's data is backed up again.
 */

/** How many earlier snapshots are searched for one whose rows can be read. */
const MAX_SNAPSHOTS_SEARCHED = 16;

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
      ? await findLatestBackup(cluster, defaultParent.listing.snapshots)
      : newestSnapshot;
  if (latestLiveClusterBackup === undefined || latestLiveClusterBackup.etcd.clusterId === clusterId)
    return defaultParent;
  if (latestLiveClusterBackup.lastUnambiguousId !== undefined) {
    const { lastUnambiguousId } = latestLiveClusterBackup;
    const unambiguousSnapshot = await readUnambiguousOrEarlier(
      cluster,
      lastUnambiguousId,
      defaultParent.listing,
    );
    const unambiguousParent = await readFirstReadableParent(
      cluster,
      [{ id: unambiguousSnapshot?.id ?? lastUnambiguousId }],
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

/** Reads the snapshot that `lastUnambiguousId` names. If its record is unreadable, it returns the earlier backup that `findDataLoss` recommends. */
async function readUnambiguousOrEarlier(
  cluster: Cluster,
  id: string,
  { snapshots: snapshotIds }: OwnParent['listing'],
): Promise<SnapshotSummary | undefined> {
  return (
    (await ignoreObjectError(readSummary(cluster, id))) ?? findLastUnambiguousBackup(cluster, snapshotIds, id)
  );
}

/**
 * @param previous the snapshot that the new one should descend from
 * @returns the snapshot id for `lastUnambiguousId`, or undefined if the name appears to refer to this cluster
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
  const { lastUnambiguousId } = previous;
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
        (candidateId !== id &&
          (earlierSummary.lastUnambiguousId !== undefined || earlierSummary.source === 'file'))
      )
        continue;
      const verdict = await isSameCluster(newSnapshot, earlierSummary);
      if (verdict !== undefined) return verdict;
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
    (mayContinueUnreadable(newSnapshot, previous) &&
      (ambiguousSnapshot === undefined ||
        (await descendsFrom(ambiguousSnapshot.id, ambiguousSnapshot)) === false));
  if (otherClusterSnapshot !== undefined) {
    // A single switch back to the earlier cluster may mean that a restore was undone. It is accepted unless the two
    // clusters keep alternating or have no data in common.
    const isReturnToEarlierCluster = isDescendant && lastUnambiguousId === undefined;
    if (isReturnToEarlierCluster && (await areClustersAlternating(cluster, otherClusterSnapshot, previous)))
      return otherClusterSnapshot.id;
    const undoesRestore =
      isReturnToEarlierCluster &&
      // An etcd that loses its data gets its first id back, and continues a snapshot that was empty.
      !(hasNoUserData(previous) && (await newSnapshot.compareRows(previous))?.sharedRows === 0) &&
      (otherClusterSnapshot.restoredFrom !== undefined ||
        (await newSnapshot.compareRows(otherClusterSnapshot))?.sharedRows !== 0);
    return undoesRestore || (await descendsFrom(otherClusterSnapshot.id, otherClusterSnapshot)) === true
      ? undefined
      : otherClusterSnapshot.id;
  }
  if (lastUnambiguousId === undefined) return isDescendant ? undefined : previous.id;
  const unambiguousSnapshot = await readUnambiguousOrEarlier(cluster, lastUnambiguousId, listing);
  // The cluster may have been restored from the last unambiguous snapshot. Its id cannot show that, because a cluster that loses its
  // disk keeps the id.
  const isRestored =
    unambiguousSnapshot && (await isSameCluster({ ...newSnapshot, isRolledBack: true }, unambiguousSnapshot));
  // If the last unambiguous snapshot cannot be read, an ambiguous imported file makes the new snapshot ambiguous only
  // if the two share rows.
  const mustCompareWithImportedFile = isRestored === undefined && previous.source === 'file';
  if (mustCompareWithImportedFile && (await newSnapshot.compareRows(previous))?.sharedRows === 0)
    return undefined;
  return isRestored === true ? undefined : lastUnambiguousId;
}

/**
 * Returns an earlier backup that was still running when the first snapshot of a name, or another snapshot of a still empty cluster, was
 * stored. The two were never compared, so the next snapshot is compared with both.
 */
export async function findConcurrentFirstBackup(
  cluster: Cluster,
  previous: SnapshotSummary,
  snapshotIds: readonly string[],
): Promise<SnapshotSummary | undefined> {
  const isFirstOrEmpty =
    previous.parent === undefined ||
    (hasNoUserData(previous) &&
      previous.etcd.linkedRevision === 1 &&
      previous.lastUnambiguousId === undefined);
  if (!isFirstOrEmpty || previous.source !== 'cluster' || previous.copiedFrom !== undefined) return undefined;
  const earlierBackup = await findLastNonImportedSnapshot(
    cluster,
    snapshotIds.filter((id) => id < previous.id),
  );
  // Two backups with the same parent usually ran at the same time. The first backup of a confirmed new cluster is an exception: it can skip
  // another cluster's snapshot and use that snapshot's parent.
  if (previous.parent !== undefined && earlierBackup?.lastUnambiguousId !== undefined) return undefined;
  return earlierBackup?.parent === previous.parent ? earlierBackup : undefined;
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
  { parent, etcd }: SnapshotSummary,
  previous: SnapshotSummary,
): Promise<boolean> {
  if (parent === undefined || parent >= previous.id) return false;
  // Check the parent's cluster id too, because the parent is also older than `previous` if `previous` was still being
  // taken when the other cluster's backup began.
  const parentSummary = await ignoreObjectError(readSummary(cluster, parent));
  return parentSummary === undefined || parentSummary.etcd.clusterId === etcd.clusterId;
}

/**
 * Returns the snapshot id for `contestedBy`. The cluster that had the name first gets it back with its next backup, although that
 * cluster may be the one that was backed up by mistake.
 *
 * @param previous the last backup, whose `contestedBy` is inherited until that snapshot is forgotten
 */
export function findContestingSnapshotId(
  { etcd }: Pick<Newcomer, 'etcd'>,
  previous: SnapshotSummary | undefined,
  {
    ambiguousSnapshot,
    snapshot: parent,
    listing,
  }: Pick<OwnParent, 'ambiguousSnapshot' | 'snapshot' | 'listing'>,
): string | undefined {
  const isNameClaimedByOtherEtcd =
    ambiguousSnapshot !== undefined &&
    parent !== undefined &&
    ![{ etcd }, parent.summary].some((each) => sharesClusterIdOrPeerUrl(ambiguousSnapshot, each));
  const id = isNameClaimedByOtherEtcd ? ambiguousSnapshot.id : previous?.contestedBy;
  return id !== undefined && listing.snapshots.includes(id) && !listing.markers.forgotten.includes(id)
    ? id
    : undefined;
}

/**
 * If the owner has reversed the confirmation of a new cluster, the name belongs to the cluster before that one again, so the new snapshot is
 * compared with that cluster's last backup.
 *
 * @returns like {@link findLastUnambiguousSnapshotId}, whose result `unambiguousId` is
 */
export async function skipRejectedCluster(
  cluster: Cluster,
  newSnapshot: Newcomer,
  unambiguousId: string,
  listing: OwnParent['listing'],
): Promise<string | undefined> {
  const rejectedIds = await readRejectedSnapshotIds(cluster);
  if (!rejectedIds.has(unambiguousId)) return unambiguousId;
  const snapshots = listing.snapshots.filter((id) => !rejectedIds.has(id));
  const rightful = await findLastUnambiguousBackup(cluster, snapshots, unambiguousId);
  if (rightful === undefined) return unambiguousId;
  return findLastUnambiguousSnapshotId(cluster, newSnapshot, rightful, {
    listing: { ...listing, snapshots },
  });
}

/** @param unambiguousId the snapshot that `lastUnambiguousId` names */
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
        `\`${suggestedRecoverCommand}\` with your other options. If ${name} was rebuilt on purpose, run \`etcd-kloset confirm\`, and take another backup`,
    );
    return;
  }
  const dataLossClause = earlierBackup === undefined ? ', or etcd may have lost its data' : '';
  warn?.(
    `the name ${name} may refer to two clusters${dataLossClause}: this snapshot does not continue snapshot ${unambiguousId}. Both are kept, and \`restore latest\` asks which one you mean. ` +
      `If this cluster is not ${name}, give it its own name. If ${name} was rebuilt, run \`etcd-kloset confirm\`, and take another backup`,
  );
}

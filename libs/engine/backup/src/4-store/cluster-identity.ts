/*
 * Decides whether a new snapshot holds the data of the same cluster as an earlier one.
 *
 * Invariants:
 * - The UID of `kube-system` decides if both snapshots have one. Otherwise keys must have kept their creation revisions.
 * - The number of rows never matters. Rows only show up to which revision two histories are the same.
 */
import { type RowOverlap, sharesClusterIdOrPeerUrl } from '@etcd-kloset/change-log';
import { type Cluster, countLossOfMostKeys, listSnapshots, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type ExaminedKeys, hashKeyName } from './key-sample.ts';
import { type CompareRows, hasNoUserData } from './row-overlap.ts';

/** The properties of a new snapshot that are compared with earlier snapshots of the same name. */
export interface Newcomer {
  readonly etcd: SnapshotSummary['etcd'];
  readonly isRolledBack: boolean;
  readonly time: Date;
  readonly revision: number;
  readonly compactRevision: number;
  /** Undefined if the database could not be decoded. */
  readonly keys: ExaminedKeys | undefined;
  readonly wasBumpedAfter: (revision: number) => boolean;
  readonly compareRows: CompareRows;
}

/** Returns undefined unless both snapshots have a `kube-system` namespace with a readable UID. */
export function hasSameKubernetesUid(
  keys: ExaminedKeys | undefined,
  earlier: SnapshotSummary,
): boolean | undefined {
  const [current, stored] = [keys?.census, earlier.keys];
  if (current === undefined || current.hashKey !== stored?.hashKey) return undefined;
  if (current.uids.length === 0 || stored.uids.length === 0) return undefined;
  return current.uids.some((uid) => stored.uids.includes(uid));
}

/**
 * Whether the new snapshot may be from the cluster of an earlier one, or from a cluster that was restored from it.
 *
 * @returns undefined if the rows would have to decide, and cannot be read
 */
export async function mayDescendFrom(
  cluster: Cluster,
  newcomer: Newcomer,
  earlier: SnapshotSummary,
): Promise<boolean | undefined> {
  const hasSameUid = hasSameKubernetesUid(newcomer.keys, earlier);
  if (hasSameUid !== undefined) return hasSameUid;
  const overlap = await newcomer.compareRows(earlier);
  if (overlap === undefined) return undefined;
  const isOtherEtcd = isKnownToBeOtherEtcd(newcomer, earlier);
  if (overlap.storedRows === 0) return !isOtherEtcd;
  // The earlier snapshot may come from a corrupt member. A few different rows then show its repair, and no loss of data.
  const isRepaired =
    earlier.proof === 'mismatch' &&
    newcomer.revision >= overlap.storedRevision &&
    2 * overlap.sharedRows > overlap.olderRows;
  if (isRepaired && !isOtherEtcd) return true;
  if (
    isOtherEtcd ||
    newcomer.isRolledBack ||
    overlap.hasDiverged ||
    newcomer.revision < overlap.storedRevision
  )
    return isRestoredFrom(cluster, newcomer, earlier);
  // A compaction may have removed all rows of the earlier snapshot. Otherwise at least its last row must still exist.
  return (
    overlap.sharedRows > 0 || (overlap.olderRows === 0 && newcomer.compactRevision >= overlap.storedRevision)
  );
}

/** Like {@link mayDescendFrom}, but from the summary alone, for a snapshot whose rows cannot be compared. */
export function mayDescendFromUnreadable(newcomer: Newcomer, earlier: SnapshotSummary): boolean {
  const { keys, isRolledBack } = newcomer;
  if (isKnownToBeOtherEtcd(newcomer, earlier)) return false;
  if (!isRolledBack || keys === undefined) return true;
  if (hasLostMostKeys(newcomer, keys, earlier)) return false;
  return (
    (earlier.keys?.durable ?? 0) === 0 || compareCreations(keys, earlier, { sharedRevision: 0 }).kept > 0
  );
}

/**
 * Like {@link mayDescendFrom}, but requires positive evidence.
 *
 * @param ambiguous a snapshot of other data that was taken after `earlier`. If both created their oldest key at the same revision,
 * the newcomer could have that key from either, so the key does not show a restore.
 */
export async function isRestoredFrom(
  cluster: Cluster,
  newcomer: Newcomer,
  earlier: SnapshotSummary,
  ambiguous?: SnapshotSummary,
): Promise<boolean | undefined> {
  const { keys } = newcomer;
  const hasSameUid = hasSameKubernetesUid(keys, earlier);
  if (hasSameUid !== undefined) return hasSameUid;
  const overlap = await newcomer.compareRows(earlier);
  if (overlap === undefined || keys === undefined) return undefined;
  if (hasNoUserData(earlier)) return overlap.sharedRows > 0 && !hasNewSystemNamespace(keys, overlap);
  if (earlier.keys === undefined && keys.census.uids.length > 0) {
    if (isInSharedHistory(keys.systemNamespaceRevision ?? Infinity, overlap)) return true;
    if (hasNewSystemNamespace(keys, overlap)) return false;
  }
  const isSameEtcd = !isKnownToBeOtherEtcd(newcomer, earlier);
  const wasBumped = isSameEtcd && newcomer.wasBumpedAfter(earlier.revision);
  const { compared, kept, recreated } = compareCreations(keys, earlier, overlap);
  if (kept === 0 && overlap.sharedRows === 0) {
    // A restore leaves no trace but its bump if all keys were transient, or if they were not recorded and have all been overwritten.
    const hasNothingToCompare = earlier.keys === undefined ? compared > 0 : earlier.keys.durable === 0;
    return wasBumped && hasNothingToCompare && overlap.olderRows === 0;
  }
  // A few common keys prove little, because a new installation of an application makes the same first writes.
  const keepsMostKeysOf = (summary: SnapshotSummary, history: SharedHistory): boolean => {
    const creations = compareCreations(keys, summary, history);
    return 2 * creations.kept > creations.compared && !hasLostMostKeys(newcomer, keys, summary);
  };
  if (wasBumped || isInSharedHistory(earlier.revision, overlap)) return true;
  // When etcd has lost its data, an application may start again and repeat its first writes. The cluster then looks as if someone had
  // restored it to an early revision, but the data is still lost. The check below therefore rejects a cluster whose history differs
  // from the snapshot before the loss, or whose revision is lower than that snapshot's.
  const isAfterLoss = isSameEtcd && ambiguous !== undefined && sharesClusterIdOrPeerUrl(ambiguous, newcomer);
  if (isAfterLoss && (overlap.hasDiverged || newcomer.revision < earlier.revision)) return false;
  if (overlap.sharedRows === 0) {
    if (ambiguous !== undefined && hasOldestKeyOf(ambiguous, earlier)) return false;
    if (await hasOtherFirstWrites(cluster, newcomer, earlier)) return false;
  }
  if (
    isSameEtcd
      ? kept >= recreated && !hasLostMostKeys(newcomer, keys, earlier)
      : keepsMostKeysOf(earlier, toCertainHistory(overlap))
  )
    return true;
  // The cluster may have been restored from a time when it had fewer keys.
  const { snapshots } = await listSnapshots([cluster]);
  const base = snapshots.find(
    ({ summary }) =>
      summary.id < earlier.id && summary.lastUnambiguousId === undefined && keepsMostKeysOf(summary, overlap),
  )?.summary;
  if (base === undefined || isSameEtcd) return base !== undefined;
  const baseOverlap = await newcomer.compareRows(base);
  return baseOverlap !== undefined && keepsMostKeysOf(base, toCertainHistory(baseOverlap));
}

/**
 * Whether the histories already differ where the oldest key of the earlier snapshot was created. If etcd had compacted that
 * revision, only an older snapshot with the same key can show it.
 */
async function hasOtherFirstWrites(
  cluster: Cluster,
  newcomer: Newcomer,
  earlier: SnapshotSummary,
): Promise<boolean> {
  const createRevision = earlier.keys?.oldest[0]?.[1];
  if (createRevision === undefined || earlier.compactRevision < createRevision) return false;
  const { snapshots } = await listSnapshots([cluster]);
  const uncompacted = snapshots.findLast(
    ({ summary }) =>
      summary.id < earlier.id &&
      summary.lastUnambiguousId === undefined &&
      summary.compactRevision < createRevision &&
      hasOldestKeyOf(summary, earlier),
  );
  const overlap = uncompacted && (await newcomer.compareRows(uncompacted.summary));
  return overlap?.sharedRows === 0 && (overlap.divergedRevision ?? Infinity) <= createRevision;
}

function hasOldestKeyOf({ keys }: SnapshotSummary, other: SnapshotSummary): boolean {
  const [hash, createRevision] = other.keys?.oldest[0] ?? [];
  return keys?.oldest.some((each) => each[0] === hash && each[1] === createRevision) ?? false;
}

/**
 * One script can fill two clusters with keys of the same creation revisions. If another etcd has old rows that the store does not
 * know, only the keys up to the last shared row count.
 */
function toCertainHistory(overlap: RowOverlap): SharedHistory {
  const { olderRows, sharedRows, sharedRevision, divergedRevision = Infinity } = overlap;
  return olderRows <= sharedRows
    ? overlap
    : { sharedRevision, divergedRevision: Math.min(divergedRevision, sharedRevision + 1) };
}

type SharedHistory = Pick<RowOverlap, 'sharedRevision' | 'divergedRevision'>;

function isInSharedHistory(
  revision: number,
  { sharedRevision, divergedRevision = Infinity }: SharedHistory,
): boolean {
  return revision <= sharedRevision && revision < divergedRevision;
}

function hasNewSystemNamespace(
  { systemNamespaceRevision = 0 }: ExaminedKeys,
  { divergedRevision = Infinity }: SharedHistory,
): boolean {
  return systemNamespaceRevision >= divergedRevision;
}

/** Counts the oldest keys of an earlier snapshot that have kept their creation revision, and those that were created again. */
function compareCreations(
  { sample, census }: ExaminedKeys,
  earlier: SnapshotSummary,
  history: SharedHistory,
): { readonly compared: number; readonly kept: number; readonly recreated: number } {
  const { divergedRevision = Infinity } = history;
  if (earlier.keys === undefined) {
    // Releases up to 0.3 recorded no keys, so the new snapshot's oldest keys must date from the history that both share.
    const revisions = census.oldest
      .map(([, revision]) => revision)
      .filter((each) => each <= earlier.revision);
    const kept = revisions.filter((each) => isInSharedHistory(each, history)).length;
    const recreated = revisions.filter((each) => each >= divergedRevision).length;
    return { compared: revisions.length, kept, recreated };
  }
  const { oldest, hashKey } = earlier.keys;
  const revisionsByHash = new Map(
    sample.map(({ key, createRevision }) => [hashKeyName(hashKey, key), createRevision]),
  );
  const lost = oldest.filter(
    ([hash, revision]) =>
      !isInSharedHistory(revision, history) &&
      (revisionsByHash.get(hash) !== revision || revision >= divergedRevision),
  );
  const recreated = lost.filter(([hash]) => revisionsByHash.has(hash)).length;
  return { compared: oldest.length, kept: oldest.length - lost.length, recreated };
}

/** Without a count of the earlier keys, the loss of most revisions takes its place. */
function hasLostMostKeys(
  { revision }: Newcomer,
  { census }: ExaminedKeys,
  earlier: SnapshotSummary,
): boolean {
  return earlier.keys === undefined
    ? 2 * revision < earlier.revision
    : countLossOfMostKeys(earlier.keys, census) !== undefined;
}

/** An imported file does not say which etcd wrote it. */
function isKnownToBeOtherEtcd(newcomer: Newcomer, earlier: SnapshotSummary): boolean {
  return (
    newcomer.etcd.clusterId !== undefined &&
    earlier.etcd.clusterId !== undefined &&
    !sharesClusterIdOrPeerUrl(earlier, newcomer)
  );
}

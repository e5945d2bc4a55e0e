import { mapConcurrently } from '@etcd-kloset/timing';
import {
  isObjectError,
  isBackdatedId,
  iterateLiveRows,
  matchRowsAgainstParent,
  readSummary,
  createTableLoader,
  timeOfId,
  type Cluster,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type RowSequence } from '@etcd-kloset/mvcc';
import { createEventLoopYielder, type Observer } from '@etcd-kloset/pipeline';
import {
  selectReusableParentChunks,
  readFirstReadableParent,
  type Parent,
  type ReadParent,
} from './parent-snapshot.ts';

/*
 * A cluster name in the store can end up referring to a different etcd cluster: a user mistyped the name, a clone runs the
 * original's backup timer, or the cluster was rebuilt from scratch. These cases cannot be told apart, so no backup is
 * refused. Instead, the snapshot records the last unambiguous snapshot in `insteadOf`. That continues until a user
 * resolves it with --new-cluster, or the other cluster has not been backed up for a week.
 */

/** How many earlier snapshots are searched for one of a cluster that reappears. */
const MAX_SNAPSHOTS_SEARCHED = 16;
/** A cluster that has not been backed up for this long loses its claim to the name. */
const CLAIM_EXPIRY_MS = 7 * 24 * 60 * 60 * 1000;
/** The share of rows that unrelated clusters may have in common by chance, such as example data. */
const CHANCE_OVERLAP = 0.1;

/** The parent of a backup, chosen with knowledge of the etcd cluster id. */
export interface OwnParent extends ReadParent {
  /** The latest snapshot, if another cluster took it after this cluster's last backup. */
  readonly rival?: SnapshotSummary | undefined;
}

/**
 * Chooses a better parent if the latest snapshot is from another cluster: the last unambiguous snapshot, or
 * else this cluster's own latest. Two clusters that alternate under one name are then still deduplicated.
 */
export async function chooseParentFromSameCluster(
  cluster: Cluster,
  read: ReadParent,
  clusterId: string | undefined,
  warn: (sentence: string) => void,
): Promise<OwnParent> {
  const latest = read.snapshot?.summary;
  const other = latest?.etcd.clusterId;
  if (latest === undefined || other === undefined || clusterId === undefined || other === clusterId)
    return read;
  if (latest.insteadOf !== undefined) {
    const certain = await readFirstReadableParent(cluster, [{ id: latest.insteadOf }], read, warn);
    return certain.snapshot === undefined ? read : certain;
  }
  const before = read.listing.snapshots
    .filter((id) => id < latest.id && !isBackdatedId(id))
    .slice(-MAX_SNAPSHOTS_SEARCHED);
  const summaries = await mapConcurrently(before.reverse(), 4, (id) => tryReadSummary(cluster, id));
  const own = summaries.find((each) => each?.etcd.clusterId === clusterId);
  if (own === undefined) return read;
  const parent = await readFirstReadableParent(cluster, [{ id: own.id }], read, warn);
  return parent.snapshot === undefined ? read : { ...parent, rival: latest };
}

async function tryReadSummary(cluster: Cluster, id: string): Promise<SnapshotSummary | undefined> {
  try {
    return await readSummary(cluster, id);
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}

/** The properties of a new snapshot that are compared with earlier snapshots of the same name. */
interface Newcomer {
  readonly clusterId: string | undefined;
  readonly time: Date;
  readonly revision: number;
  readonly compactRevision: number;
  readonly rows: number;
  /** How many of its rows the parent has. Undefined if some rows could not be compared. */
  readonly known: number | undefined;
}

/** @returns the snapshot id for `insteadOf`, or undefined if the name appears to refer to this cluster */
export function findLastUnambiguousSnapshotId(
  newcomer: Newcomer,
  { summary: parent }: Pick<Parent, 'summary'>,
  rival: SnapshotSummary | undefined,
): string | undefined {
  if (parent === undefined) return undefined;
  if (rival !== undefined) {
    // One switch back may be an undone restore. The name is ambiguous only if the two clusters keep
    // alternating.
    const isByTurns = rival.parent !== undefined && rival.parent < parent.id;
    return parent.insteadOf !== undefined || isByTurns ? rival.id : undefined;
  }
  if (!mayDescendFromParent(newcomer, parent)) return parent.insteadOf ?? parent.id;
  const { insteadOf } = parent;
  const isSilent =
    insteadOf !== undefined && newcomer.time.getTime() - timeOfId(insteadOf).getTime() > CLAIM_EXPIRY_MS;
  return isSilent ? undefined : insteadOf;
}

/**
 * Whether the rows descend from the given unambiguous snapshot, through a restore after the name became
 * ambiguous. The etcd cluster id cannot decide this, because it stays the same when a cluster loses its disk.
 */
export async function isRestoredFrom(
  cluster: Cluster,
  id: string,
  read: ReadParent,
  rows: RowSequence,
  warn: (sentence: string) => void,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { summary, map, chunks } = selectReusableParentChunks(
    await readFirstReadableParent(cluster, [{ id }], read, warn),
    'rows',
    warn,
  );
  if (summary === undefined || map === undefined) return false;
  let shared = 0;
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const { batch, chunk } of matchRowsAgainstParent(
    rows,
    iterateLiveRows(chunks, createTableLoader(cluster, map.tables)),
  )) {
    await yieldIfDue();
    for (let at = 0; at < batch.count; at++) if (chunk[at]! >= 0) shared++;
  }
  return hasSignificantRowOverlap(shared, rows.count, summary);
}

function hasSignificantRowOverlap(
  shared: number,
  rows: number,
  { rows: { total } }: SnapshotSummary,
): boolean {
  return shared > Math.min(rows, total) * CHANCE_OVERLAP;
}

/** Whether the new snapshot may be from the parent's cluster, or from a cluster that was restored from it. */
function mayDescendFromParent(
  { clusterId, revision, compactRevision, rows, known }: Newcomer,
  parent: SnapshotSummary,
): boolean {
  if (known === undefined || parent.rows.total === 0) return true;
  const other = parent.etcd.clusterId;
  if (clusterId !== undefined && other !== undefined && clusterId !== other)
    return hasSignificantRowOverlap(known, rows, parent);
  // A compaction may have removed all of the parent's rows. Otherwise at least its last row must still exist.
  return known > 0 || Math.min(revision, compactRevision) >= parent.revision;
}

export function warnAboutAmbiguousName({ warn }: Observer, name: string, certain: string): void {
  warn?.(
    `the name ${name} may refer to two clusters: this one, and that of snapshot ${certain}. Both are kept, and \`restore latest\` asks which one you mean. ` +
      `If this cluster is not ${name}, give it its own name. If ${name} was rebuilt, run one backup with --new-cluster`,
  );
}

import { type RankedMember } from '@etcd-kloset/etcd';
import {
  type KeyCensus,
  type RowChunk,
  type SnapshotMap,
  type SnapshotSummary,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { type Basis } from '../4-store/rebuild-incremental-buckets.ts';
import { type ReadParent } from '../4-store/parent-snapshot.ts';
import { NoUsableParent } from './fallback-errors.ts';

/** A snapshot that can be the parent of an incremental snapshot. */
export interface BasisSnapshot {
  readonly summary: SnapshotSummary;
  readonly basis: Basis;
  readonly keys: KeyCensus;
  readonly map: SnapshotMap;
  readonly chunks: readonly RowChunk[];
}

/**
 * A full snapshot is due slightly early: half an hour, for an interval of a day. Otherwise a scheduled backup that starts
 * a second sooner than the last full one did would postpone it to the next backup.
 */
const DUE_SHARE = 47 / 48;

/** The maximum number of rows in a parent snapshot, because its rows are compared in memory. */
const MAX_ROWS = 2 ** 26;

/**
 * Returns the previous snapshot if it is verified and intact, and the last full snapshot is recent enough.
 * @throws NoUsableParent
 */
export function requireIncrementalParent(parent: ReadParent, fullEveryMs: number, now: Date): BasisSnapshot {
  const { snapshot, hasCurrentKeyEpoch } = parent;
  if (snapshot === undefined) throw new NoUsableParent('there is no previous snapshot');
  const { summary, snapshotMap } = snapshot;
  const { id, basis, encoding, lastUnambiguousId, proof, rows: rowCounts } = summary;
  if (!hasCurrentKeyEpoch) throw new NoUsableParent(`the keys were rotated since snapshot ${id}`);
  if (basis === undefined || encoding !== 'rows')
    throw new NoUsableParent(`snapshot ${id} was not taken with incremental snapshots enabled, or is opaque`);
  // The members' current hashes do not cover compacted rows, so the parent must have been verified itself.
  if (proof !== 'proven') throw new NoUsableParent(`snapshot ${id} is not verified`);
  if (lastUnambiguousId !== undefined)
    throw new NoUsableParent(`snapshot ${id} may belong to another cluster`);
  if (now.getTime() - parseIdTime(basis.full ?? id).getTime() >= fullEveryMs * DUE_SHARE)
    throw new NoUsableParent('the interval for full snapshots has passed');
  requireIntactParent(parent);
  if (rowCounts.total > MAX_ROWS) throw new NoUsableParent('the database has too many rows');
  if (summary.keys === undefined) throw new NoUsableParent(`snapshot ${id} was taken by an earlier release`);
  return { summary, basis, keys: summary.keys, map: snapshotMap, chunks: snapshotMap.rowChunks };
}

/** An incremental snapshot cannot store the parent's rows again, because it does not have them. @throws NoUsableParent */
export function requireIntactParent({ snapshot, intactChunks, intactTables }: ReadParent): void {
  const { summary, snapshotMap } = snapshot!;
  const isIntact =
    snapshotMap.rowChunks.every(({ digest, table }) => intactChunks.has(digest) && intactTables.has(table)) &&
    snapshotMap.bucketChunks.every(({ digest }) => intactChunks.has(digest));
  if (!isIntact) throw new NoUsableParent(`parts of snapshot ${summary.id} are missing or corrupt`);
}

/**
 * Requires that the cluster's members and version are unchanged, and that it has no alarms or users. These
 * are stored in buckets that only a full snapshot can read.
 * @throws NoUsableParent
 */
export async function requireUnchangedClusterState(
  client: { readonly hasUsersOrRoles: () => Promise<boolean> },
  { summary: { id, etcd: parentEtcdInfo, buckets } }: BasisSnapshot,
  currentEtcd: SnapshotSummary['etcd'],
  ranked: readonly RankedMember[],
): Promise<void> {
  const stateChangedError = (subject: string): NoUsableParent =>
    new NoUsableParent(`${subject} since snapshot ${id}`);
  const hasRowsInBuckets = (...names: string[]): boolean =>
    buckets.some(({ name, rows: rowCount }) => names.includes(name) && rowCount > 0);
  if (parentEtcdInfo.clusterId !== currentEtcd.clusterId)
    throw new NoUsableParent(`snapshot ${id} belongs to another cluster`);
  if (computeMemberFingerprint(parentEtcdInfo) !== computeMemberFingerprint(currentEtcd))
    throw stateChangedError('the members of the cluster have changed');
  if (
    parentEtcdInfo.version !== currentEtcd.version ||
    parentEtcdInfo.storageVersion !== currentEtcd.storageVersion
  )
    throw stateChangedError('the etcd version has changed');
  if (hasRowsInBuckets('alarm') || ranked.some(({ alarms }) => alarms.length > 0))
    throw new NoUsableParent('the cluster has an alarm, or had one');
  if (hasRowsInBuckets('authUsers', 'authRoles') || (await client.hasUsersOrRoles()))
    throw new NoUsableParent('the cluster has users');
}

function computeMemberFingerprint({ members }: SnapshotSummary['etcd']): string {
  return JSON.stringify(
    members
      .map(({ id, name, learner, peerUrls }) => [id, name, learner, ...peerUrls.toSorted()])
      .sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)),
  );
}

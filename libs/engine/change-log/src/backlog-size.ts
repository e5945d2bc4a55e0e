/* Estimates the size of a watch's backlog before the watch starts. etcd has no request for it, so it is inferred from the database's growth. */
import {
  type EtcdClient,
  findFullestMember,
  isTooCostlyToWatch,
  type RankedMember,
  rankSnapshotSources,
  tooFarBehindError,
} from '@etcd-kloset/etcd';
import { type SnapshotSummary } from '@etcd-kloset/kloset';

/** etcd's default limit on the size of a request. */
const MAX_WRITE_BYTES = 1.5 * 1024 * 1024;
/** Rows take up to this many times their size in the database, because its pages are not full. */
const MAX_PAGE_OVERHEAD_FACTOR = 2;

interface DatabaseSize {
  /** The bytes in use on the fullest member. */
  readonly databaseBytes: number;
  /** The growth since a snapshot. A compaction or defragmentation in between lowers it. */
  readonly growthBytes: number;
}

export function measureDatabase(
  members: readonly RankedMember[],
  { etcd, stream }: Pick<SnapshotSummary, 'etcd' | 'stream'>,
): DatabaseSize {
  const databaseBytes = findFullestMember(members)?.status?.dbSizeInUse ?? 0;
  const growthBytes = Math.max(0, databaseBytes - (etcd.database?.bytesInUse ?? stream.bytes));
  return { databaseBytes, growthBytes };
}

/**
 * Requires that a follower can afford the revisions that it has missed. Their size is the growth since the last snapshot
 * that the follower's own rows do not explain.
 *
 * @param measureReceivedBytes returns the size of the rows that the follower has received since that snapshot
 * @throws EtcdError `etcd.too-far-behind`, among others
 */
export async function requireAffordableCatchUp(
  client: EtcdClient,
  revisions: number,
  snapshot: SnapshotSummary,
  measureReceivedBytes: () => Promise<number>,
): Promise<void> {
  // Each test saves the requests of the next one, so an ordinary reconnection makes none.
  if (!isTooCostlyToWatch({ revisions, bytes: revisions * MAX_WRITE_BYTES }, 0)) return;
  const { databaseBytes, growthBytes } = measureDatabase(await rankSnapshotSources(client), snapshot);
  if (!isTooCostlyToWatch({ revisions, bytes: growthBytes }, databaseBytes)) return;
  const bytes = Math.max(0, growthBytes - (await measureReceivedBytes()) * MAX_PAGE_OVERHEAD_FACTOR);
  if (isTooCostlyToWatch({ revisions, bytes }, databaseBytes)) throw tooFarBehindError(revisions);
}

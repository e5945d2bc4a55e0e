import { forEachConcurrently } from '@etcd-kloset/timing';
import { ignoreObjectError } from '../errors.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { readSegmentHeadersByHour } from './segment-headers.ts';
import { withSummaryCache } from '../snapshots/summary-cache.ts';

const READS_AT_ONCE = 16;

/**
 * No real etcd reaches this revision. Higher revisions are ignored, so that one bad record cannot overflow the revision
 * of every restore.
 */
const HIGHEST_PLAUSIBLE = 2 ** 52;

interface HighestRevisionOptions {
  /** Ignores the snapshots and segments of the etcd cluster with this id (hexadecimal). */
  readonly exceptEtcdCluster?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns the highest revision that the store has seen for a cluster, in any timeline: in all snapshots, including forgotten ones, and
 * in the change log. Clients may have seen this revision, so a restore must start above it. Corrupt objects are skipped.
 *
 * @returns 0 for a cluster without backups
 * @throws StorageError; the signal's reason
 */
export async function findHighestRevision(
  cluster: Cluster,
  { exceptEtcdCluster, signal }: HighestRevisionOptions = {},
): Promise<number> {
  let highestRevision = 0;
  const updateHighestRevision = (revision: number, etcdCluster: string | undefined): void => {
    const isExcludedEtcdCluster = exceptEtcdCluster !== undefined && etcdCluster === exceptEtcdCluster;
    if (!isExcludedEtcdCluster && revision <= HIGHEST_PLAUSIBLE)
      highestRevision = Math.max(highestRevision, revision);
  };
  const listing = await listClusterObjects(cluster, signal);
  await withSummaryCache(cluster, listing, (readSummary) =>
    forEachConcurrently(listing.snapshots, { atOnce: READS_AT_ONCE }, async (id) => {
      signal?.throwIfAborted();
      const summaryResult = await ignoreObjectError(readSummary(id), signal);
      if (summaryResult !== undefined)
        updateHighestRevision(summaryResult.summary.revision, summaryResult.summary.etcd.clusterId);
    }),
  );
  for await (const headers of readSegmentHeadersByHour(cluster, new Date(1), signal))
    for (const { to, etcdCluster } of headers) updateHighestRevision(to, etcdCluster);
  return highestRevision;
}

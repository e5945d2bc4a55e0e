/* Reads the snapshots of a cluster together with the decisions about them. */
import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { classifyRetiredKeyWrite } from '../keys/late-writes-with-retired-keys.ts';
import {
  type ReadDecisionsOptions,
  readSnapshotDecisions,
  type SnapshotDecisions,
} from '../markers/snapshot-decisions.ts';
import { readIncompleteIds } from './snapshots.ts';
import { type ReadSummary } from './summary-cache.ts';

const READ_CONCURRENCY = 16;

export interface SnapshotHistory {
  /** The readable summaries by id. Without `isForRemoval`, it omits the forgotten ones, because Object Lock keeps hundreds. */
  readonly summaries: ReadonlyMap<string, SnapshotSummary>;
  readonly decisions: SnapshotDecisions;
  /** Ids of snapshots that were written with retired keys. */
  readonly retiredKeyIds: ReadonlySet<string>;
  /** Ids of records that cannot be read. */
  readonly unreadable: readonly string[];
  readonly incomplete: ReadonlySet<string>;
}

/** @throws StorageError */
export async function readSnapshotHistory(
  cluster: Cluster,
  listing: Pick<ClusterListing, 'snapshots' | 'arrivals' | 'markers'>,
  read: ReadSummary,
  options?: ReadDecisionsOptions,
): Promise<SnapshotHistory> {
  const decisions = await readSnapshotDecisions(cluster, listing, options);
  const incomplete = await readIncompleteIds(cluster, listing.markers);
  const retiredKeyIds = new Set<string>();
  const ids = listing.snapshots.filter(
    (id) => options?.isForRemoval === true || !decisions.forgottenIds.has(id),
  );
  const results = await mapConcurrently(ids, READ_CONCURRENCY, async (id) => {
    try {
      const { summary, epoch } = await read(id);
      if (classifyRetiredKeyWrite(cluster.ring, epoch, id, listing.arrivals.get(id)) === 'after')
        retiredKeyIds.add(id);
      return [[id, summary] as const];
    } catch (error) {
      if (!isObjectError(error)) throw error;
      return [];
    }
  });
  const summaries = new Map(results.flat());
  return {
    summaries,
    decisions,
    retiredKeyIds,
    unreadable: ids.filter((id) => !summaries.has(id)),
    incomplete,
  };
}

/* Prune only carries out deletions safely. Its caller decides what must stay. */
import { type NeededChangeLog } from '../change-log/needed-change-log.ts';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { type KlosetStoreError } from '../errors.ts';
import { type SnapshotHistory } from '../snapshots/snapshot-history.ts';

export interface PruneDecision {
  /** The snapshots that must stay even if they are forgotten, with the reasons. */
  readonly snapshots: ReadonlyMap<string, readonly string[]>;
  readonly changeLog: NeededChangeLog;
  /** The result of `listObsoleteConfigNames`. */
  readonly expiredConfigNames?: readonly string[];
  /** The policy's lock period. Prune does not wait for a lock that is far longer. */
  readonly lockDays?: number | undefined;
  /** Why the prune counts as incomplete, although it continues. */
  readonly failures?: readonly KlosetStoreError[];
  readonly warnings?: readonly string[];
}

export type DecidePrune = (
  cluster: Cluster,
  contents: {
    readonly listing: ClusterListing;
    readonly history: SnapshotHistory;
    readonly hasChangeLog: boolean;
    /** It may upload a whole chunk, so call it only if the answer matters. It is false in a dry run. */
    readonly isStoreFull: () => Promise<boolean>;
  },
  now: Date,
) => Promise<PruneDecision>;

/* Prune only carries out deletions safely. Its caller decides what must stay. */
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { type KlosetStoreError } from '../errors.ts';
import { type SnapshotHistory } from '../snapshots/snapshot-history.ts';

/** An object of the change log expires if its time is not needed and it has not arrived recently, or if it has no base snapshot. */
export interface NeededChangeLog {
  /** The earliest time in the id of a needed object. */
  readonly sinceMs: number;
  /** The later periods that are not needed, because they lie between a hold and the recovery window. Both ends are needed. */
  readonly gaps?: readonly { readonly afterMs: number; readonly beforeMs: number }[];
  /** Objects that arrived in this store since then stay, so that a late copy gets a whole recovery window. */
  readonly arrivedSinceMs: number;
  /** Objects that arrived before this time have no base snapshot. */
  readonly orphanedBeforeMs: number;
}

/** @param timeMs the time in the id of a change-log object */
export function isChangeLogNeededAt(
  { sinceMs, gaps = [] }: Pick<NeededChangeLog, 'sinceMs' | 'gaps'>,
  timeMs: number,
): boolean {
  return timeMs >= sinceMs && !gaps.some(({ afterMs, beforeMs }) => afterMs < timeMs && timeMs < beforeMs);
}

export interface PruneDecision {
  /** The snapshots that must stay even if they are forgotten, with the reasons. */
  readonly snapshots: ReadonlyMap<string, readonly string[]>;
  readonly changeLog: NeededChangeLog;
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
  },
  now: Date,
) => Promise<PruneDecision>;

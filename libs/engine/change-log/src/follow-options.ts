import { type EtcdConnection } from '@etcd-kloset/etcd';
import { type Cluster, type SnapshotSummary, type SegmentActivity } from '@etcd-kloset/kloset';
import { type Observer } from '@etcd-kloset/snapshot-io';
import { type ChangeLogGap } from './compare-segments.ts';
import { type SharedMemoryBudget } from './memory-budget.ts';
import { type StoredUntil } from './stored-until-tracker.ts';

/** How long the follower waits before it retries an unavailable cluster or store. */
export const RETRY_MS = 5_000;

interface ExtraBaseOptions {
  /** Takes a snapshot with the labels `EXTRA_BASE_LABELS`. After a failure, the follower warns and tries again later. */
  readonly takeSnapshot: (signal: AbortSignal) => Promise<unknown>;
  /** Limits how many clusters take an extra base snapshot at once. Default: no limit. */
  readonly limitConcurrency?: FollowOptions['limitConcurrency'];
  /** The shortest time between two attempts. Default: ten minutes. */
  readonly minIntervalMs?: number | undefined;
  /** See `computeMaxReplayCost`. */
  readonly minReplayLimitBytes?: number | undefined;
}

export interface FollowOptions extends Pick<Observer, 'note' | 'warn'> {
  /** Opens the cluster's part of the store while `work` runs. It is called again after a failure, because a disk may have been remounted. */
  readonly withStoredCluster: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** A function is called for each connection attempt, so that changed credentials are picked up. */
  readonly connection: EtcdConnection | (() => Promise<EtcdConnection>);
  /**
   * Takes a full snapshot. It is called when the store has no usable base snapshot.
   *
   * @param revision that the snapshot must reach
   */
  readonly takeFullSnapshot: (revision: number) => Promise<Pick<SnapshotSummary, 'revision' | 'etcd'>>;
  /** Takes further snapshots when the change log grows or the users change. Default: only `takeFullSnapshot`, when the users change. */
  readonly extraBases?: ExtraBaseOptions | undefined;
  /** How often buffered changes are stored. */
  readonly everyMs: number;
  /** When the first changes are stored, if that is sooner than `everyMs`. */
  readonly firstIntervalMs?: number | undefined;
  /** The longest pause between the empty segments of an idle cluster. Default: five minutes. */
  readonly maxHeartbeatMs?: number | undefined;
  /** How often the members are asked for a HashKV if no compaction provides one. Default: one hour. */
  readonly hashIntervalMs?: number | undefined;
  /**
   * How often a new connection tests whether the endpoints still lead to the watched etcd. Infinity turns the test off. Default:
   * 20 seconds.
   */
  readonly endpointCheckIntervalMs?: number | undefined;
  /** Stops the follower. It stores its buffered changes first. */
  readonly signal: AbortSignal;
  /** Reports up to when the store has every write. On an idle cluster it is called about every ten seconds. */
  readonly onStored?: ((until: StoredUntil) => void) | undefined;
  /** Called for each segment that was stored. */
  readonly onPut?:
    ((cluster: Cluster, id: string, activity?: readonly SegmentActivity[]) => void) | undefined;
  /**
   * Called when the follower has missed writes, which leaves a gap in the change log. The follower continues from a snapshot that is
   * newer than the gap. If the store has no such snapshot, the follower takes one.
   */
  readonly onGap?: ((gap: ChangeLogGap) => void) | undefined;
  /** Called with each error of etcd or of the store after which the follower tries again. */
  readonly onRetry?: ((error: unknown) => void) | undefined;
  /**
   * The memory budget for buffered changes, shared by all clusters that this process follows. Default: 64 MiB for this
   * cluster alone.
   */
  readonly memoryBudget?: SharedMemoryBudget | undefined;
  /** Limits how many clusters search for their resume point at once, which needs much memory. Default: no limit. */
  readonly limitConcurrency?: (<T>(work: () => Promise<T>) => Promise<T>) | undefined;
}

export async function loadConnection({
  connection,
}: Pick<FollowOptions, 'connection'>): Promise<EtcdConnection> {
  return typeof connection === 'function' ? connection() : connection;
}

import { toMassDeletionReport, MASS_DELETION_OPEN_MS } from '@etcd-kloset/catalog';
import { emitOnce, recordMassDeletion } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  hasNamespaceDeletion,
  isRoutinelyDeletedKind,
  MASS_DELETION_LOOKBACK_MS,
  readMassDeletions,
  type SegmentActivity,
} from '@etcd-kloset/kloset';
import { type Boot, type RegisteredCluster } from '@etcd-kloset/platform';

const MAX_EARLIER = 20;

/** Reports the mass deletions of one cluster. It never throws, so that a failed check cannot stop continuous backup. */
export class MassDeletionAlerts {
  readonly #boot: Pick<Boot, 'log' | 'redis' | 'stores'>;
  readonly #cluster: Pick<RegisteredCluster, 'name' | 'store'>;
  readonly #inStore: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** The recent non-routine deletions. They decide whether it is worth reading the change log. */
  #recentActivity: readonly SegmentActivity[] = [];
  /** Checks run one at a time, and at most one waits. */
  #runningCheck: Promise<void> = Promise.resolve();
  #isQueued = false;
  /** The next check covers the deletions since this time. It stays set until a check has succeeded. */
  #uncheckedSinceMs = Infinity;

  constructor(
    boot: Pick<Boot, 'log' | 'redis' | 'stores'>,
    cluster: Pick<RegisteredCluster, 'name' | 'store'>,
    inStore: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>,
  ) {
    this.#boot = boot;
    this.#cluster = cluster;
    this.#inStore = inStore;
  }

  /** Call this after a segment was stored. */
  checkSegmentForMassDeletion(activity: readonly SegmentActivity[] = []): void {
    const nonRoutineDeletionActivity = activity.filter(
      ({ kind, deleted: deletedKeyCount }) => deletedKeyCount > 0 && !isRoutinelyDeletedKind(kind),
    );
    const lookbackStartEpochMinute = (Date.now() - MASS_DELETION_LOOKBACK_MS) / 60_000;
    this.#recentActivity = [
      ...this.#recentActivity.filter(({ minute }) => minute >= lookbackStartEpochMinute),
      ...nonRoutineDeletionActivity,
    ];
    const recentDeletedKeyCount = this.#recentActivity.reduce(
      (sum, { deleted: deletedKeyCount }) => sum + deletedKeyCount,
      0,
    );
    // Look back further when a namespace is removed. If it has been terminating for hours, its removal is not a new
    // mass deletion.
    if (activity.some(hasNamespaceDeletion)) this.#extendNextCheckBackTo(Date.now() - MASS_DELETION_OPEN_MS);
    // After an outage of the store, the follower stores deletions that are older than the usual lookback period.
    if (nonRoutineDeletionActivity.length > 0 && recentDeletedKeyCount >= this.#policy.minKeys)
      this.#extendNextCheckBackTo(this.#recentActivity[0]!.minute * 60_000);
    if (this.#uncheckedSinceMs < Infinity) void this.detectAndEmit();
  }

  /** Checks the recent change log. At start-up, this finds a deletion that the previous follower stored but did not report. */
  detectAndEmit(): Promise<void> {
    if (this.#isQueued) return this.#runningCheck;
    this.#isQueued = true;
    this.#runningCheck = this.#runningCheck.then(async () => {
      this.#isQueued = false;
      const sinceMs = Math.min(this.#uncheckedSinceMs, Date.now() - MASS_DELETION_LOOKBACK_MS);
      this.#uncheckedSinceMs = Infinity;
      try {
        await this.#emitNewMassDeletions(new Date(sinceMs));
      } catch (error) {
        this.#extendNextCheckBackTo(sinceMs);
        this.#boot.log.warn('The check for mass deletions failed. It is repeated with the next segment.', {
          cluster: this.#cluster.name,
          error,
        });
      }
    });
    return this.#runningCheck;
  }

  #extendNextCheckBackTo(sinceMs: number): void {
    this.#uncheckedSinceMs = Math.min(this.#uncheckedSinceMs, sinceMs);
  }

  get #policy() {
    return this.#boot.stores.config(this.#cluster.store).massDeletion;
  }

  async #emitNewMassDeletions(since: Date): Promise<void> {
    const { redis, log } = this.#boot;
    const { name: cluster, store } = this.#cluster;
    const massDeletions = await this.#inStore((storedCluster) =>
      readMassDeletions(storedCluster, this.#policy, since),
    );
    const deletionReports = massDeletions.map((each) => toMassDeletionReport(cluster, each, this.#policy));
    if (deletionReports.length === 0) return;
    // The record in Redis is updated while a deletion is still in progress. The event is emitted only once.
    const earlierDeletions = deletionReports.slice(-1 - MAX_EARLIER, -1);
    await recordMassDeletion(redis, store, {
      ...deletionReports.at(-1)!,
      cluster,
      earlier: earlierDeletions,
    });
    for (const deletion of deletionReports) {
      const data = { ...deletion, cluster, store };
      const emittedEvent = await emitOnce(redis, 'cluster.mass-deletion', data);
      if (emittedEvent !== undefined) log.warn('An unusual number of keys was deleted.', data);
    }
  }
}

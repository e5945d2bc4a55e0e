import { describeMassDeletion } from '@etcd-kloset/catalog';
import { emitOnce, recordMassDeletion } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  isRoutinelyDeletedKind,
  MASS_DELETION_LOOKBACK_MS,
  readMassDeletions,
  type SegmentActivity,
} from '@etcd-kloset/kloset';
import { type Boot, type RegisteredCluster } from '@etcd-kloset/platform';

/** Reports the mass deletions of one cluster. It never throws, so that a failed check cannot stop continuous backup. */
export class MassDeletionAlerts {
  readonly #boot: Pick<Boot, 'log' | 'redis' | 'stores'>;
  readonly #cluster: Pick<RegisteredCluster, 'name' | 'store'>;
  readonly #inStore: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** The recent non-routine deletions. They decide whether it is worth reading the change log. */
  #recent: readonly SegmentActivity[] = [];
  /** Checks run one at a time, and at most one waits. */
  #running: Promise<void> = Promise.resolve();
  #isQueued = false;
  #hasFailed = false;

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
  onSegment(activity: readonly SegmentActivity[] = []): void {
    const deletions = activity.filter(({ kind, deleted }) => deleted > 0 && !isRoutinelyDeletedKind(kind));
    const oldest = (Date.now() - MASS_DELETION_LOOKBACK_MS) / 60_000;
    this.#recent = [...this.#recent.filter(({ minute }) => minute >= oldest), ...deletions];
    const total = this.#recent.reduce((sum, { deleted }) => sum + deleted, 0);
    if (this.#hasFailed || (deletions.length > 0 && total >= this.#policy.minKeys)) void this.check();
  }

  /** Checks the recent change log. At start-up, this finds a deletion that the previous follower stored but did not report. */
  check(): Promise<void> {
    if (this.#isQueued) return this.#running;
    this.#isQueued = true;
    this.#running = this.#running.then(async () => {
      this.#isQueued = false;
      try {
        await this.#emitNewMassDeletions();
        this.#hasFailed = false;
      } catch (error) {
        this.#hasFailed = true;
        this.#boot.log.warn('The check for mass deletions failed. It is repeated with the next segment.', {
          cluster: this.#cluster.name,
          error,
        });
      }
    });
    return this.#running;
  }

  get #policy() {
    return this.#boot.stores.config(this.#cluster.store).massDeletion;
  }

  async #emitNewMassDeletions(): Promise<void> {
    const { redis, log } = this.#boot;
    const { name: cluster, store } = this.#cluster;
    // After an outage of the store, the follower stores deletions that are older than the usual period.
    const oldestMs = Math.min(
      Date.now() - MASS_DELETION_LOOKBACK_MS,
      (this.#recent[0]?.minute ?? Infinity) * 60_000,
    );
    for (const found of await this.#inStore((opened) =>
      readMassDeletions(opened, this.#policy, new Date(oldestMs)),
    )) {
      const deletion = { cluster, ...describeMassDeletion(cluster, found, this.#policy) };
      // The record follows a deletion that is still going on. The event is emitted only once.
      await recordMassDeletion(redis, store, deletion);
      const emitted = await emitOnce(redis, 'cluster.mass-deletion', { ...deletion, store });
      if (emitted !== undefined) log.warn('An unusual number of keys was deleted.', { ...deletion, store });
    }
  }
}

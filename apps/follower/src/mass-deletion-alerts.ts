import { toMassDeletionReport } from '@etcd-kloset/catalog';
import { MASS_DELETION_OPEN_MS } from '@etcd-kloset/health';
import { emitOnce, readRecordedMassDeletion, recordMassDeletion } from '@etcd-kloset/jobs/internal';
import {
  areNested,
  type Cluster,
  findMassDeletionsInActivity,
  type MassDeletion,
  MASS_DELETION_HISTORY_MS,
  hasNamespaceDeletion,
  MASS_DELETION_LOOKBACK_MS,
  readMassDeletions,
  type SegmentActivity,
} from '@etcd-kloset/kloset';
import { type Boot, type RegisteredCluster } from '@etcd-kloset/platform';

const MAX_EARLIER = 20;

/** Whether keys were created where a deletion removed some. */
function mayRestore(
  activity: readonly SegmentActivity[],
  { kinds, namespaces = [], prefixes = [] }: MassDeletion,
): boolean {
  return activity.some(({ kind, groups = [] }) =>
    groups.some(
      ({ name, created }) =>
        created !== '' &&
        (kind === ''
          ? prefixes.some((prefix) => areNested(prefix, name))
          : namespaces.includes(name) || (name === '' && kind in kinds)),
    ),
  );
}

/** Reports the mass deletions of one cluster. It never throws, so that a failed check cannot stop continuous backup. */
export class MassDeletionAlerts {
  readonly #boot: Pick<Boot, 'log' | 'redis' | 'stores'>;
  readonly #cluster: Pick<RegisteredCluster, 'name' | 'store'>;
  readonly #inStore: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** The recent creations and deletions. They decide whether it is worth reading the change log. */
  #recentActivity: readonly SegmentActivity[] = [];
  /** The reported deletions whose keys have not been restored. */
  #openDeletions: readonly MassDeletion[] = [];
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
    const firstRecentMinute = (Date.now() - MASS_DELETION_HISTORY_MS) / 60_000;
    this.#recentActivity = [
      ...this.#recentActivity.filter(({ minute }) => minute >= firstRecentMinute),
      ...activity.filter(({ deleted, groups }) => deleted > 0 || groups !== undefined),
    ];
    // Look back further when a namespace is removed. If it has been terminating for hours, its removal is not a new
    // mass deletion.
    if (activity.some(hasNamespaceDeletion)) this.#extendNextCheckBackTo(Date.now() - MASS_DELETION_OPEN_MS);
    // After an outage of the store, the follower stores deletions that are older than the usual lookback period.
    const deletionEntry = activity.find(({ deleted }) => deleted > 0);
    if (deletionEntry !== undefined && this.#mayBeMassDeletion(deletionEntry.minute))
      this.#extendNextCheckBackTo(deletionEntry.minute * 60_000);
    // A check that is still running may find a deletion that this segment has already undone.
    void this.#runningCheck.then(() => {
      if (this.#openDeletions.some((deletion) => mayRestore(activity, deletion))) void this.detectAndEmit();
    });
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

  #mayBeMassDeletion(minute: number): boolean {
    return findMassDeletionsInActivity(this.#recentActivity, [], { ...this.#policy, minPercent: 0 }).some(
      ({ until }) => +until > minute * 60_000,
    );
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
    // The recorded deletions are judged again for as long as they can be open, so that their restore is noticed.
    const recorded = await readRecordedMassDeletion(redis, store, cluster);
    const recordedTimes = (recorded === undefined ? [] : [...(recorded.earlier ?? []), recorded])
      .map((deletion) => Date.parse(deletion.since))
      .filter((time) => Date.now() - time <= MASS_DELETION_OPEN_MS);
    const massDeletions = await this.#inStore((storedCluster) =>
      readMassDeletions(storedCluster, this.#policy, new Date(Math.min(+since, ...recordedTimes))),
    );
    this.#openDeletions = massDeletions.filter(({ isRestored }) => isRestored !== true);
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

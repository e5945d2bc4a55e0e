import { randomUUID } from 'node:crypto';
import { totalmem } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { SharedMemoryBudget } from '@etcd-kloset/change-log';
import {
  deleteFollowerPosition,
  leaveFollowers,
  toRedisError,
  shareClusters,
} from '@etcd-kloset/jobs/internal';
import {
  type Background,
  type Boot,
  startBackgroundLoop,
  type RegisteredCluster,
  BOOT,
  type Rounds,
  getActiveFollowSeconds,
} from '@etcd-kloset/platform';
import { createLimiter, unlessAborted } from '@etcd-kloset/timing';
import {
  type BeforeApplicationShutdown,
  Inject,
  Injectable,
  type OnApplicationBootstrap,
} from '@nestjs/common';
import { startContinuousBackup, type SharedLimits } from './continuous-backup.ts';

/** Injection token for the time between two rebalancing rounds, in milliseconds. */
export const REBALANCE_INTERVAL = Symbol('REBALANCE_INTERVAL');

/** Other replicas take over the clusters of a replica that misses this many rounds. */
const ROUNDS_UNTIL_EXPIRY = 3;
/** The share of the process's memory for changes that are not stored yet. */
const SHARE_OF_MEMORY = 0.25;
/**
 * Limits how many clusters of a store look up their resume position at once, which loads the tables of their
 * latest snapshot.
 */
const RESUME_LOOKUPS_AT_ONCE = 4;
/** Limits concurrent base backups, because each wait for a backup's result reads the whole event stream. */
const BACKUPS_AT_ONCE = 8;
/** Extra base snapshots are not urgent, so they must not fill the queue that scheduled backups wait in. */
const EXTRA_BASES_AT_ONCE = 2;

interface RunningCluster {
  readonly cluster: RegisteredCluster;
  /** The key epoch in which the services wrote when the cluster was started. */
  readonly epoch: number | undefined;
  readonly following: Background;
}

/**
 * Runs continuous backup for this replica's share of the clusters. Replicas divide the clusters through Redis, and each keeps
 * its share while Redis is unavailable. The follower takes no jobs, so it has no queue.
 */
@Injectable()
export class FollowerService implements OnApplicationBootstrap, BeforeApplicationShutdown {
  readonly #boot: Boot;
  readonly #intervalMs: number;
  readonly #id = randomUUID();
  readonly #sharedLimits: SharedLimits;
  readonly #runningClusters = new Map<string, RunningCluster>();
  /** Clusters that are still storing their buffered changes after being stopped. */
  readonly #stopPromiseByCluster = new Map<string, Promise<void>>();
  #rebalanceLoop: Rounds | undefined;
  #wasRedisUnavailable = false;
  #closed: Promise<void> | undefined;

  constructor(@Inject(BOOT) boot: Boot, @Inject(REBALANCE_INTERVAL) intervalMs: number) {
    this.#boot = boot;
    this.#intervalMs = intervalMs;
    this.#sharedLimits = {
      memoryBudget: new SharedMemoryBudget(SHARE_OF_MEMORY * getMemoryLimit()),
      backupLimiter: createLimiter(BACKUPS_AT_ONCE),
      extraBaseLimiter: createLimiter(EXTRA_BASES_AT_ONCE),
      resumeLimiters: Object.fromEntries(
        boot.stores.names.map((name) => [name, createLimiter(RESUME_LOOKUPS_AT_ONCE)]),
      ),
    };
  }

  onApplicationBootstrap(): void {
    const { log, shutdownController } = this.#boot;
    if (shutdownController.asked.aborted) return;
    this.#rebalanceLoop = startBackgroundLoop(
      { name: 'followed clusters', log, everyMs: this.#intervalMs },
      (signal) => this.#rebalance(signal),
    );
    shutdownController.asked.addEventListener('abort', () => void this.beforeApplicationShutdown());
  }

  beforeApplicationShutdown(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  /**
   * Starts the clusters that were assigned to this replica, and stops those that were reassigned or redefined, or must
   * change to another key. A running continuous backup keeps the key with which it has opened its store.
   */
  async #rebalance(signal: AbortSignal): Promise<void> {
    const { registry, stores } = this.#boot;
    const allClusters = await unlessAborted(registry.list(), signal);
    const continuousBackupClusters = allClusters.filter(
      (cluster) => getActiveFollowSeconds(cluster) !== undefined && stores.hasKeyFor(cluster.store, 'backup'),
    );
    const enabledByName = new Map(continuousBackupClusters.map((cluster) => [cluster.name, cluster]));
    const assignedClusterNames = await this.#claimClusterShare([...enabledByName.keys()]);
    const epochByStore = await this.#readWritingEpochs();
    for (const [name, { cluster, epoch }] of this.#runningClusters) {
      const hasOtherKey = (epochByStore.get(cluster.store) ?? epoch) !== epoch;
      if (
        hasOtherKey ||
        !assignedClusterNames.includes(name) ||
        !isDeepStrictEqual(cluster, enabledByName.get(name))
      )
        this.#stopContinuousBackup(name, enabledByName.get(name)?.store);
    }
    for (const name of assignedClusterNames) {
      if (this.#runningClusters.has(name) || this.#stopPromiseByCluster.has(name)) continue;
      const cluster = enabledByName.get(name)!;
      this.#runningClusters.set(name, {
        cluster,
        epoch: epochByStore.get(cluster.store),
        following: startContinuousBackup(this.#boot, cluster, this.#sharedLimits),
      });
    }
  }

  /** A store whose key cannot be read is left out. Its continuous backups report that. */
  async #readWritingEpochs(): Promise<Map<string, number>> {
    const { stores } = this.#boot;
    const epochByStore = new Map<string, number>();
    for (const name of stores.names) {
      const epoch = await stores.readWritingEpoch(name).catch(() => undefined);
      if (epoch !== undefined) epochByStore.set(name, epoch);
    }
    return epochByStore;
  }

  /** Stops a cluster in the background, because storing its buffered changes can take long. */
  #stopContinuousBackup(name: string, currentStore: string | undefined): void {
    const { fastRedis: failFastRedis, log } = this.#boot;
    const { cluster, following: continuousBackup } = this.#runningClusters.get(name)!;
    this.#runningClusters.delete(name);
    const stopPromise = continuousBackup
      .stop()
      .then(async () => {
        if (currentStore !== cluster.store) await deleteFollowerPosition(failFastRedis, cluster.store, name);
      })
      .catch((error: unknown) =>
        log.debug('Could not delete the recorded position of a continuous backup.', { error }),
      )
      .finally(() => {
        this.#stopPromiseByCluster.delete(name);
        this.#rebalanceLoop?.wake();
      });
    this.#stopPromiseByCluster.set(name, stopPromise);
  }

  async #claimClusterShare(clusters: readonly string[]): Promise<readonly string[]> {
    const runningNames = [...this.#runningClusters.keys()];
    try {
      const assignedClusterNames = await shareClusters(this.#boot.fastRedis, {
        follower: this.#id,
        clusters,
        held: runningNames,
        takesMore: !this.#wasRedisUnavailable,
        expiryMs: ROUNDS_UNTIL_EXPIRY * this.#intervalMs,
      });
      this.#wasRedisUnavailable = false;
      return assignedClusterNames;
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
      // Remember the Redis outage. Other replicas may reconnect later than this one, and their clusters must not be
      // treated as unclaimed in the meantime.
      this.#wasRedisUnavailable = true;
      return runningNames.filter((name) => clusters.includes(name));
    }
  }

  async #close(): Promise<void> {
    if (this.#rebalanceLoop === undefined) return;
    await this.#rebalanceLoop.stop();
    for (const [name, { cluster }] of this.#runningClusters) this.#stopContinuousBackup(name, cluster.store);
    await Promise.all(this.#stopPromiseByCluster.values());
    await leaveFollowers(this.#boot.fastRedis, this.#id).catch((error: unknown) => {
      this.#boot.log.debug(
        'Could not release the clusters. Other replicas take over when the claim expires.',
        { error },
      );
    });
  }
}

/** The memory limit of the container, or else the machine's memory. */
function getMemoryLimit(): number {
  const limit = process.constrainedMemory();
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem();
}

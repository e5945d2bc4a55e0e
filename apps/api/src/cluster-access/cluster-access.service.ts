import { JobsError, toRedisError } from '@etcd-kloset/jobs/internal';
import {
  maySeeCluster,
  PlatformError,
  type Principal,
  type RegisteredCluster,
  BOOT,
  type Boot,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { UNKNOWN_CLUSTER_ADVICE } from '../contract/problems.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { redisUnavailableError, RedisMonitor, withRedisTimeout } from '../redis/redis-monitor.ts';
import { noteUsedBackup } from '../request-access.ts';

type Inventory = Pick<InventoryService, 'isRetired' | 'listDiscovered'>;

/** The first list verifies every signature, which takes seconds in a large fleet and must not be blamed on Redis. */
const FIRST_LIST_TIMEOUT_MS = 20_000;

/** Limits how many label sets of removed clusters are kept. */
const MAX_FORMER_LABEL_SETS = 10_000;

/**
 * Looks up clusters and decides which of them a caller may see. While Redis is unavailable, reads use the
 * last known list.
 */
@Injectable()
export class ClusterAccessService {
  #knownClusters = new Map<string, RegisteredCluster>();
  #definedClusters = new Map<string, RegisteredCluster>();
  #retiredClusters: readonly RegisteredCluster[] = [];
  #hasLoadedClusters = false;
  #listedAtMs = -Infinity;
  readonly #labelsByCluster = new Map<string, Readonly<Record<string, string>>>();
  readonly #boot: Pick<Boot, 'registry'>;
  readonly #redisMonitor: RedisMonitor;
  readonly #inventory: Inventory;

  constructor(
    @Inject(BOOT) boot: Pick<Boot, 'registry'>,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
    @Inject(InventoryService) inventory: Inventory,
  ) {
    this.#inventory = inventory;
    this.#boot = boot;
    this.#redisMonitor = redisMonitor;
  }

  /** All clusters that are not retired, with or without a definition, sorted by name. */
  async listAll(): Promise<readonly RegisteredCluster[]> {
    const timeoutMs = this.#hasLoadedClusters ? undefined : FIRST_LIST_TIMEOUT_MS;
    try {
      this.#definedClusters = indexByName(
        await this.#redisMonitor.runIfAvailable(() =>
          withRedisTimeout(this.#boot.registry.list(), timeoutMs),
        ),
      );
    } catch (error) {
      if (toRedisError(error) === undefined || !this.#hasLoadedClusters) throw error;
    }
    const discovered = this.#inventory.listDiscovered((name) => !this.#definedClusters.has(name));
    this.#cacheClusters(
      [...this.#definedClusters.values(), ...discovered].sort((a, b) => (a.name < b.name ? -1 : 1)),
    );
    return this.listLastKnown();
  }

  /** Updates the last known list, unless that is younger than `maxAgeMs`. */
  async refreshList(maxAgeMs: number): Promise<void> {
    if (performance.now() - this.#listedAtMs >= maxAgeMs) await this.listAll();
  }

  /** The store that a cluster was last known to be backed up to. */
  readonly findOwnStore = (cluster: string): string | undefined => this.getLastKnown(cluster)?.store;

  /** The retired clusters as of the last call of `listAll`, sorted by name. */
  listRetired(): readonly RegisteredCluster[] {
    return this.#retiredClusters;
  }

  /** The clusters that the caller may see, sorted by name. */
  async listVisible(principal: Principal): Promise<readonly RegisteredCluster[]> {
    return (await this.listAll()).filter((cluster) => maySeeCluster(principal, cluster.labels));
  }

  /**
   * A cluster that the caller may see, read from the registry. Use it before changing something.
   *
   * @throws PlatformError `cluster.unknown`; JobsError `redis.unreachable`
   */
  async requireCluster(principal: Principal, name: string): Promise<RegisteredCluster> {
    return requireVisibleCluster(principal, name, await this.find(name));
  }

  /**
   * Like `requireCluster`, but read from the store instead of the Redis cache. Use it before sending the cluster's
   * password or rewriting its definition.
   *
   * @throws what `requireCluster` throws; StorageError, KlosetStoreError
   */
  async requireClusterFromStore(principal: Principal, name: string): Promise<RegisteredCluster> {
    // Check access first, so that an unauthorized caller causes no store request.
    const cluster = await this.requireCluster(principal, name);
    if (cluster.origin === 'discovered') return cluster;
    return requireVisibleCluster(
      principal,
      name,
      await this.#redisMonitor.runIfAvailable(() => this.#boot.registry.getFromStore(name)),
    );
  }

  /**
   * Like `requireCluster`, but falls back to the last known definition while Redis is unavailable. For read-only
   * routes.
   */
  async requireClusterOrLastKnown(principal: Principal, name: string): Promise<RegisteredCluster> {
    try {
      return await this.requireCluster(principal, name);
    } catch (error) {
      if (!(error instanceof JobsError) || !this.#hasLoadedClusters) throw error;
      return requireVisibleCluster(principal, name, this.getLastKnown(name));
    }
  }

  /** The last known list, without any I/O. The clusters that `find` has learned of since come last. */
  listLastKnown(): readonly RegisteredCluster[] {
    return [...this.#knownClusters.values()];
  }

  /** A cluster of the last known list. */
  getLastKnown(name: string): RegisteredCluster | undefined {
    return this.#knownClusters.get(name);
  }

  /** Whether the caller may see data about this cluster. A removed cluster is judged by its last labels. */
  maySee(principal: Principal, cluster: string): boolean {
    if (principal.clusters === undefined) return true;
    const labels = this.getLabels(cluster);
    return labels !== undefined && maySeeCluster(principal, labels);
  }

  /** The labels by which `maySee` judges a cluster, if it knows them. */
  getLabels(cluster: string): Readonly<Record<string, string>> | undefined {
    return this.#boot.registry.getRemovedClusterLabels(cluster) ?? this.#labelsByCluster.get(cluster);
  }

  /**
   * Reloads the labels that `maySee` uses for a cluster. The event stream needs current labels, because it decides only
   * once whether a caller may see an event.
   *
   * @throws JobsError `redis.unreachable`
   */
  async refreshLabels(name: string): Promise<void> {
    // While Redis is unavailable the registry answers from memory, which cannot rule out a new cluster.
    if (
      (await this.find(name)) === undefined &&
      !this.#labelsByCluster.has(name) &&
      !this.#redisMonitor.isAvailable()
    )
      throw redisUnavailableError();
  }

  #cacheClusters(clusters: readonly RegisteredCluster[]): void {
    this.#knownClusters = indexByName(clusters.filter((each) => !this.#inventory.isRetired(each)));
    this.#retiredClusters = clusters.filter((each) => this.#inventory.isRetired(each));
    this.#hasLoadedClusters = true;
    this.#listedAtMs = performance.now();
    for (const cluster of clusters.filter(hasAssignedLabels)) {
      // Reinserting moves the entry to the end, so the least recently seen clusters are evicted first.
      this.#labelsByCluster.delete(cluster.name);
      this.#labelsByCluster.set(cluster.name, cluster.labels);
    }
    for (const name of this.#labelsByCluster.keys()) {
      if (this.#labelsByCluster.size <= clusters.length + MAX_FORMER_LABEL_SETS) break;
      this.#labelsByCluster.delete(name);
    }
  }

  /** Finds a cluster that is not retired, and remembers its labels in case it is removed soon afterwards. */
  async find(name: string): Promise<RegisteredCluster | undefined> {
    const defined = await this.#redisMonitor.runIfAvailable(() =>
      withRedisTimeout(this.#boot.registry.get(name)),
    );
    if (defined !== undefined) {
      this.#definedClusters.set(name, defined);
      this.#knownClusters.set(name, defined);
    }
    const cluster =
      defined ??
      this.#inventory
        .listDiscovered((each) => each === name)
        .find((each) => !this.#inventory.isRetired(each));
    if (cluster !== undefined && hasAssignedLabels(cluster)) this.#labelsByCluster.set(name, cluster.labels);
    return cluster;
  }
}

function indexByName(clusters: readonly RegisteredCluster[]): Map<string, RegisteredCluster> {
  return new Map(clusters.map((cluster) => [cluster.name, cluster]));
}

function hasAssignedLabels({ origin, labels }: RegisteredCluster): boolean {
  return origin !== 'discovered' || Object.keys(labels).length > 0;
}

function requireVisibleCluster(
  principal: Principal,
  name: string,
  cluster: RegisteredCluster | undefined,
): RegisteredCluster {
  if (cluster === undefined || !maySeeCluster(principal, cluster.labels)) throw noSuchClusterError(name);
  noteUsedBackup({ cluster: name, store: cluster.store });
  return cluster;
}

/** The same error is used for a missing and for a hidden cluster, so that callers cannot tell them apart. */
export function noSuchClusterError(name: string): PlatformError {
  return new PlatformError('cluster.unknown', `There is no cluster ${JSON.stringify(name)}.`, {
    advice: UNKNOWN_CLUSTER_ADVICE,
  });
}

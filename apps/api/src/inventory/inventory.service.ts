import { type Problem } from '@etcd-kloset/health';
import {
  BOOT,
  type Boot,
  PlatformError,
  type RegisteredCluster,
  DEFAULT_CLUSTER_FIELDS,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import {
  type ConfiguredCluster,
  openInstallationFolder,
  recordConfiguredClusters,
} from './configured-clusters.ts';
import { type ClusterPlace, ReadingsService } from '../store-index/readings.service.ts';

const WITHOUT_DEFINITION = { ...DEFAULT_CLUSTER_FIELDS, origin: 'discovered', version: 0 } as const;

/** Another installation has this many rounds to claim a cluster that is marked as dropped. */
const SETTLING_ROUNDS = 2.5;
const FIRST_ROUNDS = 10;
const MARK_EVERY_ROUNDS = 120;

/** Knows the clusters that have a folder in a store, whether or not they have a definition. */
@Injectable()
export class InventoryService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  readonly #droppedByStore = new Map<string, readonly ConfiguredCluster[]>();
  /** The clusters of the configuration file as they were last recorded in each store, as JSON, and for how many rounds. */
  readonly #recordedByStore = new Map<string, { json: string; rounds: number }>();
  /** Called when the clusters of a store have become known. */
  onKnown: ((store: string) => Promise<void>) | undefined;

  isKnown(store: string): boolean {
    return this.#droppedByStore.has(store);
  }

  listInStore(store: string): ClusterPlace[] {
    return (this.isKnown(store) ? this.storeIndex.listClusters(store) : undefined) ?? [];
  }

  /**
   * Keeps the clusters whose backups were reported as gone, so that a restart does not close that problem. A cluster that has
   * left the configuration file before its first backup has lost nothing.
   */
  async rememberLostClusters(store: string, problems: readonly Problem[]): Promise<void> {
    const knownNames = new Set(this.listInStore(store).map(({ name }) => name));
    for (const {
      code,
      clusters: [name],
      ...problem
    } of problems) {
      if (problem.store !== store || name === undefined || knownNames.has(name)) continue;
      const wasConfigured =
        Object.hasOwn(this.boot.config.clusters, name) || this.#findDropped({ name, store }) !== undefined;
      if (code === 'store.tampered' || (code === 'backup.missing' && !wasConfigured))
        await this.storeIndex.rememberCluster({ name, store });
    }
  }

  /** The clusters without a definition, including the retired ones. @param isSelected must reject every defined name */
  listDiscovered(isSelected: (name: string) => boolean): RegisteredCluster[] {
    const { registry, stores } = this.boot;
    const listSources = (target: string): string[] =>
      stores.names.filter((source) => stores.config(source).replicateTo.includes(target));
    const selected = stores.names
      .filter(
        (store) =>
          registry.hasLoadedDefinitions(store) && listSources(store).every((source) => this.isKnown(source)),
      )
      .flatMap((store) => this.listInStore(store))
      .filter(({ name }) => isSelected(name));
    if (selected.length === 0) return [];
    // A definition that cannot be used is reported as a problem of its own. A corrupt one may have held only the name.
    const unusableNames = new Set(
      registry.listProblems().flatMap(({ cluster, isCorrupt }) => (isCorrupt ? [] : cluster)),
    );
    const places = selected.filter(({ name }) => !unusableNames.has(name));
    const getNewestId = ({ name, store }: ClusterPlace): string =>
      findNewestClusterSnapshots(this.storeIndex.get(store), name).newest?.id ?? '';
    return Array.from(Map.groupBy(places, ({ name }) => name).values(), (candidates) => {
      // Of several stores, the cluster's own is not a replication target of another, and has the newest snapshot.
      const originals = candidates.filter(
        ({ store }) => !candidates.some((other) => listSources(store).includes(other.store)),
      );
      const home = (originals.length > 0 ? originals : candidates).reduce((a, b) =>
        getNewestId(b) > getNewestId(a) ? b : a,
      );
      const labels = registry.getRemovedClusterLabels(home.name) ?? this.#findDropped(home)?.labels ?? {};
      return { ...WITHOUT_DEFINITION, ...home, labels };
    });
  }

  /** Whether an administrator has retired the cluster. Its next backup ends that. */
  isRetired(cluster: RegisteredCluster): boolean {
    if (cluster.origin !== 'discovered') return false;
    const { reading } = this.readings.get(cluster);
    if (reading === undefined) return this.boot.registry.getRemovedClusterLabels(cluster.name) !== undefined;
    return reading.stored.retiredAt !== undefined;
  }

  /** When the cluster disappeared from the configuration file, unless it has been backed up or registered since. */
  findDropTime(cluster: RegisteredCluster): string | undefined {
    const droppedAt = cluster.origin === 'discovered' ? this.#findDropped(cluster)?.droppedAt : undefined;
    const stored = this.readings.get(cluster).reading?.stored;
    return stored !== undefined && (droppedAt ?? '') > (stored.newest?.time ?? '') ? droppedAt : undefined;
  }

  /** Returns the error for a backup request that nobody would answer, because the cluster has left the configuration file. */
  findBackupRefusal(cluster: RegisteredCluster): PlatformError | undefined {
    const hasOwnHosts = this.readings.get(cluster).reading?.stored.policy?.managedBy === 'setup';
    if (hasOwnHosts || this.findDropTime(cluster) === undefined) return undefined;
    return new PlatformError(
      'cluster.unknown',
      `The cluster ${JSON.stringify(cluster.name)} has disappeared from the configuration file, so the services cannot back it up.`,
      {
        advice:
          'Add the cluster to the configuration again, hand its name over to its join job, or retire it.',
      },
    );
  }

  #findDropped({ name, store }: ClusterPlace): ConfiguredCluster | undefined {
    return this.#droppedByStore.get(store)?.find((each) => each.name === name);
  }

  /** Records the clusters of the configuration file in a store, and learns which have left it. */
  async recordConfiguration(store: string): Promise<void> {
    const configured = Object.values(this.boot.config.clusters)
      .filter((each) => each.store === store)
      .map(({ name, labels }) => ({ name, labels: { ...labels } }));
    const wasKnown = this.isKnown(store);
    const json = JSON.stringify(configured);
    const recorded = this.#recordedByStore.get(store);
    const rounds = recorded?.json === json ? recorded.rounds : 0;
    if (rounds > 0 && configured.length === 0 && this.#droppedByStore.get(store)?.length === 0) return;
    const settledBefore = new Date(
      Date.now() - SETTLING_ROUNDS * this.boot.config.api.storeScan,
    ).toISOString();
    try {
      // During a rolling update, an old replica withdraws the marks, so they are set again later.
      await recordConfiguredClusters(
        await openInstallationFolder(this.boot, store),
        configured,
        rounds < FIRST_ROUNDS || rounds % MARK_EVERY_ROUNDS === 0,
        (others) =>
          this.#droppedByStore.set(
            store,
            others.map(({ droppedAt, ...cluster }) =>
              droppedAt !== undefined && droppedAt < settledBefore ? { ...cluster, droppedAt } : cluster,
            ),
          ),
      );
      this.#recordedByStore.set(store, { json, rounds: rounds + 1 });
    } catch (error) {
      // A store that rejects writes must still be monitored. The next round tries again.
      this.boot.log.warn('The clusters of the configuration file could not be recorded in the store.', {
        store,
        error,
      });
    }
    if (!this.isKnown(store)) this.#droppedByStore.set(store, []);
    if (!wasKnown) await this.onKnown?.(store);
  }
}

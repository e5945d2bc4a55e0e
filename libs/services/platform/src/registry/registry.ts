import { describeError } from '@etcd-kloset/errors';
import { mapWithYields, withTimeout } from '@etcd-kloset/timing';
import { isJobsError } from '@etcd-kloset/jobs/internal';
import { clusterByName, readClusterDefinition } from '@etcd-kloset/kloset';
import { type Labels } from '../auth/authorize.ts';
import { type Configuration } from '../config/configuration.ts';
import { findLookAlikeNames } from '../config/cluster-definition.ts';
import { type ClusterRequest } from '../config/definition-schema.ts';
import { type OpenedStore, type StorePool } from '../stores/store-pool.ts';
import * as refusals from './registry-errors.ts';
import { writeDefinitionChange } from './write-definition-change.ts';
import {
  type Author,
  type ClusterRegistry,
  type ClusterRegistryOptions,
  type ClusterSecrets,
  type Expected,
  type RegisteredCluster,
  type RegistryProblem,
} from './registry-types.ts';
import { type DefinitionKeys, NO_DEFINITION_KEYS } from './definition-signing-keys.ts';
import {
  type CachedEntry,
  toCacheField,
  createRegistryCache,
  type RegistryCache,
  type RegistryEntry,
} from './registry-cache.ts';
import { KnownDefinitions, OpenedDefinitions } from './verified-definitions.ts';
import { readUnverifiedDefinition, readSecretsPayload } from './definition-envelope.ts';
import { parseDefinition, parseDefinitionFromRequest } from './parse-definition.ts';
import { splitDefinitionAndEncryptSecrets } from './separate-and-encrypt-credentials.ts';
import { extractHostFiles, SecretsCipher } from './secrets-cipher.ts';
import { syncDefinitionsFromStore, readClusterEntry } from './sync-definitions.ts';

/** An unreadable store is retried after this time. */
const RETRY_MS = 10_000;

/** How long a lookup that tolerates incomplete results waits for stores. */
const TIMEOUT_MS = 1000;

/** The stores whose definitions are not completely in Redis. */
interface Missing {
  /** Stores whose definitions have never been cached in this Redis. */
  readonly uncachedStores: readonly string[];
  /**
   * Redis lacks versions that this process knows, because it lost recent writes or the store was restored.
   */
  readonly outdatedStores: readonly string[];
}

class Registry implements ClusterRegistry {
  readonly #config: Pick<Configuration, 'clusters'>;
  readonly #stores: StorePool;
  readonly #cache: RegistryCache;
  readonly #warn: (sentence: string) => void;
  readonly #now: () => Date;
  readonly #keys: DefinitionKeys;
  readonly #credentialsKeyFile: string | undefined;
  readonly #knownDefinitions: KnownDefinitions;
  readonly #openedDefinitions: OpenedDefinitions;
  /** Entries that could not be written to Redis yet. */
  readonly #entriesPendingForRedis = new Set<RegistryEntry>();
  readonly #pendingSyncs = new Map<string, Promise<void>>();
  readonly #loadedStores = new Set<string>();
  readonly #failedAt = new Map<string, number>();
  readonly #readProblems = new Map<string, readonly RegistryProblem[]>();

  constructor({
    config,
    redis,
    stores,
    onWarning,
    now = () => new Date(),
    definitionKeys = NO_DEFINITION_KEYS,
    credentialsKeyFile,
  }: ClusterRegistryOptions) {
    this.#config = config;
    this.#stores = stores;
    this.#cache = createRegistryCache(redis, (store, name) => this.#knownDefinitions.get(store, name));
    this.#warn = (sentence) => onWarning?.(sentence);
    this.#now = now;
    this.#keys = definitionKeys;
    this.#credentialsKeyFile = credentialsKeyFile;
    this.#knownDefinitions = new KnownDefinitions(stores.names, (target) =>
      Object.values(config.stores).flatMap(({ name, replicateTo }) =>
        replicateTo.includes(target) ? [name] : [],
      ),
    );
    this.#openedDefinitions = new OpenedDefinitions(stores, definitionKeys);
  }

  async get(name: string): Promise<RegisteredCluster | undefined> {
    const configuredCluster = this.#findClusterInConfigFile(name);
    if (configuredCluster !== undefined) return configuredCluster;
    const { uncachedStores: storesNotCachedInRedis, outdatedStores } = await this.#refreshFromRedis(
      () => this.#cache.find(name, this.#stores.names),
      (store) => [this.#knownDefinitions.get(store, name)].filter((entry) => entry !== undefined),
    );
    if (this.#knownDefinitions.findByName(name).length === 0)
      await this.#syncStoresForLookup([...storesNotCachedInRedis, ...outdatedStores]);
    else void this.#syncStores(this.#excludeRecentlyFailedStores(outdatedStores));
    const entriesWithName = this.#knownDefinitions.findByName(name);
    for (const entry of entriesWithName) {
      const cluster = await this.#openedDefinitions.verifyAndParse(entry);
      if (cluster !== undefined) return cluster;
    }
    // If signatures are required, read the definition from its store, because it may have been signed there since it was cached.
    return this.#keys.isRequired && entriesWithName.length > 0 ? this.#readFromKnownStores(name) : undefined;
  }

  async getFromStore(name: string): Promise<RegisteredCluster | undefined> {
    const configuredCluster = this.#findClusterInConfigFile(name);
    if (configuredCluster !== undefined) return configuredCluster;
    // This finds out which stores have the cluster.
    await this.get(name);
    return this.#readFromKnownStores(name);
  }

  async readSecrets(cluster: RegisteredCluster): Promise<ClusterSecrets> {
    if (cluster.storedSecrets === undefined) return { credentials: {}, attachments: [] };
    const { store, ring } = await this.#stores.open(cluster.store, 'backup');
    const storedDefinition = await readClusterDefinition(
      clusterByName(store, ring, cluster.name),
      cluster.version + 1,
    );
    const encryptedSecretsPayload = readSecretsPayload(storedDefinition?.definition);
    const cipher = new SecretsCipher(ring, this.#credentialsKeyFile);
    return {
      credentials: cipher.decryptCredentials(cluster, encryptedSecretsPayload),
      attachments: cipher.extractAttachments(cluster, encryptedSecretsPayload),
      hostFiles: extractHostFiles(cluster, encryptedSecretsPayload),
    };
  }

  /** Reads the definition from the stores that are known to have it. */
  async #readFromKnownStores(name: string): Promise<RegisteredCluster | undefined> {
    for (const knownDefinition of this.#knownDefinitions.findByName(name)) {
      const { store } = knownDefinition;
      const openedStore = await this.#stores.open(store, 'read');
      const { entry, problem } = await readClusterEntry(
        store,
        clusterByName(openedStore.store, openedStore.ring, name),
      );
      if (problem?.isRefused) throw refusals.refusedDefinitionError(problem);
      if (entry?.sealed === undefined || this.#knownDefinitions.isReplicatedDefinition(entry)) continue;
      // Do not overwrite a concurrent change.
      if (this.#knownDefinitions.get(store, name)?.version === knownDefinition.version)
        this.#knownDefinitions.set(entry);
      const cluster = await this.#openedDefinitions.verifyAndParse(entry);
      if (cluster === undefined) continue;
      if (entry.version > knownDefinition.version) await this.#rememberAndCacheInRedis(entry);
      return cluster;
    }
    return undefined;
  }

  async list(): Promise<RegisteredCluster[]> {
    const { uncachedStores: storesNotCachedInRedis, outdatedStores } = await this.#refreshFromRedis(
      async () => {
        const cachedRegistry = await this.#cache.listEntries(this.#stores.names);
        for (const store of this.#stores.names)
          if (!cachedRegistry.unread.includes(store)) this.#loadedStores.add(store);
        return cachedRegistry;
      },
      (store) => this.#knownDefinitions.listForStore(store),
    );
    await waitBriefly(
      this.#syncStores(this.#excludeRecentlyFailedStores([...storesNotCachedInRedis, ...outdatedStores])),
    );
    const clustersByEntry = await this.#openLiveDefinitions();
    const clustersByName = new Map<string, RegisteredCluster>();
    for (const name of Object.keys(this.#config.clusters))
      clustersByName.set(name, this.#findClusterInConfigFile(name)!);
    // The entries are listed again, because labels decide access, and a definition may have changed meanwhile.
    for (const entry of this.#knownDefinitions.listLiveDefinitions()) {
      if (clustersByName.has(entry.name)) continue;
      const cluster = clustersByEntry.has(entry)
        ? clustersByEntry.get(entry)
        : await this.#openedDefinitions.parseForDisplay(entry);
      if (cluster !== undefined) clustersByName.set(entry.name, cluster);
    }
    return [...clustersByName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Verifies all definitions, which takes seconds in a large fleet, without blocking the process. */
  async #openLiveDefinitions(): Promise<Map<RegistryEntry, RegisteredCluster | undefined>> {
    return new Map(
      await mapWithYields(
        this.#knownDefinitions.listLiveDefinitions(),
        async (entry) => [entry, await this.#openedDefinitions.parseForDisplay(entry)] as const,
      ),
    );
  }

  async save(
    input: ClusterRequest,
    expected?: Expected,
    author: Author = {},
    hostFiles?: string,
  ): Promise<RegisteredCluster> {
    // Reject a cluster from the configuration file before validating the request, because such a cluster can have
    // settings that a request cannot, such as files outside the secrets folder.
    if (this.#findClusterInConfigFile(input.name) !== undefined)
      throw refusals.definedInFileError(input.name);
    const { name, store } = parseDefinitionFromRequest(input, author);
    this.#stores.config(store);
    const existingCluster = await this.get(name);
    if (existingCluster !== undefined && existingCluster.store !== store) {
      throw expected === 'new'
        ? refusals.clusterExistsError(name)
        : refusals.clusterInOtherStoreError(name, existingCluster.store);
    }
    if (existingCluster === undefined) await this.#rejectLookAlikeName(name);
    const openedStore = await this.#stores.open(store, 'backup');
    const cipher = new SecretsCipher(openedStore.ring, this.#credentialsKeyFile);
    const entry = await writeDefinitionChange(
      openedStore,
      name,
      {
        author,
        prepareDefinition: (replaced) =>
          splitDefinitionAndEncryptSecrets(input, author, replaced, cipher, hostFiles),
      },
      expected,
      this.#keys,
      this.#now(),
    );
    await this.#rememberAndCacheInRedis(entry);
    const isSigned = this.#keys.signing !== undefined && author.isSigned !== false;
    const definition = parseDefinition(readUnverifiedDefinition(entry.sealed), author);
    return { ...definition, version: entry.version, secretsFolder: author.secretsFolder, isSigned };
  }

  /** Rejects a name that differs from an existing one only in Unicode normalization. */
  async #rejectLookAlikeName(name: string): Promise<void> {
    if (/^[ -~]*$/.test(name)) return;
    const [lookAlikeNames] = findLookAlikeNames([
      name,
      ...(await this.list()).map((cluster) => cluster.name),
    ]);
    if (lookAlikeNames?.includes(name) === true) throw refusals.lookalikeNameError(name);
  }

  async remove(name: string, expected?: number): Promise<void> {
    if (this.#findClusterInConfigFile(name) !== undefined) throw refusals.definedInFileError(name);
    const cluster = await this.get(name);
    // A cluster whose definition is ignored can still be removed.
    const store = cluster?.store ?? this.#knownDefinitions.findByName(name)[0]?.store;
    if (store === undefined) throw refusals.unknownClusterError(name);
    const openedStore = await this.#stores.open(store, 'backup');
    await this.#rememberAndCacheInRedis(
      await writeDefinitionChange(openedStore, name, 'removed', expected, this.#keys, this.#now()),
    );
  }

  getRemovedClusterLabels(name: string): Labels | undefined {
    return this.#findClusterInConfigFile(name) === undefined
      ? this.#knownDefinitions.getLabelsOfRemovedCluster(name)
      : undefined;
  }

  async findLabelsForDisplay(
    name: string,
    { wasJustRead }: { readonly wasJustRead: boolean },
  ): Promise<Labels> {
    const configuredCluster = this.#findClusterInConfigFile(name);
    if (configuredCluster !== undefined) return configuredCluster.labels;
    if (!wasJustRead || this.#knownDefinitions.findByName(name).length === 0)
      await this.#refreshFromRedis(
        () => this.#cache.find(name, this.#stores.names),
        () => [],
      );
    const [entry] = this.#knownDefinitions.findByName(name);
    const cluster = entry && (await this.#openedDefinitions.parseForDisplay(entry));
    return cluster?.labels ?? this.getRemovedClusterLabels(name) ?? {};
  }

  async rebuildCache(): Promise<RegistryProblem[]> {
    await this.#syncStores(this.#stores.names);
    await this.#openLiveDefinitions();
    return this.listProblems();
  }

  hasLoadedDefinitions(store: string): boolean {
    return this.#loadedStores.has(store);
  }

  listProblems(): RegistryProblem[] {
    const liveDefinitionEntries = this.#knownDefinitions.listLiveDefinitions();
    const firstStoreByClusterName = new Map<string, string>();
    const duplicateNameProblems = liveDefinitionEntries.flatMap(({ name, store }): RegistryProblem[] => {
      const firstStore = firstStoreByClusterName.get(name);
      if (firstStore === undefined) firstStoreByClusterName.set(name, store);
      if (Object.hasOwn(this.#config.clusters, name))
        return [refusals.shadowedDefinitionProblem(name, store)];
      return firstStore === undefined ? [] : [refusals.duplicateProblem(name, store, firstStore)];
    });
    return [
      ...[...this.#readProblems.values()].flat(),
      ...this.#openedDefinitions.listProblems(liveDefinitionEntries),
      ...duplicateNameProblems,
    ];
  }

  #findClusterInConfigFile(name: string): RegisteredCluster | undefined {
    return Object.hasOwn(this.#config.clusters, name)
      ? { ...this.#config.clusters[name]!, version: 0 }
      : undefined;
  }

  /**
   * Updates this process's memory from Redis, except where it knows a newer version.
   *
   * @param listCoveredEntries returns the remembered entries of a store that the query covers
   */
  async #refreshFromRedis(
    queryCache: () => Promise<{ entries: CachedEntry[]; unread: string[] }>,
    listCoveredEntries: (store: string) => readonly RegistryEntry[],
  ): Promise<Missing> {
    try {
      await this.#flushToRedis();
      // A definition that is saved during the query may be missing from its result, although Redis has lost nothing.
      const entriesBeforeQuery = new Map(
        this.#stores.names.map((store) => [store, listCoveredEntries(store)]),
      );
      const { entries, unread: storesNotCachedInRedis } = await queryCache();
      for (const entry of entries) {
        const knownEntry = this.#knownDefinitions.get(entry.store, entry.name);
        if (entry === knownEntry || entry.version < (knownEntry?.version ?? 0)) continue;
        // Never take labels from Redis, because a Redis client could claim another team's backups with them.
        this.#knownDefinitions.set({
          ...entry,
          labels: entry.version === knownEntry?.version ? knownEntry.labels : undefined,
        });
      }
      const redisVersionsByField = new Map(entries.map((entry) => [toCacheField(entry), entry.version]));
      const isNewerThanInRedis = (entry: RegistryEntry): boolean =>
        entry.version > (redisVersionsByField.get(toCacheField(entry)) ?? 0);
      const outdatedStores = this.#stores.names.filter(
        (store) =>
          !storesNotCachedInRedis.includes(store) && entriesBeforeQuery.get(store)!.some(isNewerThanInRedis),
      );
      return { uncachedStores: storesNotCachedInRedis, outdatedStores };
    } catch (error) {
      if (!isJobsError(error) || !error.retryable) throw error;
      // Redis is unavailable. Use the remembered entries, and read the stores that this process has never
      // read.
      return {
        uncachedStores: this.#stores.names.filter((store) => !this.#readProblems.has(store)),
        outdatedStores: [],
      };
    }
  }

  async #rememberAndCacheInRedis(entry: RegistryEntry): Promise<void> {
    this.#knownDefinitions.set(entry);
    this.#entriesPendingForRedis.add(entry);
    try {
      await this.#flushToRedis();
    } catch (error) {
      if (!isJobsError(error)) throw error;
      this.#warn(
        `Could not update Redis with a change to the cluster ${JSON.stringify(entry.name)}, which is in its store; ` +
          `the update will be retried. ${describeError(error)}`,
      );
    }
  }

  async #flushToRedis(): Promise<void> {
    for (const entry of this.#entriesPendingForRedis) {
      await this.#cache.putUnlessOutdated(entry);
      this.#entriesPendingForRedis.delete(entry);
    }
  }

  /**
   * Reads stores before a cluster is declared unknown. A store that failed before is waited for only briefly,
   * so that a long outage does not delay every lookup.
   */
  async #syncStoresForLookup(stores: readonly string[]): Promise<void> {
    const storesToSync = this.#excludeRecentlyFailedStores(stores);
    const previouslyFailedStores = storesToSync.filter((store) => this.#failedAt.has(store));
    const storesWithoutFailure = storesToSync.filter((store) => !this.#failedAt.has(store));
    await Promise.all([
      this.#syncStores(storesWithoutFailure),
      waitBriefly(this.#syncStores(previouslyFailedStores)),
    ]);
  }

  /** Never rejects. A store's error is recorded as one of its problems. */
  async #syncStores(stores: readonly string[]): Promise<void> {
    await Promise.all(
      stores.map((store) => {
        const pendingSync =
          this.#pendingSyncs.get(store) ??
          this.#syncStore(store).finally(() => this.#pendingSyncs.delete(store));
        this.#pendingSyncs.set(store, pendingSync);
        return pendingSync;
      }),
    );
  }

  async #syncStore(store: string): Promise<void> {
    try {
      const openedStore = await this.#stores.open(store, 'read');
      const definitionReadProblems = await syncDefinitionsFromStore(
        openedStore,
        this.#cache,
        this.#knownDefinitions,
        this.#warn,
      );
      this.#readProblems.set(store, this.#nameUnreadableClusters(openedStore, definitionReadProblems));
      this.#loadedStores.add(store);
      this.#failedAt.delete(store);
    } catch (error) {
      this.#failedAt.set(store, performance.now());
      this.#readProblems.set(store, [refusals.unreachableStoreProblem(store, error)]);
    }
  }

  /** Replaces folder ids by the known names. A cluster of the configuration file needs no stored definition. */
  #nameUnreadableClusters(
    { config, ring }: OpenedStore,
    problems: readonly RegistryProblem[],
  ): readonly RegistryProblem[] {
    if (!problems.some(({ isRefused, isCorrupt }) => isRefused ?? isCorrupt)) return problems;
    const knownNames = ring.clusterOnly
      ? [ring.clusterOnly.name]
      : [
          ...Object.keys(this.#config.clusters),
          ...this.#knownDefinitions.listForStore(config.name).map(({ name }) => name),
        ];
    const namesByFolder = new Map(knownNames.map((name) => [ring.getClusterId(name), name]));
    return problems.flatMap((problem) => {
      if (!problem.isRefused && !problem.isCorrupt) return problem;
      const cluster = namesByFolder.get(problem.cluster!) ?? problem.cluster!;
      return Object.hasOwn(this.#config.clusters, cluster) ? [] : { ...problem, cluster };
    });
  }

  #excludeRecentlyFailedStores(stores: readonly string[]): string[] {
    return stores.filter((store) => performance.now() - (this.#failedAt.get(store) ?? -Infinity) > RETRY_MS);
  }
}

/** Waits briefly for work that never rejects and that continues in the background. */
async function waitBriefly(work: Promise<void>): Promise<void> {
  await withTimeout(work, TIMEOUT_MS, () => new Error('It takes longer.')).catch(() => undefined);
}

export function createClusterRegistry(options: ClusterRegistryOptions): ClusterRegistry {
  return new Registry(options);
}

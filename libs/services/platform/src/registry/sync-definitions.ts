import { describeError } from '@etcd-kloset/errors';
import { mapConcurrently } from '@etcd-kloset/timing';
import { isJobsError } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterById,
  clusterByName,
  concernsOnlyCluster,
  describeCorruptDefinition,
  KlosetStoreError,
  readClusterDefinition,
  readClusterName,
  listAccessibleClusterIds,
  listDeletedClusters,
  type StoredDefinition,
} from '@etcd-kloset/kloset';
import { type OpenedStore } from '../stores/store-pool.ts';
import { type RegistryProblem } from './registry-types.ts';
import { type CachedEntry, encodeEntry, type RegistryCache, type RegistryEntry } from './registry-cache.ts';
import { type KnownDefinitions } from './verified-definitions.ts';
import {
  readUnverifiedLabels,
  verifyAndReadDefinition,
  withoutSecretsPayload,
} from './definition-envelope.ts';

/** The maximum number of concurrent requests to a store. */
const MAX_CONCURRENT_REQUESTS = 8;
/** How many definitions are searched for the labels of a removed cluster. */
const MAX_EARLIER_DEFINITIONS = 20;

/**
 * Synchronizes Redis and this process's memory with the definitions in a store. A definition that another
 * process writes meanwhile is kept: it has a higher version, or is read again.
 */
export async function syncDefinitionsFromStore(
  openedStore: OpenedStore,
  cache: RegistryCache,
  knownDefinitions: KnownDefinitions,
  warn: (sentence: string) => void,
): Promise<readonly RegistryProblem[]> {
  const storeName = openedStore.config.name;
  const redisEntriesByName = await readCachedEntries(storeName, cache, warn);
  const inMemoryEntriesBeforeSync = new Map(
    knownDefinitions.listForStore(storeName).map((entry) => [entry.name, entry]),
  );
  const { entries, problems } = await readStoreDefinitions(openedStore);
  const storeEntriesByName = new Map(entries.map((entry) => [entry.name, entry]));

  // A higher cached version means either a concurrent write or a restored store. Reading again decides which.
  const namesToReread = new Set(
    [...inMemoryEntriesBeforeSync.values(), ...(redisEntriesByName?.values() ?? [])].flatMap(
      ({ name, version }) => (version > (storeEntriesByName.get(name)?.version ?? -1) ? [name] : []),
    ),
  );
  for (const name of namesToReread) {
    const reread = await rereadClusterEntry(openedStore, name);
    const entry = reread.problem?.isRefused
      ? (inMemoryEntriesBeforeSync.get(name) ?? redisEntriesByName?.get(name))
      : reread.entry;
    if (entry === undefined) storeEntriesByName.delete(name);
    else storeEntriesByName.set(name, entry);
  }

  for (const name of new Set([...storeEntriesByName.keys(), ...inMemoryEntriesBeforeSync.keys()])) {
    const entry = storeEntriesByName.get(name);
    // Every lookup replaces the entries in memory with those from Redis, so only a new version shows a concurrent write.
    const version = knownDefinitions.get(storeName, name)?.version ?? -1;
    if (version !== inMemoryEntriesBeforeSync.get(name)?.version && version > (entry?.version ?? -1))
      continue;
    if (entry === undefined) knownDefinitions.delete(storeName, name);
    else knownDefinitions.set(entry);
  }
  if (redisEntriesByName !== undefined) {
    try {
      await updateRedisCache(cache, redisEntriesByName, storeEntriesByName);
      await cache.markStoreCached(storeName);
    } catch (error) {
      warnOnRedisErrorOrRethrow(error, storeName, warn);
    }
  }
  return problems;
}

async function updateRedisCache(
  cache: RegistryCache,
  redisEntriesByName: ReadonlyMap<string, CachedEntry>,
  storeEntriesByName: ReadonlyMap<string, RegistryEntry>,
): Promise<void> {
  for (const entry of storeEntriesByName.values()) {
    const oldEntry = redisEntriesByName.get(entry.name);
    if (oldEntry?.raw === encodeEntry(entry)) continue;
    if (oldEntry !== undefined && oldEntry.version > entry.version)
      await cache.compareAndSwap(oldEntry, entry);
    else await cache.putUnlessOutdated(entry);
  }
  for (const oldEntry of redisEntriesByName.values())
    if (!storeEntriesByName.has(oldEntry.name)) await cache.compareAndSwap(oldEntry, undefined);
}

/** The store's entries in Redis, or undefined if Redis is unavailable. */
async function readCachedEntries(
  store: string,
  cache: RegistryCache,
  warn: (sentence: string) => void,
): Promise<Map<string, CachedEntry> | undefined> {
  try {
    const { entries } = await cache.listEntries([]);
    return new Map(entries.filter((entry) => entry.store === store).map((entry) => [entry.name, entry]));
  } catch (error) {
    warnOnRedisErrorOrRethrow(error, store, warn);
    return undefined;
  }
}

function warnOnRedisErrorOrRethrow(error: unknown, store: string, warn: (sentence: string) => void): void {
  if (!isJobsError(error)) throw error;
  warn(`Could not update Redis with the definitions in the store ${store}. ${describeError(error)}`);
}

async function rereadClusterEntry(
  { config, store, ring }: OpenedStore,
  name: string,
): ReturnType<typeof readClusterEntry> {
  // A single-cluster key cannot read other clusters.
  if (ring.clusterOnly !== undefined && ring.clusterOnly.name !== name) return {};
  return readClusterEntry(config.name, clusterByName(store, ring, name));
}

/** All definitions in a store that its key can read. */
async function readStoreDefinitions({
  config,
  store,
  ring,
}: OpenedStore): Promise<{ entries: RegistryEntry[]; problems: RegistryProblem[] }> {
  const clusterIds = [
    ...(await listAccessibleClusterIds(store, ring)),
    ...(await listDeletedClusters(store, ring)).map(({ cluster }) => cluster.id),
  ];
  const results = await mapConcurrently(clusterIds, MAX_CONCURRENT_REQUESTS, (id) =>
    readClusterEntry(config.name, clusterById(store, ring, id)),
  );
  return {
    entries: results.flatMap(({ entry }) => entry ?? []),
    problems: results.flatMap(({ problem }) => problem ?? []),
  };
}

/** Reads one cluster's definition. The result is empty if the store has none. */
export async function readClusterEntry(
  store: string,
  cluster: Cluster,
): Promise<{ entry?: RegistryEntry; problem?: RegistryProblem }> {
  const buildUnreadableProblem = (name: string | undefined, reason: string): RegistryProblem => ({
    kind: 'unreadable',
    store,
    cluster: name,
    message: `The store ${store} has a definition of ${name === undefined ? `the cluster with the folder ${cluster.id}` : JSON.stringify(name)} that cannot be read: ${reason}`,
  });
  // Without a readable snapshot, the folder stands for the name.
  const findName = async (): Promise<string> =>
    cluster.name ?? (await readClusterName(cluster)) ?? cluster.id;
  try {
    const storedDefinition = await readClusterDefinition(cluster);
    const corruption = await describeCorruptDefinition(cluster, storedDefinition);
    const corruptionProblem: RegistryProblem | undefined =
      corruption === undefined
        ? undefined
        : {
            ...buildUnreadableProblem(storedDefinition?.name ?? (await findName()), corruption),
            isCorrupt: true,
          };
    if (storedDefinition === undefined) return { problem: corruptionProblem };
    const {
      name,
      number: versionNumber,
      definition: rawEnvelope,
      removed: isRemoved,
      unreadable,
    } = storedDefinition;
    const problem =
      corruptionProblem ??
      (unreadable.length === 0
        ? undefined
        : buildUnreadableProblem(
            name,
            `configuration ${unreadable.join(', ')} needs a newer key or release, so an older one is used.`,
          ));
    // A CLI backup stores only the cluster's name, without a definition.
    if (!isRemoved && rawEnvelope === undefined) return { problem };
    const labels = isRemoved ? { labels: await readLabelsBeforeRemoval(cluster, storedDefinition) } : {};
    return {
      entry: { store, name, version: versionNumber, sealed: withoutSecretsPayload(rawEnvelope), ...labels },
      problem,
    };
  } catch (error) {
    if (await concernsOnlyCluster(cluster.store, error))
      return {
        problem: { ...buildUnreadableProblem(await findName(), (error as Error).message), isRefused: true },
      };
    if (!(error instanceof KlosetStoreError)) throw error;
    return { problem: buildUnreadableProblem(undefined, describeError(error)) };
  }
}

/** Labels decide access and the routing of alerts, so configurations that the cluster's own key could have written are skipped. */
async function readLabelsBeforeRemoval(
  cluster: Cluster,
  removal: StoredDefinition,
): Promise<RegistryEntry['labels']> {
  let config: StoredDefinition | undefined = removal;
  for (let count = 0; config !== undefined && count <= MAX_EARLIER_DEFINITIONS; count++) {
    const envelope = config.definition ?? config.lastDefinition;
    if (verifyAndReadDefinition(cluster.ring, config.name, envelope) !== undefined)
      return readUnverifiedLabels(envelope);
    config = await readClusterDefinition(cluster, config.number);
  }
  return undefined;
}

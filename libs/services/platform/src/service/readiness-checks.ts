import {
  assertRedisPolicy,
  isJobsError,
  JobsError,
  keys,
  orRedisError,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { KlosetError } from '@etcd-kloset/errors';
import { type Configuration } from '../config/configuration.ts';
import { createSecretPathRedactor, type FileNames } from '../auth/redact-secret-paths.ts';
import { type Boot } from './boot.ts';
import { type HealthCheck } from '../health/health-registry.ts';
import { type StorePool } from '../stores/store-pool.ts';

/** The timeout of a store's readiness check. It is longer than the store pool's own health timeout. */
const STORE_TIMEOUT_MS = 8000;
const STORE_FRESH_MS = 15_000;
const REDIS_FRESH_MS = 1000;

/**
 * Registers the readiness checks of every service. Stores are critical only if `ops.requiredStores` names
 * them. Otherwise one unavailable store would take all replicas out of service for all stores.
 */
export function registerReadinessChecks(
  boot: Pick<Boot, 'service' | 'config' | 'health' | 'redis' | 'stores' | 'shutdownController'>,
): void {
  const { config, health, redis, stores, shutdownController } = boot;
  health.registerReadinessCheck(
    'process',
    () =>
      shutdownController.asked.aborted
        ? Promise.reject(new Error('The service is shutting down.'))
        : Promise.resolve(undefined),
    { critical: true, freshMs: 0 },
  );
  health.registerReadinessCheck('redis', createRedisCheck(redis, config.redis.allowNoPersistence), {
    critical: true,
    freshMs: REDIS_FRESH_MS,
  });
  const secretPathRedactor = createSecretPathRedactor(config);
  for (const name of listUsedStores(boot)) {
    health.registerReadinessCheck(`store ${name}`, createStoreCheck(stores, name, secretPathRedactor), {
      critical: config.ops.requiredStores.includes(name),
      timeoutMs: STORE_TIMEOUT_MS,
      freshMs: STORE_FRESH_MS,
    });
  }
}

/** The stores that a service talks to. */
function listUsedStores({
  service,
  config,
  stores,
}: Pick<Boot, 'service' | 'config' | 'stores'>): readonly string[] {
  const { snapshot, storage, maintenance, drill } = config.workers;
  const filterServedStores = (selectedStores: readonly string[] | undefined): readonly string[] =>
    stores.names.filter((name) => selectedStores?.includes(name) ?? true);
  switch (service) {
    case 'api':
    case 'embedded':
    case 'follower':
      return stores.names;
    case 'snapshot-worker':
      return filterServedStores(snapshot.stores);
    case 'chunk-worker':
      return [];
    case 'drill-worker':
      return filterServedStores(drill.stores);
    case 'store-keeper':
      return withReplicationTargets(config, filterServedStores(maintenance.stores));
    case 'storage-writer':
      return withReplicationSources(
        config,
        filterServedStores(storage.stores).filter(
          (name) => storage.kinds?.includes(stores.config(name).kind) ?? true,
        ),
      );
  }
}

/** Adds the replication targets, which retention must list before it removes a snapshot. */
function withReplicationTargets(
  { stores }: Pick<Configuration, 'stores'>,
  sources: readonly string[],
): string[] {
  return [...new Set(sources.flatMap((name) => [name, ...stores[name]!.replicateTo]))];
}

/** Adds the stores that replicate to these targets. */
function withReplicationSources(
  { stores }: Pick<Configuration, 'stores'>,
  targets: readonly string[],
): string[] {
  const sourceStoreConfigs = Object.values(stores).filter(({ replicateTo }) =>
    replicateTo.some((target) => targets.includes(target)),
  );
  return [...new Set([...targets, ...sourceStoreConfigs.map(({ name }) => name)])];
}

/** Checks that Redis answers, accepts writes, and is configured not to lose jobs. */
function createRedisCheck(redis: RedisHandle, allowNoPersistence: boolean): HealthCheck {
  return async () => {
    // Check the connection state first, because a command would block until Redis is available again.
    if (redis.client.status !== 'ready') {
      throw new JobsError('redis.unreachable', 'Redis does not answer.', { retryable: true });
    }
    const startedAt = performance.now();
    await orRedisError(redis.client.exists(keys.registry(redis.prefix)));
    const elapsedMs = Math.round(performance.now() - startedAt);
    try {
      await assertRedisPolicy(redis.client, { allowNoPersistence });
    } catch (error) {
      // After a failover this connection points to a replica. Reconnecting finds the new primary.
      if (isJobsError(error) && error.code === 'redis.read-only') redis.client.disconnect(true);
      throw error;
    }
    await probeRedisWrite(redis);
    return { ms: elapsedMs };
  };
}

/** @throws JobsError `redis.full` if Redis is out of memory or cannot write to its disk */
export async function probeRedisWrite({ client, prefix }: RedisHandle): Promise<void> {
  await orRedisError(client.set(keys.writeProbe(prefix), '1', 'PX', 1000));
}

/**
 * Checks that a store answers. @param secretPathRedactor hides secret paths, because the health routes need no API key
 */
export function createStoreCheck(
  stores: Pick<StorePool, 'checkHealth'>,
  name: string,
  secretPathRedactor: Pick<FileNames, 'redact'>,
): HealthCheck {
  return async () => {
    const { healthy, ms, kind, error } = await stores.checkHealth(name);
    if (healthy) return { kind, ms: Math.round(ms) };
    throw new KlosetError(
      error?.code ?? 'store.unhealthy',
      secretPathRedactor.redact(error?.message ?? `${name} does not answer.`),
      error,
    );
  };
}

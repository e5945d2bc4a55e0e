import { connectRedis, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { isStorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { type Configuration, redactConfigurationForLog } from '../config/configuration.ts';
import { LiveConfiguration } from '../config/live-configuration.ts';
import { createHealthRegistry } from '../health/health-registry.ts';
import { createLogger, type Logger } from '../logs/logger.ts';
import { FullStores } from '../stores/full-stores.ts';
import { createStorePool, type StorePoolOptions } from '../stores/store-pool.ts';
import { startTelemetry } from '../telemetry/start-telemetry.ts';
import { type Boot, createShutdownController, type ServiceName } from './boot.ts';
import { runsApi, readDefinitionKeys } from './read-definition-keys.ts';
import { registerReadinessChecks } from './readiness-checks.ts';
import { errorCode } from '../telemetry/spans.ts';
import { type Metrics } from '../telemetry/metrics.ts';
import { buildRedisConnectionOptions } from '../config/redis-connection.ts';
import { createClusterRegistry } from '../registry/registry.ts';

interface CreateBootOptions {
  readonly service: ServiceName;
  readonly config: Configuration;
  /**
   * The environment for OpenTelemetry. Its exporters also read `process.env`. By default nothing is exported.
   */
  readonly env?: NodeJS.ProcessEnv;
  /** Default: standard output, at the level of the configuration. */
  readonly log?: Logger;
}

/**
 * Creates the shared infrastructure without waiting for Redis or the stores. It changes no global state,
 * apart from OpenTelemetry if `env` enables it. The caller must close it.
 */
export async function createServiceInfrastructure({
  service,
  config: initialConfig,
  env = {},
  ...options
}: CreateBootOptions): Promise<Boot> {
  const liveConfiguration = new LiveConfiguration(initialConfig);
  const config = liveConfiguration.view;
  const definitionKeys = readDefinitionKeys(service, config);
  const log = options.log ?? createLogger({ service, level: config.log.level });
  log.debug('The configuration.', { config: redactConfigurationForLog(config) });
  const telemetry = await startTelemetry(service, env, log);
  const { metrics } = telemetry;
  const openRedis = (failFast: boolean): RedisHandle => {
    const connectionOptions = {
      ...buildRedisConnectionOptions(config.redis),
      source: config.events.source,
      name: service,
    };
    return {
      ...connectRedisWithLogging(log, (onError) => connectRedis({ ...connectionOptions, failFast, onError })),
      findClusterLabels: (cluster, lookupOptions) =>
        clusterRegistry.findLabelsForDisplay(cluster, lookupOptions),
    };
  };
  const redis = openRedis(false);
  let failFastRedis = runsApi(service) ? openRedis(true) : undefined;
  const stores = createStorePool({
    stores: config.stores,
    giveUpAfterMs: config.limits.storeGiveUp,
    cache: toCacheOptions(config.limits),
    ...createStoreMonitoringCallbacks(metrics, log, new FullStores(redis)),
  });
  const clusterRegistry: Boot['registry'] = createClusterRegistry({
    config,
    redis: failFastRedis ?? redis,
    stores,
    definitionKeys,
    credentialsKeyFile: config.definitions.credentialsKeyFile,
    onWarning: (sentence) => log.warn(sentence),
  });
  const health = createHealthRegistry();
  const shutdownController = createShutdownController(config.limits.drain);
  registerReadinessChecks({ service, config, health, redis, stores, shutdownController });
  return {
    service,
    config,
    live: liveConfiguration,
    log,
    telemetry,
    metrics,
    health,
    redis,
    get fastRedis() {
      return (failFastRedis ??= openRedis(true));
    },
    stores,
    registry: clusterRegistry,
    definitionKeys,
    shutdownController,
    async close() {
      await Promise.all([redis.close(), failFastRedis?.close(), stores.close()]);
      await telemetry.shutdown();
    },
  };
}

function toCacheOptions({ cacheFolder, cacheBytes }: Configuration['limits']): StorePoolOptions['cache'] {
  return cacheFolder === undefined ? undefined : { folder: cacheFolder, maxBytes: cacheBytes };
}

/** Reconnection is attempted several times a second, so its errors are logged at this interval. */
const RECONNECT_LOG_INTERVAL_MS = 10_000;

/**
 * Logs when an established Redis connection is lost and when it is back. The first connection is logged by
 * `waitForRedis`.
 */
function connectRedisWithLogging(
  log: Logger,
  connect: (onError: (error: Error) => void) => RedisHandle,
): RedisHandle {
  let connectionState: 'new' | 'ready' | 'lost' = 'new';
  let lossLoggedAtMs = -Infinity;
  const redisHandle = connect((error) => {
    if (
      connectionState === 'new' ||
      (connectionState === 'lost' && performance.now() - lossLoggedAtMs < RECONNECT_LOG_INTERVAL_MS)
    )
      return;
    connectionState = 'lost';
    lossLoggedAtMs = performance.now();
    log.warn('The connection to Redis is lost. Reconnecting.', { redis: redisHandle.address, error });
  });
  redisHandle.client.on('ready', () => {
    if (connectionState === 'lost')
      log.info('The connection to Redis is back.', { redis: redisHandle.address });
    connectionState = 'ready';
  });
  return redisHandle;
}

/** Error codes that are normal results and do not count as store errors. */
const EXPECTED_ERROR_CODES: readonly StorageErrorCode[] = ['storage.not-found'];

/** Reports store requests to the metrics and the log, and marks a store as full. */
function createStoreMonitoringCallbacks(
  metrics: Metrics,
  log: Logger,
  fullStores: FullStores,
): Pick<StorePoolOptions, 'onRequest' | 'onRetry' | 'onWarning'> {
  return {
    onRequest({ store, operation, ms, error, bytes }) {
      metrics.storeRequest.record(ms / 1000, { store, operation });
      if (error === undefined || (isStorageError(error) && EXPECTED_ERROR_CODES.includes(error.code))) return;
      metrics.storeErrors.add(1, { store, code: errorCode(error) });
      if (!isStorageError(error) || error.code !== 'storage.full') return;
      fullStores.markFull(store, error, bytes).catch((cause: unknown) => {
        log.warn('A store is full, and this state could not be recorded in Redis.', { store, error: cause });
      });
    },
    onRetry: (store, failure) => log.warn('Retrying a failed request to a store.', { store, ...failure }),
    onWarning: (store, sentence) => log.warn(sentence, { store }),
  };
}

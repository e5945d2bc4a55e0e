import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Configuration } from '../config/configuration.ts';
import { type LiveConfiguration } from '../config/live-configuration.ts';
import { type HealthRegistry } from '../health/health-registry.ts';
import { type Logger } from '../logs/logger.ts';
import { type ClusterRegistry } from '../registry/registry-types.ts';
import { type DefinitionKeys } from '../registry/definition-signing-keys.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { type Metrics } from '../telemetry/metrics.ts';
import { type Telemetry } from '../telemetry/start-telemetry.ts';

export type ServiceName =
  | 'api'
  | 'snapshot-worker'
  | 'chunk-worker'
  | 'storage-writer'
  | 'store-keeper'
  | 'drill-worker'
  | 'follower'
  | 'embedded';

/** The shared infrastructure of a process. Several services in one process use the same one. */
export interface Boot {
  readonly service: ServiceName;
  /** The same as `live.view`. */
  readonly config: Configuration;
  readonly live: LiveConfiguration;
  readonly log: Logger;
  readonly telemetry: Telemetry;
  /** The same as `telemetry.metrics`. */
  readonly metrics: Metrics;
  readonly health: HealthRegistry;
  /** For workers: commands wait while Redis is unavailable. */
  readonly redis: RedisHandle;
  /** For requests: commands fail within seconds while Redis is unavailable. It connects on first use. */
  readonly fastRedis: RedisHandle;
  readonly stores: StorePool;
  readonly registry: ClusterRegistry;
  /** The keys that sign and verify cluster definitions. */
  readonly definitionKeys: DefinitionKeys;
  readonly shutdownController: Stop;
  /** Closes all connections and flushes telemetry. Call it last. */
  close(): Promise<void>;
}

/** The two phases of a graceful shutdown. */
export interface Stop {
  /** Aborted when shutdown is requested. No new work may start. */
  readonly asked: AbortSignal;
  /**
   * Aborted when the drain timeout expires. Running work must be abandoned, and another replica repeats it.
   */
  readonly now: AbortSignal;
  /** Requests a graceful shutdown, as SIGTERM does. */
  requestShutdown(): void;
}

/** @param drainMs the drain timeout: the delay from aborting the `asked` signal to aborting the `now` signal */
export function createShutdownController(drainMs: number): Stop {
  const stopRequestController = new AbortController();
  const drainTimeoutController = new AbortController();
  return {
    asked: stopRequestController.signal,
    now: drainTimeoutController.signal,
    requestShutdown() {
      if (stopRequestController.signal.aborted) return;
      stopRequestController.abort();
      setTimeout(() => drainTimeoutController.abort(), drainMs).unref();
    },
  };
}

/** Resolves when the signal is aborted, at once when it is already. */
export async function waitForAbort(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
}

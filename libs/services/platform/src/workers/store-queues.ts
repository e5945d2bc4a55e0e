import {
  addCopy,
  copiesQueue,
  type JobQueue,
  openQueue,
  type QueueName,
  type StagingLimits,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '../service/boot.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { type Configuration } from '../config/configuration.ts';

/** One queue per store, opened on first use. */
export interface StoreQueues<Name extends QueueName> {
  /** @throws PlatformError `store.unknown` */
  getQueue(store: string): JobQueue<Name>;
  close(): Promise<void>;
}

/** @param getQueueName the name of a store's queue */
export function openPerStoreQueues<Name extends QueueName>(
  { log, redis, stores, telemetry }: Pick<Boot, 'log' | 'redis' | 'stores' | 'telemetry'>,
  getQueueName: (place: {
    readonly kind: ReturnType<StorePool['config']>['kind'];
    readonly store: string;
  }) => Name,
): StoreQueues<Name> {
  const queuesByStore = new Map<string, JobQueue<Name>>();
  return {
    getQueue: (store) => {
      const queue =
        queuesByStore.get(store) ??
        openQueue(redis, getQueueName({ kind: stores.config(store).kind, store }), {
          telemetry: telemetry.bullmq,
          onError: (error) => log.warn('A queue reported an error.', { store, error }),
        });
      queuesByStore.set(store, queue);
      return queue;
    },
    close: async () => {
      await Promise.all([...queuesByStore.values()].map((queue) => queue.close()));
    },
  };
}

/** A snapshot that has just been written to a store. */
export interface ArrivedSnapshot {
  readonly store: string;
  readonly cluster: string;
  /** The cluster's folder in the store. */
  readonly folder: string;
  readonly snapshot: string;
}

/** The copy queues, each opened on first use. */
export interface CopyQueues {
  /**
   * Queues a copy job for each replication target. It is idempotent and never fails, because the API queues
   * any copy that is missing.
   */
  enqueueReplication(arrival: ArrivedSnapshot): Promise<void>;
  close(): Promise<void>;
}

export function openCopyQueues({
  config,
  log,
  redis,
  stores,
  telemetry,
}: Pick<Boot, 'config' | 'log' | 'redis' | 'stores' | 'telemetry'>): CopyQueues {
  const queues = openPerStoreQueues({ log, redis, stores, telemetry }, copiesQueue);
  return {
    enqueueReplication: async ({ store: sourceStoreName, cluster, folder, snapshot }) => {
      for (const targetStore of config.stores[sourceStoreName]?.replicateTo ?? []) {
        try {
          await addCopy(queues.getQueue(targetStore), {
            version: 1,
            from: sourceStoreName,
            to: targetStore,
            cluster,
            folder,
            snapshot,
          });
        } catch (error) {
          log.warn('The copy of a snapshot could not be queued. The API will queue it later.', {
            store: targetStore,
            from: sourceStoreName,
            cluster,
            snapshot,
            error,
          });
        }
      }
    },
    close: () => queues.close(),
  };
}

/** Returns the configured size limits and expiry of the Redis staging area. */
export function getStagingLimits({ limits }: Pick<Configuration, 'limits'>): StagingLimits {
  return {
    totalBytes: limits.stagingBytes,
    perStoreBytes: limits.stagingBytesPerStore,
    perBackupBytes: limits.stagingBytesPerBackup,
    expiryMs: limits.stagingExpiry,
  };
}

import { type DestinationKind } from '@etcd-kloset/jobs/internal';
import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import { type RetriedFailure, type Storage } from '@etcd-kloset/storage';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { withTimeout } from '@etcd-kloset/timing';
import { type StoreConfig } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { type StoreRequest } from './observed-storage.ts';
import { storeTimeoutError, PooledStore } from './pooled-store.ts';

/**
 * The purpose for which a store is opened: reading records, backing up, maintenance, or decrypting with the
 * owner key.
 */
export type StoreNeed = 'read' | 'backup' | 'keep' | 'decrypt';

export type ClusterReference = { readonly name: string } | { readonly id: string };

export interface OpenedStore {
  readonly config: StoreConfig;
  readonly store: Store;
  readonly ring: KeyRing;
  /** The same as `store.storage`. It retries temporary errors. */
  readonly storage: Storage;
}

export interface StoreOpenedForCluster extends OpenedStore {
  /** Whether new objects get the lock period of the cluster's policy, because the address has none or a longer one. */
  readonly overridesAddressLock: boolean;
}

interface StoreHealth {
  readonly name: string;
  readonly kind: DestinationKind;
  readonly healthy: boolean;
  /** The time taken to read the store's root file. */
  readonly ms: number;
  readonly error: { readonly code: string; readonly message: string; readonly advice?: string } | undefined;
}

/** The configured stores, each opened on demand. A failure of one does not affect the others. */
export interface StorePool {
  /** In the order of the configuration. */
  readonly names: readonly string[];
  /** @throws PlatformError `store.unknown` */
  config(name: string): StoreConfig;
  /** Whether a configured key of the store allows the given purpose. */
  hasKeyFor(name: string, purpose: StoreNeed): boolean;
  /**
   * Opens a store with the least privileged key that suffices. The result is cached, and key files are reread
   * when they change.
   *
   * @throws PlatformError, StorageError; KlosetStoreError, such as `key.needs-owner`
   */
  open(name: string, purpose: StoreNeed): Promise<OpenedStore>;
  /**
   * Like {@link open}, for writing the objects of one cluster, whose policy may supply their lock period. A change of
   * the period applies within an hour.
   */
  openForCluster(name: string, purpose: StoreNeed, cluster: ClusterReference): Promise<StoreOpenedForCluster>;
  /** Opens a store without any key, as the storage writer does. */
  openWithoutKey(name: string): Promise<Store>;
  /**
   * The key ring for `read`. A writer key needs no request to the store, which may be unavailable.
   *
   * @throws what {@link open} throws
   */
  loadKeyRingForReading(name: string): Promise<KeyRing>;
  /**
   * The epoch of the writer or maintenance key that serves a purpose, or undefined for an owner key. It needs no request
   * to the store.
   *
   * @throws KlosetStoreError `key.*`
   */
  readKeyEpoch(name: string, purpose: StoreNeed): Promise<number | undefined>;
  /** Like {@link readKeyEpoch}, for the epoch in which a store that is opened for `backup` writes now. */
  readWritingEpoch(name: string): Promise<number | undefined>;
  /**
   * Records which key epochs the running services hold. Backups are encrypted for the oldest of them that is still valid,
   * so that every service can read them during a key rotation.
   */
  setServiceEpochs(name: string, epochs: readonly number[]): void;
  /** Checks a store within a time limit. Store errors are returned, not thrown. */
  checkHealth(name: string): Promise<StoreHealth>;
  close(): Promise<void>;
}

export interface StorePoolOptions {
  readonly stores: Readonly<Record<string, StoreConfig>>;
  /** A disk cache for the records and tables of remote stores. Default: none. */
  readonly cache?: { readonly folder: string; readonly maxBytes: number } | undefined;
  /**
   * The retry timeout of one request, in milliseconds. Default: 20,000, after which the job queue retries.
   */
  readonly giveUpAfterMs?: number;
  /** The timeout of a health check, in milliseconds. Default: 5000. */
  readonly healthTimeoutMs?: number;
  /** Called after each request, including retried ones, for metrics. */
  readonly onRequest?: (request: StoreRequest) => void;
  /** Called before each retry. */
  readonly onRetry?: (store: string, failure: RetriedFailure) => void;
  /** Receives warnings, such as loose permissions on a key file. */
  readonly onWarning?: (store: string, sentence: string) => void;
}

const GIVE_UP_AFTER_MS = 20_000;
const HEALTH_TIMEOUT_MS = 5000;

export function createStorePool(options: StorePoolOptions): StorePool {
  const { stores, giveUpAfterMs = GIVE_UP_AFTER_MS, healthTimeoutMs = HEALTH_TIMEOUT_MS } = options;
  const pooledStoresByName = new Map(
    Object.values(stores).map((config) => [
      config.name,
      new PooledStore(config, { ...options, giveUpAfterMs }),
    ]),
  );
  const requireStore = (name: string): PooledStore =>
    pooledStoresByName.get(name) ?? throwUnknownStore(name, [...pooledStoresByName.keys()]);
  return {
    names: [...pooledStoresByName.keys()],
    config: (name) => requireStore(name).config,
    hasKeyFor: (name, purpose) => requireStore(name).hasKeyFor(purpose),
    open: async (name, purpose) => requireStore(name).open(purpose),
    openForCluster: async (name, purpose, cluster) => requireStore(name).openForCluster(purpose, cluster),
    loadKeyRingForReading: async (name) => requireStore(name).loadKeyRingForReading(),
    openWithoutKey: async (name) => requireStore(name).openWithoutKey(),
    readKeyEpoch: async (name, purpose) => requireStore(name).keys.readKeyEpoch(purpose),
    readWritingEpoch: async (name) => requireStore(name).keys.readWritingEpoch(),
    setServiceEpochs: (name, epochs) => requireStore(name).keys.setServiceEpochs(epochs),
    checkHealth: async (name) => checkHealth(requireStore(name), healthTimeoutMs),
    async close() {
      await Promise.all([...pooledStoresByName.values()].map((store) => store.close()));
    },
  };
}

function throwUnknownStore(name: string, knownNames: readonly string[]): never {
  throw new PlatformError(
    'store.unknown',
    `There is no store ${JSON.stringify(name)} in the configuration.`,
    {
      advice: knownNames.length === 0 ? 'Add it below stores.' : `There are: ${knownNames.join(', ')}.`,
      context: { store: name },
    },
  );
}

/** Checks a store once, without retries. */
export async function checkHealth(
  store: Pick<PooledStore, 'config' | 'probe'>,
  timeoutMs: number,
): Promise<StoreHealth> {
  const { name, kind } = store.config;
  const startedAt = performance.now();
  let error: StoreHealth['error'];
  try {
    await withTimeout(store.probe(), timeoutMs, (ms) => storeTimeoutError(name, ms));
  } catch (caughtError) {
    if (!isKlosetError(caughtError)) throw caughtError;
    const { code, advice } = caughtError;
    const [message = ''] = describeError(caughtError).split('\n');
    error = { code, message, ...(advice === undefined ? {} : { advice }) };
  }
  return { name, kind, healthy: error === undefined, ms: performance.now() - startedAt, error };
}

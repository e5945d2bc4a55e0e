import {
  choosePolicyLock,
  clusterById,
  type DiskCacheOptions,
  type KeyRing,
  openStore,
  type RecoveredObject,
  type Store,
} from '@etcd-kloset/kloset';
import {
  redactUrl,
  describeEndpointOverride,
  type LockTerms,
  openStorage,
  type Storage,
  withRetry,
} from '@etcd-kloset/storage';
import { describeError } from '@etcd-kloset/errors';
import { HOUR_MS, withTimeout } from '@etcd-kloset/timing';
import { type StoreConfig } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { createObservedStorage } from './observed-storage.ts';
import { createReopeningStorage } from './reopening-storage.ts';
import { buildConfiguredStorageOptions } from './configured-storage.ts';
import { StoreKeys } from './store-keys-and-credentials.ts';
import {
  type ClusterReference,
  type OpenedStore,
  type StoreNeed,
  type StoreOpenedForCluster,
  type StorePoolOptions,
} from './store-pool.ts';

/** The follower opens its store for every segment, and reading the policy takes several requests. */
const POLICY_LOCK_CACHE_MS = HOUR_MS;

type PooledStoreOptions = Omit<StorePoolOptions, 'stores'> & {
  readonly giveUpAfterMs: number;
  /** Replaces the lock in the store's address. */
  readonly lockTerms?: LockTerms;
};

/** One store of the pool. */
export class PooledStore {
  readonly config: StoreConfig;
  readonly keys: StoreKeys;
  readonly #options: PooledStoreOptions;
  /** The storage without retries, for health checks. */
  readonly #storageWithoutRetries: Storage;
  readonly #storageWithRetries: Storage;
  readonly #cache: DiskCacheOptions | undefined;
  readonly #reportedWarnings = new Set<string>();
  readonly #warn: (sentence: string) => void;
  readonly #policyLocksByClusterId = new Map<string, { terms: LockTerms | undefined; readAtMs: number }>();
  /** All clusters share a storage, so each other lock period needs a storage of its own. */
  readonly #storesByLockTerms = new Map<string, PooledStore>();
  #opening: Promise<Store> | undefined;
  #probe: Promise<void> | undefined;
  /** The expected store id, from the configuration or the first opening. It must never change. */
  #expectedStoreId: string | undefined;

  constructor(config: StoreConfig, options: PooledStoreOptions) {
    const { giveUpAfterMs, cache, onRequest, onRetry, onWarning } = options;
    const { name } = config;
    const warnOnce = (sentence: string): void => {
      if (this.#reportedWarnings.has(sentence)) return;
      this.#reportedWarnings.add(sentence);
      onWarning?.(name, sentence);
    };
    this.#warn = warnOnce;
    this.#cache = cache === undefined || config.kind === 'local' ? undefined : { ...cache, warn: warnOnce };
    this.config = config;
    this.#expectedStoreId = config.id;
    this.#options = options;
    this.keys = new StoreKeys(config, warnOnce);
    this.#storageWithoutRetries = createObservedStorage(
      createReopeningStorage(
        redactUrl(config.url),
        () => this.#openStorage(),
        (error) => {
          warnOnce(`The store could not be closed after it was lost: ${describeError(error)}`);
        },
      ),
      (operation, ms, error, bytes) => onRequest?.({ store: name, operation, ms, error, bytes }),
    );
    this.#storageWithRetries = withRetry(this.#storageWithoutRetries, {
      giveUpAfterMs,
      onRetry: (failure) => onRetry?.(name, failure),
    });
  }

  hasKeyFor(purpose: StoreNeed): boolean {
    return this.keys.hasKeyFor(purpose);
  }

  async loadKeyRingForReading(): Promise<KeyRing> {
    return (await this.keys.readWriterOrMaintenanceRing()) ?? (await this.open('read')).ring;
  }

  async open(purpose: StoreNeed): Promise<OpenedStore> {
    const store = await this.openWithoutKey();
    const ring = await this.#withTimeout(this.keys.openKeyRing(store, purpose));
    await store.restoreRootFiles?.();
    const { config } = this;
    // A restore may fall back to older versions of objects that were overwritten or deleted.
    if (purpose !== 'decrypt') return { config, store, ring, storage: store.storage };
    return { config, store: { ...store, onRecovered: this.#warnRecovered }, ring, storage: store.storage };
  }

  async openForCluster(purpose: StoreNeed, cluster: ClusterReference): Promise<StoreOpenedForCluster> {
    const opened = await this.open(purpose);
    const id = 'id' in cluster ? cluster.id : opened.ring.getClusterId(cluster.name);
    const lockTerms = await this.#readPolicyLock(opened, id);
    if (lockTerms === undefined) return { ...opened, overridesAddressLock: false };
    const key = `${lockTerms.mode}:${lockTerms.days}`;
    if (!this.#storesByLockTerms.has(key))
      this.#storesByLockTerms.set(
        key,
        new PooledStore(
          { ...this.config, id: opened.store.id },
          { ...this.#options, lockTerms, onWarning: (_, sentence) => this.#warn(sentence) },
        ),
      );
    const store = await this.#storesByLockTerms.get(key)!.openWithoutKey();
    return { ...opened, store, storage: store.storage, overridesAddressLock: true };
  }

  async #readPolicyLock({ store, ring }: OpenedStore, clusterId: string): Promise<LockTerms | undefined> {
    const known = this.#policyLocksByClusterId.get(clusterId);
    if (known !== undefined && performance.now() - known.readAtMs < POLICY_LOCK_CACHE_MS) return known.terms;
    const terms = await this.#withTimeout(choosePolicyLock(clusterById(store, ring, clusterId), this.#warn));
    this.#policyLocksByClusterId.set(clusterId, { terms, readAtMs: performance.now() });
    return terms;
  }

  async openWithoutKey(): Promise<Store> {
    const openPromise = (this.#opening ??= this.#openStore(this.#storageWithRetries));
    try {
      return await this.#withTimeout(openPromise);
    } catch (error) {
      // Keep waiting on an attempt that hangs instead of starting another, because it may still succeed.
      if (this.#opening === openPromise && !isStoreTimeoutError(error)) this.#opening = undefined;
      throw error;
    }
  }

  /** Reads the store's root file without retries. Concurrent callers share one request. */
  async probe(): Promise<void> {
    this.#probe ??= this.#openStore(this.#storageWithoutRetries)
      .then(() => undefined)
      .finally(() => (this.#probe = undefined));
    return this.#probe;
  }

  async close(): Promise<void> {
    await Promise.all(
      [this.#storageWithRetries, ...this.#storesByLockTerms.values()].map((each) => each.close()),
    );
  }

  readonly #warnRecovered = ({ name, was: damageKind, version, modified }: RecoveredObject): void => {
    this.#warn(
      `${name} was ${damageKind} outside of etcd-kloset: its intact version ${version} of ${modified.toISOString()} is used. Run \`etcd-kloset check\` to see how to fix this.`,
    );
  };

  async #openStore(storage: Storage): Promise<Store> {
    const store = await openStore(storage, {
      cache: this.#cache,
      warn: this.#warn,
      expectedIds: () => Promise.resolve(this.#expectedStoreId === undefined ? [] : [this.#expectedStoreId]),
    });
    const endpointOverrideWarning = describeEndpointOverride(storage);
    if (endpointOverrideWarning !== undefined) this.#warn(endpointOverrideWarning);
    this.#expectedStoreId ??= store.id;
    if (store.id !== this.#expectedStoreId) throw this.#storeReplacedError(store.id);
    return store;
  }

  async #openStorage(): Promise<Storage> {
    const storage = await openStorage(this.config.url, buildConfiguredStorageOptions(this.config));
    if (this.#options.lockTerms !== undefined) storage.lock?.requestTerms(this.#options.lockTerms);
    if (this.#expectedStoreId === undefined) return storage;
    try {
      await this.#openStore(storage);
      return storage;
    } catch (error) {
      await storage.close();
      throw error;
    }
  }

  /** Adds a timeout, because a silent server or a lost mount would otherwise block forever. */
  #withTimeout<T>(work: Promise<T>): Promise<T> {
    return withTimeout(work, this.#options.giveUpAfterMs * 2, (ms) =>
      storeTimeoutError(this.config.name, ms),
    );
  }

  #storeReplacedError(actualId: string): PlatformError {
    const { name, id } = this.config;
    const remedy = id === undefined ? 'start the services again' : `set stores.${name}.id to its id`;
    return new PlatformError(
      'store.changed',
      `The store ${name} was replaced by a different store: its id was ${this.#expectedStoreId!}, and now it is ${actualId}.`,
      {
        advice: `Check what is mounted or served there. If the new store is intended, ${remedy}.`,
        context: { store: name },
      },
    );
  }
}

export function storeTimeoutError(store: string, ms: number): PlatformError {
  return new PlatformError(
    'store.hangs',
    `The store ${store} did not answer within ${(ms / 1000).toFixed(1)} s.`,
    {
      advice: 'Check the server or the mount that holds the store.',
      retryable: true,
      context: { store },
    },
  );
}

function isStoreTimeoutError(error: unknown): boolean {
  return error instanceof PlatformError && error.code === 'store.hangs';
}

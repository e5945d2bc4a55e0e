import {
  openStore,
  readCredentialRing,
  requireCurrentMaintenanceKey,
  requireKeyBelongsToStore,
  type KeyRing,
  type RecoveredObject,
  type Store,
  selectClusters,
  applyPolicyLock,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { type Source } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { resolveCacheFolder, resolveRemoteCacheFolder, type CacheOptions } from './cache-folder.ts';
import { buildStoreOpeningOptions, addToKnownStores, requireStoreId } from './store-identity.ts';
import {
  chooseKeyRole,
  openGivenKey,
  prefetchKeyFiles,
  type GivenKeys,
  type KeyContext,
  type KeyPurpose,
} from './open-keys-from-options.ts';
import { withStoragePromise, withStorage, type StorageOptions } from './with-storage.ts';
import { openPastStore } from './past-store.ts';

interface StoreInvocation {
  readonly options: GivenKeys &
    CacheOptions & {
      readonly store: string;
      readonly api?: string | undefined;
      readonly apiKeyFile?: string | undefined;
      readonly allowRetiredKeys?: boolean | undefined;
      readonly retryTimeout: number | undefined;
      readonly asOf?: Date | undefined;
      readonly cluster?: string | undefined;
    };
  /** The command line, which names the command in the API's audit trail. */
  readonly words?: readonly string[];
  readonly sourceOf: (option: keyof GivenKeys) => Source;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly report: Report;
  readonly signal: AbortSignal;
}

/**
 * Opens the store with the given key for the duration of `work`. Objects that were overwritten or deleted are
 * read from their older versions, with a warning. A backup does not do that, because it stores the data
 * again.
 */
export async function withStore<T>(
  invocation: StoreInvocation,
  keyPurpose: KeyPurpose,
  work: (store: Store, ring: KeyRing) => Promise<T>,
  { usesAddressLock = false } = {},
): Promise<T> {
  const { options, sourceOf, environment, report, signal } = invocation;
  if (options.api !== undefined) return withStoreOfApi(options.api, invocation, work);
  return withStorage(options.store, buildStorageOptions(invocation), async (storage) => {
    const onOlderVersionUsed = keyPurpose === 'backup' ? undefined : createRecoveredObjectWarner(report);
    const keyContext: KeyContext = { given: options, sourceOf, environment, report, signal };
    const keyFilesPromise = prefetchKeyFiles(storage, keyPurpose, keyContext, onOlderVersionUsed);
    const store = await openStoreWithCache(storage, invocation, onOlderVersionUsed);
    const ring = await openGivenKey(store, keyPurpose, { ...keyContext, keyFiles: keyFilesPromise });
    if (keyPurpose === 'keep') await requireCurrentMaintenanceKey(store, ring, report.warn);
    if (!usesAddressLock && (keyPurpose === 'keep' || keyPurpose === 'backup'))
      await useLockPeriodOfPolicy(store, ring, invocation);
    return work(store, ring);
  });
}

async function withStoreOfApi<T>(
  api: string,
  invocation: StoreInvocation,
  work: (store: Store, ring: KeyRing) => Promise<T>,
): Promise<T> {
  const { options, words = ['unknown'], report } = invocation;
  const { withApiStore } = await import('../api/with-api-store.ts');
  return withApiStore(api, words, invocation, async ({ storage, recorder, ring }) => {
    const view = options.asOf === undefined ? storage : await openPastStore(storage, options.asOf, report);
    // With its id, the store also opens if it has lost its kloset.json.
    const withStoreId = { ...invocation, options: { ...options, storeId: ring.store } };
    const store = await openStoreWithCache(view, withStoreId, createRecoveredObjectWarner(report));
    requireStoreId(store, options.storeId);
    requireKeyBelongsToStore(store, ring, api);
    return work({ ...store, recorder }, { ...ring, allowsRetiredKeys: options.allowRetiredKeys });
  });
}

/** A command for several clusters keeps the period of the address, and the next lock extension applies each policy. */
async function useLockPeriodOfPolicy(
  store: Store,
  ring: KeyRing,
  { options, report }: StoreInvocation,
): Promise<void> {
  if (store.storage.lock === undefined) return;
  const [cluster, ...others] = await selectClusters(store, ring, options.cluster);
  if (cluster !== undefined && others.length === 0) await applyPolicyLock(cluster, report.warn);
}

/**
 * Like `withStore`, for backups. A writer key contains everything needed to start reading the cluster, so
 * `work` starts while the store is still opening. With the owner key it must wait, because the master keys
 * are in the store.
 */
export async function withStorePromiseForBackup<T>(
  invocation: StoreInvocation,
  work: (store: Store | Promise<Store>, ring: KeyRing) => Promise<T>,
): Promise<T> {
  const { options, sourceOf, environment, report } = invocation;
  if (chooseKeyRole(options, sourceOf, 'backup') !== 'writer') return withStore(invocation, 'backup', work);
  const writerKeyPath = options.writerKeyFile!;
  const ring = await readCredentialRing(writerKeyPath, 'writer', report.warn);
  return withStoragePromise(options.store, buildStorageOptions(invocation), (opening) => {
    const storePromise = opening.then(async (storage) => {
      const openedStore = await openStoreWithCache(storage, invocation);
      requireStoreId(openedStore, options.storeId);
      requireKeyBelongsToStore(openedStore, ring, writerKeyPath);
      await addToKnownStores(openedStore, environment);
      await openedStore.restoreRootFiles?.();
      await useLockPeriodOfPolicy(openedStore, ring, invocation);
      return openedStore;
    });
    storePromise.catch(() => undefined);
    return work(storePromise, ring);
  });
}

function buildStorageOptions({ options, report, signal }: StoreInvocation): StorageOptions {
  return { report, signal, retryTimeoutMs: options.retryTimeout, asOf: options.asOf };
}

function openStoreWithCache(
  storage: Storage,
  { options, environment, report }: StoreInvocation,
  onRecovered?: Store['onRecovered'],
): Promise<Store> {
  const cacheFolder = resolveCacheFolder(options, environment);
  const isStoreLocalOrUncached = resolveRemoteCacheFolder(storage.url, options, environment) === undefined;
  // A local store works equally well without a cache, so cache failures are not reported.
  const warnOfCacheFailure = isStoreLocalOrUncached ? () => undefined : report.warn;
  return openStore(storage, {
    ...buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report }),
    cache:
      cacheFolder === undefined
        ? undefined
        : { folder: cacheFolder, isBesideStore: isStoreLocalOrUncached, warn: warnOfCacheFailure },
    onRecovered,
  });
}

/** Returns a callback that warns once per object when an older version of the object is used. */
export function createRecoveredObjectWarner(report: Report): (recoveredObject: RecoveredObject) => void {
  const reportedNames = new Set<string>();
  return ({ name, was: damageKind, version, modified }) => {
    if (reportedNames.has(name)) return;
    reportedNames.add(name);
    report.warn(
      `${name} was ${damageKind}, so its intact version ${version} from ${modified.toISOString()} is used. Run \`etcd-kloset check\` for advice.`,
    );
  };
}

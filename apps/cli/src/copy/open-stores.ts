import { isBucketAddress } from '@etcd-kloset/storage/backends';
import { randomBytes } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import {
  CLUSTERS_PREFIX,
  isObjectError,
  KlosetStoreError,
  openStore,
  type Store,
  STORE_FILE,
} from '@etcd-kloset/kloset';
import { isStorageError, type Storage, StorageError } from '@etcd-kloset/storage';
import { type Invocation } from '../commands/command.ts';
import { type copyOptions } from '../commands/copy.ts';
import { resolveRemoteCacheFolder } from '../store/cache-folder.ts';
import { buildStoreOpeningOptions, requireStoreId } from '../store/store-identity.ts';
import {
  chooseKeyRole,
  type GivenKeys,
  type KeyContext,
  openGivenKey,
} from '../store/open-keys-from-options.ts';
import { withStorage } from '../store/with-storage.ts';
import { createRecoveredObjectWarner } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { type CopyKeys } from './copy-reencrypted.ts';

/**
 * Opens the source and the destination for the duration of `work`. Only the source falls back to older
 * versions of overwritten or deleted objects.
 */
export async function withSourceAndDestination<T>(
  { options, environment, report, signal }: Invocation<typeof copyOptions>,
  work: (from: Store, to: Store) => Promise<T>,
): Promise<T> {
  const storageOptions = { report, signal, retryTimeoutMs: options.retryTimeout };
  return withStorage(options.from, { ...storageOptions, asOf: options.asOf }, async (source) => {
    const cacheFolder = resolveRemoteCacheFolder(source.url, options, environment);
    const sourceStore = await openStore(source, {
      ...buildStoreOpeningOptions(source, { storeId: options.storeId, environment, report }),
      cache: cacheFolder === undefined ? undefined : { folder: cacheFolder, warn: report.warn },
      onRecovered: createRecoveredObjectWarner(report),
    });
    const destinationState = { isOpen: false };
    try {
      return await withStorage(options.to, storageOptions, async (target) => {
        if (await isSameLocation(source, target)) {
          throw new UsageError('--from and --to are the same store.', 'Give two different stores.');
        }
        const targetStore = await openStore(
          target,
          buildStoreOpeningOptions(target, { storeId: options.toStoreId, environment, report }),
        );
        destinationState.isOpen = true;
        requireStoreId(targetStore, options.toStoreId);
        return work(sourceStore, targetStore);
      });
    } catch (error) {
      throw destinationState.isOpen ? error : withInitAdvice(error, options);
    }
  });
}

/** Adds advice to create the destination if it does not exist yet. */
function withInitAdvice(
  error: unknown,
  { from, to, asOf }: Invocation<typeof copyOptions>['options'],
): unknown {
  if (!isKlosetError(error)) return error;
  const advice = `Create it first: ${suggestCommand('init', [to], { copyKeysFrom: from, asOf: asOf?.toISOString() })}`;
  const errorDetails = { advice, context: error.context, cause: error };
  const isStoreMissing = error.code === 'store.not-a-store' && error.context['object'] === undefined;
  if (error instanceof KlosetStoreError && isStoreMissing) {
    return new KlosetStoreError(error.code, error.message, errorDetails);
  }
  if (isStorageError(error) && error.code === 'storage.missing') {
    return new StorageError(error.code, error.message, errorDetails);
  }
  return error;
}

/**
 * Maps the usual key options to those of the destination. A maintenance key has no equivalent, because it
 * cannot encrypt.
 */
const DESTINATION_OPTION_NAMES = {
  writerKeyFile: 'toWriterKeyFile',
  identityFile: 'toIdentityFile',
  passphraseFile: 'toPassphraseFile',
  storeId: 'toStoreId',
} as const;

/**
 * Opens the keys of two stores that have different keys.
 *
 * @throws UsageError if one is not given; KlosetStoreError `key.*`
 */
export async function openSourceAndDestinationKeys(
  from: Store,
  to: Store,
  { options, sourceOf, environment, report, signal }: Invocation<typeof copyOptions>,
): Promise<CopyKeys> {
  const sourceKeyContext: KeyContext = { given: options, sourceOf, environment, report, signal };
  const targetKeyContext: KeyContext = {
    ...sourceKeyContext,
    given: {
      writerKeyFile: options.toWriterKeyFile,
      keeperKeyFile: undefined,
      identityFile: options.toIdentityFile,
      passphraseFile: options.toPassphraseFile,
      storeId: options.toStoreId,
    },
    storeIdOption: 'toStoreId',
    sourceOf: (option: keyof GivenKeys) =>
      option === 'keeperKeyFile' ? 'default' : sourceOf(DESTINATION_OPTION_NAMES[option]),
  };
  const missingKeyDescriptions = [
    ...(chooseKeyRole(sourceKeyContext.given, sourceKeyContext.sourceOf, 'decrypt') === 'owner'
      ? []
      : [`the owner key of ${from.storage.url} (--key-file or --passphrase-file)`]),
    ...(chooseKeyRole(targetKeyContext.given, targetKeyContext.sourceOf, 'backup') === undefined
      ? [`a key of ${to.storage.url} (--to-key-file or --to-passphrase-file)`]
      : []),
  ];
  if (missingKeyDescriptions.length > 0) {
    throw new UsageError(
      `The stores have different keys, so the snapshots must be re-encrypted. That needs ${missingKeyDescriptions.join(' and ')}.`,
      'Give the missing key, or create a destination with the same keys (etcd-kloset init NEW --copy-keys-from STORE), which needs no re-encryption.',
    );
  }
  return {
    from: await openGivenKey(from, 'decrypt', sourceKeyContext),
    to: await openGivenKey(to, 'backup', targetKeyContext),
  };
}

/**
 * Detects that two URLs refer to the same store. Copying a store onto itself would succeed without creating a
 * second copy.
 */
async function isSameLocation(first: Storage, second: Storage): Promise<boolean> {
  if (first.url === second.url) return true;
  if ([first, second].every(({ url }) => url.startsWith('file:'))) return isSameFolder(first.url, second.url);
  const bucketLocation = parseBucketLocation(first.url);
  if (bucketLocation !== parseBucketLocation(second.url) || !(await haveSameModificationTimes(first, second)))
    return false;
  return bucketLocation !== undefined || probeForSharedStorage(first, second);
}

async function isSameFolder(first: string, second: string): Promise<boolean> {
  const [firstStats, secondStats] = await Promise.all(
    [first, second].map((url) => stat(fileURLToPath(url), { bigint: true })),
  );
  return firstStats!.dev === secondStats!.dev && firstStats!.ino === secondStats!.ino;
}

/**
 * Returns the server or account, bucket and prefix of a URL. The other parameters do not affect the location.
 */
function parseBucketLocation(url: string): string | undefined {
  const { protocol, host, pathname, searchParams } = new URL(url);
  if (!isBucketAddress(url)) return undefined;
  const endpoint = searchParams.get('endpoint');
  // An Azure account identifies the location, whichever of its endpoints is used.
  const accountOrEndpoint =
    searchParams.get('account') ?? (endpoint === null ? '' : new URL(endpoint).origin);
  return `${protocol} ${accountOrEndpoint} ${host}${pathname}`;
}

/**
 * Compares modification times, in whole seconds as SFTP reports them. This tells most stores apart without
 * writing anything.
 */
async function haveSameModificationTimes(first: Storage, second: Storage): Promise<boolean> {
  const sampledObjectNames = [STORE_FILE];
  // A script may create two stores in the same second, so one more object is compared.
  for await (const { name } of first.list(CLUSTERS_PREFIX)) {
    sampledObjectNames.push(name);
    break;
  }
  for (const name of sampledObjectNames) {
    const [firstTime, secondTime] = await Promise.all(
      [first, second].map((storage) => readModificationSecond(storage, name)),
    );
    if (firstTime === undefined || firstTime !== secondTime) return false;
  }
  return true;
}

async function readModificationSecond(storage: Storage, name: string): Promise<number | undefined> {
  const stats = await storage.stat(name);
  return stats && Math.floor(stats.modified.getTime() / 1000);
}

/**
 * Writes a probe object to one storage and looks for it in the other. Comparing URLs is not enough, because links,
 * mounts, `~` and host aliases give one location several URLs. If writing is not permitted, the stores are assumed to
 * be different.
 */
async function probeForSharedStorage(first: Storage, second: Storage): Promise<boolean> {
  const probeObjectName = `same-place-${randomBytes(8).toString('hex')}`;
  if ((await ignoreObjectErrors(second.put(probeObjectName, []))) === undefined) return false;
  try {
    return (await first.stat(probeObjectName)) !== undefined;
  } finally {
    await ignoreObjectErrors(second.delete(probeObjectName));
  }
}

async function ignoreObjectErrors<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (isObjectError(error)) return undefined;
    throw error;
  }
}

import { REMOTE_BACKENDS } from '@etcd-kloset/storage/backends';
import { randomBytes } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { isKlosetError } from '@etcd-kloset/errors';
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
import { shellCommand } from '../output/shell-command.ts';
import { remoteCacheFolder } from '../store/cache-folder.ts';
import { buildStoreOpeningOptions, requireStoreId } from '../store/store-identity.ts';
import { chooseKey, type GivenKeys, type KeyContext, openGivenKey } from '../store/open-keys-from-options.ts';
import { withStorage } from '../store/with-storage.ts';
import { warnOncePerRecoveredObject } from '../store/with-store.ts';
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
  const use = { report, signal, retryTimeoutMs: options.retryTimeout };
  return withStorage(options.from, use, async (source) => {
    const folder = remoteCacheFolder(source.url, options, environment);
    const from = await openStore(source, {
      ...buildStoreOpeningOptions(source, { storeId: options.storeId, environment, report }),
      cache: folder === undefined ? undefined : { folder, warn: report.warn },
      onRecovered: warnOncePerRecoveredObject(report),
    });
    const second = { isOpen: false };
    try {
      return await withStorage(options.to, use, async (target) => {
        if (await isSameLocation(source, target)) {
          throw new UsageError('--from and --to are the same store.', 'Give two different stores.');
        }
        const to = await openStore(
          target,
          buildStoreOpeningOptions(target, { storeId: options.toStoreId, environment, report }),
        );
        second.isOpen = true;
        requireStoreId(to, options.toStoreId);
        return work(from, to);
      });
    } catch (error) {
      throw second.isOpen ? error : withInitAdvice(error, options);
    }
  });
}

/** Adds advice to create the destination if it does not exist yet. */
function withInitAdvice(error: unknown, { from, to }: { from: string; to: string }): unknown {
  if (!isKlosetError(error)) return error;
  const advice = `Create it first: ${shellCommand(['etcd-kloset', 'init', to, '--copy-keys-from', from])}`;
  const more = { advice, context: error.context, cause: error };
  const isNone = error.code === 'store.not-a-store' && error.context['object'] === undefined;
  if (error instanceof KlosetStoreError && isNone) {
    return new KlosetStoreError(error.code, error.message, more);
  }
  if (isStorageError(error) && error.code === 'storage.missing') {
    return new StorageError(error.code, error.message, more);
  }
  return error;
}

/**
 * Maps the usual key options to those of the destination. A maintenance key has no equivalent, because it
 * cannot encrypt.
 */
const TO_OPTION = {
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
export async function openCopyKeys(
  from: Store,
  to: Store,
  { options, sourceOf, environment, report, signal }: Invocation<typeof copyOptions>,
): Promise<CopyKeys> {
  const use: KeyContext = { given: options, sourceOf, environment, report, signal };
  const toUse: KeyContext = {
    ...use,
    given: {
      writerKeyFile: options.toWriterKeyFile,
      keeperKeyFile: undefined,
      identityFile: options.toIdentityFile,
      passphraseFile: options.toPassphraseFile,
      storeId: options.toStoreId,
    },
    storeIdOption: '--to-store-id',
    sourceOf: (option: keyof GivenKeys) =>
      option === 'keeperKeyFile' ? 'default' : sourceOf(TO_OPTION[option]),
  };
  const lacks = [
    ...(chooseKey(use.given, use.sourceOf, 'decrypt') === 'owner'
      ? []
      : [`the owner key of ${from.storage.url} (--key-file or --passphrase-file)`]),
    ...(chooseKey(toUse.given, toUse.sourceOf, 'backup') === undefined
      ? [`a key of ${to.storage.url} (--to-key-file or --to-passphrase-file)`]
      : []),
  ];
  if (lacks.length > 0) {
    throw new UsageError(
      `The stores have different keys, so the snapshots must be re-encrypted. That needs ${lacks.join(' and ')}.`,
      'Give the missing key, or create a destination with the same keys (etcd-kloset init NEW --copy-keys-from STORE), which needs no re-encryption.',
    );
  }
  return { from: await openGivenKey(from, 'decrypt', use), to: await openGivenKey(to, 'backup', toUse) };
}

/**
 * Detects that two URLs refer to the same store. Copying a store onto itself would succeed without creating a
 * second copy.
 */
async function isSameLocation(one: Storage, other: Storage): Promise<boolean> {
  if (one.url === other.url) return true;
  if ([one, other].every(({ url }) => url.startsWith('file:'))) return isSameFolder(one.url, other.url);
  const place = parseBucketLocation(one.url);
  if (place !== parseBucketLocation(other.url) || !(await haveSameModificationTimes(one, other)))
    return false;
  return place !== undefined || probeForSharedStorage(one, other);
}

async function isSameFolder(one: string, other: string): Promise<boolean> {
  const [a, b] = await Promise.all([one, other].map((url) => stat(fileURLToPath(url), { bigint: true })));
  return a!.dev === b!.dev && a!.ino === b!.ino;
}

/**
 * Returns the server or account, bucket and prefix of a URL. The other parameters do not affect the location.
 */
function parseBucketLocation(url: string): string | undefined {
  const { protocol, host, pathname, searchParams } = new URL(url);
  if (!REMOTE_BACKENDS.some(({ scheme, isBucket }) => isBucket && protocol === `${scheme}:`))
    return undefined;
  const endpoint = searchParams.get('endpoint');
  // An Azure account identifies the location, whichever of its endpoints is used.
  const server = searchParams.get('account') ?? (endpoint === null ? '' : new URL(endpoint).origin);
  return `${protocol} ${server} ${host}${pathname}`;
}

/**
 * Compares modification times, in whole seconds as SFTP reports them. This tells most stores apart without
 * writing anything.
 */
async function haveSameModificationTimes(one: Storage, other: Storage): Promise<boolean> {
  const names = [STORE_FILE];
  // A script may create two stores in the same second, so one more object is compared.
  for await (const { name } of one.list(CLUSTERS_PREFIX)) {
    names.push(name);
    break;
  }
  for (const name of names) {
    const [here, there] = await Promise.all([one, other].map((storage) => modifiedAtSecond(storage, name)));
    if (here === undefined || here !== there) return false;
  }
  return true;
}

async function modifiedAtSecond(storage: Storage, name: string): Promise<number | undefined> {
  const found = await storage.stat(name);
  return found && Math.floor(found.modified.getTime() / 1000);
}

/**
 * Writes a probe object to one storage and looks for it in the other. Links, mounts, `~` and host aliases
 * mean that URLs cannot reveal this. If writing is not permitted, the stores are assumed to be different.
 */
async function probeForSharedStorage(one: Storage, other: Storage): Promise<boolean> {
  const name = `same-place-${randomBytes(8).toString('hex')}`;
  if ((await ignoreObjectErrors(other.put(name, []))) === undefined) return false;
  try {
    return (await one.stat(name)) !== undefined;
  } finally {
    await ignoreObjectErrors(other.delete(name));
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

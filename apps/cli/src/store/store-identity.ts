import { appendFile, open, readFile } from 'node:fs/promises';
import path from 'node:path';
import { type OpenStoreOptions, type Store } from '@etcd-kloset/kloset';
import { chownFile, createFolderInheritingOwner, type Owner, type Storage } from '@etcd-kloset/storage';
import { CliError, RefusalWithOffer } from '../cli-error.ts';
import { type Report } from '../output/report.ts';
import { resolveXdgFolder } from './cache-folder.ts';

interface Expected {
  /** The value of `--store-id`. */
  readonly storeId: string | undefined;
  /** The option that gives this store's expected id. Default: `storeId` */
  readonly storeIdOption?: 'toStoreId' | undefined;
  /** The store ids written in the owner's identity files. */
  readonly named?: readonly string[] | undefined;
  readonly environment: Environment;
}

/**
 * Options for opening a store that may have lost its `kloset.json`. The loss is reported as a warning. A
 * backup copy of that file is accepted only if it has the id given with `--store-id`, or an id seen at this
 * URL before.
 */
export function buildStoreOpeningOptions(
  { url }: Pick<Storage, 'url'>,
  {
    storeId,
    environment,
    report,
  }: {
    readonly storeId?: string | undefined;
    readonly environment: Expected['environment'];
    readonly report: Pick<Report, 'warn'>;
  },
): Pick<OpenStoreOptions, 'warn' | 'expectedIds'> {
  return {
    warn: report.warn,
    expectedIds: async () =>
      storeId === undefined ? openKnownStores(environment).listIdsSeenAt(url) : [storeId],
  };
}

/** @throws CliError `store.changed` if the store does not have the id given with `--store-id` */
export function requireStoreId({ id, storage }: Store, expectedId: string | undefined): void {
  if (expectedId === undefined || expectedId === id) return;
  throw new CliError('store.changed', `the store in ${storage.url} is ${id}, not ${expectedId}`, {
    advice:
      'Check the URL and the id. If both are right, the store has been replaced: use a copy of the original one.',
    context: { store: storage.url },
  });
}

/**
 * Refuses a store that is not the expected one.
 *
 * Anyone who knows an owner's public key can create a store that the owner's key opens, so a party that
 * controls the storage could swap the whole store. The store's id is therefore compared with the first of
 * these that exists: `--store-id`, the ids that this machine has seen at the URL, and the id in the identity
 * file. An id that `--store-id` has named is remembered.
 *
 * @throws CliError `store.changed`
 */
export async function verifyStoreIdentity(
  store: Store,
  { storeId, storeIdOption, named = [], environment }: Expected,
): Promise<void> {
  const { id, storage } = store;
  requireStoreId(store, storeId);
  if (storeId !== undefined) return addToKnownStores(store, environment);
  const knownIds = await openKnownStores(environment).listIdsSeenAt(storage.url);
  const expectedIds = knownIds.length > 0 ? knownIds : named;
  if (expectedIds.length === 0 || expectedIds.includes(id)) return;
  throw new RefusalWithOffer(
    { option: storeIdOption ?? 'storeId', value: id },
    'store.changed',
    knownIds.length > 0
      ? `the store in ${storage.url} has changed: its id is ${id}, and was ${knownIds.at(-1)!}`
      : `the identity file was created for the store ${named.join(', ')}, but the store in ${storage.url} is ${id}`,
    {
      advice:
        'The store may have been replaced with a forged one. Compare its id with your recovery sheet, or with the output of `init`. If it is a store of yours, name it once:',
      context: { store: storage.url },
    },
  );
}

/**
 * Records the id of a store that is known to be authentic: it was just created, the user has named it, or
 * a key matched it.
 */
export async function addToKnownStores(
  { id, storage }: Store,
  environment: Expected['environment'],
): Promise<void> {
  await openKnownStores(environment).add(storage.url, id);
}

/** Advice that is printed whenever an owner key is created. */
export function formatStoreIdAdvice({ id }: Store): string {
  return `Keep the store's location and id together with the key. With --store-id ${id}, any other store is rejected.`;
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The S3 URL parameters that identify the location. The others only control how objects are written, and may
 * change.
 */
const LOCATION_PARAMETERS = ['endpoint', 'profile'] as const;

/**
 * Remembers which store was opened at which URL, like ssh's known_hosts: a text file with an id and a URL on
 * each line. One URL can have several ids, for example when backup disks are rotated.
 */
interface KnownStores {
  /** Returns the ids seen at this URL, oldest first. */
  listIdsSeenAt(address: string): Promise<readonly string[]>;
  /** Does nothing if the file cannot be written, because that must not fail a backup. */
  add(address: string, id: string): Promise<void>;
}

export function openKnownStores(environment: Environment): KnownStores {
  const folder = resolveXdgFolder('state', environment);
  const knownStoresFile = folder && path.join(folder, 'known-stores');
  const findIdsAtAddress = async (address: string): Promise<readonly string[]> => {
    if (knownStoresFile === undefined) return [];
    const text = await readFile(knownStoresFile, 'utf8').catch(() => '');
    const location = normalizeLocation(address, environment);
    return text.split(/\r?\n/).flatMap((line) => {
      const [, id, recordedLocation] = /^([0-9a-f]{32}) (.*)$/.exec(line) ?? [];
      return id !== undefined && recordedLocation === location ? [id] : [];
    });
  };
  return {
    listIdsSeenAt: findIdsAtAddress,
    async add(address, id) {
      if (knownStoresFile === undefined || (await findIdsAtAddress(address)).includes(id)) return;
      try {
        const folderOwner = await createFolderInheritingOwner(path.dirname(knownStoresFile), 0o700);
        if (folderOwner !== undefined) await createFileWithOwner(knownStoresFile, folderOwner);
        // A single write keeps lines of concurrent processes from interleaving.
        await appendFile(knownStoresFile, `${id} ${normalizeLocation(address, environment)}\n`, {
          mode: 0o600,
        });
      } catch {
        // A failure to write the known-stores file must not fail a backup.
      }
    },
  };
}

/**
 * Creates the file for the owner of its folder. `sudo` may keep the user's home, and that user could not
 * write to a file of root.
 */
async function createFileWithOwner(file: string, owner: Owner): Promise<void> {
  const newFileHandle = await open(file, 'ax', 0o600).catch(() => undefined);
  if (newFileHandle === undefined) return;
  try {
    await chownFile(newFileHandle, owner);
  } finally {
    await newFileHandle.close();
  }
}

function normalizeLocation(address: string, environment: Environment): string {
  if (!address.startsWith('s3:')) return address;
  const { searchParams } = new URL(address);
  const normalizedUrl = new URL(address.replace(/\?.*/, ''));
  // The AWS SDK reads the endpoint from these variables.
  const defaultEndpoint = environment['AWS_ENDPOINT_URL_S3'] ?? environment['AWS_ENDPOINT_URL'];
  for (const name of LOCATION_PARAMETERS) {
    const parameterValue = searchParams.get(name) ?? (name === 'endpoint' ? defaultEndpoint : undefined);
    if (parameterValue !== undefined) normalizedUrl.searchParams.set(name, parameterValue);
  }
  return normalizedUrl.href;
}

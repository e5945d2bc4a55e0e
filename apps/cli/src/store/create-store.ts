import { chmod, readdir, stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import {
  CLUSTERS_PREFIX,
  createMasterBundle,
  createStore,
  KEY_FOLDER,
  KlosetStoreError,
  type MasterBundle,
  requireNoFatalLifecycleRules,
  type Store,
  STORE_FILE,
} from '@etcd-kloset/kloset';
import { createStoreWithCopiedKeys, type StoreLike } from '@etcd-kloset/replication';
import { type Storage } from '@etcd-kloset/storage';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type initOptions } from '../commands/init.ts';
import { type Report } from '../output/report.ts';
import {
  type CreatedOwner,
  createOwnerKeyFile,
  type NewOwner,
  buildNotPostQuantumWarning,
} from './new-owners.ts';
import { type LocksDocument, testObjectLocks } from './object-locks.ts';
import { addToKnownStores, openKnownStores } from './store-identity.ts';
import { warnIfNoConditionalWrites } from './with-storage.ts';

/**
 * The timeout is short: when a store is created, its address is used for the first time, so an unreachable server is
 * more likely a typing mistake than an outage.
 */
export const RETRY_TIMEOUT_MS = 5000;

/** Creates a store with new master keys. Call {@link prepareEmptyLocation} first. */
export async function createStoreForOwners(
  storage: Storage,
  owners: readonly NewOwner[],
  { environment, report, signal }: Pick<Invocation<typeof initOptions>, 'environment' | 'report' | 'signal'>,
): Promise<{ store: Store; bundle: MasterBundle; createdOwners: readonly CreatedOwner[] }> {
  const writtenIdentityFiles: string[] = [];
  try {
    const masterKeyBundle = createMasterBundle();
    const createdOwners: CreatedOwner[] = [];
    for (const owner of owners) {
      signal.throwIfAborted();
      createdOwners.push(
        await createOwnerKeyFile(masterKeyBundle, owner, (file) => writtenIdentityFiles.push(file)),
      );
    }
    const keyFiles = createdOwners.map(({ keyFile }) => keyFile);
    const store = await createStore(storage, masterKeyBundle.store, keyFiles, undefined, report.warn);
    await addToKnownStores(store, environment);
    const notPostQuantumWarning = buildNotPostQuantumWarning(createdOwners);
    if (notPostQuantumWarning !== undefined) report.warn(notPostQuantumWarning);
    warnIfNoConditionalWrites(storage, report);
    return { store, bundle: masterKeyBundle, createdOwners };
  } catch (error) {
    if (writtenIdentityFiles.length > 0) {
      report.warn(
        `creating the store failed, but ${writtenIdentityFiles.join(', ')} was already written. Delete it unless the store turns out to exist`,
      );
    }
    throw error;
  }
}

/** Tests an empty location, and creates a store there that the keys of `source` open. */
export async function createStoreWithKeysOf(
  source: Store,
  storage: Storage,
  { environment, report, signal }: Pick<Invocation<typeof initOptions>, 'environment' | 'report' | 'signal'>,
): Promise<{ createdStore: StoreLike; objectLockStatus: LocksDocument }> {
  await prepareEmptyLocation(storage, report);
  (await requireNoFatalLifecycleRules(storage, signal)).forEach(report.warn);
  const objectLockStatus = await testObjectLocks(storage, { report, signal, isNew: true });
  const createdStore = await createStoreWithCopiedKeys(storage, source, report.warn);
  // No key has verified the source, so its copy gets no more trust than this machine has in the source.
  if ((await openKnownStores(environment).listIdsSeenAt(source.storage.url)).includes(source.id))
    await addToKnownStores(createdStore.store, environment);
  warnIfNoConditionalWrites(storage, report);
  return { createdStore, objectLockStatus };
}

/**
 * Checks that the location is free, before anything is created there. An existing local folder is made as
 * private as a new one would be.
 *
 * @throws KlosetStoreError `store.exists`; CliError `store.other-files`
 */
export async function prepareEmptyLocation(
  storage: Storage,
  report: Pick<Report, 'note' | 'warn'>,
): Promise<void> {
  const storeExists =
    (await storage.stat(STORE_FILE)) !== undefined || (await storage.folders(CLUSTERS_PREFIX)).length > 0;
  if (storeExists) {
    throw new KlosetStoreError('store.exists', `there is a store in ${storage.url} already`, {
      advice: 'Use the existing store, or choose an empty location for the new one.',
    });
  }
  const foreignFiles = await listForeignFiles(storage);
  if (foreignFiles.length > 0) {
    const shownNames = foreignFiles.slice(0, 3).join(', ') + (foreignFiles.length > 3 ? ', …' : '');
    throw new CliError('store.other-files', `${storage.url} already contains other files: ${shownNames}`, {
      advice: `A store needs a folder of its own. Give an empty or new folder, such as ${storage.url}/etcd-kloset`,
      context: { store: storage.url },
    });
  }
  if (storage.url.startsWith('file:')) await closeFolderToOtherUsers(fileURLToPath(storage.url), report);
}

/**
 * Lists the files that block a new store. Leftovers of an interrupted `init`, hidden files and `lost+found`
 * do not count.
 */
async function listForeignFiles(storage: Storage): Promise<string[]> {
  if (storage.url.startsWith('file:')) {
    const names = await readdir(fileURLToPath(storage.url));
    return names.filter(
      (name) => !name.startsWith('.') && name !== 'lost+found' && `${name}/` !== KEY_FOLDER,
    );
  }
  // A bucket prefix need not be empty: objects from earlier lock tests may be undeletable.
  if (!storage.url.startsWith('sftp:')) return [];
  for await (const { name } of storage.list('')) if (!name.startsWith(KEY_FOLDER)) return [name];
  return [];
}

/**
 * Removes other users' access to the folder. Group access is kept only if the group can write, because
 * read-only access usually just comes from the umask.
 */
async function closeFolderToOtherUsers(
  folder: string,
  { note, warn }: Pick<Report, 'note' | 'warn'>,
): Promise<void> {
  const { mode } = await stat(folder);
  if ((mode & 0o007) === 0) return;
  const restrictedMode = mode & ((mode & 0o020) === 0 ? 0o7700 : 0o7770);
  try {
    await chmod(folder, restrictedMode);
    note(
      `closed ${folder} to other users, because a store contains key files: mode ${restrictedMode.toString(8)}`,
    );
  } catch {
    warn(`every user of this machine can read the key files in ${folder}: its mode cannot be changed`);
  }
}

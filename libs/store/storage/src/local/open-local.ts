import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { StorageError } from '../storage-error.ts';
import { type OpenOptions, type Storage } from '../storage.ts';
import { type Disk, systemDisk } from './disk.ts';
import { translateSystemError, hasSystemCode } from './system-error.ts';
import { removeStaleTemporaryFiles } from './temporary-file.ts';
import { createLocalStorage } from './local-storage.ts';
import { openFileTree, temporaryFolderName } from './file-tree.ts';
import { assertHardLinksSupported } from './put-object.ts';
import { isFolderSyncUnsupported } from './folders.ts';
import { redactUrl } from '../addresses.ts';

export async function openFileUrl(url: string, options: OpenOptions): Promise<Storage> {
  return openLocal(parseFileUrl(url), options);
}

/**
 * Converts a file URL to an absolute path. Anything that the URL parser would silently drop or repair is
 * rejected, so that backups never go to an unintended folder.
 */
function parseFileUrl(url: string): string {
  if (!/^file:\/\/\//i.test(url)) {
    throw badFileUrlError(url, 'Write file:/// and an absolute path, or just the path.');
  }
  if (/[?#]/.test(url)) {
    throw badFileUrlError(
      url,
      'Write ? as %3F and # as %23 when they are part of the path, or give the plain path.',
    );
  }
  let path: string;
  try {
    path = fileURLToPath(url);
  } catch (cause) {
    throw badFileUrlError(url, 'Give the plain path instead.', cause);
  }
  if (path.includes('\0')) throw badFileUrlError(url, 'A path cannot have a zero byte in it.');
  return path.length > 1 && path.endsWith('/') ? path.replace(/\/+$/, '') : path;
}

function badFileUrlError(url: string, advice: string, cause?: unknown): StorageError {
  return new StorageError('storage.bad-url', `${redactUrl(url)} does not name a folder on this machine.`, {
    advice,
    cause,
  });
}

/** Opens a folder as a storage. With `create`, the folder and its parents are created with mode 0700. */
export async function openLocal(
  folder: string,
  { create: shouldCreate = false }: OpenOptions,
  disk: Disk = systemDisk,
  url: string = pathToFileURL(folder).href,
): Promise<Storage> {
  // Normalise the root, because it is compared with normalised paths.
  const root = path.normalize(folder);
  let wasCreated = false;
  try {
    if (shouldCreate) wasCreated = await createFolderAndParents(disk, root);
    const tree = await openFileTree(root, disk, url);
    if (shouldCreate) await assertHardLinksSupported(tree);
    const staleFileRemovalPromise = removeStaleTemporaryFiles(tree);
    if (disk.isRemote === true) tree.cleanup.add(staleFileRemovalPromise);
    else await staleFileRemovalPromise;
    return createLocalStorage(tree);
  } catch (error) {
    if (wasCreated) await removeEmptyFolders(disk, path.join(root, temporaryFolderName), root);
    const operationDescription = shouldCreate
      ? 'create or open the folder of the store'
      : 'open the folder of the store';
    throw translateSystemError(error, operationDescription, url);
  }
}

/** Creates a folder and its parents durably. Returns false if the folder already existed. */
async function createFolderAndParents(disk: Disk, folder: string): Promise<boolean> {
  const parentFolder = path.dirname(folder);
  let outcome = await tryMakeFolder(disk, folder);
  if (outcome === 'nothing-above') {
    await createFolderAndParents(disk, parentFolder);
    outcome = await tryMakeFolder(disk, folder);
    if (outcome === 'nothing-above') throw cannotCreateError(folder);
  }
  await syncFolderIfPossible(disk, parentFolder);
  return outcome === 'made';
}

async function tryMakeFolder(disk: Disk, folder: string): Promise<'made' | 'exists' | 'nothing-above'> {
  try {
    await disk.makeFolder(folder, 0o700);
    return 'made';
  } catch (error) {
    // Opening the store later checks that the existing entry is a folder.
    if (hasSystemCode(error, 'EEXIST', 'ENOTDIR')) return 'exists';
    if (hasSystemCode(error, 'ENOENT') && path.dirname(folder) !== folder) return 'nothing-above';
    throw error;
  }
}

/** Creates the error for file systems such as /proc, where mkdir fails with ENOENT although the parent exists. */
function cannotCreateError(folder: string): StorageError {
  return new StorageError('storage.missing', `The store folder ${folder} cannot be created there.`, {
    advice: 'Give a folder on a disk that you can write to.',
  });
}

/** Flushes a parent folder if possible. It may belong to another user and be unreadable. */
async function syncFolderIfPossible(disk: Disk, folder: string): Promise<void> {
  try {
    await disk.syncFolder(folder);
  } catch (error) {
    if (!isFolderSyncUnsupported(error) && !hasSystemCode(error, 'EACCES', 'ENOENT', 'ENOTDIR')) throw error;
  }
}

/** Cleans up after a failure. Errors are ignored, and folders that are not empty remain. */
async function removeEmptyFolders(disk: Disk, ...folders: readonly string[]): Promise<void> {
  for (const folder of folders) await Promise.allSettled([disk.removeFolder(folder)]);
}

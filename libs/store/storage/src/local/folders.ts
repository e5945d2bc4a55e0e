import path from 'node:path';
import { StorageError } from '../storage-error.ts';
import { type Disk } from './disk.ts';
import { hasSystemCode } from './system-error.ts';

/** Creates and flushes the folders under `root`, and caches which ones exist. */
export interface Folders {
  /**
   * Creates the folder and its parents durably. Throws `storage.not-an-object` if a file or link is in the
   * way.
   */
  ensure(folder: string): Promise<void>;
  /** Flushes the folder, so that its current entries survive a power failure. */
  sync(folder: string): Promise<void>;
  /** Whether the folder exists. Throws `storage.not-an-object` if its path contains a symbolic link. */
  exists(folder: string): Promise<boolean>;
  /** Records that the caller has just seen this folder and that it is not a link. */
  markAsExisting(folder: string): void;
  /** Drops the folder and its parents from the cache, because one of them was removed. */
  evictWithParents(folder: string): void;
  /** Returns the cached direct subfolders of a folder. */
  listCachedSubfolders(folder: string): string[];
}

/**
 * @param mode the mode of new folders, before the umask
 * @param canFlushFolders false if the file system cannot flush folders, in which case flushing is skipped
 */
export function createFolderManager(
  disk: Disk,
  root: string,
  mode: number,
  canFlushFolders: boolean,
): Folders {
  const creationByFolder = new Map<string, Promise<void>>();
  // The folders are grouped by parent, so that a listing does not search those of all other clusters.
  const knownFoldersByParent = new Map<string, Set<string>>();
  const flushFolder = createCoalescingFolderFlush(async (folder) => {
    if (canFlushFolders) await disk.syncFolder(folder);
  });

  function markAsExisting(folder: string): void {
    const parentFolder = path.dirname(folder);
    knownFoldersByParent.set(
      parentFolder,
      (knownFoldersByParent.get(parentFolder) ?? new Set<string>()).add(folder),
    );
  }

  /**
   * Creates a folder and flushes its parent, once per opened storage. The parent is flushed even if the
   * folder existed, because the process that created it may not have flushed it.
   */
  async function createFolder(folder: string): Promise<void> {
    const parentFolder = path.dirname(folder);
    // On a remote disk, check the whole path concurrently to save round trips.
    const earlyExistsPromise = disk.isRemote === true ? exists(folder) : undefined;
    earlyExistsPromise?.catch(() => undefined);
    await ensureFolder(parentFolder);
    // If folders cannot be flushed, an existing folder needs no further work.
    if (!canFlushFolders && (await (earlyExistsPromise ?? exists(folder)))) return;
    try {
      await disk.makeFolder(folder, mode);
    } catch (error) {
      if (!hasSystemCode(error, 'EEXIST')) throw error;
      if (!(await exists(folder))) throw fileInTheWayError(path.relative(root, folder));
    }
    await flushFolder(parentFolder);
    markAsExisting(folder);
  }

  function ensureFolder(folder: string): Promise<void> {
    if (folder === root) return Promise.resolve();
    const cachedCreation = creationByFolder.get(folder);
    if (cachedCreation !== undefined) return cachedCreation;
    const pendingCreation = createFolder(folder);
    creationByFolder.set(folder, pendingCreation);
    pendingCreation.catch(() => creationByFolder.delete(folder));
    return pendingCreation;
  }

  async function exists(folder: string): Promise<boolean> {
    if (folder === root || knownFoldersByParent.get(path.dirname(folder))?.has(folder) === true) return true;
    // On a remote disk, check all levels concurrently. The result is ignored if a parent turns out to be a
    // link.
    const earlyIsFolderPromise = disk.isRemote === true ? isFolder(folder) : undefined;
    earlyIsFolderPromise?.catch(() => undefined);
    if (!(await exists(path.dirname(folder)))) return false;
    if (!(await (earlyIsFolderPromise ?? isFolder(folder)))) return false;
    markAsExisting(folder);
    return true;
  }

  async function isFolder(folder: string): Promise<boolean> {
    try {
      const stats = await disk.lstat(folder);
      if (stats.isSymbolicLink()) throw symlinkError(path.relative(root, folder));
      return stats.isDirectory();
    } catch (error) {
      if (hasSystemCode(error, 'ENOENT')) return false;
      throw error;
    }
  }

  function evictWithParents(folder: string): void {
    for (let currentFolder = folder; currentFolder !== root; currentFolder = path.dirname(currentFolder)) {
      creationByFolder.delete(currentFolder);
      knownFoldersByParent.get(path.dirname(currentFolder))?.delete(currentFolder);
    }
  }

  return {
    ensure: ensureFolder,
    sync: flushFolder,
    exists,
    markAsExisting,
    evictWithParents,
    listCachedSubfolders: (folder) => [...(knownFoldersByParent.get(folder) ?? [])],
  };
}

const advice = 'Check that path. Only etcd-kloset should create files inside a store.';

function symlinkError(name: string): StorageError {
  return new StorageError(
    'storage.not-an-object',
    `${name} is a symbolic link; links inside a store are not followed.`,
    { advice },
  );
}

function fileInTheWayError(name: string): StorageError {
  return new StorageError(
    'storage.not-an-object',
    `${name} should be a folder of the store, but is a file.`,
    { advice },
  );
}

/**
 * Flushes folders, with at most one flush per folder at a time. Callers that arrive during a flush share the
 * next one, because the running flush may have started before their change.
 */
export function createCoalescingFolderFlush(
  syncFolder: (folder: string) => Promise<void>,
): (folder: string) => Promise<void> {
  const runningFlushByFolder = new Map<string, Promise<void>>();
  const queuedFlushByFolder = new Map<string, Promise<void>>();

  function startFlush(folder: string): Promise<void> {
    const flush = syncFolder(folder).finally(() => runningFlushByFolder.delete(folder));
    runningFlushByFolder.set(folder, flush);
    return flush;
  }

  return (folder) => {
    const queuedFlush = queuedFlushByFolder.get(folder);
    if (queuedFlush !== undefined) return queuedFlush;
    const runningFlush = runningFlushByFolder.get(folder);
    if (runningFlush === undefined) return startFlush(folder);

    const startQueuedFlush = (): Promise<void> => {
      queuedFlushByFolder.delete(folder);
      return startFlush(folder);
    };
    // Start the next flush even if this one fails. Its own callers receive that error.
    const nextFlush = runningFlush.then(startQueuedFlush, startQueuedFlush);
    queuedFlushByFolder.set(folder, nextFlush);
    return nextFlush;
  };
}

/**
 * True if the file system cannot flush folders, as with some network and FUSE file systems. Durability then
 * depends on the server.
 */
export function isFolderSyncUnsupported(error: unknown): boolean {
  return hasSystemCode(error, 'EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF');
}

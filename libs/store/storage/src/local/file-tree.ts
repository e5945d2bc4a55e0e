import { type Stats } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { StorageError } from '../storage-error.ts';
import { type Disk } from './disk.ts';
import { isFolderSyncUnsupported, createFolderManager, type Folders } from './folders.ts';
import { hasSystemCode } from './system-error.ts';
import { withFileOwner, chooseOwnerForNewFiles } from './file-ownership.ts';

/** The leading dot makes this an invalid object name, so it cannot collide with an object. */
export const temporaryFolderName = '.tmp';

/** An opened folder tree and the state that its operations share. */
export interface FileTree {
  readonly root: string;
  readonly url: string;
  readonly disk: Disk;
  readonly folders: Folders;
  readonly durableFolders: boolean;
  /** Where files are written before they are linked to their final name. */
  readonly temporaryFolder: string;
  readonly cleanup: BackgroundCleanup;
  /**
   * Throws `storage.missing` unless the root is still the folder that was opened. It is called whenever
   * something is not found, so that an unmounted disk is not mistaken for an empty store and no write to its empty
   * mount point is reported as successful.
   */
  assertRootUnchanged(): Promise<void>;
}

/**
 * Opens a folder tree. Throws `storage.missing`, `storage.not-a-folder` or a system error.
 *
 * @param url the canonical address, for messages
 */
export async function openFileTree(
  root: string,
  givenDisk: Disk,
  url: string = pathToFileURL(root).href,
): Promise<FileTree> {
  const rootStats = await statRootFolder(givenDisk, root, url);
  const ownerForNewFiles = givenDisk.isRemote === true ? undefined : chooseOwnerForNewFiles(rootStats);
  const disk = ownerForNewFiles === undefined ? givenDisk : withFileOwner(givenDisk, ownerForNewFiles);
  const canFlushFolders = await canSyncFolders(disk, root);

  return {
    root,
    url,
    disk,
    durableFolders: canFlushFolders,
    temporaryFolder: path.join(root, temporaryFolderName),
    cleanup: createBackgroundCleanup(),
    // New folders inherit the permissions that the owner chose for the root.
    folders: createFolderManager(disk, root, rootStats.mode & 0o777, canFlushFolders),
    async assertRootUnchanged() {
      const currentRootStats = await statRootFolder(disk, root, url);
      if (currentRootStats.dev !== rootStats.dev || currentRootStats.ino !== rootStats.ino)
        throw missingStoreFolderError(url, 'was replaced or unmounted');
    },
  };
}

async function statRootFolder(disk: Disk, root: string, url: string): Promise<Stats> {
  let stats: Stats;
  try {
    stats = await disk.stat(root);
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT')) throw missingStoreFolderError(url, 'does not exist', error);
    if (hasSystemCode(error, 'ENOTDIR')) throw notAFolderError(url, error);
    throw error;
  }
  if (!stats.isDirectory()) throw notAFolderError(url);
  return stats;
}

async function canSyncFolders(disk: Disk, root: string): Promise<boolean> {
  try {
    await disk.syncFolder(root);
    return true;
  } catch (error) {
    if (isFolderSyncUnsupported(error)) return false;
    throw error;
  }
}

function missingStoreFolderError(url: string, problem: string, cause?: unknown): StorageError {
  return new StorageError('storage.missing', `The store's folder ${url} ${problem}.`, {
    advice:
      'Check the path, and that the disk is mounted. If the store was never created, run `etcd-kloset init`.',
    cause,
  });
}

function notAFolderError(url: string, cause?: unknown): StorageError {
  return new StorageError('storage.not-a-folder', `The store location ${url} is not a folder.`, {
    advice: 'Give the path of a folder.',
    cause,
  });
}

/**
 * Background removal of temporary files, which on a remote disk would cost each put a round trip. `close`
 * waits for it. Failures are ignored, because `removeStaleTemporaryFiles` removes the files later.
 */
interface BackgroundCleanup {
  add(work: Promise<unknown>): void;
  waitUntilIdle(): Promise<void>;
}

function createBackgroundCleanup(): BackgroundCleanup {
  const runningWork = new Set<Promise<unknown>>();
  return {
    add(work) {
      runningWork.add(work);
      const untrackWork = (): void => void runningWork.delete(work);
      work.then(untrackWork, untrackWork);
    },
    async waitUntilIdle() {
      while (runningWork.size > 0) await Promise.allSettled(runningWork);
    },
  };
}

import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { type Disk } from './disk.ts';
import { hasSystemCode } from './system-error.ts';

/**
 * Files that root creates in another user's folder belong to root, and that user can neither read nor delete
 * them. One manual backup as root would then break the backups of a service user. So files created by root
 * get the owner and group of their folder.
 */

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const ROOT = 0;

/**
 * Returns the owner that new files should get, or undefined if the process is not root or the folder belongs
 * to root.
 */
export function chooseOwnerForNewFiles({ uid, gid }: Owner): Owner | undefined {
  return process.geteuid?.() === ROOT && (uid !== ROOT || gid !== ROOT) ? { uid, gid } : undefined;
}

/** Wraps a disk so that new files and folders belong to this owner. */
export function withFileOwner(disk: Disk, owner: Owner): Disk {
  return {
    ...disk,
    async create(filePath) {
      const fileHandle = await disk.create(filePath);
      await chownFile(fileHandle, owner);
      return fileHandle;
    },
    async makeFolder(folder, mode) {
      await disk.makeFolder(folder, mode);
      await chownFolder(folder, owner);
    },
  };
}

/**
 * Creates a folder and its parents. When running as root, they get the owner of the nearest existing folder.
 *
 * @returns the owner that files in the folder should get, as `chooseOwnerForNewFiles` returns it
 */
export async function createFolderInheritingOwner(folder: string, mode: number): Promise<Owner | undefined> {
  const absolutePath = path.resolve(folder);
  const firstCreatedFolder = await mkdir(absolutePath, { recursive: true, mode });
  if (process.geteuid?.() !== ROOT) return undefined;
  const owner = chooseOwnerForNewFiles(
    await stat(firstCreatedFolder === undefined ? absolutePath : path.dirname(firstCreatedFolder)),
  );
  if (owner === undefined || firstCreatedFolder === undefined) return owner;
  const createdFolders = [absolutePath];
  while (createdFolders[0] !== firstCreatedFolder) createdFolders.unshift(path.dirname(createdFolders[0]!));
  for (const createdFolder of createdFolders) await chownFolder(createdFolder, owner);
  return owner;
}

/**
 * Changes the owner of a new file. It uses the handle, because the path could have been replaced in the
 * meantime.
 */
export async function chownFile(fileHandle: Pick<FileHandle, 'chown'>, { uid, gid }: Owner): Promise<void> {
  try {
    await fileHandle.chown(uid, gid);
  } catch (error) {
    // Some file systems have no owners, and network file systems may map root to an unprivileged user.
    if (!hasSystemCode(error, 'EPERM', 'EINVAL', 'ENOTSUP', 'ENOSYS')) throw error;
  }
}

/**
 * Hands everything that root owns in a folder tree to the folder's owner. Use it for folders that other
 * programs write to.
 */
export async function chownRootFilesToFolderOwner(folder: string): Promise<void> {
  const owner = chooseOwnerForNewFiles(await stat(folder));
  if (owner !== undefined) await chownRootFilesRecursively(folder, owner);
}

async function chownRootFilesRecursively(folder: string, owner: Owner): Promise<void> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const entryPath = path.join(folder, entry.name);
    if (entry.isDirectory()) {
      await chownFolder(entryPath, owner);
      await chownRootFilesRecursively(entryPath, owner);
    } else if (entry.isFile()) {
      const fileHandle = await open(
        entryPath,
        constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
      );
      try {
        // Skip files with several hard links, because another link may be outside this tree.
        const { uid, nlink } = await fileHandle.stat();
        if (uid === ROOT && nlink === 1) await chownFile(fileHandle, owner);
      } finally {
        await fileHandle.close();
      }
    }
  }
}

async function chownFolder(folder: string, owner: Owner): Promise<void> {
  const handle = await open(folder, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    await chownFile(handle, owner);
  } finally {
    await handle.close();
  }
}

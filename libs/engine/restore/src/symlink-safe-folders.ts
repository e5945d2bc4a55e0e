import { constants, existsSync } from 'node:fs';
import { lchown, lstat, open, readdir, rmdir, unlink } from 'node:fs/promises';
import path from 'node:path';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/**
 * Holds a folder open and passes `work` a path that keeps referring to it, even if the folder is moved or
 * replaced by a symbolic link. This lets root work safely in a folder owned by a service, which could
 * otherwise redirect it.
 *
 * @throws SnapshotOperationError `restore.data-dir-failed` for a symbolic link or a file; NodeJS.ErrnoException
 */
export async function withOpenFolder<T>(folder: string, work: (place: string) => Promise<T>): Promise<T> {
  const flags = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  const handle = await open(folder, flags).catch((cause: unknown) => {
    if (!['ELOOP', 'ENOTDIR'].includes((cause as NodeJS.ErrnoException).code ?? '')) throw cause;
    throw new SnapshotOperationError('restore.data-dir-failed', `${folder} is not a folder`, {
      advice: 'Find out what put a file or a symbolic link there.',
      cause,
    });
  });
  try {
    // Use the process id instead of `self`, so that child processes can use the path too. Only Linux has such
    // paths.
    const descriptorPath = `/proc/${process.pid}/fd/${handle.fd}`;
    return await work(existsSync(descriptorPath) ? descriptorPath : folder);
  } finally {
    await handle.close();
  }
}

/**
 * Recursively changes the owner of a folder's content, but not of the folder itself. Symbolic links are not
 * followed.
 */
export async function chownContents(
  folder: string,
  owner: { readonly uid: number; readonly gid: number },
): Promise<void> {
  await withOpenFolder(folder, async (descriptorPath) => {
    for (const name of await readdir(descriptorPath)) {
      const childPath = path.join(descriptorPath, name);
      const stats = await lstat(childPath);
      // Change the owner of the content first, so that the new owner cannot add anything to the folder while it is being
      // traversed.
      if (stats.isDirectory()) await chownContents(childPath, owner);
      if (stats.uid !== owner.uid || stats.gid !== owner.gid) await lchown(childPath, owner.uid, owner.gid);
    }
  });
}

/** Recursively removes a file or folder if it exists. Symbolic links are not followed. */
export async function removeTree(targetPath: string): Promise<void> {
  try {
    await unlink(targetPath);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return;
    // For a folder, `unlink` fails with EISDIR on Linux and with EPERM elsewhere.
    if (code !== 'EISDIR' && code !== 'EPERM') throw error;
    await withOpenFolder(targetPath, async (descriptorPath) => {
      for (const name of await readdir(descriptorPath)) await removeTree(path.join(descriptorPath, name));
    });
    await rmdir(targetPath);
  }
}

/** The error codes of file systems that cannot flush folders, such as some FUSE and network file systems. */
const UNSUPPORTED_CODES = new Set(['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF']);

/** Makes a folder's entries durable, if its file system supports that. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } catch (error) {
    if (!UNSUPPORTED_CODES.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  } finally {
    await handle.close();
  }
}

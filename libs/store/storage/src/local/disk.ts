import fs, { type Stats, constants } from 'node:fs';
import { type FileHandle, link, mkdir, open, opendir, rmdir, unlink } from 'node:fs/promises';
import { promisify } from 'node:util';

/**
 * The system calls that the file backend uses. Errors are passed on unchanged. SFTP implements this interface
 * too, and tests use it to observe the order of calls and to simulate a power failure between any two.
 */
export interface Disk {
  /** True if every call is a network round trip, so that independent calls should run concurrently. */
  readonly isRemote?: boolean;
  /** Creates a new file with mode 0600 and opens it for writing. Fails if it exists. */
  create(path: string): Promise<DiskFile>;
  /** Opens a file for reading. Rejects a symbolic link (ELOOP) and does not block on a pipe or device. */
  open(path: string): Promise<DiskFile>;
  /** Creates a hard link. Fails with EEXIST if anything has that name. */
  link(existing: string, path: string): Promise<void>;
  unlink(path: string): Promise<void>;
  makeFolder(path: string, mode: number): Promise<void>;
  /** Fails when the folder is not empty. */
  removeFolder(path: string): Promise<void>;
  /** Flushes the folder's entries to disk. */
  syncFolder(path: string): Promise<void>;
  /** Lists files and folders, the latter with a trailing slash. Links and devices are omitted. */
  readFolder(path: string): Promise<string[]>;
  /** Like `readFolder`, with metadata. Implemented only where the metadata comes at no extra cost. */
  readFolderStats?(path: string): Promise<{ name: string; stats: Stats }[]>;
  /** Does not follow a link. */
  lstat(path: string): Promise<Stats>;
  /** Follows links. */
  stat(path: string): Promise<Stats>;
}

export type DiskFile = Pick<FileHandle, 'writev' | 'chmod' | 'chown' | 'sync' | 'stat' | 'read' | 'close'>;

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/** The number of folder entries read per batch. Larger batches only use more memory. */
const namesAtOnce = 512;

export const systemDisk: Disk = {
  create: (path) => open(path, O_CREAT | O_EXCL | O_NOFOLLOW | O_WRONLY, 0o600),
  open: (path) => open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK),
  link,
  unlink,
  async makeFolder(path, mode) {
    await mkdir(path, { mode });
  },
  removeFolder: rmdir,
  async syncFolder(path) {
    const folderHandle = await open(path, O_RDONLY | O_DIRECTORY);
    try {
      await folderHandle.sync();
    } finally {
      await folderHandle.close();
    }
  },
  async readFolder(path) {
    const names: string[] = [];
    for await (const entry of await opendir(path, { bufferSize: namesAtOnce })) {
      if (entry.isFile()) names.push(entry.name);
      else if (entry.isDirectory()) names.push(`${entry.name}/`);
    }
    return names;
  },
  // The callback API is a third cheaper than the promise API, and a listing calls this for every object.
  lstat: promisify(fs.lstat),
  stat: promisify(fs.stat),
};

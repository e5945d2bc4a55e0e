import { dirname } from 'node:path';
import { type Stats } from 'node:fs';
import { type FileEntryWithStats, type Stats as SftpStats } from 'ssh2';
import { type Disk } from '../local/disk.ts';
import { newTemporaryPath } from '../local/temporary-file.ts';
import { getSystemErrorCode, systemError } from '../local/system-error.ts';
import { type ConnectionPool } from './connection-pool.ts';
import { type SftpConnection, type SftpLimits, DEFAULT_LIMITS } from './sftp-connection.ts';
import {
  toSystemError,
  statusToSystemCode,
  isEndOfFile,
  isServerStatusError,
  isUnsupported,
  lstatIfExists,
  runSftpClientOperation,
  sendRawSftpRequest,
  toStats,
} from './requests.ts';
import { createSftpFile } from './sftp-file.ts';
import { StorageError } from '../storage-error.ts';

/**
 * Implements `Disk` over SFTP, so that the local backend's code for temporary files, links and listings is
 * reused.
 *
 * SFTP 3 reports most failures with one generic status. Where the cause matters, further requests check
 * whether the name is taken or the disk is full.
 */
export function createSftpDisk(
  pool: ConnectionPool,
  { maxNames: maxNamesPerFolder }: SftpLimits = DEFAULT_LIMITS,
): Disk {
  /** How the server's rename treats an existing target. It is only tested if the server has no hard links. */
  let renameBehaviour: 'safe' | 'unknown' | 'overwrites' = 'unknown';

  const withConnection = async <T>(work: (connection: SftpConnection) => Promise<T>): Promise<T> =>
    work(await pool.getLeastBusyConnection());

  /**
   * Finds the likely cause of a generic failure.
   *
   * @param targetPath the path whose existence would explain the failure
   */
  async function diagnoseFailure(
    connection: SftpConnection,
    error: unknown,
    syscallName: string,
    targetPath: string,
  ): Promise<unknown> {
    const code = statusToSystemCode(error) ?? getSystemErrorCode(error);
    // "Permission denied" may also mean that the name is taken, because some servers have a separate
    // overwrite permission.
    if (code !== undefined && code !== 'EACCES') return toSystemError(error, syscallName);
    if ((await lstatIfExists(connection, targetPath)) !== undefined)
      return systemError('EEXIST', syscallName, error);
    if (code !== undefined) return toSystemError(error, syscallName);
    return (
      (await diagnoseWriteFailure(connection, targetPath, syscallName, error)) ??
      toSystemError(error, syscallName)
    );
  }

  async function renameInsteadOfHardLink(
    connection: SftpConnection,
    existing: string,
    path: string,
  ): Promise<void> {
    if (renameBehaviour === 'unknown')
      renameBehaviour = (await testWhetherRenameOverwrites(connection, dirname(existing)))
        ? 'overwrites'
        : 'safe';
    if (renameBehaviour === 'overwrites') throw systemError('ENOTSUP', 'link');
    try {
      await connection.run('rename', (client) => client.rename(existing, path));
    } catch (error) {
      throw await diagnoseFailure(connection, error, 'rename', path);
    }
  }

  /**
   * Tests whether the file system supports hard links, because a file system without them, such as FAT, gives the same
   * status as missing permissions. The test link is made next to a file that was just created, so permissions cannot
   * make it fail.
   */
  async function testHardLinkSupport(connection: SftpConnection, existing: string): Promise<boolean> {
    const path = newTemporaryPath({ temporaryFolder: dirname(existing) });
    try {
      await connection.request('link', (sftp, done) => sftp.ext_openssh_hardlink(existing, path, done));
    } catch (error) {
      if (isServerStatusError(error)) return false;
      throw toSystemError(error, 'link');
    }
    await connection.run('unlink', (client) => client.delete(path)).catch(() => undefined);
    return true;
  }

  return {
    isRemote: true,

    create: (path) =>
      withConnection(async (connection) => {
        try {
          const handle = await connection.request<Buffer>('open', (sftp, done) =>
            sftp.open(path, 'wx', { mode: 0o600 }, done as never),
          );
          return createSftpFile(connection, handle, undefined, (error) =>
            diagnoseWriteFailure(connection, path, 'write', error),
          );
        } catch (error) {
          throw await diagnoseFailure(connection, error, 'open', path);
        }
      }),

    open: (path) =>
      withConnection(async (connection) => {
        // Send lstat and open in one round trip. The server runs lstat first, so it cannot describe a newer
        // file.
        const statPromise = lstatIfExists(connection, path);
        const openPromise = connection.request<Buffer>('open', (sftp, done) =>
          sftp.open(path, 'r', done as never),
        );
        openPromise.catch(() => undefined);
        const stats = await statPromise;
        if (stats === undefined) {
          // The open succeeds if the file was created just after the lstat.
          openPromise
            .then((handle) => connection.request('close', (sftp, done) => sftp.close(handle, done)))
            .catch(() => undefined);
          throw systemError('ENOENT', 'open');
        }
        if (!stats.isFile()) {
          // Drop the connection: the open may have followed a link, or may block on a pipe and hold up all
          // later requests.
          connection.close();
          throw systemError(stats.isSymbolicLink() ? 'ELOOP' : 'ENXIO', 'open');
        }
        const handle = await openPromise.catch((error: unknown) => {
          throw toSystemError(error, 'open');
        });
        return createSftpFile(connection, handle, toStats(stats, NaN));
      }),

    link: (existing, path) =>
      withConnection(async (connection) => {
        if (renameBehaviour !== 'unknown') return renameInsteadOfHardLink(connection, existing, path);
        try {
          await connection.request('link', (sftp, done) => sftp.ext_openssh_hardlink(existing, path, done));
        } catch (error) {
          if (isUnsupported(error)) return renameInsteadOfHardLink(connection, existing, path);
          const diagnosedError = await diagnoseFailure(connection, error, 'link', path);
          const lacksHardLinkSupport =
            getSystemErrorCode(diagnosedError) === 'EACCES' &&
            !(await testHardLinkSupport(connection, existing));
          throw lacksHardLinkSupport ? systemError('EPERM', 'link', error) : diagnosedError;
        }
      }),

    unlink: async (path) => {
      await runSftpClientOperation(await pool.getLeastBusyConnection(), 'unlink', (client) =>
        client.delete(path),
      );
    },

    makeFolder: (path, mode) =>
      withConnection(async (connection) => {
        try {
          await connection.request('mkdir', (sftp, done) => sftp.mkdir(path, { mode }, done));
        } catch (error) {
          throw await diagnoseFailure(connection, error, 'mkdir', path);
        }
      }),

    removeFolder: async (path) => {
      await runSftpClientOperation(await pool.getLeastBusyConnection(), 'rmdir', (client) =>
        client.rmdir(path),
      );
    },

    // SFTP cannot flush folders, so durability after a power failure depends on the server.
    syncFolder: () => Promise.reject(systemError('ENOTSUP', 'fsync')),

    readFolder: async (path) =>
      (await withConnection((connection) => readFolder(connection, path, maxNamesPerFolder))).map(
        ({ name }) => name,
      ),
    readFolderStats: (path) =>
      withConnection((connection) => readFolder(connection, path, maxNamesPerFolder)),

    lstat: (path) =>
      withConnection(async (connection) => {
        const stats = await lstatIfExists(connection, path);
        if (stats === undefined) throw systemError('ENOENT', 'lstat');
        return toStats(stats, NaN);
      }),

    stat: (path) =>
      withConnection(async (connection) => {
        const [stats, fileSystemId] = await Promise.all([
          sendRawSftpRequest<SftpStats>(connection, 'stat', (sftp, done) => sftp.stat(path, done)),
          readFileSystemId(connection, path),
        ]);
        // SFTP reports no inodes, so the root counts as unchanged as long as it is on the same file system.
        return toStats(stats, 0, fileSystemId);
      }),
  };
}

/** Lists files and folders, the latter with a trailing slash. Links and devices are omitted. */
async function readFolder(
  connection: SftpConnection,
  path: string,
  maxNames: number,
): Promise<{ name: string; stats: Stats }[]> {
  const handle = await sendRawSftpRequest<Buffer>(connection, 'opendir', (sftp, done) =>
    sftp.opendir(path, done),
  );
  const requestNextEntries = (): Promise<FileEntryWithStats[]> => {
    const pendingEntries = readNextEntries(connection, handle);
    // Avoid an unhandled rejection if this read-ahead is never awaited.
    pendingEntries.catch(() => undefined);
    return pendingEntries;
  };
  const folderEntries: { name: string; stats: Stats }[] = [];
  try {
    // Request the next batch while the current one is processed.
    let [currentBatchPromise, nextBatchPromise] = [requestNextEntries(), requestNextEntries()];
    for (let seenCount = 0; ;) {
      const entryBatch = await currentBatchPromise;
      [currentBatchPromise, nextBatchPromise] = [nextBatchPromise, requestNextEntries()];
      if (entryBatch.length === 0) return folderEntries;
      seenCount += entryBatch.length;
      if (seenCount > maxNames) throw tooManyNamesError(path, maxNames);
      for (const { filename, attrs } of entryBatch) {
        if (filename === '.' || filename === '..' || filename.includes('/')) continue;
        // Some servers omit the file type in listings.
        const entryStats =
          (attrs.mode as number | undefined) === undefined
            ? await lstatIfExists(connection, `${path}/${filename}`)
            : attrs;
        if (entryStats?.isFile()) folderEntries.push({ name: filename, stats: toStats(entryStats, NaN) });
        else if (entryStats?.isDirectory())
          folderEntries.push({ name: `${filename}/`, stats: toStats(entryStats, NaN) });
      }
    }
  } finally {
    // A failure to close the handle does not affect the result.
    sendRawSftpRequest(connection, 'close', (sftp, done) => sftp.close(handle, done)).catch(() => undefined);
  }
}

async function readNextEntries(connection: SftpConnection, handle: Buffer): Promise<FileEntryWithStats[]> {
  return sendRawSftpRequest<FileEntryWithStats[]>(connection, 'readdir', (sftp, done) => {
    sftp.readdir(handle, (error: Error | undefined, list: FileEntryWithStats[]) => {
      if (isEndOfFile(error)) done(undefined, []);
      else done(error, list);
    });
  });
}

function tooManyNamesError(path: string, maxNames: number): StorageError {
  return new StorageError('storage.bad-answer', `The server lists more than ${maxNames} names in ${path}.`, {
    advice:
      'Check that folder and the server. If the folder really is that large, give the process more memory: NODE_OPTIONS=--max-old-space-size=8192 allows 8 GiB.',
  });
}

/**
 * Tests with two temporary files whether rename replaces an existing target, which differs between servers.
 */
async function testWhetherRenameOverwrites(
  connection: SftpConnection,
  temporaryFolder: string,
): Promise<boolean> {
  const createdPaths: string[] = [];
  try {
    while (createdPaths.length < 2) {
      const path = newTemporaryPath({ temporaryFolder });
      const handle = await connection.request<Buffer>('open', (sftp, done) =>
        sftp.open(path, 'wx', { mode: 0o600 }, done as never),
      );
      await connection.request('close', (sftp, done) => sftp.close(handle, done));
      createdPaths.push(path);
    }
    await connection.run('rename', (client) => client.rename(createdPaths[0]!, createdPaths[1]!));
    return true;
  } catch (error) {
    // Only an error status from the server counts as a refusal. A lost connection proves nothing.
    if (createdPaths.length === 2 && isServerStatusError(error)) return false;
    throw toSystemError(error, 'rename');
  } finally {
    for (const path of createdPaths)
      await connection.run('unlink', (client) => client.delete(path)).catch(() => undefined);
  }
}

/** A disk with less free space than this counts as full, because a chunk may not fit. */
const MIN_FREE_BYTES = 16 * 1024 * 1024;

/** `f_flag` of a file system that is mounted read-only. */
const READ_ONLY = 1;

interface FileSystem {
  readonly f_bavail: number;
  readonly f_frsize: number;
  /** The total number of inodes, or 0 on file systems that do not count them, such as Btrfs and FAT. */
  readonly f_files: number;
  readonly f_favail: number;
  readonly f_flag: number;
  /** The name that ssh2 uses for the file system id. */
  readonly f_sid: number;
}

/**
 * Reads the file system statistics through an OpenSSH extension. Returns undefined if that is unavailable.
 */
async function statFileSystem(connection: SftpConnection, path: string): Promise<FileSystem | undefined> {
  try {
    return await connection.request<FileSystem>('statvfs', (sftp, done) =>
      sftp.ext_openssh_statvfs(path, done as never),
    );
  } catch (error) {
    if (isServerStatusError(error) || isUnsupported(error)) return undefined;
    throw toSystemError(error, 'statvfs');
  }
}

/**
 * Returns the id of the file system, or 0 if the server does not report it. Throws if the connection is lost.
 */
export async function readFileSystemId(connection: SftpConnection, path: string): Promise<number> {
  return (await statFileSystem(connection, path))?.f_sid ?? 0;
}

/**
 * Explains a failed write as a full or read-only file system, which SFTP statuses cannot express. Returns
 * undefined if neither applies.
 */
export async function diagnoseWriteFailure(
  connection: SftpConnection,
  path: string,
  syscallName: string,
  cause: unknown,
): Promise<NodeJS.ErrnoException | undefined> {
  const folder = path.slice(0, path.lastIndexOf('/')) || '/';
  const fileSystemStats = await statFileSystem(connection, folder).catch(() => undefined);
  if (fileSystemStats === undefined) return undefined;
  if ((fileSystemStats.f_flag & READ_ONLY) !== 0) return systemError('EROFS', syscallName, cause);
  const isFull =
    fileSystemStats.f_bavail * fileSystemStats.f_frsize < MIN_FREE_BYTES ||
    (fileSystemStats.f_files > 0 && fileSystemStats.f_favail === 0);
  return isFull ? systemError('ENOSPC', syscallName, cause) : undefined;
}

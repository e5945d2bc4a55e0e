import { userInfo } from 'node:os';
import { openLocal } from '../local/open-local.ts';
import { type OpenOptions, type Storage } from '../storage.ts';
import { isStorageError, StorageError } from '../storage-error.ts';
import { createConnectionPool } from './connection-pool.ts';
import { parseAddressWithSshConfig } from './sftp-address.ts';
import { runSftpClientOperation } from './requests.ts';
import { connectSftp, type SftpConnection, type SftpLimits, DEFAULT_LIMITS } from './sftp-connection.ts';
import { createSftpDisk } from './sftp-disk.ts';

/** Opens a folder on an SFTP server. With `create`, the folder and its parents are created. */
export async function openSftp(
  url: string,
  options: OpenOptions,
  limits: SftpLimits = DEFAULT_LIMITS,
): Promise<Storage> {
  const address = await parseAddressWithSshConfig(url, getLocalUserName());
  const pool = createConnectionPool(() => connectSftp(address, limits));
  try {
    const remoteRootPath = await expandRemoteHomeInPath(address.path, await pool.getLeastBusyConnection());
    const storage = await openLocal(remoteRootPath, options, createSftpDisk(pool, limits), address.url);
    return {
      ...storage,
      async close() {
        await storage.close();
        await pool.close();
      },
    };
  } catch (error) {
    await pool.close();
    throw addSshConfigHintToError(error, address.sshConfig?.caveat);
  }
}

/** Writes the user, host and port of `~/.ssh/config` into an address. @throws StorageError `storage.bad-url` */
export async function resolveSshAlias(url: string): Promise<string> {
  return (await parseAddressWithSshConfig(url, getLocalUserName())).url + new URL(url).search;
}

/** A setting of `~/.ssh/config` that was not applied is the likely cause of a failure, so the error names it. */
function addSshConfigHintToError(error: unknown, caveat: string | undefined): unknown {
  if (caveat === undefined || !isStorageError(error)) return error;
  const { code, message, advice, retryable, context } = error;
  return new StorageError(code, `${message} ${caveat}`, { advice, retryable, context, cause: error.cause });
}

/** Returns the local user name, or an empty string if the user id has none, as in many containers. */
function getLocalUserName(): string {
  try {
    return userInfo().username;
  } catch {
    return '';
  }
}

/** @param path an absolute path, or one relative to the login folder such as `~/backups` */
async function expandRemoteHomeInPath(path: string, connection: SftpConnection): Promise<string> {
  if (!path.startsWith('~/')) return path;
  const remoteHomePath = await runSftpClientOperation(connection, 'realpath', (client) => client.cwd());
  // The library returns an empty path when the server has no such folder. Reject an empty path, which would place the
  // store under `/`.
  if (remoteHomePath === '') {
    throw new StorageError('storage.missing', "The user's home folder does not exist on the SFTP server.", {
      advice: 'Give the absolute path of the store, without /~/.',
    });
  }
  return `${remoteHomePath.replace(/\/$/, '')}/${path.slice(2)}`;
}

import { type Stats } from 'node:fs';
import { type Stats as SftpStats } from 'ssh2';
import { getSystemErrorCode, systemError } from '../local/system-error.ts';
import { type SftpConnection } from './sftp-connection.ts';

/** Sends one request on the raw SFTP handle, and turns its SFTP status into a system error. */
export async function sendRawSftpRequest<T>(
  connection: SftpConnection,
  syscallName: string,
  work: Parameters<typeof connection.request<T>>[1],
): Promise<T> {
  try {
    return await connection.request<T>(syscallName, work);
  } catch (error) {
    throw toSystemError(error, syscallName);
  }
}

/** Runs one operation of ssh2-sftp-client, and turns its SFTP status into a system error. */
export async function runSftpClientOperation<T>(
  connection: SftpConnection,
  syscallName: string,
  operation: Parameters<typeof connection.run<T>>[1],
): Promise<T> {
  try {
    return await connection.run(syscallName, operation);
  } catch (error) {
    throw toSystemError(error, syscallName);
  }
}

/** Converts an SFTP error into a system error. A generic failure status becomes EREMOTEIO. */
export function toSystemError(error: unknown, syscallName: string): unknown {
  if (getSystemErrorCode(error) !== undefined) return error;
  const code = statusToSystemCode(error);
  if (code !== undefined) return systemError(code, syscallName, error);
  if (isServerStatusError(error)) return systemError('EREMOTEIO', syscallName, error);
  const { message } = error as Error;
  if (/more data than requested/i.test(message)) return systemError('EPROTO', syscallName, error);
  return /no response from server/i.test(message) ? systemError('ECONNRESET', syscallName, error) : error;
}

/**
 * Returns undefined when the path does not exist. The `lstat` and `stat` of ssh2-sftp-client cannot be used: they also
 * report a server-side failure as "no such file", which would make a stored object look deleted.
 */
export async function lstatIfExists(
  connection: SftpConnection,
  path: string,
): Promise<SftpStats | undefined> {
  try {
    return await connection.request<SftpStats>('lstat', (sftp, done) => sftp.lstat(path, done));
  } catch (error) {
    if (statusToSystemCode(error) === 'ENOENT') return undefined;
    throw toSystemError(error, 'lstat');
  }
}

/** Status codes of SFTP 3 (draft-ietf-secsh-filexfer-02, section 7). */
const STATUS = {
  EOF: 1,
  NO_SUCH_FILE: 2,
  PERMISSION_DENIED: 3,
  FAILURE: 4,
  BAD_MESSAGE: 5,
  NO_CONNECTION: 6,
  CONNECTION_LOST: 7,
  OP_UNSUPPORTED: 8,
} as const;

/**
 * Maps an SFTP status to a system error code. Returns undefined for `FAILURE`, which OpenSSH uses for all
 * other errors.
 */
export function statusToSystemCode(error: unknown): string | undefined {
  switch ((error as { code?: unknown }).code) {
    case STATUS.NO_SUCH_FILE:
      return 'ENOENT';
    case STATUS.PERMISSION_DENIED:
      return 'EACCES';
    case STATUS.BAD_MESSAGE:
      return 'ENAMETOOLONG';
    case STATUS.OP_UNSUPPORTED:
      return 'ENOTSUP';
    case STATUS.NO_CONNECTION:
    case STATUS.CONNECTION_LOST:
      return 'ECONNRESET';
    default:
      return undefined;
  }
}

/** Whether the server answered with an error status. The statuses for a lost connection do not count. */
export function isServerStatusError(error: unknown): boolean {
  return typeof (error as { code?: unknown }).code === 'number' && statusToSystemCode(error) !== 'ECONNRESET';
}

export function isEndOfFile(error: unknown): boolean {
  return (error as { code?: unknown } | undefined | null)?.code === STATUS.EOF;
}

/** If the server has not announced an extension, ssh2 throws an error without a status. */
export function isUnsupported(error: unknown): boolean {
  return (
    statusToSystemCode(error) === 'ENOTSUP' ||
    /does not support this extended request/i.test((error as Error).message)
  );
}

/** Converts SFTP attributes to `Stats`. Pass `NaN` for an unknown inode, so that it never equals another. */
export function toStats(attrs: SftpStats, inode: number, device = 0): Stats {
  const stats: Partial<Stats> = {
    size: attrs.size,
    mode: attrs.mode,
    // If the server reports no modification time, use 0. Its clock then appears to be far off.
    mtimeMs: ((attrs.mtime as number | undefined) ?? 0) * 1000,
    dev: device,
    ino: inode,
    isFile: () => attrs.isFile(),
    isDirectory: () => attrs.isDirectory(),
    isSymbolicLink: () => attrs.isSymbolicLink(),
  };
  return stats as Stats;
}

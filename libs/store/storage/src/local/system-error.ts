import { constants } from 'node:os';
import { operationError, type ErrorDescription } from '../storage-error.ts';

/** Error numbers that Node reports as `Unknown system error -122` and so on. EUCLEAN is specific to Linux. */
const codesByErrno: ReadonlyMap<number, string> = new Map([
  [117, 'EUCLEAN'],
  [constants.errno.ESTALE, 'ESTALE'],
  [constants.errno.EDQUOT, 'EDQUOT'],
]);

/** The name of the system error, such as `ENOENT`; undefined when it is an error of another kind. */
export function getSystemErrorCode(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error) || !('syscall' in error)) {
    return undefined;
  }
  const { code } = error;
  if (typeof code !== 'string') return undefined;
  if (/^E[A-Z0-9]+$/.test(code)) return code;
  const errno = 'errno' in error && typeof error.errno === 'number' ? -error.errno : undefined;
  return (errno === undefined ? undefined : codesByErrno.get(errno)) ?? code;
}

export function hasSystemCode(error: unknown, ...codes: readonly string[]): boolean {
  const code = getSystemErrorCode(error);
  return code !== undefined && codes.includes(code);
}

/** Creates an error that looks like a failed system call, for `Disk` implementations such as SFTP. */
export function systemError(code: string, syscall: string, cause?: unknown): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${syscall}`, cause === undefined ? undefined : { cause }), {
    code,
    syscall,
  });
}

const noSpace = {
  code: 'storage.full',
  advice: 'Free some space or enlarge the disk.',
} as const;

const denied: ErrorDescription = {
  code: 'storage.denied',
  problem: 'permission denied',
  advice:
    'Run as the user who owns the store. If you already do, some files in it belong to another user. Fix that as root with `chown -R --reference=FOLDER FOLDER`.',
};

const ioFailure: ErrorDescription = {
  code: 'storage.io',
  problem: 'the disk or its file system reported an I/O error',
  advice: 'Check the kernel log and the health of the disk, then run check on the store.',
};

const wrongFileType: ErrorDescription = {
  code: 'storage.not-an-object',
  problem: 'the path exists but has the wrong file type',
  advice: 'Check that path. Only etcd-kloset should create files inside a store.',
};

/** These errors are retryable: the server may be restarting, or the path must be looked up again. */
const unreachable = {
  code: 'storage.unreachable',
  advice: 'Check that the file server is up and the folder is still mounted.',
  retryable: true,
} as const;

const busy = {
  code: 'storage.busy',
  advice: 'Try again under less load, or raise the limit (ulimit -n for open files).',
  retryable: true,
} as const;

/**
 * EIO is not retried: after a failed flush, the kernel may report the next one as successful although data
 * was lost.
 */
const descriptionsByErrorCode: Readonly<Record<string, ErrorDescription>> = {
  ENOSPC: { ...noSpace, problem: 'no space is left on the disk' },
  EDQUOT: { ...noSpace, problem: 'the quota is used up' },
  EFBIG: {
    code: 'storage.too-large',
    problem: 'the file would be larger than the file system or a limit of this process allows',
    advice: 'Raise the limit (ulimit -f), or use a file system that supports larger files.',
  },
  EROFS: {
    code: 'storage.read-only',
    problem: 'the file system is read-only',
    advice: 'Mount it writable. If it became read-only by itself, check the disk for faults first.',
  },
  EACCES: denied,
  EPERM: denied,
  EIO: ioFailure,
  EREMOTEIO: {
    code: 'storage.io',
    problem: 'the server reported a failure without a reason (possibly a quota, a full disk or a fault)',
    advice: "Check the server's log, free space and quotas, then run check on the store.",
  },
  EPROTO: {
    code: 'storage.bad-answer',
    problem: 'the server violated the protocol',
    advice: "Check that the address points to the right server, and check that server's log.",
  },
  EUCLEAN: ioFailure,
  ENAMETOOLONG: {
    code: 'storage.name-too-long',
    problem: 'the path is longer than the file system allows',
    advice: 'Put the store into a folder with a shorter path.',
  },
  ELOOP: wrongFileType,
  EISDIR: wrongFileType,
  ENOTDIR: wrongFileType,
  ENXIO: wrongFileType,
  EXDEV: {
    code: 'storage.io',
    problem: 'a part of the store is on another file system',
    advice: 'Keep the whole store, with its .tmp folder, on one file system and in one mount.',
  },
  ESTALE: { ...unreachable, problem: 'the file server no longer knows the file (stale handle)' },
  ETIMEDOUT: { ...unreachable, problem: 'the file server did not answer in time' },
  EHOSTDOWN: { ...unreachable, problem: 'the file server is down' },
  EHOSTUNREACH: { ...unreachable, problem: 'the file server cannot be reached' },
  ENETDOWN: { ...unreachable, problem: 'the network is down' },
  ENETUNREACH: { ...unreachable, problem: 'the network of the file server cannot be reached' },
  ECONNRESET: { ...unreachable, problem: 'the file server reset the connection' },
  ENOTCONN: { ...unreachable, problem: 'the mount lost its connection' },
  EMFILE: { ...busy, problem: 'this process has too many files open' },
  ENFILE: { ...busy, problem: 'the machine has too many files open' },
  ENOMEM: { ...busy, problem: 'the kernel is short of memory' },
  EAGAIN: { ...busy, problem: 'the file system is busy' },
  EBUSY: { ...busy, problem: 'the file system is busy' },
  EINTR: { ...busy, problem: 'the call was interrupted' },
};

const SFTP_DENIED =
  'Check that the SFTP user may write to this path. If the server confines the user to a folder (chroot), as a NAS does, give the path inside that folder.';

/** The advice for a local disk names commands and limits of this machine, which do not apply to an SFTP server. */
const sftpAdviceByErrorCode: Readonly<Record<string, string>> = {
  EACCES: SFTP_DENIED,
  EPERM: SFTP_DENIED,
  EROFS: SFTP_DENIED,
};

/**
 * Converts a system error into a `StorageError`. Storage errors, aborts and programming errors are returned
 * unchanged.
 *
 * @param operation the operation, worded to follow "could not", such as `put kloset.json`
 */
export function translateSystemError(error: unknown, operation: string, url: string): unknown {
  const errorCode = getSystemErrorCode(error);
  if (errorCode === undefined) return error;
  const description = descriptionsByErrorCode[errorCode] ?? {
    ...ioFailure,
    problem: `the file system answered ${errorCode}`,
  };
  const sftpAdvice = url.startsWith('sftp:') ? sftpAdviceByErrorCode[errorCode] : undefined;
  return operationError(
    { ...description, advice: sftpAdvice ?? description.advice },
    operation,
    url,
    { system: errorCode },
    error,
  );
}

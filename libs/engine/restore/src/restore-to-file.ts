import { type FileHandle, link, open, rename, stat, unlink } from 'node:fs/promises';
import path from 'node:path';
import {
  abortableCluster,
  type ChunkWork,
  type Observer,
  type OpenedSnapshot,
  SnapshotOperationError,
  throttleProgress,
  withHashingThread,
  type Verification,
} from '@etcd-kloset/snapshot-io';
import { PipelinedFileWriter } from './pipelined-file-writer.ts';
import { formatLeaseWarning, describeVerification, determineVerificationStatus } from './restore-notices.ts';
import { type FileOptions, planRestoredFile } from './generate-restored-file.ts';
import { hasPreparedRowsAndLeases } from './rows-for-revision-or-prefix.ts';
import { syncFolder } from './symlink-safe-folders.ts';
import {
  hasTemporarySuffix,
  newTemporarySuffix,
  removeAbandonedTemporaryFiles,
} from './temporary-plaintext.ts';

export interface RestoredTo {
  readonly file: string;
  /** The file size, including the trailing SHA-256. */
  readonly size: number;
  /** The checksum of the whole file, as `sha256sum` prints it. */
  readonly sha256: string;
  /** The hash that `etcdutl snapshot status` prints. For an opaque snapshot it is the recorded value. */
  readonly statusHash: number;
  /** The revision at which etcd starts on the file. */
  readonly revision: number;
  /**
   * The revision bump that was applied to the file, or 0. With a bump, all earlier revisions are marked
   * compacted.
   */
  readonly bumpRevision: number;
  /**
   * How many leases were recreated because the snapshot lacked them. This happens only when the restored revision is
   * not the snapshot's own.
   */
  readonly leasesMade: number;
  readonly verification: Verification;
}

interface RestoreToFileOptions extends Observer, FileOptions {
  readonly signal?: AbortSignal | undefined;
  /** The caller deletes the file after etcdutl has verified and copied it, so it is not flushed to disk. */
  readonly isTemporary?: boolean | undefined;
}

/**
 * Writes a snapshot to a file for `etcdutl snapshot restore`. The file gets its name only when it is
 * complete, verified and flushed. A failure leaves nothing behind.
 *
 * @throws SnapshotOperationError `restore.output-exists`, `restore.output-full`, `restore.output-failed`,
 * `restore.not-equal`, `restore.opaque`, `restore.bad-bump`; KlosetStoreError
 */
export function restoreToFile(
  snapshot: OpenedSnapshot,
  output: string,
  options: RestoreToFileOptions = {},
): Promise<RestoredTo> {
  return withHashingThread((work) => writeRestoredFile(work, snapshot, output, options));
}

async function writeRestoredFile(
  work: ChunkWork,
  snapshot: OpenedSnapshot,
  output: string,
  { signal, bumpRevision = 0, isTemporary = false, ...observer }: RestoreToFileOptions,
): Promise<RestoredTo> {
  const file = path.resolve(output);
  await requireOutputDoesNotExist(file);
  // Earlier releases named their partial files differently, so those are recognised only by this output's name.
  const isPartialFileName = (name: string): boolean =>
    (name.startsWith(`${path.basename(file)}.partial-`) && /-[0-9a-f]{8}$/.test(name)) ||
    (name.includes('.partial-') && hasTemporarySuffix(name));
  await removeAbandonedTemporaryFiles(path.dirname(file), isPartialFileName, observer);
  raiseMmapThreshold();
  const temporaryFile = `${file}.partial-${newTemporarySuffix()}`;
  let handle: FileHandle | undefined;
  let writer: PipelinedFileWriter | undefined;
  try {
    const cluster = abortableCluster(snapshot.cluster, signal);
    const restoredFile = await planRestoredFile({ ...snapshot, cluster }, work, { bumpRevision });
    const { statusHash, revision, leasesMade: recreatedLeaseCount } = restoredFile;
    if (restoredFile.guessedLeases.length > 0 && !hasPreparedRowsAndLeases(snapshot))
      observer.warn?.(formatLeaseWarning(restoredFile.guessedLeases));
    const verification = await determineVerificationStatus(snapshot);
    // Report the verification only for a replayed state, because `listRestoreWarnings` already covers the proof of a plain snapshot.
    if (snapshot.verify !== undefined)
      (verification.status === 'verified' ? observer.note : observer.warn)?.(
        describeVerification(verification, snapshot.summary.revision),
      );
    handle = await open(temporaryFile, 'wx', 0o600);
    const reportProgress = throttleProgress(observer);
    writer = new PipelinedFileWriter(handle, { flushes: !isTemporary });
    const filePartIterator = restoredFile.parts();
    let nextPartResult = await filePartIterator.next();
    for (; nextPartResult.done !== true; nextPartResult = await filePartIterator.next()) {
      signal?.throwIfAborted();
      await writer.add(nextPartResult.value);
      reportProgress({ stage: 'restore', bytes: writer.bytes, expected: restoredFile.size });
    }
    await writer.finish();
    await handle.close();
    handle = undefined;
    await renameWithoutOverwrite(temporaryFile, file);
    if (!isTemporary) await syncFolder(path.dirname(file));
    const { sha256 } = nextPartResult.value;
    return {
      file,
      size: writer.bytes,
      sha256,
      statusHash,
      revision,
      bumpRevision,
      leasesMade: recreatedLeaseCount,
      verification,
    };
  } catch (error) {
    await writer?.waitForPendingIo().catch(() => undefined);
    await handle?.close().catch(() => undefined);
    await unlink(temporaryFile).catch(() => undefined);
    throw translateOutputError(file, error);
  }
}

/** A buffer size in bytes, just below the maximum of glibc's dynamic mmap threshold. */
const LARGE = 31 * 1024 * 1024;

/**
 * Makes glibc reuse the memory of opened chunks. By default it maps every large buffer afresh and unmaps it
 * when it is freed. Freeing one larger buffer raises the size threshold for this behaviour. This buffer is never
 * touched, so it uses no memory.
 */
function raiseMmapThreshold(): void {
  Buffer.allocUnsafeSlow(LARGE).buffer.transfer(0);
}

/**
 * Checks that the output does not exist. Callers use it to fail early, before expensive preparation.
 *
 * @throws SnapshotOperationError `restore.output-exists`, `restore.output-failed`
 */
export async function requireOutputDoesNotExist(file: string): Promise<void> {
  const stats = await stat(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw translateOutputError(file, error);
  });
  if (stats !== undefined) throw outputExistsError(file);
}

/** The error codes of file systems without hard links. */
const NO_HARD_LINKS = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

/** Gives the file its final name without overwriting another file. */
async function renameWithoutOverwrite(partial: string, file: string): Promise<void> {
  try {
    await link(partial, file);
    await unlink(partial);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Without hard links, fall back to a check followed by a rename, which leaves a small race.
    if (!NO_HARD_LINKS.includes(code ?? '')) throw error;
    await requireOutputDoesNotExist(file);
    await rename(partial, file);
  }
}

function translateOutputError(file: string, error: unknown): unknown {
  const { code } = error as NodeJS.ErrnoException;
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return new SnapshotOperationError('restore.output-full', `there is not enough disk space for ${file}`, {
        advice: 'Free some space, or write to another file system.',
        cause: error,
      });
    case 'EEXIST':
      return outputExistsError(file);
    case 'ENOENT':
    case 'EACCES':
    case 'EROFS':
    case 'ENOTDIR':
    case 'EISDIR':
    case 'EIO':
    case 'EPERM':
      return new SnapshotOperationError('restore.output-failed', `${file} cannot be written (${code})`, {
        advice: 'Check that its folder exists and that you may write to it.',
        cause: error,
      });
    default:
      return error;
  }
}

function outputExistsError(file: string): SnapshotOperationError {
  return new SnapshotOperationError('restore.output-exists', `${file} already exists and was not changed`, {
    advice: 'Choose another name, or move the existing file.',
  });
}

import { hash } from 'node:crypto';
import { decodeBlocksPayload, decryptOwnerOnlyAttachment, rowMismatchError } from '@etcd-kloset/kloset';
import {
  createChunkOpener,
  isSafeAttachmentName,
  MAX_ATTACHED_BYTES,
  type OpenedSnapshot,
  SnapshotOperationError,
  WorkerThreads,
} from '@etcd-kloset/snapshot-io';

/** An attachment that has been read from a snapshot and verified. */
export interface AttachedFile {
  /** A relative, slash-separated name without `..` components. */
  readonly name: string;
  /** Permission bits. */
  readonly mode: number;
  readonly bytes: Uint8Array;
  /**
   * Whether the name is the file's absolute path without the leading slash, as for files that a preset
   * attached.
   */
  readonly wholePath?: boolean | undefined;
  /** Set if the name was a symbolic link: the name of its target in the same folder. */
  readonly linkTo?: string | undefined;
  /**
   * Set by a recovery, and never by the store, if the host also gets the manifest of a static pod that mounts this file.
   * That manifest already controls the host, so the file may be written outside the preset locations.
   */
  readonly isMounted?: boolean | undefined;
}

/**
 * Reads all attachments of a snapshot into memory (at most 64 MiB), so that they are verified before any is
 * written. A restore point before its base snapshot has the attachments of an earlier snapshot.
 *
 * @throws SnapshotOperationError `restore.bad-attachment`; KlosetStoreError
 */
export async function readAttachments(
  snapshot: OpenedSnapshot,
  signal?: AbortSignal,
): Promise<AttachedFile[]> {
  if (snapshot.earlier?.attachments !== undefined)
    return readAttachments(snapshot.earlier.attachments, signal);
  const { cluster, summary, loss: lossRecordedByRepair } = snapshot;
  const threads = new WorkerThreads(1);
  try {
    const openChunk = createChunkOpener(snapshot, threads);
    const files: AttachedFile[] = [];
    let bytesRead = 0;
    const countBytesAgainstLimit = (bytes: number): void => {
      bytesRead += bytes;
      if (bytesRead > MAX_ATTACHED_BYTES)
        throw badAttachmentError(
          `the attachments exceed the limit of ${MAX_ATTACHED_BYTES} bytes per snapshot`,
        );
    };
    for (const {
      name,
      mode,
      size,
      sha256,
      chunks: chunkDigests,
      wholePath,
      linkTo,
      encrypted,
    } of summary.attachments) {
      if (lossRecordedByRepair?.files.includes(name) === true) continue;
      requireSafeName(name);
      if (linkTo !== undefined) requireSafeName(linkTo, 'beside');
      const parts: Uint8Array[] = [];
      for (const digest of chunkDigests) {
        signal?.throwIfAborted();
        const { index: chunkIndexSection, values: chunkValuesSection } = await openChunk(digest);
        const [block, ...extraBlocks] = decodeBlocksPayload(chunkIndexSection, chunkValuesSection);
        if (block === undefined || extraBlocks.length > 0 || block.number !== parts.length)
          throw rowMismatchError(digest, 0);
        countBytesAgainstLimit(block.bytes.length);
        parts.push(block.bytes);
      }
      const bytes = Buffer.concat(parts);
      if (bytes.length !== size || hash('sha256', bytes, 'hex') !== sha256) {
        throw badAttachmentError(
          `the attachment ${JSON.stringify(name)} does not match its recorded size or checksum`,
        );
      }
      const plaintext =
        encrypted === true ? await decryptOwnerOnlyAttachment(cluster.ring, cluster.id, bytes, name) : bytes;
      countBytesAgainstLimit(plaintext.length - bytes.length);
      files.push({ name, mode: mode & 0o777, bytes: plaintext, wholePath, linkTo });
    }
    return files;
  } finally {
    await threads.close();
  }
}

/**
 * Rejects names that would escape the target folder. Anyone who can write to the store can put any name in a
 * record.
 */
export function requireSafeName(name: string, where: 'below' | 'beside' = 'below'): void {
  if (!isSafeAttachmentName(name) || (where === 'beside' && name.includes('/'))) {
    throw badAttachmentError(`the attachment name ${JSON.stringify(name)} is not a safe relative path`);
  }
}

function badAttachmentError(message: string): SnapshotOperationError {
  return new SnapshotOperationError('restore.bad-attachment', message, {
    advice: 'Restore without --attachments, and find out who wrote this snapshot.',
  });
}

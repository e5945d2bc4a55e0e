import { decodeText } from '@etcd-kloset/errors';
import { STORE_FILE } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '../errors.ts';

/**
 * A file to store with a snapshot. It is read before anything is stored, so an unreadable file fails the
 * backup early.
 */
export interface AttachmentFile {
  /** A relative, slash-separated name. Files from a folder keep their path within it. */
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Permission bits. */
  readonly mode: number;
  /** Whether the name is the file's absolute path on this host, without the leading slash. */
  readonly wholePath?: boolean | undefined;
  /** Set if the name is a symbolic link: the name of its target in the same folder. */
  readonly linkTo?: string | undefined;
  /** The bytes are the result of `encryptOwnerOnlyAttachment`. A restore decrypts them. */
  readonly encrypted?: boolean | undefined;
  /** Set for the manifest of an API server: the version of its image. Monitors cannot read the file. */
  readonly kubernetesVersion?: string | undefined;
}

/** The total size limit. Attachments are meant for configuration and keys, not for data. */
export const MAX_ATTACHED_BYTES = 64 * 1024 * 1024;
const MAX_FILES_SHOWN = 3;

/** @throws SnapshotOperationError `backup.bad-attachment`, which names the largest files */
export function requireWithinSizeLimit(
  files: readonly { readonly name: string; readonly size: number }[],
): void {
  const totalBytes = files.reduce((sum, { size }) => sum + size, 0);
  if (totalBytes <= MAX_ATTACHED_BYTES) return;
  const largestFiles = [...files].sort((a, b) => b.size - a.size).slice(0, MAX_FILES_SHOWN);
  throw badAttachmentError(
    `the attachments exceed the limit of ${MAX_ATTACHED_BYTES} bytes per snapshot; the largest: ` +
      largestFiles.map(({ name, size }) => `${name} (${size})`).join(', '),
    'Check the paths given with --attach. Attachments are for keys and configuration; back up large files separately.',
  );
}

export function badAttachmentError(
  message: string,
  advice = 'Check the paths given with --attach.',
  cause?: unknown,
): SnapshotOperationError {
  return new SnapshotOperationError('backup.bad-attachment', message, { advice, cause });
}

/**
 * Rejects folders that are attached by mistake: an etcd data directory, which the snapshot already covers,
 * and a backup store, which would end up containing itself.
 *
 * @param entries the names in the folder
 * @throws SnapshotOperationError `backup.bad-attachment`
 */
export function requireNotDataDirOrStore(folder: string, entries: readonly string[]): void {
  if (entries.includes('snap') && entries.includes('wal')) {
    throw badAttachmentError(
      `${folder} is an etcd data directory, which the snapshot already covers`,
      'Remove it from --attach, and name only the other files that you need.',
    );
  }
  if (entries.includes(STORE_FILE)) {
    throw badAttachmentError(
      `${folder} is a backup store and cannot be attached to a backup`,
      'Remove it from --attach, and name only the other files that you need.',
    );
  }
}

/**
 * Returns a warning if an attachment is probably a mistake. Files that the user named are stored regardless,
 * so that an upgrade never makes a working scheduled backup fail.
 */
export function suspiciousAttachmentWarning({
  name,
  bytes,
}: Pick<AttachmentFile, 'name' | 'bytes'>): string | undefined {
  if (containsAgeIdentity(bytes)) {
    return `${name} holds an age identity: keep a copy elsewhere, because this store can be read only with its owner key`;
  }
  if (name.endsWith(`/${STORE_FILE}`)) {
    return `${name} belongs to a backup store, which is stored again with every backup: remove it from --attach`;
  }
  if (name.endsWith('/snap/db')) {
    return `${name} is an etcd database, which the snapshot already covers: remove it from --attach`;
  }
  return undefined;
}

/** An age identity is one line in a small text file. */
const IDENTITY = /^AGE-SECRET-KEY-/m;
const MAX_IDENTITY_BYTES = 64 * 1024;

/** Whether a file holds an age identity, such as the owner's. */
export function containsAgeIdentity(bytes: Uint8Array): boolean {
  return bytes.length <= MAX_IDENTITY_BYTES && IDENTITY.test(decodeText(bytes));
}

/** @throws SnapshotOperationError `backup.bad-attachment` */
export function requireNoAgeIdentity(file: string, bytes: Uint8Array): void {
  if (!containsAgeIdentity(bytes)) return;
  throw badAttachmentError(
    `${file} holds an age identity: if it is the key to this store, a copy inside the store cannot be read without it`,
    'Keep the owner identity off this host. If this identity is for something else, name the file itself with --attach.',
  );
}

import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { type AttachPreset } from '@etcd-kloset/hosts';
import {
  type AttachmentFile,
  badAttachmentError,
  type Observer,
  suspiciousAttachmentWarning,
  requireWithinSizeLimit,
} from '@etcd-kloset/snapshot-io';

/** A file that `encryptOwnerOnlyAttachment` encrypted for this store and cluster. */
export interface EncryptedAttachment extends Partial<
  Pick<AttachmentFile, 'mode' | 'wholePath' | 'linkTo' | 'kubernetesVersion'>
> {
  readonly name: string;
  readonly encrypted: Uint8Array;
}

/** The files to store with a snapshot. */
export interface AttachOptions {
  /** Files and folders, stored under their base names. */
  readonly attach?: readonly string[] | undefined;
  readonly encryptedAttachments?: readonly EncryptedAttachment[] | undefined;
  /** Attaches the files that a restore on a new host of this distribution needs, under their full paths. */
  readonly attachPreset?: AttachPreset | undefined;
  /** Where the host's root file system is mounted. Default: `/`. */
  readonly attachRoot?: string | undefined;
}

/** @throws SnapshotOperationError `backup.bad-attachment` */
export async function readAttachedFiles(
  { attach: pathsToAttach = [], encryptedAttachments = [], attachPreset, attachRoot }: AttachOptions,
  { note, warn }: Observer,
): Promise<AttachmentFile[]> {
  const explicitAttachments = readAttachmentsFromPaths(pathsToAttach);
  for (const explicitAttachment of explicitAttachments) {
    const warning = suspiciousAttachmentWarning(explicitAttachment);
    if (warning !== undefined) warn?.(warning);
  }
  for (const {
    name,
    encrypted: encryptedBytes,
    mode = 0o600,
    wholePath,
    linkTo,
    kubernetesVersion,
  } of encryptedAttachments) {
    if (explicitAttachments.some((file) => file.name === name))
      throw badAttachmentError(`two attachments are called ${name}`);
    explicitAttachments.push({
      name,
      bytes: encryptedBytes,
      mode,
      wholePath,
      linkTo,
      kubernetesVersion,
      encrypted: true,
    });
  }
  if (attachPreset === undefined) return explicitAttachments;
  const { readPresetFiles } = await import('./preset-files.ts');
  const {
    files: presetFiles,
    missing: missingFiles,
    warnings,
  } = await readPresetFiles(attachPreset, attachRoot);
  for (const warning of warnings) warn?.(warning);
  note?.(`files attached by the ${attachPreset} preset: ${presetFiles.length}`);
  if (missingFiles.length > 0) note?.(`this host does not have ${missingFiles.join(', ')}`);
  const duplicate = explicitAttachments.find(({ name }) => presetFiles.some((file) => file.name === name));
  if (duplicate !== undefined) throw badAttachmentError(`two attachments are called ${duplicate.name}`);
  const allFiles = [...explicitAttachments, ...presetFiles];
  requireWithinSizeLimit(allFiles.map(({ name, bytes }) => ({ name, size: bytes.length })));
  return allFiles;
}

/**
 * Reads the files and, recursively, the folders given with `--attach`. Symlinks to files are followed. Names
 * that begin with two dots are skipped, because a mounted Secret or ConfigMap contains each file a second
 * time under such a name.
 * @throws SnapshotOperationError `backup.bad-attachment`
 */
export function readAttachmentsFromPaths(paths: readonly string[]): AttachmentFile[] {
  const foundFiles = paths.flatMap((each) =>
    listFiles(path.resolve(each), path.basename(path.resolve(each))),
  );
  const seenAttachmentNames = new Set<string>();
  for (const { name } of foundFiles) {
    if (seenAttachmentNames.has(name)) throw badAttachmentError(`two attachments are called ${name}`);
    seenAttachmentNames.add(name);
  }
  requireWithinSizeLimit(foundFiles);
  return foundFiles.map(({ name, file, mode }) => {
    return { name, mode, bytes: withAttachmentErrorMapping(file, () => readFileSync(file)) };
  });
}

interface FoundFile {
  readonly name: string;
  readonly file: string;
  readonly mode: number;
  readonly size: number;
}

function listFiles(file: string, name: string): FoundFile[] {
  const stat = withAttachmentErrorMapping(file, () => statSync(file));
  if (stat.isFile()) return [{ name, file, mode: stat.mode & 0o777, size: stat.size }];
  if (!stat.isDirectory()) throw badAttachmentError(`${file} is neither a file nor a folder`);
  return withAttachmentErrorMapping(file, () => readdirSync(file))
    .filter((entry) => !entry.startsWith('..'))
    .sort()
    .flatMap((entry) => {
      const childPath = path.join(file, entry);
      // Symlinks to folders are not followed, because they could form a loop.
      if (
        withAttachmentErrorMapping(childPath, () => lstatSync(childPath)).isSymbolicLink() &&
        withAttachmentErrorMapping(childPath, () => statSync(childPath)).isDirectory()
      ) {
        throw badAttachmentError(`${childPath} is a link to a folder: attach that folder separately`);
      }
      return listFiles(childPath, `${name}/${entry}`);
    });
}

function withAttachmentErrorMapping<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw badAttachmentError(
      `the attachment ${file} cannot be read`,
      'Check the path given with --attach, and whether this user may read it.',
      cause,
    );
  }
}

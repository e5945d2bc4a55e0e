import { hash, randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { link, lstat, mkdir, open, readFile, rmdir, symlink, unlink } from 'node:fs/promises';
import path from 'node:path';
import { resolveHostPath, isPresetLocation } from '@etcd-kloset/hosts';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { syncFolder } from '../symlink-safe-folders.ts';
import { type AttachedFile, requireSafeName } from './read-attachments.ts';

/** How the files on a host compare with a snapshot's attachments. */
interface HostFiles {
  /** The files that {@link restoreHostFiles} would write. */
  readonly missing: AttachedFile[];
  /**
   * Names of files that exist with different content, because they were renewed or come from another host.
   */
  readonly different: string[];
  /** Names of files that exist with the backed-up content. */
  readonly present: string[];
  /** Names of files that are not {@link isRestorable}. */
  readonly elsewhere: string[];
}

/**
 * Compares attachments with the files of a host. Only files that a preset attached are compared, because the
 * original path of the others is unknown.
 *
 * @param root `/`, or the mount point of the host's root
 * @throws SnapshotOperationError `restore.attachments-failed` if a file cannot be read
 */
export async function compareAttachmentsWithHost(
  files: readonly AttachedFile[],
  root: string,
): Promise<HostFiles> {
  const comparison: HostFiles = { missing: [], different: [], present: [], elsewhere: [] };
  for (const file of files.filter(({ wholePath }) => wholePath === true)) {
    const hostContentOrStatus = isRestorable(file) ? await readHostFile(root, file.name) : 'elsewhere';
    if (hostContentOrStatus === 'elsewhere') comparison.elsewhere.push(file.name);
    else if (hostContentOrStatus === 'nothing') comparison.missing.push(file);
    else if (hostContentOrStatus !== 'no file' && hostContentOrStatus.equals(file.bytes))
      comparison.present.push(file.name);
    else comparison.different.push(file.name);
  }
  return comparison;
}

/** Whether a recovery may write this file. Unless it is mounted, it and its link target must be in a preset location. */
export function isRestorable({ name, linkTo, isMounted }: AttachedFile): boolean {
  const target = linkTo === undefined ? name : path.posix.join(path.posix.dirname(name), linkTo);
  return isMounted === true || (isPresetLocation(name) && isPresetLocation(target));
}

async function readHostFile(root: string, name: string): Promise<Buffer | 'nothing' | 'no file'> {
  try {
    return await readFile(resolveHostPath({ root }, name).here);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return 'nothing';
    if (code === 'EISDIR' || code === 'ENOTDIR') return 'no file';
    throw new SnapshotOperationError(
      'restore.attachments-failed',
      `${path.join(root, name)} cannot be read (${code})`,
      {
        advice: 'Check this file, and run the command as root, because root owns the control-plane files.',
        cause: error,
      },
    );
  }
}

/**
 * Writes the attachments that a host lacks to their original paths, with their original modes. It never
 * overwrites a file, never writes outside `root`, and writes only {@link isRestorable} files. Each file appears
 * atomically, so a failed call can be repeated.
 *
 * A static pod manifest starts its pod, so manifests are written last. A caller whose etcd has no data yet
 * must leave them out of `files`.
 *
 * @param root `/`, or the mount point of the host's root
 * @returns the paths that were written, in order
 * @throws SnapshotOperationError `restore.bad-attachment`, `restore.attachments-failed`
 */
export async function restoreHostFiles(files: readonly AttachedFile[], root: string): Promise<string[]> {
  for (const { name, linkTo } of files) {
    requireSafeName(name);
    if (linkTo !== undefined) requireSafeName(linkTo, 'beside');
  }
  const { missing: missingFiles } = await compareAttachmentsWithHost(files, root);
  const writtenPaths: string[] = [];
  for (const file of [
    ...missingFiles.filter(isNotManifest),
    ...missingFiles.filter((each) => !isNotManifest(each)),
  ]) {
    const folder = path.posix.dirname(file.name);
    try {
      await makeFolders(root, folder, files);
      if (await writeHostFileAndSymlink(file, root, resolveHostPath({ root }, folder).here)) {
        writtenPaths.push(path.join(path.resolve(root), file.name));
      }
    } catch (error) {
      throw toAttachmentWriteError(path.join(root, file.name), error);
    }
  }
  return writtenPaths;
}

const isNotManifest = ({ name }: AttachedFile): boolean => !name.includes('/manifests/');

async function writeHostFileAndSymlink(file: AttachedFile, root: string, folder: string): Promise<boolean> {
  const resolvedLocalPath = resolveHostPath({ root }, file.name).here;
  const unresolvedLocalPath = path.join(folder, path.posix.basename(file.name));
  // If a dangling symbolic link already has this name, write the file to its target.
  if (file.linkTo === undefined || resolvedLocalPath !== unresolvedLocalPath)
    return writeNewFileAtomically(resolvedLocalPath, file);
  const symlinkTargetPath = path.join(folder, file.linkTo);
  await writeNewFileAtomically(symlinkTargetPath, file);
  await symlink(file.linkTo, unresolvedLocalPath);
  await syncFolder(folder);
  return true;
}

/** @returns false if the name already exists */
async function writeNewFileAtomically(file: string, { bytes, mode }: AttachedFile): Promise<boolean> {
  const folder = path.dirname(file);
  // The kubelet ignores files whose names start with a dot.
  const temporaryFile = path.join(folder, `.etcd-kloset-${randomBytes(8).toString('hex')}`);
  const handle = await open(temporaryFile, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, 0o600);
  try {
    try {
      await handle.writeFile(bytes);
      await handle.chmod(mode);
      await handle.sync();
    } finally {
      await handle.close();
    }
    // Unlike a rename, a hard link never replaces an existing file.
    await link(temporaryFile, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  } finally {
    await unlink(temporaryFile);
  }
  await syncFolder(folder);
  return true;
}

async function makeFolders(root: string, folder: string, files: readonly AttachedFile[]): Promise<void> {
  const parts = folder.split('/');
  for (let depth = 1; depth <= parts.length; depth++) {
    const name = parts.slice(0, depth).join('/');
    const resolvedLocalPath = resolveHostPath({ root }, name).here;
    const pathExists = await lstat(resolvedLocalPath).then(
      () => true,
      () => false,
    );
    if (!pathExists) await mkdir(resolvedLocalPath, { mode: chooseFolderMode(name, files), recursive: true });
  }
}

/**
 * A folder that contains only secrets is private to its owner. Any other folder must be traversable, so that
 * other users can reach certificates or files that are added later.
 */
function chooseFolderMode(folder: string, files: readonly AttachedFile[]): number {
  const filesInFolder = files.filter(({ name }) => name.startsWith(`${folder}/`));
  const hasDirectChildFiles = filesInFolder.some(({ name }) => !name.slice(folder.length + 1).includes('/'));
  return hasDirectChildFiles && filesInFolder.every(({ mode }) => (mode & 0o004) === 0) ? 0o700 : 0o755;
}

function toAttachmentWriteError(file: string, error: unknown): unknown {
  if (error instanceof SnapshotOperationError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? 'unknown error';
  return new SnapshotOperationError('restore.attachments-failed', `${file} cannot be written (${code})`, {
    advice:
      'Run the command as root, and check the free disk space. The files that were already written are complete.',
    cause: error,
  });
}

/** A record of a restored file, with a checksum to detect later changes. */
export interface RestoredHostFile {
  readonly name: string;
  readonly sha256: string;
  readonly linkTo?: string | undefined;
}

/**
 * Undoes {@link restoreHostFiles} by removing the restored files that have not changed since.
 *
 * @param folders the folders that were created for the files; they are removed if empty
 * @returns the names of the files that have changed and were kept
 */
export async function removeRestoredHostFiles(
  files: readonly RestoredHostFile[],
  folders: readonly string[],
  root: string,
): Promise<string[]> {
  const changedFiles: string[] = [];
  for (const { name, sha256, linkTo } of files) {
    const resolvedLocalPath = resolveHostPath({ root }, name).here;
    const bytes = await readFile(resolvedLocalPath).catch(() => undefined);
    if (bytes === undefined) continue;
    if (hash('sha256', bytes, 'hex') !== sha256) {
      changedFiles.push(name);
      continue;
    }
    const symlinkPath = path.join(
      resolveHostPath({ root }, path.posix.dirname(name)).here,
      path.posix.basename(name),
    );
    if (linkTo !== undefined && symlinkPath !== resolvedLocalPath) await unlink(symlinkPath);
    await unlink(resolvedLocalPath);
  }
  // Remove the deepest folders first.
  for (const folder of [...folders].sort((a, b) => b.length - a.length)) {
    await rmdir(resolveHostPath({ root }, folder).here).catch(() => undefined);
  }
  return changedFiles;
}

/**
 * Selects the preset attachments that are identical on every control-plane host: certificate authorities, the
 * service account signing key, tokens and the EncryptionConfiguration. All other files contain the name or
 * addresses of one host, and must not be restored to another.
 */
export function selectSharedHostFiles(files: readonly AttachedFile[]): AttachedFile[] {
  return files.filter(({ name, wholePath }) => wholePath === true && isSharedByAllHosts(name));
}

const HOST_SPECIFIC =
  /^(etc\/kubernetes\/(manifests|static-pod-resources)|etc\/(rancher|systemd|default|etcd)|var\/lib\/kubelet)\/|\/(cred|tls)\/|\.(conf|env)(\.\w+)?$|\/kube(let|adm)-[\w-]+\.yaml$/;

const KEY = /\.(crt|key|pem|pub)(\.\w+)?$/;

/** The keys that kubeadm's documentation says to copy between hosts. */
const COMMON_KEY = /^(ca|front-proxy-ca|sa)\./;

function isSharedByAllHosts(name: string): boolean {
  if (HOST_SPECIFIC.test(name)) return false;
  return !KEY.test(name) || COMMON_KEY.test(path.posix.basename(name));
}

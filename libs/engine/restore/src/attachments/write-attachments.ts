import { constants } from 'node:fs';
import { lstat, mkdir, open, realpath, rmdir, unlink } from 'node:fs/promises';
import path from 'node:path';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { withOpenFolder } from '../symlink-safe-folders.ts';
import { type AttachedFile } from './read-attachments.ts';

/**
 * Checks that no attachment would overwrite a file or be written through a symbolic link.
 *
 * @throws SnapshotOperationError `restore.attachment-exists`, `restore.attachments-failed`
 */
export async function requireAttachmentPathsFree(
  files: readonly AttachedFile[],
  folder: string,
): Promise<void> {
  const root = path.resolve(folder);
  for (const { name } of files) {
    const pathComponents = name.split('/');
    for (let depth = 0; depth <= pathComponents.length; depth++) {
      const partialPath = path.join(root, ...pathComponents.slice(0, depth));
      const pathKind = await classifyPath(partialPath, depth === 0);
      if (pathKind === 'nothing') break;
      if (depth === pathComponents.length || pathKind !== 'folder') {
        throw new SnapshotOperationError(
          'restore.attachment-exists',
          `${partialPath} already exists and was not changed`,
          {
            advice: 'Specify an empty folder with --attachments.',
          },
        );
      }
    }
  }
}

/**
 * Writes attachments into a folder with their original permissions. New folders are private to their owner.
 * It never writes outside the folder or overwrites a file, and on failure it removes what it wrote.
 *
 * @returns the paths of the files, in order
 * @throws SnapshotOperationError `restore.attachment-exists`, `restore.attachments-failed`
 */
export async function writeAttachments(files: readonly AttachedFile[], folder: string): Promise<string[]> {
  await requireAttachmentPathsFree(files, folder);
  const root = path.resolve(folder);
  const createdPaths: CreatedPath[] = [];
  try {
    await createAndTrackFolder(root, root, createdPaths);
    // The target folder itself may be a symbolic link.
    const realRoot = await realpath(root);
    for (const file of files) await writeNestedFile(realRoot, root, file.name.split('/'), file, createdPaths);
  } catch (error) {
    await removeCreatedPaths(createdPaths);
    throw toAttachmentWriteError(root, error);
  }
  return createdPaths.filter(({ isFolder }) => !isFolder).map(({ path: file }) => file);
}

interface CreatedPath {
  readonly path: string;
  readonly isFolder: boolean;
}

/** @param displayPath the folder's path as the user gave it */
async function writeNestedFile(
  folder: string,
  displayPath: string,
  [name, ...remainingPathComponents]: readonly string[],
  file: AttachedFile,
  createdPaths: CreatedPath[],
): Promise<void> {
  await withOpenFolder(folder, async (descriptorPath) => {
    const [childPath, childDisplayPath] = [path.join(descriptorPath, name!), path.join(displayPath, name!)];
    if (remainingPathComponents.length === 0)
      return createAndTrackFile(childPath, childDisplayPath, file, createdPaths);
    await createAndTrackFolder(childPath, childDisplayPath, createdPaths);
    return writeNestedFile(childPath, childDisplayPath, remainingPathComponents, file, createdPaths);
  });
}

async function createAndTrackFile(
  file: string,
  displayPath: string,
  { bytes, mode }: AttachedFile,
  createdPaths: CreatedPath[],
): Promise<void> {
  // With O_EXCL, `open` does not follow a symbolic link in the last path component.
  const handle = await open(file, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, 0o600);
  createdPaths.push({ path: displayPath, isFolder: false });
  try {
    await handle.writeFile(bytes);
    await handle.chmod(mode);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function createAndTrackFolder(
  folder: string,
  displayPath: string,
  createdPaths: CreatedPath[],
): Promise<void> {
  try {
    await mkdir(folder, { mode: 0o700 });
    createdPaths.push({ path: displayPath, isFolder: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EEXIST') throw error;
  }
}

async function removeCreatedPaths(createdPaths: readonly CreatedPath[]): Promise<void> {
  for (const { path: createdPath, isFolder } of [...createdPaths].reverse()) {
    // Ignore failures: the original error, which names the folder, is about to be thrown.
    await (isFolder ? rmdir(createdPath) : unlink(createdPath)).catch(() => undefined);
  }
}

/** Follows a symbolic link only for the target folder itself, not for anything inside it. */
async function classifyPath(targetPath: string, isRoot: boolean): Promise<'nothing' | 'folder' | 'else'> {
  try {
    const stats = await lstat(isRoot ? `${targetPath}/` : targetPath);
    return stats.isDirectory() ? 'folder' : 'else';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'nothing';
    throw toAttachmentWriteError(targetPath, error);
  }
}

function toAttachmentWriteError(targetPath: string, error: unknown): unknown {
  if (error instanceof SnapshotOperationError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? 'unknown error';
  return new SnapshotOperationError(
    'restore.attachments-failed',
    `the attachments cannot be written to ${targetPath} (${code})`,
    {
      advice:
        'Check that the parent folder exists, that you may write to it, and that there is free disk space.',
      cause: error,
    },
  );
}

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
export async function requireNoConflicts(files: readonly AttachedFile[], folder: string): Promise<void> {
  const root = path.resolve(folder);
  for (const { name } of files) {
    const parts = name.split('/');
    for (let depth = 0; depth <= parts.length; depth++) {
      const at = path.join(root, ...parts.slice(0, depth));
      const found = await classifyPath(at, depth === 0);
      if (found === 'nothing') break;
      if (depth === parts.length || found !== 'folder') {
        throw new SnapshotOperationError(
          'restore.attachment-exists',
          `${at} already exists and was not changed`,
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
  await requireNoConflicts(files, folder);
  const root = path.resolve(folder);
  const made: CreatedPath[] = [];
  try {
    await makeFolder(root, root, made);
    // The target folder itself may be a symbolic link.
    const real = await realpath(root);
    for (const file of files) await writeNestedFile(real, root, file.name.split('/'), file, made);
  } catch (error) {
    await removeCreated(made);
    throw writeError(root, error);
  }
  return made.filter(({ isFolder }) => !isFolder).map(({ path: file }) => file);
}

interface CreatedPath {
  readonly path: string;
  readonly isFolder: boolean;
}

/** @param shown the folder's path as the user gave it */
async function writeNestedFile(
  folder: string,
  shown: string,
  [name, ...below]: readonly string[],
  file: AttachedFile,
  made: CreatedPath[],
): Promise<void> {
  await withOpenFolder(folder, async (held) => {
    const [place, at] = [path.join(held, name!), path.join(shown, name!)];
    if (below.length === 0) return writeFile(place, at, file, made);
    await makeFolder(place, at, made);
    return writeNestedFile(place, at, below, file, made);
  });
}

async function writeFile(
  file: string,
  shown: string,
  { bytes, mode }: AttachedFile,
  made: CreatedPath[],
): Promise<void> {
  // With O_EXCL, `open` does not follow a symbolic link in the last path component.
  const handle = await open(file, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, 0o600);
  made.push({ path: shown, isFolder: false });
  try {
    await handle.writeFile(bytes);
    await handle.chmod(mode);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function makeFolder(folder: string, shown: string, made: CreatedPath[]): Promise<void> {
  try {
    await mkdir(folder, { mode: 0o700 });
    made.push({ path: shown, isFolder: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EEXIST') throw error;
  }
}

async function removeCreated(made: readonly CreatedPath[]): Promise<void> {
  for (const { path: at, isFolder } of [...made].reverse()) {
    // Ignore failures: the original error, which names the folder, is about to be thrown.
    await (isFolder ? rmdir(at) : unlink(at)).catch(() => undefined);
  }
}

/** Follows a symbolic link only for the target folder itself, not for anything inside it. */
async function classifyPath(at: string, isRoot: boolean): Promise<'nothing' | 'folder' | 'else'> {
  try {
    const found = await lstat(isRoot ? `${at}/` : at);
    return found.isDirectory() ? 'folder' : 'else';
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'nothing';
    throw writeError(at, error);
  }
}

function writeError(at: string, error: unknown): unknown {
  if (error instanceof SnapshotOperationError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? 'unknown error';
  return new SnapshotOperationError(
    'restore.attachments-failed',
    `the attachments cannot be written to ${at} (${code})`,
    {
      advice:
        'Check that the parent folder exists, that you may write to it, and that there is free disk space.',
      cause: error,
    },
  );
}

import { lchown, lstat, readdir, realpath, rename, stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import { type Observer, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { chownContents, removeTree, syncFolder } from '../symlink-safe-folders.ts';
import { createPlaintextFolder, removeAbandonedTemporaryFiles } from '../temporary-plaintext.ts';

/** A folder that a restore writes into. It is either empty or does not exist yet. */
export interface TargetFolder {
  /** The absolute path, with symbolic links resolved. */
  readonly path: string;
  readonly exists: boolean;
  /**
   * The owner for the restored files, taken from the folder. If undefined, they belong to the current user.
   */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined;
}

/**
 * The name prefix of everything that restores create in a folder: temporary data, and data that was moved
 * aside.
 */
export const OWN_PREFIX = 'etcd-kloset-';

/** The name prefix of the temporary folders of a running or killed restore. */
const WORK_PREFIX = `${OWN_PREFIX}restore-`;

/** Whether an entry is allowed in an empty folder. The root of a file system has `lost+found`. */
function isIgnorableEntry(entry: string): boolean {
  return entry === 'lost+found' || entry.startsWith(OWN_PREFIX);
}

/**
 * Checks that a folder is empty or can be created.
 *
 * @param description its name in error messages, such as `data directory`
 * @param ignoredSubfolder a subfolder that is ignored, because the restore fills it separately
 * @throws SnapshotOperationError `restore.data-dir-not-empty`, `restore.data-dir-failed`
 */
export async function resolveTargetFolder(
  givenPath: string,
  description: string,
  ignoredSubfolder?: string,
): Promise<TargetFolder> {
  const folder = path.resolve(givenPath);
  const realIgnoredSubfolder = ignoredSubfolder && (await resolveRealPath(ignoredSubfolder));
  try {
    const { uid, gid } = await stat(folder);
    // Keep a symbolic link to an empty folder, and fill its target.
    const realFolder = await realpath(folder);
    const entries = (await readdir(realFolder)).filter(
      (entry) => path.join(realFolder, entry) !== realIgnoredSubfolder,
    );
    if (entries.every(isIgnorableEntry)) return { path: realFolder, exists: true, owner: { uid, gid } };
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return requireCreatableFolder(folder, description);
    throw new SnapshotOperationError(
      'restore.data-dir-failed',
      `${folder} cannot be used as a ${description} (${code})`,
      {
        advice: 'Specify a new or empty folder.',
        cause,
      },
    );
  }
  throw new SnapshotOperationError(
    'restore.data-dir-not-empty',
    `the folder ${folder} is not empty and was not changed`,
    { advice: `Move the old ${description} aside (do not delete it yet), or specify another folder.` },
  );
}

/** Resolves symbolic links in a path whose last components may not exist yet. */
async function resolveRealPath(givenPath: string): Promise<string> {
  const absolutePath = path.resolve(givenPath);
  const parent = path.dirname(absolutePath);
  try {
    return await realpath(absolutePath);
  } catch (error) {
    if (parent === absolutePath || (error as NodeJS.ErrnoException).code !== 'ENOENT') return absolutePath;
    return path.join(await resolveRealPath(parent), path.basename(absolutePath));
  }
}

async function requireCreatableFolder(folder: string, description: string): Promise<TargetFolder> {
  if ((await lstat(folder).catch(() => undefined)) !== undefined) {
    throw new SnapshotOperationError('restore.data-dir-failed', `${folder} is a dangling symbolic link`, {
      advice: 'Create the folder that it points to, or specify another one.',
    });
  }
  const parent = path.dirname(folder);
  try {
    if ((await stat(parent)).isDirectory()) return { path: folder, exists: false, owner: undefined };
  } catch (cause) {
    throw new SnapshotOperationError(
      'restore.data-dir-failed',
      `the parent folder ${parent} of the ${description} does not exist`,
      {
        advice: 'Create it first, or specify another folder.',
        cause,
      },
    );
  }
  throw new SnapshotOperationError('restore.data-dir-failed', `${parent} is not a folder`, {
    advice: `Specify another ${description}.`,
  });
}

/** The target folder of the write-ahead log, when it is not in the default location. */
export interface WalFolder extends TargetFolder {
  /**
   * Set for a new folder inside the data directory: its relative path. It is then installed with the data
   * directory.
   */
  readonly within?: string | undefined;
}

/**
 * Checks the folder for the write-ahead log. A new folder gets the owner of the data directory.
 *
 * @throws SnapshotOperationError `restore.data-dir-not-empty`, `restore.data-dir-failed`
 */
export async function resolveWalFolder(givenPath: string, dataDir: TargetFolder): Promise<WalFolder> {
  const { owner } = dataDir;
  const realPath = await resolveRealPath(givenPath);
  const relativePath = path.relative(await resolveRealPath(dataDir.path), realPath);
  if (relativePath === '') {
    throw new SnapshotOperationError(
      'restore.data-dir-failed',
      `the write-ahead log cannot be directly in the data directory ${dataDir.path}`,
      { advice: 'Specify a subfolder or a folder elsewhere, or omit --wal-dir.' },
    );
  }
  const isInsideDataDir = relativePath !== '..' && !relativePath.startsWith(`..${path.sep}`);
  // An existing folder may be a mount point, so it is filled separately.
  const pathExists = (await stat(realPath).catch(() => undefined)) !== undefined;
  if (isInsideDataDir && !pathExists) return { path: realPath, exists: false, owner, within: relativePath };
  const walFolder = await resolveTargetFolder(givenPath, 'WAL directory');
  return walFolder.exists ? walFolder : { ...walFolder, owner };
}

/**
 * Creates a private staging folder on the same file system as the target. Its content is later moved into
 * place by renaming, so a killed restore leaves nothing that etcd would start from.
 */
export async function createStagingFolder({ path: folder, exists }: TargetFolder): Promise<string> {
  // If the target exists, create the staging folder inside it, because the target may be a mount point.
  return createPrivateFolder(exists ? folder : path.dirname(folder));
}

/**
 * Creates the temporary folder for the snapshot file. It is preferably next to the data directory, whose disk
 * may have just enough space for the database. It is inside the data directory if the parent is not writable,
 * as in a container, or has less free space.
 *
 * @param bytes the maximum size of the snapshot file
 */
export async function createSnapshotTempFolder(
  { path: folder, exists }: TargetFolder,
  bytes: number,
): Promise<string> {
  const parentFolder = path.dirname(folder);
  if (!exists) return createPrivateFolder(parentFolder);
  const parentFreeBytes = await readFreeDiskBytes(parentFolder);
  if (parentFreeBytes < bytes && parentFreeBytes < (await readFreeDiskBytes(folder)))
    return createPrivateFolder(folder);
  try {
    return await createPrivateFolder(parentFolder);
  } catch (error) {
    if (!(error instanceof SnapshotOperationError)) throw error;
    return createPrivateFolder(folder);
  }
}

async function readFreeDiskBytes(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}

/** @throws SnapshotOperationError `restore.data-dir-failed` */
async function createPrivateFolder(parent: string): Promise<string> {
  try {
    return await createPlaintextFolder(parent, WORK_PREFIX);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new SnapshotOperationError('restore.data-dir-failed', `cannot write to ${parent} (${code})`, {
      advice: 'Check that this folder exists and that you may write to it.',
      cause,
    });
  }
}

/** Removes the temporary folders that killed restores have left in and next to the targets. */
export async function removeLeftoverFolders(
  folders: readonly (TargetFolder | undefined)[],
  observer: Observer,
): Promise<void> {
  const foldersToScan = new Set<string>();
  for (const folder of folders) {
    if (folder === undefined) continue;
    foldersToScan.add(path.dirname(folder.path));
    if (folder.exists) foldersToScan.add(folder.path);
  }
  for (const folder of foldersToScan)
    await removeAbandonedTemporaryFiles(folder, (name) => name.startsWith(WORK_PREFIX), observer);
}

/**
 * Moves staged content into the target folder and gives it the folder's owner. It never touches files that
 * have appeared there in the meantime.
 *
 * @param staged a folder with the content that the target should have
 * @returns a function that undoes the move
 * @throws SnapshotOperationError `restore.data-dir-not-empty`, `restore.data-dir-failed`; nothing has been moved in
 * that case
 */
export async function moveStagedIntoTarget(
  to: TargetFolder,
  staged: string,
  ignoredSubfolder?: string,
): Promise<() => Promise<void>> {
  const { path: folder, exists, owner } = to;
  if (owner !== undefined) await chownStaged(owner, staged, to);
  // Move the database last, because an etcd that finds a database without its log would start a new log.
  const stagedEntryNames = exists
    ? (await readdir(staged)).sort((a, b) => rankMemberFolderLast(a) - rankMemberFolderLast(b))
    : undefined;
  const movedPaths: string[] = [];
  const deleteMovedPaths = async (): Promise<void> => {
    for (const movedPath of movedPaths) await removeTree(movedPath);
  };
  try {
    if (stagedEntryNames === undefined) {
      await rename(staged, folder);
      movedPaths.push(folder);
    } else {
      await resolveTargetFolder(folder, 'data directory', ignoredSubfolder);
      for (const name of stagedEntryNames) {
        const target = path.join(folder, name);
        await rename(path.join(staged, name), target);
        movedPaths.push(target);
      }
    }
  } catch (cause) {
    await deleteMovedPaths();
    if (cause instanceof SnapshotOperationError) throw cause;
    const { code } = cause as NodeJS.ErrnoException;
    throw new SnapshotOperationError(
      code === 'ENOTEMPTY' || code === 'EEXIST' ? 'restore.data-dir-not-empty' : 'restore.data-dir-failed',
      `the restored data cannot be moved into ${folder} (${code})`,
      { advice: 'Check whether another process uses this folder. Nothing in it was changed.', cause },
    );
  }
  await syncFolder(stagedEntryNames === undefined ? path.dirname(folder) : folder);
  return deleteMovedPaths;
}

function rankMemberFolderLast(name: string): number {
  return name === 'member' ? 1 : 0;
}

/** Changes the owner of the staged content, and of the staged folder itself if it will become the target. */
async function chownStaged(
  owner: { readonly uid: number; readonly gid: number },
  staged: string,
  { path: folder, exists }: TargetFolder,
): Promise<void> {
  try {
    await chownContents(staged, owner);
    if (!exists) await lchown(staged, owner.uid, owner.gid);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    // Only root can change owners. When another user runs the restore, for example in a group-writable volume, that
    // user remains the owner of the files.
    if (code === 'EPERM' && process.geteuid?.() !== 0) return;
    throw new SnapshotOperationError(
      'restore.data-dir-failed',
      `the ownership of the restored data cannot be changed to match ${exists ? folder : path.dirname(folder)} (${code})`,
      { advice: 'Restore as the user who owns that folder, or specify a new folder.', cause },
    );
  }
}

import { createHash, randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import path from 'node:path';
import { type DiskFile } from './disk.ts';
import { type FileTree } from './file-tree.ts';
import { hasSystemCode } from './system-error.ts';

/** Identifies this machine in a shared folder, because a process id is only meaningful on its own machine. */
const hostnameHash = createHash('sha256').update(hostname()).digest('hex').slice(0, 8);

/** Distinguishes this process from an earlier one with the same id, which is common in containers. */
const processRunId = randomBytes(4).toString('hex');

const namePattern = /^([0-9a-f]{8})-([0-9]+)-([0-9a-f]{8})-[0-9a-f]{16}$/;

export interface TemporaryFile {
  readonly path: string;
  readonly file: DiskFile;
}

/** Creates an empty private file that listings do not show. Creates the temporary folder if needed. */
export async function createTemporaryFile(tree: FileTree): Promise<TemporaryFile> {
  const filePath = newTemporaryPath(tree);
  if (!(await tree.folders.exists(tree.temporaryFolder))) await makeTemporaryFolder(tree);
  try {
    return { path: filePath, file: await tree.disk.create(filePath) };
  } catch (error) {
    if (!hasSystemCode(error, 'ENOENT')) throw error;
    tree.folders.evictWithParents(tree.temporaryFolder);
    await makeTemporaryFolder(tree);
    return { path: filePath, file: await tree.disk.create(filePath) };
  }
}

export function newTemporaryPath({ temporaryFolder }: Pick<FileTree, 'temporaryFolder'>): string {
  const name = `${hostnameHash}-${process.pid}-${processRunId}-${randomBytes(8).toString('hex')}`;
  return path.join(temporaryFolder, name);
}

async function makeTemporaryFolder(tree: FileTree): Promise<void> {
  await tree.assertRootUnchanged();
  await tree.folders.ensure(tree.temporaryFolder);
}

/** Removes a file, and succeeds even if another process has already removed it. */
export async function unlinkIfExists(tree: FileTree, filePath: string): Promise<void> {
  try {
    await tree.disk.unlink(filePath);
  } catch (error) {
    if (!hasSystemCode(error, 'ENOENT')) throw error;
  }
}

/** Closes and removes a temporary file. */
export async function discardTemporaryFile(
  tree: FileTree,
  { file, path: filePath }: TemporaryFile,
): Promise<void> {
  await Promise.allSettled([file.close()]);
  await tree.disk.unlink(filePath);
}

/**
 * Runs `work` with a new temporary file. If `work` fails, the file is closed and removed. If `work` succeeds, the
 * caller must close and remove the file.
 */
export async function withTemporaryFile<T>(
  tree: FileTree,
  work: (temporary: TemporaryFile) => Promise<T>,
  temporaryFilePromise = createTemporaryFile(tree),
): Promise<T> {
  const temporaryFile = await temporaryFilePromise;
  try {
    return await work(temporaryFile);
  } catch (error) {
    // Report the original error. If the cleanup fails, `removeStaleTemporaryFiles` removes the file later.
    await Promise.allSettled([discardTemporaryFile(tree, temporaryFile)]);
    throw error;
  }
}

/** Whether the process that created the file is still running on this machine. */
function belongsToLiveProcess(fileName: string): boolean {
  const [, creatorHostnameHash, creatorPidText, creatorRunId] = namePattern.exec(fileName) ?? [];
  if (creatorHostnameHash !== hostnameHash) return false;
  const pid = Number(creatorPidText);
  if (pid === process.pid) return creatorRunId === processRunId;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return hasSystemCode(error, 'EPERM');
  }
}

export function isTemporaryName(fileName: string): boolean {
  return namePattern.test(fileName);
}

/** Reads the file system's clock (the server's, on a network mount) from the timestamp of a new file. */
export async function readFileSystemClock(tree: FileTree): Promise<Date> {
  return withTemporaryFile(tree, async (temporary) => {
    const { mtimeMs } = await temporary.file.stat();
    const closeAndUnlinkPromise = temporary.file.close().then(() => unlinkIfExists(tree, temporary.path));
    if (tree.disk.isRemote === true) tree.cleanup.add(closeAndUnlinkPromise);
    else await closeAndUnlinkPromise;
    return new Date(mtimeMs);
  });
}

/** The age at which a leftover temporary file is removed. It is far longer than any put takes. */
const keepForMilliseconds = 3 * 24 * 3600 * 1000;

/**
 * Removes temporary files of dead processes once they are three days old by the store's clock. Without write
 * permission the files are left alone, since they only take up space.
 */
export async function removeStaleTemporaryFiles(tree: FileTree): Promise<void> {
  try {
    const orphanedFileNames = (await listTemporaryFiles(tree)).filter((name) => !belongsToLiveProcess(name));
    if (orphanedFileNames.length === 0) return;
    const now = await readFileSystemClock(tree);
    for (const name of orphanedFileNames) await removeIfOld(tree, path.join(tree.temporaryFolder, name), now);
  } catch (error) {
    if (!hasSystemCode(error, 'EACCES', 'EPERM', 'EROFS', 'ENOSPC', 'EDQUOT')) throw error;
  }
}

async function listTemporaryFiles(tree: FileTree): Promise<string[]> {
  if (!(await tree.folders.exists(tree.temporaryFolder))) return [];
  return (await tree.disk.readFolder(tree.temporaryFolder)).filter(isTemporaryName);
}

async function removeIfOld(tree: FileTree, filePath: string, now: Date): Promise<void> {
  try {
    const { mtimeMs } = await tree.disk.lstat(filePath);
    if (now.getTime() - mtimeMs > keepForMilliseconds) await unlinkIfExists(tree, filePath);
  } catch (error) {
    if (!hasSystemCode(error, 'ENOENT')) throw error;
  }
}

import path from 'node:path';
import { type RequestOptions } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type DiskFile } from './disk.ts';
import { notAnObjectError, openObject } from './object-file.ts';
import { type FileTree } from './file-tree.ts';
import { hasSystemCode } from './system-error.ts';
import {
  createTemporaryFile,
  discardTemporaryFile,
  newTemporaryPath,
  unlinkIfExists,
  type TemporaryFile,
  withTemporaryFile,
} from './temporary-file.ts';

/**
 * A put is retried if another process deletes the object or its folder between two steps. That rarely happens
 * twice.
 */
const attempts = 4;

/**
 * Writes an object atomically and durably. The data is flushed before it is linked to its name, and the
 * folder is flushed before the put resolves. So every visible object is complete, and every acknowledged one
 * survives a power failure. link(2) guarantees that nothing is overwritten.
 */
export async function putObject(
  tree: FileTree,
  name: string,
  parts: readonly Uint8Array[],
  { signal }: RequestOptions,
): Promise<'created' | 'exists'> {
  const { outcome, rootCheck: rootUnchangedPromise } = await putWithRetry(tree, name, parts, signal);
  // Never acknowledge an object that was written to the mount point of an unmounted disk.
  await (rootUnchangedPromise ?? tree.assertRootUnchanged());
  return outcome;
}

interface PutResult {
  readonly outcome: 'created' | 'exists';
  /** The check of the root folder, if it was already started. */
  readonly rootCheck?: Promise<void> | undefined;
}

async function putWithRetry(
  tree: FileTree,
  name: string,
  parts: readonly Uint8Array[],
  signal: AbortSignal | undefined,
): Promise<PutResult> {
  const objectPath = path.join(tree.root, name);
  const isRemote = tree.disk.isRemote === true;
  // Create the folder while the data is being sent. A failure surfaces later, when the object is linked.
  if (isRemote) tree.folders.ensure(path.dirname(objectPath)).catch(() => undefined);
  for (let attempt = 1; attempt <= attempts; attempt += 1) {
    const temporaryFilePromise = isRemote ? startCreatingTemporaryFile(tree) : undefined;
    let needsTemporaryFile = false;
    try {
      if ((await objectExists(tree, objectPath)) && (await tryFlushExistingObject(tree, name)))
        return { outcome: 'exists' };
      needsTemporaryFile = true;
    } finally {
      if (!needsTemporaryFile && temporaryFilePromise !== undefined)
        tree.cleanup.add(temporaryFilePromise.then((temporary) => discardTemporaryFile(tree, temporary)));
    }

    let rootUnchangedPromise: Promise<void> | undefined;
    const writeAndPublish = async (temporary: TemporaryFile): Promise<Published> => {
      // Checking the root now is enough: the temporary file exists, and a hard link cannot cross into another
      // mount.
      rootUnchangedPromise = isRemote ? tree.assertRootUnchanged() : undefined;
      rootUnchangedPromise?.catch(() => undefined);
      await writeFlushAndClose(temporary.file, parts, signal);
      const linkResult = await linkIntoPlace(tree, temporary.path, objectPath);
      const unlinkPromise = unlinkIfExists(tree, temporary.path);
      if (isRemote) tree.cleanup.add(unlinkPromise);
      else await unlinkPromise;
      return linkResult;
    };
    const publishOutcome = await withTemporaryFile(tree, writeAndPublish, temporaryFilePromise);
    if (publishOutcome === 'created') {
      await tree.folders.sync(path.dirname(objectPath));
      return { outcome: 'created', rootCheck: rootUnchangedPromise };
    }
    if (publishOutcome === 'folder-gone') await tree.assertRootUnchanged();
  }
  throw new StorageError('storage.busy', `${name} in ${tree.url} is repeatedly being created and deleted.`, {
    advice: 'Check which other processes write and delete objects in this store.',
    retryable: true,
  });
}

/** Starts creating the temporary file while the server is still being asked whether the object exists. */
function startCreatingTemporaryFile(tree: FileTree): Promise<TemporaryFile> {
  const temporaryFilePromise = createTemporaryFile(tree);
  // Avoid an unhandled rejection if the file is never used.
  temporaryFilePromise.catch(() => undefined);
  return temporaryFilePromise;
}

/**
 * Avoids writing an object that already exists. This is only an optimisation; `link` prevents overwriting.
 */
async function objectExists(tree: FileTree, objectPath: string): Promise<boolean> {
  try {
    await tree.disk.lstat(objectPath);
    return true;
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT', 'ENOTDIR')) return false;
    throw error;
  }
}

/** Writes, flushes and closes the temporary file, so that only the link remains to be made. */
async function writeFlushAndClose(
  file: DiskFile,
  parts: readonly Uint8Array[],
  signal: AbortSignal | undefined,
): Promise<void> {
  await writeParts(file, parts, signal);
  try {
    await file.chmod(0o444);
  } catch (error) {
    // The read-only mode only guards against accidents, so accept file systems without permissions.
    if (!hasSystemCode(error, 'ENOTSUP', 'ENOSYS')) throw error;
  }
  await file.sync();
  await file.close();
  signal?.throwIfAborted();
}

type Published = 'created' | 'taken' | 'folder-gone';

async function linkIntoPlace(tree: FileTree, temporaryPath: string, objectPath: string): Promise<Published> {
  const folder = path.dirname(objectPath);
  try {
    await tree.folders.ensure(folder);
    await tree.disk.link(temporaryPath, objectPath);
    return 'created';
  } catch (error) {
    if (hasSystemCode(error, 'EEXIST')) {
      return (await isSameFile(tree, temporaryPath, objectPath)) ? 'created' : 'taken';
    }
    if (hasSystemCode(error, 'ENOENT')) {
      tree.folders.evictWithParents(folder);
      return 'folder-gone';
    }
    if (hasSystemCode(error, 'EPERM', 'ENOTSUP', 'ENOSYS')) throw noHardLinksError(tree.url, error);
    throw error;
  }
}

/**
 * Whether the target is the same file as the temporary file. On NFS the reply to a link request can be lost, so the
 * repeated request finds the link that the first one created.
 */
async function isSameFile(tree: FileTree, temporaryPath: string, objectPath: string): Promise<boolean> {
  try {
    const [temporaryStats, targetStats] = await Promise.all([
      tree.disk.lstat(temporaryPath),
      tree.disk.lstat(objectPath),
    ]);
    return temporaryStats.dev === targetStats.dev && temporaryStats.ino === targetStats.ino;
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT')) return false;
    throw error;
  }
}

/**
 * Flushes an object that already exists. Its writer may not have flushed the folders yet, and a copy tool may
 * have flushed nothing. Returns false if the object was deleted in the meantime.
 */
async function tryFlushExistingObject(tree: FileTree, name: string): Promise<boolean> {
  const folder = path.dirname(path.join(tree.root, name));
  await tree.folders.ensure(folder);
  const file = await openObject(tree, name);
  if (file === undefined) return false;
  try {
    if (!(await file.stat()).isFile()) throw notAnObjectError(tree, name);
    await file.sync();
  } finally {
    await file.close();
  }
  await tree.folders.sync(folder);
  return true;
}

/** The bytes written per system call. The abort signal is checked between calls. */
const bytesAtOnce = 8 * 1024 * 1024;

/** The maximum number of buffers per system call (IOV_MAX). */
const partsAtOnce = 1024;

/** Writes the parts in order without concatenating them, and continues after short writes. */
export async function writeParts(
  file: DiskFile,
  parts: readonly Uint8Array[],
  signal: AbortSignal | undefined,
): Promise<void> {
  for (const batch of splitIntoBatches(parts)) {
    let remainingParts = batch;
    while (remainingParts.length > 0) {
      signal?.throwIfAborted();
      const { bytesWritten } = await file.writev(remainingParts);
      remainingParts = dropLeadingBytes(remainingParts, bytesWritten);
    }
  }
}

function* splitIntoBatches(parts: readonly Uint8Array[]): Generator<Uint8Array[]> {
  let batch: Uint8Array[] = [];
  let batchBytes = 0;
  for (const part of parts) {
    for (let offset = 0; offset < part.byteLength; offset += bytesAtOnce) {
      const piece = part.subarray(offset, offset + bytesAtOnce);
      if (batch.length === partsAtOnce || batchBytes + piece.byteLength > bytesAtOnce) {
        yield batch;
        batch = [];
        batchBytes = 0;
      }
      batch.push(piece);
      batchBytes += piece.byteLength;
    }
  }
  if (batch.length > 0) yield batch;
}

/** Returns the parts without their first `count` bytes. */
function dropLeadingBytes(parts: Uint8Array[], count: number): Uint8Array[] {
  let bytesLeftToDrop = count;
  let index = 0;
  while (index < parts.length && bytesLeftToDrop >= parts[index]!.byteLength) {
    bytesLeftToDrop -= parts[index]!.byteLength;
    index += 1;
  }
  const remainingParts = parts.slice(index);
  if (bytesLeftToDrop > 0) remainingParts[0] = remainingParts[0]!.subarray(bytesLeftToDrop);
  return remainingParts;
}

/** Tests that hard links work, so that no store is created where every put would fail. */
export async function assertHardLinksSupported(tree: FileTree): Promise<void> {
  await withTemporaryFile(tree, async ({ path, file }) => {
    await file.close();
    const linkPath = newTemporaryPath(tree);
    try {
      await tree.disk.link(path, linkPath);
    } catch (error) {
      if (hasSystemCode(error, 'EPERM', 'ENOTSUP', 'ENOSYS')) throw noHardLinksError(tree.url, error);
      throw error;
    }
    await unlinkIfExists(tree, linkPath);
    await unlinkIfExists(tree, path);
  });
}

function noHardLinksError(url: string, cause: unknown): StorageError {
  return new StorageError(
    'storage.no-hard-links',
    `Cannot write to ${url}: its file system does not support hard links, which are needed to store objects safely.`,
    {
      advice:
        'Use a file system with hard links (ext4, XFS, Btrfs, ZFS, NFS …), or OpenSSH for SFTP. A store on this file system can still be read.',
      cause,
    },
  );
}

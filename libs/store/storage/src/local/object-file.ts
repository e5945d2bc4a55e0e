import path from 'node:path';
import { type Stats } from 'node:fs';
import { constants } from 'node:buffer';
import { badRangeError, isValidRange, StorageError, tooLargeError } from '../storage-error.ts';
import { type DiskFile } from './disk.ts';
import { type FileTree } from './file-tree.ts';
import { hasSystemCode } from './system-error.ts';
import { unlinkIfExists } from './temporary-file.ts';
import { type ByteRange, type GetOptions, type ObjectInfo } from '../storage.ts';

/**
 * Opens an object's file for reading, or returns undefined if it does not exist. That includes names under a
 * file, such as `kloset.json/x`. The caller must check that the result is a regular file and not a folder or
 * pipe.
 */
export async function openObject(tree: FileTree, name: string): Promise<DiskFile | undefined> {
  const filePath = path.join(tree.root, name);
  try {
    if (!(await tree.folders.exists(path.dirname(filePath)))) return undefined;
    return await tree.disk.open(filePath);
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw error;
  }
}

export function notAnObjectError(tree: FileTree, name: string): StorageError {
  return new StorageError('storage.not-an-object', `${name} in ${tree.url} is not a file.`, {
    advice: 'Check that path. Only etcd-kloset should create files inside a store.',
  });
}

export async function statObject(tree: FileTree, name: string): Promise<ObjectInfo | undefined> {
  const stats = await lstatObject(tree, name);
  if (stats === undefined) {
    await tree.assertRootUnchanged();
    return undefined;
  }
  if (!stats.isFile()) throw notAnObjectError(tree, name);
  return toObjectInfo(name, stats);
}

/** Returns the metadata of whatever has this name, or undefined if nothing does. */
async function lstatObject(tree: FileTree, name: string): Promise<Stats | undefined> {
  const filePath = path.join(tree.root, name);
  try {
    if (!(await tree.folders.exists(path.dirname(filePath)))) return undefined;
    return await tree.disk.lstat(filePath);
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw error;
  }
}

export function toObjectInfo(name: string, stats: Stats): ObjectInfo {
  return { name, size: stats.size, modified: new Date(stats.mtimeMs) };
}

export async function getObject(
  tree: FileTree,
  name: string,
  range: ByteRange | undefined,
  { signal, maxBytes = constants.MAX_LENGTH }: GetOptions,
): Promise<Buffer> {
  const file = await openObject(tree, name);
  if (file === undefined) {
    await tree.assertRootUnchanged();
    throw new StorageError('storage.not-found', `${name} is not in ${tree.url}.`);
  }
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw notAnObjectError(tree, name);
    const rangeToRead = range ?? { offset: 0, length: stats.size };
    if (!isValidRange(rangeToRead) || rangeToRead.offset + rangeToRead.length > stats.size)
      throw badRangeError(name, rangeToRead, stats.size);
    if (rangeToRead.length > maxBytes) throw tooLargeError(name, rangeToRead.length, maxBytes);
    return await readExactly(file, name, rangeToRead, signal);
  } finally {
    await file.close();
  }
}

/** The bytes read per system call. The abort signal is checked between calls. */
const bytesAtOnce = 16 * 1024 * 1024;

async function readExactly(
  file: DiskFile,
  name: string,
  { offset, length }: ByteRange,
  signal: AbortSignal | undefined,
): Promise<Buffer> {
  // Avoid Node's shared buffer pool, because the caller may transfer the memory to a worker thread.
  const bytes = Buffer.allocUnsafeSlow(length);
  for (let bytesDone = 0; bytesDone < length;) {
    signal?.throwIfAborted();
    const { bytesRead } = await file.read({
      buffer: bytes,
      offset: bytesDone,
      length: Math.min(length - bytesDone, bytesAtOnce),
      position: offset + bytesDone,
    });
    if (bytesRead === 0) {
      throw new StorageError(
        'storage.io',
        `${name} ended after ${offset + bytesDone} bytes while it was read.`,
        {
          advice: 'The file was truncated. Run check on the store.',
        },
      );
    }
    bytesDone += bytesRead;
  }
  return bytes;
}

/**
 * Deletes an object durably. The folder is flushed even if the object was missing, because another process
 * may have just removed it without flushing. Empty folders are kept, because a concurrent put may be about to
 * use them.
 */
export async function deleteObject(tree: FileTree, name: string): Promise<void> {
  const filePath = path.join(tree.root, name);
  const folder = path.dirname(filePath);

  const stats = await lstatObject(tree, name);
  if (stats === undefined) await tree.assertRootUnchanged();
  else if (stats.isFile()) await unlinkIfExists(tree, filePath);
  else throw notAnObjectError(tree, name);

  try {
    if (await tree.folders.exists(folder)) await tree.folders.sync(folder);
  } catch (error) {
    if (!hasSystemCode(error, 'ENOENT', 'ENOTDIR')) throw error;
  }
}

/** Removes a folder if it is empty. This is safe during a concurrent put, which creates the folder again. */
export async function removeEmptyFolder(tree: FileTree, prefix: string): Promise<void> {
  const folder = path.join(tree.root, prefix.slice(0, -1));
  if (prefix === '' || !(await tree.folders.exists(folder))) return;
  // Ignore failures, because a leftover folder does no harm. The usual cause is that the folder is not empty, which
  // SFTP does not distinguish from other failures.
  await Promise.allSettled([tree.disk.removeFolder(folder)]);
  tree.folders.evictWithParents(folder);
}

import { type Stats } from 'node:fs';
import path from 'node:path';
import { isValidNameSegment } from '../object-name.ts';
import { type ListOptions, type ObjectInfo } from '../storage.ts';
import { type FileTree } from './file-tree.ts';
import { toObjectInfo } from './object-file.ts';
import { hasSystemCode } from './system-error.ts';

/** The number of concurrent stat calls, enough to keep the thread pool busy. */
const batchSize = 64;

/** The number of remote folders to read ahead. Each takes two round trips. */
const foldersAhead = 8;

/** Runs one step of a listing. No resources are held between steps, so a slow reader blocks nothing. */
type RunPiece = <T>(piece: () => Promise<T>) => Promise<T>;

export async function* listObjects(
  tree: FileTree,
  prefix: string,
  { signal, after }: ListOptions,
  runStep: RunPiece,
): AsyncGenerator<ObjectInfo> {
  const statsByObjectName = new Map<string, Stats>();
  const readFolderEntries = (folder: string): Promise<string[]> =>
    runStep(() => readEntries(tree, folder, statsByObjectName));
  const pendingEntriesByFolder = new Map<string, Promise<string[]>>();
  const prefetchSubfolders = (names: readonly string[], folder: string): void => {
    if (tree.disk.isRemote !== true) return;
    for (const name of names) {
      if (pendingEntriesByFolder.size >= foldersAhead) return;
      if (
        !name.endsWith('/') ||
        !isValidNameSegment(name.slice(0, -1)) ||
        pendingEntriesByFolder.has(folder + name)
      )
        continue;
      const pendingRead = readFolderEntries(folder + name);
      // Avoid an unhandled rejection if the listing ends before it reaches this folder.
      pendingRead.catch(() => undefined);
      pendingEntriesByFolder.set(folder + name, pendingRead);
    }
  };
  const readFolderAndPrefetch = async (folder: string): Promise<string[]> => {
    signal?.throwIfAborted();
    const names = await (pendingEntriesByFolder.get(folder) ?? readFolderEntries(folder));
    pendingEntriesByFolder.delete(folder);
    prefetchSubfolders(names, folder);
    return names;
  };
  // Start reading subfolders that are already known, without waiting for the parent's listing.
  const cachedSubfolderPaths = tree.folders.listCachedSubfolders(path.join(tree.root, prefix.slice(0, -1)));
  prefetchSubfolders(
    cachedSubfolderPaths.map((folder) => `${path.basename(folder)}/`),
    prefix,
  );
  for await (const names of walkNames(prefix, readFolderAndPrefetch, batchSize, after)) {
    signal?.throwIfAborted();
    const infos = await runStep(() =>
      Promise.all(names.map((name) => statEntry(tree, name, statsByObjectName))),
    );
    for (const info of infos) if (info !== undefined) yield info;
  }
  // An unmounted disk leaves an empty folder, which must not be mistaken for an empty store.
  await runStep(() => tree.assertRootUnchanged());
}

/** The names of the folders in `prefix` that could hold objects, sorted. */
export async function listFolders(tree: FileTree, prefix: string): Promise<string[]> {
  const names = (await readEntries(tree, prefix))
    .filter((entry) => entry.endsWith('/'))
    .map((entry) => entry.slice(0, -1))
    .filter(isValidNameSegment);
  await tree.assertRootUnchanged();
  // Remove duplicates, because network file systems may return an entry twice while a folder changes.
  return [...new Set(names)].sort();
}

/** @param knownStats receives the metadata of each file, if the disk provides it with the listing */
async function readEntries(
  tree: FileTree,
  folder: string,
  knownStats?: Map<string, Stats>,
): Promise<string[]> {
  // Remove the trailing slash of the prefix.
  const folderPath = path.join(tree.root, folder.slice(0, -1));
  try {
    const { disk } = tree;
    // Start reading early. The result is discarded if the folder turns out to be a link.
    const pendingRead = disk.isRemote === true ? disk.readFolderStats?.(folderPath) : undefined;
    pendingRead?.catch(() => undefined);
    if (!(await tree.folders.exists(folderPath))) return [];
    if (knownStats === undefined || disk.readFolderStats === undefined) {
      return pendingRead === undefined
        ? await disk.readFolder(folderPath)
        : (await pendingRead).map(({ name }) => name);
    }
    const entries = await (pendingRead ?? disk.readFolderStats(folderPath));
    for (const { name, stats } of entries) {
      if (name.endsWith('/')) tree.folders.markAsExisting(path.join(folderPath, name.slice(0, -1)));
      else knownStats.set(folder + name, stats);
    }
    return entries.map(({ name }) => name);
  } catch (error) {
    if (!hasSystemCode(error, 'ENOENT')) throw error;
    tree.folders.evictWithParents(folderPath);
    return [];
  }
}

/** Returns undefined if the file was removed or replaced by a non-file since its folder was read. */
async function statEntry(
  tree: FileTree,
  name: string,
  knownStats: Map<string, Stats>,
): Promise<ObjectInfo | undefined> {
  const cachedStats = knownStats.get(name);
  if (cachedStats !== undefined) {
    knownStats.delete(name);
    return toObjectInfo(name, cachedStats);
  }
  try {
    const stats = await tree.disk.lstat(path.join(tree.root, name));
    if (!stats.isFile()) return undefined;
    return toObjectInfo(name, stats);
  } catch (error) {
    if (hasSystemCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
    throw error;
  }
}

/**
 * Lists a folder in any order, with a trailing slash on subfolders. `folder` is empty for the root and
 * otherwise ends with a slash. A missing folder is returned as empty.
 */
type ReadFolder = (folder: string) => Promise<string[]>;

/**
 * Yields the names of all objects under `prefix` in byte order, in batches of at most `batchSize`. Files
 * without a valid object name, such as temporary files, are skipped.
 *
 * Memory use depends on the folders along one path, not on the whole tree.
 *
 * @param after yield only names that sort after this one
 */
export async function* walkNames(
  prefix: string,
  readFolder: ReadFolder,
  batchSize: number,
  after = '',
): AsyncGenerator<string[]> {
  const readEntriesAfterCursor = async (folder: string): Promise<string[]> =>
    sortValidEntriesDescending(
      (await readFolder(folder)).filter((entry) => canSortAfter(after, folder + entry)),
    );
  /** The stack of open folders. Each has its remaining entries in reverse order. */
  const folderStack = [{ folder: prefix, ahead: await readEntriesAfterCursor(prefix) }];
  let nameBatch: string[] = [];
  for (
    let currentFolder = folderStack.at(-1);
    currentFolder !== undefined;
    currentFolder = folderStack.at(-1)
  ) {
    const entry = currentFolder.ahead.pop();
    if (entry === undefined) {
      folderStack.pop();
    } else if (entry.endsWith('/')) {
      const folder = currentFolder.folder + entry;
      folderStack.push({ folder, ahead: await readEntriesAfterCursor(folder) });
    } else {
      nameBatch.push(currentFolder.folder + entry);
      if (nameBatch.length === batchSize) {
        yield nameBatch;
        nameBatch = [];
      }
    }
  }
  if (nameBatch.length > 0) yield nameBatch;
}

/** Whether a file, or anything inside a folder (which ends with a slash), can sort after `after`. */
function canSortAfter(after: string, name: string): boolean {
  return name > after || (name.endsWith('/') && after.startsWith(name));
}

/**
 * Sorts entries in descending order and removes duplicates, which network file systems may return. A folder
 * sorts with its trailing slash, as its objects do: `a-b` and `a.b` come before the contents of `a/`, and
 * `a0` after.
 */
function sortValidEntriesDescending(entries: string[]): string[] {
  entries.sort().reverse();
  return entries.filter(
    (entry, at) =>
      entry !== entries[at - 1] && isValidNameSegment(entry.endsWith('/') ? entry.slice(0, -1) : entry),
  );
}

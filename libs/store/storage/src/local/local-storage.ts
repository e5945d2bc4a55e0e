import { createLimiter } from '@etcd-kloset/timing';
import { assertObjectName, assertPrefix } from '../object-name.ts';
import { type Storage } from '../storage.ts';
import { withCloseGuard } from '../storage-wrappers.ts';
import { readFileSystemClock } from './temporary-file.ts';
import { deleteObject, getObject, removeEmptyFolder, statObject } from './object-file.ts';
import { translateSystemError } from './system-error.ts';
import { listFolders, listObjects } from './list-objects.ts';
import { type FileTree } from './file-tree.ts';
import { putObject } from './put-object.ts';

/**
 * The limit on concurrent operations, each with at most two open files. More would only queue for Node's four
 * I/O threads.
 */
const operationsAtOnce = 16;

/** Creates a storage that keeps its objects as files in a folder tree. */
export function createLocalStorage(tree: FileTree): Storage {
  const limitConcurrency = createLimiter(operationsAtOnce);

  /** @param operation the operation, worded to follow "could not" */
  async function runLimitedAndMapErrors<T>(
    operation: string,
    signal: AbortSignal | undefined,
    work: () => Promise<T>,
  ): Promise<T> {
    try {
      return await limitConcurrency(async () => {
        signal?.throwIfAborted();
        return work();
      });
    } catch (error) {
      throw translateSystemError(error, operation, tree.url);
    }
  }

  return withCloseGuard({
    url: tree.url,
    capabilities: { durableFolders: tree.durableFolders, exclusivePut: true, readOnlyObjects: true },

    async put(name, parts, options = {}) {
      assertObjectName(name);
      const partList = parts instanceof Uint8Array ? [parts] : parts;
      return runLimitedAndMapErrors(`put ${name}`, options.signal, () =>
        putObject(tree, name, partList, options),
      );
    },

    async get(name, range, options = {}) {
      assertObjectName(name);
      return runLimitedAndMapErrors(`read ${name}`, options.signal, () =>
        getObject(tree, name, range, options),
      );
    },

    async stat(name, { signal } = {}) {
      assertObjectName(name);
      return runLimitedAndMapErrors(`stat ${name}`, signal, () => statObject(tree, name));
    },

    async *list(prefix, options = {}) {
      assertPrefix(prefix);
      yield* listObjects(tree, prefix, options, (piece) =>
        runLimitedAndMapErrors(prefix === '' ? 'list the objects' : `list ${prefix}`, options.signal, piece),
      );
    },

    async folders(prefix, { signal } = {}) {
      assertPrefix(prefix);
      return runLimitedAndMapErrors(
        prefix === '' ? 'list the folders' : `list the folders of ${prefix}`,
        signal,
        () => listFolders(tree, prefix),
      );
    },

    async delete(name, { signal } = {}) {
      assertObjectName(name);
      await runLimitedAndMapErrors(`delete ${name}`, signal, () => deleteObject(tree, name));
    },

    async removeEmptyFolder(prefix, { signal } = {}) {
      assertPrefix(prefix);
      await runLimitedAndMapErrors(`remove the folder ${prefix}`, signal, () =>
        removeEmptyFolder(tree, prefix),
      );
    },

    async now() {
      return runLimitedAndMapErrors('read the clock of the file system', undefined, () =>
        readFileSystemClock(tree),
      );
    },

    close: () => tree.cleanup.waitUntilIdle(),
  });
}

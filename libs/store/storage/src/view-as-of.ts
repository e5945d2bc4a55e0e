/* A read-only view of a storage at an earlier time, by the storage's own timestamps. */
import { assertObjectName, assertPrefix } from './object-name.ts';
import {
  type ListOptions,
  type ObjectHistory,
  type ObjectInfo,
  type ObjectVersions,
  type RequestOptions,
  type Storage,
} from './storage.ts';
import { StorageError } from './storage-error.ts';

/** An object as it was. The version is undefined if the storage has only current objects. */
interface PastObject extends ObjectInfo {
  readonly version?: string;
}

/** Lists the objects that existed at the view's time. With `limit`, it may end after the first one. */
type PastLister = (
  prefix: string,
  options: ListOptions & { readonly limit?: number },
) => Promise<PastObject[]>;

/** The page size of a listing that needs only its first object. */
const SHORT_PAGE = 20;

/** The version ids that S3 and Azure give an object that was written without versioning. */
const UNVERSIONED_IDS: readonly (string | undefined)[] = [undefined, '', 'null'];

export interface PastStorage extends Storage {
  /** Whether the view reads an existing object from a version, which a later overwrite or deletion cannot have changed. */
  isVersioned(name: string): Promise<boolean>;
}

/**
 * Returns a view that ignores every write, overwrite and delete marker after `asOf`, and whose clock stands at that time.
 * Without versions, it can only leave out the objects that were modified later.
 *
 * @throws StorageError `storage.denied` if the credentials may not list versions
 */
export async function viewAsOf(storage: Storage, asOf: Date): Promise<PastStorage> {
  const { url, capabilities, server, versions, cold } = storage;
  const hasHistory = (await versions?.history?.('', { limit: SHORT_PAGE })) !== undefined;
  const listPast = hasHistory ? createVersionLister(versions!, asOf) : createFileLister(storage, asOf);
  const listedObjects = new Map<string, PastObject>();
  const find = async (name: string, { signal }: RequestOptions = {}): Promise<PastObject | undefined> => {
    assertObjectName(name);
    if (!hasHistory) {
      const info = await storage.stat(name, { signal });
      return info !== undefined && isBefore(info.modified, asOf) ? info : undefined;
    }
    if (!listedObjects.has(name))
      for (const object of await listPast(name, { signal, limit: SHORT_PAGE }))
        listedObjects.set(object.name, object);
    return listedObjects.get(name);
  };
  const requireVersion = async (name: string, options?: RequestOptions): Promise<string | undefined> => {
    const object = await find(name, options);
    if (object !== undefined) return object.version;
    throw new StorageError(
      'storage.not-found',
      `${url} has no version of ${name} from before ${asOf.toISOString()}.`,
    );
  };
  const refuseChange = (): Promise<never> =>
    Promise.reject(new StorageError('storage.read-only', 'With --as-of, nothing is written to the store.'));
  return {
    url,
    asOf,
    capabilities,
    server,
    cold: cold && {
      ...cold,
      async getRetrievalState(name, options) {
        const object = await find(name, options);
        return object && cold.getRetrievalState(name, { ...options, version: object.version });
      },
      thaw: async (name, parameters, options) =>
        cold.thaw(name, parameters, { ...options, version: await requireVersion(name, options) }),
    },
    isVersioned: async (name) => !UNVERSIONED_IDS.includes(await requireVersion(name)),
    stat: find,
    async get(name, range, options) {
      const version = await requireVersion(name, options);
      return version === undefined
        ? storage.get(name, range, options)
        : versions!.get(name, version, { ...options, range });
    },
    async *list(prefix, options = {}) {
      assertPrefix(prefix);
      for (const object of await listPast(prefix, options)) {
        listedObjects.set(object.name, object);
        yield object;
      }
    },
    async folders(prefix, options) {
      assertPrefix(prefix);
      const folders: string[] = [];
      for (let after: string | undefined; ;) {
        const [first] = await listPast(prefix, { ...options, after, limit: SHORT_PAGE });
        if (first === undefined) return folders.sort();
        const [folder, child] = first.name.slice(prefix.length).split('/');
        if (child !== undefined) folders.push(folder!);
        // The tilde sorts after every character of a name, so the next listing skips the rest of the folder.
        after = child === undefined ? first.name : `${prefix}${folder!}/~`;
      }
    },
    put: refuseChange,
    delete: refuseChange,
    now: () => Promise.resolve(asOf),
    close: () => storage.close(),
  };
}

function createVersionLister(versions: ObjectVersions, asOf: Date): PastLister {
  return async (prefix, options) => {
    const filter = (history: ObjectHistory): boolean => selectVersion(history, asOf) !== undefined;
    const histories = await versions.history!(prefix, { ...options, filter });
    if (histories === undefined)
      throw new StorageError(
        'storage.unsupported',
        `The server did not list the versions below "${prefix}".`,
      );
    return histories.map((history) => selectVersion(history, asOf)!);
  };
}

function createFileLister(storage: Storage, asOf: Date): PastLister {
  return async (prefix, { limit, ...options }) => {
    const objects: PastObject[] = [];
    for await (const info of storage.list(prefix, options)) {
      if (isBefore(info.modified, asOf) && objects.push(info) === limit) break;
    }
    return objects;
  };
}

function selectVersion({ name, versions, deletions }: ObjectHistory, asOf: Date): PastObject | undefined {
  const selected = versions.find(({ modified }) => isBefore(modified, asOf));
  if (selected === undefined) return undefined;
  const { version, size, modified, storageClass } = selected;
  if (deletions.some((deletedAt) => deletedAt > modified && isBefore(deletedAt, asOf))) return undefined;
  // Ordinary listings of a bucket have whole seconds.
  return { name, version, size, storageClass, modified: new Date(+modified - modified.getUTCMilliseconds()) };
}

/** A timestamp in whole seconds may stand for any instant of that second, so the second must have ended. */
function isBefore(timestamp: Date, asOf: Date): boolean {
  return +timestamp + (timestamp.getUTCMilliseconds() === 0 ? 999 : 0) < +asOf;
}

/* Answers the listings of a read-only operation from memory, so that it lists each folder only once. */
import {
  isStorageError,
  type ListOptions,
  type ObjectInfo,
  type Storage,
  wrapStorage,
} from '@etcd-kloset/storage';
import { listWithinMemoryLimit } from './read-object.ts';

/** The objects of a folder whose names sort after `after`, in the order of their names. */
interface FolderListing {
  after: string;
  objects: readonly ObjectInfo[];
}

export function isSameVersion(a: ObjectInfo | undefined, b: ObjectInfo | undefined): boolean {
  return a?.size === b?.size && a?.modified.getTime() === b?.modified.getTime();
}

export class ListingMirror {
  /** By the folder's prefix. */
  readonly listings = new Map<string, FolderListing>();
  /** The results of other requests for metadata, by `OPERATION NAME`. */
  readonly answers = new Map<string, unknown>();
  /** The storage itself. */
  readonly source: Storage;
  /** The storage as the operation sees it. */
  readonly storage: Storage;

  constructor(source: Storage) {
    this.source = source;
    this.storage = this.#createStorage();
  }

  /** Adopts a listing of a whole folder that the caller has made. */
  addListing(prefix: string, objects: readonly ObjectInfo[]): void {
    this.listings.set(prefix, { after: prefix, objects });
  }

  clear(): void {
    this.listings.clear();
    this.answers.clear();
  }

  /** Returns undefined if no listing has shown the object. */
  find(name: string): ObjectInfo | undefined {
    const { objects = [] } = this.#findListing(name, name) ?? {};
    const object = objects[countUpTo(objects, name) - 1];
    return object?.name === name ? object : undefined;
  }

  /** Returns the objects of a folder that are known so far, without a request. */
  getKnownObjects(prefix: string): readonly ObjectInfo[] {
    const { objects = [] } = this.#findListing(prefix, endOf(prefix)) ?? {};
    return objects.slice(countUpTo(objects, prefix), countUpTo(objects, endOf(prefix)));
  }

  #findListing(prefix: string, after: string): FolderListing | undefined {
    for (const [listedPrefix, listing] of this.listings)
      if (prefix.startsWith(listedPrefix) && listing.after <= after) return listing;
    return undefined;
  }

  async #listSource(prefix: string, options: ListOptions, upTo = endOf(prefix)): Promise<ObjectInfo[]> {
    const objects: ObjectInfo[] = [];
    for await (const object of listWithinMemoryLimit(this.source, prefix, options)) {
      if (object.name > upTo) break;
      objects.push(object);
    }
    return objects;
  }

  async *#list(prefix: string, options: ListOptions = {}): AsyncGenerator<ObjectInfo> {
    options.signal?.throwIfAborted();
    const after = options.after !== undefined && options.after > prefix ? options.after : prefix;
    let listing = this.#findListing(prefix, after);
    if (listing === undefined) {
      const knownEnd = this.listings.get(prefix);
      const earlierObjects = await this.#listSource(prefix, options, knownEnd?.after);
      listing = { after, objects: [...earlierObjects, ...(knownEnd?.objects ?? [])] };
      // No name may be in two listings, because they could differ.

      for (const [subfolder, covered] of this.listings)
        if (subfolder.startsWith(prefix) && covered.after >= after) this.listings.delete(subfolder);
      this.listings.set(prefix, listing);
    }
    const { objects } = listing;
    yield* objects.slice(countUpTo(objects, after), countUpTo(objects, endOf(prefix)));
  }

  /** An object that a listing lacks may have been written since, so its absence is never answered from memory. */
  async #stat(...[name, options]: Parameters<Storage['stat']>): Promise<ObjectInfo | undefined> {
    const object = this.find(name) ?? (await this.source.stat(name, options));
    const listing = this.#findListing(name, name);
    if (object !== undefined && listing !== undefined && this.find(name) === undefined)
      listing.objects = listing.objects.toSpliced(countUpTo(listing.objects, name), 0, object);
    return object;
  }

  async #get(...request: Parameters<Storage['get']>): Promise<Buffer> {
    try {
      return await this.source.get(...request);
    } catch (error) {
      // A prune has deleted a listed object. The reader will list again to find the object that has replaced it.
      if (isStorageError(error) && error.code === 'storage.not-found' && this.find(request[0])) this.clear();
      throw error;
    }
  }

  #forgetFolderOf(name: string): void {
    for (const prefix of this.listings.keys()) if (name.startsWith(prefix)) this.listings.delete(prefix);
  }

  async #answerOnce<T>(key: string, ask: () => Promise<T>): Promise<T> {
    if (!this.answers.has(key)) this.answers.set(key, await ask());
    return this.answers.get(key) as T;
  }

  #createStorage(): Storage {
    const { source } = this;
    const storage = wrapStorage(
      () => source,
      (_operation, options, send) => send(source, options),
      {
        list: (prefix, options) => this.#list(prefix, options),
        stat: (name, options) => this.#stat(name, options),
        get: (...request) => this.#get(...request),
        put: (name, ...rest) => source.put(name, ...rest).finally(() => this.#forgetFolderOf(name)),
        delete: (name, options) => source.delete(name, options).finally(() => this.#forgetFolderOf(name)),
        close: () => source.close(),
      },
    );
    const { lock, versions } = storage;
    const listRemoved = versions?.removed;
    return {
      ...storage,
      folders: async (prefix, options) => [
        ...(await this.#answerOnce(`folders ${prefix}`, () => source.folders(prefix, options))),
      ],
      lock: lock && {
        ...lock,
        getLock: (name, options) => this.#answerOnce(`lock ${name}`, () => lock.getLock(name, options)),
      },
      versions: versions && {
        ...versions,
        removed:
          listRemoved &&
          ((prefix, options) =>
            options?.after === undefined && options?.failIfDenied !== true
              ? this.#answerOnce(`removed ${prefix}`, () => listRemoved(prefix, options))
              : listRemoved(prefix, options)),
      },
    };
  }
}

/** Returns a text that sorts after all names in a folder. */
function endOf(prefix: string): string {
  return `${prefix}\uffff`;
}

/** Counts the objects whose names do not sort after `name`. */
function countUpTo(objects: readonly ObjectInfo[], name: string): number {
  let [low, high] = [0, objects.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (objects[middle]!.name <= name) low = middle + 1;
    else high = middle;
  }
  return low;
}

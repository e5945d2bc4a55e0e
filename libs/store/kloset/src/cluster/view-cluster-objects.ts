/* The part of a storage that the reader of one cluster may see. Every other object does not exist for that reader. */
import { type HistoryOptions, type ObjectHistory, type Storage, StorageError } from '@etcd-kloset/storage';
import { clusterPrefix, EPOCHS_PREFIX, listClusterPrefixes, STORE_FILE } from '../format/object-names.ts';

/** The operations that read, and the retrieval from cold storage. */
export type ClusterObjects = Pick<
  Storage,
  'get' | 'stat' | 'list' | 'folders' | 'now' | 'cold' | 'versions'
> & {
  readonly lock?: Pick<NonNullable<Storage['lock']>, 'requestedTerms' | 'getLock'> | undefined;
};

/**
 * Shows the cluster's folders, and the root files that have no secret. It hides the key files, and their copies in the
 * cluster's own folder, because a guessed passphrase would open them.
 */
export function viewClusterObjects(storage: Storage, cluster: string): ClusterObjects {
  const { cold, lock, versions } = storage;
  const folders = [...listClusterPrefixes(cluster).own, EPOCHS_PREFIX].sort();
  const rootCopiesPrefix = `${clusterPrefix(cluster)}roots/`;
  const isVisible = (name: string): boolean =>
    name === STORE_FILE ||
    (folders.some((folder) => name.startsWith(folder)) && !name.startsWith(rootCopiesPrefix));
  const isVisibleObject = ({ name }: { readonly name: string }): boolean => isVisible(name);
  /** Returns the prefixes under which the visible objects of a prefix are, in byte order. */
  const narrow = (prefix: string, roots: readonly string[] = folders): string[] =>
    roots.flatMap((root) => (root.startsWith(prefix) ? root : prefix.startsWith(root) ? prefix : []));
  const notFound = (name: string): Promise<never> =>
    Promise.reject(new StorageError('storage.not-found', `The cluster has no object ${name}.`));

  async function listHistory(
    prefix: string,
    options: HistoryOptions = {},
  ): Promise<ObjectHistory[] | undefined> {
    const filter = (history: ObjectHistory): boolean =>
      isVisible(history.name) && options.filter?.(history) !== false;
    const histories: ObjectHistory[] = [];
    for (const each of narrow(prefix, [...folders, STORE_FILE].sort())) {
      const found = await versions!.history!(each, { ...options, filter });
      if (found === undefined) return undefined;
      histories.push(...found);
      if (options.limit !== undefined && histories.length > 0) break;
    }
    return histories;
  }

  return {
    get: (name, range, options) => (isVisible(name) ? storage.get(name, range, options) : notFound(name)),
    stat: async (name, options) => (isVisible(name) ? storage.stat(name, options) : undefined),
    async *list(prefix, options) {
      for (const each of narrow(prefix))
        for await (const object of storage.list(each, options)) if (isVisible(object.name)) yield object;
    },
    folders: async (prefix, options) =>
      (await storage.folders(prefix, options)).filter((name) => narrow(`${prefix}${name}/`).some(isVisible)),
    now: () => storage.now(),
    cold: cold && {
      ...cold,
      getRetrievalState: async (name, options) =>
        isVisible(name) ? cold.getRetrievalState(name, options) : undefined,
      thaw: (name, parameters, options) =>
        isVisible(name) ? cold.thaw(name, parameters, options) : notFound(name),
    },
    lock: lock && {
      requestedTerms: lock.requestedTerms,
      getLock: async (name, options) => (isVisible(name) ? lock.getLock(name, options) : undefined),
    },
    versions: versions && {
      list: async (name, options) => (isVisible(name) ? versions.list(name, options) : []),
      get: (name, version, options) =>
        isVisible(name) ? versions.get(name, version, options) : notFound(name),
      removed:
        versions.removed &&
        (async (prefix, options) => {
          const listings = await Promise.all(narrow(prefix).map((each) => versions.removed!(each, options)));
          return listings.flat().filter(isVisibleObject);
        }),
      history: versions.history && listHistory,
    },
  };
}

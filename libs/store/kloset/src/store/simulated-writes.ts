import { type ObjectInfo, type Storage, StorageError } from '@etcd-kloset/storage';
import { type Store } from './store.ts';

/**
 * Returns a handle that keeps its writes and deletions in memory, and reads the store as if they had happened. No change
 * reaches the storage or the cache, so a preview can run the code of the real command.
 */
export function withSimulatedWrites({ storage, cache, id, created, onRecovered }: Store): Store {
  const { url, capabilities, versions } = storage;
  /** The value is undefined for a deleted object. */
  const changes = new Map<string, (ObjectInfo & { readonly bytes: Buffer }) | undefined>();
  const stat: Storage['stat'] = async (name, options) =>
    changes.has(name) ? changes.get(name) : storage.stat(name, options);
  // A read-only folder has no clock, because reading it takes a test file.
  const now = (): Promise<Date> => storage.now().catch(() => new Date());
  const simulated: Storage = {
    url,
    capabilities,
    versions: versions && {
      list: versions.list.bind(versions),
      get: versions.get.bind(versions),
      removed: versions.removed?.bind(versions),
      history: versions.history?.bind(versions),
    },
    stat,
    async put(name, parts, options) {
      if ((await stat(name, options)) !== undefined) return 'exists';
      const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
      changes.set(name, { name, size: bytes.length, modified: await now(), bytes });
      return 'created';
    },
    delete: (name) => Promise.resolve(void changes.set(name, undefined)),
    async get(name, range, options) {
      if (!changes.has(name)) return storage.get(name, range, options);
      const bytes = changes.get(name)?.bytes;
      if (bytes === undefined) throw new StorageError('storage.not-found', `${url} has no object ${name}.`);
      return Buffer.from(bytes.subarray(range?.offset, range && range.offset + range.length));
    },
    async *list(prefix, options) {
      const written = [...changes.values()]
        .flatMap((object) => object ?? [])
        .filter(({ name }) => name.startsWith(prefix) && name > (options?.after ?? ''))
        .sort((a, b) => (a.name < b.name ? -1 : 1));
      for await (const object of storage.list(prefix, options)) {
        while (written.length > 0 && written[0]!.name < object.name) yield written.shift()!;
        if (!changes.has(object.name)) yield object;
      }
      yield* written;
    },
    folders: (prefix, options) => storage.folders(prefix, options),
    now,
    close: () => Promise.resolve(),
  };
  return {
    id,
    created,
    onRecovered,
    storage: simulated,
    cache: cache && {
      get: async (name, maxBytes) => (changes.has(name) ? undefined : cache.get(name, maxBytes)),
      put: () => Promise.resolve(),
      evict: () => Promise.resolve(),
    },
  };
}

import { isStorageError, type ObjectInfo, type Storage, wrapStorage } from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import { parseObjectName } from '../format/object-names.ts';
import { type Store } from '../store/store.ts';

/** Whether the error says that the store has no space left, or that its quota is used up. */
export function isStoreFull(error: unknown): boolean {
  return isStorageError(error) && error.code === 'storage.full';
}

/**
 * Wraps a store for a `forget` that is followed by a `prune`. If the store is full, the markers that `forget` writes
 * are kept in memory, and the prune reads them as if they were stored. The prune writes those that are still needed
 * after it has freed space.
 */
export function withMarkersBufferedIfFull(store: Store): Store {
  const { storage } = store;
  const deferredMarkers = new Map<string, ObjectInfo & { readonly bytes: Buffer }>();

  const putOrDefer: Storage['put'] = async (name, parts, options) => {
    if (deferredMarkers.has(name)) return 'exists';
    try {
      return await storage.put(name, parts, options);
    } catch (error) {
      if (!isStoreFull(error) || !isWrittenByForget(name)) throw error;
      if ((await storage.stat(name, options)) !== undefined) return 'exists';
      const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
      deferredMarkers.set(name, { name, size: bytes.length, modified: await storage.now(), bytes });
      return 'created';
    }
  };

  const listIncludingDeferredMarkers: Storage['list'] = async function* (prefix, options) {
    const unyieldedDeferredMarkers = [...deferredMarkers.values()]
      .filter(({ name }) => name.startsWith(prefix) && name > (options?.after ?? ''))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    for await (const info of storage.list(prefix, options)) {
      while (unyieldedDeferredMarkers[0] !== undefined && unyieldedDeferredMarkers[0].name < info.name)
        yield unyieldedDeferredMarkers.shift()!;
      if (unyieldedDeferredMarkers[0]?.name !== info.name) yield info;
    }
    yield* unyieldedDeferredMarkers;
  };

  async function writeDeferredMarkers(cluster: string): Promise<void> {
    for (const { name, bytes } of deferredMarkers.values()) {
      const parsedMarkerName = parseObjectName(name);
      if (parsedMarkerName.cluster !== cluster) continue;
      try {
        await storage.put(name, bytes);
        deferredMarkers.delete(name);
      } catch (error) {
        if (!isStoreFull(error)) throw error;
        // Without its journal entry, a snapshot is at worst still kept.
        if (parsedMarkerName.kind !== 'forgotten') continue;
        throw new KlosetStoreError(
          'prune.store-full',
          `snapshot ${parsedMarkerName.id} could be neither deleted nor marked as forgotten, because the store is full`,
          { advice: 'Enlarge the store, or repeat the command when the snapshot can be deleted.' },
        );
      }
    }
  }

  return {
    ...store,
    writeDeferredMarkers,
    hasDeferredMarkers: () => deferredMarkers.size > 0,
    storage: wrapStorage(
      () => storage,
      (_operation, options, send) => send(storage, options),
      {
        put: putOrDefer,
        list: listIncludingDeferredMarkers,
        get: async (name, range, options) =>
          deferredMarkers.get(name)?.bytes ?? storage.get(name, range, options),
        stat: async (name, options) => deferredMarkers.get(name) ?? storage.stat(name, options),
        delete: (name, options) => {
          deferredMarkers.delete(name);
          return storage.delete(name, options);
        },
        close: () => storage.close(),
      },
    ),
  };
}

function isWrittenByForget(name: string): boolean {
  const { kind, id } = parseObjectName(name);
  return kind === 'forgotten' || kind === 'fence' || (kind === 'journal' && id.includes('-decision-'));
}

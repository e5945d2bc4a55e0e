/* Deletes and replaces objects in a storage that may have locked them. */
import { isStorageError, type StorageError } from '@etcd-kloset/storage';
import { putObject } from './read-object.ts';
import { type Store } from './store.ts';

function isLockedError(error: unknown): error is StorageError {
  return isStorageError(error) && error.code === 'storage.locked';
}

/** @returns false if a lock protects the object @throws StorageError */
export async function deleteUnlessLocked(
  { storage, cache }: Pick<Store, 'storage' | 'cache'>,
  name: string,
  signal?: AbortSignal,
): Promise<boolean> {
  try {
    await storage.delete(name, { signal });
  } catch (error) {
    if (isLockedError(error)) return false;
    throw error;
  }
  await cache?.evict(name);
  return true;
}

/** Replaces an object. If it is locked, the bytes become a new version, and the old one stays. @throws StorageError */
export async function replaceObject(
  store: Pick<Store, 'storage' | 'cache'>,
  name: string,
  parts: Uint8Array | readonly Uint8Array[],
): Promise<void> {
  const { storage, cache } = store;
  await cache?.evict(name);
  try {
    await storage.delete(name);
  } catch (error) {
    const putOver = storage.versions?.putOver;
    if (!isLockedError(error) || putOver === undefined) throw error;
    return putOver(name, parts instanceof Uint8Array ? parts : Buffer.concat(parts));
  }
  await putObject(store, name, parts);
}

import { isObjectError } from '../errors.ts';
import { clusterPrefix, listClusterPrefixes } from '../format/object-names.ts';
import { hasObjects } from '../store/list-ids.ts';
import { type Cluster } from './cluster-folder.ts';

/**
 * Whether a store has anything of a cluster: forgotten snapshots, a journal and hidden objects count too.
 *
 * @throws StorageError if the storage is unavailable
 */
export async function hasAnyClusterObject({
  store: { storage },
  id,
}: Pick<Cluster, 'store' | 'id'>): Promise<boolean> {
  const hasObjectsUnder = (prefix: string): Promise<boolean> =>
    hasObjects(storage, prefix).catch((error: unknown) => {
      if (!isObjectError(error)) throw error;
      // Older storage permissions cover only the main folder. If that one cannot be listed, it may hold anything.
      return prefix === clusterPrefix(id);
    });
  if ((await Promise.all(listClusterPrefixes(id).own.map(hasObjectsUnder))).includes(true)) return true;
  return ((await storage.versions?.removed?.(clusterPrefix(id))) ?? []).length > 0;
}

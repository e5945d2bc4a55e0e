import { isStorageError, type StorageError } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { isObjectError } from '../errors.ts';
import { KEYS_PREFIX, STORE_FILE } from '../format/object-names.ts';
import { hasObjects } from '../store/list-ids.ts';
import { SMALL_BYTES } from '../store/read-object.ts';
import { type Store } from '../store/store.ts';

/** Whether the storage refuses one object or folder, as it does with another KMS key or a wrong file owner. */
export function isRefusedObjectError(error: unknown): error is StorageError {
  return (
    isStorageError(error) &&
    isObjectError(error) &&
    !['storage.full', 'storage.read-only'].includes(error.code)
  );
}

/** Whether an error from reading one cluster is a refusal of its own objects, while the rest of the store can be read. */
export async function concernsOnlyCluster(
  { storage }: Pick<Store, 'storage'>,
  error: unknown,
): Promise<boolean> {
  if (!isRefusedObjectError(error)) return false;
  return Promise.all([
    storage.get(STORE_FILE, undefined, { maxBytes: SMALL_BYTES }),
    hasObjects(storage, KEYS_PREFIX),
  ]).then(
    () => true,
    () => false,
  );
}

/**
 * Works on several clusters, and continues if the storage refuses an object of one. If that happens to all of
 * them, the cause is the store's, and the first error is thrown.
 *
 * @param onRefused must make the whole operation count as failed. Its result takes the place of the cluster's
 */
export async function mapReadableClusters<Item, Result>(
  clusters: readonly Item[],
  work: (cluster: Item) => Promise<Result>,
  onRefused: (cluster: Item, error: StorageError) => Result,
  atOnce = 1,
): Promise<Result[]> {
  const outcomes = await mapConcurrently(clusters, atOnce, async (cluster) => {
    try {
      return { result: await work(cluster) };
    } catch (error) {
      if (!isRefusedObjectError(error)) throw error;
      return { error };
    }
  });
  const errors = outcomes.flatMap(({ error }) => error ?? []);
  if (errors.length > 0 && errors.length === clusters.length) throw errors[0]!;
  return outcomes.map(({ result, error }, index) =>
    error === undefined ? result : onRefused(clusters[index]!, error),
  );
}

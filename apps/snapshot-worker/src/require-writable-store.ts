import { parseJobFailure } from '@etcd-kloset/jobs/internal';
import { clusterPrefix, probeWrite } from '@etcd-kloset/kloset';
import { FullStores } from '@etcd-kloset/platform';
import { StorageError } from '@etcd-kloset/storage';
import { type BackupRun } from './context.ts';

/**
 * Permissions can differ between services and between clusters, so each backup tests its own write access after one of
 * these errors.
 */
const PERMISSION_ERRORS = new Set(['storage.read-only', 'storage.denied']);

/**
 * Throws if the store is known to reject writes, so that a waiting backup does not read the whole of etcd on every retry.
 *
 * @throws StorageError
 */
export async function requireWritableStore({
  job,
  redis,
  stores,
}: Pick<BackupRun, 'job' | 'redis' | 'stores'>): Promise<void> {
  const { cluster, store } = job.data;
  const storeFullRecord = await new FullStores(redis).get(store);
  if (storeFullRecord !== undefined)
    throw new StorageError('storage.full', storeFullRecord.error.message, storeFullRecord.error);
  if (!PERMISSION_ERRORS.has(parseJobFailure(job)?.code ?? '')) return;
  const { storage, ring } = await stores.open(store, 'backup');
  await probeWrite(storage, clusterPrefix(ring.getClusterId(cluster)));
}

import { isStorageError } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { changeLogObjectName, snapshotName } from '../format/object-names.ts';

/**
 * Counts the records and change-log objects that are newer than a snapshot, and that a delete marker hides from every listing. Our own
 * deletions leave no such marker. The result is 0 if the storage cannot list older versions.
 */
export async function countDeletedNewerBackups(
  { store, id: cluster }: Pick<Cluster, 'store' | 'id'>,
  snapshot: string,
  signal: AbortSignal | undefined,
): Promise<number> {
  const countAfter = async (toName: (cluster: string, id: string) => string): Promise<number> => {
    const after = toName(cluster, snapshot);
    const deleted = await store.storage.versions?.removed?.(toName(cluster, ''), { after, signal });
    return deleted?.filter(({ name }) => name > after).length ?? 0;
  };
  try {
    const [records, segments] = await Promise.all([snapshotName, changeLogObjectName].map(countAfter));
    return records! + segments!;
  } catch (error) {
    // A restore does not depend on this listing.
    if (isStorageError(error) && !error.retryable) return 0;
    throw error;
  }
}

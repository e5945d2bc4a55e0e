import { type LockTerms } from '@etcd-kloset/storage';
import { ignoreObjectError } from '../errors.ts';
import { clusterConfigObjectName } from '../format/object-names.ts';
import { type Cluster } from './cluster-folder.ts';

/**
 * Finds out how a cluster is locked if the store's address has no `lock=`. It reads the lock of the cluster's first
 * configuration, which every extension renews. The policy would not do, because a copy has the policy of its source.
 *
 * @returns undefined if the address has `lock=`, the cluster is not locked, or the credentials may not read locks
 * @throws StorageError
 */
export async function readInheritedLock(
  { store: { storage }, id }: Pick<Cluster, 'store' | 'id'>,
  signal?: AbortSignal,
): Promise<{ readonly mode: LockTerms['mode']; readonly until: Date } | undefined> {
  const { lock } = storage;
  if (lock === undefined || lock.requestedTerms !== undefined) return undefined;
  const { mode, until } =
    (await ignoreObjectError(lock.getLock(clusterConfigObjectName(id, 1), { signal }), signal)) ?? {};
  return until !== undefined && (mode === 'compliance' || mode === 'governance')
    ? { mode, until }
    : undefined;
}

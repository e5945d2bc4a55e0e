import { type LockTerms } from '@etcd-kloset/storage';
import { ignoreObjectError } from '../errors.ts';
import { clusterConfigObjectName, pruneFenceName, RETENTION_FENCE } from '../format/object-names.ts';
import { type Cluster } from './cluster-folder.ts';

/**
 * Finds out how a cluster is locked if the store's address has no `lock=`. It takes the longer lock of the cluster's first
 * configuration and its prune fence, because a policy can precede the first backup, and the configuration can become obsolete.
 * The policy itself would not do, because a copy has the policy of its source.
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
  const [configLock, fenceLock] = await Promise.all(
    [clusterConfigObjectName(id, 1), pruneFenceName(id, RETENTION_FENCE)].map((name) =>
      ignoreObjectError(lock.getLock(name, { signal }), signal),
    ),
  );
  const { mode, until } =
    (+(fenceLock?.until ?? 0) > +(configLock?.until ?? 0) ? fenceLock : configLock) ?? {};
  return until !== undefined && (mode === 'compliance' || mode === 'governance')
    ? { mode, until }
    : undefined;
}

import { type StoreEvidence } from '@etcd-kloset/health';
import { type RegistryProblem } from '@etcd-kloset/platform';

/**
 * Selects the clusters of a store whose newest definition is not in use.
 *
 * @param storeByCluster the store of each listed cluster, if they are known. A problem of its copy in another store does not count
 */
export function listLeftOutClusters(
  problems: readonly RegistryProblem[],
  storeName: string,
  storeByCluster: ReadonlyMap<string, string> | undefined,
): NonNullable<StoreEvidence['leftOut']> {
  return problems.flatMap(({ kind, store, cluster, message, isRefused, isCorrupt }) =>
    kind === 'unreadable' &&
    store === storeName &&
    cluster !== undefined &&
    (isRefused ||
      storeByCluster?.has(cluster) === false ||
      (isCorrupt && storeByCluster?.get(cluster) === store))
      ? [{ cluster, message, isRefused, isCorrupt }]
      : [],
  );
}

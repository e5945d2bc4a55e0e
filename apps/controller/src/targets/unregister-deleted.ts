import { ApiProblem } from '@etcd-kloset/client';
import { type ClusterView, type KlosetApi } from '../api/kloset-api.ts';
import { hasKubeStatus } from '../errors.ts';
import { type ManagementCluster } from '../management-cluster.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { DECLARED_IN, parseClusterName } from './cluster-declaration.ts';

/**
 * Unregisters a cluster from the API if its BackupTarget was deleted. Scheduled backups stop, and the store's
 * settings decide whether the existing ones expire.
 * @returns whether the cluster was unregistered
 */
export async function unregisterClusterIfTargetGone(
  api: Pick<KlosetApi, 'unregisterCluster'>,
  management: ManagementCluster,
  { name, version: definitionVersion, labels }: ClusterView,
): Promise<boolean> {
  // Ask Kubernetes directly: another replica may have registered a new BackupTarget that this replica's watch
  // has not delivered yet.
  if (await backupTargetExists(management, name)) return false;
  // If a different Kubernetes cluster now answers at this address, a missing BackupTarget does not mean that
  // it was deleted.
  if ((await management.fetchCurrentId()) !== labels[DECLARED_IN]) return false;
  try {
    await api.unregisterCluster(name, definitionVersion);
    return true;
  } catch (error) {
    if (error instanceof ApiProblem && error.code === 'cluster.unknown') return false;
    throw error;
  }
}

async function backupTargetExists(
  { kube, name: managementClusterName }: ManagementCluster,
  cluster: string,
): Promise<boolean> {
  const targetLocation = parseClusterName(cluster, managementClusterName);
  if (targetLocation === undefined) return false;
  try {
    await kube.get(buildResourcePath('backuptargets', targetLocation));
    return true;
  } catch (error) {
    if (hasKubeStatus(error, 404)) return false;
    throw error;
  }
}

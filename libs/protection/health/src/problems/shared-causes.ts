/* Finds the failures that several clusters of the services have for one reason, so that a channel gets one message for them. */
import { isEtcdOutage } from './etcd-outage.ts';
import { type ClusterEvidence, type Failure } from './evidence.ts';
import { type Finding, type SharedCause } from './problem.ts';

/** The errors of a backup that come from the services' disks, keys or store, and not from the cluster. */
const SERVICE_ERRORS = /^(backup\.spool-|keys?\.|storage\.)/;

/** @returns undefined if the finding may have a cause that is the cluster's own */
export function findSharedCause({ code }: Finding, cluster: ClusterEvidence): SharedCause | undefined {
  const [etcdScope, storeScope] = listScopes(cluster);
  if (etcdScope === undefined || storeScope === undefined) return undefined;
  const failure =
    code === 'backup.failed'
      ? cluster.lastFailure
      : code === 'change-log.lagging'
        ? findCurrentFollowerError(cluster)
        : undefined;
  if (code === 'etcd.unavailable' || (failure !== undefined && isUnanswered(failure)))
    return { scope: etcdScope, fault: 'outage' };
  return failure !== undefined && SERVICE_ERRORS.test(failure.code)
    ? { scope: storeScope, fault: failure.code }
    : undefined;
}

/** Returns the clusters that a shared cause can affect, by its scope. */
export function groupClustersByScope(clusters: readonly ClusterEvidence[]): Map<string, ClusterEvidence[]> {
  const clustersByScope = new Map<string, ClusterEvidence[]>();
  for (const cluster of clusters)
    for (const scope of listScopes(cluster)) {
      if (!clustersByScope.has(scope)) clustersByScope.set(scope, []);
      clustersByScope.get(scope)!.push(cluster);
    }
  return clustersByScope;
}

function listScopes({ etcdAddress, store }: ClusterEvidence): string[] {
  return etcdAddress === undefined ? [] : [`etcd ${etcdAddress}`, `store ${store}`];
}

function findCurrentFollowerError({ follower }: ClusterEvidence): Failure | undefined {
  const { lastError, storedUntil = '' } = follower ?? {};
  return lastError !== undefined && lastError.at >= storedUntil ? lastError : undefined;
}

function isUnanswered(failure: Failure): boolean {
  return isEtcdOutage(failure) || failure.code === 'etcd.stalled';
}

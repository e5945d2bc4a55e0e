/*
 * Notices that the endpoints lead to another etcd than the one that the follower watches.
 *
 * An open connection survives a change of a DNS name, a Service or a load balancer. If the old etcd keeps running after a
 * migration, only a new connection shows the change.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, type EtcdConnection } from '@etcd-kloset/etcd';
import { type FollowOptions, loadConnection } from './follow-options.ts';

const CHECK_INTERVAL_MS = 20_000;

/**
 * Resolves once a new connection reaches another etcd than `watched`. Endpoints that lead nowhere prove nothing, because the
 * follower may have moved to another member of the same cluster.
 *
 * @param connection the settings with which `watched` was opened
 * @returns how many milliseconds ago the endpoints last led to `watched`
 * @throws the signal's reason
 */
export async function waitUntilEndpointsMove(
  watched: EtcdClient,
  connection: EtcdConnection,
  options: Pick<FollowOptions, 'connection' | 'endpointCheckIntervalMs'>,
  signal: AbortSignal,
): Promise<number> {
  const { endpointCheckIntervalMs = CHECK_INTERVAL_MS } = options;
  // Loading the settings can read the store, so it is repeated only after a failure. The new etcd may need other credentials.
  let settings: EtcdConnection | undefined = connection;
  let confirmedAt = performance.now();
  for (;;) {
    await sleep(endpointCheckIntervalMs, undefined, { signal });
    try {
      settings ??= await loadConnection(options);
      const askedAt = performance.now();
      const reached = await connectEtcd({
        ...settings,
        signal,
        onUnreachable: undefined,
      });
      if (!(await isSameEtcd(watched, reached).finally(() => reached.close())))
        return Math.ceil(performance.now() - confirmedAt);
      confirmedAt = askedAt;
    } catch (error) {
      signal.throwIfAborted();
      if (!isKlosetError(error)) throw error;
      settings = undefined;
    }
  }
}

/**
 * A restored or cloned etcd can keep the ids of the cluster and of its members. Linearizable reads of one cluster never go
 * back, so its revision on the new connection lies between two revisions on the old one.
 */
async function isSameEtcd(watched: EtcdClient, reached: EtcdClient): Promise<boolean> {
  if (reached.clusterId !== watched.clusterId) return false;
  const earlierRevision = await watched.linearizableRevision();
  const revision = await reached.linearizableRevision();
  return earlierRevision <= revision && revision <= (await watched.linearizableRevision());
}

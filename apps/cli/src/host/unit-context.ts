import { connectEtcd } from '@etcd-kloset/etcd';
import { type Cluster, clusterByName } from '@etcd-kloset/kloset';
import { type Invocation } from '../commands/command.ts';
import { type runUnitOptions } from '../commands/setup.ts';
import { requireClusterName } from '../store/cluster-name.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { withStore } from '../store/with-store.ts';

export type UnitInvocation = Invocation<typeof runUnitOptions>;

/**
 * Storage errors are retried only briefly, because the unit soon tries again, and one host's monitoring round must end
 * before the next host's round.
 */
const RETRY_TIMEOUT_MS = 20_000;

/** Opens the cluster's part of the store. */
export function withClusterInStore<Result>(
  invocation: UnitInvocation,
  work: (cluster: Cluster, name: string) => Promise<Result>,
): Promise<Result> {
  const options = { ...invocation.options, retryTimeout: RETRY_TIMEOUT_MS };
  return withStore({ ...invocation, options }, 'read', async (store, ring) => {
    const name = await requireClusterName(options.cluster, ring, store);
    return work(clusterByName(store, ring, name), name);
  });
}

/** @throws EtcdError if this host cannot reach etcd */
export async function readEtcdClusterId(invocation: UnitInvocation): Promise<string> {
  const client = await connectEtcd({
    ...(await buildEtcdConnectionSettings(invocation)),
    signal: invocation.signal,
  });
  client.close();
  return client.clusterId;
}

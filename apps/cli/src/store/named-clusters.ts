import {
  type Cluster,
  type KeyRing,
  listClusters,
  requireKnownClusterName,
  selectClusters,
  type Store,
} from '@etcd-kloset/kloset';
import { ClusterNotNamedError } from '../cli-error.ts';
import { formatCountWithNoun } from '../output/format.ts';

interface NamedCluster {
  readonly cluster: Cluster;
  readonly name: string;
}

export async function findClusters(
  store: Store,
  ring: KeyRing,
  name: string | undefined,
): Promise<NamedCluster[]> {
  if (name === undefined) return listClusters(store, ring);
  await requireKnownClusterName(store, ring, name);
  return (await selectClusters(store, ring, name)).map((cluster) => ({ cluster, name }));
}

export async function findOneCluster(
  store: Store,
  ring: KeyRing,
  name: string | undefined,
): Promise<NamedCluster> {
  const clusters = await findClusters(store, ring, name);
  if (clusters.length === 1) return clusters[0]!;
  throw new ClusterNotNamedError(
    `The store has ${formatCountWithNoun(clusters.length, 'cluster')}.`,
    clusters.map((each) => each.name),
  );
}

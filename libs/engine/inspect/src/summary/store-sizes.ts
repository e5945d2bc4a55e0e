import {
  clusterPrefix,
  resolveClusterName,
  listClusters,
  listSnapshots,
  parseObjectName,
  type KeyRing,
  type Store,
  type UnreadableSnapshot,
} from '@etcd-kloset/kloset';

export interface Sizes {
  readonly snapshots: number;
  /** The total size of the databases in all snapshots, which is what storing each as a separate file would take. */
  readonly streamed: number;
  /** The total size of all objects in the store. */
  readonly kept: number;
  readonly objects: number;
}

interface ClusterSizes extends Sizes {
  readonly cluster: string;
}

interface StoreSizes {
  /** The clusters that the key can see, sorted by name. */
  readonly clusters: readonly ClusterSizes[];
  /** Covers the whole store, including key files. With a single-cluster key, it covers only that cluster. */
  readonly total: Sizes;
  readonly unreadable: readonly UnreadableSnapshot[];
}

/** Computes the stored and the original size of the snapshots from one object listing and their summaries. */
export async function measureStoreSizes(
  store: Store,
  ring: KeyRing,
  options: { readonly cluster?: string | undefined; readonly signal?: AbortSignal | undefined } = {},
): Promise<StoreSizes> {
  const selectedClusterId =
    options.cluster === undefined
      ? ring.clusterOnly?.id
      : ring.getClusterId(await resolveClusterName(store, ring, options.cluster));
  const namedClusters = (await listClusters(store, ring)).filter(
    ({ cluster }) => selectedClusterId === undefined || cluster.id === selectedClusterId,
  );
  const { snapshots, unreadable } = await listSnapshots(namedClusters.map(({ cluster }) => cluster));
  const sizesByCluster = await sumSizesByCluster(store, selectedClusterId, options.signal);

  const clusterSizeReports = namedClusters.map(({ cluster: { id }, name }): ClusterSizes => {
    const clusterSnapshots = snapshots.filter(({ cluster }) => cluster.id === id);
    return {
      cluster: name,
      snapshots: clusterSnapshots.length,
      streamed: clusterSnapshots.reduce((sum, { summary }) => sum + summary.stream.bytes, 0),
      ...(sizesByCluster.get(id) ?? { kept: 0, objects: 0 }),
    };
  });
  const storedSizeTotals = [...sizesByCluster.values()];
  return {
    clusters: clusterSizeReports,
    total: {
      snapshots: snapshots.length,
      streamed: clusterSizeReports.reduce(
        (sum, { streamed: snapshotStreamBytes }) => sum + snapshotStreamBytes,
        0,
      ),
      kept: storedSizeTotals.reduce((sum, each) => sum + each.kept, 0),
      objects: storedSizeTotals.reduce((sum, { objects: objectCount }) => sum + objectCount, 0),
    },
    unreadable,
  };
}

/** Sums object sizes by cluster id. Objects that belong to no cluster are under ''. */
async function sumSizesByCluster(
  { storage }: Store,
  selectedClusterId: string | undefined,
  signal: AbortSignal | undefined,
): Promise<Map<string, { kept: number; objects: number }>> {
  const sizesByCluster = new Map<string, { kept: number; objects: number }>();
  for await (const { name, size } of storage.list(
    selectedClusterId === undefined ? '' : clusterPrefix(selectedClusterId),
    {
      signal,
    },
  )) {
    const { cluster: clusterId } = parseObjectName(name);
    const sizes = sizesByCluster.get(clusterId) ?? { kept: 0, objects: 0 };
    sizesByCluster.set(clusterId, sizes);
    sizes.kept += size;
    sizes.objects++;
  }
  return sizesByCluster;
}

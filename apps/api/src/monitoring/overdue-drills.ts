import { type ClusterDefinition, type Configuration } from '@etcd-kloset/platform';
import { listStoresExpectingDrills } from '../maintenance/drilled-stores.ts';
import { type RunHistoryService } from '../store-index/run-history.service.ts';

interface DrillState {
  readonly value: number;
  readonly labels: { readonly cluster: string; readonly store: string };
}

/**
 * The samples of `kloset_drill_overdue`, which shows the clusters that wait for the drill worker. The gauge does not
 * judge health: the problem `drill.overdue` opens only when the worker has had time for the drill. Clusters in stores
 * that are exempt from drills have no sample.
 *
 * @param clusters those that have a snapshot
 */
export async function readDrillOverdueSamples(
  config: Pick<Configuration, 'stores' | 'workers'>,
  clusters: readonly Pick<ClusterDefinition, 'name' | 'store'>[],
  runHistory: Pick<RunHistoryService, 'readCached'>,
  now = Date.now(),
): Promise<DrillState[]> {
  const overdueSamples: DrillState[] = [];
  for (const { name: store, maintenance } of listStoresExpectingDrills(config)) {
    const lastDrills = (await runHistory.readCached(store))?.drills;
    if (lastDrills === undefined) continue;
    const lastDrillMsByCluster = new Map(
      [...lastDrills.values()].map(({ cluster, at }) => [cluster, Date.parse(at)]),
    );
    for (const { name: cluster } of clusters.filter((each) => each.store === store)) {
      const isOverdue = now - (lastDrillMsByCluster.get(cluster) ?? -Infinity) > maintenance.drillEvery;
      overdueSamples.push({ value: Number(isOverdue), labels: { cluster, store } });
    }
  }
  return overdueSamples;
}

import { type Configuration } from '@etcd-kloset/platform';
import { listStoresExpectingDrills } from '../maintenance/drilled-stores.ts';
import { type StoredCluster } from './register-gauges.ts';

interface DrillState {
  readonly value: number;
  readonly labels: { readonly cluster: string; readonly store: string };
}

/**
 * The samples of `kloset_drill_overdue`, which shows the clusters that wait for the drill worker. The gauge does not
 * judge health: the problem `drill.overdue` opens only when the worker has had time for the drill. Clusters in stores
 * that are exempt from drills have no sample.
 */
export function readDrillOverdueSamples(
  config: Pick<Configuration, 'stores' | 'workers'>,
  clusters: readonly StoredCluster[],
  now = Date.now(),
): DrillState[] {
  return listStoresExpectingDrills(config).flatMap(({ name, maintenance }) =>
    clusters
      .filter(({ store, stored }) => store === name && stored.newest !== undefined)
      .map(({ name, store, stored: { lastDrill } }) => ({
        value: Number(lastDrill === undefined || now - Date.parse(lastDrill.time) > maintenance.drillEvery),
        labels: { cluster: name, store },
      })),
  );
}

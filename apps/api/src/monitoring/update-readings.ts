/* Decides how often each cluster of a store is read. See "Requests of the API" in docs/stores/requests.md. */
import { backsItselfUp, type Configuration, type RegisteredCluster } from '@etcd-kloset/platform';
import { HOUR_MS, mapConcurrently, MINUTE_MS } from '@etcd-kloset/timing';
import { type ClusterPlace, type ReadingsService } from '../store-index/readings.service.ts';

/** No worker reports the changes of a cluster that backs itself up, so it is checked at least in every third round. */
const ROUNDS_BETWEEN_CHECKS = 2.5;
/** A standby replica checks a cluster only if the notifier is this many rounds late. */
const STANDBY_ROUNDS = 3;
const CLUSTERS_AT_ONCE = 4;

/**
 * Runs one round for the clusters of one store.
 *
 * @param active the clusters that are backed up to the store
 * @param others the retired clusters, and the copies of other stores' clusters
 */
export async function updateReadings(
  readings: ReadingsService,
  { storeScan, storeListings, isStandby = false }: Configuration['api'] & { readonly isStandby?: boolean },
  store: string,
  active: readonly RegisteredCluster[],
  others: readonly ClusterPlace[],
  signal: AbortSignal,
): Promise<void> {
  await readings.adoptSharedReadings(store);
  const clustersPerRound = storeListings * Math.max(1, storeScan / MINUTE_MS);
  const budgetRounds = Math.ceil((active.length + others.length) / clustersPerRound) - 0.5;
  const chooseRounds = (cluster: RegisteredCluster): number => {
    // The follower reports a mass deletion, but not its end.
    const hasDeletion = readings
      .get(cluster)
      .reading?.stored.operations?.massDeletions?.some(({ isRestored }) => isRestored !== true);
    if (!backsItselfUp(cluster) && hasDeletion !== true) return budgetRounds;
    const awaitsFirstBackup = readings.get(cluster).reading?.stored.newest === undefined;
    return Math.min(budgetRounds, awaitsFirstBackup ? 0.5 : ROUNDS_BETWEEN_CHECKS);
  };
  const updates = [
    ...active.map((place) => ({
      place,
      checkMs: chooseRounds(place) * storeScan,
      readMs: (backsItselfUp(place) ? 6 : 1) * HOUR_MS,
    })),
    ...others.map((place) => ({ place, checkMs: budgetRounds * storeScan, readMs: 6 * HOUR_MS })),
  ];
  const due = updates
    .map(({ place, checkMs, readMs }, index) => ({
      place,
      checkMs: checkMs + (isStandby ? STANDBY_ROUNDS * storeScan : 0),
      // The periods differ by up to a fifth, so that the complete reads of a fleet do not fall into one round.
      readMs: readMs * (1 - index / updates.length / 5),
    }))
    .filter((update) => !readings.isRecentEnough(update.place, update));
  await mapConcurrently(due, CLUSTERS_AT_ONCE, async ({ place, ...maxAges }) => {
    signal.throwIfAborted();
    await readings.update(place, maxAges);
  });
}

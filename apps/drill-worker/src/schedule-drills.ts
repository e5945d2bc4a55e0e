import { type DrillsQueue, type JobQueue, addUniqueJob } from '@etcd-kloset/jobs/internal';
import { type Cluster, selectClusters } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { readTaskSchedule, TASKS } from '@etcd-kloset/tasks';

export const SCHEDULE_INTERVAL_MS = 10 * 60_000;
/** A cluster's policy and reports are read again after this time at the latest. */
const MAX_LOOK_DELAY_MS = 6 * 3_600_000;

/**
 * Queues one due drill, unless one is already queued or running on any replica. The clusters take turns.
 *
 * @param nextLookAtMs when each cluster is examined again, by store and cluster id
 */
export async function queueNextDrill(
  { registry, stores }: Pick<Boot, 'registry' | 'stores'>,
  queue: JobQueue<DrillsQueue>,
  storeName: string,
  nextLookAtMs: Map<string, number>,
): Promise<void> {
  if ((await queue.getWaitingCount()) + (await queue.getActiveCount()) > 0) return;
  const { store, ring, config } = await stores.open(storeName, 'decrypt');
  const namesById = new Map((await registry.list()).map(({ name }) => [ring.getClusterId(name), name]));
  const executor = {
    looksEveryMs: SCHEDULE_INTERVAL_MS,
    defaults: { drillEveryMs: config.maintenance.drillEvery },
  };
  const getNextLook = ({ id }: Cluster): number => nextLookAtMs.get(`${storeName} ${id}`) ?? 0;
  const clusters = (await selectClusters(store, ring)).filter((each) => getNextLook(each) <= Date.now());
  for (const cluster of clusters.sort((a, b) => getNextLook(a) - getNextLook(b))) {
    const lookAgainIn = (ms: number): unknown =>
      nextLookAtMs.set(`${storeName} ${cluster.id}`, Date.now() + ms);
    lookAgainIn(SCHEDULE_INTERVAL_MS / 2);
    const name = namesById.get(cluster.id) ?? cluster.id;
    const delayMs = await (await readTaskSchedule(cluster, executor)).findDelayMs('drill');
    if (delayMs > 0) {
      lookAgainIn(Math.min(delayMs, MAX_LOOK_DELAY_MS));
      continue;
    }
    // A job that failed could not run its drill, and has stored no report.
    const isQueued = await addUniqueJob(
      queue,
      cluster.id,
      { version: 1, store: storeName, cluster: name, folder: cluster.id },
      ({ finishedOn = 0 }, state) => state === 'failed' && Date.now() - finishedOn < TASKS.drill.retryMs,
    );
    if (isQueued) return;
  }
}

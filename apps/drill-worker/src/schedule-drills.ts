import { isDrillReport, readNewestReports } from '@etcd-kloset/drill';
import {
  type DrillJob,
  type DrillRun,
  type DrillsQueue,
  type JobQueue,
  addUniqueJob,
  isFinished,
  jobWithState,
  lastRuns,
  recordDrill,
} from '@etcd-kloset/jobs/internal';
import { clusterById, clusterPrefix, listClusterIds, parseObjectName } from '@etcd-kloset/kloset';
import { type Boot, type OpenedStore } from '@etcd-kloset/platform';

export const SCHEDULE_INTERVAL_MS = 10 * 60_000;
/** A failed drill is repeated after this time at the latest, because the problem may have been repaired. */
const RETRY_FAILED_AFTER_MS = 24 * 3_600_000;

/**
 * Queues a drill of the store's most overdue cluster, unless one is already queued or running on any replica.
 */
export async function queueNextDrill(
  { redis, registry, stores }: Pick<Boot, 'redis' | 'registry' | 'stores'>,
  queue: JobQueue<DrillsQueue>,
  storeName: string,
): Promise<void> {
  if ((await queue.getWaitingCount()) + (await queue.getActiveCount()) > 0) return;
  const openedStore = await stores.open(storeName, 'decrypt');
  const { drills: lastDrillByClusterId } = await lastRuns(redis, storeName);
  const clusterNamesById = new Map(
    (await registry.list()).map((each) => [openedStore.ring.getClusterId(each.name), each.name]),
  );
  const dueDrills: { readonly folder: string; readonly at: number }[] = [];
  const now = Date.now();
  for (const clusterId of await listClusterIds(openedStore.store)) {
    const lastDrill =
      lastDrillByClusterId.get(clusterId) ??
      (await readLastDrillReport(openedStore, clusterId, clusterNamesById.get(clusterId) ?? clusterId));
    if (lastDrill !== undefined && !lastDrillByClusterId.has(clusterId))
      await recordDrill(redis, storeName, clusterId, lastDrill);
    const intervalMs = openedStore.config.maintenance.drillEvery;
    const nextDrillDelayMs =
      lastDrill?.passed === false ? Math.min(intervalMs, RETRY_FAILED_AFTER_MS) : intervalMs;
    const dueAtMs = lastDrill === undefined ? 0 : Date.parse(lastDrill.at) + nextDrillDelayMs;
    if (dueAtMs <= now && !(await isRunningOrRecentlyTried(queue, clusterId, now)))
      dueDrills.push({ folder: clusterId, at: dueAtMs });
  }
  const [nextDrill] = dueDrills.sort((a, b) => a.at - b.at);
  if (nextDrill === undefined) return;
  const { folder } = nextDrill;
  const job: DrillJob = {
    version: 1,
    store: storeName,
    cluster: clusterNamesById.get(folder) ?? folder,
    folder,
  };
  await addUniqueJob(queue, folder, job);
}

/** Whether a drill is running, or recently ended without a report: it could not be done, or the cluster had no snapshot. */
async function isRunningOrRecentlyTried(
  queue: JobQueue<DrillsQueue>,
  clusterId: string,
  now: number,
): Promise<boolean> {
  const foundJob = await jobWithState(queue, clusterId);
  if (foundJob === undefined) return false;
  const { job, state } = foundJob;
  const retryDelayMs = state === 'failed' ? RETRY_FAILED_AFTER_MS : SCHEDULE_INTERVAL_MS / 2;
  return !isFinished(state) || now - (job.finishedOn ?? 0) < retryDelayMs;
}

/** Reads the last drill from the store's reports, in case Redis has lost it. */
async function readLastDrillReport(
  { store, ring }: OpenedStore,
  clusterId: string,
  cluster: string,
): Promise<DrillRun | undefined> {
  const reportIds: string[] = [];
  for await (const { name } of store.storage.list(`${clusterPrefix(clusterId)}reports/`))
    reportIds.push(parseObjectName(name).id);
  const { drill: drillReport } = await readNewestReports(
    clusterById(store, ring, clusterId),
    reportIds,
    ['drill'],
    isDrillReport,
  );
  if (drillReport === undefined || !isDrillReport(drillReport)) return undefined;
  const { snapshot, passed, time: drillTime, recoveryMs, code, message } = drillReport;
  const optionalErrorField = code === undefined || message === undefined ? {} : { error: { code, message } };
  return {
    cluster,
    snapshot,
    passed,
    at: drillTime,
    ...(recoveryMs === undefined ? {} : { recoveryMs }),
    ...optionalErrorField,
  };
}

import { mkdir } from 'node:fs/promises';
import { type DrillOptions, drillSnapshot, type DrillTools } from '@etcd-kloset/drill';
import {
  type DrillJob,
  type DrillRun,
  emitEvent,
  recordDrill,
  reportChangedCluster,
  toJobFailure,
} from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterById, isObjectError, readSummary } from '@etcd-kloset/kloset';
import type { Boot } from '@etcd-kloset/platform';
import { drillLatest } from '@etcd-kloset/tasks';

/**
 * Test-restores a cluster's newest stored write, and stores the report, from which the API derives the event.
 *
 * The job itself emits the result of a drill without a report.
 *
 * @returns undefined if the cluster has no snapshot
 */
export async function drillCluster(
  { config, log, redis, stores }: Pick<Boot, 'config' | 'log' | 'redis' | 'stores'>,
  tools: DrillTools,
  { store: storeName, folder: clusterId, cluster: clusterNameInJob, moment: restorePoint }: DrillJob,
  signal: AbortSignal,
): Promise<DrillRun | undefined> {
  const { store, ring } = await stores.open(storeName, 'decrypt');
  const cluster = clusterById(store, ring, clusterId);
  const { probe: probeCommand } = config.workers.drill;
  const { spoolFolder } = config.limits;
  if (spoolFolder !== undefined) await mkdir(spoolFolder, { recursive: true, mode: 0o700 });
  const logFields = { cluster: clusterNameInJob, store: storeName, ...restorePoint };
  const options: DrillOptions = {
    tools,
    temporaryFolder: spoolFolder,
    temporaryBytes: config.limits.spoolBytes,
    signal,
    ...(probeCommand === undefined ? {} : { probe: { command: probeCommand } }),
    warn: (sentence) => log.warn(sentence, logFields),
    note: (sentence) => log.debug(sentence, logFields),
  };
  // A drill of another restore point stores no report, because it must not count as a drill of `latest`.
  const result =
    restorePoint === undefined
      ? await drillLatest(cluster, options)
      : await drillSnapshot(cluster, restorePoint.snapshot, {
          ...options,
          revision: restorePoint.revision,
          record: false,
        });
  if (result === undefined) return undefined;
  const { snapshot, passed, recoveryMs } = result;
  const clusterNameInRecord = await readClusterName(cluster, snapshot);
  const eventFields = {
    ...logFields,
    cluster:
      clusterNameInRecord !== undefined && ring.getClusterId(clusterNameInRecord) === clusterId
        ? clusterNameInRecord
        : clusterNameInJob,
  };
  const error = passed ? undefined : toJobFailure(result.failure);
  const drillRunSummary: DrillRun = {
    cluster: eventFields.cluster,
    snapshot,
    passed,
    at: new Date().toISOString(),
    ...(recoveryMs === undefined ? {} : { recoveryMs }),
    ...(error === undefined ? {} : { error }),
  };
  if (error !== undefined)
    log.error('A drill failed: the snapshot could not be restored.', {
      ...eventFields,
      snapshot,
      error: result.failure,
    });
  if (result.report !== undefined) await reportChangedCluster(redis, storeName, eventFields.cluster);
  else if (error !== undefined) await emitEvent(redis, 'drill.failed', { ...eventFields, snapshot, error });
  else
    await emitEvent(redis, 'drill.passed', {
      ...eventFields,
      snapshot,
      recoveryMs: recoveryMs ?? 0,
      afterDataLoss: result.afterDataLoss,
    });
  if (restorePoint === undefined) await recordDrill(redis, storeName, clusterId, drillRunSummary);
  return drillRunSummary;
}

/** The cluster name in the snapshot's record. If the record is unreadable, the drill itself reports why. */
async function readClusterName(cluster: Cluster, id: string): Promise<string | undefined> {
  try {
    return (await readSummary(cluster, id)).cluster;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}

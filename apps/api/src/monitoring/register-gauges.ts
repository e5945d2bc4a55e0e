import {
  backupsQueue,
  CHUNKS_QUEUE,
  copiesQueue,
  clusterTasksQueue,
  drillsQueue,
  maintenanceQueue,
  putsQueue,
  queueDepths,
  type QueueName,
  type RedisHandle,
  REQUESTS_QUEUE,
  type Staging,
  STORE_TASKS,
  THAWS_QUEUE,
  webhookQueue,
} from '@etcd-kloset/jobs/internal';
import { type ClusterReading, toMaintenanceEvidence } from '@etcd-kloset/health';
import { type Boot } from '@etcd-kloset/platform';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type ReplicationSummary } from '../copies/replication-summaries.ts';
import { listReplications } from '../copies/replication-targets.ts';
import { type ClusterPlace } from '../store-index/readings.service.ts';
import { type RedisMonitor } from '../redis/redis-monitor.ts';
import { type RunHistoryService } from '../store-index/run-history.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { listLeftOutClusters } from '../problems/left-out-clusters.ts';

/** The stored state of a cluster in one store. */
export type StoredCluster = ClusterPlace & Pick<ClusterReading, 'stored'>;

interface MetricSources {
  readonly redis: RedisHandle;
  /** A scrape does not wait for an unavailable Redis. The metrics that need Redis are omitted instead. */
  readonly redisMonitor: RedisMonitor;
  readonly clusterAccess: ClusterAccessService;
  readonly storeIndex: StoreIndexService;
  readonly staging: Staging;
  readonly listReplicationSummaries: () => readonly ReplicationSummary[];
  readonly runs: RunHistoryService;
  readonly listStored: () => readonly StoredCluster[];
}

/**
 * Registers the gauges for stores, maintenance, queue depths and staging usage. @returns a function that unregisters
 * them
 */
export function registerStoreAndQueueGauges(
  { config, metrics, registry, stores }: Pick<Boot, 'config' | 'metrics' | 'registry' | 'stores'>,
  {
    redis,
    redisMonitor,
    clusterAccess,
    storeIndex,
    staging,
    listReplicationSummaries,
    runs: runHistory,
    listStored,
  }: MetricSources,
): () => void {
  const listQueueNames = (): readonly QueueName[] => [
    REQUESTS_QUEUE,
    CHUNKS_QUEUE,
    THAWS_QUEUE,
    ...config.webhooks.map(({ name }) => webhookQueue(name)),
    ...new Set(
      listReplications(config).map(({ to: store }) =>
        copiesQueue({ store, kind: stores.config(store).kind }),
      ),
    ),
    ...stores.names.flatMap((store) => [
      backupsQueue(store),
      maintenanceQueue(store),
      clusterTasksQueue(store),
      drillsQueue(store),
      putsQueue({ store, kind: stores.config(store).kind }),
    ]),
  ];
  const readQueueDepths = () => redisMonitor.runIfAvailable(() => queueDepths(redis, listQueueNames()));
  const unregisterCallbacks = [
    metrics.clustersLeftOut.observe(() => {
      const problems = registry.listProblems();
      const storeByCluster = new Map(clusterAccess.listLastKnown().map(({ name, store }) => [name, store]));
      return stores.names.map((name) => ({
        value: listLeftOutClusters(problems, name, storeByCluster).length,
        labels: { store: name },
      }));
    }),
    metrics.storeHarmfulRules.observe(() =>
      storeIndex
        .listStoreStates()
        .flatMap(({ name: store, endangeredBy: harmfulLifecycleRules }) =>
          harmfulLifecycleRules === undefined
            ? []
            : [{ value: harmfulLifecycleRules.length, labels: { store } }],
        ),
    ),
    metrics.snapshotsEndedKeys.observe(() =>
      storeIndex.listStoreStates().flatMap(({ name: store, clustersByFolder }) =>
        Array.from(clustersByFolder.values(), ({ cluster, newest: recentSnapshotsById }) => ({
          value: [...recentSnapshotsById.values()].filter(({ hasRetiredKey }) => hasRetiredKey).length,
          labels: { cluster, store },
        })),
      ),
    ),
    ...registerReplicationGauges(metrics, config, listReplicationSummaries),
    ...registerMaintenanceGauges(metrics, stores.names, runHistory, listStored),
    metrics.queueJobs.observe(async () =>
      (await readQueueDepths()).flatMap(({ queue, waiting, active, delayed, waitingChildren, failed }) =>
        // The labels use BullMQ's state names.
        Object.entries({ waiting, active, delayed, 'waiting-children': waitingChildren, failed }).map(
          ([state, value]) => ({ value, labels: { queue, state } }),
        ),
      ),
    ),
    metrics.queueOldestWait.observe(async () =>
      (await readQueueDepths()).map(({ queue, oldestWaitMs }) => ({
        value: oldestWaitMs / 1000,
        labels: { queue },
      })),
    ),
    metrics.stagingBytes.observe(async () =>
      Object.entries((await redisMonitor.runIfAvailable(() => staging.usage())).byStore).map(
        ([store, value]) => ({
          value,
          labels: { store },
        }),
      ),
    ),
    metrics.stagingLimit.observe(() => [{ value: staging.limits.totalBytes, labels: {} }]),
  ];
  return () => {
    for (const unregister of unregisterCallbacks) unregister();
  };
}

/** Gauges for the results of prunes, checks and drills. A task that never ran has no sample. */
function registerMaintenanceGauges(
  metrics: Boot['metrics'],
  storeNames: readonly string[],
  runHistory: RunHistoryService,
  listStored: MetricSources['listStored'],
): (() => void)[] {
  const sample = (readValue: (stored: StoredCluster['stored']) => number | boolean | undefined) => () =>
    listStored().flatMap(({ name, store, stored }) => {
      const value = readValue(stored);
      return value === undefined ? [] : { value: Number(value), labels: { cluster: name, store } };
    });
  const toSeconds = (time: string | undefined): number | undefined =>
    time === undefined ? undefined : Date.parse(time) / 1000;
  return [
    metrics.drillTime.observe(sample(({ lastDrill }) => toSeconds(lastDrill?.time))),
    metrics.drillPassed.observe(sample(({ lastDrill }) => lastDrill?.passed)),
    metrics.drillRecovery.observe(
      sample(({ lastDrill }) => lastDrill?.recoveryMs && lastDrill.recoveryMs / 1000),
    ),
    metrics.checkTime.observe(sample(({ lastCheck }) => toSeconds(lastCheck?.time))),
    metrics.checkIntact.observe(sample(({ lastCheck }) => lastCheck?.sound)),
    metrics.massDeletionTime.observe(
      sample(({ lastLoggedDeletion }) => toSeconds(lastLoggedDeletion?.until)),
    ),
    metrics.retentionStopped.observe(
      sample((stored) => {
        const { retentionStop, holds = [] } = toMaintenanceEvidence(stored, new Date());
        return retentionStop !== undefined || holds.some(({ isSilenced }) => !isSilenced) ? 1 : undefined;
      }),
    ),
    metrics.maintenanceTime.observe(async () =>
      (
        await Promise.all(
          storeNames.map(async (store) => {
            const lastRuns = await runHistory.readCached(store);
            return STORE_TASKS.flatMap((task) => {
              const lastRun = lastRuns?.[task];
              return lastRun === undefined
                ? []
                : [{ value: Date.parse(lastRun.finishedAt) / 1000, labels: { store, task } }];
            });
          }),
        )
      ).flat(),
    ),
  ];
}

/** Replication gauges. They exist only if replication is configured. */
function registerReplicationGauges(
  metrics: Boot['metrics'],
  config: Boot['config'],
  listReplicationSummaries: () => readonly ReplicationSummary[],
): (() => void)[] {
  if (listReplications(config).length === 0) return [];
  return [
    metrics.copyLag.observe(() =>
      listReplicationSummaries().map(({ from, to: store, oldestMissing }) => ({
        value: oldestMissing === undefined ? 0 : Math.max(0, (Date.now() - oldestMissing.getTime()) / 1000),
        labels: { from, store },
      })),
    ),
    metrics.copyLagLimit.observe(() => [{ value: config.replication.lagAfter / 1000, labels: {} }]),
    metrics.copies.observe(() =>
      listReplicationSummaries().flatMap(({ from, to: store, states: countsByCopyState }) =>
        Object.entries(countsByCopyState).map(([state, value]) => ({
          value,
          labels: { from, store, state },
        })),
      ),
    ),
  ];
}

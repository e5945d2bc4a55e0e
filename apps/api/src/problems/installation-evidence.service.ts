import {
  type ProblemCode,
  REJECTED_WRITES,
  type ServiceEvidence,
  type StoreEvidence,
  toMaintenanceEvidence,
} from '@etcd-kloset/health';
import {
  backupsQueue,
  CHUNKS_QUEUE,
  copiesQueue,
  drillsQueue,
  exchangeHeldKeys,
  findRetriedFailures,
  findUnrunDrill,
  findUnservedQueues,
  hasLiveFollower,
  type LastRuns,
  maintenanceQueue,
  putsQueue,
  type RedisHandle,
  STORE_TASKS,
  toRedisError,
} from '@etcd-kloset/jobs/internal';
import { backsItselfUp, BOOT, type Boot, FullStores } from '@etcd-kloset/platform';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { CopiesService } from '../copies/copies.service.ts';
import { listReplications } from '../copies/replication-targets.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { DeliveryLog } from '../notifier/delivery-log.ts';
import { findOutdatedKeys } from './outdated-keys.ts';
import { readReportsAndDropExpired } from '../notifier/reported-problems.ts';
import { listLeftOutClusters } from './left-out-clusters.ts';

const MAINTENANCE_LATE_MS = 3 * 24 * 60 * MINUTE_MS;
const MAINTENANCE_WAIT_MS = 10 * MINUTE_MS;
/** How far back to look for a drill that the drill worker could not run. The worker tries again after a day. */
const DRILL_RETRY_MS = 25 * 60 * MINUTE_MS;
const REPORTED_CODES: readonly ProblemCode[] = ['restore.failed', 'restore.stuck', 'restore.refused'];
const STORED_CODES: readonly ProblemCode[] = [
  'cluster.left-out',
  'drill.failed',
  'key.expiring',
  'lock.expiring',
  'maintenance.failed',
  'retention.stopped',
  'store.damaged',
];
const REDIS_DEPENDENT_CODES: readonly ProblemCode[] = [
  ...REPORTED_CODES,
  'store.full',
  'worker.stopped',
  'follower.stopped',
  'channel.failing',
  'change-log.gap',
  'request.refused',
  'thaw.failed',
];

/** Probes the stores and the services. It only collects facts, and does not judge whether they are problems. */
@Injectable()
export class InstallationEvidenceService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;
  @Inject(CopiesService) private readonly copies!: CopiesService;

  readonly #startedAt = Date.now();

  /** The stores whose clusters may not all be known. Call it before listing the clusters. */
  listStoresAwaitingDefinitions(): string[] {
    const { config, registry, stores } = this.boot;
    const replicationTargetNames = listReplications(config).map(({ to }) => to);
    return stores.names.filter(
      (name) =>
        !replicationTargetNames.includes(name) &&
        !(registry.hasLoadedDefinitions(name) && this.inventory.isKnown(name)),
    );
  }

  /** Returns why this replica cannot read a store. */
  async findStoreError(name: string): Promise<StoreEvidence['error']> {
    return (await this.boot.stores.checkHealth(name)).error ?? this.storeIndex.get(name)!.error;
  }

  /**
   * @param storeByRegisteredCluster the store of each registered cluster, if they are known
   * @param maxWaitMs how long a backup may wait for a worker
   */
  async gatherStoreEvidence(
    name: string,
    storeByRegisteredCluster: ReadonlyMap<string, string> | undefined,
    maxWaitMs: number,
    now: Date,
  ): Promise<StoreEvidence> {
    const { registry } = this.boot;
    const [error, queueEvidence, lastRuns] = await Promise.all([
      this.findStoreError(name),
      this.#tryReadFromRedis(() => this.#readStoreQueueEvidence(name, maxWaitMs)),
      this.runHistory.readCached(name),
    ]);
    const { endangeredBy: harmfulLifecycleRules } = this.storeIndex.get(name)!;
    const retiredNames = new Set(this.clusterAccess.listRetired().map((each) => each.name));
    const places = this.inventory.listInStore(name).filter((each) => !retiredNames.has(each.name));
    const clusters = places.flatMap((place) => {
      const stored = this.readings.get(place).reading?.stored;
      return stored
        ? {
            name: place.name,
            expiringLock: stored.expiringLock,
            oldKeyRetiresAt: stored.oldKeyRetiresAt,
            ...toMaintenanceEvidence(stored, now),
          }
        : [];
    });
    const selfBackedNames = new Set(
      this.clusterAccess
        .listLastKnown()
        .flatMap((each) => (each.store === name && backsItselfUp(each) ? each.name : [])),
    );
    const hasReadAll =
      storeByRegisteredCluster !== undefined &&
      this.inventory.isKnown(name) &&
      clusters.length === places.length;
    const hasMaintenanceHistory =
      lastRuns !== undefined &&
      ((lastRuns.prune ?? lastRuns.check) !== undefined || lastRuns.drills.size > 0);
    const incomingReplications = listReplications(this.boot.config).filter(({ to }) => to === name);
    const replicationComparisons = [...this.copies.comparisons.values()].filter(({ to }) => to === name);
    return {
      name,
      error: error ?? queueEvidence?.rejectedWrite,
      full: queueEvidence?.full,
      unservedQueues: queueEvidence?.unservedQueues,
      harmfulRules: harmfulLifecycleRules?.map(({ message }) => message),
      locks: clusters.flatMap(({ name, expiringLock }) =>
        expiringLock ? { cluster: name, ...expiringLock } : [],
      ),
      // The services take their own backups with the key with which they read.
      oldKeys: clusters.flatMap((each) =>
        each.oldKeyRetiresAt !== undefined && selfBackedNames.has(each.name)
          ? { cluster: each.name, retiresAt: each.oldKeyRetiresAt }
          : [],
      ),
      leftOut: listLeftOutClusters(registry.listProblems(), name, storeByRegisteredCluster),
      otherClusters:
        storeByRegisteredCluster &&
        clusters
          .filter((each) => storeByRegisteredCluster.get(each.name) !== name)
          // The comparison of the stores reports on replication.
          .map((each) => ({
            ...each,
            // The incident of a registered cluster is reported for its own store, and its confirmation is replicated.
            holds: storeByRegisteredCluster.has(each.name) ? undefined : each.holds,
            failedTasks: each.failedTasks?.filter(({ task }) => task !== 'replication' && task !== 'copies'),
          })),
      failedTasks: [
        // A failure that the store could not take is known only to Redis.
        ...this.#listFailedOrOverdueTasks(name, lastRuns, now).filter(
          ({ task }) => !clusters.some(({ failedTasks }) => failedTasks?.some((each) => each.task === task)),
        ),
        ...(queueEvidence?.failedTasks ?? []),
      ],
      copies: replicationComparisons.map(({ from, late: lateCopies, failed: failedCopies }) => ({
        from,
        late: [...new Set(lateCopies.map(({ cluster }) => cluster))],
        failed: failedCopies,
      })),
      undecided: [
        ...(queueEvidence === undefined ? REDIS_DEPENDENT_CODES : []),
        ...(queueEvidence?.awaitsWorkers !== false || !hasMaintenanceHistory
          ? (['maintenance.failed'] as const)
          : []),
        ...(hasReadAll ? [] : STORED_CODES),
        ...(harmfulLifecycleRules === undefined ? (['store.endangered'] as const) : []),
        ...(replicationComparisons.length < incomingReplications.length
          ? (['copy.lagging', 'copy.failed'] as const)
          : []),
      ],
    };
  }

  async gatherServiceEvidence(maxWaitMs: number, now: Date): Promise<ServiceEvidence> {
    const { redis, boot } = this;
    const deliveryLog = new DeliveryLog(redis);
    const redisEvidence = await this.#tryReadFromRedis(async (): Promise<ServiceEvidence> => {
      const { items: reportedProblems, hasReporter } = await readReportsAndDropExpired(redis, now);
      const webhookDeliveryStatuses = await Promise.all(
        boot.config.webhooks.map(async ({ name }) => ({ name, ...(await deliveryLog.readStatus(name)) })),
      );
      const hasWebhookWithoutStatus = webhookDeliveryStatuses.some(
        ({ lastSuccessAt, error }) => (lastSuccessAt ?? error) === undefined,
      );
      const mayHaveLostDeliveryLog =
        hasWebhookWithoutStatus &&
        webhookDeliveryStatuses.every(({ lastSuccessAt }) => lastSuccessAt === undefined);
      const outdatedKeys = await findOutdatedKeys(boot.stores, await exchangeHeldKeys(redis, []));
      return {
        outdatedKeys: outdatedKeys.keys,
        unservedQueues: await findUnservedQueues(redis, [CHUNKS_QUEUE], maxWaitMs),
        hasFollower: await hasLiveFollower(redis),
        failingChannels: webhookDeliveryStatuses.flatMap(({ name, error }) =>
          error === undefined ? [] : [{ name, error }],
        ),
        // A gap is listed for an hour after its event, but no longer matters once its cluster is retired.
        reported: reportedProblems.filter(
          ({ code, cluster }) =>
            code !== 'change-log.gap' ||
            !this.clusterAccess.listRetired().some(({ name }) => name === cluster),
        ),
        undecided: [
          ...(hasReporter ? [] : REPORTED_CODES),
          ...(outdatedKeys.isComplete ? [] : (['key.expiring'] as const)),
          ...(mayHaveLostDeliveryLog ? (['channel.failing'] as const) : []),
        ],
      };
    });
    return {
      undecided: [...REDIS_DEPENDENT_CODES, 'key.expiring'],
      ...redisEvidence,
      configurationError: boot.live.rejection,
    };
  }

  async #readStoreQueueEvidence(store: string, maxWaitMs: number) {
    const { redis } = this;
    const { kind } = this.boot.stores.config(store);
    const backupAndPutQueueNames = [backupsQueue(store), putsQueue({ store, kind })];
    const nonBackupQueueNames = [maintenanceQueue(store), drillsQueue(store), copiesQueue({ store, kind })];
    const retriedBackupFailures = await findRetriedFailures(redis, backupAndPutQueueNames);
    const drillStartFailure = await findUnrunDrill(
      redis,
      drillsQueue(store),
      new Date(Date.now() - DRILL_RETRY_MS),
    );
    const unservedNonBackupQueues = await findUnservedQueues(redis, nonBackupQueueNames, MAINTENANCE_WAIT_MS);
    // Shortly after startup, long-waiting jobs are not reported, because the workers may have only just started too.
    const mayWorkersStillBeStarting =
      unservedNonBackupQueues.length > 0 && Date.now() - this.#startedAt < MAINTENANCE_WAIT_MS;
    return {
      awaitsWorkers: mayWorkersStillBeStarting,
      full: (await new FullStores(redis).get(store))?.error,
      // Only a failed backup shows these errors, because the API may use other credentials than the workers.
      rejectedWrite: retriedBackupFailures.find(({ code }) => REJECTED_WRITES.includes(code)),
      unservedQueues: await findUnservedQueues(redis, backupAndPutQueueNames, maxWaitMs),
      failedTasks: [
        ...(drillStartFailure === undefined ? [] : [{ task: 'drill', ...drillStartFailure }]),
        ...(mayWorkersStillBeStarting ? [] : unservedNonBackupQueues).map((queue) => ({
          task: `work in the queue ${queue}`,
          message: 'No worker takes its jobs.',
          advice: 'Start a worker for that queue.',
        })),
      ],
    };
  }

  #listFailedOrOverdueTasks(
    store: string,
    lastRuns: LastRuns | undefined,
    now: Date,
  ): NonNullable<StoreEvidence['failedTasks']> {
    const { paused, pruneEvery } = this.boot.stores.config(store).maintenance;
    return STORE_TASKS.flatMap((task) => {
      const failure = lastRuns?.failed[task];
      if (failure !== undefined) return failure.isStored === true ? [] : [{ task, ...failure.error }];
      const lastSuccessAt = lastRuns?.[task]?.finishedAt;
      const overdueAfterMs = Math.max(MAINTENANCE_LATE_MS, task === 'prune' ? 2 * pruneEvery : 0);
      const isLate =
        !paused && lastSuccessAt !== undefined && +now - Date.parse(lastSuccessAt) > overdueAfterMs;
      return isLate ? [{ task, message: `It last succeeded at ${lastSuccessAt}.` }] : [];
    });
  }

  async #tryReadFromRedis<Result>(readValue: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await this.redisMonitor.runIfAvailable(readValue);
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
      return undefined;
    }
  }
}

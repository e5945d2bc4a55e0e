import { type ProblemCode, type ServiceEvidence, type StoreEvidence } from '@etcd-kloset/catalog';
import {
  backupsQueue,
  CHUNKS_QUEUE,
  copiesQueue,
  drillsQueue,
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
import { BOOT, type Boot, FullStores } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { CopiesService } from '../copies/copies.service.ts';
import { listReplications } from '../copies/replication-targets.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { toMaintenanceEvidence } from './cluster-evidence.service.ts';
import { DeliveryLog } from './delivery-log.ts';
import { readReports } from './reported-problems.ts';

const MINUTE_MS = 60_000;
const MAINTENANCE_LATE_MS = 3 * 24 * 60 * MINUTE_MS;
const MAINTENANCE_WAIT_MS = 10 * MINUTE_MS;
/** How far back to look for a drill that the drill worker could not run. The worker tries again after a day. */
const DRILL_RETRY_MS = 25 * 60 * MINUTE_MS;
/** Only a failed backup shows these errors, because the API's probe only reads and may use other credentials than the workers. */
const REJECTED_WRITES: readonly string[] = ['storage.denied', 'storage.read-only', 'storage.bad-credentials'];
const REPORTED_CODES: readonly ProblemCode[] = ['restore.failed', 'restore.stuck', 'restore.refused'];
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
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;
  @Inject(CopiesService) private readonly copies!: CopiesService;

  readonly #startedAt = Date.now();

  /** The stores whose clusters may not all be known. Call it before listing the clusters. */
  listStoresWithUnreadClusters(): string[] {
    const { config, registry, stores } = this.boot;
    const targets = listReplications(config).map(({ to }) => to);
    return stores.names.filter((name) => !targets.includes(name) && !registry.hasLoadedDefinitions(name));
  }

  /**
   * @param registered the store of each registered cluster, if they are known
   * @param maxWaitMs how long a backup may wait for a worker
   */
  async gatherStoreEvidence(
    name: string,
    registered: ReadonlyMap<string, string> | undefined,
    maxWaitMs: number,
    now: Date,
  ): Promise<StoreEvidence> {
    const { stores, registry } = this.boot;
    const [probe, redisEvidence, runs] = await Promise.all([
      stores.checkHealth(name),
      this.#tryReadFromRedis(() => this.#readStoreQueueEvidence(name, maxWaitMs)),
      this.runHistory.readCached(name),
    ]);
    const { error, endangeredBy, measures, contents, scannedAt } = this.storeIndex.get(name)!;
    const canAssessOtherClusters = registered !== undefined && scannedAt !== undefined && runs !== undefined;
    const hasRuns = runs !== undefined && ((runs.prune ?? runs.check) !== undefined || runs.drills.size > 0);
    const sources = listReplications(this.boot.config).filter(({ to }) => to === name);
    const comparisons = [...this.copies.comparisons.values()].filter(({ to }) => to === name);
    return {
      name,
      error: probe.error ?? error ?? redisEvidence?.rejectedWrite,
      full: redisEvidence?.full,
      unservedQueues: redisEvidence?.unservedQueues,
      harmfulRules: endangeredBy?.map(({ message }) => message),
      locks: Object.entries(measures?.findings ?? {}).flatMap(([folder, { expiringLock }]) => {
        const cluster = contents.get(folder)?.cluster;
        return expiringLock === undefined || cluster === undefined
          ? []
          : [{ cluster, until: expiringLock.until }];
      }),
      // A cluster that falls back to an older definition is not reported as left out, because it is still backed up.
      leftOut: registry
        .listProblems()
        .flatMap(({ kind, store, cluster, message }) =>
          kind === 'unreadable' &&
          store === name &&
          cluster !== undefined &&
          registered?.has(cluster) === false
            ? [{ cluster, message }]
            : [],
        ),
      otherClusters:
        registered &&
        [...contents.values()]
          .filter(({ cluster }) => registered.get(cluster) !== name)
          .map(({ cluster }) => ({ name: cluster, ...toMaintenanceEvidence(runs, cluster) })),
      failedTasks: [
        ...this.#listFailedOrOverdueTasks(name, runs, now),
        ...(redisEvidence?.failedTasks ?? []),
      ],
      copies: comparisons.map(({ from, late, failed }) => ({
        from,
        late: [...new Set(late.map(({ cluster }) => cluster))],
        failed,
      })),
      undecided: [
        ...(redisEvidence === undefined ? REDIS_DEPENDENT_CODES : []),
        ...(redisEvidence?.awaitsWorkers !== false || !hasRuns ? (['maintenance.failed'] as const) : []),
        ...(registered === undefined ? (['cluster.left-out'] as const) : []),
        ...(!canAssessOtherClusters || runs.check === undefined ? (['store.damaged'] as const) : []),
        ...(!canAssessOtherClusters || runs.prune === undefined ? (['retention.stopped'] as const) : []),
        ...(!canAssessOtherClusters || runs.drills.size === 0 ? (['drill.failed'] as const) : []),
        ...(endangeredBy === undefined ? (['store.endangered'] as const) : []),
        ...(measures === undefined ? (['lock.expiring', 'cluster.left-out'] as const) : []),
        ...(comparisons.length < sources.length ? (['copy.lagging', 'copy.failed'] as const) : []),
      ],
    };
  }

  async gatherServiceEvidence(maxWaitMs: number, now: Date): Promise<ServiceEvidence> {
    const { redis, boot } = this;
    const deliveryLog = new DeliveryLog(redis);
    const redisEvidence = await this.#tryReadFromRedis(async (): Promise<ServiceEvidence> => {
      const { items: reportedProblems, hasReporter } = await readReports(redis, now);
      const statuses = await Promise.all(
        boot.config.webhooks.map(async ({ name }) => ({ name, ...(await deliveryLog.readStatus(name)) })),
      );
      const hasWebhookWithoutStatus = statuses.some(
        ({ lastSuccessAt, error }) => (lastSuccessAt ?? error) === undefined,
      );
      const mayHaveLostDeliveryLog =
        hasWebhookWithoutStatus && statuses.every(({ lastSuccessAt }) => lastSuccessAt === undefined);
      return {
        unservedQueues: await findUnservedQueues(redis, [CHUNKS_QUEUE], maxWaitMs),
        hasFollower: await hasLiveFollower(redis),
        failingChannels: statuses.flatMap(({ name, error }) =>
          error === undefined ? [] : [{ name, error }],
        ),
        reported: reportedProblems,
        undecided: [
          ...(hasReporter ? [] : REPORTED_CODES),
          ...(mayHaveLostDeliveryLog ? (['channel.failing'] as const) : []),
        ],
      };
    });
    return { undecided: REDIS_DEPENDENT_CODES, ...redisEvidence, configurationError: boot.live.rejection };
  }

  async #readStoreQueueEvidence(store: string, maxWaitMs: number) {
    const { redis } = this;
    const { kind } = this.boot.stores.config(store);
    const backupQueues = [backupsQueue(store), putsQueue({ store, kind })];
    const otherQueues = [maintenanceQueue(store), drillsQueue(store), copiesQueue({ store, kind })];
    const failures = await findRetriedFailures(redis, backupQueues);
    const unrunDrill = await findUnrunDrill(redis, drillsQueue(store), new Date(Date.now() - DRILL_RETRY_MS));
    const unservedQueues = await findUnservedQueues(redis, otherQueues, MAINTENANCE_WAIT_MS);
    // Shortly after startup, long-waiting jobs are not reported, because the workers may have only just started too.
    const awaitsWorkers = unservedQueues.length > 0 && Date.now() - this.#startedAt < MAINTENANCE_WAIT_MS;
    return {
      awaitsWorkers,
      full: (await new FullStores(redis).get(store))?.error,
      rejectedWrite: failures.find(({ code }) => REJECTED_WRITES.includes(code)),
      unservedQueues: await findUnservedQueues(redis, backupQueues, maxWaitMs),
      failedTasks: [
        ...(unrunDrill === undefined ? [] : [{ task: 'drill', ...unrunDrill }]),
        ...(awaitsWorkers ? [] : unservedQueues).map((queue) => ({
          task: `work in the queue ${queue}`,
          message: 'No worker takes its jobs.',
          advice: 'Start a worker for that queue.',
        })),
      ],
    };
  }

  #listFailedOrOverdueTasks(
    store: string,
    runs: LastRuns | undefined,
    now: Date,
  ): NonNullable<StoreEvidence['failedTasks']> {
    const { paused, pruneEvery } = this.boot.stores.config(store).maintenance;
    return STORE_TASKS.flatMap((task) => {
      const failure = runs?.failed[task]?.error;
      if (failure !== undefined) return [{ task, ...failure }];
      const finishedAt = runs?.[task]?.finishedAt;
      const limitMs = Math.max(MAINTENANCE_LATE_MS, task === 'prune' ? 2 * pruneEvery : 0);
      const isLate = !paused && finishedAt !== undefined && +now - Date.parse(finishedAt) > limitMs;
      return isLate ? [{ task, message: `It last succeeded at ${finishedAt}.` }] : [];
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

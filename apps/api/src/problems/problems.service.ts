import {
  type ClusterEvidence,
  type Evidence,
  listProblems,
  PROBLEM_CODES,
  type ProblemList,
} from '@etcd-kloset/health';
import { type RedisHandle, toJobFailure, toRedisError } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { repeatFailedBackup } from '../schedules/start-due-backups.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';
import { ClusterEvidenceService, STORE_TIMEOUT_MS } from './cluster-evidence.service.ts';
import { recordClusterFirstSeenTimes } from './cluster-records.ts';
import { InstallationEvidenceService } from './installation-evidence.service.ts';
import { computeOutageGraceMs, type RedisEvidence } from './notifier-election.ts';
import { DerivedEventsService } from '../events/derived-events.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { ProblemMonitor } from './problem-monitor.ts';

export interface Assessment {
  readonly problemList: ProblemList;
  readonly clusters: readonly ClusterEvidence[];
}

const SCANS_AT_ONCE = 8;
/** A job may always wait at least this long for a worker, because even a running worker needs a moment to notice a job. */
const MIN_WORKER_WAIT_MS = 5000;

/** Keeps the list of open problems, which every route, metric and notification of the API reads. */
@Injectable()
export class ProblemsService extends BackgroundService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(DerivedEventsService) private readonly derivedEvents!: DerivedEventsService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(ClusterEvidenceService) private readonly clusterEvidence!: ClusterEvidenceService;
  @Inject(InstallationEvidenceService) private readonly installationEvidence!: InstallationEvidenceService;

  /** What the last round found out about the stores and the services. */
  #lastInstallationEvidence: Omit<Evidence, 'clusters'> | undefined;
  #lastClusterEvidence: readonly ClusterEvidence[] = [];
  /** The stores whose clusters have been compared with the problems from before this process started. */
  readonly #searchedStores = new Set<string>();
  #storingFailures: Promise<void> | undefined;
  #wake: (() => void) | undefined;

  /** The open problems of some clusters, from their current evidence. Those of their stores and of the services are included. */
  async assessOpenProblems(clusters: readonly RegisteredCluster[], now = new Date()): Promise<Assessment> {
    const { stores, services: serviceEvidence } = this.#lastInstallationEvidence ?? {
      stores: this.boot.stores.names.map((name) => ({ name, undecided: PROBLEM_CODES })),
      services: { undecided: PROBLEM_CODES },
    };
    const redisError = await this.redisMonitor
      .runIfAvailable(() => Promise.resolve(serviceEvidence?.redisError))
      .catch(toJobFailure);
    const storeAndServiceEvidence = { stores, services: { ...serviceEvidence, redisError } };
    return this.#assessClusters(
      clusters,
      storeAndServiceEvidence,
      ProblemMonitor.getOrCreate(this.boot).state.current?.list,
      now,
    );
  }

  /** Starts the next round now, because a request has changed the evidence. */
  requestMonitorRound(): void {
    this.#wake?.();
  }

  protected start(): BackgroundTask[] {
    const monitorLoop = ProblemMonitor.getOrCreate(this.boot).startLoop({
      deriveProblemList: (redis, previous) => this.#probeAndAssessAllClusters(redis, previous),
      findStore: (cluster) => this.clusterAccess.listLastKnown().find(({ name }) => name === cluster)?.store,
      afterRound: async (list) => {
        await this.derivedEvents.emitAfterRound({
          list,
          clusters: this.#lastClusterEvidence,
          stores: this.#lastInstallationEvidence!.stores,
        });
        await this.#repeatBackupsLostToOutage(list);
        // The round does not wait, because a store that hangs must not delay the notifications.
        this.#storingFailures ??= this.clusterEvidence
          .storeBackupFailures(this.#lastClusterEvidence)
          .finally(() => (this.#storingFailures = undefined));
      },
    });
    this.#wake = () => monitorLoop.wake();
    // A request before the next round must not take a lost cluster's replica for its own store.
    this.inventory.onKnown = (store) =>
      this.inventory.rememberLostClusters(
        store,
        ProblemMonitor.getOrCreate(this.boot).state.current?.list?.problems ?? [],
      );
    return [monitorLoop];
  }

  async #probeAndAssessAllClusters(redisEvidence: RedisEvidence, previous: ProblemList | undefined) {
    const { config, stores } = this.boot;
    const storesAwaitingDefinitions = this.installationEvidence.listStoresAwaitingDefinitions();
    for (const store of stores.names.filter(
      (name) => this.inventory.isKnown(name) && !this.#searchedStores.has(name),
    )) {
      await this.inventory.rememberLostClusters(store, previous?.problems ?? []);
      this.#searchedStores.add(store);
    }
    const clusters = await this.clusterAccess.listAll().catch(ignoreRedisError);
    const registeredClusters = clusters ?? [];
    const mapClustersToStoresIfKnown = (store: string) =>
      storesAwaitingDefinitions.includes(store)
        ? undefined
        : clusters && new Map(clusters.map((each) => [each.name, each.store]));
    const maxWorkerWaitMs = Math.max(computeOutageGraceMs(config), MIN_WORKER_WAIT_MS);
    if (redisEvidence.redisError === undefined)
      await recordClusterFirstSeenTimes(this.redis, registeredClusters, new Date()).catch(ignoreRedisError);
    const [serviceEvidence, , ...gatheredStoreEvidence] = await Promise.all([
      this.installationEvidence.gatherServiceEvidence(maxWorkerWaitMs, new Date()),
      this.indexRefresh.readReportedChanges({}),
      ...stores.names.map((name) =>
        this.installationEvidence.gatherStoreEvidence(
          name,
          mapClustersToStoresIfKnown(name),
          maxWorkerWaitMs,
          new Date(),
        ),
      ),
    ]);
    const storeEvidence = gatheredStoreEvidence.map((store) => ({
      ...store,
      hasUnknownClusters: clusters === undefined || storesAwaitingDefinitions.includes(store.name),
    }));
    this.#lastInstallationEvidence = {
      stores: storeEvidence,
      services: { ...serviceEvidence, redisError: redisEvidence.redisError },
    };
    const storeAndServiceEvidence = {
      stores: storeEvidence,
      services: { ...serviceEvidence, ...redisEvidence },
    };
    let assessment = await this.#assessClusters(
      registeredClusters,
      storeAndServiceEvidence,
      previous,
      new Date(),
    );
    if (await this.#rescanForNewRpoProblems(assessment.problemList, previous, storeAndServiceEvidence))
      assessment = await this.#assessClusters(
        registeredClusters,
        storeAndServiceEvidence,
        previous,
        new Date(),
      );
    this.#lastClusterEvidence = assessment.clusters;
    return {
      problemList: assessment.problemList,
      labels: new Map(registeredClusters.map(({ name, labels }) => [name, labels])),
    };
  }

  async #assessClusters(
    registered: readonly RegisteredCluster[],
    storeAndServiceEvidence: Omit<Evidence, 'clusters'>,
    previous: ProblemList | undefined,
    now: Date,
  ): Promise<Assessment> {
    const evidencePerCluster = await this.clusterEvidence.read(registered, now);
    const outageGraceMs = computeOutageGraceMs(this.boot.config);
    return {
      clusters: evidencePerCluster,
      problemList: listProblems(
        { ...storeAndServiceEvidence, clusters: evidencePerCluster },
        { now, previous, settleMs: outageGraceMs },
      ),
    };
  }

  /**
   * Another program may have made a backup since the last scan, so a cluster is rescanned before a new RPO problem is
   * reported for it. @returns whether any cluster was rescanned
   */
  async #rescanForNewRpoProblems(
    { problems }: ProblemList,
    previous: ProblemList | undefined,
    { stores }: Pick<Evidence, 'stores'>,
  ): Promise<boolean> {
    const previousProblemKeys = new Set(previous?.problems.map(({ id, code }) => `${code} ${id}`));
    const availableStoreNames = new Set(
      stores.flatMap(({ name, error }) => (error === undefined ? name : [])),
    );
    const newRpoProblems = problems.filter(
      ({ id, code, store = '' }) =>
        id.startsWith('backup.rpo/') &&
        !previousProblemKeys.has(`${code} ${id}`) &&
        availableStoreNames.has(store),
    );
    const rescansPromise = mapConcurrently(newRpoProblems, SCANS_AT_ONCE, ({ store, clusters }) =>
      this.readings.update({ name: clusters[0]!, store: store! }),
    );
    await waitForAllWithTimeout([rescansPromise], STORE_TIMEOUT_MS);
    return newRpoProblems.length > 0;
  }

  /**
   * Repeats the backups that failed during an outage that has now ended. A backup waits only a limited time for its
   * store, so without this, a daily schedule would catch up only a day later.
   */
  async #repeatBackupsLostToOutage({ problems }: ProblemList): Promise<void> {
    const endTimeByProblemId = new Map(
      problems.flatMap(({ id, endedAt }) => (endedAt === undefined ? [] : [[id, endedAt] as const])),
    );
    for (const { code, causedBy: causingProblemId = '', clusters } of problems) {
      if (code !== 'backup.failed' || !endTimeByProblemId.has(causingProblemId)) continue;
      const cluster = this.clusterAccess.listLastKnown().find(({ name }) => name === clusters[0]);
      if (cluster?.schedule?.paused === false)
        await repeatFailedBackup(
          this.redis,
          this.queues,
          cluster,
          new Date(endTimeByProblemId.get(causingProblemId)!),
        );
    }
  }
}

function ignoreRedisError(error: unknown): undefined {
  if (toRedisError(error) === undefined) throw error;
  return undefined;
}

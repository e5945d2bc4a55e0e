import {
  type ClusterEvidence,
  type Evidence,
  isFailureOfEtcd,
  listProblems,
  PROBLEM_CODES,
  type ProblemList,
} from '@etcd-kloset/health';
import { type RedisHandle, toJobFailure, toRedisError } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster, type Rounds, startBackgroundLoop } from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';
import { ClusterEvidenceService, STORE_TIMEOUT_MS } from './cluster-evidence.service.ts';
import { recordClusterFirstSeenTimes } from './cluster-records.ts';
import { listClustersWithChangedProblems, ReadingChecks } from './confirm-changes.ts';
import { EtcdProbesService } from './etcd-probes.service.ts';
import { InstallationEvidenceService } from './installation-evidence.service.ts';
import { computeOutageGraceMs, type RedisEvidence } from '../notifier/notifier-election.ts';
import { DerivedEventsService } from '../events/derived-events.service.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';
import { CACHE_MS } from '../store-index/run-history.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { computeRoundIntervalMs, ProblemMonitor } from '../notifier/problem-monitor.ts';

export interface Assessment {
  readonly problemList: ProblemList;
  readonly clusters: readonly ClusterEvidence[];
}

/** A job may always wait at least this long for a worker, because even a running worker needs a moment to notice a job. */
const MIN_WORKER_WAIT_MS = 5000;

/** Keeps the list of open problems, which every route, metric and notification of the API reads. */
@Injectable()
export class ProblemsService extends BackgroundService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(DerivedEventsService) private readonly derivedEvents!: DerivedEventsService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(ClusterEvidenceService) private readonly clusterEvidence!: ClusterEvidenceService;
  @Inject(EtcdProbesService) private readonly etcdProbes!: EtcdProbesService;
  @Inject(InstallationEvidenceService) private readonly installationEvidence!: InstallationEvidenceService;

  /** What the last round found out about the stores and the services. */
  #lastInstallationEvidence: Omit<Evidence, 'clusters'> | undefined;
  #lastClusterEvidence: readonly ClusterEvidence[] = [];
  /** The stores whose clusters have been compared with the problems from before this process started. */
  readonly #searchedStores = new Set<string>();
  #readingChecks: ReadingChecks | undefined;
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
    const evidence = await this.clusterEvidence.read(clusters, now);
    const previous = ProblemMonitor.getOrCreate(this.boot).state.current?.list;
    const unreadNames = new Set(
      evidence.flatMap((each) =>
        each.backups === undefined && each.readError === undefined && isStoreAvailable(each, stores)
          ? each.name
          : [],
      ),
    );
    return this.#judge({ ...storeAndServiceEvidence, clusters: evidence }, previous, now, unreadNames);
  }

  /** Starts the next round now, because a request has changed the evidence. */
  requestMonitorRound(): void {
    this.#wake?.();
  }

  protected start(): BackgroundTask[] {
    // The rounds do not wait for these, because neither a large fleet nor a store that hangs may delay a notification.
    const followUps = [
      this.#startFollowUp('events of results', (signal) =>
        this.derivedEvents.emitResults(this.#lastClusterEvidence, signal),
      ),
      this.#startFollowUp('failed backups', () =>
        this.clusterEvidence.settleBackupFailures(this.#lastClusterEvidence),
      ),
    ];
    let wakeTimer: NodeJS.Timeout | undefined;
    // The delay lets failures share a round, and outlasts the cached results.
    const wakeSoon = (): void => {
      wakeTimer ??= setTimeout(() => {
        wakeTimer = undefined;
        this.#wake?.();
      }, CACHE_MS).unref();
    };
    const monitorLoop = ProblemMonitor.getOrCreate(this.boot).startLoop({
      deriveProblemList: (redis, previous) => this.#probeAndAssessAllClusters(redis, previous),
      standBy: (list) => this.#probeOwnAccess(list),
      findStore: this.clusterAccess.findOwnStore,
      afterRound: async (list) => {
        await this.derivedEvents.emitProblemChanges({
          list,
          clusters: this.#lastClusterEvidence,
          stores: this.#lastInstallationEvidence!.stores,
        });
        for (const followUp of followUps) followUp.wake();
        this.etcdProbes.startDueProbes(
          this.clusterAccess.listLastKnown(),
          { isReported: (name) => this.#hasFailedBackupForEtcd(name), onFinding: wakeSoon },
          this.boot.shutdownController.asked,
        );
      },
    });
    this.#wake = () => monitorLoop.wake();
    // A request before the next round must not take a lost cluster's replica for its own store.
    this.inventory.onKnown = (store) =>
      this.inventory.rememberLostClusters(
        store,
        ProblemMonitor.getOrCreate(this.boot).state.current?.list?.problems ?? [],
      );
    const stopListening = this.eventHub.listen(({ event }) => {
      if (event.type === 'backup.failed') wakeSoon();
    });
    return [stopListening, () => clearTimeout(wakeTimer), monitorLoop, ...followUps];
  }

  /** Starts a loop that works only when it is woken. */
  #startFollowUp(name: string, work: (signal: AbortSignal) => Promise<void>): Rounds {
    let isDue = false;
    const loop = startBackgroundLoop(
      { name, log: this.boot.log, everyMs: this.boot.config.api.storeScan },
      async (signal) => {
        if (!isDue) return;
        isDue = false;
        await unlessAborted(work(signal), signal);
      },
    );
    return {
      stop: () => loop.stop(),
      wake() {
        isDue = true;
        loop.wake();
      },
    };
  }

  async #probeAndAssessAllClusters(redisEvidence: RedisEvidence, previous: ProblemList | undefined) {
    const { config, stores } = this.boot;
    const checkedSinceMs = Date.now() - computeRoundIntervalMs(config);
    const [{ registered, installation }] = await Promise.all([
      this.#probeInstallation(redisEvidence, previous),
      waitForAllWithTimeout(
        stores.names.map((store) => this.readings.adoptSharedReadings(store)),
        STORE_TIMEOUT_MS,
      ),
      this.indexRefresh.readReportedChanges({}),
    ]);
    const now = new Date();
    const clusters = await this.clusterEvidence.read(registered, now);
    let assessment = this.#judge({ ...installation, clusters }, previous, now);
    const changedNames = listClustersWithChangedProblems(assessment.problemList, previous);
    const changed = registered.filter(
      (each) => changedNames.has(each.name) && isStoreAvailable(each, installation.stores),
    );
    this.#readingChecks ??= new ReadingChecks(this.readings);
    const uncheckedNames = await this.#readingChecks.check(changed, checkedSinceMs, STORE_TIMEOUT_MS);
    if (changed.length > 0) {
      const checked = new Map(
        (await this.clusterEvidence.read(changed, now)).map((each) => [each.name, each]),
      );
      const evidence = { ...installation, clusters: clusters.map((each) => checked.get(each.name) ?? each) };
      assessment = this.#judge(evidence, previous, new Date(), uncheckedNames);
    }
    this.#lastClusterEvidence = assessment.clusters;
    return {
      ...assessment,
      labels: new Map(registered.map(({ name, labels }) => [name, labels])),
    };
  }

  /** A standby replica takes the problems of the installation from the notifier, but may be the only one that cannot reach a store. */
  async #probeOwnAccess(list: ProblemList | undefined): Promise<void> {
    await this.#rememberLostClusters(list);
    // The gauges need the list, which the rounds of the stores update only once they have read all clusters.
    const isStarting = this.storeIndex
      .listStoreStates()
      .some(({ scannedAt, error }) => (scannedAt ?? error) === undefined);
    const maxAgeMs = isStarting ? 0 : 2 * this.boot.config.api.storeScan;
    await this.clusterAccess.refreshList(maxAgeMs).catch(ignoreRedisError);
    const storesAwaitingDefinitions = this.installationEvidence.listStoresAwaitingDefinitions();
    this.#lastInstallationEvidence = {
      stores: await Promise.all(
        this.boot.stores.names.map(async (name) => {
          const error = await this.installationEvidence.findStoreError(name);
          const earlier = this.#lastInstallationEvidence?.stores.find((each) => each.name === name);
          return {
            name,
            error,
            errorSince: error && (earlier?.errorSince ?? new Date().toISOString()),
            hasUnknownClusters: storesAwaitingDefinitions.includes(name),
            undecided: PROBLEM_CODES,
          };
        }),
      ),
      services: { configurationError: this.boot.live.rejection, undecided: PROBLEM_CODES },
    };
  }

  async #rememberLostClusters(list: ProblemList | undefined): Promise<void> {
    for (const store of this.boot.stores.names.filter(
      (name) => this.inventory.isKnown(name) && !this.#searchedStores.has(name),
    )) {
      await this.inventory.rememberLostClusters(store, list?.problems ?? []);
      this.#searchedStores.add(store);
    }
  }

  /** Lists the clusters, and gathers the evidence about the stores and the services. */
  async #probeInstallation(
    redisEvidence: RedisEvidence,
    previous: ProblemList | undefined,
  ): Promise<{ registered: readonly RegisteredCluster[]; installation: Omit<Evidence, 'clusters'> }> {
    const { config, stores } = this.boot;
    const storesAwaitingDefinitions = this.installationEvidence.listStoresAwaitingDefinitions();
    await this.#rememberLostClusters(previous);
    const clusters = await this.clusterAccess.listAll().catch(ignoreRedisError);
    const registeredClusters = clusters ?? [];
    const mapClustersToStoresIfKnown = (store: string) =>
      storesAwaitingDefinitions.includes(store)
        ? undefined
        : clusters && new Map(clusters.map((each) => [each.name, each.store]));
    const maxWorkerWaitMs = Math.max(computeOutageGraceMs(config), MIN_WORKER_WAIT_MS);
    if (redisEvidence.redisError === undefined)
      await recordClusterFirstSeenTimes(this.redis, registeredClusters, new Date()).catch(ignoreRedisError);
    const [serviceEvidence, ...gatheredStoreEvidence] = await Promise.all([
      this.installationEvidence.gatherServiceEvidence(maxWorkerWaitMs, new Date()),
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
    return {
      registered: registeredClusters,
      installation: { stores: storeEvidence, services: { ...serviceEvidence, ...redisEvidence } },
    };
  }

  /** @param unjudgedNames these clusters keep the problems that they have in the previous list */
  #judge(
    evidence: Evidence,
    previous: ProblemList | undefined,
    now: Date,
    unjudgedNames: ReadonlySet<string> = new Set(),
  ): Assessment {
    const clusters = evidence.clusters.map((each) =>
      unjudgedNames.has(each.name) ? toUnjudged(each) : each,
    );
    const settleMs = computeOutageGraceMs(this.boot.config);
    return {
      clusters: evidence.clusters,
      problemList: listProblems({ ...evidence, clusters }, { now, previous, settleMs }),
    };
  }

  /** Whether a backup that has failed because of etcd is an incident of its own. */
  #hasFailedBackupForEtcd(name: string): boolean {
    const isIncident = ProblemMonitor.getOrCreate(this.boot).state.current?.list?.problems.some(
      ({ code, clusters, causedBy }) =>
        code === 'backup.failed' && clusters[0] === name && causedBy === undefined,
    );
    if (isIncident !== true) return false;
    const failure = this.#lastClusterEvidence.find((each) => each.name === name)?.lastFailure;
    return failure !== undefined && isFailureOfEtcd(failure);
  }
}

/** Evidence that neither opens nor closes a problem of the cluster. */
function toUnjudged({
  name,
  store,
  backsItselfUp,
  isRetired,
}: Pick<ClusterEvidence, 'name' | 'store' | 'backsItselfUp' | 'isRetired'>): ClusterEvidence {
  return { name, store, backsItselfUp, isRetired, policy: {}, backups: undefined };
}

function isStoreAvailable({ store }: { readonly store: string }, stores: Evidence['stores']): boolean {
  return stores.find(({ name }) => name === store)?.error === undefined;
}

function ignoreRedisError(error: unknown): undefined {
  if (toRedisError(error) === undefined) throw error;
  return undefined;
}

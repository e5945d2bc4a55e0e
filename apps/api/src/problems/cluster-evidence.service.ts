import {
  type ClusterEvidence,
  buildStoppedFollowerAckToken,
  type MaintenanceEvidence,
  isAcknowledged,
  listUnloggedDeletions,
  buildMassDeletionAckToken,
  type ProblemCode,
  type ProblemList,
  findDataLossBySnapshotId,
  searchSnapshotsForHostFiles,
} from '@etcd-kloset/health';
import { type LastRuns, type RedisHandle, toRedisError } from '@etcd-kloset/jobs/internal';
import {
  storeAcknowledgements,
  type Cluster,
  clusterByName,
  readAcknowledgements,
} from '@etcd-kloset/kloset';
import {
  BOOT,
  type Boot,
  getEffectiveRpoSeconds,
  findScheduleMissesRpoWarning,
  haveDifferentBackupTargets,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { listStoresExpectingDrills } from '../maintenance/drilled-stores.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { computeLagThresholdSeconds, computeRpoDeadlines } from '../schedules/rpo.ts';
import { waitForAllWithTimeout } from '../store-index/index-refresh.service.ts';
import { findIndexedKeyLosses } from '../store-index/indexed-key-losses.ts';
import { getSnapshotEvidence } from '../store-index/read-snapshot-list-entry.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster, findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { type ClusterRecord, readClusterRecord, recordRegistration } from './cluster-records.ts';
import { SnapshotSearches } from './snapshot-searches.ts';

/** The timeout for store operations, so that a store that hangs does not block a request or a round of the problem monitor. */
export const STORE_TIMEOUT_MS = 5000;
/** The grace period before a drill is overdue, because the drill worker tests only one cluster of a store at a time. */
const DRILL_DELAY_MS = 6 * 3_600_000;
/** How soon an acknowledgement from another replica or from the command line takes effect. */
const ACKNOWLEDGEMENTS_MS = 5000;
/** The problems that only a measurement of the store finds. */
const MEASUREMENT_PROBLEM_CODES: readonly ProblemCode[] = [
  'backup.incomplete',
  'change-log.unusable',
  'change-log.mismatch',
];

/**
 * Gathers the evidence about one cluster from the store index and from Redis. It only collects facts, and does not
 * judge whether they are problems.
 */
@Injectable()
export class ClusterEvidenceService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;

  /** The last records that were read, for the time when Redis is unavailable. */
  readonly #lastKnownRegistrations = new LRUCache<string, ClusterRecord>({ max: 10_000 });
  readonly #ackTokensByCluster = new LRUCache<string, { tokens: readonly string[]; readAt: number }>({
    max: 10_000,
  });
  /** Schedule warnings are cached, because finding the longest interval of a schedule is slow (several milliseconds). */
  readonly #scheduleWarnings = new LRUCache<string, { warning: string | undefined }>({ max: 10_000 });
  readonly #hostFilesSearches = new SnapshotSearches(searchSnapshotsForHostFiles);
  readonly #dataLossSearches = new SnapshotSearches(findDataLossBySnapshotId);

  async read(
    cluster: RegisteredCluster,
    previous: ProblemList | undefined,
    now: Date,
  ): Promise<ClusterEvidence> {
    const { name, store, followSeconds } = cluster;
    const [lastRuns, registrationRecord] = await Promise.all([
      this.runHistory.readCached(store),
      this.#readRegistrationRecord(name, now),
    ]);
    const storeState = this.storeIndex.get(store);
    const {
      newest: newestSnapshot,
      restorable,
      snapshots: snapshotCount,
      incomplete = [],
      revoked: revokedKeySnapshotIds = [],
      findings: measurementFindings,
      silentFollower,
    } = findNewestClusterSnapshots(storeState, name);
    const indexedCluster = storeState && findIndexedCluster(storeState.clustersByFolder, name);
    const rpoSeconds = getEffectiveRpoSeconds(cluster);
    const backupFailure = lastRuns?.failedBackups.get(name);
    const maintenanceEvidence = toMaintenanceEvidence(lastRuns, name);
    const { drill } = maintenanceEvidence;
    const lastMassDeletion = lastRuns?.massDeletions.get(name);
    const loggedDeletions =
      lastMassDeletion === undefined ? [] : [...(lastMassDeletion.earlier ?? []), lastMassDeletion];
    const keyLosses = findIndexedKeyLosses(
      [...(indexedCluster?.newest.values() ?? [])],
      this.boot.config.stores[store]?.massDeletion,
    );
    // Without Redis, it is unknown whether the follower has already reported a loss.
    const massDeletions = [
      ...loggedDeletions,
      ...(lastRuns ? listUnloggedDeletions(keyLosses, loggedDeletions) : []),
    ];
    const acknowledgeableTokens = [
      ...massDeletions.map(buildMassDeletionAckToken),
      ...(silentFollower ? [buildStoppedFollowerAckToken(silentFollower)] : []),
    ];
    const acknowledgedTokens = await this.#readAcknowledgedTokens(cluster, acknowledgeableTokens, previous);
    const newestSnapshotEvidence = newestSnapshot && getSnapshotEvidence(newestSnapshot);
    const [searchCacheKey, openCluster] = [`${store} ${name}`, () => this.#openClusterInStore(cluster)];
    const [hostFilesResult, dataLossResult] = await Promise.all([
      newestSnapshotEvidence?.needsHostFiles === true
        ? this.#hostFilesSearches.getCachedOrSearch(searchCacheKey, newestSnapshotEvidence.id, openCluster)
        : { problem: undefined },
      newestSnapshotEvidence?.lastUnambiguousId === undefined
        ? { dataLoss: undefined }
        : this.#dataLossSearches.getCachedOrSearch(searchCacheKey, newestSnapshotEvidence.id, openCluster),
    ]);
    const isFollowerUnknown =
      lastRuns === undefined ||
      (followSeconds === undefined &&
        (storeState?.measures === undefined || acknowledgedTokens === undefined) &&
        previous?.problems.some(
          ({ acknowledgement, code, clusters }) =>
            acknowledgement !== undefined && code === 'change-log.lagging' && clusters[0] === name,
        ) === true);
    // Also recognize a previous BackupTarget's snapshot by its labels. `inheritedSnapshot` can miss it: the backup can
    // finish after the new target was registered, and Redis can lose the record.
    const previousBackupTargetSnapshot = [newestSnapshot, restorable].find(
      (view) => view && haveDifferentBackupTargets(view.labels, cluster.labels),
    );
    const restorableSnapshotTimeMs = restorable && Date.parse(restorable.time);
    return {
      name,
      store,
      policy: {
        rpoMs: rpoSeconds && rpoSeconds * 1000,
        warnAgeMs:
          rpoSeconds &&
          restorableSnapshotTimeMs &&
          computeRpoDeadlines(cluster, rpoSeconds, restorableSnapshotTimeMs, indexedCluster).atRiskFrom -
            restorableSnapshotTimeMs,
        warnDrillAgeMs:
          newestSnapshot &&
          this.#findDrillAgeLimit(store, lastRuns, drill === undefined ? registrationRecord : undefined, now),
        registeredAt: registrationRecord?.registeredAt ?? now.toISOString(),
        inheritedSnapshot: [registrationRecord?.inheritedSnapshot, previousBackupTargetSnapshot?.id]
          .filter((id) => id !== undefined)
          .sort()
          .at(-1),
        isPaused: cluster.schedule?.paused,
        scheduleWarning: this.#findScheduleWarning(cluster),
      },
      backups:
        snapshotCount === undefined || dataLossResult === undefined
          ? undefined
          : {
              latest: newestSnapshotEvidence,
              restorable: restorable && getSnapshotEvidence(restorable),
              incomplete,
              revoked: revokedKeySnapshotIds,
              dataLoss: dataLossResult.dataLoss,
            },
      lastFailure:
        backupFailure !== undefined && backupFailure.at >= (newestSnapshot?.time ?? '')
          ? { ...backupFailure.error, at: backupFailure.at }
          : undefined,
      changeLog: measurementFindings?.changeLog,
      follower:
        followSeconds === undefined
          ? acknowledgedTokens && silentFollower
          : lastRuns && {
              storedUntil: lastRuns.followed.get(name)?.until,
              maxLagMs: computeLagThresholdSeconds(followSeconds) * 1000,
              enabledAt: registrationRecord?.continuousSince,
            },
      massDeletions: acknowledgedTokens && massDeletions,
      acknowledged: acknowledgedTokens,
      ...maintenanceEvidence,
      certificateExpiresAt: cluster.storedSecrets?.credentials?.certificateExpiresAt,
      hostFilesProblem: hostFilesResult?.problem,
      undecided: [
        ...(hostFilesResult === undefined ? (['host-files.missing'] as const) : []),
        // Redis keeps only the most recent mass deletions, so the absence of one does not resolve its problem.
        'etcd.mass-deletion',
        ...(storeState?.measures === undefined ? MEASUREMENT_PROBLEM_CODES : []),
        ...(lastRuns === undefined ? (['drill.overdue'] as const) : []),
        ...(isFollowerUnknown ? (['change-log.lagging'] as const) : []),
        ...(drill === undefined ? (['drill.failed'] as const) : []),
        ...(lastRuns?.check === undefined ? (['store.damaged'] as const) : []),
        ...(lastRuns?.prune === undefined ? (['retention.stopped'] as const) : []),
      ],
    };
  }

  /** Records which snapshot a name already has when a cluster is registered under it. That snapshot does not make the new cluster healthy. */
  async recordRegistration({ name, store }: Pick<RegisteredCluster, 'name' | 'store'>): Promise<void> {
    await waitForAllWithTimeout([this.storeIndex.scanCluster(store, name)], STORE_TIMEOUT_MS);
    const { newest: newestSnapshot } = findNewestClusterSnapshots(this.storeIndex.get(store), name);
    // A snapshot that is dated in the future is not recorded, because it would sort after all of the new cluster's snapshots.
    const hasNonFutureSnapshot =
      newestSnapshot !== undefined && Date.parse(newestSnapshot.time) <= Date.now();
    await recordRegistration(this.redis, name, hasNonFutureSnapshot ? newestSnapshot.id : undefined);
  }

  /** Stores acknowledgements in the cluster's store. @throws StorageError */
  async acknowledge(cluster: RegisteredCluster, added: readonly string[]): Promise<void> {
    const allAcknowledgedTokens = await storeAcknowledgements(await this.#openClusterInStore(cluster), added);
    this.#ackTokensByCluster.set(cluster.name, { tokens: allAcknowledgedTokens, readAt: performance.now() });
  }

  /**
   * Returns the tokens of the acknowledged problems. It reads the store only while a problem is still unacknowledged.
   * @returns undefined if the store has never answered
   */
  async #readAcknowledgedTokens(
    cluster: RegisteredCluster,
    newTokens: readonly string[],
    previous: ProblemList | undefined,
  ): Promise<readonly string[] | undefined> {
    const { name, store } = cluster;
    const cachedAcknowledgements = this.#ackTokensByCluster.get(name);
    const acknowledgeableProblems = previous?.problems.filter(
      ({ acknowledgement, clusters }) => acknowledgement && clusters[0] === name,
    );
    const openProblemAckTokens = [
      ...newTokens,
      ...(acknowledgeableProblems?.map(({ acknowledgement }) => acknowledgement) ?? []),
    ];
    const hasUnacknowledgedProblem = openProblemAckTokens.some(
      (token) => token !== undefined && !isAcknowledged(token, cachedAcknowledgements?.tokens),
    );
    const isCacheFresh =
      cachedAcknowledgements !== undefined &&
      performance.now() - cachedAcknowledgements.readAt < ACKNOWLEDGEMENTS_MS;
    if (!hasUnacknowledgedProblem || isCacheFresh || this.storeIndex.get(store)?.error !== undefined)
      return cachedAcknowledgements?.tokens;
    const pendingRead = this.#openClusterInStore(cluster)
      .then(readAcknowledgements)
      .catch(() => undefined);
    const storedTokens = await withTimeoutOr(pendingRead, STORE_TIMEOUT_MS, () => undefined);
    if (storedTokens === undefined) return cachedAcknowledgements?.tokens;
    // A request may have added a token in the meantime.
    const allTokens = [...new Set([...storedTokens, ...(this.#ackTokensByCluster.get(name)?.tokens ?? [])])];
    this.#ackTokensByCluster.set(name, { tokens: allTokens, readAt: performance.now() });
    return allTokens;
  }

  async #openClusterInStore({ name, store }: RegisteredCluster): Promise<Cluster> {
    const openedStore = await this.boot.stores.open(store, 'read');
    return clusterByName(openedStore.store, openedStore.ring, name);
  }

  async #readRegistrationRecord(name: string, now: Date): Promise<ClusterRecord | undefined> {
    try {
      this.#lastKnownRegistrations.set(
        name,
        await this.redisMonitor.runIfAvailable(() => readClusterRecord(this.redis, name, now)),
      );
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
    }
    return this.#lastKnownRegistrations.get(name);
  }

  /** Drills are optional, so they are expected only in a store that has had one. @param undrilled the record of a cluster without a drill */
  #findDrillAgeLimit(
    store: string,
    lastRuns: LastRuns | undefined,
    undrilled: ClusterRecord | undefined,
    now: Date,
  ): number | undefined {
    const config = listStoresExpectingDrills(this.boot.config).find(({ name }) => name === store);
    if (config === undefined || lastRuns === undefined || lastRuns.drills.size === 0) return undefined;
    const limitMs = config.maintenance.drillEvery + DRILL_DELAY_MS;
    return undrilled !== undefined && +now - Date.parse(undrilled.registeredAt) < limitMs
      ? undefined
      : limitMs;
  }

  #findScheduleWarning({ schedule, objectiveSeconds }: RegisteredCluster): string | undefined {
    if (schedule === undefined || schedule.paused) return undefined;
    const scheduleCacheKey = `${objectiveSeconds ?? ''} ${schedule.timeZone} ${schedule.cron}`;
    const cachedWarning = this.#scheduleWarnings.get(scheduleCacheKey) ?? {
      warning: findScheduleMissesRpoWarning({ schedule, objectiveSeconds }),
    };
    this.#scheduleWarnings.set(scheduleCacheKey, cachedWarning);
    return cachedWarning.warning;
  }
}

export function toMaintenanceEvidence(lastRuns: LastRuns | undefined, name: string): MaintenanceEvidence {
  const isOfCluster = ({ cluster }: { readonly cluster: string }): boolean => cluster === name;
  const drill = [...(lastRuns?.drills.values() ?? [])].find(isOfCluster);
  const lastCheckResult = lastRuns?.check?.clusters.find(isOfCluster);
  return {
    drill: drill && { time: drill.at, passed: drill.passed, message: drill.error?.message },
    damageFoundAt:
      lastCheckResult !== undefined && lastCheckResult.problems > 0 ? lastCheckResult.at : undefined,
    retentionStop: lastRuns?.prune?.stopped.find(isOfCluster)?.error,
  };
}

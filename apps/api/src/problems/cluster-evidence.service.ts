import {
  type ClusterEvidence,
  buildStoppedFollowerAckToken,
  type MaintenanceEvidence,
  isAcknowledged,
  buildMassDeletionAckToken,
  type ProblemCode,
  type ProblemList,
  findDataLossBySnapshotId,
  searchSnapshotsForHostFiles,
} from '@etcd-kloset/catalog';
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
  readonly #records = new LRUCache<string, ClusterRecord>({ max: 10_000 });
  readonly #acknowledged = new LRUCache<string, { tokens: readonly string[]; readAt: number }>({
    max: 10_000,
  });
  /** Schedule warnings are cached, because finding the longest interval of a schedule is slow (several milliseconds). */
  readonly #scheduleWarnings = new LRUCache<string, { warning: string | undefined }>({ max: 10_000 });
  readonly #hostFiles = new SnapshotSearches(searchSnapshotsForHostFiles);
  readonly #dataLosses = new SnapshotSearches(findDataLossBySnapshotId);

  async read(
    cluster: RegisteredCluster,
    previous: ProblemList | undefined,
    now: Date,
  ): Promise<ClusterEvidence> {
    const { name, store, followSeconds } = cluster;
    const [runs, registrationRecord] = await Promise.all([
      this.runHistory.readCached(store),
      this.#readRegistrationRecord(name, now),
    ]);
    const storeState = this.storeIndex.get(store);
    const {
      newest: newestSnapshot,
      restorable: restorableSnapshot,
      snapshots,
      incomplete: incompleteSnapshotIds = [],
      revoked: revokedKeySnapshotIds = [],
      findings,
      silentFollower,
    } = findNewestClusterSnapshots(storeState, name);
    const indexedCluster = storeState && findIndexedCluster(storeState.contents, name);
    const rpoSeconds = getEffectiveRpoSeconds(cluster);
    const backupFailure = runs?.failedBackups.get(name);
    const maintenance = toMaintenanceEvidence(runs, name);
    const { drill } = maintenance;
    const lastMassDeletion = runs?.massDeletions.get(name);
    const massDeletions =
      lastMassDeletion === undefined ? [] : [...(lastMassDeletion.earlier ?? []), lastMassDeletion];
    const acknowledgementTokens = [
      ...massDeletions.map(buildMassDeletionAckToken),
      ...(silentFollower ? [buildStoppedFollowerAckToken(silentFollower)] : []),
    ];
    const acknowledgements = await this.#readAcknowledgedTokens(cluster, acknowledgementTokens, previous);
    const latestEvidence = newestSnapshot && getSnapshotEvidence(newestSnapshot);
    const [key, openCluster] = [`${store} ${name}`, () => this.#openClusterInStore(cluster)];
    const [hostFilesResult, dataLossResult] = await Promise.all([
      latestEvidence?.needsHostFiles === true
        ? this.#hostFiles.getCachedOrSearch(key, latestEvidence.id, openCluster)
        : { problem: undefined },
      latestEvidence?.insteadOf === undefined
        ? { dataLoss: undefined }
        : this.#dataLosses.getCachedOrSearch(key, latestEvidence.id, openCluster),
    ]);
    const isFollowerUnknown =
      runs === undefined ||
      (followSeconds === undefined &&
        (storeState?.measures === undefined || acknowledgements === undefined) &&
        previous?.problems.some(
          ({ acknowledgement, code, clusters }) =>
            acknowledgement !== undefined && code === 'change-log.lagging' && clusters[0] === name,
        ) === true);
    // Also recognize a previous BackupTarget's snapshot by its labels. `inheritedSnapshot` can miss it: the backup can
    // finish after the new target was registered, and Redis can lose the record.
    const otherTargetSnapshot = [newestSnapshot, restorableSnapshot].find(
      (view) => view && haveDifferentBackupTargets(view.labels, cluster.labels),
    );
    const takenAt = restorableSnapshot && Date.parse(restorableSnapshot.time);
    return {
      name,
      store,
      policy: {
        rpoMs: rpoSeconds && rpoSeconds * 1000,
        warnAgeMs:
          rpoSeconds &&
          takenAt &&
          computeRpoDeadlines(cluster, rpoSeconds, takenAt, indexedCluster).atRiskFrom - takenAt,
        warnDrillAgeMs:
          newestSnapshot &&
          this.#findDrillAgeLimit(store, runs, drill === undefined ? registrationRecord : undefined, now),
        registeredAt: registrationRecord?.registeredAt ?? now.toISOString(),
        inheritedSnapshot: [registrationRecord?.inheritedSnapshot, otherTargetSnapshot?.id]
          .filter((id) => id !== undefined)
          .sort()
          .at(-1),
        isPaused: cluster.schedule?.paused,
        scheduleWarning: this.#findScheduleWarning(cluster),
      },
      backups:
        snapshots === undefined || dataLossResult === undefined
          ? undefined
          : {
              latest: latestEvidence,
              restorable: restorableSnapshot && getSnapshotEvidence(restorableSnapshot),
              incomplete: incompleteSnapshotIds,
              revoked: revokedKeySnapshotIds,
              dataLoss: dataLossResult.dataLoss,
            },
      lastFailure:
        backupFailure !== undefined && backupFailure.at >= (newestSnapshot?.time ?? '')
          ? { ...backupFailure.error, at: backupFailure.at }
          : undefined,
      changeLog: findings?.changeLog,
      follower:
        followSeconds === undefined
          ? acknowledgements && silentFollower
          : runs && {
              storedUntil: runs.followed.get(name)?.until,
              maxLagMs: computeLagThresholdSeconds(followSeconds) * 1000,
              enabledAt: registrationRecord?.continuousSince,
            },
      massDeletions: acknowledgements && massDeletions,
      acknowledged: acknowledgements,
      ...maintenance,
      certificateExpiresAt: cluster.storedSecrets?.credentials?.certificateExpiresAt,
      hostFilesProblem: hostFilesResult?.problem,
      undecided: [
        ...(hostFilesResult === undefined ? (['host-files.missing'] as const) : []),
        // Redis keeps only the most recent mass deletions, so the absence of one does not resolve its problem.
        'etcd.mass-deletion',
        ...(storeState?.measures === undefined ? MEASUREMENT_PROBLEM_CODES : []),
        ...(runs === undefined ? (['drill.overdue'] as const) : []),
        ...(isFollowerUnknown ? (['change-log.lagging'] as const) : []),
        ...(drill === undefined ? (['drill.failed'] as const) : []),
        ...(runs?.check === undefined ? (['store.damaged'] as const) : []),
        ...(runs?.prune === undefined ? (['retention.stopped'] as const) : []),
      ],
    };
  }

  /** Records which snapshot a name already has when a cluster is registered under it. That snapshot does not make the new cluster healthy. */
  async recordRegistration({ name, store }: Pick<RegisteredCluster, 'name' | 'store'>): Promise<void> {
    await waitForAllWithTimeout([this.storeIndex.scanCluster(store, name)], STORE_TIMEOUT_MS);
    const { newest: newestSnapshot } = findNewestClusterSnapshots(this.storeIndex.get(store), name);
    // A snapshot that is dated in the future is not recorded, because it would sort after all of the new cluster's snapshots.
    const isUsable = newestSnapshot !== undefined && Date.parse(newestSnapshot.time) <= Date.now();
    await recordRegistration(this.redis, name, isUsable ? newestSnapshot.id : undefined);
  }

  /** Stores acknowledgements in the cluster's store. @throws StorageError */
  async acknowledge(cluster: RegisteredCluster, added: readonly string[]): Promise<void> {
    const tokens = await storeAcknowledgements(await this.#openClusterInStore(cluster), added);
    this.#acknowledged.set(cluster.name, { tokens, readAt: performance.now() });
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
    const cachedAcknowledgements = this.#acknowledged.get(name);
    const acknowledgeableProblems = previous?.problems.filter(
      ({ acknowledgement, clusters }) => acknowledgement && clusters[0] === name,
    );
    const tokens = [
      ...newTokens,
      ...(acknowledgeableProblems?.map(({ acknowledgement }) => acknowledgement) ?? []),
    ];
    const hasUnacknowledgedProblem = tokens.some(
      (token) => token !== undefined && !isAcknowledged(token, cachedAcknowledgements?.tokens),
    );
    const isFresh =
      cachedAcknowledgements !== undefined &&
      performance.now() - cachedAcknowledgements.readAt < ACKNOWLEDGEMENTS_MS;
    if (!hasUnacknowledgedProblem || isFresh || this.storeIndex.get(store)?.error !== undefined)
      return cachedAcknowledgements?.tokens;
    const pendingRead = this.#openClusterInStore(cluster)
      .then(readAcknowledgements)
      .catch(() => undefined);
    const storedTokens = await withTimeoutOr(pendingRead, STORE_TIMEOUT_MS, () => undefined);
    if (storedTokens === undefined) return cachedAcknowledgements?.tokens;
    // A request may have added a token in the meantime.
    const allTokens = [...new Set([...storedTokens, ...(this.#acknowledged.get(name)?.tokens ?? [])])];
    this.#acknowledged.set(name, { tokens: allTokens, readAt: performance.now() });
    return allTokens;
  }

  async #openClusterInStore({ name, store }: RegisteredCluster): Promise<Cluster> {
    const openedStore = await this.boot.stores.open(store, 'read');
    return clusterByName(openedStore.store, openedStore.ring, name);
  }

  async #readRegistrationRecord(name: string, now: Date): Promise<ClusterRecord | undefined> {
    try {
      this.#records.set(
        name,
        await this.redisMonitor.runIfAvailable(() => readClusterRecord(this.redis, name, now)),
      );
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
    }
    return this.#records.get(name);
  }

  /** Drills are optional, so they are expected only in a store that has had one. @param undrilled the record of a cluster without a drill */
  #findDrillAgeLimit(
    store: string,
    runs: LastRuns | undefined,
    undrilled: ClusterRecord | undefined,
    now: Date,
  ): number | undefined {
    const config = listStoresExpectingDrills(this.boot.config).find(({ name }) => name === store);
    if (config === undefined || runs === undefined || runs.drills.size === 0) return undefined;
    const limitMs = config.maintenance.drillEvery + DRILL_DELAY_MS;
    return undrilled !== undefined && +now - Date.parse(undrilled.registeredAt) < limitMs
      ? undefined
      : limitMs;
  }

  #findScheduleWarning({ schedule, objectiveSeconds }: RegisteredCluster): string | undefined {
    if (schedule === undefined || schedule.paused) return undefined;
    const key = `${objectiveSeconds ?? ''} ${schedule.timeZone} ${schedule.cron}`;
    const cachedWarning = this.#scheduleWarnings.get(key) ?? {
      warning: findScheduleMissesRpoWarning({ schedule, objectiveSeconds }),
    };
    this.#scheduleWarnings.set(key, cachedWarning);
    return cachedWarning.warning;
  }
}

export function toMaintenanceEvidence(runs: LastRuns | undefined, name: string): MaintenanceEvidence {
  const isOfCluster = ({ cluster }: { readonly cluster: string }): boolean => cluster === name;
  const drill = [...(runs?.drills.values() ?? [])].find(isOfCluster);
  const check = runs?.check?.clusters.find(isOfCluster);
  return {
    drill: drill && { time: drill.at, passed: drill.passed, message: drill.error?.message },
    damageFoundAt: check !== undefined && check.problems > 0 ? check.at : undefined,
    retentionStop: runs?.prune?.stopped.find(isOfCluster)?.error,
  };
}

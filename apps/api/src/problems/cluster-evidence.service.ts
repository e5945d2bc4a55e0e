import {
  type ClusterEvidence,
  FAILURE_CONFIRMATION_MS,
  NOTHING_STORED,
  recordBackupFailure,
  toClusterEvidence,
} from '@etcd-kloset/health';
import {
  deleteFailedBackup,
  type FailedBackup,
  type LastRuns,
  type RedisHandle,
  toRedisError,
} from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterByName, type PolicyOverrides } from '@etcd-kloset/kloset';
import {
  backsItselfUp,
  BOOT,
  type Boot,
  getEffectiveRpoSeconds,
  findScheduleMissesRpoWarning,
  haveDifferentBackupTargets,
  needsNewJoinManifest,
  type RegisteredCluster,
  getActiveFollowSeconds,
  getActiveSchedule,
  resolveTargetPolicy,
  TARGET_UID,
} from '@etcd-kloset/platform';
import { mapWithYields, MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { InventoryService } from '../inventory/inventory.service.ts';
import { type ClusterPlace, ReadingsService } from '../store-index/readings.service.ts';
import { listStoresExpectingDrills } from '../maintenance/drilled-stores.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { computeLagThresholdSeconds, computeRpoDeadlines } from '../schedules/rpo.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster, findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { type ClusterRecord, readClusterRecords, recordRegistration } from './cluster-records.ts';
import { EtcdProbesService } from './etcd-probes.service.ts';
import { findExpiryTime } from '@etcd-kloset/retention';

/** The timeout for store operations, so that a store that hangs does not block a request or a round of the problem monitor. */
export const STORE_TIMEOUT_MS = 5000;
/** How long a list of clusters waits for outdated readings. */
const LIST_TIMEOUT_MS = 1000;
/** If a reading is this much older than planned, the health of its cluster is unknown. */
const STALE_MS = 15 * 60_000;
/** The grace period before a drill is overdue, because the drill worker tests only one cluster of a store at a time. */
const DRILL_DELAY_MS = 6 * 3_600_000;
/** The hosts of a new cluster have this long to join, so that the services reach a majority of its members. */
const JOIN_MS = 10 * MINUTE_MS;
const FINDINGS_OF_PROBES = [
  'etcd.unavailable',
  'etcd.member-down',
  'backup.blocked',
  'join.stopped',
] as const;

/** Adds a cluster's definition and the live facts in Redis to its stored state. It does not judge whether they are problems. */
@Injectable()
export class ClusterEvidenceService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(EtcdProbesService) private readonly etcdProbes!: EtcdProbesService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;

  /** The last records that were read, for the time when Redis is unavailable. */
  readonly #lastKnownRegistrations = new LRUCache<string, ClusterRecord>({ max: 100_000 });
  /** Schedule warnings are cached, because finding the longest interval of a schedule is slow (several milliseconds). */
  readonly #scheduleWarnings = new LRUCache<string, { warning: string | undefined }>({ max: 10_000 });

  /** Returns the evidence of each cluster, in the same order. */
  async read(clusters: readonly RegisteredCluster[], now: Date): Promise<ClusterEvidence[]> {
    await this.readings.catchUp(clusters, clusters.length === 1 ? STORE_TIMEOUT_MS : LIST_TIMEOUT_MS);
    await this.#readRegistrationRecords(
      clusters.flatMap((each) => (backsItselfUp(each) ? [] : each.name)),
      now,
    );
    const stores = new Set(clusters.flatMap((each) => (backsItselfUp(each) ? [] : each.store)));
    const lastRunsByStore = new Map(
      await Promise.all(
        Array.from(stores, async (store) => [store, await this.runHistory.readCached(store)] as const),
      ),
    );
    return mapWithYields(clusters, (cluster) => {
      const evidence = this.#readStored(cluster, now);
      return backsItselfUp(cluster)
        ? evidence
        : this.#addLiveFacts(cluster, evidence, lastRunsByStore.get(cluster.store), now);
    });
  }

  #readStored(cluster: RegisteredCluster, now: Date): ClusterEvidence {
    const { name, store } = cluster;
    const { reading, error, refusedObject } = this.readings.get(cluster);
    const { stored = NOTHING_STORED, checkedAt = now } = reading ?? {};
    const evidence = toClusterEvidence(name, store, stored, {
      now: checkedAt,
      overrides: this.#toRpoOverride(cluster),
      isSuspended: backsItselfUp(cluster) ? undefined : cluster.suspended === true,
      registeredAt: this.#hasLostBackups(cluster, now)
        ? undefined
        : (stored.firstBackupAt ?? now.toISOString()),
    });
    const isEmpty = findNewestClusterSnapshots(this.storeIndex.get(store), name).snapshots === 0;
    const isStale =
      backsItselfUp(cluster) && +now - +checkedAt > STALE_MS + 3 * this.boot.config.api.storeScan;
    return {
      ...evidence,
      // The API's findings expire in the store while no replica tests etcd, which does not end their problems.
      ...(!backsItselfUp(cluster) &&
        !this.etcdProbes.wasRecentlyTested(name) && {
          undecided: [...(evidence.undecided ?? []), ...FINDINGS_OF_PROBES],
        }),
      ...(reading === undefined && (!isEmpty || refusedObject !== undefined) && { backups: undefined }),
      refusedObject,
      // The comparison of the stores reports the failed copies of this installation.
      ...(this.boot.stores.config(store).replicateTo.length > 0 && {
        failedTasks: evidence.failedTasks?.filter(({ task }) => task !== 'copies'),
      }),
      ...(!backsItselfUp(cluster) &&
        this.boot.stores.config(store).maintenance.paused && { failedTasks: [] }),
      backsItselfUp: backsItselfUp(cluster),
      isRetired: this.inventory.isRetired(cluster),
      // The configuration applies before the maintenance worker has recorded it.
      backupsExpireAt:
        stored.expiryStartsAt &&
        findExpiryTime(stored, resolveTargetPolicy(this.boot.config, store, cluster, stored))?.toISOString(),
      droppedAt: this.inventory.findDropTime(cluster),
      // One problem of the services reports their old key for all clusters.
      needsNewerKey: false,
      readError:
        error ??
        evidence.readError ??
        (isStale ? `The cluster's backups were last read at ${checkedAt.toISOString()}.` : undefined),
    };
  }

  /** A cluster is not new if its snapshots were deleted, or its folder. It is discovered by that, and a policy has objects there too. */
  #hasLostBackups(cluster: RegisteredCluster, now: Date): boolean {
    const stored = this.readings.get(cluster).reading?.stored;
    if (stored?.orphanedSince !== undefined) return +now - Date.parse(stored.orphanedSince) > MINUTE_MS;
    return stored?.bytes === 0 && (cluster.origin === 'discovered' || stored.policy !== undefined);
  }

  /** The services derive their stored policy from the definition, so a changed or removed RPO applies before it is recorded. */
  #toRpoOverride(cluster: RegisteredCluster): PolicyOverrides | undefined {
    const seconds = getEffectiveRpoSeconds(cluster);
    const { policy, ownerPolicy } = this.readings.get(cluster).reading?.stored ?? {};
    const isRemovable =
      !backsItselfUp(cluster) && policy?.managedBy === 'services' && ownerPolicy?.rpoMs === undefined;
    return seconds !== undefined || isRemovable
      ? { configuration: { rpoMs: seconds && seconds * 1000 } }
      : undefined;
  }

  #addLiveFacts(
    cluster: RegisteredCluster,
    evidence: ClusterEvidence,
    lastRuns: LastRuns | undefined,
    now: Date,
  ): ClusterEvidence {
    const { name, store } = cluster;
    const followSeconds = getActiveFollowSeconds(cluster);
    const { newest, restorable, policy, ownerPolicy } = this.readings.get(cluster).reading?.stored ?? {};
    const record = this.#lastKnownRegistrations.get(name);
    // The definition has ended continuous backup, even if the stored policy does not say so yet.
    const isFollowerDismissed =
      policy?.managedBy === 'services' &&
      (policy.followIntervalMs !== undefined || evidence.follower?.expectedBy !== 'change-log');
    const rpoSeconds = evidence.policy.rpoMs && evidence.policy.rpoMs / 1000;
    const takenAtMs = restorable && Date.parse(restorable.time);
    const indexedCluster = findIndexedCluster(this.storeIndex.get(store)!.clustersByFolder, name);
    // Also recognize a previous BackupTarget's snapshot by its labels. `inheritedSnapshot` can miss it: the backup can
    // finish after the new target was registered, and Redis can lose the record.
    const foreignSnapshot = [newest, restorable].find(
      (each) => each && haveDifferentBackupTargets(each.labels, cluster.labels),
    );
    // Drills are optional, so they are expected only in a store in which a drill worker has run one.
    const drilledStore = listStoresExpectingDrills(this.boot.config).find((each) => each.name === store);
    const drillLimitMs =
      drilledStore && lastRuns?.drills.size
        ? drilledStore.maintenance.drillEvery + DRILL_DELAY_MS
        : undefined;
    const failure = lastRuns?.failedBackups.get(name);
    const interruption = lastRuns?.followerErrors?.get(name);
    return {
      ...evidence,
      // Behind different tunnels or names, equal endpoints such as 127.0.0.1 lead to different clusters.
      etcdAddress: [cluster.join?.id, cluster.tls?.serverName, ...cluster.endpoints.toSorted()].join(' '),
      policy: {
        ...evidence.policy,
        ...(this.#toRpoOverride(cluster) !== undefined && {
          warnAgeMs:
            rpoSeconds &&
            takenAtMs &&
            computeRpoDeadlines(cluster, rpoSeconds, takenAtMs, indexedCluster).atRiskFrom - takenAtMs,
        }),
        warnDrillAgeMs: newest && (evidence.policy.warnDrillAgeMs ?? drillLimitMs),
        registeredAt: this.#hasLostBackups(cluster, now)
          ? undefined
          : (record?.registeredAt ?? now.toISOString()),
        inheritedSnapshot: [record?.inheritedSnapshot, foreignSnapshot?.id]
          .filter((id) => id !== undefined)
          .sort()
          .at(-1),
        isPaused: cluster.schedule?.paused,
        // The stored policy misses a suspension that ends before the maintenance worker has recorded it.
        resumedAt: [
          evidence.policy.resumedAt,
          ownerPolicy?.rpoMs === undefined ? record?.suspendedUntil : undefined,
        ]
          .filter((time) => time !== undefined)
          .sort()
          .at(-1),
        scheduleWarning: this.#findScheduleWarning(cluster),
      },
      ...(failure !== undefined &&
        failure.at >= (newest?.time ?? '') &&
        (evidence.lastFailure !== undefined || !awaitsRepetition(failure, cluster, newest?.time)) && {
          lastFailure: { ...failure.error, at: failure.at },
        }),
      ...((evidence.policy.isSuspended === true || isFollowerDismissed) && {
        follower: undefined,
      }),
      ...(followSeconds !== undefined && {
        follower: lastRuns && {
          storedUntil: lastRuns.followed.get(name)?.until,
          maxLagMs: Math.max(
            computeLagThresholdSeconds(followSeconds) * 1000,
            getJoinGraceMs(interruption?.error),
          ),
          enabledAt: record?.continuousSince,
          expectedBy: 'definition',
          lastError: interruption && { ...interruption.error, at: interruption.at },
        },
      }),
      ...(lastRuns === undefined && {
        undecided: [
          ...(evidence.undecided ?? []),
          'drill.overdue',
          ...(followSeconds === undefined ? [] : (['change-log.lagging'] as const)),
        ],
      }),
      joinConfirmedAt: cluster.join?.member === undefined ? undefined : record?.joinConfirmedAt,
      outdatedJoin: this.#findOutdatedJoin(cluster),
      recoveredAt: this.readings
        .get(cluster)
        .reading?.results.findLast(
          (each) =>
            each.type === 'restore' && each.detail.startsWith('recover:') && +each.time <= +now + MINUTE_MS,
        )
        ?.time.toISOString(),
      certificateExpiresAt: cluster.storedSecrets?.credentials?.certificateExpiresAt,
      certificateSource: findCertificateSource(cluster),
    };
  }

  /**
   * Deletes the failed backups from Redis that a snapshot has followed, and stores the others if their cause is new. A
   * store that rejects one is tried again in the next round.
   */
  async settleBackupFailures(clusters: readonly ClusterEvidence[]): Promise<void> {
    for (const cluster of clusters) {
      const { lastFailure } = cluster;
      const { reading, error } = this.readings.get(cluster);
      const recorded = (await this.runHistory.readCached(cluster.store))?.failedBackups.get(cluster.name);
      if (recorded !== undefined && recorded.at < (reading?.stored.newest?.time ?? ''))
        await deleteFailedBackup(this.redis, cluster.store, recorded);
      if (lastFailure === undefined || reading === undefined || error !== undefined) continue;
      if (
        reading.stored.lastFailure?.code === lastFailure.code ||
        lastFailure.at < (reading.stored.newest?.time ?? '')
      )
        continue;
      try {
        await recordBackupFailure(await this.#openClusterInStore(cluster), lastFailure);
        await this.readings.update(cluster);
      } catch (error) {
        this.boot.log.debug('A failed backup could not be recorded in the store.', {
          cluster: cluster.name,
          error,
        });
      }
    }
  }

  /** Records which snapshot a name already has when a cluster is registered under it. That snapshot does not make the new cluster healthy. */
  async recordRegistration({ name, store }: Pick<RegisteredCluster, 'name' | 'store'>): Promise<void> {
    await waitForAllWithTimeout([this.storeIndex.updateCluster(store, name)], STORE_TIMEOUT_MS);
    const { newest: newestSnapshot } = findNewestClusterSnapshots(this.storeIndex.get(store), name);
    // A snapshot that is dated in the future is not recorded, because it would sort after all of the new cluster's snapshots.
    const hasNonFutureSnapshot =
      newestSnapshot !== undefined && Date.parse(newestSnapshot.time) <= Date.now();
    await recordRegistration(this.redis, name, hasNonFutureSnapshot ? newestSnapshot.id : undefined);
  }

  async #openClusterInStore({ name, store }: ClusterPlace): Promise<Cluster> {
    const openedStore = await this.boot.stores.open(store, 'read');
    return clusterByName(openedStore.store, openedStore.ring, name);
  }

  async #readRegistrationRecords(names: readonly string[], now: Date): Promise<void> {
    try {
      const records = await this.redisMonitor.runIfAvailable(() =>
        readClusterRecords(this.redis, names, now),
      );
      for (const [index, record] of records.entries())
        this.#lastKnownRegistrations.set(names[index]!, record);
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
    }
  }

  #findOutdatedJoin(cluster: RegisteredCluster): ClusterEvidence['outdatedJoin'] {
    const { join, portForward } = cluster;
    const remedy = { apiUrl: this.boot.config.api.publicUrl, needsHandover: join === undefined };
    if (needsNewJoinManifest(cluster))
      return { ...remedy, cause: portForward === undefined ? 'credentials' : 'port-forward' };
    const storeEpoch = this.readings.get(cluster).reading?.epoch ?? 0;
    return (join?.keyEpoch ?? Infinity) < storeEpoch ? { ...remedy, cause: 'key' } : undefined;
  }

  #findScheduleWarning(cluster: RegisteredCluster): string | undefined {
    const { objectiveSeconds } = cluster;
    const schedule = getActiveSchedule(cluster);
    if (schedule === undefined) return undefined;
    const scheduleCacheKey = `${objectiveSeconds ?? ''} ${schedule.timeZone} ${schedule.cron}`;
    const cachedWarning = this.#scheduleWarnings.get(scheduleCacheKey) ?? {
      warning: findScheduleMissesRpoWarning({ schedule, objectiveSeconds }),
    };
    this.#scheduleWarnings.set(scheduleCacheKey, cachedWarning);
    return cachedWarning.warning;
  }
}

function findCertificateSource({
  labels,
  storedSecrets,
  join,
}: RegisteredCluster): ClusterEvidence['certificateSource'] {
  if (join?.member !== undefined) return 'join-job';
  if (storedSecrets?.credentials?.certificateExpiresAt === undefined) return 'file';
  return labels[TARGET_UID] === undefined ? 'stored-copy' : 'secret';
}

/** The failure of a scheduled backup is no problem until a repetition has failed too, so that a restart of etcd is silent. */
function awaitsRepetition(
  { at, failingSince, error }: FailedBackup,
  cluster: RegisteredCluster,
  snapshotTime = '',
): boolean {
  if (failingSince === undefined || getActiveSchedule(cluster) === undefined) return false;
  const since = failingSince > snapshotTime ? failingSince : snapshotTime;
  return Date.parse(at) - Date.parse(since) < Math.max(FAILURE_CONFIRMATION_MS, getJoinGraceMs(error));
}

function getJoinGraceMs(error: Pick<FailedBackup['error'], 'code'> | undefined): number {
  return error?.code === 'join.waiting' ? JOIN_MS : 0;
}

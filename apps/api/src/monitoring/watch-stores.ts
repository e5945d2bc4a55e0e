import {
  backupResultSchema,
  emitEvent,
  emitOnce,
  isUnfinished,
  keys,
  recordDailySizes,
  orRedisError,
  recentArrivals,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { parseIdTime } from '@etcd-kloset/kloset';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { findCurrentBackup } from '../backups/job-view.ts';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { type IndexRefreshService, waitForAllWithTimeout } from '../store-index/index-refresh.service.ts';
import { type ScanCoordinator } from '../store-index/scan-coordinator.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import {
  type ClusterSnapshots,
  countSnapshots,
  listOlderIds,
  sumMeasuredStoreSizes,
  type StoreState,
} from '../store-index/store-state.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const RELEASE_MS = 1000;
/**
 * Stores up to this size are measured hourly. Larger ones are measured proportionally less often, but at
 * least daily.
 */
const HOURLY_OBJECTS = 100_000;
/**
 * A store with up to this many objects is measured after every new snapshot, because listing it takes at most ten requests.
 */
const CHEAP_OBJECTS = 10_000;

interface StoreWatch extends FoundSnapshotsContext {
  readonly storeIndex: StoreIndexService;
  readonly indexRefresh: IndexRefreshService;
  readonly coordinator: ScanCoordinator;
  /** Called when the cluster definitions in a store have changed. */
  readonly onDefinitionsChanged: () => void;
  readonly onScanned?: (store: string) => void;
}

type WatchBoot = Pick<Boot, 'log' | 'config' | 'stores'>;

/**
 * Scans each store periodically and independently. It emits events for snapshots that other programs wrote
 * and for unavailable stores. One replica scans on behalf of all.
 */
export function watchStores(boot: WatchBoot, context: StoreWatch): Background {
  const { log, config, stores } = boot;
  const { redis, storeIndex, coordinator } = context;
  const backgroundLoops = stores.names.flatMap((name) => {
    let measurementFailedAt = -Infinity;
    const measurementLoop = startBackgroundLoop(
      { name: `sizes of store ${name}`, log, everyMs: DAY_MS },
      async (signal) => {
        // The scan task below wakes this task.
        if (!isMeasurementDue(storeIndex.get(name)!)) return;
        try {
          await storeIndex.measureAndCheckStore(name, signal);
          const { asOf, ...sizes } = sumMeasuredStoreSizes(storeIndex.get(name)!)!;
          await recordDailySizes(redis, name, { day: asOf.slice(0, 10), ...sizes });
          await emitLifecycleRuleWarning(context.redis, storeIndex.get(name)!);
        } catch (error) {
          measurementFailedAt = performance.now();
          throw error;
        }
      },
    );
    let previousDefinitionsDigest: string | undefined;
    const scanLoop = startBackgroundLoop(
      { name: `store ${name}`, log, everyMs: config.api.storeScan },
      async (signal) => {
        const holdsLease = await runScanRound(boot, context, name, signal);
        context.onScanned?.(name);
        const storeState = storeIndex.get(name)!;
        const measurementFailedRecently = performance.now() - measurementFailedAt < HOUR_MS;
        if (holdsLease && !measurementFailedRecently && isMeasurementDue(storeState)) measurementLoop.wake();
        const definitionsDigest = storeState.measures?.configurations;
        if (previousDefinitionsDigest !== undefined && previousDefinitionsDigest !== definitionsDigest)
          context.onDefinitionsChanged();
        previousDefinitionsDigest = definitionsDigest;
      },
    );
    return [scanLoop, measurementLoop];
  });
  return {
    async stop() {
      await Promise.all(backgroundLoops.map((round) => round.stop()));
      // If Redis is unavailable, the leases expire by themselves.
      await waitForAllWithTimeout(
        stores.names.map((name) => coordinator.releaseLease(name)),
        RELEASE_MS,
      );
    },
  };
}

/**
 * One scan round: lists the clusters that are due, or adopts the results of the replica that holds the lease.
 *
 * @returns whether this replica holds the lease
 */
export async function runScanRound(
  { config }: Pick<WatchBoot, 'config'>,
  context: StoreWatch,
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { redis, storeIndex, indexRefresh, coordinator } = context;
  const { storeScan: scanIntervalMs, storeListings: maxListingsPerMinute } = config.api;
  // Every replica needs one full scan of its own.
  const stateAfterInitialScan =
    storeIndex.get(name)!.scannedAt === undefined ? await storeIndex.scan(name, signal) : undefined;
  await indexRefresh.indexReportedSnapshots({ store: name });
  // The lease lasts a round and a half, so that another replica takes over in the second round.
  const leaseMs = Math.ceil(scanIntervalMs * 1.5) + MINUTE_MS;
  if (!(await coordinator.acquireOrRenewLease(name, leaseMs))) {
    const leaseHolderScanReport = await coordinator.readReport(name);
    if (leaseHolderScanReport !== undefined)
      await storeIndex.adoptReplicaScan(name, leaseHolderScanReport, signal);
    return false;
  }
  const maxClustersPerRound = Math.ceil(maxListingsPerMinute * Math.max(1, scanIntervalMs / MINUTE_MS));
  // After an outage any cluster may have new snapshots, so everything is scanned.
  const wasUnavailable = storeIndex.get(name)!.error !== undefined;
  const storeState =
    stateAfterInitialScan ??
    (await (wasUnavailable
      ? storeIndex.scan(name, signal)
      : storeIndex.scanDueClusters(name, maxClustersPerRound, signal)));
  await coordinator.publishReport(storeState, leaseMs);
  // Release the lease after an error, because another replica may be able to reach the store.
  if (storeState.error !== undefined) await coordinator.releaseLease(name);
  await emitReachabilityOnChange(redis, storeState);
  await detectAndEmitExternalSnapshots(context, storeState);
  return true;
}

/** True if the last measurement is old, or if the snapshots changed and the store is small. */
function isMeasurementDue({ measures, clustersByFolder, error, scannedAt }: StoreState): boolean {
  if (error !== undefined || scannedAt === undefined) return false;
  if (measures === undefined) return true;
  const objectCount = [...measures.folders.values()].reduce((sum, folder) => sum + folder.objects, 0);
  const measurementIntervalMs = Math.min(DAY_MS, HOUR_MS * Math.max(1, objectCount / HOURLY_OBJECTS));
  if (Date.now() - measures.at.getTime() > measurementIntervalMs) return true;
  return (
    objectCount <= CHEAP_OBJECTS && countSnapshots(measures.contents) !== countSnapshots(clustersByFolder)
  );
}

interface FoundSnapshotsContext {
  readonly redis: RedisHandle;
  readonly queues: Queues;
  /** Whether the snapshot was replicated from another store. */
  readonly isReplicatedSnapshot: (store: string, folder: string, snapshot: string) => Promise<boolean>;
}

/**
 * The longest delay with which a snapshot can appear in a store. A snapshot is dated by its start, so a slow one can
 * appear after newer ones. The delay is under a day, because stores reject records that are later than that.
 */
const LATE_MS = 24 * 60 * 60_000;

/**
 * Emits `snapshot.found` for snapshots that other programs wrote, such as a CronJob that runs the CLI. Redis
 * remembers the last day's ids of each cluster. The very first scan only records them.
 */
export async function detectAndEmitExternalSnapshots(
  { redis, queues, isReplicatedSnapshot }: FoundSnapshotsContext,
  storeState: StoreState,
): Promise<void> {
  const backupQueue = queues.backups.get(storeState.name);
  if (backupQueue === undefined || storeState.error !== undefined) return;
  const seenIdsKey = keys.schedule(redis.prefix, `found/${storeState.name}`);
  // A Map, because a cluster may be named `constructor`.
  const seenIdsByCluster = new Map(Object.entries(await orRedisError(redis.client.hgetall(seenIdsKey))));
  const isFirstScan = !seenIdsByCluster.has(FIRST_SCAN);
  for (const [folder, indexedCluster] of storeState.clustersByFolder) {
    const { cluster } = indexedCluster;
    const newSnapshots = findNewSnapshots(
      [...indexedCluster.newest.values()],
      seenIdsByCluster.get(cluster)?.split(' ') ?? [],
    );
    if (newSnapshots.length === 0) continue;
    // Skip a cluster that has an unfinished backup job, because the new snapshot may belong to that job.
    if (
      !isFirstScan &&
      (await isUnfinished(await findCurrentBackup(redis, backupQueue, storeState.name, cluster)))
    )
      continue;
    if (!isFirstScan) {
      const isReplicatedFlags = await Promise.all(
        newSnapshots.map(({ id }) => isReplicatedSnapshot(storeState.name, folder, id)),
      );
      await emitFoundUnlessFromWorker(
        redis,
        backupQueue,
        storeState.name,
        newSnapshots.filter((_, at) => !isReplicatedFlags[at]),
      );
    }
    await orRedisError(
      redis.client.hset(seenIdsKey, cluster, listCutoffAndRecentIds(indexedCluster).join(' ')),
    );
  }
  if (isFirstScan) await orRedisError(redis.client.hset(seenIdsKey, FIRST_SCAN, new Date().toISOString()));
}

/** This hash field cannot collide with a cluster, because cluster names are never empty. */
const FIRST_SCAN = '';

/** The snapshots that were not seen before, oldest first. @param knownIds the result of {@link listCutoffAndRecentIds} */
function findNewSnapshots(snapshots: readonly SnapshotView[], knownIds: readonly string[]): SnapshotView[] {
  const [cutoffId = ''] = knownIds;
  const seenIds = new Set(knownIds);
  return snapshots
    .filter(({ id }) => id > cutoffId && !seenIds.has(id))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Returns a cutoff (24 hours before the newest snapshot, formatted like an id), followed by the snapshot ids after it.
 * If that period has more snapshots than the index holds, the list starts at the oldest indexed one.
 */
function listCutoffAndRecentIds(indexedCluster: ClusterSnapshots): string[] {
  const ids = [...indexedCluster.newest.keys()];
  const cutoffTime = new Date(parseIdTime(ids.at(-1)!).getTime() - LATE_MS);
  const cutoffId = cutoffTime.toISOString().toLowerCase().replaceAll(/[-:.]/g, '');
  const effectiveCutoffId =
    listOlderIds(indexedCluster).length > 0 && ids[0]! > cutoffId ? ids[0]! : cutoffId;
  return [effectiveCutoffId, ...ids.filter((id) => id > effectiveCutoffId)];
}

async function emitFoundUnlessFromWorker(
  redis: RedisHandle,
  queue: BackupsQueue,
  store: string,
  newSnapshots: readonly SnapshotView[],
): Promise<void> {
  if (newSnapshots.length === 0) return;
  const workerSnapshotIds = await listWorkerSnapshotIdsSince(
    redis,
    store,
    queue,
    Date.parse(newSnapshots[0]!.time),
  );
  for (const { id, cluster, proof, time, endedKeys, insteadOf } of newSnapshots) {
    const eventData = {
      cluster,
      store,
      snapshot: id,
      proof,
      time,
      ...(endedKeys && { endedKeys }),
      ...(insteadOf !== undefined && { afterDataLoss: true as const }),
    };
    if (!workerSnapshotIds.has(id)) await emitOnce(redis, 'snapshot.found', eventData);
  }
}

/**
 * Snapshots that our workers committed since the given time, including those whose job has not finished yet.
 */
async function listWorkerSnapshotIdsSince(
  redis: RedisHandle,
  store: string,
  queue: BackupsQueue,
  since: number,
): Promise<Set<string>> {
  const recentlyReportedSnapshots = await recentArrivals(redis, store);
  // Allow for clock skew between workers.
  const completedJobIds = await orRedisError(
    redis.client.zrangebyscore(queue.toKey('completed'), since - 10 * 60_000, '+inf'),
  );
  const jobs = await Promise.all(completedJobIds.map((id) => queue.getJob(id)));
  const committedSnapshotIds = jobs.flatMap((job) => {
    const result = backupResultSchema.safeParse(job?.returnvalue);
    return result.success ? [result.data.snapshot] : [];
  });
  return new Set([...recentlyReportedSnapshots.map(({ snapshot }) => snapshot), ...committedSnapshotIds]);
}

/**
 * Emits `store.endangered` when the bucket has lifecycle rules that would destroy the store, once per set of
 * rules.
 */
export async function emitLifecycleRuleWarning(
  redis: RedisHandle,
  { name, endangeredBy: rules }: Pick<StoreState, 'name' | 'endangeredBy'>,
): Promise<void> {
  if (rules === undefined) return;
  const { client, prefix } = redis;
  const currentRuleMessages = rules.map(({ message }) => message).join('\n');
  const previousRuleMessages = await orRedisError(
    client.set(keys.schedule(prefix, `rules/${name}`), currentRuleMessages, 'GET'),
  );
  if (rules.length === 0 || previousRuleMessages === currentRuleMessages) return;
  await emitEvent(redis, 'store.endangered', {
    store: name,
    rules: rules.map(({ rule, does: ruleAction, afterDays, message }) => ({
      rule,
      does: ruleAction,
      afterDays,
      message,
    })),
  });
}

/** Emits `store.unreachable` or `store.reachable` when the state changes, once across all replicas. */
async function emitReachabilityOnChange(redis: RedisHandle, { name, error }: StoreState): Promise<void> {
  const { client, prefix } = redis;
  const currentState = error === undefined ? 'reachable' : 'unreachable';
  const reachabilityRedisKey = keys.schedule(prefix, `store/${name}`);
  const previousState = await orRedisError(client.set(reachabilityRedisKey, currentState, 'GET'));
  if (previousState === currentState || (previousState === null && error === undefined)) return;
  if (error === undefined) await emitEvent(redis, 'store.reachable', { store: name });
  else await emitEvent(redis, 'store.unreachable', { store: name, error });
}

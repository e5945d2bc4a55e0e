import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  followCluster,
  type ChangeLogGap,
  type StoredUntil,
  type SharedMemoryBudget,
} from '@etcd-kloset/change-log';
import {
  emitOnce,
  isJobsError,
  markFollowerRequest,
  recordFollowerError,
  recordFollowerPosition,
  reportChangedCluster,
  requestBackup,
  toJobFailure,
  waitForStoredSnapshot,
} from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  EXTRA_BASE_LABELS,
  readSummary,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  type Background,
  type Boot,
  resolveConnection,
  startBackgroundLoop,
  PlatformError,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { type createLimiter, unlessAborted } from '@etcd-kloset/timing';
import { createSegmentReplicator } from './replicate-segments.ts';
import { createDeletionWatch } from './deletion-watch.ts';

type Limiter = ReturnType<typeof createLimiter>;

/** The limits that all clusters of this process share. */
export interface SharedLimits {
  readonly memoryBudget: SharedMemoryBudget;
  readonly backupLimiter: Limiter;
  readonly extraBaseLimiter: Limiter;
  /** One limiter per store, so that an unresponsive store does not block the others. */
  readonly resumeLimiters: Readonly<Record<string, Limiter>>;
}

/** The pause before a failed continuous backup restarts. */
const PAUSE_MS = 15_000;
/** The pause after a failed base backup, which has already used up its own retries. */
const BACKUP_PAUSE_MS = 10 * 60_000;
const REDIS_PAUSE_MS = 5_000;

/**
 * Runs a cluster's continuous backup and restarts it after errors. Stopping it first stores the buffered
 * changes.
 */
export function startContinuousBackup(
  boot: Boot,
  cluster: RegisteredCluster,
  {
    memoryBudget,
    backupLimiter,
    extraBaseLimiter: extraBaseSnapshotLimiter,
    resumeLimiters: resumeLookupLimiterByStore,
  }: SharedLimits,
): Background {
  const { config, fastRedis: failFastRedis, log, metrics, redis, registry, stores } = boot;
  const { name, store } = cluster;
  const logFields = { cluster: name, store };

  const withClusterInStore = async <T>(work: (storedCluster: Cluster) => Promise<T>): Promise<T> => {
    const openedStore = await stores.openForCluster(store, 'backup', { name });
    return work(clusterByName(openedStore.store, openedStore.ring, name));
  };

  const loadEtcdConnectionSettings = async () => {
    // Read the definition from the store, because a tampered Redis cache could redirect the password.
    const definition = await registry.getFromStore(name);
    if (definition?.store !== store)
      throw new PlatformError('cluster.unknown', `There is no cluster ${JSON.stringify(name)} any more.`);
    return resolveConnection(definition, config.secrets.folder, {
      credentials: (await registry.readSecrets(definition)).credentials,
      redis: failFastRedis,
      onWarning: (sentence) => log.warn(sentence, logFields),
    });
  };

  let lastGapEmitPromise: Promise<unknown> = Promise.resolve();
  const reportGap = ({ after: revisionBeforeGap, reason }: ChangeLogGap): void => {
    log.warn('The change log has a gap.', {
      ...logFields,
      after: revisionBeforeGap,
      reason,
    });
    metrics.changeLogGaps.add(1, logFields);
    // Emitting the event waits for as long as Redis is unavailable.
    lastGapEmitPromise = emitOnce(redis, 'cluster.gap', { ...logFields, after: revisionBeforeGap, reason });
    lastGapEmitPromise.catch(() => undefined);
  };

  const recordStoredPositionInRedis = ({ time, revision }: StoredUntil): void => {
    // A failure to record the position is harmless, because the next position is recorded soon.
    recordFollowerPosition(failFastRedis, store, {
      cluster: name,
      revision,
      until: time.toISOString(),
    }).catch(() => undefined);
  };

  /** The API quotes the error if continuous backup falls behind. */
  const recordErrorInRedis = (error: unknown): void => {
    const interruption = { cluster: name, at: new Date().toISOString(), error: toJobFailure(error) };
    recordFollowerError(failFastRedis, store, interruption).catch(() => undefined);
  };

  let lastBaseSnapshotFailure: { readonly at: number; readonly error: unknown } | undefined;
  const takeBaseSnapshot = async (revision: number, signal: AbortSignal): Promise<SnapshotSummary> => {
    signal.throwIfAborted();
    if (lastBaseSnapshotFailure !== undefined && Date.now() - lastBaseSnapshotFailure.at < BACKUP_PAUSE_MS)
      throw lastBaseSnapshotFailure.error;
    lastBaseSnapshotFailure = undefined;
    try {
      // Emit the gap first, because it can no longer be detected once the backup exists.
      await unlessAborted(lastGapEmitPromise, signal);
      const summary = await requestBackupAndWait(boot, name, withClusterInStore, signal);
      // Check the snapshot's revision, because the request may have joined a backup that had already read the cluster.
      return summary.revision >= revision
        ? summary
        : await requestBackupAndWait(boot, name, withClusterInStore, signal);
    } catch (error) {
      if (!signal.aborted) lastBaseSnapshotFailure = { at: Date.now(), error };
      throw error;
    }
  };

  const replicateSegment = createSegmentReplicator(boot, cluster);
  const mayBeMassDeletion = createDeletionWatch(() => stores.config(store).massDeletion);

  return startBackgroundLoop({ name: `follow ${name}`, log, everyMs: PAUSE_MS }, (signal) =>
    followCluster({
      connection: loadEtcdConnectionSettings,
      withStoredCluster: withClusterInStore,
      memoryBudget,
      signal,
      takeFullSnapshot: (revision) => backupLimiter(() => takeBaseSnapshot(revision, signal)),
      extraBases: {
        takeSnapshot: (stopSignal) =>
          requestBackupAndWait(boot, name, withClusterInStore, stopSignal, EXTRA_BASE_LABELS),
        limitConcurrency: extraBaseSnapshotLimiter,
      },
      everyMs: cluster.followSeconds! * 1000,
      limitConcurrency: resumeLookupLimiterByStore[store],
      note: (sentence) => log.debug(sentence, logFields),
      warn: (sentence) => log.warn(sentence, logFields),
      onGap: reportGap,
      onRetry: recordErrorInRedis,
      onStored: recordStoredPositionInRedis,
      onPut: (storedCluster, id, activity) => {
        replicateSegment(storedCluster, id);
        if (mayBeMassDeletion(activity)) reportChangedCluster(redis, store, name).catch(() => undefined);
      },
    }).catch((error: unknown) => {
      if (!signal.aborted) recordErrorInRedis(error);
      throw error;
    }),
  );
}

/** Requests a backup and waits for its result, through any Redis outage. */
async function requestBackupAndWait(
  { redis }: Pick<Boot, 'redis'>,
  cluster: string,
  withClusterInStore: <T>(work: (storedCluster: Cluster) => Promise<T>) => Promise<T>,
  signal: AbortSignal,
  labels?: Readonly<Record<string, string>>,
): Promise<SnapshotSummary> {
  // Retries reuse the request id, so that they yield one backup.
  const requestId = randomUUID();
  for (;;) {
    try {
      await markFollowerRequest(redis, requestId);
      await requestBackup(redis, { cluster, request: requestId, labels, requestedBy: 'follower' });
      break;
    } catch (error) {
      if (!isJobsError(error) || !error.retryable) throw error;
      await sleep(REDIS_PAUSE_MS, undefined, { signal });
    }
  }
  // The change log continues from a doubtful snapshot too, because another one would have the same data.
  const snapshot = await waitForStoredSnapshot(redis, requestId, { signal });
  return withClusterInStore((storedCluster) => readSummary(storedCluster, snapshot));
}

import {
  addChild,
  assertNotCancelled,
  attemptsWithin,
  backupsQueue,
  isJobsError,
  type PutsQueue,
  qualifiedQueue,
  QUEUE_POLICIES,
  type RedisHandle,
  type SealJob,
  type Staging,
  type StoredChunk,
} from '@etcd-kloset/jobs/internal';
import { type KeyRing, releaseBuffer } from '@etcd-kloset/kloset';
import { computeChunkMac, buildEncryptionTarget } from '@etcd-kloset/backup';
import { WorkerThreads, buildStagingAad, deriveStagingKey } from '@etcd-kloset/snapshot-io';
import {
  type Metrics,
  makeOutageRetryableUntil,
  type StorePool,
  type StoreQueues,
  runWithCancellationCheck,
} from '@etcd-kloset/platform';
import { type Job } from 'bullmq';

/** The threads that all jobs of this process share. */
export interface SharedThreads {
  /** Returns the thread pool, and replaces it first if one of its threads has died. */
  getOrRecreatePool(): WorkerThreads;
  close(): Promise<void>;
}

export interface EncryptionContext {
  readonly metrics: Metrics;
  readonly queues: StoreQueues<PutsQueue>;
  readonly redis: RedisHandle;
  readonly staging: Staging;
  readonly stores: StorePool;
  readonly storeOutageMs: number;
  readonly threads: SharedThreads;
}

/**
 * `sealed`: queued for the storage writer. `stored`: already in the store. `superseded` and `lost`: the backup attempt
 * that staged the chunk has ended.
 */
export interface EncryptionResult {
  readonly outcome: 'sealed' | 'stored' | 'superseded' | 'lost';
}

/**
 * Encrypts a staged chunk, replaces it in the staging area, and adds the put job as a further child of its
 * backup. It is idempotent: an encrypted chunk is not encrypted again.
 */
export async function encryptChunkAndQueuePut(
  context: EncryptionContext,
  job: Pick<Job<SealJob>, 'data'>,
  signal: AbortSignal,
): Promise<EncryptionResult> {
  const { redis, staging } = context;
  const { chunk: stagedChunkRef } = job.data;
  const requireNotCancelled = (): Promise<void> => assertNotCancelled(redis, stagedChunkRef.backup);
  return await runWithCancellationCheck(requireNotCancelled, signal, async () => {
    const stagedChunkState = await staging.stateOf(stagedChunkRef);
    switch (stagedChunkState.form) {
      case 'stored':
      case 'superseded':
        return { outcome: stagedChunkState.form };
      case 'sealed':
        await queuePutJob(context, job.data, stagedChunkState);
        return { outcome: 'sealed' };
      case 'plain': {
        const encryptionOutcome = await encryptStagedChunk(context, job);
        if (encryptionOutcome === 'superseded') return { outcome: encryptionOutcome };
        if (encryptionOutcome === 'lost') return await abandonAttempt(context, job.data);
        await queuePutJob(context, job.data, encryptionOutcome);
        return { outcome: 'sealed' };
      }
      case 'lost':
        return await abandonAttempt(context, job.data);
    }
  });
}

async function encryptStagedChunk(
  context: EncryptionContext,
  job: Pick<Job<SealJob>, 'data'>,
): Promise<StoredChunk | 'lost' | 'superseded'> {
  const { metrics, staging, threads } = context;
  const { chunk: stagedChunkRef, cluster, epoch, level: compressionLevel } = job.data;
  const startedAt = performance.now();
  const ring = await openKeyRing(context, job.data);
  const packedChunk = await staging.getPlain(stagedChunkRef);
  if (packedChunk === undefined) return 'lost';
  const { digest, bytes: encryptedBytes } = await threads.getOrRecreatePool().encryptPackedChunk({
    bytes: packedChunk,
    key: deriveStagingKey(ring, cluster, epoch),
    aad: buildStagingAad({ ...stagedChunkRef, kind: 'chunk' }),
    target: buildEncryptionTarget({ ring, id: cluster }, epoch),
    level: compressionLevel,
  });
  try {
    const mac = computeChunkMac({ ring, id: cluster, epoch }, stagedChunkRef, {
      digest,
      size: encryptedBytes.length,
    });
    const encryptedChunkInfo = await staging.replaceBySealed(stagedChunkRef, encryptedBytes, digest, mac);
    releaseBuffer(encryptedBytes);
    metrics.stageDuration.record((performance.now() - startedAt) / 1000, { stage: 'seal' });
    return encryptedChunkInfo;
  } catch (error) {
    // The backup was abandoned or restarted in the meantime.
    if (isJobsError(error) && error.code === 'staging.superseded') return 'superseded';
    if (isJobsError(error) && error.code === 'staging.lost') return 'lost';
    throw error;
  }
}

/** With a writer key this needs no request to the store, which may be unavailable. */
async function openKeyRing({ stores }: EncryptionContext, { store }: SealJob): Promise<KeyRing> {
  try {
    return await stores.loadKeyRingForReading(store);
  } catch (error) {
    // No outage deadline applies, because the queue allows only a few attempts.
    throw makeOutageRetryableUntil(error, Infinity);
  }
}

/** Queues the put job. Its id is unique per attempt and chunk, so it is added only once. */
async function queuePutJob(
  { queues, redis, storeOutageMs: toleratedStoreOutageMs }: EncryptionContext,
  { chunk: stagedChunkRef, store, cluster }: SealJob,
  { digest, size }: StoredChunk,
): Promise<void> {
  const parentBackupJobRef = { id: stagedChunkRef.backup, queue: qualifiedQueue(redis, backupsQueue(store)) };
  const putJobData = { version: 1 as const, chunk: stagedChunkRef, store, cluster, digest, size };
  await addChild(parentBackupJobRef, queues.getQueue(store), putJobData, {
    jobId: `${stagedChunkRef.attempt}-${stagedChunkRef.sequence}`,
    attempts: attemptsWithin(toleratedStoreOutageMs, QUEUE_POLICIES.puts.backOff),
  });
}

/** Ends the attempt, which makes the snapshot worker read the cluster again. */
async function abandonAttempt(
  { staging }: EncryptionContext,
  { chunk: stagedChunkRef }: SealJob,
): Promise<EncryptionResult> {
  await staging.endAttempt(stagedChunkRef.backup, stagedChunkRef.attempt);
  return { outcome: 'lost' };
}

/** @param maxThreads the number of threads; each job uses one */
export function createSharedThreadPool(maxThreads: number): SharedThreads {
  let threads = new WorkerThreads(maxThreads, 1);
  return {
    getOrRecreatePool: () => {
      if (threads.failure !== undefined) {
        void threads.close();
        threads = new WorkerThreads(maxThreads, 1);
      }
      return threads;
    },
    close: () => threads.close(),
  };
}

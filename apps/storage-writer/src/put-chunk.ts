import { hash } from 'node:crypto';
import { assertNotCancelled, type PutJob, type RedisHandle, type Staging } from '@etcd-kloset/jobs/internal';
import { chunkName, KlosetStoreError, releaseBuffer } from '@etcd-kloset/kloset';
import {
  isStoreOutage,
  type Metrics,
  recordOutageAndGetDeadline,
  makeOutageRetryableUntil,
  type StorePool,
  runWithCancellationCheck,
} from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import { type Storage } from '@etcd-kloset/storage';

export interface PutContext {
  readonly metrics: Metrics;
  readonly redis: RedisHandle;
  readonly staging: Staging;
  readonly stores: StorePool;
  /** How long a chunk is retried, counted from the start of the store's outage. */
  readonly storeOutageMs: number;
}

/** `superseded` and `lost` mean that the chunk's attempt is over. */
export interface PutResult {
  readonly outcome: 'stored' | 'superseded' | 'lost';
}

/**
 * Writes an encrypted chunk from the staging area to its store, and records that for the backup. It is
 * idempotent, because the object's name is its digest.
 */
export async function putChunk(
  context: PutContext,
  job: Pick<Job<PutJob>, 'data' | 'updateData'>,
  signal: AbortSignal,
): Promise<PutResult> {
  const { metrics, redis, staging, stores } = context;
  const { chunk: stagedChunkRef, store, cluster, digest, size } = job.data;
  const requireNotCancelled = (): Promise<void> => assertNotCancelled(redis, stagedChunkRef.backup);
  return await runWithCancellationCheck(requireNotCancelled, signal, async (cancellationSignal) => {
    const chunkStagingState = await staging.stateOf(stagedChunkRef);
    if (chunkStagingState.form === 'stored' || chunkStagingState.form === 'superseded')
      return { outcome: chunkStagingState.form };
    const bytes =
      chunkStagingState.form === 'sealed' ? await staging.getSealed(stagedChunkRef, digest) : undefined;
    if (bytes === undefined || !matchesDigest(bytes, job.data)) {
      // Ending the attempt makes the snapshot worker read the cluster again.
      await staging.endAttempt(stagedChunkRef.backup, stagedChunkRef.attempt);
      return { outcome: 'lost' };
    }
    const startedAt = performance.now();
    try {
      const { storage } = await stores.openWithoutKey(store);
      const outcome = await putObject(storage, chunkName(cluster, digest), bytes, cancellationSignal);
      if (outcome === 'created') {
        metrics.storedBytes.add(size);
        releaseBuffer(bytes);
      }
    } catch (error) {
      if (!isStoreOutage(error)) throw error;
      throw makeOutageRetryableUntil(error, await recordOutageAndGetDeadline(job, context.storeOutageMs));
    }
    metrics.stageDuration.record((performance.now() - startedAt) / 1000, { stage: 'put' });
    return { outcome: (await staging.stored(stagedChunkRef, { digest, size })) ? 'stored' : 'superseded' };
  });
}

/** Whether the staged bytes match the size and digest in the job. */
function matchesDigest(bytes: Uint8Array, { digest, size }: Pick<PutJob, 'digest' | 'size'>): boolean {
  return bytes.length === size && hash('sha256', bytes) === digest;
}

/**
 * Writes an object unless it exists. An existing object is accepted if its size matches. The commit lists all
 * objects again, and `check` verifies their contents.
 *
 * @throws StorageError; KlosetStoreError `object.malformed`
 */
async function putObject(
  storage: Storage,
  name: string,
  bytes: Uint8Array,
  signal: AbortSignal,
): Promise<'created' | 'exists'> {
  const outcome = await storage.put(name, bytes, { signal });
  if (outcome === 'created') return outcome;
  const objectInfo = await storage.stat(name, { signal });
  if (objectInfo?.size === bytes.length) return outcome;
  throw new KlosetStoreError(
    'object.malformed',
    `${name} is in the store already, with ${objectInfo?.size ?? 'no'} bytes instead of ${bytes.length}.`,
    {
      advice: 'Run `etcd-kloset check` on the store, and remove the object that it reports as corrupt.',
      context: { object: name },
    },
  );
}

import { chunkName, type Cluster, putObject, releaseBuffer } from '@etcd-kloset/kloset';
import {
  type ChunkJob,
  type MadeChunk,
  type WorkerThreads,
  type EncryptionTarget,
} from '@etcd-kloset/snapshot-io';

/** A chunk that is in the store. */
export interface StoredChunk {
  /** The hex SHA-256 of the object, which is its name. */
  readonly digest: string;
  /** The size of the object in bytes. */
  readonly size: number;
}

/** A chunk that a sink has accepted but may not have stored yet. */
interface AcceptedChunk {
  /** The sink's number for the chunk, by which the commit looks up its result. */
  readonly sequence: number;
  /**
   * Resolves when the chunk is stored, and rejects if it never will be. A draft does not wait for it, so it
   * may stay pending when another worker stores the chunk. But the backup waits for the oldest chunk when
   * many are pending, so the promise must be able to settle without a further `put`.
   */
  readonly stored: Promise<StoredChunk>;
}

/**
 * Receives the chunks of one backup attempt. It either stores them itself (`createLocalSink`) or hands them to
 * other workers.
 */
export interface ChunkSink {
  /**
   * Accepts a chunk job, and resolves when it can take the next one, which bounds the work in progress. Calls
   * must not overlap. It rejects if an earlier chunk has failed.
   */
  put(job: ChunkJob): Promise<AcceptedChunk>;

  /**
   * Resolves when no accepted chunk needs the spool file any more, and rejects if a chunk has failed. It is
   * called after the last `put`. More chunks may follow if the backup then falls back to an opaque snapshot.
   */
  drain(): Promise<void>;
}

interface LocalSink extends ChunkSink {
  /** Returns the result for a chunk, or undefined while it is in progress. */
  findStoredChunk(sequence: number): StoredChunk | undefined;
}

/** How many chunks the threads create at a time. */
const MAX_CONCURRENT_BUILDS = 4;

/** How many chunks are uploaded at a time. A distant store has high latency per object, whatever its size. */
const MAX_CONCURRENT_UPLOADS = 12;

const MAX_UPLOAD_BYTES = 16 * 1024 * 1024;

/** A sink that creates chunks in this process's threads and uploads them to the store. */
export function createLocalSink({ store, id }: Cluster, threads: WorkerThreads): LocalSink {
  const storedChunks: (StoredChunk | undefined)[] = [];
  const pendingChunkPromises = new Set<Promise<void>>();
  let runningChunkBuildCount = 0;
  let runningUploadCount = 0;
  let uploadingBytes = 0;
  let failure: { readonly error: unknown } | undefined;
  /** Resolves when one of the counters above has decreased. */
  let capacityFreedResolvers = Promise.withResolvers<undefined>();

  const isAtConcurrencyLimit = (): boolean =>
    runningChunkBuildCount >= MAX_CONCURRENT_BUILDS ||
    runningUploadCount >= MAX_CONCURRENT_UPLOADS ||
    uploadingBytes >= MAX_UPLOAD_BYTES;
  const wakeWaitingWriters = (): void => {
    capacityFreedResolvers.resolve(undefined);
    capacityFreedResolvers = Promise.withResolvers();
  };

  const buildAndUploadChunk = async (job: ChunkJob): Promise<StoredChunk> => {
    runningChunkBuildCount += 1;
    let encryptedChunk: MadeChunk;
    try {
      encryptedChunk = await threads.makeChunk(job);
    } finally {
      runningChunkBuildCount -= 1;
      wakeWaitingWriters();
    }
    // A waiting `put` resumes only after the counters below have been updated.
    const { digest, bytes } = encryptedChunk;
    const { length: size } = bytes;
    runningUploadCount += 1;
    uploadingBytes += size;
    try {
      const outcome = await putObject(store, chunkName(id, digest), bytes);
      // Release the buffer only after a complete upload. If the object already exists, the server may answer
      // early, while the request is still reading from the buffer.
      if (outcome === 'created') releaseBuffer(bytes);
    } finally {
      runningUploadCount -= 1;
      uploadingBytes -= size;
      wakeWaitingWriters();
    }
    return { digest, size };
  };
  return {
    async put(job) {
      if (failure !== undefined) throw failure.error;
      const sequence = storedChunks.push(undefined) - 1;
      const storePromise = buildAndUploadChunk(job);
      const settledPromise = storePromise.then(
        (chunk) => {
          storedChunks[sequence] = chunk;
        },
        (error: unknown) => {
          failure ??= { error };
        },
      );
      pendingChunkPromises.add(settledPromise);
      void settledPromise.then(() => pendingChunkPromises.delete(settledPromise));
      while (isAtConcurrencyLimit()) await capacityFreedResolvers.promise;
      return { sequence, stored: storePromise };
    },
    async drain() {
      await Promise.all(pendingChunkPromises);
      if (failure !== undefined) throw failure.error;
    },
    findStoredChunk: (sequence) => storedChunks[sequence],
  };
}

/** The Zstandard level. Level 6 would save 6% in size but take three times as long. */
export const CHUNK_LEVEL = 3;

/**
 * Returns the public key and identifiers with which a cluster's chunks are encrypted.
 *
 * @param epoch Default: the current key epoch
 * @throws KlosetStoreError `key.needs-writer`, `key.epoch`
 */
export function buildEncryptionTarget(
  { ring, id }: Pick<Cluster, 'ring' | 'id'>,
  epoch: number = ring.epoch,
): EncryptionTarget {
  return { publicKey: ring.dataPublicKey(epoch), store: ring.store, cluster: id, epoch };
}

import { chunkName, type Cluster } from '@etcd-kloset/kloset';
import { type WorkerThreads, buildStagingAad, deriveStagingKey } from '@etcd-kloset/snapshot-io';
import {
  CHUNK_LEVEL,
  type ChunkSink,
  buildEncryptionTarget,
  type StoredChunk,
} from '../4-store/chunk-sink.ts';

/**
 * Simulates staging and chunk workers in one process. Chunks are packed by the threads that have the spool
 * file, and wait here until other threads encrypt and store them.
 */
export interface StagedSink extends ChunkSink {
  /** The packed chunks that have not been stored yet, by sequence number. */
  readonly waiting: ReadonlyMap<number, Uint8Array>;
  readonly results: ReadonlyMap<number, StoredChunk>;
  storedOf(sequence: number): StoredChunk | undefined;
  /** Encrypts a chunk and stores it. */
  store(sequence: number): Promise<void>;
  /** Stores all waiting chunks, in reverse order. */
  storeAll(): Promise<void>;
  /** Fails a chunk, which is then never stored. */
  lose(sequence: number, error: Error): void;
}

interface StagedSinkOptions {
  /** The threads that play the chunk workers. */
  readonly workers: WorkerThreads;
  /** Called for each packed chunk, and awaited before the next chunk is accepted. */
  readonly onWaiting?: (sink: StagedSink, sequence: number) => Promise<void> | void;
}

export function createStagingSink(
  cluster: Cluster,
  threads: WorkerThreads,
  { workers, onWaiting }: StagedSinkOptions,
): StagedSink {
  const key = deriveStagingKey(cluster.ring, cluster.id);
  const aad = (sequence: number) =>
    buildStagingAad({ backup: 'backup', attempt: 'attempt', sequence, kind: 'chunk' });
  const waiting = new Map<number, Uint8Array>();
  const results = new Map<number, StoredChunk>();
  const news = new Map<number, PromiseWithResolvers<StoredChunk>>();
  let next = 0;
  const sink: StagedSink = {
    waiting,
    results,
    storedOf: (sequence) => results.get(sequence),
    async put(chunk) {
      const sequence = next++;
      waiting.set(sequence, await threads.packChunkForStaging({ chunk, key, aad: aad(sequence) }));
      const stored = Promise.withResolvers<StoredChunk>();
      news.set(sequence, stored);
      await onWaiting?.(sink, sequence);
      return { sequence, stored: stored.promise };
    },
    drain: () => Promise.resolve(),
    async store(sequence) {
      const { digest, bytes } = await workers.encryptPackedChunk({
        bytes: waiting.get(sequence)!,
        key,
        aad: aad(sequence),
        target: buildEncryptionTarget(cluster),
        level: CHUNK_LEVEL,
      });
      const size = bytes.length;
      await cluster.store.storage.put(chunkName(cluster.id, digest), bytes);
      waiting.delete(sequence);
      results.set(sequence, { digest, size });
      news.get(sequence)!.resolve({ digest, size });
    },
    async storeAll() {
      await Promise.all([...waiting.keys()].reverse().map((sequence) => sink.store(sequence)));
    },
    lose(sequence, error) {
      waiting.delete(sequence);
      news.get(sequence)!.reject(error);
    },
  };
  return sink;
}

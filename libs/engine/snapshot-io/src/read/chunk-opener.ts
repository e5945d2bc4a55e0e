import { createHash, subtle } from 'node:crypto';
import {
  fetchChunkKey,
  requireChunkDecryption,
  chunkName,
  readObject,
  requireMatchingDigest,
  type RowChunk,
  findChunkTooLargeError,
} from '@etcd-kloset/kloset';
import { type OpenedChunk, type OpenJob } from '../threads/thread-messages.ts';
import { type OpenedSnapshot } from './opened-snapshot.ts';
import { toTransferable, verifyAndOpenChunk } from '../threads/decrypt-chunk-job.ts';
import { type DigestedStream, WorkerThreads, MIN_BYTES_FOR_HASH_THREAD } from '../threads/worker-threads.ts';

/** The size limit for a chunk of an attachment, whose blocks are 4 MiB. */
const MAX_ATTACHMENT_CHUNK_BYTES = 32 * 1024 * 1024;

/**
 * Returns a function that downloads, verifies and decrypts a chunk. It rejects objects larger than the record
 * says.
 */
export function createChunkOpener(
  snapshot: Pick<OpenedSnapshot, 'cluster' | 'snapshotMap'>,
  work: ChunkWork,
): (digest: string) => Promise<OpenedChunk> {
  return createChunkReader(snapshot, (chunk) => work.openChunk(chunk));
}

/**
 * Returns a function that downloads a chunk and passes it to `processChunk`. It rejects objects larger than the
 * record says.
 */
export function createChunkReader<Done>(
  { cluster, snapshotMap }: Pick<OpenedSnapshot, 'cluster' | 'snapshotMap'>,
  processChunk: (chunk: OpenJob) => Promise<Done>,
): (digest: string) => Promise<Done> {
  const { ring, id } = cluster;
  requireChunkDecryption(ring);
  // The snapshot's map does not list the chunks of attachments, so their size limit is `MAX_ATTACHMENT_CHUNK_BYTES`.
  const objectSizeByDigest = new Map([
    ...snapshotMap.rowChunks.map(({ digest, objectSize }) => [digest, objectSize] as const),
    ...snapshotMap.bucketChunks.map(({ digest, size }) => [digest, size] as const),
  ]);
  return async (digest) => {
    const name = chunkName(id, digest);
    return readObject(
      cluster.store,
      name,
      objectSizeByDigest.get(digest) ?? MAX_ATTACHMENT_CHUNK_BYTES,
      async (bytes) => {
        const tooLargeError = findChunkTooLargeError(bytes, name);
        if (tooLargeError !== undefined) {
          // A corrupt header may declare any size, so report corruption first.
          requireMatchingDigest(bytes, digest, name);
          throw tooLargeError;
        }
        const getKey = await fetchChunkKey(ring, bytes);
        return processChunk({
          kind: 'open',
          bytes,
          digest,
          name,
          store: ring.store,
          cluster: id,
          privateKeys: ring.epochs.map(({ epoch }) => [epoch, getKey(epoch)]),
        });
      },
    );
  };
}

/** Does the CPU-heavy work of a restore: opening chunks and hashing the restored file. */
export interface ChunkWork extends Pick<WorkerThreads, 'openChunk'> {
  /** @param bytes the expected length of the stream */
  startDigest(bytes: number): DigestedStream;
}

/**
 * Opens chunks and hashes the restored file in the main thread, using Node's thread pool for hashing and decompression.
 * It suits an otherwise idle process, because starting a worker thread takes as long as opening a dozen chunks.
 */
export const mainThreadWork: ChunkWork = {
  openChunk: async (job: OpenJob): Promise<OpenedChunk> => {
    const actualDigest = await subtle.digest('SHA-256', job.bytes as Uint8Array<ArrayBuffer>);
    const chunk = verifyAndOpenChunk(job, Buffer.from(actualDigest).toString('hex'));
    const { index: indexSection, values: valuesSection } = await chunk.decryptSections();
    return { kind: chunk.kind, index: toTransferable(indexSection), values: toTransferable(valuesSection) };
  },

  startDigest(): DigestedStream {
    const hash = createHash('sha256');
    return {
      lag: 0,
      update(bytes) {
        hash.update(bytes);
        return Promise.resolve(bytes);
      },
      finish() {
        const trailer = new Uint8Array(hash.copy().digest());
        return Promise.resolve({ trailer, sha256: hash.update(trailer).digest('hex') });
      },
    };
  },
};

/**
 * Like {@link mainThreadWork}, but hashes a large file in a worker thread. On a CPU without SHA instructions,
 * hashing takes as long as the rest of the restore.
 */
export async function withHashingThread<T>(restore: (work: ChunkWork) => Promise<T>): Promise<T> {
  const threads = new WorkerThreads(1);
  try {
    return await restore({
      ...mainThreadWork,
      startDigest: (bytes) =>
        bytes < MIN_BYTES_FOR_HASH_THREAD ? mainThreadWork.startDigest(bytes) : threads.startDigest(),
    });
  } finally {
    await threads.close();
  }
}

/** How many chunks are prefetched. Small chunks are prefetched further, to hide the latency of the store. */
const READ_AHEAD = { least: 2, most: 16, bytes: 8 * 1024 * 1024 };

/**
 * Supplies decoded chunks for reading rows in revision order. It prefetches a few chunks and releases each
 * after its last live row, so only chunks with overlapping revisions are in memory together.
 */
export class RowChunks<Opened, Decoded> {
  readonly #chunks: readonly RowChunk[];
  readonly #openChunk: (digest: string) => Promise<Opened>;
  readonly #decode: (chunk: Opened) => Decoded;
  readonly #release: (chunk: Opened) => void;
  readonly #bytesOf: (chunk: RowChunk) => number;
  /** Chunk indexes, sorted by first revision. */
  readonly #prefetchOrder: readonly number[];
  readonly #prefetchesByChunk = new Map<number, Promise<Opened>>();
  readonly #openedChunks = new Map<number, Opened>();
  readonly #decoded = new Map<number, Decoded>();
  readonly #rowsLeft: Uint32Array;
  #nextPrefetchPosition = 0;

  /**
   * @param release called for each chunk that this object opened, after its last live row
   * @param decodedChunks chunks that are already decoded, by digest
   * @param bytesOf the memory that an opened chunk takes, which limits the prefetching
   */
  constructor(
    chunks: readonly RowChunk[],
    openChunk: (digest: string) => Promise<Opened>,
    decode: (chunk: Opened) => Decoded,
    release: (chunk: Opened) => void = () => undefined,
    decodedChunks?: ReadonlyMap<string, Decoded>,
    bytesOf = (chunk: RowChunk): number => chunk.plainBytes,
  ) {
    this.#bytesOf = bytesOf;
    this.#chunks = chunks;
    this.#openChunk = openChunk;
    this.#decode = decode;
    this.#release = release;
    this.#prefetchOrder = chunks
      .map((_, i) => i)
      .sort(
        (a, b) => chunks[a]!.firstMain - chunks[b]!.firstMain || chunks[a]!.firstSub - chunks[b]!.firstSub,
      );
    this.#rowsLeft = Uint32Array.from(chunks, ({ live: liveRowBitmap, rows: rowCount }) =>
      liveRowBitmap === undefined ? rowCount : countSetBits(liveRowBitmap),
    );
    for (const [chunkIndex, { digest }] of chunks.entries())
      if (decodedChunks?.has(digest) === true) this.#decoded.set(chunkIndex, decodedChunks.get(digest)!);
    this.#prefetchChunks();
  }

  /** The chunk, if it was decoded already. */
  getIfDecoded(chunkIndex: number): Decoded | undefined {
    return this.#decoded.get(chunkIndex);
  }

  async load(chunkIndex: number): Promise<Decoded> {
    const chunkPromise =
      this.#prefetchesByChunk.get(chunkIndex) ?? this.#openChunk(this.#chunks[chunkIndex]!.digest);
    const openedChunk = await chunkPromise;
    const decodedChunk = this.#decode(openedChunk);
    this.#prefetchesByChunk.delete(chunkIndex);
    this.#openedChunks.set(chunkIndex, openedChunk);
    this.#decoded.set(chunkIndex, decodedChunk);
    this.#prefetchChunks();
    return decodedChunk;
  }

  /** The caller must call this once for each row that it has consumed. */
  markRowConsumed(chunkIndex: number): void {
    if (--this.#rowsLeft[chunkIndex]! > 0 || !this.#openedChunks.has(chunkIndex)) return;
    this.#decoded.delete(chunkIndex);
    this.#release(this.#openedChunks.get(chunkIndex)!);
    this.#openedChunks.delete(chunkIndex);
  }

  #isReadAheadFull(): boolean {
    const { size: prefetchedCount } = this.#prefetchesByChunk;
    const prefetchedBytes = [...this.#prefetchesByChunk.keys()].reduce(
      (sum, chunkIndex) => sum + this.#bytesOf(this.#chunks[chunkIndex]!),
      0,
    );
    return (
      prefetchedCount >= READ_AHEAD.most ||
      (prefetchedCount >= READ_AHEAD.least && prefetchedBytes >= READ_AHEAD.bytes)
    );
  }

  #prefetchChunks(): void {
    while (this.#nextPrefetchPosition < this.#prefetchOrder.length && !this.#isReadAheadFull()) {
      const chunkIndex = this.#prefetchOrder[this.#nextPrefetchPosition++]!;
      if (this.#decoded.has(chunkIndex) || this.#rowsLeft[chunkIndex] === 0) continue;
      const chunkPromise = this.#openChunk(this.#chunks[chunkIndex]!.digest);
      // A failure is thrown later, when the chunk's first row is needed.
      chunkPromise.catch(() => undefined);
      this.#prefetchesByChunk.set(chunkIndex, chunkPromise);
    }
  }
}

function countSetBits(bits: Uint8Array): number {
  let count = 0;
  for (let byte of bits) for (; byte !== 0; byte &= byte - 1) count++;
  return count;
}

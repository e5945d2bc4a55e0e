import { type Worker } from 'node:worker_threads';
import { deserializeError } from './portable-error.ts';
import { releaseThread, type ThreadKind, acquireThread } from './idle-threads.ts';
import {
  type ChunkJob,
  type Digested,
  type FromThread,
  type JobResult,
  type KeyHashes,
  type KeyHashesJob,
  type MadeChunk,
  type OpenedChunk,
  type OpenJob,
  type PackedChunk,
  type PackJob,
  type EncryptPackedJob,
  type StreamDigest,
  type StreamSetup,
  type ThreadJob,
  type ToThread,
} from './thread-messages.ts';

interface Thread {
  readonly kind: ThreadKind;
  readonly worker: Worker;
  /** Whether the thread is scanning a stream that has not ended. */
  isScanning: boolean;
  /** The number of unanswered jobs. */
  pendingJobCount: number;
}

interface PendingJob {
  readonly resolve: (result: JobResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Two outstanding jobs are enough to keep a thread busy. More would only hold more memory. */
const JOBS_PER_THREAD = 2;

/** Below this size, hashing a stream takes less time than starting a thread for it. */
export const MIN_BYTES_FOR_HASH_THREAD = 64 * 1024 * 1024;

/** How many parts may be queued for hashing. It covers the time that the thread may spend opening a chunk. */
const DIGEST_LAG = 16;

/** An incremental SHA-256 computation over a stream. */
export interface DigestedStream {
  /** How many parts the caller should submit before it awaits the first one. */
  readonly lag: number;
  /**
   * Hashes the next bytes. Their whole buffer is transferred to the thread and returned afterwards. Shared
   * memory would avoid the transfer, but V8 writes to it several times more slowly.
   */
  update(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>>;
  /** Call this once, after the last `update`. */
  finish(): Promise<StreamDigest>;
}

/**
 * The pool of worker threads of one backup or restore. Threads are started on demand and released by `close`.
 */
export class WorkerThreads {
  readonly maxThreads: number;
  readonly #jobsPerThread: number;
  readonly #threads: Thread[] = [];
  readonly #pendingJobs = new Map<number, PendingJob>();
  readonly #threadWaiters: (() => void)[] = [];
  #nextId = 0;
  #failure: Error | undefined;

  /**
   * @param maxThreads the maximum number of threads
   * @param jobsPerThread how many jobs a thread gets before another is started; starting a thread takes longer than
   *   processing one chunk
   */
  constructor(maxThreads: number, jobsPerThread = JOBS_PER_THREAD) {
    this.maxThreads = maxThreads;
    this.#jobsPerThread = jobsPerThread;
  }

  /**
   * Starts a thread that receives a stream, and creates chunks afterwards. @returns a function that sends it
   * messages
   */
  startStreamThread(
    setup: StreamSetup,
    onMessage: (message: FromThread) => void,
    onFailure: (error: Error) => void,
  ): (message: ToThread) => void {
    const thread = this.#startThread(setup.scan === undefined ? 'chunks' : 'scan', onMessage, onFailure);
    thread.isScanning = true;
    const postToThread = (message: ToThread): void => {
      thread.worker.postMessage(message);
    };
    postToThread({ kind: 'stream', setup });
    return postToThread;
  }

  /** Starts a thread ahead of the first chunk, because a start takes longer than creating a chunk. */
  prestartThread(): void {
    if (this.#threads.length === 0) this.#startThread('chunks');
  }

  /** Creates a chunk. It waits first if all threads are busy. */
  async makeChunk(job: ChunkJob): Promise<MadeChunk> {
    return (await this.#submit(job)) as MadeChunk;
  }

  /**
   * Encodes a chunk and encrypts it for staging, from where another worker passes it to {@link encryptPackedChunk}.
   * It waits first if all threads are busy.
   */
  async packChunkForStaging(job: Omit<PackJob, 'kind'>): Promise<Uint8Array<ArrayBuffer>> {
    return ((await this.#submit({ kind: 'pack', ...job })) as PackedChunk).bytes;
  }

  /**
   * Creates a store chunk from a packed one, and takes ownership of its bytes. @throws SnapshotOperationError
   * `staging.does-not-open`
   */
  async encryptPackedChunk(job: Omit<EncryptPackedJob, 'kind'>): Promise<MadeChunk> {
    return (await this.#submit(
      { kind: 'encrypt-packed', ...job },
      buildTransferList(job.bytes),
    )) as MadeChunk;
  }

  /** The error that ended a thread or closed the pool. Once it is set, the caller needs a new pool. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /**
   * Opens a chunk, and takes ownership of its bytes.
   *
   * @throws KlosetStoreError `object.rotten`, `object.malformed`, `seal.does-not-open`, `key.epoch`
   */
  async openChunk(job: OpenJob): Promise<OpenedChunk> {
    return (await this.#submit(job, buildTransferList(job.bytes))) as OpenedChunk;
  }

  /**
   * Hashes the keys in a chunk of rows, and takes ownership of its bytes. @throws the errors of `openChunk`
   */
  async hashKeys(job: Omit<KeyHashesJob, 'kind'>): Promise<KeyHashes> {
    return (await this.#submit(
      { kind: 'key-hashes', ...job },
      buildTransferList(job.chunk.bytes),
    )) as KeyHashes;
  }

  /** Starts hashing a stream in the background. One thread hashes all its parts, in order. */
  startDigest(): DigestedStream {
    if (this.#failure !== undefined) throw this.#failure;
    const streamId = this.#nextId++;
    const thread =
      this.#threads.length < this.maxThreads ? this.#startThread('chunks') : this.#threads.at(-1)!;
    return {
      lag: DIGEST_LAG,
      update: async (bytes) => {
        const job = { kind: 'digest', stream: streamId, bytes } as const;
        return ((await this.#sendJobToThread(thread, job, [bytes.buffer])) as Digested).bytes;
      },
      finish: async () =>
        (await this.#sendJobToThread(thread, { kind: 'end-digest', stream: streamId })) as StreamDigest,
    };
  }

  /** Terminates the threads that have unfinished work. Idle threads are kept for reuse by the next pool. */
  async close(): Promise<void> {
    const isHealthy = this.#failure === undefined;
    this.#failure ??= new Error('the threads were closed');
    await Promise.all(
      this.#threads
        .splice(0)
        .map(({ worker, kind, pendingJobCount, isScanning }) =>
          isHealthy && pendingJobCount === 0 && !isScanning
            ? releaseThread(worker, kind)
            : worker.terminate(),
        ),
    );
  }

  async #submit(job: ThreadJob, transfer: ArrayBuffer[] = []): Promise<JobResult> {
    let thread: Thread | undefined;
    while (thread === undefined) {
      // Check for a failure before choosing a thread, so that no thread is started after a failure.
      if (this.#failure !== undefined) throw this.#failure;
      thread = this.#pickOrStartThread();
      if (thread === undefined) await new Promise<void>((resolve) => this.#threadWaiters.push(resolve));
    }
    return this.#sendJobToThread(thread, job, transfer);
  }

  async #sendJobToThread(thread: Thread, job: ThreadJob, transfer: ArrayBuffer[] = []): Promise<JobResult> {
    if (this.#failure !== undefined) throw this.#failure;
    const id = this.#nextId++;
    const resultPromise = new Promise<JobResult>((resolve, reject) => {
      this.#pendingJobs.set(id, { resolve, reject });
    });
    thread.pendingJobCount++;
    try {
      thread.worker.postMessage({ kind: 'job', id, job } satisfies ToThread, transfer);
      return await resultPromise;
    } finally {
      this.#pendingJobs.delete(id);
      thread.pendingJobCount--;
      this.#threadWaiters.shift()?.();
    }
  }

  #pickOrStartThread(): Thread | undefined {
    const [firstThread, ...otherThreads] = this.#threads;
    const idlestThread = otherThreads.reduce(
      (a, b) => (a !== undefined && b.pendingJobCount >= a.pendingJobCount ? a : b),
      firstThread,
    );
    if (idlestThread !== undefined && idlestThread.pendingJobCount < this.#jobsPerThread) return idlestThread;
    if (this.#threads.length < this.maxThreads) return this.#startThread('chunks');
    return idlestThread !== undefined && idlestThread.pendingJobCount < JOBS_PER_THREAD
      ? idlestThread
      : undefined;
  }

  #startThread(
    kind: ThreadKind,
    onMessage: (message: FromThread) => void = () => undefined,
    onFailure: (error: Error) => void = () => undefined,
  ): Thread {
    const worker = acquireThread(kind);
    const thread: Thread = { kind, worker, isScanning: false, pendingJobCount: 0 };
    this.#threads.push(thread);
    const failPendingJobs = (error: Error): void => {
      const failure = (this.#failure ??= error);
      for (const { reject } of this.#pendingJobs.values()) reject(failure);
      this.#pendingJobs.clear();
      for (const wake of this.#threadWaiters.splice(0)) wake();
      onFailure(failure);
    };
    worker.on('message', (message: FromThread) => {
      if (message.kind === 'scanned') thread.isScanning = false;
      if (message.kind === 'done') this.#takePendingJob(message.id)?.resolve(message.result);
      else if (message.kind !== 'failed') onMessage(message);
      else if (message.id === undefined) failPendingJobs(deserializeError(message.error));
      else this.#takePendingJob(message.id)?.reject(deserializeError(message.error));
    });
    worker.on('error', failPendingJobs);
    worker.on('exit', () => {
      failPendingJobs(new Error('a worker thread ended early'));
    });
    return thread;
  }

  #takePendingJob(id: number): PendingJob | undefined {
    const pendingJob = this.#pendingJobs.get(id);
    this.#pendingJobs.delete(id);
    return pendingJob;
  }
}

/**
 * Returns the transfer list for bytes: their buffer if they fill all of it, or else nothing, so that they are
 * copied.
 */
function buildTransferList({ buffer, byteLength }: Uint8Array): ArrayBuffer[] {
  return buffer instanceof ArrayBuffer && buffer.byteLength === byteLength ? [buffer] : [];
}

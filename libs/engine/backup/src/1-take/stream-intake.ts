import { closeSync, fstatSync, statfsSync } from 'node:fs';
import { openAnonymousTempFile, sumAnonymousTempFileBytes } from '@etcd-kloset/mvcc';
import {
  type FromThread,
  SnapshotOperationError,
  type WorkerThreads,
  type ScanResult,
  SLAB_BYTES,
  SLABS,
  type StreamSetup,
  type ToThread,
  MIN_BYTES_FOR_HASH_THREAD,
} from '@etcd-kloset/snapshot-io';
import { SpoolFile, chooseSpoolFolder } from './spool-file.ts';

export interface IntakeOptions {
  readonly threads: WorkerThreads;
  /** The 32-byte key of the keyed row hash. */
  readonly idKey: Uint8Array;
  /** Where the spool file goes. Default: see {@link chooseSpoolFolder}. */
  readonly folder?: string | undefined;
  /** The limit for all private files of this process together. Default: the free space in the folder. */
  readonly maxBytes?: number | undefined;
  /** The expected size, so that a stream that cannot fit is rejected early. */
  readonly expected?: number | undefined;
  /** Whether a large stream is hashed in a second thread. Default: true. */
  readonly usesHashThread?: boolean | undefined;
  /** Called as soon as the file's revision is known, before its rows have been walked. */
  readonly onRevision?: ((revision: number) => void) | undefined;
}

/** A completely received stream: the spool file and the result of scanning it. */
export interface Intake extends ScanResult {
  /** The descriptor of the unlinked spool file. */
  readonly spool: number;
  close(): Promise<void>;
}

/**
 * Receives a snapshot stream at full speed. Bytes are copied into slabs of shared memory, which are then
 * written to the spool file and scanned by a worker thread in parallel. The caller waits only when all slabs
 * are in use.
 */
export class StreamIntake {
  /** The running intakes of this process. The bytes that they still expect count as used space. */
  static readonly #running = new Set<StreamIntake>();
  /**
   * The slabs of finished intakes, for reuse. V8 collects shared buffers late, and glibc then keeps their memory in its heap:
   * a worker that allocated them for each backup grew by hundreds of megabytes.
   */
  static readonly #spareSlabs: SharedArrayBuffer[] = [];
  readonly #slabs = StreamIntake.#spareSlabs.pop() ?? new SharedArrayBuffer(SLABS * SLAB_BYTES);
  readonly #bytes = Buffer.from(this.#slabs as unknown as ArrayBuffer);
  readonly #freeSlabIndexes: number[] = Array.from({ length: SLABS }, (_, i) => i);
  /** For each slab, how many consumers still use it: the spool write and each thread. */
  readonly #slabRefCounts = new Uint8Array(SLABS);
  readonly #threadSenders: readonly ((message: ToThread) => void)[];
  readonly #spool: SpoolFile;
  readonly #folder: string;
  readonly #maxBytes: number;
  readonly #expectedBytes: number;
  readonly #scanResultsPromise: Promise<Partial<ScanResult>[]>;
  #currentSlabIndex: number;
  #currentSlabBytes = 0;
  #position = 0;
  #pendingWriteCount = 0;
  #ownsSlabs = true;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  private constructor(
    {
      threads,
      idKey: rowHashKey,
      onRevision,
      maxBytes = Infinity,
      expected: expectedBytes = 0,
      usesHashThread = true,
    }: IntakeOptions,
    folder: string,
    spool: SpoolFile,
  ) {
    this.#folder = folder;
    this.#maxBytes = maxBytes;
    this.#expectedBytes = expectedBytes;
    this.#spool = spool;
    const scanOptions = { idKey: rowHashKey, spool: spool.descriptor, spillFolder: folder };
    const hashesInSecondThread =
      expectedBytes >= MIN_BYTES_FOR_HASH_THREAD && threads.maxThreads > 1 && usesHashThread;
    const startedThreads = [
      this.#startStreamThread(
        threads,
        { slabs: this.#slabs, digest: !hashesInSecondThread, scan: scanOptions },
        onRevision,
      ),
    ];
    if (hashesInSecondThread)
      startedThreads.push(
        this.#startStreamThread(threads, { slabs: this.#slabs, digest: true, scan: undefined }),
      );
    this.#threadSenders = startedThreads.map(({ sendMessage }) => sendMessage);
    this.#scanResultsPromise = Promise.all(startedThreads.map(({ resultPromise }) => resultPromise));
    // `finish` awaits this. An earlier failure is also recorded in `#failure`.
    this.#scanResultsPromise.catch(() => undefined);
    this.#currentSlabIndex = this.#freeSlabIndexes.pop()!;
    StreamIntake.#running.add(this);
  }

  #startStreamThread(
    threads: WorkerThreads,
    setup: StreamSetup,
    onRevision?: (revision: number) => void,
  ): { sendMessage: (message: ToThread) => void; resultPromise: Promise<Partial<ScanResult>> } {
    const threadResultResolvers = Promise.withResolvers<Partial<ScanResult>>();
    const handleThreadMessage = (message: FromThread): void => {
      if (message.kind === 'free') this.#releaseSlab(message.slab);
      else if (message.kind === 'revision') onRevision?.(message.revision);
      else if (message.kind === 'scanned') threadResultResolvers.resolve(message.result);
    };
    const sendToThread = threads.startStreamThread(setup, handleThreadMessage, (error) => {
      // The scan thread can fill the folder too, with row metadata that does not fit in memory.
      const failure = isDiskFull(error) ? spoolError(this.#folder, error) : error;
      this.#fail(failure);
      threadResultResolvers.reject(failure);
    });
    return { sendMessage: sendToThread, resultPromise: threadResultResolvers.promise };
  }

  /** @throws SnapshotOperationError `backup.spool-full`, `backup.spool-failed` */
  static open(options: IntakeOptions): StreamIntake {
    const { expected: expectedBytes = 0 } = options;
    const otherStreamsUnwrittenBytes = [...StreamIntake.#running].reduce(
      (sum, other) => sum + other.#countUnwrittenBytes(),
      0,
    );
    const folder = options.folder ?? chooseSpoolFolder(otherStreamsUnwrittenBytes + expectedBytes + HEADROOM);
    requireSpoolSpace(folder, expectedBytes, options.maxBytes, otherStreamsUnwrittenBytes);
    try {
      return new StreamIntake(options, folder, SpoolFile.open(folder));
    } catch (cause) {
      throw spoolError(folder, cause);
    }
  }

  /** The space that the spool file will still take, including bytes that are waiting in slabs. */
  #countUnwrittenBytes(): number {
    return Math.max(0, this.#expectedBytes - fstatSync(this.#spool.descriptor).size);
  }

  /** Copies the next bytes. If it returns a promise, the caller must await it before writing more. */
  write(bytes: Uint8Array): Promise<void> | undefined {
    if (this.#failure !== undefined) return rejectAsync(this.#failure);
    const freeBytesInSlab = SLAB_BYTES - this.#currentSlabBytes;
    if (bytes.length < freeBytesInSlab) {
      this.#appendToSlab(bytes);
      return undefined;
    }
    this.#appendToSlab(bytes.subarray(0, freeBytesInSlab));
    this.#sendSlabToSpoolAndThreads();
    const dataForNextSlab = bytes.subarray(freeBytesInSlab);
    const nextSlabIndex = this.#freeSlabIndexes.pop();
    if (nextSlabIndex === undefined) return this.#acquireFreeSlab().then(() => this.write(dataForNextSlab));
    this.#currentSlabIndex = nextSlabIndex;
    return dataForNextSlab.length > 0 ? this.write(dataForNextSlab) : undefined;
  }

  /**
   * Ends the stream and waits for the scan result.
   *
   * @param hasSha256Trailer whether the last 32 bytes are the SHA-256 that etcd appends
   */
  async finish(hasSha256Trailer: boolean): Promise<Intake> {
    if (this.#currentSlabBytes > 0) this.#sendSlabToSpoolAndThreads();
    while (this.#pendingWriteCount > 0 && this.#failure === undefined)
      await this.#waitForSlabReleaseOrFailure();
    if (this.#failure !== undefined) throw this.#failure;
    StreamIntake.#running.delete(this);
    for (const sendToThread of this.#threadSenders) sendToThread({ kind: 'end', trailer: hasSha256Trailer });
    const scanResult = Object.assign({}, ...(await this.#scanResultsPromise)) as ScanResult;
    this.#returnSlabsToPool();
    return { ...scanResult, spool: this.#spool.descriptor, close: () => this.#spool.close() };
  }

  /** Aborts the intake and closes the spool file. The caller closes the threads. */
  async abort(): Promise<void> {
    StreamIntake.#running.delete(this);
    this.#fail(new Error('the intake was aborted'));
    await this.#spool.close();
    while (this.#pendingWriteCount > 0) await this.#waitForSlabReleaseOrFailure();
    // A thread may still read the slabs, but its result is discarded.
    this.#returnSlabsToPool();
  }

  /**
   * Copies bytes into the slab with `fill`, which uses memcpy. `set` would copy unaligned data into shared memory byte
   * by byte.
   */
  #appendToSlab(bytes: Uint8Array): void {
    const slabWriteOffset = this.#currentSlabIndex * SLAB_BYTES + this.#currentSlabBytes;
    if (bytes.length > 0) this.#bytes.fill(bytes, slabWriteOffset, slabWriteOffset + bytes.length);
    this.#currentSlabBytes += bytes.length;
  }

  #returnSlabsToPool(): void {
    if (this.#ownsSlabs) StreamIntake.#spareSlabs.push(this.#slabs);
    this.#ownsSlabs = false;
  }

  #sendSlabToSpoolAndThreads(): void {
    const slabIndex = this.#currentSlabIndex;
    const length = this.#currentSlabBytes;
    const spoolFileOffset = this.#position;
    this.#slabRefCounts[slabIndex] = 1 + this.#threadSenders.length;
    this.#currentSlabBytes = 0;
    this.#position += length;
    if (
      spoolFileOffset % LIMIT_CHECK_BYTES === 0 &&
      this.#maxBytes !== Infinity &&
      sumAnonymousTempFileBytes() > this.#maxBytes
    )
      this.#fail(
        spoolLimitError(
          this.#folder,
          this.#maxBytes,
          'the files grew past this limit while a database was being read',
          StreamIntake.#running.size > 1,
        ),
      );
    for (const sendToThread of this.#threadSenders) sendToThread({ kind: 'slab', slab: slabIndex, length });
    void this.#writeSlabToSpool(slabIndex, length, spoolFileOffset);
  }

  async #writeSlabToSpool(slabIndex: number, length: number, position: number): Promise<void> {
    this.#pendingWriteCount++;
    try {
      await this.#spool.write(
        this.#bytes.subarray(slabIndex * SLAB_BYTES, slabIndex * SLAB_BYTES + length),
        position,
      );
    } catch (error) {
      this.#fail(spoolError(this.#folder, error));
    }
    this.#pendingWriteCount--;
    this.#releaseSlab(slabIndex);
  }

  #releaseSlab(slabIndex: number): void {
    if (--this.#slabRefCounts[slabIndex]! === 0) this.#freeSlabIndexes.push(slabIndex);
    this.#wake?.();
  }

  async #acquireFreeSlab(): Promise<void> {
    while (this.#freeSlabIndexes.length === 0) {
      if (this.#failure !== undefined) throw this.#failure;
      await this.#waitForSlabReleaseOrFailure();
    }
    this.#currentSlabIndex = this.#freeSlabIndexes.pop()!;
  }

  #waitForSlabReleaseOrFailure(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        this.#wake = undefined;
        resolve();
      };
    });
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#wake?.();
  }
}

async function rejectAsync(error: Error): Promise<void> {
  await Promise.resolve();
  throw error;
}

/** The size limit is checked each time this many bytes have been received. */
const LIMIT_CHECK_BYTES = 16 * SLAB_BYTES;
/** Extra space beyond the expected size, because the database may grow before its stream starts. */
const HEADROOM = 64 * 1024 * 1024;

/** Tests the spool folder without taking a backup. @throws SnapshotOperationError `backup.spool-full`, `backup.spool-failed` */
export function requireUsableSpool(folder: string | undefined, databaseBytes: number): void {
  folder ??= chooseSpoolFolder(databaseBytes + HEADROOM);
  requireSpoolSpace(folder, databaseBytes, undefined, 0);
  try {
    closeSync(openAnonymousTempFile(folder));
  } catch (cause) {
    throw spoolError(folder, cause);
  }
}

/** @param otherStreamsBytes the bytes that other streams of this process will still write */
function requireSpoolSpace(
  folder: string,
  expectedBytes: number,
  maxBytes: number | undefined,
  otherStreamsBytes: number,
): void {
  let freeBytes: number;
  try {
    const { bavail, bsize } = statfsSync(folder);
    freeBytes = Math.max(0, bavail * bsize - otherStreamsBytes);
  } catch (cause) {
    throw spoolError(folder, cause);
  }
  const neededBytes = expectedBytes + Math.min(HEADROOM, expectedBytes);
  if (maxBytes !== undefined && neededBytes > maxBytes - sumAnonymousTempFileBytes() - otherStreamsBytes) {
    const reason = `the next database needs ${formatExactBytes(neededBytes)}: it has about ${formatExactBytes(expectedBytes)} and may grow`;
    throw spoolLimitError(folder, maxBytes, reason, neededBytes <= maxBytes);
  }
  if (freeBytes < neededBytes) {
    throw new SnapshotOperationError(
      'backup.spool-full',
      `the spool folder ${folder} has ${formatExactBytes(freeBytes)} bytes free and needs ${formatExactBytes(neededBytes)}: the database has about ${formatExactBytes(expectedBytes)} and may grow`,
      {
        advice: 'Free some disk space, or choose another folder with --spool-dir.',
        context: { folder, free: freeBytes, needed: neededBytes, expected: expectedBytes },
      },
    );
  }
}

/** @param isRetryable whether other streams are using the space, so that a retry can succeed */
function spoolLimitError(
  folder: string,
  maxBytes: number,
  reason: string,
  isRetryable: boolean,
): SnapshotOperationError {
  return new SnapshotOperationError(
    'backup.spool-full',
    `temporary files in the spool folder ${folder} are limited to ${formatExactBytes(maxBytes)} bytes in total, but ${reason}`,
    {
      advice:
        'Raise limits.spoolBytes (spoolSize in the chart), or lower workers.snapshot.concurrency so that fewer databases are read at a time.',
      retryable: isRetryable,
      context: { folder, most: maxBytes },
    },
  );
}

/** Formats an exact byte count. With rounding, too little space could look like enough. */
function formatExactBytes(bytes: number): string {
  return bytes.toLocaleString('en-US');
}

function isDiskFull(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}

function spoolError(folder: string, cause: unknown): SnapshotOperationError {
  if (isDiskFull(cause)) {
    return new SnapshotOperationError('backup.spool-full', `the spool folder ${folder} is full`, {
      advice: 'Free some disk space, or choose another folder with --spool-dir.',
      context: { folder },
      cause,
    });
  }
  return new SnapshotOperationError('backup.spool-failed', `the spool file in ${folder} cannot be written`, {
    advice: 'Choose another folder with --spool-dir.',
    context: { folder },
    cause,
  });
}

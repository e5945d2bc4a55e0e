import { cancelledError } from './connection-settings.ts';
import { EtcdError } from './etcd-error.ts';
import { type Call, GRPC, type GrpcStatus } from './grpc/call.ts';

/** Receives a non-empty piece of the snapshot. The view stays valid after the call. */
export type BlobSink = (blob: Uint8Array) => void | Promise<void>;

export interface SnapshotOptions {
  readonly signal?: AbortSignal;
  /** The stream fails if no data arrives for this long. Default: 60000. */
  readonly stallTimeoutMs?: number;
  /** Called once, before the first blob; the first blob waits for its promise. */
  readonly onStart?: (start: SnapshotStart) => void | Promise<void>;
}

export interface SnapshotStart {
  /** The total size of the stream: the database file plus its SHA-256. */
  readonly bytes: number;
  /** The schema version of the database, such as `3.6.0`. It is empty before etcd 3.6. */
  readonly storageVersion: string;
}

export interface SnapshotResult {
  /** The size of the stream in bytes: the database file plus its trailing 32-byte SHA-256. */
  readonly bytes: number;
  /** The schema of the database, such as `3.6.0`; empty before etcd 3.6. */
  readonly storageVersion: string;
}

/** The server sends the SHA-256 of the whole file in a message of its own, after `remaining_bytes` was 0. */
export const CHECKSUM_BYTES = 32;
const STALL_TIMEOUT_MS = 60_000;

/** A running Snapshot call, with a function that converts its status into an error. */
interface SnapshotCall extends Call {
  /** The member's address, for use in messages. */
  readonly endpoint: string;
  readonly statusToError: (status: GrpcStatus) => EtcdError;
}

/**
 * Passes every byte of a snapshot to `onBlob` in order, including the trailing checksum, which is not
 * verified here. Reading pauses while a promise from `onBlob` is pending. An error from `onBlob` cancels the
 * stream and is rethrown.
 *
 * @throws EtcdError `etcd.stalled`, `etcd.cancelled`, `etcd.snapshot-failed`, or the member's own error if no
 * data was received
 */
export function readSnapshot(
  call: SnapshotCall,
  onBlob: BlobSink,
  options: SnapshotOptions,
): Promise<SnapshotResult> {
  return new SnapshotReader(call, onBlob, options).result;
}

class SnapshotReader {
  readonly result: Promise<SnapshotResult>;
  readonly #call: SnapshotCall;
  readonly #onBlob: BlobSink;
  readonly #options: SnapshotOptions;
  readonly #decoder = new SnapshotDecoder();
  readonly #watchdog: ProgressWatchdog;
  readonly #settled = Promise.withResolvers<SnapshotResult>();
  readonly #abort = () => this.#fail(cancelledError(this.#options.signal!));
  #isFinished = false;
  #start: SnapshotStart | undefined;
  /** Pieces buffered until the first message is complete. */
  #piecesBeforeFirstMessage: Uint8Array[] = [];
  #receivedBytes = 0;
  /** Set while the sink applies back-pressure. The stream can end meanwhile, before the sink has all pieces of the last chunk. */
  #pause: Promise<void> | undefined;

  constructor(call: SnapshotCall, onBlob: BlobSink, options: SnapshotOptions) {
    this.#call = call;
    this.#onBlob = onBlob;
    this.#options = options;
    this.result = this.#settled.promise;
    const { signal, stallTimeoutMs = STALL_TIMEOUT_MS } = options;
    this.#watchdog = new ProgressWatchdog(stallTimeoutMs, () =>
      this.#fail(stalledError(call.endpoint, this.#receivedBytes, stallTimeoutMs)),
    );
    call.answer.on('data', (chunk: Buffer) => this.#onData(chunk));
    void call.status.then((status) => this.#onStreamEnd(status));
    signal?.addEventListener('abort', this.#abort, { once: true });
    if (signal?.aborted === true) this.#abort();
  }

  #onData(chunk: Buffer): void {
    if (this.#isFinished) return;
    try {
      const blobPieces = this.#decoder.extractBlobPieces(chunk);
      // A read error in the server can cause an endless run of empty blobs, which must not count as progress.
      if (blobPieces.length === 0) return;
      this.#watchdog.recordProgress();
      for (const piece of blobPieces) this.#receivedBytes += piece.length;
      if (this.#start !== undefined) {
        this.#passToSink(blobPieces, 0);
        return;
      }
      this.#piecesBeforeFirstMessage.push(...blobPieces);
      if (this.#decoder.first !== undefined) this.#onFirstMessage(this.#decoder.first);
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #onFirstMessage({
    blobBytes,
    remaining: remainingDatabaseBytes,
    version: storageVersion,
  }: SnapshotMessage): void {
    this.#start = { bytes: blobBytes + remainingDatabaseBytes + CHECKSUM_BYTES, storageVersion };
    const bufferedBlobPieces = this.#piecesBeforeFirstMessage;
    this.#piecesBeforeFirstMessage = [];
    const onStartPromise = this.#options.onStart?.(this.#start);
    if (onStartPromise === undefined) this.#passToSink(bufferedBlobPieces, 0);
    else this.#pauseUntil(onStartPromise, () => this.#passToSink(bufferedBlobPieces, 0));
  }

  /**
   * Passes pieces to the sink. Returns false if the sink applies back-pressure; the rest is then passed
   * later.
   */
  #passToSink(pieces: readonly Uint8Array[], from: number): boolean {
    for (let pieceIndex = from; pieceIndex < pieces.length && !this.#isFinished; pieceIndex++) {
      const sinkReadyPromise = this.#onBlob(pieces[pieceIndex]!);
      if (sinkReadyPromise !== undefined) {
        this.#pauseUntil(sinkReadyPromise, () => this.#passToSink(pieces, pieceIndex + 1));
        return false;
      }
    }
    return true;
  }

  #pauseUntil(until: Promise<void>, continuation: () => boolean): void {
    this.#call.answer.pause();
    this.#watchdog.suspend();
    const resumeReading = () => {
      this.#pause = undefined;
      if (this.#isFinished) return;
      this.#watchdog.resume();
      if (continuation()) this.#call.answer.resume();
    };
    this.#pause = until.then(resumeReading).catch((error: unknown) => this.#fail(error as Error));
  }

  #onStreamEnd(status: GrpcStatus): void {
    if (this.#isFinished) return;
    const receivedBytes = this.#receivedBytes;
    if (status.code !== GRPC.OK) {
      const error = this.#call.statusToError(status);
      this.#fail(receivedBytes === 0 ? error : interruptedError(error, receivedBytes));
    } else if (this.#start === undefined || receivedBytes !== this.#start.bytes) {
      this.#fail(endedEarlyError(this.#call.endpoint, receivedBytes, this.#start?.bytes));
    } else if (this.#pause !== undefined) {
      void this.#pause.then(() => this.#onStreamEnd(status));
    } else {
      this.#cleanUp();
      this.#settled.resolve({ bytes: receivedBytes, storageVersion: this.#start.storageVersion });
    }
  }

  #fail(error: Error): void {
    this.#cleanUp();
    this.#call.cancel();
    this.#settled.reject(error);
  }

  #cleanUp(): void {
    this.#isFinished = true;
    this.#watchdog.stop();
    this.#options.signal?.removeEventListener('abort', this.#abort);
  }
}

function stalledError(endpoint: string, received: number, timeoutMs: number): EtcdError {
  return new EtcdError(
    'etcd.stalled',
    `${endpoint} sent no snapshot data for ${timeoutMs / 1000} s, after ${received} bytes.`,
    {
      advice: 'Use another member, and check whether this one hangs or cannot read its disk.',
      retryable: true,
      context: { endpoint, received },
    },
  );
}

function interruptedError(cause: EtcdError, received: number): EtcdError {
  if (cause.code === 'etcd.cancelled') return cause;
  return new EtcdError(
    'etcd.snapshot-failed',
    `The snapshot stream was interrupted after ${received} bytes: ${cause.message}`,
    {
      advice: 'Use another member, or try again.',
      retryable: true,
      context: { ...cause.context, received },
      cause,
    },
  );
}

function endedEarlyError(endpoint: string, received: number, expected: number | undefined): EtcdError {
  return new EtcdError(
    'etcd.snapshot-failed',
    `${endpoint} ended its snapshot after ${received} bytes${expected === undefined ? '' : ` of ${expected}`}.`,
    {
      advice: 'Use another member, or try again.',
      retryable: true,
      context: { endpoint, received, expected },
    },
  );
}

/**
 * Fires once if there is no progress for a given time. Reporting progress is cheap because it resets no
 * timer.
 */
class ProgressWatchdog {
  readonly #limitMs: number;
  readonly #onStall: () => void;
  #lastProgressAtMs = performance.now();
  #suspended = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(limitMs: number, onStall: () => void) {
    this.#limitMs = limitMs;
    this.#onStall = onStall;
    this.#scheduleStallCheck(limitMs);
  }

  recordProgress(): void {
    this.#lastProgressAtMs = performance.now();
  }

  /** Stops counting while the reader itself has paused the stream. */
  suspend(): void {
    this.#suspended = true;
  }

  resume(): void {
    this.#suspended = false;
    this.recordProgress();
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #scheduleStallCheck(timeMs: number): void {
    this.#timer = setTimeout(() => {
      const idleMs = this.#suspended ? 0 : performance.now() - this.#lastProgressAtMs;
      if (idleMs >= this.#limitMs) this.#onStall();
      else this.#scheduleStallCheck(this.#limitMs - idleMs);
    }, timeMs);
  }
}

export const SNAPSHOT_PATH = '/etcdserverpb.Maintenance/Snapshot';

/** The fields of a SnapshotResponse other than the blob. */
interface SnapshotMessage {
  readonly blobBytes: number;
  /** The bytes of the database file that are still to come, excluding the checksum. */
  readonly remaining: number;
  /** The storage version, such as `3.6.0`; empty before etcd 3.6. */
  readonly version: string;
}

/** The decoder's state: what the next byte belongs to. */
type DecoderState = 'prefix' | 'tag' | 'varint' | 'length' | 'blob' | 'text' | 'skipped';

/** SnapshotResponse: 1 header (never filled in), 2 remaining_bytes, 3 blob, 4 version. */
const REMAINING = 2;
const BLOB = 3;
const VERSION = 4;
/**
 * etcd sends 32 KiB per message (snapshotSendBufferSize). The limit matters because the first message is
 * buffered.
 */
const MAX_MESSAGE_BYTES = 1024 * 1024;
/** The size limit of the version field in bytes, which is longer than any real version. */
const TEXT_LIMIT = 64;

/**
 * Extracts the blobs from a stream of length-prefixed SnapshotResponse messages, however it is split into
 * chunks. Messages are never reassembled: blobs are returned as views into the input. At 400 MB/s and more,
 * copying and the resulting garbage would cost more than the rest of the client.
 */
export class SnapshotDecoder {
  /** The fields of the first message, once it is complete. */
  first: SnapshotMessage | undefined;

  #state: DecoderState = 'prefix';
  #prefixAt = 0;
  /** The remaining bytes of the current message. */
  #messageLeft = 0;
  #fieldLeft = 0;
  #field = 0;
  /** The varint being read, and the weight of its next seven bits. */
  #value = 0;
  #weight = 1;
  #blobBytes = 0;
  #remaining = 0;
  #text = '';

  /**
   * Returns the blob bytes in `chunk`, in order.
   *
   * @throws EtcdError `etcd.bad-response`
   */
  extractBlobPieces(chunk: Uint8Array): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    let offset = 0;
    while (offset < chunk.length) {
      switch (this.#state) {
        case 'prefix':
          this.#consumePrefixByte(chunk[offset++]!);
          break;
        case 'tag':
        case 'varint':
        case 'length':
          this.#consumeVarintByte(chunk[offset++]!);
          break;
        case 'blob':
        case 'text':
        case 'skipped': {
          const end = Math.min(offset + this.#fieldLeft, chunk.length);
          const piece = chunk.subarray(offset, end);
          if (this.#state === 'blob') pieces.push(piece);
          else if (this.#state === 'text') this.#text += Buffer.from(piece).toString('latin1');
          this.#fieldLeft -= piece.length;
          this.#messageLeft -= piece.length;
          offset = end;
          if (this.#fieldLeft === 0) this.#endField();
          break;
        }
      }
    }
    return pieces;
  }

  /** Reads the gRPC prefix: a compression flag and a four-byte length. */
  #consumePrefixByte(byte: number): void {
    if (this.#prefixAt === 0) {
      if (byte !== 0) throw malformedStreamError('a compressed message');
      this.#messageLeft = 0;
    } else {
      this.#messageLeft = this.#messageLeft * 256 + byte;
    }
    if (++this.#prefixAt <= 4) return;
    this.#prefixAt = 0;
    this.#state = 'tag';
    if (this.#messageLeft > MAX_MESSAGE_BYTES) {
      throw malformedStreamError(`a message of ${this.#messageLeft} bytes, where etcd sends about 32 KB`);
    }
    if (this.#messageLeft === 0) this.#endMessage();
  }

  #consumeVarintByte(byte: number): void {
    if (--this.#messageLeft < 0) throw malformedStreamError('a field that is longer than its message');
    this.#value += (byte & 0x7f) * this.#weight;
    this.#weight *= 128;
    if (this.#weight > 2 ** 70) throw malformedStreamError('a number of more than 64 bits');
    if (byte >= 0x80) {
      if (this.#messageLeft === 0) throw malformedStreamError('a truncated field');
      return;
    }
    const value = this.#value;
    this.#value = 0;
    this.#weight = 1;
    if (this.#state === 'tag') this.#beginField(value);
    else if (this.#state === 'length') this.#beginFieldPayload(value);
    else {
      if (this.#field === REMAINING) this.#remaining = value;
      this.#endField();
    }
  }

  #beginField(tag: number): void {
    this.#field = Math.floor(tag / 8);
    switch (tag % 8) {
      case 0:
        this.#state = 'varint';
        break;
      case 1:
        this.#beginFieldPayload(8);
        break;
      case 2:
        this.#state = 'length';
        break;
      case 5:
        this.#beginFieldPayload(4);
        break;
      default:
        throw malformedStreamError(`a field of wire type ${tag % 8}`);
    }
    if (this.#messageLeft === 0 && this.#state !== 'prefix') throw malformedStreamError('a truncated field');
  }

  #beginFieldPayload(length: number): void {
    const isLengthDelimited = this.#state === 'length';
    if (length > this.#messageLeft) throw malformedStreamError('a field that is longer than its message');
    this.#fieldLeft = length;
    this.#state = 'skipped';
    if (isLengthDelimited && this.#field === BLOB) {
      this.#state = 'blob';
      this.#blobBytes += length;
    } else if (isLengthDelimited && this.#field === VERSION && length <= TEXT_LIMIT) {
      this.#state = 'text';
      this.#text = '';
    }
    if (length === 0) this.#endField();
  }

  #endField(): void {
    this.#state = 'tag';
    if (this.#messageLeft === 0) this.#endMessage();
  }

  #endMessage(): void {
    this.first ??= { blobBytes: this.#blobBytes, remaining: this.#remaining, version: this.#text };
    this.#blobBytes = 0;
    this.#remaining = 0;
    this.#state = 'prefix';
  }
}

function malformedStreamError(detail: string): EtcdError {
  return new EtcdError('etcd.bad-response', `The snapshot stream cannot be decoded: it has ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}

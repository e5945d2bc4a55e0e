import { type FileHandle } from 'node:fs/promises';

/** Parts per `writev` call. Only one call runs at a time, because file systems serialise writes to a file. */
const PARTS_PER_WRITE = 4;
/** The maximum number of parts that have been accepted but not yet written. */
export const MAX_PARTS_IN_FLIGHT = 2 * PARTS_PER_WRITE;
/**
 * The file is flushed each time this many bytes have been written. One flush at the end would take as long as the rest
 * of the restore.
 */
const FLUSH_BYTES = 32 * 1024 * 1024;

/** Writes a file sequentially in the background while the caller produces the next parts. */
export class PipelinedFileWriter {
  readonly #handle: FileHandle;
  readonly #flushes: boolean;
  #gathered: Buffer[] = [];
  #pendingWrite: Promise<void> | undefined;
  #flushing: Promise<void> | undefined;
  #bytesSubmitted = 0;
  #flushed = 0;
  /** The number of bytes added so far. */
  bytes = 0;

  constructor(handle: FileHandle, { flushes = true }: { readonly flushes?: boolean } = {}) {
    this.#flushes = flushes;
    this.#handle = handle;
  }

  /**
   * Adds the next part. The caller must not modify it until {@link MAX_PARTS_IN_FLIGHT} more parts have been
   * added.
   */
  async add(part: Buffer): Promise<void> {
    this.#gathered.push(part);
    this.bytes += part.length;
    if (this.#gathered.length === PARTS_PER_WRITE) await this.#startNextWrite();
  }

  /** Waits until everything is written and, unless flushing is off, on disk. */
  async finish(): Promise<void> {
    await this.#startNextWrite();
    await this.waitForPendingIo();
    if (this.#flushes) await this.#handle.sync();
  }

  /** Waits for the pending write and flush. @throws the first of their errors */
  async waitForPendingIo(): Promise<void> {
    const results = await Promise.allSettled([this.#pendingWrite, this.#flushing]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Waits for the previous write, then starts writing the gathered parts. */
  async #startNextWrite(): Promise<void> {
    await this.#pendingWrite;
    if (this.#flushes && this.#bytesSubmitted - this.#flushed >= FLUSH_BYTES) await this.#startNextFlush();
    this.#pendingWrite = writeAll(this.#handle, this.#gathered, this.#bytesSubmitted);
    // A failure is thrown when this promise is awaited before the next write.
    this.#pendingWrite.catch(() => undefined);
    this.#gathered = [];
    this.#bytesSubmitted = this.bytes;
  }

  /**
   * Awaits the previous flush first. The system reports a write-back error only once, so no result may be
   * dropped.
   */
  async #startNextFlush(): Promise<void> {
    await this.#flushing;
    this.#flushed = this.#bytesSubmitted;
    this.#flushing = this.#handle.datasync();
    this.#flushing.catch(() => undefined);
  }
}

async function writeAll(handle: FileHandle, parts: readonly Buffer[], position: number): Promise<void> {
  let offset = position;
  for (let remainingParts = parts; remainingParts.length > 0;) {
    const { bytesWritten } = await handle.writev(remainingParts, offset);
    offset += bytesWritten;
    remainingParts = dropLeadingBytes(remainingParts, bytesWritten);
  }
}

/** Returns the parts without their first `bytes` bytes. */
function dropLeadingBytes(parts: readonly Buffer[], bytes: number): readonly Buffer[] {
  let [firstPart, ...otherParts] = parts;
  let bytesLeftToDrop = bytes;
  while (firstPart !== undefined && firstPart.length <= bytesLeftToDrop) {
    bytesLeftToDrop -= firstPart.length;
    [firstPart, ...otherParts] = otherParts;
  }
  return firstPart === undefined ? [] : [firstPart.subarray(bytesLeftToDrop), ...otherParts];
}

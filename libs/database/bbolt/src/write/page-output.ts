import { toDataView } from '../format/bytes.ts';
import { BATCH_BYTES } from './tree-packer.ts';

/**
 * Receives the next bytes of the file, up to 1 MiB. The writer reuses the buffer after the sink returns,
 * unless it was given a {@link BatchMemory}. Without one, a sink that needs the bytes for longer must copy
 * them.
 */
export type BoltSink = (bytes: Uint8Array) => void;

/**
 * Supplies the buffer for the next batch, {@link BATCH_BYTES} long and with any contents. The sink owns each
 * buffer that it receives until this function supplies that buffer again.
 */
export type BatchMemory = () => Uint8Array;

/** Collects the bytes of the file into batches and passes them to the sink in order. */
export class PageOutput {
  /** The current batch. Pages are written into it at the offset that `reserve` returns. */
  buffer: Uint8Array;
  view: DataView;
  /** The number of bytes passed to the sink. */
  emitted = 0;
  private usedBytes = 0;
  private readonly sink: BoltSink;
  private readonly memory: BatchMemory | undefined;

  constructor(sink: BoltSink, memory?: BatchMemory) {
    this.sink = sink;
    this.memory = memory;
    this.buffer = memory === undefined ? new Uint8Array(BATCH_BYTES) : memory();
    this.view = toDataView(this.buffer);
  }

  /**
   * Reserves `length` contiguous bytes, at most {@link BATCH_BYTES}, and returns their offset. They are not
   * zeroed.
   */
  reserve(length: number): number {
    if (this.usedBytes + length > BATCH_BYTES) this.flush();
    const start = this.usedBytes;
    this.usedBytes += length;
    return start;
  }

  /** Releases the last `length` reserved bytes. */
  unreserve(length: number): void {
    this.usedBytes -= length;
  }

  /** Appends bytes of any length, across batches if necessary. */
  append(bytes: Uint8Array): void {
    for (let bytesDone = 0; bytesDone < bytes.length;) {
      const partLength = Math.min(bytes.length - bytesDone, this.flushIfFullAndGetFreeBytes());
      this.buffer.set(bytes.subarray(bytesDone, bytesDone + partLength), this.reserve(partLength));
      bytesDone += partLength;
    }
  }

  writeZeros(length: number): void {
    for (let bytesLeft = length; bytesLeft > 0;) {
      const partLength = Math.min(bytesLeft, this.flushIfFullAndGetFreeBytes());
      const start = this.reserve(partLength);
      this.buffer.fill(0, start, start + partLength);
      bytesLeft -= partLength;
    }
  }

  flush(): void {
    const batch = this.buffer.subarray(0, this.usedBytes);
    // Reset before calling the sink. If the sink throws, the file is too short, which `finish` reports.
    this.usedBytes = 0;
    const { length } = batch;
    if (length === 0) return;
    // The length was read above because the sink may transfer a caller-supplied buffer to another thread.
    this.sink(batch);
    this.emitted += length;
    if (this.memory === undefined) return;
    this.buffer = this.memory();
    this.view = toDataView(this.buffer);
  }

  private flushIfFullAndGetFreeBytes(): number {
    if (this.usedBytes === BATCH_BYTES) this.flush();
    return BATCH_BYTES - this.usedBytes;
  }
}

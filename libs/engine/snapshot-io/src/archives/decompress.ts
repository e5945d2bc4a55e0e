import { type FileHandle } from 'node:fs/promises';
import { pipeline, Readable, type Transform } from 'node:stream';
import { createGunzip, createInflate, createZstdDecompress } from 'node:zlib';
import { LzwCutOff, LzwError, unpackLzw } from './lzw.ts';

/**
 * The compression or archive format of a file. It is detected from the content, because suffixes are
 * unreliable.
 */
export type Packing = 'none' | 'gzip' | 'zlib' | 'lzw' | 'zstd' | 'zip' | 'tar';

/** A stream of bytes. Each part is valid only until the next one is requested. */
export type Parts = AsyncGenerator<Uint8Array, void, undefined>;

/**
 * LZW has no magic number. But every database starts with the same bytes, so its compressed form does too.
 * These bytes are the output of Go's `compress/lzw` with the least significant bit first, which etcd-backup-restore uses.
 */
const LZW_OF_DATABASE = [0x00, 0x01, 0x08];

export function detectCompressionByMagic(head: Uint8Array): Exclude<Packing, 'tar'> {
  const beginsWith = (bytes: readonly number[]): boolean => bytes.every((byte, at) => head[at] === byte);
  if (beginsWith([0x1f, 0x8b])) return 'gzip';
  if (beginsWith([0x28, 0xb5, 0x2f, 0xfd])) return 'zstd';
  if (beginsWith([0x50, 0x4b, 0x03, 0x04]) || beginsWith([0x50, 0x4b, 0x05, 0x06])) return 'zip';
  if (beginsWith(LZW_OF_DATABASE)) return 'lzw';
  const [method = 0, flags = 0] = head;
  // RFC 1950: 0x78 is deflate with a 32 KiB window, and the two header bytes form a multiple of 31.
  return method === 0x78 && ((method << 8) | flags) % 31 === 0 ? 'zlib' : 'none';
}

/** A file cannot be decompressed or extracted. `isCutOff` is true if it is truncated. */
export class PackedError extends Error {
  readonly isCutOff: boolean;

  constructor(
    message: string,
    { isCutOff, cause }: { readonly isCutOff: boolean; readonly cause?: unknown },
  ) {
    super(message, { cause });
    this.isCutOff = isCutOff;
  }
}

/** An archive contains no snapshot, or more than one. */
export class NotOneSnapshot extends Error {}

const PART_BYTES = 1024 * 1024;

/**
 * Yields the decompressed bytes of a file.
 *
 * @throws PackedError; system errors from reading the file
 */
export async function* decompressParts(packed: Parts, packing: Exclude<Packing, 'zip' | 'tar'>): Parts {
  if (packing === 'none') yield* packed;
  else if (packing === 'lzw') yield* translateUnpackingErrors(unpackLzw(packed));
  else yield* translateUnpackingErrors(pipeThroughDecompressor(packed, packing));
}

/**
 * Reads a file or a pipe to its end. It avoids the handle's own read stream, because abandoning that stream would close
 * the handle.
 */
export async function* readFileInParts(handle: FileHandle): Parts {
  const buffer = Buffer.allocUnsafe(PART_BYTES);
  for (;;) {
    const { bytesRead } = await handle.read(buffer, 0, PART_BYTES, null);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
  }
}

/** Copies each part, because the producer reuses its buffers while the stream reads ahead. */
export function toReadable(parts: Parts): Readable {
  async function* copyEachPart(): Parts {
    for await (const part of parts) yield Buffer.from(part);
  }
  return Readable.from(copyEachPart(), { highWaterMark: 1 });
}

function pipeThroughDecompressor(packed: Parts, packing: 'gzip' | 'zlib' | 'zstd'): AsyncIterable<Buffer> {
  const options = { chunkSize: PART_BYTES };
  const decompressor: Transform = {
    gzip: () => createGunzip(options),
    zlib: () => createInflate(options),
    zstd: () => createZstdDecompress(options),
  }[packing]();
  // The callback can ignore errors, because they also reach the reader of the decompressor.
  pipeline(toReadable(packed), decompressor, () => undefined);
  return decompressor as AsyncIterable<Buffer>;
}

/** Translates the errors of decompressors and archive readers into `PackedError`. */
export async function* translateUnpackingErrors<Part>(
  parts: AsyncIterable<Part>,
): AsyncGenerator<Part, void, undefined> {
  try {
    yield* parts;
  } catch (cause) {
    if (cause instanceof PackedError) throw cause;
    const { code = '', message, syscall } = cause as NodeJS.ErrnoException;
    if (
      code === 'Z_BUF_ERROR' ||
      /^unexpected (EOF|end of data)$/i.test(message) ||
      cause instanceof LzwCutOff
    ) {
      throw new PackedError('it ends in the middle of its compressed or archived data', {
        isCutOff: true,
        cause,
      });
    }
    // The errors of yauzl and tar-stream have no code.
    const isDecompressionError =
      cause instanceof LzwError || (syscall === undefined && (code === '' || /^Z(STD)?_/.test(code)));
    if (isDecompressionError && !(cause instanceof TypeError)) {
      throw new PackedError(`its compressed or archived data is invalid (${message})`, {
        isCutOff: false,
        cause,
      });
    }
    throw cause;
  }
}

/** Returns the first bytes of a stream, and a stream that starts from the beginning again. */
export async function peekFirstBytes(
  parts: Parts,
  byteCount: number,
): Promise<{ readonly head: Buffer; readonly parts: Parts }> {
  const { head } = await consumeFirstBytes(parts, byteCount);
  async function* replayHeadAndRest(): Parts {
    try {
      yield head;
      yield* parts;
    } finally {
      await parts.return();
    }
  }
  return { head, parts: replayHeadAndRest() };
}

/** Returns the first bytes of a stream, or all of a shorter one, and closes the stream. */
export async function readFirstBytesAndClose(
  parts: AsyncGenerator<Uint8Array, void, undefined>,
  byteCount: number,
): Promise<Buffer> {
  const { head } = await consumeFirstBytes(parts, byteCount);
  await parts.return();
  return head;
}

/**
 * Consumes at least `byteCount` bytes of a stream, unless it ends earlier. The rest remains readable from
 * `parts`.
 */
export async function consumeFirstBytes(
  parts: AsyncGenerator<Uint8Array, void, undefined>,
  byteCount: number,
): Promise<{ readonly head: Buffer; readonly hasEnded: boolean }> {
  const takenParts: Buffer[] = [];
  let consumedByteCount = 0;
  while (consumedByteCount < byteCount) {
    const nextPartResult = await parts.next();
    if (nextPartResult.done === true) return { head: Buffer.concat(takenParts), hasEnded: true };
    // Copy the part, because it is valid only until the next one is requested.
    takenParts.push(Buffer.from(nextPartResult.value));
    consumedByteCount += nextPartResult.value.length;
  }
  return { head: Buffer.concat(takenParts), hasEnded: false };
}

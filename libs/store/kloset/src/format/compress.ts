import { promisify } from 'node:util';
import { isMarkedAsUntransferable } from 'node:worker_threads';
import { constants, zstdCompressSync, zstdDecompress, zstdDecompressSync } from 'node:zlib';

/** The smallest output buffer for zlib. A buffer that holds the whole output avoids a concatenation. */
const MIN_BUFFER = 16 * 1024;

/** The most memory to allocate up front, because the declared size may be false. It holds a chunk that ends with a large value. */
const MAX_BUFFER = 10 * 1024 * 1024;

/** The default window size of the low compression levels. */
const SMALL_WINDOW = 2 * 1024 * 1024;

/** An 8 MiB window covers a whole chunk. It finds distant repetitions at no measurable cost. */
const WINDOW_LOG = 23;

/** Compresses into one Zstandard frame (RFC 8878). */
export function compress(bytes: Uint8Array, level = 3): Buffer {
  return zstdCompressSync(bytes, {
    params: {
      [constants.ZSTD_c_compressionLevel]: level,
      [constants.ZSTD_c_contentSizeFlag]: 1,
      ...(bytes.length > SMALL_WINDOW ? { [constants.ZSTD_c_windowLog]: WINDOW_LOG } : {}),
    },
    pledgedSrcSize: bytes.length,
    chunkSize: clampBufferSize(bytes.length / 4),
  });
}

/** @param size the exact size of the output. It stops a malicious frame from exhausting memory. */
export function decompress(bytes: Uint8Array, size: number): Buffer {
  return requireDecompressedSize(zstdDecompressSync(bytes, buildDecompressOptions(size)), size);
}

const decompressInPool = promisify(zstdDecompress);

/** Like {@link decompress}, but runs in Node's thread pool. */
export async function decompressAsync(bytes: Uint8Array, size: number): Promise<Buffer> {
  return requireDecompressedSize(await decompressInPool(bytes, buildDecompressOptions(size)), size);
}

function buildDecompressOptions(size: number): { maxOutputLength: number; chunkSize: number } {
  // Without some slack, zlib allocates a second buffer only to find that no output remains.
  return { maxOutputLength: Math.max(1, size), chunkSize: clampBufferSize(size + 64) };
}

function requireDecompressedSize(decompressed: Buffer, size: number): Buffer {
  if (decompressed.length !== size)
    throw new RangeError(`decompressed to ${decompressed.length} bytes instead of ${size}`);
  return decompressed;
}

function clampBufferSize(size: number): number {
  return Math.ceil(Math.min(MAX_BUFFER, Math.max(MIN_BUFFER, size)));
}

/**
 * RFC 8878, 3.1.1: a frame is a header followed by blocks, and a block may be uncompressed. Blocks never
 * refer to bytes before the start of their frame, so raw blocks can be inserted in front of them.
 */
const MAGIC = [0x28, 0xb5, 0x2f, 0xfd];
const WINDOW = (WINDOW_LOG - 10) << 3;
/** This header has no content size, which distinguishes it from the frames of {@link compress}. */
const JOINED_HEADER = Buffer.from([...MAGIC, 0x00, WINDOW]);
const MAX_BLOCK = 128 * 1024;

/**
 * Builds one frame from plain bytes followed by an existing frame, without compressing anything.
 *
 * @param frame the output of {@link compress}
 * @returns the parts of the new frame
 */
export function prependUncompressedBytesToFrame(plainBytes: Uint8Array, frame: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [JOINED_HEADER];
  for (let offset = 0; offset < plainBytes.length; offset += MAX_BLOCK) {
    const block = plainBytes.subarray(offset, offset + MAX_BLOCK);
    const rawBlockHeader = Buffer.alloc(3);
    rawBlockHeader.writeUIntLE(block.length << 3, 0, 3);
    parts.push(rawBlockHeader, block);
  }
  const frameHeaderDescriptor = frame[MAGIC.length]!;
  const hasWindowDescriptor = (frameHeaderDescriptor & 0x20) === 0;
  const contentSizeFieldLength = [hasWindowDescriptor ? 0 : 1, 2, 4, 8][frameHeaderDescriptor >>> 6]!;
  return [...parts, frame.subarray(MAGIC.length + 1 + Number(hasWindowDescriptor) + contentSizeFieldLength)];
}

/**
 * Reverses {@link prependUncompressedBytesToFrame} without decompressing anything.
 *
 * @param sizes the size of the plain bytes and the decompressed size of the rest
 * @returns undefined if {@link prependUncompressedBytesToFrame} did not build this frame
 */
export function splitUncompressedBytesFromFrame(
  joinedBytes: Buffer,
  [plainLength, frameContentSize]: readonly [number, number],
): { readonly plain: Buffer; readonly frame: Buffer } | undefined {
  let offset = JOINED_HEADER.length;
  if (!JOINED_HEADER.equals(joinedBytes.subarray(0, offset))) return undefined;
  const blocks: Buffer[] = [];
  for (let bytesLeft = plainLength; bytesLeft > 0; bytesLeft -= MAX_BLOCK) {
    const blockSize = Math.min(bytesLeft, MAX_BLOCK);
    if (offset + 3 + blockSize > joinedBytes.length || joinedBytes.readUIntLE(offset, 3) !== blockSize << 3)
      return undefined;
    blocks.push(joinedBytes.subarray(offset + 3, (offset += 3 + blockSize)));
  }
  // The descriptor 0x80 declares a four-byte content size.
  const rebuiltFrameHeader = Buffer.from([...MAGIC, 0x80, WINDOW, 0, 0, 0, 0]);
  rebuiltFrameHeader.writeUInt32LE(frameContentSize, JOINED_HEADER.length);
  return {
    plain: Buffer.concat(blocks),
    frame: Buffer.concat([rebuiltFrameHeader, joinedBytes.subarray(offset)]),
  };
}

/** Buffers up to this size are left to the garbage collector. */
const SMALL_BYTES = 64 * 1024;

/**
 * Frees the memory of a large buffer immediately. No view of the buffer may be used afterwards. The garbage
 * collector would free it much later, because it sees only a small object.
 */
export function releaseBuffer({ buffer }: Uint8Array): void {
  // Node marks its shared pool, which must not be detached.
  if (buffer instanceof ArrayBuffer && buffer.byteLength > SMALL_BYTES && !isMarkedAsUntransferable(buffer))
    buffer.transfer(0);
}

/* Copies files between the operator's machine and the hosts, in compressed blocks. */
import { type FileHandle, open, rename } from 'node:fs/promises';
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import { tuneGcForStreaming } from '@etcd-kloset/snapshot-io';
import { removeTree } from '@etcd-kloset/restore';

const BLOCK_BYTES = 4 * 1024 * 1024;
/** Several blocks are sent at once, to keep a high-latency connection busy. */
const BLOCKS_IN_FLIGHT = 3;

function compress(bytes: Uint8Array): Promise<Buffer> {
  // Use the block size as the chunk size, because the default of 16 kB doubles the CPU time.
  const options = { chunkSize: BLOCK_BYTES, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
  return promisify(zstdCompress)(bytes, options);
}

function decompress(bytes: Uint8Array): Promise<Buffer> {
  return promisify(zstdDecompress)(bytes, { chunkSize: BLOCK_BYTES, maxOutputLength: BLOCK_BYTES });
}

/** The host's side of a transfer. One file is received at a time, and it gets its name when it is complete. */
export interface FileOperations {
  beginFile(request: { file: string; mode: number }): Promise<void>;
  writeBlock(request: { offset: number; block: Uint8Array }): Promise<void>;
  endFile(): Promise<void>;
  /** Undefined at the end of the file. */
  readBlock(request: { file: string; offset: number }): Promise<Uint8Array | undefined>;
}

export function createFileOperations(): FileOperations {
  let incomingFile: { readonly file: string; readonly handle: FileHandle } | undefined;
  return {
    async beginFile({ file, mode }) {
      tuneGcForStreaming();
      await removeTree(`${file}.new`);
      incomingFile = { file, handle: await open(`${file}.new`, 'wx', mode) };
    },
    async writeBlock({ offset, block }) {
      const bytes = await decompress(block);
      for (let copiedBytes = 0; copiedBytes < bytes.length;) {
        copiedBytes += (
          await incomingFile!.handle.write(
            bytes,
            copiedBytes,
            bytes.length - copiedBytes,
            offset + copiedBytes,
          )
        ).bytesWritten;
      }
    },
    async endFile() {
      const { file, handle } = incomingFile!;
      await handle.close();
      await rename(`${file}.new`, file);
    },
    async readBlock({ file, offset }) {
      const handle = await open(file, 'r');
      const { buffer, bytesRead } = await handle
        .read(Buffer.allocUnsafe(BLOCK_BYTES), 0, BLOCK_BYTES, offset)
        .finally(() => handle.close());
      return bytesRead === 0 ? undefined : compress(buffer.subarray(0, bytesRead));
    },
  };
}

export interface Destination {
  readonly host: FileOperations;
  readonly file: string;
}

/** Sends the same bytes to several hosts. They are read and compressed once. */
export async function sendFile(
  parts: AsyncIterable<Uint8Array>,
  destinations: readonly Destination[],
  {
    mode = 0o600,
    onProgress,
  }: { readonly mode?: number; readonly onProgress?: (bytes: number) => void } = {},
): Promise<void> {
  tuneGcForStreaming();
  await Promise.all(destinations.map(({ host, file }) => host.beginFile({ file, mode })));
  const sendBlock = async ({ offset, bytes }: Block): Promise<void> => {
    const compressedBlock = await compress(bytes);
    await Promise.all(destinations.map(({ host }) => host.writeBlock({ offset, block: compressedBlock })));
  };
  const pendingSends: Promise<void>[] = [];
  for await (const block of cutIntoBlocks(parts)) {
    const pendingSend = sendBlock(block).then(() => onProgress?.(block.offset + block.bytes.length));
    // Prevent an unhandled rejection. A failure is thrown later, when this promise is awaited.
    pendingSend.catch(() => undefined);
    if (pendingSends.push(pendingSend) >= BLOCKS_IN_FLIGHT) await pendingSends.shift();
  }
  await Promise.all(pendingSends);
  await Promise.all(destinations.map(({ host }) => host.endFile()));
}

export async function* receiveFile(host: FileOperations, file: string): AsyncGenerator<Uint8Array> {
  for (
    let offset = 0, compressedBlock;
    (compressedBlock = await host.readBlock({ file, offset })) !== undefined;
  ) {
    const bytes = await decompress(compressedBlock);
    offset += bytes.length;
    yield bytes;
  }
}

interface Block {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

async function* cutIntoBlocks(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Block> {
  let [offset, filledBytes] = [0, 0];
  let blockBuffer = Buffer.allocUnsafe(BLOCK_BYTES);
  for await (const part of parts) {
    for (let offsetInPart = 0; offsetInPart < part.length;) {
      const piece = part.subarray(offsetInPart, offsetInPart + BLOCK_BYTES - filledBytes);
      blockBuffer.set(piece, filledBytes);
      offsetInPart += piece.length;
      filledBytes += piece.length;
      if (filledBytes < BLOCK_BYTES) continue;
      yield { offset, bytes: blockBuffer };
      [offset, filledBytes, blockBuffer] = [offset + filledBytes, 0, Buffer.allocUnsafe(BLOCK_BYTES)];
    }
  }
  if (filledBytes > 0) yield { offset, bytes: blockBuffer.subarray(0, filledBytes) };
}

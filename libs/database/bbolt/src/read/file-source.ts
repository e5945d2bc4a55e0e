import { readSync } from 'node:fs';

import { BoltError } from '../bolt-error.ts';
import { requireRangeInFile, truncatedError, type ByteSource } from './byte-source.ts';

interface FileSourceOptions {
  /** The size of the cache. Default: 4 MiB. It is always at least twice the read-ahead. */
  readonly cacheBytes?: number;
  /** The size of one read during sequential access. Default: 1 MiB. */
  readonly readAheadBytes?: number;
}

const BLOCK = 16 * 1024;
const NONE = -1;

/**
 * Reads a file through its descriptor, which the caller must close. The file must not shrink.
 * The cache is a ring buffer of 16 KiB blocks. A random read fetches only one block, because the leaves of a
 * long-lived bbolt file are scattered. Sequential reads double the read-ahead each time. A range whose blocks
 * are not adjacent in the ring is assembled in a separate buffer, which grows to the largest such range.
 */
export function createCachedFileSource(
  fd: number,
  size: number,
  options: FileSourceOptions = {},
): ByteSource {
  const maxReadAheadBlocks = Math.max(1, Math.ceil((options.readAheadBytes ?? 1024 * 1024) / BLOCK));
  const slotCount = Math.max(
    2 * maxReadAheadBlocks,
    Math.ceil((options.cacheBytes ?? 4 * 1024 * 1024) / BLOCK),
  );
  const ringBuffer = new Uint8Array(slotCount * BLOCK);
  const blockBySlot = new Array<number>(slotCount).fill(NONE);
  const slotByBlock = new Map<number, number>();
  let nextSlot = 0;
  let nextSequentialBlockIndex = NONE;
  let readAheadBlocks = 1;
  let scratchBuffer = new Uint8Array(0);

  /** Returns the slot of `blockIndex` in the ring, and reads the block first if it is not cached. */
  function loadBlock(blockIndex: number): number {
    const cachedSlot = slotByBlock.get(blockIndex);
    if (cachedSlot !== undefined) return cachedSlot;
    readAheadBlocks =
      blockIndex === nextSequentialBlockIndex ? Math.min(readAheadBlocks * 2, maxReadAheadBlocks) : 1;
    if (nextSlot + readAheadBlocks > slotCount) nextSlot = 0;
    const firstSlot = nextSlot;
    const fileOffset = blockIndex * BLOCK;
    const length = Math.min(readAheadBlocks * BLOCK, size - fileOffset);
    const slotCountToFill = Math.ceil(length / BLOCK);
    for (let slot = firstSlot; slot < firstSlot + slotCountToFill; slot++) evictSlot(slot);
    readFully(fd, ringBuffer, firstSlot * BLOCK, length, fileOffset, size);
    for (let i = 0; i < slotCountToFill; i++) {
      slotByBlock.set(blockIndex + i, firstSlot + i);
      blockBySlot[firstSlot + i] = blockIndex + i;
    }
    nextSlot = firstSlot + slotCountToFill;
    nextSequentialBlockIndex = blockIndex + slotCountToFill;
    return firstSlot;
  }

  function evictSlot(slot: number): void {
    const blockIndex = blockBySlot[slot]!;
    if (slotByBlock.get(blockIndex) === slot) slotByBlock.delete(blockIndex);
    blockBySlot[slot] = NONE;
  }

  /** Reads a large range without the ring, because it would evict everything else. */
  function readUncached(position: number, length: number): Uint8Array {
    if (scratchBuffer.length < length) scratchBuffer = new Uint8Array(length);
    readFully(fd, scratchBuffer, 0, length, position, size);
    return scratchBuffer.subarray(0, length);
  }

  function readAcrossBlocks(position: number, length: number, firstSlot: number): Uint8Array {
    const firstBlock = Math.floor(position / BLOCK);
    const lastBlock = Math.floor((position + length - 1) / BLOCK);
    let isContiguous = true;
    for (let blockIndex = firstBlock + 1; blockIndex <= lastBlock && isContiguous; blockIndex++) {
      isContiguous = slotByBlock.get(blockIndex) === firstSlot + blockIndex - firstBlock;
    }
    if (isContiguous) {
      const ringOffset = firstSlot * BLOCK + (position - firstBlock * BLOCK);
      return ringBuffer.subarray(ringOffset, ringOffset + length);
    }
    if (scratchBuffer.length < length) scratchBuffer = new Uint8Array(length);
    for (let bytesDone = 0; bytesDone < length;) {
      const blockIndex = Math.floor((position + bytesDone) / BLOCK);
      const offsetInBlock = position + bytesDone - blockIndex * BLOCK;
      const partLength = Math.min(BLOCK - offsetInBlock, length - bytesDone);
      const ringOffset = loadBlock(blockIndex) * BLOCK + offsetInBlock;
      scratchBuffer.set(ringBuffer.subarray(ringOffset, ringOffset + partLength), bytesDone);
      bytesDone += partLength;
    }
    return scratchBuffer.subarray(0, length);
  }

  return {
    size,
    read(position, length) {
      requireRangeInFile(position, length, size);
      if (length === 0) return ringBuffer.subarray(0, 0);
      if (length > (slotCount * BLOCK) / 4) return readUncached(position, length);
      const blockIndex = Math.floor(position / BLOCK);
      const slot = loadBlock(blockIndex);
      const offsetInBlock = position - blockIndex * BLOCK;
      if (offsetInBlock + length > BLOCK) return readAcrossBlocks(position, length, slot);
      const ringOffset = slot * BLOCK + offsetInBlock;
      return ringBuffer.subarray(ringOffset, ringOffset + length);
    },
  };
}

function readFully(
  fd: number,
  target: Uint8Array,
  offset: number,
  length: number,
  position: number,
  size: number,
): void {
  for (let bytesDone = 0; bytesDone < length;) {
    let bytesRead: number;
    try {
      bytesRead = readSync(fd, target, offset + bytesDone, length - bytesDone, position + bytesDone);
    } catch (cause) {
      throw new BoltError('bbolt.read', 'The bbolt file could not be read.', {
        advice: 'Check the disk that holds the file.',
        context: { position: position + bytesDone, length: length - bytesDone, size },
        cause,
      });
    }
    if (bytesRead === 0) throw truncatedError(position, length, position + bytesDone);
    bytesDone += bytesRead;
  }
}

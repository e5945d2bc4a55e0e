/* A chunk's live map is a bitmap of the rows that a snapshot uses. */
import { type RowChunk } from '../format/snapshot-map.ts';

/** Collects which rows of one of the parent's chunks the new snapshot reuses. */
export interface ChunkUse {
  readonly chunk: RowChunk;
  readonly bits: Uint8Array;
  rows: number;
  /** The total size of the keys and values of the chunk's live rows. */
  bytes: number;
}

export function createEmptyLiveRowTrackers(chunks: readonly RowChunk[]): ChunkUse[] {
  return chunks.map((chunk) => ({
    chunk,
    bits: new Uint8Array(Math.ceil(chunk.rows / 8)),
    rows: 0,
    bytes: 0,
  }));
}

export function markRowLive(chunkUse: ChunkUse, row: number, size: number): void {
  chunkUse.bits[row >>> 3]! |= 1 << (row & 7);
  chunkUse.rows++;
  chunkUse.bytes += size;
}

/** The chunk with its live map, for the new snapshot's record. */
export function withLiveMap(chunkUse: ChunkUse): RowChunk {
  return { ...chunkUse.chunk, live: chunkUse.rows === chunkUse.chunk.rows ? undefined : chunkUse.bits };
}

/** @param row the row's index in revision order */
export function isRowLive(live: RowChunk['live'], row: number): boolean {
  return live === undefined || (live[row >>> 3]! & (1 << (row & 7))) !== 0;
}

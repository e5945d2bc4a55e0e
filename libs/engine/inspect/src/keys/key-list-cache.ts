import { createHash } from 'node:crypto';
import { deserialize, serialize } from 'node:v8';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { cacheKeyList, readCachedKeyList, type RowChunk, type SnapshotMap } from '@etcd-kloset/kloset';
import { createEventLoopYielder, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { toKeyBounds, type KeyRange } from './key-view.ts';
import { RowEntry } from './row-entry.ts';

/*
 * Caches the sorted key list of a large snapshot at its last revision. The list is stored in the local cache as
 * compressed blocks of columns, which load much faster than merging the snapshot's chunks again.
 */

/** Increment this when the columns change. It is part of the cache key, so older lists are then ignored. */
const LAYOUT = 1;

const ENTRIES_AT_ONCE = 1024;
/** With fewer rows, merging the chunks is about as fast as reading the cache. */
const MIN_ROWS = 50_000;

/** One number per key in each column, in native byte order. The keys follow the columns as Latin-1. */
interface Columns {
  readonly main: Float64Array;
  readonly createRevision: Float64Array;
  readonly version: Float64Array;
  /**
   * The lease id is split in two because few keys have one, and each read from a `BigUint64Array` allocates.
   */
  readonly leaseLow: Uint32Array;
  readonly leaseHigh: Uint32Array;
  readonly valueStart: Uint32Array;
  readonly valueSize: Uint32Array;
  readonly sub: Uint32Array;
  readonly chunk: Uint32Array;
  /** The offset at which the key ends. */
  readonly end: Uint32Array;
}
const KEY_BYTES = 3 * 8 + 7 * 4;
/** Callers rarely need more keys at once, and smaller blocks take longer to compress in total. */
const BLOCK_KEYS = 16 * 1024;
const NUMBER_BYTES = BLOCK_KEYS * KEY_BYTES;

function createColumnViews(buffer: ArrayBufferLike): Columns {
  const createFloat64Column = (column: number) =>
    new Float64Array(buffer, column * 8 * BLOCK_KEYS, BLOCK_KEYS);
  const createUint32Column = (column: number) =>
    new Uint32Array(buffer, (3 * 8 + column * 4) * BLOCK_KEYS, BLOCK_KEYS);
  return {
    main: createFloat64Column(0),
    createRevision: createFloat64Column(1),
    version: createFloat64Column(2),
    leaseLow: createUint32Column(0),
    leaseHigh: createUint32Column(1),
    valueStart: createUint32Column(2),
    valueSize: createUint32Column(3),
    sub: createUint32Column(4),
    chunk: createUint32Column(5),
    end: createUint32Column(6),
  };
}

interface Block {
  readonly first: string;
  readonly keys: number;
  /** The uncompressed size of `packed`. */
  readonly size: number;
  readonly packed: Uint8Array;
}

/** Returns the cached key list of a snapshot, or undefined if there is none. */
export async function readCachedKeys(snapshot: OpenedSnapshot): Promise<CachedKeys | undefined> {
  const { cluster, summary, snapshotMap } = snapshot;
  if (countRows(snapshotMap) < MIN_ROWS) return undefined;
  const serializedKeyList = await readCachedKeyList(
    cluster,
    summary.id,
    fingerprintChunks(snapshotMap.rowChunks),
  );
  try {
    return serializedKeyList === undefined
      ? undefined
      : new CachedKeys(deserialize(serializedKeyList) as readonly Block[], snapshotMap.rowChunks);
  } catch {
    // A newer Node.js version wrote the list in a format that this one cannot read.
    return undefined;
  }
}

/** Passes all keys of a snapshot through. After the last one, it caches the list if the snapshot is large. */
export async function* passThroughAndCacheKeys(
  { cluster, summary, snapshotMap }: OpenedSnapshot,
  entries: AsyncIterable<readonly RowEntry[]>,
): AsyncGenerator<readonly RowEntry[]> {
  if (cluster.store.cache === undefined || countRows(snapshotMap) < MIN_ROWS) {
    yield* entries;
    return;
  }
  const blockBuilder = new KeyBlockBuilder(snapshotMap.rowChunks);
  for await (const blockEntries of entries) {
    blockBuilder.add(blockEntries);
    yield blockEntries;
  }
  const serializedKeyList = serialize(blockBuilder.finish());
  await cacheKeyList(cluster, summary.id, fingerprintChunks(snapshotMap.rowChunks), serializedKeyList);
}

export function countRows({ rowChunks }: Pick<SnapshotMap, 'rowChunks'>): number {
  return rowChunks.reduce((sum, { rows: rowCount }) => sum + rowCount, 0);
}

class CachedKeys {
  readonly #blocks: readonly Block[];
  readonly #chunks: readonly RowChunk[];

  constructor(blocks: readonly Block[], chunks: readonly RowChunk[]) {
    this.#blocks = blocks;
    this.#chunks = chunks;
  }

  get byteLength(): number {
    return this.#blocks.reduce((sum, { packed: compressedBytes }) => sum + compressedBytes.byteLength, 0);
  }

  async *entries(range: KeyRange): AsyncGenerator<readonly RowEntry[]> {
    const { from: startKey = '', to: endKey } = toKeyBounds(range);
    const yieldIfDue = createEventLoopYielder(range.signal);
    for (const [index, block] of this.#blocks.entries()) {
      if (endKey !== undefined && block.first >= endKey) return;
      const nextBlock = this.#blocks[index + 1];
      if (nextBlock !== undefined && nextBlock.first <= startKey) continue;
      const isWholeBlockInRange =
        block.first >= startKey &&
        (endKey === undefined || (nextBlock !== undefined && nextBlock.first <= endKey));
      for (const blockEntries of this.#decompressBlock(block)) {
        const entriesInRange = isWholeBlockInRange
          ? blockEntries
          : blockEntries.filter(
              ({ latin1Key }) => latin1Key >= startKey && (endKey === undefined || latin1Key < endKey),
            );
        if (entriesInRange.length > 0) yield entriesInRange;
      }
      await yieldIfDue();
    }
  }

  *#decompressBlock({
    keys: keyCount,
    size: uncompressedSize,
    packed: compressedBytes,
  }: Block): Generator<readonly RowEntry[]> {
    const uncompressedBytes = zstdDecompressSync(compressedBytes, {
      maxOutputLength: uncompressedSize,
      chunkSize: uncompressedSize + 64,
    });
    const columns = createColumnViews(
      uncompressedBytes.byteOffset === 0
        ? uncompressedBytes.buffer
        : new Uint8Array(uncompressedBytes).buffer,
    );
    let keyStartOffset = 0;
    for (let startIndex = 0; startIndex < keyCount; startIndex += ENTRIES_AT_ONCE) {
      const entries: RowEntry[] = [];
      const endIndex = Math.min(keyCount, startIndex + ENTRIES_AT_ONCE);
      const batchStartOffset = keyStartOffset;
      const concatenatedKeys = uncompressedBytes.toString(
        'latin1',
        NUMBER_BYTES + keyStartOffset,
        NUMBER_BYTES + columns.end[endIndex - 1]!,
      );
      for (let i = startIndex; i < endIndex; i++) {
        const keyEndOffset = columns.end[i]!;
        const valueStart = columns.valueStart[i]!;
        const row = {
          main: toSmallInteger(columns.main[i]!),
          sub: columns.sub[i]!,
          isTombstone: false,
          createRevision: toSmallInteger(columns.createRevision[i]!),
          version: toSmallInteger(columns.version[i]!),
          lease: joinLeaseId(columns.leaseHigh[i]!, columns.leaseLow[i]!),
          valueStart,
          valueEnd: valueStart + columns.valueSize[i]!,
        };
        const latin1Key = concatenatedKeys.slice(
          keyStartOffset - batchStartOffset,
          keyEndOffset - batchStartOffset,
        );
        entries.push(new RowEntry(row, this.#chunks[columns.chunk[i]!]!.digest, latin1Key));
        keyStartOffset = keyEndOffset;
      }
      yield entries;
    }
  }
}

/** Converts a number to a small integer if it fits, because V8 allocates an object for any other number. */
function toSmallInteger(number: number): number {
  const integer = number | 0;
  return integer === number ? integer : number;
}

function joinLeaseId(high: number, low: number): bigint {
  return high === 0 && low === 0 ? 0n : (BigInt(high) << 32n) | BigInt(low);
}

class KeyBlockBuilder {
  readonly #chunks: ReadonlyMap<string, number>;
  readonly #blocks: Block[] = [];
  readonly #numbers = Buffer.from(new ArrayBuffer(NUMBER_BYTES));
  readonly #columns = createColumnViews(this.#numbers.buffer);
  #keys: string[] = [];
  #end = 0;

  constructor(chunks: readonly RowChunk[]) {
    this.#chunks = new Map(chunks.map(({ digest }, at) => [digest, at]));
  }

  add(entries: readonly RowEntry[]): void {
    const columns = this.#columns;
    for (const entry of entries) {
      if (this.#keys.length === BLOCK_KEYS) this.#compressPendingBlock();
      const i = this.#keys.push(entry.latin1Key) - 1;
      columns.main[i] = entry.modRevision;
      columns.createRevision[i] = entry.createRevision;
      columns.version[i] = entry.version;
      columns.valueStart[i] = entry.valueStart;
      columns.valueSize[i] = entry.valueSize;
      columns.leaseLow[i] = Number(entry.lease & 0xffff_ffffn);
      columns.leaseHigh[i] = Number(entry.lease >> 32n);
      columns.sub[i] = entry.sub;
      columns.chunk[i] = this.#chunks.get(entry.source)!;
      columns.end[i] = this.#end += entry.latin1Key.length;
    }
  }

  finish(): readonly Block[] {
    if (this.#keys.length > 0) this.#compressPendingBlock();
    return this.#blocks;
  }

  #compressPendingBlock(): void {
    const keyCount = this.#keys.length;
    const joinedKeyBytes = Buffer.from(this.#keys.join(''), 'latin1');
    const uncompressedBytes = Buffer.concat([this.#numbers, joinedKeyBytes]);
    const zstdOptions = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
    // Create a separate string: a slice would keep the whole text in memory.
    const firstKey = joinedKeyBytes.toString('latin1', 0, this.#columns.end[0]);
    this.#blocks.push({
      first: firstKey,
      keys: keyCount,
      size: uncompressedBytes.length,
      packed: zstdCompressSync(uncompressedBytes, zstdOptions),
    });
    this.#keys = [];
    this.#end = 0;
  }
}

/**
 * Fingerprints the chunks, because the same snapshot id can have different chunks after a loss or a repair.
 */
function fingerprintChunks(chunks: readonly RowChunk[]): string {
  const hash = createHash('sha256').update(`${LAYOUT}`);
  for (const { digest, live: liveMap } of chunks) hash.update(`\n${digest} `).update(liveMap ?? 'all');
  return hash.digest('hex');
}

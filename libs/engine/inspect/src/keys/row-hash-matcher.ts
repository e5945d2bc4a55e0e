import { randomBytes } from 'node:crypto';
import {
  type Cluster,
  computeRowColumns,
  createRowHasher,
  createSectionLoader,
  createTableLoader,
  decodeRowsPayload,
  ignoreObjectError,
  releaseBuffer,
  ROW_HASH_BYTES,
  type RowChunk,
  type RowColumns,
  type SnapshotMap,
} from '@etcd-kloset/kloset';
import {
  computeEncodedKeyValueSize,
  REVISION_KEY_SIZE,
  writeKeyValue,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type KeyEntry, type ValueMatcher } from './key-view.ts';
import { asRowEntry, getChunkDigest, type RowEntry } from './row-entry.ts';
import { CHUNKS_AT_ONCE, readChunkSections } from './read-chunk-values.ts';

type RowHashes = Pick<RowColumns, 'main' | 'sub' | 'hash'>;

/**
 * Recognises the values of a snapshot by the keyed hashes of their rows, as a backup recognises the rows of its parent. The
 * tables have those hashes, so no chunk is downloaded. If a chunk has no usable hashes there, it is read once.
 */
export class RowHashMatcher implements ValueMatcher {
  readonly #cluster: Cluster;
  readonly #chunksByDigest: ReadonlyMap<string, RowChunk>;
  readonly #tables: SnapshotMap['tables'];
  /** A session of the API has no key for the tables' hashes. */
  readonly #canUseTables: boolean;
  /** One for each key epoch. The one that matched last comes first. */
  readonly #hashers: ReturnType<typeof createRowHasher>[];
  readonly #hashesByDigest = new Map<string, RowHashes>();
  readonly #rowHash = Buffer.alloc(ROW_HASH_BYTES);
  #row = new Uint8Array(0);

  constructor(cluster: Cluster, { rowChunks, tables }: SnapshotMap) {
    const { ring, id } = cluster;
    this.#cluster = cluster;
    this.#chunksByDigest = new Map(rowChunks.map((chunk) => [chunk.digest, chunk]));
    this.#tables = tables;
    this.#canUseTables = ring.delegation === undefined;
    const keys = this.#canUseTables
      ? ring.epochs.map(({ epoch }) => ring.rowHashKey(id, epoch)).reverse()
      : [randomBytes(32)];
    this.#hashers = keys.map(createRowHasher);
  }

  async prepare(entries: readonly KeyEntry[], signal?: AbortSignal): Promise<void> {
    const chunks = [...new Set(entries.map(getChunkDigest))]
      .filter((digest) => !this.#hashesByDigest.has(digest))
      .map((digest) => this.#chunksByDigest.get(digest)!);
    const sections = createSectionLoader(chunks, createTableLoader(this.#cluster, this.#tables));
    const chunksWithoutHashes: RowChunk[] = [];
    for (const chunk of chunks.sort((a, b) => a.table.localeCompare(b.table))) {
      signal?.throwIfAborted();
      const columns = this.#canUseTables ? await ignoreObjectError(sections.open(chunk), signal) : undefined;
      // A replay of the change log leaves the hashes zero.
      if (columns?.hash.some((byte) => byte !== 0) === true) this.#keepHashes(chunk.digest, columns);
      else chunksWithoutHashes.push(chunk);
    }
    await forEachConcurrently(chunksWithoutHashes, { atOnce: CHUNKS_AT_ONCE }, ({ digest, objectSize }) =>
      readChunkSections(this.#cluster, digest, objectSize, signal).then(({ index, values }) => {
        this.#keepHashes(digest, computeRowColumns(decodeRowsPayload(index, values), this.#hashers[0]));
        releaseBuffer(values);
      }),
    );
  }

  matches(entry: KeyEntry, value: Uint8Array): boolean {
    if (value.length !== entry.valueSize) return false;
    const rowEntry = asRowEntry(entry);
    const hashes = this.#hashesByDigest.get(getChunkDigest(entry))!;
    const start = findRow(hashes, rowEntry) * ROW_HASH_BYTES;
    const storedHash = hashes.hash.subarray(start, start + ROW_HASH_BYTES);
    const size = this.#writeRow(rowEntry, value);
    const matchingIndex = this.#hashers.findIndex((hashRow) => {
      hashRow(this.#row, 0, size, this.#rowHash, 0);
      return this.#rowHash.equals(storedHash);
    });
    if (matchingIndex > 0) this.#hashers.unshift(...this.#hashers.splice(matchingIndex, 1));
    return matchingIndex >= 0;
  }

  #keepHashes(digest: string, { main, sub, hash }: RowColumns): void {
    this.#hashesByDigest.set(digest, { main, sub, hash });
  }

  /** Builds the row that the entry would have with this value, and returns its size. */
  #writeRow(entry: RowEntry, value: Uint8Array): number {
    const { key } = entry;
    const size = REVISION_KEY_SIZE + computeEncodedKeyValueSize(entry, key.length, value.length);
    if (size > this.#row.length) this.#row = new Uint8Array(size * 2);
    writeRevisionKey(this.#row, 0, entry.modRevision, entry.sub, false);
    return writeKeyValue(this.#row, REVISION_KEY_SIZE, key, entry, value);
  }
}

/** Returns the index of the first row whose revision is not before the entry's. */
function findRow({ main, sub }: RowHashes, entry: RowEntry): number {
  let [low, high] = [0, main.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((main[middle]! - entry.modRevision || sub[middle]! - entry.sub) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

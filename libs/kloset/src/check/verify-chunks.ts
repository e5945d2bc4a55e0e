import { closeSync } from 'node:fs';
import {
  crc32c,
  findUserKey,
  createKeyHasher,
  type KeyHasher,
  openAnonymousTempFile,
  readFully,
  writeFully,
} from '@etcd-kloset/mvcc';
import {
  decodeBlocksPayload,
  decodeBucketsPayload,
  type PlainBlock,
} from '../format/bucket-and-block-payloads.ts';
import { chunkName, tableName } from '../format/object-names.ts';
import { decodeColumns, type RowColumns, type TableSection } from '../format/row-index-table.ts';
import { type DecodedRows, decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { decodeHeader } from '../objects/header.ts';
import { openChunk, type OpenChunk, findChunkTooLargeError } from '../objects/chunk-object.ts';
import { type HashRowInto, ROW_HASH_BYTES, createRowHasher } from '../crypto/digests.ts';
import { type Cluster, readTable } from '../cluster/cluster-folder.ts';
import {
  type ChunkPlace,
  type ChunkPlaces,
  type MapClaims,
  reportTableDisagreement,
} from './check-records-against-tables.ts';
import { type ClusterCheck, addFinding } from './cluster-check-state.ts';
import { type NeededObjectIndex } from './needed-objects.ts';
import { type DigestedObject } from './check-objects.ts';
import { readUnverifiedObject } from '../store/read-object.ts';

/** The totals of a bucket other than `key`, which are needed to recompute the status hash. */
export interface BucketTotals {
  readonly name: Uint8Array;
  readonly sequence: bigint;
  readonly rows: number;
  readonly bytes: number;
  /** The CRC-32C of its concatenated rows. */
  readonly crc: number;
}

/** Verifies the content of chunks, and collects what is needed to recompute snapshot hashes. */
export interface ChunkVerifier {
  readonly keys: KeyHashes;
  /** By the digest of the chunk. */
  readonly buckets: ReadonlyMap<string, readonly BucketTotals[]>;
  /** Decrypts an intact chunk and compares it with its table section, if it has one. */
  verify(object: DigestedObject): Promise<void>;
  /** Reports tables that disagree about a chunk that could not be read. */
  reportUnreadChunkConflicts(): void;
  decrypt(digest: string, bytes: Uint8Array): OpenChunk;
}

export function createChunkVerifier(
  check: ClusterCheck,
  cluster: Cluster,
  claims: MapClaims,
  tableSectionsByChunk: ChunkPlaces,
  temporaryFolder: string,
): ChunkVerifier {
  const { store, ring, id } = cluster;
  const verifier = new RowVerifier();
  const keyHashStore = createKeyHashStore(temporaryFolder);
  const bucketTotalsByChunk = new Map<string, readonly BucketTotals[]>();
  const verifiedChunks = new Set<string>();
  const readSection = createSectionReader(cluster, check.needs);
  const hasherForEpoch = createRowHasherCache(cluster);

  const decryptChunk = (digest: string, bytes: Uint8Array): OpenChunk => {
    const name = chunkName(id, digest);
    const tooLargeError = findChunkTooLargeError(bytes, name);
    if (tooLargeError !== undefined) throw tooLargeError;
    return openChunk(bytes, (epoch) => ring.dataPrivateKey(epoch), { store: ring.store, cluster: id }, name);
  };

  const verifyChunk = async ({ name, digest, size, head, bytes }: DigestedObject): Promise<void> => {
    const kind = claims.getExpectedChunkKind(digest);
    // A chunk that no map names is an orphan, or belongs to a record that could not be decrypted.
    if (kind === undefined) return;
    const chunk = decryptChunk(digest, bytes ?? (await readUnverifiedObject(store, name, size)));
    if (chunk.kind !== kind) {
      addFinding(
        check,
        name,
        buildInconsistentFinding(name, `it is a chunk of ${chunk.kind}, but its snapshots expect ${kind}`),
      );
      return;
    }
    // Row hashes use the id key of the chunk's epoch, not the table's, because sections move between tables.
    const hashRow = hasherForEpoch(decodeHeader('KLC', head, name));
    const tableLocations = tableSectionsByChunk.get(digest) ?? [undefined];
    const faults: { readonly place: ChunkPlace | undefined; readonly fault: string }[] = [];
    for (const location of tableLocations) {
      const fault = await findContentMismatch(chunk, digest, location, hashRow);
      if (fault !== undefined) faults.push({ place: location, fault });
    }
    verifiedChunks.add(digest);
    if (faults.length === tableLocations.length)
      addFinding(check, name, buildInconsistentFinding(name, faults[0]!.fault));
    else
      for (const { place: location, fault } of faults)
        reportWrongTable(check, location!.table, digest, fault);
  };

  /** @returns a description of the difference from the table, if there is one */
  const findContentMismatch = async (
    chunk: OpenChunk,
    digest: string,
    place: ChunkPlace | undefined,
    hashRow: HashRowInto,
  ): Promise<string | undefined> => {
    switch (chunk.kind) {
      case 'buckets': {
        const bucketTotals = decodeBucketsPayload(chunk.decryptIndex(), chunk.decryptValues()).map(
          computeBucketTotals,
        );
        bucketTotalsByChunk.set(digest, bucketTotals);
        return undefined;
      }
      case 'blocks': {
        const blocks = decodeBlocksPayload(chunk.decryptIndex(), chunk.decryptValues());
        // An attachment has no table. It is verified against the checksum in its snapshots later.
        return place && verifier.findBlockMismatch(blocks, await readColumns(place), hashRow);
      }
      case 'rows': {
        const rows = decodeRowsPayload(chunk.decryptIndex(), chunk.decryptValues());
        if (place === undefined) return undefined;
        const verification = verifier.verifyRows(rows, await readColumns(place), hashRow);
        if ('fault' in verification) return verification.fault;
        keyHashStore.put(digest, verification.keyHashes);
        return undefined;
      }
    }
  };
  const readColumns = async (place: ChunkPlace): Promise<RowColumns> =>
    decodeColumns(await readSection(place));
  const reportUnreadChunkTableConflicts = (): void => {
    for (const digest of tableSectionsByChunk.keys())
      if (!verifiedChunks.has(digest)) reportTableDisagreement(check, tableSectionsByChunk, digest);
  };
  return {
    keys: keyHashStore,
    buckets: bucketTotalsByChunk,
    verify: verifyChunk,
    reportUnreadChunkConflicts: reportUnreadChunkTableConflicts,
    decrypt: decryptChunk,
  };
}

/** Reports a table that is wrong about a chunk that another table describes correctly. */
function reportWrongTable(check: ClusterCheck, table: string, chunk: string, fault: string): void {
  const name = tableName(check.id, table);
  addFinding(check, name, {
    problem: 'inconsistent',
    message: `${name} does not match the content of the chunk ${chunk}: ${fault}.`,
  });
}

/** Keeps only the last table in memory, because chunks are verified in table order. */
function createSectionReader(
  cluster: Cluster,
  needs: NeededObjectIndex,
): (place: ChunkPlace) => Promise<TableSection> {
  let cachedTable: { digest: string; sections: readonly TableSection[] } | undefined;
  return async ({ table, section }) => {
    if (cachedTable?.digest !== table) {
      const sections = await readTable(cluster, table, needs.get('table', table)?.size);
      cachedTable = { digest: table, sections };
    }
    return cachedTable.sections[section]!;
  };
}

function createRowHasherCache({ ring, id }: Cluster): (epoch: number) => HashRowInto {
  const hashers = new Map<number, HashRowInto>();
  return (epoch) => {
    let hasher = hashers.get(epoch);
    if (hasher === undefined) hashers.set(epoch, (hasher = createRowHasher(ring.rowHashKey(id, epoch))));
    return hasher;
  };
}

function computeBucketTotals({
  name,
  sequence,
  rows,
}: ReturnType<typeof decodeBucketsPayload>[number]): BucketTotals {
  let crc = 0;
  let bytes = 0;
  for (const { key, value } of rows) {
    crc = crc32c(value, crc32c(key, crc));
    bytes += key.length + value.length;
  }
  return { name: Uint8Array.from(name), sequence, rows: rows.length, bytes, crc };
}

function buildInconsistentFinding(name: string, fault: string) {
  return {
    problem: 'inconsistent',
    message: `${name} does not contain what its snapshots expect: ${fault}.`,
  } as const;
}

/** Orders chunks by table and section, so that each table is read once. Chunks without a table come last. */
export function createTableSectionComparator(
  tableSectionsByChunk: ChunkPlaces,
): (a: string, b: string) => number {
  const sortKey = (digest: string): string => {
    const location = tableSectionsByChunk.get(digest)?.[0];
    return location === undefined
      ? `~${digest}`
      : `${location.table} ${String(location.section).padStart(8, '0')}`;
  };
  return (a, b) => (sortKey(a) < sortKey(b) ? -1 : 1);
}

/** The key hash of each row (alternating low and high words), or a description of the first mismatch. */
type VerifiedRows = { readonly keyHashes: Uint32Array } | { readonly fault: string };

/** Compares every row of a decrypted chunk with its table entry. */
class RowVerifier {
  readonly #keys: KeyHasher = createKeyHasher();
  readonly #key = { keyStart: 0, keyEnd: 0 };
  readonly #hash = Buffer.alloc(ROW_HASH_BYTES);
  #scratch = Buffer.alloc(1 << 20);

  /** @param hashRow uses the id key of the chunk's epoch */
  verifyRows(rows: DecodedRows, table: RowColumns, hashRow: HashRowInto): VerifiedRows {
    if (rows.count !== table.count) return { fault: `it holds ${rows.count} rows instead of ${table.count}` };
    const keyHashes = new Uint32Array(rows.count * 2);
    for (let row = 0; row < rows.count; row++) {
      const size = rows.boltRowSize(row);
      if (
        rows.mainRevision(row) !== table.main[row] ||
        rows.subRevision(row) !== table.sub[row] ||
        rows.isTombstone(row) !== (table.tombstone[row] === 1) ||
        size !== table.length[row]
      ) {
        return { fault: `its row ${row} is not the expected row of revision ${table.main[row]!}` };
      }
      if (size > this.#scratch.length) this.#scratch = Buffer.alloc(size * 2);
      rows.writeBoltRow(row, this.#scratch, 0);
      if (!this.#matchesTableRow(this.#scratch, size, table, row, hashRow))
        return rowMismatchFault(row, table);
      if (!findUserKey(this.#scratch, rows.revisionKeySize(row), size, this.#key)) {
        return { fault: `its row ${row} (revision ${table.main[row]!}) has no user key` };
      }
      this.#keys.hash(this.#scratch, this.#key.keyStart, this.#key.keyEnd);
      keyHashes[row * 2] = this.#keys.low;
      keyHashes[row * 2 + 1] = this.#keys.high;
    }
    return { keyHashes };
  }

  /** Verifies the blocks of an opaque snapshot, and returns a description of the first mismatch. */
  findBlockMismatch(
    blocks: readonly PlainBlock[],
    table: RowColumns,
    hashRow: HashRowInto,
  ): string | undefined {
    if (blocks.length !== table.count) return `it holds ${blocks.length} blocks instead of ${table.count}`;
    for (const [row, { number, bytes }] of blocks.entries()) {
      if (number !== table.main[row] || bytes.length !== table.length[row]) {
        return `its block ${row} is not the expected block ${table.main[row]!} of the file`;
      }
      if (!this.#matchesTableRow(bytes, bytes.length, table, row, hashRow))
        return rowMismatchFault(row, table).fault;
    }
    return undefined;
  }

  #matchesTableRow(
    bytes: Uint8Array,
    size: number,
    table: RowColumns,
    row: number,
    hashRow: HashRowInto,
  ): boolean {
    if (crc32c(bytes.subarray(0, size)) !== table.crc[row]) return false;
    hashRow(bytes, 0, size, this.#hash, 0);
    const startOffset = row * ROW_HASH_BYTES;
    return this.#hash.equals(table.hash.subarray(startOffset, startOffset + ROW_HASH_BYTES));
  }
}

function rowMismatchFault(row: number, table: RowColumns): { fault: string } {
  return { fault: `its row ${row} (revision ${table.main[row]!}) differs from what was backed up` };
}

/** Key hashes beyond this size spill to a temporary file. */
const MAX_MEMORY_BYTES = 32 * 1024 * 1024;

/**
 * Stores an 8-byte hash of each row's user key, by chunk. HashKV needs these in addition to the tables. They
 * are kept from a chunk's verification until the snapshots are verified.
 */
interface KeyHashes {
  /** @param hashes the low and the high word of each row's hash, alternating */
  put(chunk: string, hashes: Uint32Array): void;
  /** Returns undefined for a chunk that failed verification. */
  get(chunk: string): Uint32Array | undefined;
  close(): void;
}

/** @param folder where the temporary file is created if it is needed */
export function createKeyHashStore(folder: string, maxMemoryBytes = MAX_MEMORY_BYTES): KeyHashes {
  const hashesInMemory = new Map<string, Uint32Array>();
  const spillLocations = new Map<string, { position: number; length: number }>();
  let bytesInMemory = 0;
  let fd: number | undefined;
  let spillFileSize = 0;
  return {
    put(chunk, hashes) {
      if (bytesInMemory + hashes.byteLength <= maxMemoryBytes) {
        hashesInMemory.set(chunk, hashes);
        bytesInMemory += hashes.byteLength;
        return;
      }
      fd ??= openAnonymousTempFile(folder);
      writeFully(fd, asBytes(hashes), spillFileSize);
      spillLocations.set(chunk, { position: spillFileSize, length: hashes.length });
      spillFileSize += hashes.byteLength;
    },
    get(chunk) {
      const location = spillLocations.get(chunk);
      if (location === undefined) return hashesInMemory.get(chunk);
      const hashes = new Uint32Array(location.length);
      readFully(fd!, asBytes(hashes), location.position);
      return hashes;
    },
    close() {
      if (fd !== undefined) closeSync(fd);
      fd = undefined;
    },
  };
}

function asBytes({ buffer, byteOffset, byteLength }: Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

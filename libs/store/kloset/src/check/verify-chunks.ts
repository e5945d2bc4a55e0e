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
  const rowVerifier = new RowVerifier();
  const keyHashStore = createKeyHashStore(temporaryFolder);
  const bucketTotalsByChunk = new Map<string, readonly BucketTotals[]>();
  const examinedChunkDigests = new Set<string>();
  const readSection = createSectionReader(cluster, check.neededObjects);
  const hasherForEpoch = createRowHasherCache(cluster);

  const decryptChunk = (digest: string, bytes: Uint8Array): OpenChunk => {
    const name = chunkName(id, digest);
    const tooLargeError = findChunkTooLargeError(bytes, name);
    if (tooLargeError !== undefined) throw tooLargeError;
    return openChunk(bytes, (epoch) => ring.dataPrivateKey(epoch), { store: ring.store, cluster: id }, name);
  };

  const verifyChunk = async ({
    name,
    digest,
    size,
    head: headerBytes,
    bytes,
  }: DigestedObject): Promise<void> => {
    const expectedChunkKind = claims.getExpectedChunkKind(digest);
    // A chunk that no map names is an orphan, or belongs to a record that could not be decrypted.
    if (expectedChunkKind === undefined) return;
    const chunk = decryptChunk(digest, bytes ?? (await readUnverifiedObject(store, name, size)));
    if (chunk.kind !== expectedChunkKind) {
      addFinding(
        check,
        name,
        buildInconsistentFinding(
          name,
          `it is a chunk of ${chunk.kind}, but its snapshots expect ${expectedChunkKind}`,
        ),
      );
      return;
    }
    // Row hashes use the id key of the chunk's epoch, not the table's, because sections move between tables.
    const hashRow = hasherForEpoch(decodeHeader('KLC', headerBytes, name));
    const tableSectionRefs = tableSectionsByChunk.get(digest) ?? [undefined];
    const sectionMismatches: { readonly place: ChunkPlace | undefined; readonly fault: string }[] = [];
    for (const sectionRef of tableSectionRefs) {
      const mismatchDescription = await findContentMismatch(chunk, digest, sectionRef, hashRow);
      if (mismatchDescription !== undefined)
        sectionMismatches.push({ place: sectionRef, fault: mismatchDescription });
    }
    examinedChunkDigests.add(digest);
    if (sectionMismatches.length === tableSectionRefs.length)
      addFinding(check, name, buildInconsistentFinding(name, sectionMismatches[0]!.fault));
    else
      for (const { place: sectionRef, fault: mismatchDescription } of sectionMismatches)
        reportWrongTable(check, sectionRef!.table, digest, mismatchDescription);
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
        return place && rowVerifier.findBlockMismatch(blocks, await readTableSectionColumns(place), hashRow);
      }
      case 'rows': {
        const rows = decodeRowsPayload(chunk.decryptIndex(), chunk.decryptValues());
        if (place === undefined) return undefined;
        const verification = rowVerifier.verifyRows(rows, await readTableSectionColumns(place), hashRow);
        if ('fault' in verification) return verification.fault;
        keyHashStore.put(digest, verification.keyHashes);
        return undefined;
      }
    }
  };
  const readTableSectionColumns = async (place: ChunkPlace): Promise<RowColumns> =>
    decodeColumns(await readSection(place));
  const reportUnreadChunkTableConflicts = (): void => {
    for (const digest of tableSectionsByChunk.keys())
      if (!examinedChunkDigests.has(digest)) reportTableDisagreement(check, tableSectionsByChunk, digest);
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
function reportWrongTable(
  check: ClusterCheck,
  table: string,
  chunk: string,
  mismatchDescription: string,
): void {
  const name = tableName(check.id, table);
  addFinding(check, name, {
    problem: 'inconsistent',
    message: `${name} does not match the content of the chunk ${chunk}: ${mismatchDescription}.`,
  });
}

/** Keeps only the last table in memory, because chunks are verified in table order. */
function createSectionReader(
  cluster: Cluster,
  needs: NeededObjectIndex,
): (place: ChunkPlace) => Promise<TableSection> {
  let cachedTable: { digest: string; sections: readonly TableSection[] } | undefined;
  return async ({ table: tableDigest, section: sectionIndex }) => {
    if (cachedTable?.digest !== tableDigest) {
      const sections = await readTable(cluster, tableDigest, needs.get('table', tableDigest)?.size);
      cachedTable = { digest: tableDigest, sections };
    }
    return cachedTable.sections[sectionIndex]!;
  };
}

function createRowHasherCache({ ring, id }: Cluster): (epoch: number) => HashRowInto {
  const hashersByEpoch = new Map<number, HashRowInto>();
  return (epoch) => {
    let hasher = hashersByEpoch.get(epoch);
    if (hasher === undefined)
      hashersByEpoch.set(epoch, (hasher = createRowHasher(ring.rowHashKey(id, epoch))));
    return hasher;
  };
}

function computeBucketTotals({
  name,
  sequence,
  rows,
}: ReturnType<typeof decodeBucketsPayload>[number]): BucketTotals {
  let crc = 0;
  let totalRowBytes = 0;
  for (const { key, value } of rows) {
    crc = crc32c(value, crc32c(key, crc));
    totalRowBytes += key.length + value.length;
  }
  return { name: Uint8Array.from(name), sequence, rows: rows.length, bytes: totalRowBytes, crc };
}

function buildInconsistentFinding(name: string, mismatchDescription: string) {
  return {
    problem: 'inconsistent',
    message: `${name} does not contain what its snapshots expect: ${mismatchDescription}.`,
  } as const;
}

/** Orders chunks by table and section, so that each table is read once. Chunks without a table come last. */
export function createTableSectionComparator(
  tableSectionsByChunk: ChunkPlaces,
): (a: string, b: string) => number {
  const sortKey = (digest: string): string => {
    const sectionRef = tableSectionsByChunk.get(digest)?.[0];
    return sectionRef === undefined
      ? `~${digest}`
      : `${sectionRef.table} ${String(sectionRef.section).padStart(8, '0')}`;
  };
  return (a, b) => (sortKey(a) < sortKey(b) ? -1 : 1);
}

/** The key hash of each row (alternating low and high words), or a description of the first mismatch. */
type VerifiedRows = { readonly keyHashes: Uint32Array } | { readonly fault: string };

/** Compares every row of a decrypted chunk with its table entry. */
class RowVerifier {
  readonly #userKeyHasher: KeyHasher = createKeyHasher();
  readonly #userKeyBounds = { keyStart: 0, keyEnd: 0 };
  readonly #rowHashBuffer = Buffer.alloc(ROW_HASH_BYTES);
  #scratch = Buffer.alloc(1 << 20);

  /** @param hashRow uses the id key of the chunk's epoch */
  verifyRows(rows: DecodedRows, table: RowColumns, hashRow: HashRowInto): VerifiedRows {
    if (rows.count !== table.count) return { fault: `it holds ${rows.count} rows instead of ${table.count}` };
    const keyHashes = new Uint32Array(rows.count * 2);
    for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) {
      const size = rows.boltRowSize(rowIndex);
      if (
        rows.mainRevision(rowIndex) !== table.main[rowIndex] ||
        rows.subRevision(rowIndex) !== table.sub[rowIndex] ||
        rows.isTombstone(rowIndex) !== (table.tombstone[rowIndex] === 1) ||
        size !== table.length[rowIndex]
      ) {
        return { fault: `its row ${rowIndex} is not the expected row of revision ${table.main[rowIndex]!}` };
      }
      if (size > this.#scratch.length) this.#scratch = Buffer.alloc(size * 2);
      rows.writeBoltRow(rowIndex, this.#scratch, 0);
      if (!this.#matchesTableRow(this.#scratch, size, table, rowIndex, hashRow))
        return rowMismatchFault(rowIndex, table);
      if (!findUserKey(this.#scratch, rows.revisionKeySize(rowIndex), size, this.#userKeyBounds)) {
        return { fault: `its row ${rowIndex} (revision ${table.main[rowIndex]!}) has no user key` };
      }
      this.#userKeyHasher.hash(this.#scratch, this.#userKeyBounds.keyStart, this.#userKeyBounds.keyEnd);
      keyHashes[rowIndex * 2] = this.#userKeyHasher.low;
      keyHashes[rowIndex * 2 + 1] = this.#userKeyHasher.high;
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
    for (const [rowIndex, { number: blockNumber, bytes }] of blocks.entries()) {
      if (blockNumber !== table.main[rowIndex] || bytes.length !== table.length[rowIndex]) {
        return `its block ${rowIndex} is not the expected block ${table.main[rowIndex]!} of the file`;
      }
      if (!this.#matchesTableRow(bytes, bytes.length, table, rowIndex, hashRow))
        return rowMismatchFault(rowIndex, table).fault;
    }
    return undefined;
  }

  #matchesTableRow(
    bytes: Uint8Array,
    size: number,
    table: RowColumns,
    rowIndex: number,
    hashRow: HashRowInto,
  ): boolean {
    if (crc32c(bytes.subarray(0, size)) !== table.crc[rowIndex]) return false;
    hashRow(bytes, 0, size, this.#rowHashBuffer, 0);
    const hashOffset = rowIndex * ROW_HASH_BYTES;
    return this.#rowHashBuffer.equals(table.hash.subarray(hashOffset, hashOffset + ROW_HASH_BYTES));
  }
}

function rowMismatchFault(rowIndex: number, table: RowColumns): { fault: string } {
  return { fault: `its row ${rowIndex} (revision ${table.main[rowIndex]!}) differs from what was backed up` };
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
  let spillFileFd: number | undefined;
  let spillFileSize = 0;
  return {
    put(chunk, hashes) {
      if (bytesInMemory + hashes.byteLength <= maxMemoryBytes) {
        hashesInMemory.set(chunk, hashes);
        bytesInMemory += hashes.byteLength;
        return;
      }
      spillFileFd ??= openAnonymousTempFile(folder);
      writeFully(spillFileFd, asBytes(hashes), spillFileSize);
      spillLocations.set(chunk, { position: spillFileSize, length: hashes.length });
      spillFileSize += hashes.byteLength;
    },
    get(chunk) {
      const spillLocation = spillLocations.get(chunk);
      if (spillLocation === undefined) return hashesInMemory.get(chunk);
      const hashes = new Uint32Array(spillLocation.length);
      readFully(spillFileFd!, asBytes(hashes), spillLocation.position);
      return hashes;
    },
    close() {
      if (spillFileFd !== undefined) closeSync(spillFileFd);
      spillFileFd = undefined;
    },
  };
}

function asBytes({ buffer, byteOffset, byteLength }: Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

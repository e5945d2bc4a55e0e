import { createHash, type Hash } from 'node:crypto';
import { BATCH_BYTES, BoltWriter } from '@etcd-kloset/bbolt';
import {
  BLOCK_SIZE,
  decodeBlocksPayload,
  decodeBucketsPayload,
  type DecodedRows,
  decodeRowsPayload,
  iterateLiveRows,
  type LoadTable,
  type PlainBucket,
  rowMismatchError,
  createTableLoader,
} from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import {
  createChunkOpener,
  type ChunkWork,
  type DigestedStream,
  type OpenedChunk,
  type OpenedSnapshot,
  SnapshotOperationError,
  RowChunks,
} from '@etcd-kloset/snapshot-io';
import { requireNotOpaqueForBump } from './bump-revision.ts';
import { isKeyBucket, planFileLayout, restoreMismatchError } from './file-layout.ts';
import { isLeaseBucket, type GuessedLease } from './lease-rows.ts';
import { MAX_PARTS_IN_FLIGHT } from './pipelined-file-writer.ts';
import { selectRowsAndLeasesToRestore } from './rows-for-revision-or-prefix.ts';

/** How the restored file should differ from the snapshot. */
export interface FileOptions {
  /**
   * Bumps the revision in the file itself and marks all earlier revisions compacted, as `etcdutl snapshot
   * restore --bump-revision N --mark-compacted` does. It is for tools that restore a file without these
   * options. Default: 0.
   */
  readonly bumpRevision?: number | undefined;
}

/** A restored snapshot file whose bytes are produced on demand. */
export interface RestoredFile {
  /** The size of the whole file, including its trailer. */
  readonly size: number;
  /** The hash that `etcdutl snapshot status` must print. For an opaque snapshot it is the recorded value. */
  readonly statusHash: number;
  /** The revision at which etcd starts on the file. */
  readonly revision: number;
  /** How many leases were recreated because the snapshot lacked them: see `KeyLeases`. */
  readonly leasesMade: number;
  readonly guessedLeases: readonly GuessedLease[];
  /**
   * Yields the file's bytes in order. A part stays valid until `MAX_PARTS_IN_FLIGHT` more have been requested.
   * The last part is the SHA-256 that `etcdutl` requires, and is yielded only after all other bytes have been
   * verified.
   *
   * @throws KlosetStoreError, SnapshotOperationError `restore.not-equal`
   */
  parts(): AsyncGenerator<Buffer, RestoredDigest>;
}

interface RestoredDigest {
  /** The hex SHA-256 of the whole file including its trailer, as `sha256sum` prints it. */
  readonly sha256: string;
}

/**
 * Plans the restored file from the snapshot's tables. The rows are downloaded only when `parts` is iterated.
 *
 * @throws KlosetStoreError, SnapshotOperationError `restore.not-equal`, `restore.opaque`, `restore.bad-bump`
 */
export async function planRestoredFile(
  snapshot: OpenedSnapshot,
  work: ChunkWork,
  { bumpRevision = 0 }: FileOptions = {},
): Promise<RestoredFile> {
  if (bumpRevision !== 0) requireNotOpaqueForBump(snapshot.summary);
  if (snapshot.summary.encoding === 'opaque' && (snapshot.loss?.rows ?? 0) > 0) {
    throw new SnapshotOperationError(
      'restore.opaque',
      `snapshot ${snapshot.summary.id} is an opaque file with missing parts, so it cannot be restored as a database`,
      { advice: 'Choose another snapshot.', context: { snapshot: snapshot.summary.id } },
    );
  }
  const loadTable = createTableLoader(snapshot.cluster, snapshot.snapshotMap.tables);
  return snapshot.summary.encoding === 'opaque'
    ? planOpaqueFile(snapshot, work, loadTable)
    : planFileFromRows(snapshot, work, loadTable, bumpRevision);
}

async function planFileFromRows(
  snapshot: OpenedSnapshot,
  work: ChunkWork,
  loadTable: LoadTable,
  bumpRevision: number,
): Promise<RestoredFile> {
  const { summary } = snapshot;
  // Start the hash now, so that its thread starts up while the layout is computed.
  const fileHasher = work.startDigest(summary.stream.bytes);
  const openChunk = createChunkOpener(snapshot, work);
  const nonKeyBuckets: PlainBucket[] = [];
  for (const { digest } of snapshot.snapshotMap.bucketChunks) {
    const chunk = await openChunk(digest);
    nonKeyBuckets.push(...decodeBucketsPayload(chunk.index, chunk.values));
  }
  if (snapshot.loss !== undefined)
    nonKeyBuckets.push(...buildEmptyBucketsForLostOnes(snapshot, nonKeyBuckets));
  const backedUpLeaseRows = nonKeyBuckets.find(({ name }) => isLeaseBucket(name))?.rows ?? [];
  const { rowChunks, leases } =
    snapshot.baseSnapshot === undefined
      ? { rowChunks: snapshot.snapshotMap.rowChunks, leases: undefined }
      : await selectRowsAndLeasesToRestore(snapshot, backedUpLeaseRows, loadTable);
  const chunkAndTableMap = { ...snapshot.snapshotMap, rowChunks };
  const fileLayout = await planFileLayout(
    { ...snapshot, snapshotMap: chunkAndTableMap },
    nonKeyBuckets,
    leases?.rows,
    loadTable,
    bumpRevision,
  );
  const { plan: boltPagePlan, buckets, statusHash, revision } = fileLayout;

  async function* generateFileParts(): AsyncGenerator<Buffer, RestoredDigest> {
    const hashedPartQueue = new DigestedParts(fileHasher);
    const writer = new BoltWriter(boltPagePlan, hashedPartQueue.add, hashedPartQueue.nextBuffer);
    for (const { name, rows } of buckets) {
      writer.startBucket(name);
      if (isKeyBucket(name)) {
        const decodedChunkCache = new RowChunks(
          chunkAndTableMap.rowChunks,
          openChunk,
          decodeChunk,
          releaseChunk,
          snapshot.decodedChunks,
        );
        for await (const liveRowBatch of iterateLiveRows(chunkAndTableMap.rowChunks, loadTable)) {
          for (let i = 0; i < liveRowBatch.count; i++) {
            const chunkIndex = liveRowBatch.chunk[i]!;
            const decodedChunk =
              decodedChunkCache.getIfDecoded(chunkIndex) ?? (await decodedChunkCache.load(chunkIndex));
            if (
              !writeAndVerifyRow(
                writer,
                decodedChunk,
                liveRowBatch.index[i]!,
                liveRowBatch.length[i]!,
                liveRowBatch.crc[i]!,
              )
            )
              throw rowMismatchError(chunkAndTableMap.rowChunks[chunkIndex]!.digest, liveRowBatch.index[i]!);
            decodedChunkCache.markRowConsumed(chunkIndex);
            if (hashedPartQueue.isFull) yield* hashedPartQueue.drain();
          }
        }
      }
      for (const { key, value } of rows) {
        writer.writeRow(key, value);
        if (hashedPartQueue.isFull) yield* hashedPartQueue.drain();
      }
    }
    writer.finish();
    yield* hashedPartQueue.drainAll();
    const { trailer, sha256 } = await fileHasher.finish();
    yield Buffer.from(trailer);
    return { sha256 };
  }
  return {
    size: boltPagePlan.size + 32,
    statusHash,
    revision,
    leasesMade: leases?.made ?? 0,
    guessedLeases: leases?.guessed ?? [],
    parts: generateFileParts,
  };
}

/** Returns an empty bucket for each lost one, because etcd does not start without its buckets. */
function buildEmptyBucketsForLostOnes(
  { summary }: OpenedSnapshot,
  otherBuckets: readonly PlainBucket[],
): PlainBucket[] {
  const survivingBucketNames = new Set(otherBuckets.map(({ name }) => Buffer.from(name).toString('latin1')));
  return summary.buckets
    .map(({ name, sequence }) => ({
      name: Buffer.from(name, 'latin1'),
      sequence: BigInt(sequence),
      rows: [],
    }))
    .filter(({ name }) => !isKeyBucket(name) && !survivingBucketNames.has(name.toString('latin1')));
}

function decodeChunk({ index: chunkIndexSection, values: chunkValuesSection }: OpenedChunk): DecodedRows {
  return decodeRowsPayload(chunkIndexSection, chunkValuesSection);
}

/**
 * Frees a chunk's memory immediately. Otherwise hundreds of megabytes of buffers would trigger repeated full
 * garbage collections.
 */
function releaseChunk({ index: chunkIndexSection, values: chunkValuesSection }: OpenedChunk): void {
  for (const { buffer } of [chunkIndexSection, chunkValuesSection])
    if (buffer instanceof ArrayBuffer) buffer.transfer(0);
}

/**
 * Writes a row to its place in the file and verifies it against the table.
 *
 * The chunk's digest has already been checked, so a mismatch is not corruption in the store. It means that
 * the chunk was created with different content from what the backup recorded in the table.
 *
 * @returns false if the row does not match the table
 */
function writeAndVerifyRow(
  writer: BoltWriter,
  rows: DecodedRows,
  row: number,
  size: number,
  crc: number,
): boolean {
  if (row >= rows.count || rows.boltRowSize(row) !== size) return false;
  const keySize = rows.revisionKeySize(row);
  let doesCrcMatch = false;
  writer.writeRowInPlace(keySize, size - keySize, (output, at) => {
    rows.writeBoltRow(row, output, at);
    doesCrcMatch = crc32c(output.subarray(at, at + size)) === crc;
  });
  return doesCrcMatch;
}

function planOpaqueFile(snapshot: OpenedSnapshot, work: ChunkWork, loadTable: LoadTable): RestoredFile {
  const { summary, snapshotMap } = snapshot;
  async function* generateFileParts(): AsyncGenerator<Buffer, RestoredDigest> {
    const fileHasher = createHash('sha256');
    const decodedChunkCache = new RowChunks(
      snapshotMap.rowChunks,
      createChunkOpener(snapshot, work),
      ({ index: chunkIndexSection, values: chunkValuesSection }) =>
        decodeBlocksPayload(chunkIndexSection, chunkValuesSection),
    );
    let fileOffset = 0;
    for await (const liveRowBatch of iterateLiveRows(snapshotMap.rowChunks, loadTable)) {
      for (let i = 0; i < liveRowBatch.count; i++) {
        const chunkIndex = liveRowBatch.chunk[i]!;
        const indexInChunk = liveRowBatch.index[i]!;
        const decodedChunk =
          decodedChunkCache.getIfDecoded(chunkIndex) ?? (await decodedChunkCache.load(chunkIndex));
        const decodedFileBlock = decodedChunk[indexInChunk];
        if (
          decodedFileBlock === undefined ||
          decodedFileBlock.number !== liveRowBatch.main[i] ||
          decodedFileBlock.number * BLOCK_SIZE !== fileOffset
        ) {
          throw rowMismatchError(snapshotMap.rowChunks[chunkIndex]!.digest, indexInChunk);
        }
        const bytes = Buffer.from(decodedFileBlock.bytes);
        fileHasher.update(bytes);
        fileOffset += bytes.length;
        decodedChunkCache.markRowConsumed(chunkIndex);
        yield bytes;
      }
    }
    const sha256 = fileHasher.copy().digest('hex');
    if (sha256 !== summary.stream.sha256) {
      throw restoreMismatchError(summary.id, `its SHA-256 is ${sha256}, not ${summary.stream.sha256}`);
    }
    return yield* emitTrailer(fileHasher);
  }
  const { statusHash, revision } = summary;
  return {
    size: summary.stream.bytes + 32,
    statusHash,
    revision,
    leasesMade: 0,
    guessedLeases: [],
    parts: generateFileParts,
  };
}

/** Yields the trailer: the SHA-256 of all preceding bytes. */
function* emitTrailer(fileHasher: Hash): Generator<Buffer, RestoredDigest> {
  const trailer = fileHasher.copy().digest();
  yield trailer;
  return { sha256: fileHasher.update(trailer).digest('hex') };
}

/**
 * Passes a file's parts through a hash, possibly in another thread, and recycles their buffers afterwards.
 */
class DigestedParts {
  readonly #digest: DigestedStream;
  readonly #freeBuffers: ArrayBuffer[] = [];
  readonly #digesting: Promise<Uint8Array<ArrayBuffer>>[] = [];
  readonly #buffersInUse: ArrayBuffer[] = [];

  constructor(digest: DigestedStream) {
    this.#digest = digest;
  }

  /** Returns a buffer for the next part. */
  readonly nextBuffer = (): Uint8Array =>
    new Uint8Array(this.#freeBuffers.pop() ?? new ArrayBuffer(BATCH_BYTES));

  /** Adds the next part, which must be in a buffer from `nextBuffer`. */
  readonly add = (bytes: Uint8Array): void => {
    const hashedPartPromise = this.#digest.update(bytes as Uint8Array<ArrayBuffer>);
    // A failure is thrown later, when `drain` awaits this promise.
    hashedPartPromise.catch(() => undefined);
    this.#digesting.push(hashedPartPromise);
  };

  /** Whether the caller should drain parts with `drain` before it adds more. */
  get isFull(): boolean {
    return this.#digesting.length > this.#digest.lag;
  }

  async *drain(maxPending = this.#digest.lag): AsyncGenerator<Buffer> {
    while (this.#digesting.length > maxPending) {
      const { buffer, byteOffset, length } = await this.#digesting.shift()!;
      yield Buffer.from(buffer, byteOffset, length);
      this.#buffersInUse.push(buffer);
      if (this.#buffersInUse.length >= MAX_PARTS_IN_FLIGHT)
        this.#freeBuffers.push(this.#buffersInUse.shift()!);
    }
  }

  drainAll(): AsyncGenerator<Buffer> {
    return this.drain(0);
  }
}

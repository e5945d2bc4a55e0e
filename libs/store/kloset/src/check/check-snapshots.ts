import { createHash } from 'node:crypto';
import {
  CRC,
  FLAGS,
  hashKV,
  KEY_HIGH,
  KEY_LOW,
  LENGTH,
  MAIN,
  openAnonymousTempFile,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  type RowSequence,
  StatusHash,
  SUB,
} from '@etcd-kloset/mvcc';
import { chunkName, snapshotRecordName, tableName } from '../format/object-names.ts';
import { countLiveRows, type NeededObject, type RowChunk, type SnapshotMap } from '../format/snapshot-map.ts';
import { iterateLiveRows } from '../rows/live-rows.ts';
import { type LoadTable, createTableLoader } from '../rows/table-loader.ts';
import { type Cluster, readEncryptedChunk, readSnapshot } from '../cluster/cluster-folder.ts';
import { type ClusterCheck, getEffectiveSnapshotMap, addFinding } from './cluster-check-state.ts';
import { type BucketTotals, type ChunkVerifier } from './verify-chunks.ts';
import { catchErrorAsFinding, isFinding, isObjectUnusable } from './findings.ts';
import { BLOCK_SIZE, decodeBlocksPayload, type PlainBlock } from '../format/bucket-and-block-payloads.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type OpenChunk } from '../objects/chunk-object.ts';
import { KlosetStoreError } from '../errors.ts';

/**
 * Recomputes the hashes of every snapshot and compares them with its summary. A snapshot that needs a damaged
 * object is skipped, because that object has already been reported.
 */
export async function verifySnapshotHashes(
  check: ClusterCheck,
  cluster: Cluster,
  chunkVerifier: ChunkVerifier,
  temporaryFolder: string,
): Promise<void> {
  const { id, findings, frozenObjectNames, neededObjects, listing, options, report } = check;
  const readChunkBlocks: OpenBlocks = async (digest) =>
    decodeBlocks(
      chunkVerifier.decrypt(
        digest,
        await readEncryptedChunk(cluster, digest, neededObjects.get('chunk', digest)?.size),
      ),
    );
  /** Attachments that are already verified. Many snapshots share the same ones. */
  const verifiedAttachmentKeys = new Set<string>();
  const getObjectName = ({ kind, digest }: NeededObject): string =>
    kind === 'chunk' ? chunkName(id, digest) : tableName(id, digest);
  const isDamaged = (object: NeededObject): boolean => isObjectUnusable(findings.get(getObjectName(object)));
  const isFrozen = (object: NeededObject): boolean => frozenObjectNames.has(getObjectName(object));

  for (const snapshotId of listing.snapshots) {
    options.signal?.throwIfAborted();
    const name = snapshotRecordName(id, snapshotId);
    // The hashes of an incomplete snapshot cannot match.
    if (check.incomplete.has(snapshotId)) continue;
    if (isObjectUnusable(findings.get(name)) || neededObjects.snapshotNeedsAny(snapshotId, isDamaged))
      continue;
    if (neededObjects.snapshotNeedsAny(snapshotId, isFrozen)) {
      report.frozenTotals.snapshots++;
      continue;
    }
    const mismatchesOrFinding = await catchErrorAsFinding(async () => {
      const { summary, snapshotMap: originalMap } = await readSnapshot(cluster, snapshotId);
      const effectiveSnapshotMap = getEffectiveSnapshotMap(check, snapshotId, originalMap);
      const loadTable = createTableLoader(cluster, effectiveSnapshotMap.tables);
      const discrepancies =
        summary.encoding === 'rows'
          ? await findSnapshotHashMismatches(
              summary,
              effectiveSnapshotMap,
              chunkVerifier,
              loadTable,
              temporaryFolder,
            )
          : await findOpaqueSnapshotMismatches(summary, effectiveSnapshotMap, readChunkBlocks, loadTable);
      for (const attachment of summary.attachments) {
        const { chunks, size, sha256 } = attachment;
        const attachmentContentKey = JSON.stringify([chunks, size, sha256]);
        if (verifiedAttachmentKeys.has(attachmentContentKey)) continue;
        const attachmentMismatches = await findAttachmentMismatches(attachment, readChunkBlocks);
        if (attachmentMismatches.length === 0) verifiedAttachmentKeys.add(attachmentContentKey);
        discrepancies.push(...attachmentMismatches);
      }
      return discrepancies;
    });
    // A record that is missing now was pruned in the meantime.
    if (isFinding(mismatchesOrFinding)) {
      if (mismatchesOrFinding.found.problem !== 'missing') addFinding(check, name, mismatchesOrFinding.found);
    } else if (mismatchesOrFinding.length > 0) {
      addFinding(check, name, {
        problem: 'not-equal',
        message: `The data of snapshot ${snapshotId} does not match its record: ${mismatchesOrFinding.join('; ')}.`,
      });
    }
  }
}

type OpenBlocks = (digest: string) => Promise<readonly PlainBlock[]>;

/** @returns a description of each mismatch in an opaque snapshot */
async function findOpaqueSnapshotMismatches(
  { stream: recordedSizeAndHash }: SnapshotSummary,
  { rowChunks }: SnapshotMap,
  readChunkBlocks: OpenBlocks,
  loadTable: LoadTable,
): Promise<string[]> {
  const hasher = createHash('sha256');
  const chunkCache = createChunkCache(rowChunks, readChunkBlocks);
  let hashedByteCount = 0;
  for await (const liveRowBatch of iterateLiveRows(rowChunks, loadTable)) {
    for (let i = 0; i < liveRowBatch.count; i++) {
      const chunkIndex = liveRowBatch.chunk[i]!;
      const blocks = chunkCache.getIfLoaded(chunkIndex) ?? (await chunkCache.load(chunkIndex));
      const storedBlock = blocks[liveRowBatch.index[i]!];
      if (storedBlock === undefined || storedBlock.number * BLOCK_SIZE !== hashedByteCount) {
        return [`its file has a gap or a duplicate block at byte ${hashedByteCount}`];
      }
      hasher.update(storedBlock.bytes);
      hashedByteCount += storedBlock.bytes.length;
      chunkCache.markRowProcessed(chunkIndex);
    }
  }
  const sha256 = hasher.digest('hex');
  if (sha256 === recordedSizeAndHash.sha256 && hashedByteCount === recordedSizeAndHash.bytes) return [];
  return [
    `its file has ${hashedByteCount} bytes and SHA-256 ${sha256}, not ${recordedSizeAndHash.bytes} and ${recordedSizeAndHash.sha256}`,
  ];
}

/** @returns a description of each mismatch in an attachment */
async function findAttachmentMismatches(
  { name, size, sha256, chunks: chunkDigests }: SnapshotSummary['attachments'][number],
  readChunkBlocks: OpenBlocks,
): Promise<string[]> {
  const hasher = createHash('sha256');
  let bytesRead = 0;
  let expectedBlockNumber = 0;
  for (const chunkDigest of chunkDigests) {
    for (const { number: blockNumber, bytes } of await readChunkBlocks(chunkDigest)) {
      if (blockNumber !== expectedBlockNumber++)
        return [`the blocks of its attachment ${JSON.stringify(name)} are out of order`];
      hasher.update(bytes);
      bytesRead += bytes.length;
    }
  }
  if (bytesRead === size && hasher.digest('hex') === sha256) return [];
  return [`its attachment ${JSON.stringify(name)} is not the file that was attached`];
}

/** @throws `object.malformed` */
function decodeBlocks(chunk: OpenChunk): PlainBlock[] {
  return decodeBlocksPayload(chunk.decryptIndex(), chunk.decryptValues());
}

const KEY_BUCKET = 'key';

/** This many rows (14 MiB) are kept in memory. The rest spill to a private temporary file. */
const MEMORY_ROWS = 262_144;

/**
 * Recomputes a snapshot's status hash and HashKV from table entries that have been verified against their
 * chunks.
 *
 * @returns a description of each mismatch
 */
async function findSnapshotHashMismatches(
  summary: SnapshotSummary,
  map: SnapshotMap,
  chunkVerifier: Pick<ChunkVerifier, 'keys' | 'buckets'>,
  loadTable: LoadTable,
  temporaryFolder: string,
): Promise<string[]> {
  const rowLog = new RowLog({
    memoryRows: MEMORY_ROWS,
    openSpillFile: () => openAnonymousTempFile(temporaryFolder),
  });
  try {
    const liveRowByteCount = await appendLiveRowsToLog(map, chunkVerifier, loadTable, rowLog);
    const rows = new RowRuns(rowLog);
    if (rowLog.count > 0) rows.add(0, rowLog.count);
    const nonKeyBucketTotals = map.bucketChunks.flatMap(
      ({ digest }) => chunkVerifier.buckets.get(digest) ?? [],
    );
    return [
      ...findBucketMismatches(summary, nonKeyBucketTotals, { rows: rows.count, bytes: liveRowByteCount }),
      ...findStatusHashMismatches(summary, nonKeyBucketTotals, rows),
      ...findHashKvMismatches(summary, rows),
    ];
  } finally {
    rowLog.close();
  }
}

/** Appends the snapshot's live rows to `rowLog` in revision order, and returns their total size. */
async function appendLiveRowsToLog(
  { rowChunks }: SnapshotMap,
  { keys: keyHashStore }: Pick<ChunkVerifier, 'keys'>,
  loadTable: LoadTable,
  rowLog: RowLog,
): Promise<number> {
  const keyHashCache = createChunkCache(rowChunks, (digest) => {
    const chunkKeyHashes = keyHashStore.get(digest);
    if (chunkKeyHashes !== undefined) return chunkKeyHashes;
    throw new KlosetStoreError('object.malformed', `no table describes the rows of the chunk ${digest}`, {
      context: { chunk: digest },
    });
  });
  let liveRowByteCount = 0;
  for await (const liveRowBatch of iterateLiveRows(rowChunks, loadTable)) {
    for (let i = 0; i < liveRowBatch.count; i++) {
      const chunkIndex = liveRowBatch.chunk[i]!;
      const userKeyHashes = keyHashCache.getIfLoaded(chunkIndex) ?? (await keyHashCache.load(chunkIndex));
      const { batch: rowLogBatch, index } = rowLog.appendEmptyRow();
      const u32Offset = index * ROW_U32;
      rowLogBatch.f64[index * ROW_F64 + MAIN] = liveRowBatch.main[i]!;
      rowLogBatch.u32[u32Offset + SUB] = liveRowBatch.sub[i]!;
      rowLogBatch.u32[u32Offset + LENGTH] = liveRowBatch.length[i]!;
      rowLogBatch.u32[u32Offset + CRC] = liveRowBatch.crc[i]!;
      rowLogBatch.u32[u32Offset + FLAGS] = liveRowBatch.tombstone[i]!;
      rowLogBatch.u32[u32Offset + KEY_LOW] = userKeyHashes[liveRowBatch.index[i]! * 2]!;
      rowLogBatch.u32[u32Offset + KEY_HIGH] = userKeyHashes[liveRowBatch.index[i]! * 2 + 1]!;
      liveRowByteCount += liveRowBatch.length[i]!;
      keyHashCache.markRowProcessed(chunkIndex);
    }
  }
  return liveRowByteCount;
}

function findBucketMismatches(
  { buckets }: SnapshotSummary,
  nonKeyBucketTotals: readonly BucketTotals[],
  keyBucketTotals: { rows: number; bytes: number },
): string[] {
  const computedTotalsByBucket = new Map(
    nonKeyBucketTotals.map(({ name, rows, bytes, sequence }) => [
      toLatin1(name),
      `${rows} ${bytes} ${sequence}`,
    ]),
  );
  const keyBucketSequence = buckets.find(({ name }) => name === KEY_BUCKET)?.sequence ?? '0';
  computedTotalsByBucket.set(
    KEY_BUCKET,
    `${keyBucketTotals.rows} ${keyBucketTotals.bytes} ${keyBucketSequence}`,
  );
  const recordedTotalsByBucket = new Map(
    buckets.map(({ name, rows, bytes, sequence: bucketSequence }) => [
      name,
      `${rows} ${bytes} ${bucketSequence}`,
    ]),
  );
  return [...new Set([...computedTotalsByBucket.keys(), ...recordedTotalsByBucket.keys()])]
    .filter((name) => computedTotalsByBucket.get(name) !== recordedTotalsByBucket.get(name))
    .map((name) => `its bucket ${JSON.stringify(name)} does not have the rows and bytes that were recorded`);
}

function findStatusHashMismatches(
  { statusHash }: SnapshotSummary,
  nonKeyBucketTotals: readonly BucketTotals[],
  rows: RowSequence,
): string[] {
  const statusHasher = new StatusHash();
  const allBuckets = [
    ...nonKeyBucketTotals.map((bucketTotals) => ({
      name: Buffer.from(bucketTotals.name),
      facts: bucketTotals,
    })),
    { name: Buffer.from(KEY_BUCKET), facts: undefined },
  ].sort((a, b) => a.name.compare(b.name));
  for (const { name, facts: bucketTotals } of allBuckets) {
    statusHasher.addBucket(name);
    if (bucketTotals === undefined) statusHasher.addRows(rows);
    else statusHasher.addRowByCrc(bucketTotals.crc, bucketTotals.bytes);
  }
  if (statusHasher.value() === statusHash) return [];
  return [`its rows give the status hash ${statusHasher.value()}, but the record has ${statusHash}`];
}

/** Checks that comparing our HashKV with each member's answer gives the result that the summary recorded. */
function findHashKvMismatches(summary: SnapshotSummary, rows: RowSequence): string[] {
  const mismatches: string[] = [];
  for (const [revision, memberHashes] of Map.groupBy(summary.hashKV, (answer) => answer.revision)) {
    const compactRevisions = [...new Set(memberHashes.map(({ compactRevision }) => compactRevision))];
    const computedHashes = hashKV(rows, revision, compactRevisions);
    for (const {
      member,
      memberId,
      hash: memberHash,
      equal: wasRecordedAsEqual,
      compactRevision,
    } of memberHashes) {
      const computedHash = computedHashes[compactRevisions.indexOf(compactRevision)]!;
      if ((memberHash === computedHash) === wasRecordedAsEqual) continue;
      const name = member === '' ? memberId : member;
      mismatches.push(
        wasRecordedAsEqual
          ? `its rows give the HashKV ${computedHash}, member ${name} answered ${memberHash}`
          : `its rows match the HashKV of member ${name}, but the record says that they differ`,
      );
    }
  }
  return mismatches;
}

function toLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

/** Per-chunk data that is loaded at a chunk's first live row and released after its last. */
interface ChunkCache<T> {
  /** Returns the data if it is already loaded. */
  getIfLoaded(chunk: number): T | undefined;
  load(chunk: number): Promise<T>;
  /** Call this once for each live row that was processed. */
  markRowProcessed(chunk: number): void;
}

/** @param load receives a chunk's digest */
function createChunkCache<T>(
  chunks: readonly RowChunk[],
  load: (digest: string) => Promise<T> | T,
): ChunkCache<T> {
  const remainingRowCounts = Uint32Array.from(chunks, countLiveRows);
  const loadedChunks = new Map<number, T>();
  return {
    getIfLoaded: (chunk) => loadedChunks.get(chunk),
    async load(chunk) {
      const loadedChunk = await load(chunks[chunk]!.digest);
      loadedChunks.set(chunk, loadedChunk);
      return loadedChunk;
    },
    markRowProcessed(chunk) {
      if (--remainingRowCounts[chunk]! === 0) loadedChunks.delete(chunk);
    },
  };
}

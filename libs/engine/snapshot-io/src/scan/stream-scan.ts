import {
  type BoltBucket,
  BoltError,
  BoltFile,
  type ByteSource,
  createCachedFileSource,
  requireKeysWithinBounds,
} from '@etcd-kloset/bbolt';
import { createRowHasher } from '@etcd-kloset/kloset';
import {
  FLAG_BITS,
  FLAG_TOMBSTONE,
  FLAGS,
  isRevisionKey,
  LENGTH,
  MAIN,
  MvccError,
  openAnonymousTempFile,
  readMainRevision,
  ROW_BYTES,
  ROW_F64,
  ROW_U32,
  createRowBatch,
  type RowBatch,
  RowLog,
  RowRuns,
  StatusHash,
  SUB,
  TOMBSTONE_KEY_SIZE,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';
import { PageScanner, RowDigester } from './page-scanner.ts';
import {
  type Analysis,
  type BucketCount,
  type OtherBucket,
  type ScanResult,
  type StreamSums,
  TRAILER_BYTES,
} from './scan-result.ts';
import { summarizeKubernetesData } from './summarize-kubernetes-data.ts';

/** Finds the rows of a snapshot stream as its bytes arrive. It runs in the scan thread. */
export class StreamScan {
  readonly #log: RowLog;
  readonly #digester: RowDigester;
  readonly #scanner: PageScanner;
  readonly #spoolFd: number;
  #size = 0;

  constructor(idKey: Uint8Array, spoolFd: number, spillFolder: string) {
    this.#spoolFd = spoolFd;
    this.#log = new RowLog({ openSpillFile: () => openAnonymousTempFile(spillFolder) });
    this.#digester = new RowDigester(createRowHasher(idKey));
    this.#scanner = new PageScanner(this.#digester, this.#log);
  }

  push(bytes: Uint8Array): void {
    this.#scanner.push(bytes, this.#size);
    this.#size += bytes.length;
  }

  /**
   * Completes the scan. The spool file must contain the whole stream.
   *
   * @param onRevision receives the file's revision before the slow tree walk begins
   */
  finish(hasTrailer: boolean, onRevision: (revision: number) => void): Omit<ScanResult, keyof StreamSums> {
    const sizeWithoutTrailer = this.#size - (hasTrailer && this.#size >= TRAILER_BYTES ? TRAILER_BYTES : 0);
    const verifiedSpoolSource = this.#scanner.sums.withChecksumVerification(
      createCachedFileSource(this.#spoolFd, sizeWithoutTrailer),
    );
    return {
      size: sizeWithoutTrailer,
      analysis: analyzeDatabaseTree(
        verifiedSpoolSource,
        this.#scanner,
        this.#digester,
        this.#log,
        onRevision,
      ),
    };
  }

  /** Closes the row log. Other threads that share it can no longer read it. */
  close(): void {
    this.#log.close();
  }
}

/**
 * The size limit for the buckets other than `key`, which are small in any real etcd. A file that exceeds the limit is
 * stored as an opaque snapshot.
 */
const MAX_OTHER_BYTES = 64 * 1024 * 1024;
const KEY_BUCKET = 'key';
const META_BUCKET = 'meta';

/** The reason why a file cannot be decoded. It never leaves this module as an exception. */
class NotDecodable extends Error {}

/** A bbolt file of another program. */
class NotAnEtcdDatabase extends NotDecodable {}

/**
 * Walks the tree of a spooled file whose leaves were recorded during streaming.
 *
 * It makes all the checks of the tree that bbolt would make. Anything that etcd would not have written marks
 * the file as undecodable, with a reason, instead of throwing. The backup then stores an opaque snapshot.
 *
 * @param source the bbolt file without the trailer
 */
function analyzeDatabaseTree(
  source: ByteSource,
  scanner: PageScanner,
  digester: RowDigester,
  log: RowLog,
  onRevision: (revision: number) => void,
): Analysis {
  let pageSize = 4096;
  try {
    const file = BoltFile.open(source);
    pageSize = file.meta.pageSize;
    onRevision(readFileRevision(file));
    return decodeBuckets(file, source, scanner, digester, log);
  } catch (error) {
    if (error instanceof NotDecodable) {
      const isNotEtcd = error instanceof NotAnEtcdDatabase;
      return { decoded: false, reason: error.message, foreign: isNotEtcd, damaged: false, pageSize };
    }
    if ((error instanceof BoltError && error.code !== 'bbolt.read') || error instanceof MvccError) {
      return {
        decoded: false,
        reason: `${error.code}: ${error.message}`,
        foreign: error.code === 'bbolt.not-bbolt',
        damaged: error instanceof BoltError && error.code !== 'bbolt.nested-bucket',
        pageSize,
      };
    }
    throw error;
  }
}

/**
 * Reads the file's revision from the rightmost leaf. This is much faster than the full walk, so the members
 * can be asked for their hashes before they compact that revision.
 */
function readFileRevision(file: BoltFile): number {
  let lastRevision = 0;
  let compactedRevision = 0;
  for (const bucket of file.buckets()) {
    const name = Buffer.from(bucket.name).toString('latin1');
    if (name === KEY_BUCKET) {
      const lastRevisionKey = bucket.lastKey();
      if (lastRevisionKey !== undefined && isRevisionKey(lastRevisionKey, 0, lastRevisionKey.length))
        lastRevision = readMainRevision(lastRevisionKey, 0);
    } else if (name === META_BUCKET) {
      compactedRevision = readCompactRevision(readSmallBucket(bucket, MAX_OTHER_BYTES));
    }
  }
  return Math.max(lastRevision, compactedRevision);
}

function decodeBuckets(
  file: BoltFile,
  source: ByteSource,
  scanner: PageScanner,
  digester: RowDigester,
  log: RowLog,
): Analysis {
  const rowRuns = new RowRuns(log);
  const bucketCounts: BucketCount[] = [];
  const otherBuckets: OtherBucket[] = [];
  const statusHash = new StatusHash();
  let keyBucketTotals: Tally | undefined;
  let otherBucketsBudgetBytes = MAX_OTHER_BYTES;
  for (const bucket of file.buckets()) {
    const name = Buffer.from(bucket.name).toString('latin1');
    statusHash.addBucket(bucket.name);
    if (name === KEY_BUCKET) {
      collectLeafRowRuns(bucket, scanner, digester, log, rowRuns);
      keyBucketTotals = tallyRowsAndCheckOrder(rowRuns, digester);
      statusHash.addRows(rowRuns);
      bucketCounts.push({
        name,
        sequence: bucket.sequence,
        rows: rowRuns.count,
        bytes: keyBucketTotals.bytes,
      });
    } else {
      const smallBucket = readSmallBucket(bucket, otherBucketsBudgetBytes);
      for (const { key, value } of smallBucket.rows) statusHash.addRow(key, value);
      const bucketSizeBytes = smallBucket.rows.reduce(
        (sum, { key, value }) => sum + key.length + value.length,
        0,
      );
      otherBucketsBudgetBytes -= bucketSizeBytes;
      otherBuckets.push(smallBucket);
      bucketCounts.push({
        name,
        sequence: bucket.sequence,
        rows: smallBucket.rows.length,
        bytes: bucketSizeBytes,
      });
    }
  }
  if (keyBucketTotals === undefined)
    throw new NotAnEtcdDatabase('the file has no bucket "key", so it is not an etcd database');
  const metaBucket = otherBuckets.find(({ name }) => Buffer.from(name).toString('latin1') === META_BUCKET);
  const compactRevision = readCompactRevision(metaBucket);
  return {
    decoded: true,
    pageSize: file.meta.pageSize,
    revision: Math.max(keyBucketTotals.lastMain, compactRevision),
    compactRevision,
    statusHash: statusHash.value(),
    buckets: bucketCounts,
    others: otherBuckets,
    log: log.toShared(),
    runs: rowRuns.toShared(),
    keyHashSeed: digester.keyHashSeed,
    kubernetes: summarizeKubernetesData(keyBucketTotals.classes, rowRuns, digester, source),
    storageVersion: readMetaText(metaBucket, 'storageVersion'),
  };
}

/**
 * Adds each leaf, in key order, as a run of rows in the log. The few leaves that the scanner missed are
 * recorded now.
 */
function collectLeafRowRuns(
  bucket: BoltBucket,
  scanner: PageScanner,
  digester: RowDigester,
  log: RowLog,
  runs: RowRuns,
): void {
  const firstAndLastRowBuffer = new Uint8Array(2 * ROW_BYTES);
  const firstAndLastRowBatch = createRowBatch(firstAndLastRowBuffer.buffer, 0, 2);
  const revisionKeyBuffer = new Uint8Array(2 * TOMBSTONE_KEY_SIZE);
  for (const leaf of bucket.leaves((id) => scanner.findRecordedLeaf(id)?.overflow)) {
    if (leaf.page === undefined) {
      const recordedLeaf = scanner.findRecordedLeaf(leaf.id)!;
      if (leaf.lowerBound !== undefined || leaf.upperBound !== undefined) {
        log.readInto(recordedLeaf.firstRow, 1, firstAndLastRowBuffer, 0);
        log.readInto(recordedLeaf.firstRow + recordedLeaf.rows - 1, 1, firstAndLastRowBuffer, ROW_BYTES);
        const firstKey = encodeRevisionKey(firstAndLastRowBatch, 0, revisionKeyBuffer);
        requireKeysWithinBounds(
          leaf.id,
          firstKey,
          encodeRevisionKey(firstAndLastRowBatch, 1, revisionKeyBuffer),
          leaf.lowerBound,
          leaf.upperBound,
        );
      }
      runs.add(recordedLeaf.firstRow, recordedLeaf.rows);
      continue;
    }
    if (leaf.page.count === 0) continue;
    if (!digester.hasOnlyValidKeyRows(leaf.page)) {
      throw new NotDecodable(`page ${leaf.id} of the bucket "key" has a row that is not an etcd revision`);
    }
    const firstRow = log.count;
    digester.appendLeafRowsToLog(leaf.page, leaf.position, log);
    runs.add(firstRow, leaf.page.count);
  }
}

/** Writes the revision key of row `i` to slot `i` of `keys`, and returns it. */
function encodeRevisionKey({ f64, u32 }: RowBatch, i: number, keys: Uint8Array): Uint8Array {
  const keyOffset = i * TOMBSTONE_KEY_SIZE;
  const isTombstone = (u32[i * ROW_U32 + FLAGS]! & FLAG_TOMBSTONE) !== 0;
  const size = writeRevisionKey(
    keys,
    keyOffset,
    f64[i * ROW_F64 + MAIN]!,
    u32[i * ROW_U32 + SUB]!,
    isTombstone,
  );
  return keys.subarray(keyOffset, keyOffset + size);
}

interface Tally {
  readonly bytes: number;
  readonly lastMain: number;
  /** The number of rows in each class of {@link RowDigester}. */
  readonly classes: Uint32Array;
}

/**
 * Totals the rows and checks that their revisions strictly ascend. A put and a tombstone with the same revision fail this check.
 */
function tallyRowsAndCheckOrder(runs: RowRuns, digester: RowDigester): Tally {
  let totalRowBytes = 0;
  let lastMain = 0;
  let lastSub = -1;
  const rowCountsByClass = new Uint32Array(digester.kubernetesClassifier.classes.length);
  for (const { f64, u32, count } of runs.batches()) {
    for (let i = 0; i < count; i++) {
      const mainRevision = f64[i * ROW_F64 + MAIN]!;
      const subRevision = u32[i * ROW_U32 + SUB]!;
      if (mainRevision < lastMain || (mainRevision === lastMain && subRevision <= lastSub)) {
        throw new NotDecodable(`the rows of the bucket "key" do not ascend at revision ${mainRevision}`);
      }
      lastMain = mainRevision;
      lastSub = subRevision;
      totalRowBytes += u32[i * ROW_U32 + LENGTH]!;
      rowCountsByClass[u32[i * ROW_U32 + FLAGS]! >>> FLAG_BITS]!++;
    }
  }
  return { bytes: totalRowBytes, lastMain, classes: rowCountsByClass };
}

function readSmallBucket(bucket: BoltBucket, remainingBytes: number): OtherBucket {
  const rows: { key: Uint8Array; value: Uint8Array }[] = [];
  let bucketSizeBytes = 0;
  for (const { key, value } of bucket.rows()) {
    bucketSizeBytes += key.length + value.length;
    if (bucketSizeBytes > remainingBytes) {
      throw new NotDecodable(`the buckets besides "key" hold more than ${MAX_OTHER_BYTES / 1024 / 1024} MiB`);
    }
    rows.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
  }
  return { name: bucket.name, sequence: bucket.sequence, rows };
}

/** Returns the finished or scheduled compaction revision, or 0 if there was none. */
export function readCompactRevision(meta: Pick<OtherBucket, 'rows'> | undefined): number {
  return Math.max(
    readMetaRevision(meta, 'finishedCompactRev'),
    readMetaRevision(meta, 'scheduledCompactRev'),
  );
}

/** etcd keeps compaction revisions as 17-byte revision keys (server/storage/schema/bucket.go). */
function readMetaRevision(meta: Pick<OtherBucket, 'rows'> | undefined, name: string): number {
  const value = findBucketValue(meta, name);
  return value?.length === 17 ? readMainRevision(value, 0) : 0;
}

function readMetaText(meta: OtherBucket | undefined, name: string): string | undefined {
  const value = findBucketValue(meta, name);
  return value === undefined ? undefined : Buffer.from(value).toString('utf8');
}

function findBucketValue(
  bucket: Pick<OtherBucket, 'rows'> | undefined,
  name: string,
): Uint8Array | undefined {
  return bucket?.rows.find(({ key }) => Buffer.from(key).toString('latin1') === name)?.value;
}

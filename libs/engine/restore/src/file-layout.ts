import { type BoltPlan, BoltPlanner } from '@etcd-kloset/bbolt';
import {
  iterateLiveRows,
  type LoadTable,
  type PlainBucket,
  type PlainBucketRow,
  type RowChunk,
  rowMismatchError,
} from '@etcd-kloset/kloset';
import { REVISION_KEY_SIZE, StatusHash, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { AUTH_BUCKETS } from './authentication/auth-state.ts';
import {
  computeBumpedRevision,
  buildBumpedRow,
  isMetaBucket,
  missingMetaError,
  withScheduledCompaction,
  findRevisionBeforeBump,
} from './bump-revision.ts';
import { isAlarmRestored, parseAlarm } from './data-dir/read-members-and-alarms.ts';
import { isLeaseBucket } from './lease-rows.ts';
import { findLaterCompactRevision } from './rows-for-revision-or-prefix.ts';

const KEY_BUCKET = Buffer.from('key');

export function isKeyBucket(name: Uint8Array): boolean {
  return KEY_BUCKET.equals(name);
}

/** The layout of the restored file, computed before any chunk of rows is read. */
interface FileLayout {
  readonly plan: BoltPlan;
  /** The buckets in file order. For the bucket `key`, these rows are written after those from the chunks. */
  readonly buckets: readonly { readonly name: Uint8Array; readonly rows: readonly PlainBucketRow[] }[];
  /** The status hash of the restored file. */
  readonly statusHash: number;
  /** The revision at which etcd starts on the file. */
  readonly revision: number;
}

/**
 * Computes the file layout from the tables. Unless the snapshot is incomplete, it also verifies the tables
 * against the recorded status hash. Rows that match the tables' lengths and CRCs are therefore exactly the
 * backed-up ones.
 *
 * @param otherBuckets all buckets except `key`, as they were backed up
 * @param leases replacement rows for the bucket `lease`, or undefined to keep the backed-up ones
 * @param bumpRevision see `FileOptions`
 * @throws KlosetStoreError, SnapshotOperationError `restore.not-equal`, `restore.bad-bump`
 */
export async function planFileLayout(
  snapshot: OpenedSnapshot,
  otherBuckets: readonly PlainBucket[],
  leases: readonly PlainBucketRow[] | undefined,
  loadTable: LoadTable,
  bumpRevision: number,
): Promise<FileLayout> {
  const { summary, snapshotMap, keySubset, baseSnapshot, authRows } = snapshot;
  const keyBucketSequence = BigInt(summary.buckets.find(({ name }) => name === 'key')?.sequence ?? '0');
  const sortedBuckets = [...otherBuckets, { name: KEY_BUCKET, sequence: keyBucketSequence, rows: [] }].sort(
    (a, b) => Buffer.compare(a.name, b.name),
  );
  const boltPagePlanner = new BoltPlanner({ pageSize: summary.pageSize });
  const originalStatusHasher = new StatusHash();
  const restoredStatusHasher = new StatusHash();
  const restoredBuckets: { name: Uint8Array; rows: readonly PlainBucketRow[] }[] = [];
  let originalRowCount = 0;
  let lastRevision = 0;
  let revisionAfterBump: number | undefined;
  for (const bucket of sortedBuckets) {
    const { name } = bucket;
    let { rows } = bucket;
    boltPagePlanner.startBucket(name, bucket.sequence);
    for (const statusHasher of [originalStatusHasher, restoredStatusHasher]) statusHasher.addBucket(name);
    if (isKeyBucket(name)) {
      const restoredKeyRowTotals = await tallyKeyRows(snapshotMap.rowChunks, loadTable, boltPagePlanner);
      const originalKeyRowTotals =
        baseSnapshot === undefined
          ? restoredKeyRowTotals
          : await tallyKeyRows(baseSnapshot.snapshotMap.rowChunks, loadTable);
      originalRowCount = originalKeyRowTotals.count;
      originalStatusHasher.addRowByCrc(originalKeyRowTotals.crc, originalKeyRowTotals.bytes);
      restoredStatusHasher.addRowByCrc(restoredKeyRowTotals.crc, restoredKeyRowTotals.bytes);
      lastRevision = restoredKeyRowTotals.lastMain;
      const revisionBeforeBump = findRevisionBeforeBump(snapshot, lastRevision);
      if (bumpRevision !== 0) revisionAfterBump = computeBumpedRevision(revisionBeforeBump, bumpRevision);
      if (revisionAfterBump !== undefined || revisionBeforeBump > lastRevision)
        rows = [buildBumpedRow(revisionAfterBump ?? revisionBeforeBump)];
    } else {
      for (const { key, value } of rows) originalStatusHasher.addRow(key, value);
      // `revisionAfterBump` is already set here, because the bucket `meta` sorts after `key`.
      const compactedRevision = revisionAfterBump ?? findLaterCompactRevision(snapshot);
      if (compactedRevision !== undefined && isMetaBucket(name))
        rows = withScheduledCompaction(rows, compactedRevision);
      if (isLeaseBucket(name)) rows = leases ?? rows;
      const bucketName = Buffer.from(name).toString();
      if (bucketName === 'alarm') rows = rows.filter(({ key }) => isAlarmRestored(snapshot, parseAlarm(key)));
      // A restore of one prefix omits the users and roles of the whole cluster.
      if (AUTH_BUCKETS.includes(bucketName) && (keySubset ?? authRows) !== undefined)
        rows = authRows?.get(bucketName) ?? [];
    }
    for (const { key, value } of rows) {
      boltPagePlanner.addRow(key.length, value.length);
      restoredStatusHasher.addRow(key, value);
    }
    restoredBuckets.push({ name, rows });
  }
  // The expected hash is unknown for a snapshot that has lost rows.
  const hasNoRecordedLoss = snapshot.loss === undefined;
  const { statusHash: recordedStatusHash, rows: recordedRowCounts } = baseSnapshot?.summary ?? summary;
  if (
    hasNoRecordedLoss &&
    (originalRowCount !== recordedRowCounts.total || originalStatusHasher.value() !== recordedStatusHash)
  ) {
    throw restoreMismatchError(
      summary.id,
      `its status hash is ${originalStatusHasher.value()} with ${originalRowCount} rows, not ${recordedStatusHash} with ${recordedRowCounts.total}`,
    );
  }
  if (revisionAfterBump !== undefined && !restoredBuckets.some(({ name }) => isMetaBucket(name)))
    throw missingMetaError();
  return {
    plan: boltPagePlanner.finish(),
    buckets: restoredBuckets,
    statusHash: restoredStatusHasher.value(),
    revision: Math.max(hasNoRecordedLoss ? summary.revision : lastRevision, revisionAfterBump ?? 0),
  };
}

/** Totals over the rows of the bucket `key`. */
interface RowTotals {
  readonly count: number;
  readonly crc: number;
  readonly bytes: number;
  readonly lastMain: number;
}

/**
 * Totals the rows of the bucket `key` from the tables, without reading chunks.
 *
 * @param planner receives the size of each row
 */
async function tallyKeyRows(
  chunks: readonly RowChunk[],
  loadTable: LoadTable,
  planner?: BoltPlanner,
): Promise<RowTotals> {
  const keyRowsStatusHasher = new StatusHash();
  const totals = { count: 0, bytes: 0, lastMain: 0 };
  for await (const {
    count: blockRowCount,
    main: mainRevisions,
    tombstone: tombstoneFlags,
    length: rowSizes,
    crc: rowCrcs,
  } of iterateLiveRows(chunks, loadTable)) {
    for (let i = 0; i < blockRowCount; i++) {
      const keySize = tombstoneFlags[i] === 1 ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
      const size = rowSizes[i]!;
      if (size < keySize) throw rowMismatchError('of its rows', i);
      planner?.addRow(keySize, size - keySize);
      keyRowsStatusHasher.addRowByCrc(rowCrcs[i]!, size);
      totals.bytes += size;
      totals.count++;
      totals.lastMain = mainRevisions[i]!;
    }
  }
  return { ...totals, crc: keyRowsStatusHasher.value() };
}

export function restoreMismatchError(snapshot: string, problem: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'restore.not-equal',
    `snapshot ${snapshot} does not match what was backed up: ${problem}`,
    {
      advice: 'Use another snapshot, and run `etcd-kloset check --read-data`.',
      context: { snapshot },
    },
  );
}

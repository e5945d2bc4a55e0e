import { open } from 'node:fs/promises';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type BoltBucket, BoltFile, createCachedFileSource } from '@etcd-kloset/bbolt';
import {
  CRC,
  crc32c,
  findUserKey,
  FLAG_TOMBSTONE,
  FLAGS,
  hashKVInSteps,
  isRevisionKey,
  KEY_HIGH,
  KEY_LOW,
  createKeyHasher,
  LENGTH,
  MAIN,
  findNewestLiveRows,
  openAnonymousTempFile,
  readMainRevision,
  readSubRevision,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  SUB,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import { createEventLoopYielder, runWithYields, SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/** What the restored etcd reports about its data. */
export interface EtcdAnswer {
  /** The revision for which the hash and the key count were requested. */
  readonly revision: number;
  /** 0 if nothing was ever compacted. */
  readonly compactRevision: number;
  readonly hash: number;
  readonly keys: number;
}

/**
 * What confirms the data: the answers that the members gave when the snapshot was taken, or only the
 * snapshot's own rows, as for an imported file.
 */
export type ConfirmedBy = 'members' | 'rows';

type Facts = Pick<SnapshotSummary, 'id' | 'encoding' | 'revision' | 'hashKV' | 'proof'>;

/** The revision at which etcd's answer can be compared. Undefined means etcd's current revision. */
export function getComparableRevision({ encoding, revision, hashKV }: Facts): number | undefined {
  // An etcd that was never written to is at revision 1.
  return encoding === 'rows'
    ? Math.max(1, revision)
    : hashKV.find(({ source: isSourceMember }) => isSourceMember)?.revision;
}

/**
 * Compares etcd's answers with the restored rows, and both with the member answers in the record. The
 * record's own claim to be verified is not trusted, because a writer key is enough to store any record.
 *
 * @param rows undefined for an opaque snapshot
 * @returns undefined if there is nothing to compare with
 * @throws SnapshotOperationError `drill.not-equal`
 */
export async function verifyRestoredData(
  summary: Facts,
  etcd: EtcdAnswer,
  rows: RestoredRows | undefined,
): Promise<ConfirmedBy | undefined> {
  if (summary.encoding === 'opaque') return verifyOpaqueSnapshot(summary, etcd);
  if (rows === undefined) throw inconsistentSnapshotError(summary, 'its rows are not valid etcd rows');
  const [hashKVFromRows] = await rows.computeHashKVs(etcd.revision, [etcd.compactRevision]);
  if (hashKVFromRows !== etcd.hash) {
    throw inconsistentSnapshotError(
      summary,
      `etcd gives the HashKV ${etcd.hash} for it, but its rows give ${hashKVFromRows}`,
    );
  }
  const keyCountFromRows = await rows.countKeys(etcd.revision);
  if (keyCountFromRows !== etcd.keys)
    throw inconsistentSnapshotError(
      summary,
      `etcd finds ${etcd.keys} keys in it, but its rows have ${keyCountFromRows}`,
    );
  await requireRecordedHashesMatch(summary, rows);
  return summary.hashKV.some(({ equal: isRecordedAsMatching }) => isRecordedAsMatching) ? 'members' : 'rows';
}

/**
 * The rows of an opaque snapshot are unknown, so only the source member's answer can be compared with etcd's.
 */
function verifyOpaqueSnapshot(summary: Facts, etcd: EtcdAnswer): ConfirmedBy | undefined {
  const sourceMemberHash = summary.hashKV.find(
    (each) => each.source && each.revision === etcd.revision && each.compactRevision === etcd.compactRevision,
  );
  if (sourceMemberHash === undefined) return undefined;
  if (sourceMemberHash.hash === etcd.hash) return 'members';
  throw inconsistentSnapshotError(
    summary,
    `etcd gives the HashKV ${etcd.hash} for it, but the member that it came from gave ${sourceMemberHash.hash}`,
  );
}

async function requireRecordedHashesMatch(summary: Facts, rows: RestoredRows): Promise<void> {
  for (const {
    member,
    memberId,
    revision,
    compactRevision,
    hash: recordedHash,
    equal: isRecordedAsMatching,
  } of summary.hashKV) {
    const [computedHash] = await rows.computeHashKVs(revision, [compactRevision]);
    if ((computedHash === recordedHash) === isRecordedAsMatching) continue;
    const recordedVerdictText = isRecordedAsMatching ? 'the same data' : 'different data';
    throw inconsistentSnapshotError(
      summary,
      `its record says that member ${member || memberId} had ${recordedVerdictText}, but its rows show otherwise`,
    );
  }
  if (summary.proof !== 'proven') return;
  const matchingHashes = summary.hashKV.filter(({ equal }) => equal);
  const hashesSupportProof =
    matchingHashes.some(({ source: isSourceMember }) => isSourceMember) &&
    2 * matchingHashes.length > summary.hashKV.length;
  if (!hashesSupportProof)
    throw inconsistentSnapshotError(
      summary,
      'its record claims that it is verified, but lacks the member hashes to support that',
    );
}

function inconsistentSnapshotError({ id }: Pick<Facts, 'id'>, problem: string): SnapshotOperationError {
  return new SnapshotOperationError('drill.not-equal', `snapshot ${id} is inconsistent: ${problem}`, {
    advice:
      'Use another snapshot, and run `etcd-kloset check --read-data`. The snapshot may have been forged with a stolen writer key.',
    context: { snapshot: id },
  });
}

/** The rows of a restored database, read from disk before etcd starts on it. */
export interface RestoredRows {
  /** The HashKV that etcd must return, for each of the compaction revisions. */
  computeHashKVs(revision: number, compactRevisions: readonly number[]): Promise<number[]>;
  /** The number of keys that exist at a revision. */
  countKeys(revision: number): Promise<number>;
  close(): void;
}

/**
 * Disables authentication in the database of a stopped member, and reads its rows. Users and passwords are
 * left unchanged. HashKV does not cover the authentication buckets.
 *
 * @param folder where private temporary files are created
 * @returns undefined if the rows are not valid etcd rows, as can happen with an opaque snapshot
 * @throws BoltError if the file is corrupt; the signal's reason
 */
export async function disableAuthAndReadRows(
  file: string,
  folder: string,
  signal?: AbortSignal,
): Promise<RestoredRows | undefined> {
  const handle = await open(file, 'r+');
  try {
    const { size } = await handle.stat();
    let rows: RestoredRows | undefined;
    for (const bucket of BoltFile.open(createCachedFileSource(handle.fd, size)).buckets()) {
      const name = Buffer.from(bucket.name).toString('latin1');
      if (name === 'key') rows = await indexKeyBucketRows(bucket, folder, signal);
      if (name !== 'auth') continue;
      const authEnabledFileOffset = findOneByteValueFileOffset(bucket, 'authEnabled');
      if (authEnabledFileOffset !== undefined) await handle.write(OFF, 0, OFF.length, authEnabledFileOffset);
    }
    return rows;
  } finally {
    await handle.close();
  }
}

/**
 * The one-byte value of `authEnabled` in the bucket `auth`, where 1 means on (etcd
 * server/storage/schema/auth.go).
 */
const OFF = Uint8Array.of(0);

/** Returns the file offset of the one-byte value of a key. */
function findOneByteValueFileOffset(bucket: BoltBucket, key: string): number | undefined {
  for (const { page, position: pageFileOffset } of bucket.leaves()) {
    for (let i = 0; i < (page?.count ?? 0); i++) {
      const hasKey = Buffer.from(page!.key(i)).toString('latin1') === key && page!.value(i).length === 1;
      if (hasKey) return pageFileOffset + page!.keyEnd(i);
    }
  }
  return undefined;
}

async function indexKeyBucketRows(
  bucket: BoltBucket,
  folder: string,
  signal: AbortSignal | undefined,
): Promise<RestoredRows | undefined> {
  const rowLog = new RowLog({ openSpillFile: () => openAnonymousTempFile(folder) });
  const hasher = createKeyHasher();
  const yieldIfDue = createEventLoopYielder(signal);
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  let keylessRowCount = 0;
  try {
    for (const { key, value } of bucket.rows()) {
      const isValidKeyRow =
        isRevisionKey(key, 0, key.length) && findUserKey(value, 0, value.length, keyBounds);
      if (!isValidKeyRow) {
        rowLog.close();
        return undefined;
      }
      // A revision bump leaves a row without a key, which clients do not see.
      if (keyBounds.keyEnd === keyBounds.keyStart) keylessRowCount = 1;
      hasher.hash(value, keyBounds.keyStart, keyBounds.keyEnd);
      const { batch, index: indexInBatch } = rowLog.appendEmptyRow();
      const u32Offset = indexInBatch * ROW_U32;
      batch.f64[indexInBatch * ROW_F64 + MAIN] = readMainRevision(key, 0);
      batch.u32[u32Offset + SUB] = readSubRevision(key, 0);
      batch.u32[u32Offset + LENGTH] = key.length + value.length;
      batch.u32[u32Offset + CRC] = crc32c(value, crc32c(key));
      batch.u32[u32Offset + FLAGS] = key.length === TOMBSTONE_KEY_SIZE ? FLAG_TOMBSTONE : 0;
      batch.u32[u32Offset + KEY_LOW] = hasher.low;
      batch.u32[u32Offset + KEY_HIGH] = hasher.high;
      const yieldPromise = yieldIfDue();
      if (yieldPromise !== undefined) await yieldPromise;
    }
  } catch (error) {
    rowLog.close();
    throw error;
  }
  const rows = new RowRuns(rowLog);
  if (rowLog.count > 0) rows.add(0, rowLog.count);
  return {
    computeHashKVs: (revision, compactRevisions) =>
      runWithYields(hashKVInSteps(rows, revision, compactRevisions), signal),
    countKeys: async (revision) =>
      (await runWithYields(findNewestLiveRows(rows, revision), signal)).count - keylessRowCount,
    close: () => rowLog.close(),
  };
}

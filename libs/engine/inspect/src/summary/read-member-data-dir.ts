import { randomBytes } from 'node:crypto';
import { open, readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { type BoltBucket, BoltFile, createCachedFileSource } from '@etcd-kloset/bbolt';
import { describeError } from '@etcd-kloset/errors';
import {
  decodeRowsPayload,
  iterateLiveRows,
  readChunkIndexSection,
  createTableLoader,
} from '@etcd-kloset/kloset';
import {
  crc32c,
  findUserKey,
  isRevisionKey,
  type KeyDifferences,
  LiveKeys,
  readMainRevision,
  readSubRevision,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import {
  abortableCluster,
  createEventLoopYielder,
  type OpenedSnapshot,
  RowChunks,
} from '@etcd-kloset/snapshot-io';
import {
  correctMembersFromRaft,
  type KnownMember,
  parseMembers,
  parseAlarm,
  type StoredAlarm,
  type StoredState,
  decodeUtf8,
} from '@etcd-kloset/restore';

/** The content of a member's data directory on this host. etcd may or may not be running. */
export interface MemberData {
  readonly revision: number;
  /** When the database was last modified. */
  readonly writtenAt: Date;
  readonly bytes: number;
  /** The state besides the keys that a restore from this member would preserve. */
  readonly state: Pick<StoredState, 'alarms' | 'authEnabled'>;
  /** The cluster members that this member knew, including learners and members that never started. */
  readonly members: readonly KnownMember[];
  /** The revision and the CRC-32C of each of the database's oldest rows. A snapshot that has one of them is from the same cluster. */
  readonly oldestRows: readonly RowFingerprint[];
  /**
   * Compares the member's keys with a snapshot, regardless of their last revisions. `onlyHere` counts keys
   * that only the member has. Returns undefined for an opaque snapshot.
   */
  readonly compareKeysWithSnapshot: (
    snapshot: OpenedSnapshot,
    signal?: AbortSignal,
  ) => Promise<KeyDifferences | undefined>;
}

export type RowFingerprint = readonly [revision: number, crc: number];

const FINGERPRINTED_ROWS = 500;
/** Kubernetes gives these keys no UID, so unrelated clusters write the same rows. So does the deletion of a common key. */
const KEYS_WITHOUT_UID = /^compact_rev_key$|\/ranges\/[a-z]+$/;

/** Reads are retried because a running etcd may overwrite a page while it is being read. */
const MAX_ATTEMPTS = 3;

/**
 * Reads a member's whole database, because a recovery may only continue from one that is intact.
 *
 * @returns a message if the data cannot be read
 */
export async function readMemberData(
  dataDir: string,
  walDir: string | undefined,
): Promise<MemberData | string> {
  const walFolder = walDir ?? path.join(dataDir, 'member', 'wal');
  const walFileNames = await readdir(walFolder).catch((error: unknown) =>
    (error as NodeJS.ErrnoException).code === 'ENOENT'
      ? []
      : `${walFolder} cannot be read: ${describeError(error)}`,
  );
  if (typeof walFileNames === 'string') return walFileNames;
  if (!walFileNames.some((name) => name.endsWith('.wal')))
    return `there is no etcd write-ahead log in ${walFolder}`;
  const memberDataOrErrorText = await readDatabase(dataDir, scanMemberDatabase);
  if (typeof memberDataOrErrorText === 'string') return memberDataOrErrorText;
  return {
    ...memberDataOrErrorText,
    members: await correctMembersFromRaft(memberDataOrErrorText.members, dataDir, walFolder),
  };
}

/**
 * Reads only the cluster membership from an etcd data directory.
 *
 * @returns a message if the data cannot be read
 */
export async function readKnownMembers(
  dataDir: string,
  walDir?: string,
): Promise<readonly KnownMember[] | string> {
  const membersOrErrorText = await readDatabase(dataDir, listKnownMembers);
  return typeof membersOrErrorText === 'string'
    ? membersOrErrorText
    : correctMembersFromRaft(membersOrErrorText, dataDir, walDir);
}

/**
 * Hashes the rows of a stopped member up to a revision. Tombstones are left out, because etcd's versions differ in which
 * of them a compaction keeps.
 *
 * @returns undefined if the data cannot be read, or if a compaction is unfinished
 */
export async function hashMemberRows(
  dataDir: string,
  revision: number,
): Promise<{ readonly hash: number; readonly compactRevision: number } | undefined> {
  const result = await readDatabase(dataDir, (buckets) => {
    const listRows = (name: string) =>
      buckets.find((bucket) => decodeUtf8(bucket.name) === name)?.rows() ?? [];
    const compactions = new Map<string, number>();
    for (const { key, value } of listRows('meta'))
      if (decodeUtf8(key).endsWith('CompactRev'))
        compactions.set(decodeUtf8(key), readMainRevision(value, 0));
    const compactRevision = compactions.get('finishedCompactRev') ?? 0;
    if ((compactions.get('scheduledCompactRev') ?? 0) !== compactRevision) return undefined;
    let hash = 0;
    for (const { key, value } of listRows('key'))
      if (key.length !== TOMBSTONE_KEY_SIZE && readMainRevision(key, 0) <= revision)
        hash = crc32c(value, crc32c(key, hash));
    return { hash, compactRevision };
  });
  return typeof result === 'string' ? undefined : result;
}

async function readDatabase<T>(
  dataDir: string,
  readBuckets: (buckets: readonly BoltBucket[], file: { readonly size: number; readonly mtime: Date }) => T,
): Promise<T | string> {
  const file = path.join(dataDir, 'member', 'snap', 'db');
  for (let attemptsLeft = MAX_ATTEMPTS; ; attemptsLeft--) {
    try {
      const handle = await open(file, 'r');
      try {
        const stats = await stat(file);
        return readBuckets(
          [...BoltFile.open(createCachedFileSource(handle.fd, stats.size)).buckets()],
          stats,
        );
      } finally {
        await handle.close();
      }
    } catch (error) {
      if (attemptsLeft > 1 && (error as NodeJS.ErrnoException).syscall === undefined) continue;
      return `${file} cannot be read: ${describeError(error)}`;
    }
  }
}

function scanMemberDatabase(
  buckets: readonly BoltBucket[],
  { size, mtime }: { readonly size: number; readonly mtime: Date },
): MemberData {
  const hashSeed = randomBytes(16);
  const liveKeys = new LiveKeys(hashSeed);
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  const alarms: StoredAlarm[] = [];
  const oldestRowFingerprints: RowFingerprint[] = [];
  let revision = 0;
  let authEnabled = false;
  for (const bucket of buckets) {
    const name = decodeUtf8(bucket.name);
    for (const { key, value } of bucket.rows()) {
      if (name === 'alarm') alarms.push(parseAlarm(key));
      if (name === 'auth' && decodeUtf8(key) === 'authEnabled') authEnabled = value[0] === 1;
      if (name !== 'key' || !isRevisionKey(key, 0, key.length)) continue;
      revision = readMainRevision(key, 0);
      // A revision bump leaves a row without a key.
      if (!findUserKey(value, 0, value.length, keyBounds) || keyBounds.keyStart === keyBounds.keyEnd)
        continue;
      const crc = crc32c(value, crc32c(key));
      const versionTag = deriveVersionTag(crc);
      const userKey = value.subarray(keyBounds.keyStart, keyBounds.keyEnd);
      const isDeletion = key.length === TOMBSTONE_KEY_SIZE;
      if (
        oldestRowFingerprints.length < FINGERPRINTED_ROWS &&
        !isDeletion &&
        !KEYS_WITHOUT_UID.test(decodeUtf8(userKey))
      )
        oldestRowFingerprints.push([revision, crc]);
      liveKeys.addKeyVersion(userKey, revision, readSubRevision(key, 0), isDeletion, versionTag);
    }
  }
  return {
    revision,
    writtenAt: mtime,
    bytes: size,
    state: { alarms, authEnabled },
    members: listKnownMembers(buckets),
    oldestRows: oldestRowFingerprints,
    compareKeysWithSnapshot: async (snapshot, signal) => {
      const snapshotKeys = await collectSnapshotKeys(snapshot, hashSeed, signal);
      return snapshotKeys && liveKeys.compare(snapshotKeys);
    },
  };
}

/** Whether a snapshot has one of these rows. It reads only the snapshot's tables. */
export async function containsAnyRowFingerprint(
  { cluster, summary, snapshotMap }: OpenedSnapshot,
  rows: readonly RowFingerprint[],
  signal?: AbortSignal,
): Promise<boolean> {
  if (summary.encoding !== 'rows' || rows.length === 0) return false;
  const fingerprints = new Set(rows.map(String));
  const lastFingerprintRevision = Math.max(...rows.map(([revision]) => revision));
  const loadTable = createTableLoader(abortableCluster(cluster, signal), snapshotMap.tables);
  for await (const rowBatch of iterateLiveRows(snapshotMap.rowChunks, loadTable)) {
    for (let i = 0; i < rowBatch.count; i++) {
      if (rowBatch.main[i]! > lastFingerprintRevision) return false;
      if (fingerprints.has(String([rowBatch.main[i], rowBatch.crc[i]]))) return true;
    }
  }
  return false;
}

/**
 * Derives a version tag from a row's CRC. A restore does not change rows, so the tag survives a revision
 * bump.
 */
function deriveVersionTag(crc: number): number {
  return crc >>> 2;
}

/** Collects a snapshot's keys from its tables and index sections, without reading values. */
async function collectSnapshotKeys(
  { cluster, summary, snapshotMap }: OpenedSnapshot,
  hashSeed: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<LiveKeys | undefined> {
  if (summary.encoding !== 'rows') return undefined;
  const clusterWithSignal = abortableCluster(cluster, signal);
  const chunksByDigest = new Map(snapshotMap.rowChunks.map((chunk) => [chunk.digest, chunk]));
  const decodedChunkCache = new RowChunks(
    snapshotMap.rowChunks,
    (digest) => readChunkIndexSection(clusterWithSignal, chunksByDigest.get(digest)!, signal),
    (section) => decodeRowsPayload(section, undefined),
  );
  const liveKeys = new LiveKeys(hashSeed);
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const rowBatch of iterateLiveRows(
    snapshotMap.rowChunks,
    createTableLoader(clusterWithSignal, snapshotMap.tables),
  )) {
    await yieldIfDue();
    for (let i = 0; i < rowBatch.count; i++) {
      const chunkIndex = rowBatch.chunk[i]!;
      const rows = decodedChunkCache.getIfDecoded(chunkIndex) ?? (await decodedChunkCache.load(chunkIndex));
      const key = rows.userKey(rowBatch.index[i]!);
      if (key !== undefined && key.length > 0) {
        liveKeys.addKeyVersion(
          key,
          rowBatch.main[i]!,
          rowBatch.sub[i]!,
          rowBatch.tombstone[i] === 1,
          deriveVersionTag(rowBatch.crc[i]!),
        );
      }
      decodedChunkCache.markRowConsumed(chunkIndex);
    }
  }
  return liveKeys;
}

function listKnownMembers(buckets: readonly BoltBucket[]): readonly KnownMember[] {
  return parseMembers((name) => buckets.find((bucket) => decodeUtf8(bucket.name) === name)?.rows() ?? []);
}

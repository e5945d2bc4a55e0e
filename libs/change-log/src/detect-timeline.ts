/*
 * Decides to which timeline a new snapshot belongs.
 *
 * Invariants:
 * - The number increases only on positive evidence of a rollback. A follower that is still running keeps its number, and its
 *   segments must remain usable with the new snapshot.
 * - The number depends only on the store and the cluster, so concurrent backups agree on it.
 */
import {
  type Cluster,
  changeLogObjectName,
  isBackdatedId,
  listSegmentObjects,
  newTimestampedId,
  planReplay,
  readHeadersOfObject,
  readRowChecksums,
  readSegmentsAfter,
  readSnapshot,
  readSummary,
  type SegmentOutline,
  SKEW_MS,
  type SnapshotSummary,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { CRC, HASH, MAIN, ROW_F64, ROW_U32, type RowSequence, SUB } from '@etcd-kloset/mvcc';

/** How many older snapshots are searched for a timeline number if the parent has none. */
const MAX_SNAPSHOTS_READ = 16;
/** Several followers may store the same revisions, so the newest object alone may not end the change log. */
const NEWEST_OBJECTS_READ = 3;

type Segment = Pick<SegmentOutline, 'timeline' | 'after' | 'to' | 'before' | 'last' | 'lastCrc' | 'epoch'>;

/** The end of the history that the store holds for a cluster. */
export interface StoredHistory {
  readonly timeline: number;
  readonly etcdCluster: string;
  /** Undefined if only segments of that timeline were found. */
  readonly snapshot: SnapshotSummary | undefined;
  /** The newest segments of that timeline that go beyond the snapshot. */
  readonly segments: readonly Segment[];
}

/** What a backup has read from etcd. */
export interface ObservedState {
  readonly etcd: SnapshotSummary['etcd'];
  readonly revision: number;
  /** Undefined if the database could not be decoded. */
  readonly rows: RowSequence | undefined;
  readonly startedAt: Date;
  /** Returns the revision that a quorum confirms now, or undefined without a quorum. */
  readonly readClusterRevision: () => Promise<number | undefined>;
}

/**
 * @param parent the snapshot that the backup builds on
 * @param snapshotIds of all snapshots of the cluster, in order
 * @returns undefined if the store holds no snapshot that was taken from a live cluster
 * @throws StorageError; the signal's reason
 */
export async function readStoredHistory(
  cluster: Cluster,
  parent: SnapshotSummary | undefined,
  snapshotIds: readonly string[],
  signal: AbortSignal | undefined,
): Promise<StoredHistory | undefined> {
  let snapshot = parent?.etcd.clusterId === undefined ? undefined : parent;
  let timeline = snapshot?.etcd.timeline;
  for (const id of snapshotIds.slice(-MAX_SNAPSHOTS_READ).reverse()) {
    if (timeline !== undefined) break;
    const older =
      id === parent?.id || isBackdatedId(id)
        ? undefined
        : await ignoreObjectError(readSummary(cluster, id), signal);
    if (older?.etcd.clusterId !== undefined) snapshot ??= older;
    timeline = older?.etcd.timeline;
  }
  if (snapshot === undefined) return undefined;
  const { revision, etcd } = snapshot;
  const found =
    etcd.timeline === undefined
      ? planReplay(snapshot, Infinity, await readSegmentsAfter(cluster, snapshot, signal)).segments.slice(-1)
      : await readNewestSegments(cluster, snapshot, signal);
  const known = timeline ?? 1;
  // A follower may have started a new timeline since the parent was chosen.
  const newest = Math.max(known, ...found.map((each) => each.timeline ?? known));
  const segments = found.filter(
    (each) => (each.timeline ?? known) === newest && (newest > known || each.to > revision),
  );
  return {
    timeline: newest,
    etcdCluster: etcd.clusterId!,
    snapshot: newest === known ? snapshot : undefined,
    segments,
  };
}

async function readNewestSegments(
  cluster: Cluster,
  { time, etcd }: SnapshotSummary,
  signal: AbortSignal | undefined,
): Promise<readonly Segment[]> {
  const since = Math.min(Date.parse(time), Date.now()) - SKEW_MS;
  const after = changeLogObjectName(cluster.id, newTimestampedId(new Date(since)));
  // Credentials that were issued before continuous backup was set up may not list this prefix.
  const listed = (await ignoreObjectError(listSegmentObjects(cluster, { after, signal }), signal)) ?? [];
  const headers = await Promise.all(
    listed
      .slice(-NEWEST_OBJECTS_READ)
      .map(
        async (object) =>
          (await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal)) ?? [],
      ),
  );
  return headers
    .flat()
    .filter(
      ({ etcdCluster, missed, timeline }) =>
        etcdCluster === etcd.clusterId && missed === undefined && timeline !== undefined,
    );
}

/** @throws StorageError */
export async function detectTimeline(
  cluster: Cluster,
  stored: StoredHistory | undefined,
  observed: ObservedState,
): Promise<number> {
  if (stored === undefined) return 1;
  return stored.timeline + ((await isRolledBack(cluster, stored, observed)) ? 1 : 0);
}

async function isRolledBack(
  cluster: Cluster,
  { etcdCluster, snapshot, segments }: StoredHistory,
  observed: ObservedState,
): Promise<boolean> {
  if (etcdCluster !== observed.etcd.clusterId) return true;
  const highest = Math.max(snapshot?.revision ?? 0, ...segments.map(({ to }) => to));
  // The store may be ahead because another process stored newer writes during this backup. Only the cluster can tell.
  const current = highest > observed.revision ? await observed.readClusterRevision() : undefined;
  if (current !== undefined && current >= observed.revision && current < highest) return true;

  const findObservedRow = (revision: number) =>
    observed.rows && findFirstRowChecksums(observed.rows, revision);
  for (const { to, after, before, last, lastCrc, epoch } of segments
    .toSorted((a, b) => b.to - a.to)
    .slice(0, NEWEST_OBJECTS_READ)) {
    const [end, start] = [findObservedRow(to), findObservedRow(after)];
    if (end !== undefined && lastCrc !== undefined) return end.crc !== lastCrc;
    if (end !== undefined && last !== undefined && epoch === cluster.ring.epoch) return end.hash !== last;
    if (start !== undefined && before !== undefined) return start.crc !== before;
  }
  if (snapshot === undefined) return false;
  const found = findObservedRow(snapshot.revision);
  const expected = found && (await readLastRowCrc(cluster, snapshot));
  if (expected !== undefined) return expected !== found?.crc;

  // The rows are compacted. A restore also resets the Raft index, which otherwise never decreases.
  const [earlier, now] = [snapshot.etcd.raftIndex, observed.etcd.raftIndex];
  const isComparable =
    observed.revision > highest && Date.parse(snapshot.time) < observed.startedAt.getTime();
  return isComparable && earlier !== undefined && now !== undefined && now < earlier;
}

async function readLastRowCrc(
  cluster: Cluster,
  { id, revision, encoding, lastRowCrc }: SnapshotSummary,
): Promise<number | undefined> {
  if (lastRowCrc !== undefined || encoding !== 'rows') return lastRowCrc;
  const read = async () => readRowChecksums(cluster, (await readSnapshot(cluster, id)).map, revision);
  return (await ignoreObjectError(read()))?.crc;
}

/** Returns the checksums of the first row of a revision, unless it is compacted. */
export function findFirstRowChecksums(
  rows: RowSequence,
  revision: number,
): { readonly crc: number; readonly hash: string } | undefined {
  for (const { f64, u32, bytes, count } of rows.batches()) {
    if (count === 0 || f64[(count - 1) * ROW_F64 + MAIN]! < revision) continue;
    for (let row = 0; row < count; row++) {
      const at = row * ROW_U32;
      if (f64[row * ROW_F64 + MAIN] !== revision || u32[at + SUB] !== 0) continue;
      return { crc: u32[at + CRC]!, hash: bytes.toString('hex', (at + HASH) * 4, (at + HASH) * 4 + 16) };
    }
    return undefined;
  }
  return undefined;
}

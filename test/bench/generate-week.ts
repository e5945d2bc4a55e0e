/*
 * Extends a recording to a week, which the follower's own writer stores under a virtual clock.
 *
 * The recorded hours keep their rows, hashes and snapshots, so they can be restored and verified. Every other hour repeats the first
 * recorded one under other revision numbers, and begins with a copy of a snapshot record. Those hours have the objects, headers and sizes
 * of real ones, and continue one timeline, but their data cannot be restored.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { readSnapshotCatalog } from '@etcd-kloset/catalog';
import { PendingSegment } from '@etcd-kloset/change-log';
import {
  type Checkpoint,
  chunkName,
  type Cluster,
  decodeRowsPayload,
  decryptRecordMap,
  encryptRecord,
  isExtraBaseSnapshot,
  type NeededObject,
  newTimestampedId,
  openChunk,
  readRecordWithoutDecrypting,
  readChunksOfSegments,
  readSegmentOutlines,
  type SegmentOutline,
  SegmentWriter,
  snapshotRecordName,
  type SnapshotSummary,
  tableName,
} from '@etcd-kloset/kloset';
import { RevisionRowsBuilder, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { type Storage } from '@etcd-kloset/storage';

export const HOUR_MS = 3_600_000;

export interface Week {
  readonly startMs: number;
  /** The hour of the week in which the recording begins. */
  readonly recordedFrom: number;
  readonly hourStarts: readonly number[];
}

/** What a follower remembers from one day to the next. */
export interface Progress {
  readonly before?: Checkpoint | undefined;
  readonly previous?: string | undefined;
  readonly parent?: string | undefined;
}

interface RecordedRevision {
  readonly rows: { readonly key: Buffer; readonly value: Buffer }[];
  /** The recorded segments that end here. */
  readonly segments: SegmentOutline[];
}

/** Returns the virtual time of a recorded revision. The writes of an hour are spread evenly over it. */
export function timeOfRevision({ startMs, recordedFrom, hourStarts }: Week, revision: number): number {
  const hour = hourStarts.findLastIndex((start) => start < revision);
  const share = (revision - hourStarts[hour]! - 0.5) / (hourStarts[hour + 1]! - hourStarts[hour]!);
  return startMs + Math.floor((recordedFrom + hour + share) * HOUR_MS);
}

/**
 * Writes some hours of a week. Like a running follower, it leaves its last minute without a roll-up.
 *
 * @param target has the chunks and tables of `recorded`, and is in `folder`
 */
export async function generateHours(
  recorded: Cluster,
  { target, folder }: { readonly target: Cluster; readonly folder: string },
  week: Week,
  { from, until, everyMs, progress }: { from: number; until: number; everyMs: number; progress: Progress },
): Promise<Progress> {
  const { startMs, recordedFrom, hourStarts } = week;
  const clock = { nowMs: 0 };
  const cluster = {
    ...target,
    store: { ...target.store, storage: withVirtualClock(target.store.storage, folder, clock) },
  };
  const [revisions, { intactSnapshots }] = await Promise.all([
    readRevisions(recorded),
    readSnapshotCatalog(recorded),
  ]);
  const template = intactSnapshots.findLast((each) => !isExtraBaseSnapshot(each))!;
  const { clusterId, timeline } = template.etcd;
  const writer = new SegmentWriter({ rollsUp: everyMs < 10_000, warn: console.warn });
  let { before, parent } = progress;
  const chain = { previous: progress.previous };

  for (let hour = from; hour < until; hour++) {
    const { source, shift, isRecorded } = locateHour(hour - recordedFrom, hourStarts);
    const [first, last] = [hourStarts[source]!, hourStarts[source + 1]!];
    const hourMs = startMs + hour * HOUR_MS;
    const timeOf = (revision: number): number =>
      timeOfRevision(week, revision) + (hour - recordedFrom - source) * HOUR_MS;
    const due = isRecorded
      ? intactSnapshots.filter(({ revision }) => first <= revision && revision < last)
      : [];
    const putSnapshot = async (summary: SnapshotSummary, atMs: number, changes = {}): Promise<void> => {
      clock.nowMs = atMs;
      parent = await copySnapshot(recorded, cluster, summary, { ...changes, parent }, new Date(atMs));
    };
    if (!isRecorded) await putSnapshot(template, hourMs + 1, moveSummary(template, first + shift, before));

    let revision = first;
    for (let closedAtMs = hourMs + everyMs; closedAtMs <= hourMs + HOUR_MS; closedAtMs += everyMs) {
      const position = { etcdCluster: clusterId!, revision: revision + shift };
      const segment = new PendingSegment(position, Promise.resolve(timeline), before, chain);
      while (revision < last && timeOf(revision + 1) < closedAtMs) {
        const atMs = timeOf(revision + 1);
        if (due[0]?.revision === revision) await putSnapshot(due.shift()!, atMs - 1);
        addRevision(segment, revisions.get(++revision)!, revision, shift, atMs);
      }
      clock.nowMs = segment.closedAtMs = closedAtMs;
      segment.liveness = {
        connectedAt: startMs,
        seenAt: closedAtMs,
        upToDateAt: closedAtMs,
        nextRecordBy: closedAtMs + 5 * 60_000,
      };
      const content = { description: await segment.buildHeader(), rows: segment.rows };
      chain.previous = await writer.put(cluster, content, segment.receivedAt);
      await writer.waitForBackgroundUploads();
      ({ before } = segment.createNextSegment());
    }
  }
  return { before, parent, previous: chain.previous };
}

/** @param hour counted from the start of the recording */
function locateHour(
  hour: number,
  hourStarts: readonly number[],
): { source: number; shift: number; isRecorded: boolean } {
  const [start, end] = hourStarts as [number, number];
  const recordedHours = hourStarts.length - 1;
  // The snapshot before the first hour has never been compacted, so that hour only serves as the model.
  if (hour > 0 && hour < recordedHours) return { source: hour, shift: 0, isRecorded: true };
  const shift =
    hour <= 0 ? hour * (end - start) : hourStarts.at(-1)! - start + (hour - recordedHours) * (end - start);
  return { source: 0, shift, isRecorded: false };
}

function addRevision(
  segment: PendingSegment,
  { rows, segments }: RecordedRevision,
  revision: number,
  shift: number,
  atMs: number,
): void {
  const moved = revision + shift;
  const movedRows = new RevisionRowsBuilder();
  for (const { key, value } of rows) movedRows.add(value, key.length === TOMBSTONE_KEY_SIZE);
  segment.addRevision({ revision: BigInt(moved), rows: movedRows.build(moved) }, { atMs, isLate: false });
  for (const { compacted, hashes = [], leases = {} } of segments) {
    if (compacted !== undefined) segment.compacted = [compacted[0] + shift, compacted[1] + shift];
    for (const each of hashes)
      segment.hashes.push({
        ...each,
        revision: each.revision + shift,
        compactRevision: Math.max(0, each.compactRevision + shift),
      });
    segment.leases.push(...Object.entries(leases).map((lease) => Promise.resolve(lease)));
  }
}

async function readRevisions(cluster: Cluster): Promise<Map<number, RecordedRevision>> {
  const { ring, id } = cluster;
  const revisions = new Map<number, RecordedRevision>();
  for await (const { head, chunk } of readChunksOfSegments(
    cluster,
    await readSegmentOutlines(cluster, new Date(1)),
  )) {
    const place = { store: ring.store, cluster: id };
    const { index, values } = await openChunk(
      chunk!,
      (epoch) => ring.dataPrivateKey(epoch),
      place,
      head.id,
    ).decryptSections();
    const rows = decodeRowsPayload(index, values);
    for (let row = 0; row < rows.count; row++) {
      const bytes = Buffer.allocUnsafe(rows.boltRowSize(row));
      rows.writeBoltRow(row, bytes, 0);
      if (!revisions.has(rows.mainRevision(row)))
        revisions.set(rows.mainRevision(row), { rows: [], segments: [] });
      revisions.get(rows.mainRevision(row))!.rows.push({
        key: bytes.subarray(0, rows.revisionKeySize(row)),
        value: bytes.subarray(rows.revisionKeySize(row)),
      });
    }
    // A hash from before the recording would end up in another hour.
    const hashes = head.hashes?.filter(({ revision }) => revisions.has(revision));
    revisions.get(head.to)?.segments.push({ ...head, hashes });
  }
  return revisions;
}

function moveSummary(
  summary: SnapshotSummary,
  revision: number,
  last: Checkpoint | undefined,
): Partial<SnapshotSummary> {
  const { etcd, compactRevision } = summary;
  const shift = revision - summary.revision;
  return {
    revision,
    compactRevision: compactRevision + shift,
    lastRowCrc: last?.firstRow,
    laterRowsCrc: last?.laterRows,
    etcd: { ...etcd, linkedRevision: revision, raftIndex: undefined },
  };
}

/** A snapshot with another revision gets new objects, as many and as large as those that the original added. */
async function copySnapshot(
  recorded: Cluster,
  cluster: Cluster,
  summary: SnapshotSummary,
  changes: Partial<SnapshotSummary>,
  time: Date,
): Promise<string> {
  const { ring, store } = cluster;
  const record = await readRecordWithoutDecrypting(recorded, summary.id);
  const added: NeededObject[] = [];
  if (changes.revision !== undefined) {
    const inherited = new Set(
      (await readRecordWithoutDecrypting(recorded, summary.parent!)).neededObjects.map(
        ({ digest }) => digest,
      ),
    );
    for (const { kind, size } of record.neededObjects.filter(({ digest }) => !inherited.has(digest))) {
      const digest = randomBytes(32).toString('hex');
      await store.storage.put(
        (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest),
        Buffer.alloc(size),
      );
      added.push({ kind, size, digest });
    }
  }
  const id = newTimestampedId(time);
  const copy = { ...summary, ...changes, id, time: time.toISOString() };
  const map = decryptRecordMap(recorded, summary.id, record);
  await store.storage.put(
    snapshotRecordName(cluster.id, id),
    encryptRecord(ring, cluster.id, copy, map, [...record.neededObjects, ...added]),
  );
  return id;
}

/** Dates each new file by the virtual clock, and does not wait for the disk. */
function withVirtualClock(storage: Storage, folder: string, clock: { readonly nowMs: number }): Storage {
  return {
    ...storage,
    now: () => Promise.resolve(new Date(clock.nowMs)),
    put(name, parts) {
      const file = path.join(folder, name);
      mkdirSync(path.dirname(file), { recursive: true });
      writeFileSync(file, Buffer.concat([parts].flat()), { flag: 'wx' });
      utimesSync(file, clock.nowMs / 1000, clock.nowMs / 1000);
      return Promise.resolve('created');
    },
  };
}

import { type WatchedRevision } from '@etcd-kloset/etcd';
import {
  type Checkpoint,
  createCheckpoint,
  encodeWriteTimes,
  keepLastPerInterval,
  type putSegment,
  type RecordedHash,
  type SegmentDescription,
  type WriteTime,
} from '@etcd-kloset/kloset';
import {
  findUserKey,
  REVISION_KEY_SIZE,
  type RevisionRows,
  TOMBSTONE_KEY_SIZE,
  createEmptyFields,
  parseCanonicalKeyValue,
} from '@etcd-kloset/mvcc';
import { inferApiServerPrefix, KNOWN_PREFIXES } from '@etcd-kloset/snapshot-io';
import { ActivityCounter } from './write-activity-counter.ts';
import { type DeletedLeases } from './ended-leases.ts';
import { type LeaseAnswer } from './lease-ttls.ts';

/** The memory that a buffered revision needs in addition to its rows. */
const REVISION_OVERHEAD_BYTES = 500;
const MAX_PREFIXES = 256;

/** A place in the history of an etcd cluster. */
export interface Position {
  readonly etcdCluster: string;
  readonly revision: number;
}

/** Resolves to the timeline number once a base snapshot is stored, or to undefined if the backup of the base snapshot failed. */
export type BaseTimeline = Promise<number | undefined>;

/** When a revision reached the follower. */
export interface Arrival {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /**
   * Whether the revision may have been written long before it arrived, while the follower was stopped, paused or
   * disconnected.
   */
  readonly isLate: boolean;
  /** See `FollowerClock.getClockSkewMs`. */
  readonly clockErrorMs?: number | undefined;
  /** The revision was not written before this time, if that is known. */
  readonly notBeforeMs?: number | undefined;
  /** The number of live keys in the cluster after the revision, if that is known. */
  readonly liveKeys?: number | undefined;
  readonly liveNodes?: number | undefined;
}

interface BufferedRevision extends Arrival {
  readonly revision: number;
  readonly rows: RevisionRows;
  readonly deletedLeases: Promise<DeletedLeases> | undefined;
}

/** When the follower was in contact with etcd, and when it will store its next segment. */
export type Liveness = Pick<
  SegmentDescription,
  'connectedAt' | 'seenAt' | 'upToDateAt' | 'nextRecordBy' | 'movedAfter' | 'missesUsers'
>;

/** Consecutive revisions that will be stored as one segment. A segment without any is a heartbeat. */
export class PendingSegment {
  readonly from: Position;
  readonly timeline: BaseTimeline;
  /** Identifies the revision `from`, if the follower received it. */
  readonly before: Checkpoint | undefined;
  /** The id of the last stored segment of the chain. All segments of a chain share this object. */
  readonly chain: { previous?: string | undefined };
  liveness: Liveness = {};
  /** When the segment was closed, in milliseconds since 1970. */
  closedAtMs = 0;
  compacted: SegmentDescription['compacted'];
  readonly hashes: RecordedHash[] = [];
  readonly leases: LeaseAnswer[] = [];
  revisions: BufferedRevision[] = [];
  bytes = 0;

  constructor(
    from: Position,
    timeline: BaseTimeline,
    before?: Checkpoint,
    chain: PendingSegment['chain'] = {},
  ) {
    this.from = from;
    this.timeline = timeline;
    this.before = before;
    this.chain = chain;
  }

  addRevision(
    { revision, rows }: WatchedRevision,
    { atMs, isLate, clockErrorMs, notBeforeMs, liveKeys, liveNodes }: Arrival,
    deletedLeases?: Promise<DeletedLeases>,
  ): void {
    // The fields are listed, because V8 is slow to spread an object into a larger one.
    this.revisions.push({
      // The last revision tells whether the segment holds any late one.
      isLate: isLate || this.revisions.at(-1)?.isLate === true,
      clockErrorMs,
      notBeforeMs,
      liveKeys,
      liveNodes,
      // Use the previous revision's time if it is later, because times must ascend. A later time is still an upper
      // bound for the write.
      atMs: Math.max(atMs, this.revisions.at(-1)?.atMs ?? 0),
      revision: Number(revision),
      rows,
      deletedLeases,
    });
    this.bytes += rows.bytes.length + REVISION_OVERHEAD_BYTES;
  }

  /** Returns the empty segment that continues this one. */
  createNextSegment(): PendingSegment {
    const lastBufferedRevision = this.revisions.at(-1);
    const previousCheckpoint =
      lastBufferedRevision === undefined
        ? this.before
        : createCheckpoint(lastBufferedRevision.rows.computeChecksums());
    return new PendingSegment(this.endPosition, this.timeline, previousCheckpoint, this.chain);
  }

  get endPosition(): Position {
    return { ...this.from, revision: this.revisions.at(-1)?.revision ?? this.from.revision };
  }

  /** When the last revision arrived. The segment's id carries this time, however late the segment is stored. */
  get receivedAt(): Date {
    return new Date(this.revisions.at(-1)?.atMs ?? this.closedAtMs);
  }

  get rows(): Parameters<typeof putSegment>[2] {
    const count = this.revisions.reduce((sum, { rows }) => sum + rows.length, 0);
    const [lengths, tombstones] = [new Uint32Array(count), new Uint8Array(count)];
    let rowIndex = 0;
    for (const { rows } of this.revisions) {
      lengths.set(rows.lengths, rowIndex);
      tombstones.set(rows.tombstones, rowIndex);
      rowIndex += rows.length;
    }
    const parts = this.revisions.map(({ rows }) => rows.bytes);
    return { bytes: parts.length === 1 ? parts[0]! : concatUnpooled(parts), lengths, tombstones };
  }

  /**
   * Returns the header fields, as soon as the base snapshot and the leases are known.
   *
   * @param prefixes the key prefixes of the API servers. Prefixes that are discovered in this segment are appended to the array.
   */
  async buildHeader(prefixes = [...KNOWN_PREFIXES]): Promise<SegmentDescription> {
    // Readers recognise late revisions only by a segment that has no write times at all.
    const isLate = this.revisions.at(-1)?.isLate === true;
    const reliableWriteTimes = isLate
      ? []
      : this.revisions.map(({ revision, atMs }): WriteTime => [revision, atMs]);
    const maxClockErrorMs = this.revisions.reduce(
      (maxErrorMs, { clockErrorMs = 0 }) => Math.max(maxErrorMs, clockErrorMs),
      0,
    );
    const maxDelayMs = this.revisions.reduce(
      (maxMs, { atMs, notBeforeMs = -Infinity }) => Math.max(maxMs, atMs - notBeforeMs),
      0,
    );
    const leasesByRevision = new Map<number, DeletedLeases>();
    for (const { revision, deletedLeases } of this.revisions)
      if (deletedLeases !== undefined) leasesByRevision.set(revision, await deletedLeases);
    const leaseTtls = (await Promise.all(this.leases)).filter((answer) => answer !== undefined);
    return {
      etcdCluster: this.from.etcdCluster,
      timeline: await this.timeline,
      after: this.from.revision,
      to: this.endPosition.revision,
      times: keepLastPerInterval(reliableWriteTimes, 1000).map(([revision, atMs]) => [
        revision,
        Math.floor(atMs / 1000),
      ]),
      writeTimes: encodeWriteTimes(reliableWriteTimes),
      notBefore: isLate ? this.revisions[0]!.notBeforeMs : undefined,
      maxDelay: reliableWriteTimes.length > 0 && maxDelayMs < Infinity ? Math.ceil(maxDelayMs) : undefined,
      clockError: maxClockErrorMs === 0 ? undefined : Math.ceil(maxClockErrorMs),
      before: this.before?.firstRow,
      beforeLaterRows: this.before?.laterRows,
      previous: this.chain.previous,
      ...this.liveness,
      compacted: this.compacted,
      hashes: this.hashes.length === 0 ? undefined : this.hashes,
      leases: leaseTtls.length === 0 ? undefined : Object.fromEntries(leaseTtls),
      activity: this.#countActivity(prefixes, leasesByRevision),
    };
  }

  #countActivity(
    prefixes: string[],
    leasesByRevision: ReadonlyMap<number, DeletedLeases>,
  ): SegmentDescription['activity'] {
    const counter = new ActivityCounter();
    const keyValueFields = createEmptyFields();
    for (const {
      revision,
      atMs,
      liveKeys,
      liveNodes,
      rows: { bytes, lengths: rowLengths, tombstones: tombstoneFlags },
    } of this.revisions) {
      let rowStart = 0;
      for (const [rowIndex, length] of rowLengths.entries()) {
        const isDeletion = tombstoneFlags[rowIndex] === 1;
        const keyBounds = { keyStart: 0, keyEnd: 0 };
        const valueStart = rowStart + (isDeletion ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE);
        const rowEnd = (rowStart += length);
        findUserKey(bytes, valueStart, rowEnd, keyBounds);
        const { isLeaseEnd = false, leasedKeys } = leasesByRevision.get(revision) ?? {};
        const keyBytes = bytes.subarray(keyBounds.keyStart, keyBounds.keyEnd);
        const change = {
          key: keyBytes,
          hadLease: leasedKeys?.has(keyBytes),
          revision,
          atMs,
          liveKeys,
          liveNodes,
        };
        if (isDeletion) {
          counter.addDeletion(change, prefixes, isLeaseEnd);
          continue;
        }
        const isParsed = parseCanonicalKeyValue(bytes, valueStart, rowEnd, keyValueFields);
        const valueBounds = { start: keyValueFields.valueStart, end: keyValueFields.valueEnd };
        const key = bytes.toString('latin1', keyBounds.keyStart, keyBounds.keyEnd);
        if (
          isParsed &&
          key.startsWith('/') &&
          prefixes.length < MAX_PREFIXES &&
          !prefixes.some((prefix) => key.startsWith(prefix))
        ) {
          const apiServerPrefix = inferApiServerPrefix(
            bytes,
            { start: keyBounds.keyStart, end: keyBounds.keyEnd },
            valueBounds,
          );
          if (apiServerPrefix !== undefined) prefixes.push(apiServerPrefix);
        }
        const isUpdate = isParsed && keyValueFields.version > 1;
        counter.addWrite(
          change,
          prefixes,
          isUpdate ? bytes.subarray(valueBounds.start, valueBounds.end) : undefined,
        );
      }
    }
    return counter.entries;
  }
}

/**
 * Rows stay in memory until their upload or roll-up. A small result of `Buffer.concat` is a slice of Node's shared pool, and would keep
 * the whole pool block alive, which the memory budget does not count.
 */
function concatUnpooled(parts: readonly Uint8Array[]): Buffer {
  const result = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    result.set(part, offset);
    offset += part.length;
  }
  return result;
}

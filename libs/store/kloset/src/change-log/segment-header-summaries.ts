import { type Cluster } from '../cluster/cluster-folder.ts';
import { checksumRowsAfterFirst } from './checkpoints.ts';
import { readSegmentHeadersByHour, type SkippedObject } from './segment-headers.ts';
import { type StoredSegment } from './segment.ts';
import { getLastReceivedMs, getEncodedWriteTimes } from './write-times.ts';
import { correctMisdatedSegments } from './misdated-pieces.ts';

/** The largest tolerated difference between the clocks of two hosts. */
export const SKEW_MS = 5 * 60_000;

/** A segment header without its bulky fields, so that a week of headers fits in memory. */
export interface SegmentOutline extends Omit<StoredSegment, 'times' | 'several'> {
  /** Encoded; see `decodeWriteTimes`. It is empty if the revisions were received late. */
  readonly writeTimes: string;
  /** When the follower received the last revision, in milliseconds since 1970. */
  readonly receivedMs: number;
  /** For each revision with several rows, the checksum of the rows after the first; see `checksumRowsAfterFirst`. */
  readonly laterRowCrcs?: Pick<ReadonlyMap<number, number>, 'get'> | undefined;
}

/** Caches the outline of each header, because a restore requests the same memoized headers several times. */
const outlinesByHeader = new WeakMap<StoredSegment, SegmentOutline>();

/**
 * The getter for `activity`. It is not enumerable, so that copying an outline does not parse the activity counts in the
 * header index.
 */
const ACTIVITY_FROM_INDEX = {
  get(this: SegmentOutline): SegmentOutline['activity'] {
    return this.readActivity!();
  },
};

export function toSegmentOutline(header: StoredSegment): SegmentOutline {
  const cachedOutline = outlinesByHeader.get(header);
  if (cachedOutline !== undefined) return cachedOutline;
  // All outlines get the same fields in the same order, because V8 then processes a week of them several times faster.
  const outline = {
    id: header.id,
    epoch: header.epoch,
    digest: header.digest,
    arrived: header.arrived,
    chunkLocation: header.chunkLocation,
    etcdCluster: header.etcdCluster,
    timeline: header.timeline,
    after: header.after,
    to: header.to,
    notBefore: header.notBefore,
    maxDelay: header.maxDelay,
    movedAfter: header.movedAfter,
    missesUsers: header.missesUsers,
    clockError: header.clockError,
    before: header.before,
    beforeLaterRows: header.beforeLaterRows,
    previous: header.previous,
    connectedAt: header.connectedAt,
    seenAt: header.seenAt,
    upToDateAt: header.upToDateAt,
    nextRecordBy: header.nextRecordBy,
    compacted: header.compacted,
    missed: header.missed,
    lost: header.lost,
    hashes: header.hashes,
    leases: header.leases,
    last: header.last,
    lastCrc: header.lastCrc,
    rowCrcs: header.rowCrcs,
    crc: header.crc,
    rowBytes: header.rowBytes,
    readActivity: header.readActivity,
    writeTimes: getEncodedWriteTimes(header),
    receivedMs: getLastReceivedMs(header),
    laterRowCrcs: header.several && createLaterRowCrcLookup(header.several),
  } satisfies Record<Exclude<keyof SegmentOutline, 'activity'>, unknown>;
  if (header.readActivity === undefined) Object.assign(outline, { activity: header.activity });
  else Object.defineProperty(outline, 'activity', ACTIVITY_FROM_INDEX);
  outlinesByHeader.set(header, outline);
  return outline;
}

/** Few of these checksums are ever compared, so they are computed on demand. */
function createLaterRowCrcLookup(
  multiRowRevisions: readonly (readonly number[])[],
): SegmentOutline['laterRowCrcs'] {
  let crcListsByRevision: Map<number, readonly number[]> | undefined;
  return {
    get(revision) {
      crcListsByRevision ??= new Map(multiRowRevisions.map((each) => [each[0]!, each]));
      const revisionAndRowCrcs = crcListsByRevision.get(revision);
      return revisionAndRowCrcs && checksumRowsAfterFirst(revisionAndRowCrcs.slice(1));
    },
  };
}

/**
 * Reads the outlines of all segments that may hold revisions written since a time, in the order of their ids. Corrupt segments, and
 * segments written with a revoked key, are left out.
 *
 * @throws StorageError; the signal's reason
 */
export async function readSegmentOutlines(
  cluster: Cluster,
  since: Date,
  signal?: AbortSignal,
  onSkipped?: (object: SkippedObject) => void,
): Promise<readonly SegmentOutline[]> {
  // If `since` is in the future, read the whole change log, because that time came from a wrong clock and cannot locate
  // the segments.
  const sinceMs = since.getTime() > Date.now() + SKEW_MS ? 1 : Math.max(1, since.getTime() - SKEW_MS);
  const outlines: SegmentOutline[] = [];
  for await (const headers of readSegmentHeadersByHour(cluster, new Date(sinceMs), signal, onSkipped))
    for (const header of headers) outlines.push(toSegmentOutline(header));
  return correctMisdatedSegments(outlines);
}

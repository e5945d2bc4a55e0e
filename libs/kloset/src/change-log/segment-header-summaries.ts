import { type Cluster } from '../cluster/cluster-folder.ts';
import { checksumLaterRows } from './checkpoints.ts';
import { readSegmentHeaders, type SkippedObject } from './segment-headers.ts';
import { type StoredSegment } from './segment.ts';
import { lastReceivedMs, readWriteTimes } from './write-times.ts';

/** The largest tolerated difference between the clocks of two hosts. */
export const SKEW_MS = 5 * 60_000;

/** A segment header without its bulky fields, so that a week of headers fits in memory. */
export interface SegmentOutline extends Omit<StoredSegment, 'times' | 'several'> {
  /** Encoded; see `decodeWriteTimes`. It is empty if the revisions were received late. */
  readonly writeTimes: string;
  /** When the follower received the last revision, in milliseconds since 1970. */
  readonly receivedMs: number;
  /** For the revisions with several rows; see `checksumLaterRows`. */
  readonly laterRowCrcs?: ReadonlyMap<number, number> | undefined;
}

export function outlineSegment(header: StoredSegment): SegmentOutline {
  const { times: _times, several, ...outline } = header;
  const laterRowCrcs =
    several && new Map(several.map(([revision, ...crcs]) => [revision!, checksumLaterRows(crcs)]));
  const result = {
    ...outline,
    writeTimes: readWriteTimes(header),
    receivedMs: lastReceivedMs(header),
    laterRowCrcs,
  };
  const { readActivity } = header;
  // The property is not enumerable, so that copying an outline does not parse the counts of its index.
  return readActivity ? Object.defineProperty(result, 'activity', { get: readActivity }) : result;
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
  // A time in the future came from a wrong clock, and says nothing about where the segments are.
  const from = since.getTime() > Date.now() + SKEW_MS ? 1 : Math.max(1, since.getTime() - SKEW_MS);
  const outlines: SegmentOutline[] = [];
  for await (const header of readSegmentHeaders(cluster, new Date(from), signal, onSkipped))
    outlines.push(outlineSegment(header));
  return outlines;
}

/**
 * Returns the time from which segments are needed to restore every point of a recovery window: that of the last snapshot before it.
 *
 * @param snapshotTimes of the possible base snapshots, oldest first
 * @returns milliseconds since 1970
 */
export function changeLogNeededSince(snapshotTimes: readonly Date[], windowStart: number): number {
  const base = snapshotTimes.findLast((time) => +time <= windowStart);
  return base === undefined ? windowStart : +base - SKEW_MS;
}

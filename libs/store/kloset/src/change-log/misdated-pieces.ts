/*
 * A folder store has the clock of its host, so nothing rejects an object that was written while that clock was ahead. Such an
 * object would look like a rollback. Links outrank clocks: no piece of a history is later than one that continues it.
 */
import { CLOCK_MARGIN_MS, type SnapshotSummary } from '../format/snapshot-summary.ts';
import {
  getObservationTimeMs,
  type HistoryPiece,
  isSegment,
  recordsEtcdHistory,
} from './history-evidence.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

/** A smaller contradiction may be the skew between two hosts. */
const TOLERANCE_MS = 5 * 60_000;
/** Along a chain of segments or of snapshots, only the imprecision of both times is tolerated. More would look like a rollback. */
const CHAIN_TOLERANCE_MS = 2 * CLOCK_MARGIN_MS;

/**
 * Dates each segment that is later than its successor like one that was received late, just before that successor.
 *
 * @param segments in the order of their ids
 * @param snapshots a snapshot continues the segments up to the revision that its backup has compared
 */
export function correctMisdatedSegments(
  segments: readonly SegmentOutline[],
  snapshots: readonly SnapshotSummary[] = [],
): readonly SegmentOutline[] {
  const byId = new Map(segments.map((each) => [each.id, each]));
  const latestMsById = new Map<string, number>();
  const limit = (first: SegmentOutline | undefined, latestMs: number, toleranceMs: number): void => {
    for (let each = first; each !== undefined; each = byId.get(each.previous ?? '')) {
      if (
        Math.min(getObservationTimeMs(each), latestMsById.get(each.id) ?? Infinity) <=
        latestMs + toleranceMs
      )
        return;
      latestMsById.set(each.id, latestMs);
    }
  };
  for (const segment of segments) {
    if (segment.previous !== undefined)
      limit(byId.get(segment.previous), +segment.arrived, CHAIN_TOLERANCE_MS);
  }
  const lastMs = segments.reduce((latest, each) => Math.max(latest, getObservationTimeMs(each)), 0);
  const byLastRevision = Map.groupBy(
    segments.filter(({ after, to }) => after < to),
    ({ to }) => to,
  );
  for (const snapshot of snapshots.filter((each) => getObservationTimeMs(each) + TOLERANCE_MS < lastMs)) {
    const { clusterId, timeline, linkedRevision = 0 } = snapshot.etcd;
    const linked = byLastRevision
      .get(linkedRevision)
      ?.filter(
        (each) => each.etcdCluster === clusterId && each.timeline === timeline && recordsEtcdHistory(each),
      );
    const isOnlyLink =
      linked?.length === 1 &&
      !snapshots.some((each) => each !== snapshot && each.revision === linkedRevision);
    if (isOnlyLink && snapshot.parent !== undefined)
      limit(linked[0], getObservationTimeMs(snapshot), TOLERANCE_MS);
  }
  if (latestMsById.size === 0) return segments;
  // The heartbeats that follow a misdated segment are as wrong, although nothing continues them.
  for (const { id, previous = '', after, to } of segments)
    if (
      after === to &&
      latestMsById.has(previous) &&
      getObservationTimeMs(byId.get(id)!) >= getObservationTimeMs(byId.get(previous)!)
    )
      latestMsById.set(id, latestMsById.get(previous)!);
  return segments.map((segment) => {
    const latestMs = latestMsById.get(segment.id);
    if (latestMs === undefined) return segment;
    const seenAt = latestMs - TOLERANCE_MS;
    const times = { writeTimes: '', notBefore: undefined, upToDateAt: undefined, nextRecordBy: undefined };
    return {
      ...segment,
      ...times,
      activity: segment.activity,
      receivedMs: latestMs,
      arrived: new Date(latestMs),
      seenAt,
      connectedAt: Math.min(segment.connectedAt ?? seenAt, seenAt),
    };
  });
}

export function isDatedInFuture(piece: HistoryPiece): boolean {
  const connectedAt = isSegment(piece) ? (piece.connectedAt ?? 0) : 0;
  return Math.max(getObservationTimeMs(piece), connectedAt) > Date.now() + TOLERANCE_MS;
}

/** Returns the snapshots that are dated in the future, or later than a snapshot that was taken after them. */
export function findMisdatedSnapshots(snapshots: readonly SnapshotSummary[]): Set<SnapshotSummary> {
  const byId = new Map(snapshots.map((each) => [each.id, each]));
  const misdated = new Set(snapshots.filter(isDatedInFuture));
  for (const child of snapshots.filter(
    ({ source, copiedFrom }) => source === 'cluster' && copiedFrom === undefined,
  )) {
    const latestMs = getObservationTimeMs(child) + child.durationMs + CHAIN_TOLERANCE_MS;
    for (
      let each = byId.get(child.parent ?? '');
      each !== undefined && getObservationTimeMs(each) > latestMs && each.revision <= child.revision;
      each = byId.get(each.parent ?? '')
    ) {
      if (misdated.has(each)) break;
      misdated.add(each);
    }
  }
  return misdated;
}

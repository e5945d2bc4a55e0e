/*
 * A missing segment leaves a hole only if segments remain on both sides. To find a loss at either end, each check report
 * records the extent of the change log, and each prune records how far it deletes.
 */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { parseIdTime } from '../format/object-names.ts';
import {
  appendJournalEntry,
  type JournalEntryType,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import {
  buildClusterTimelineKey,
  type ChangeLogHole,
  findClusterHoles,
  getSnapshotRevisionSpan,
  isExpiryRecord,
  type LinkedSegment,
  type RevisionSpan,
  type SnapshotExtent,
} from './change-log-holes.ts';
import { recordsEtcdHistory } from './history-evidence.ts';
import { type SegmentHeader } from './segment.ts';

const revision = z.int().nonnegative();

/** The revisions of one timeline, with the ids of the segments that hold the lowest and the highest. */
export const extentSchema = z.object({
  etcdCluster: z.string(),
  timeline: z.int().positive().optional(),
  after: revision,
  to: revision,
  first: z.string(),
  last: z.string(),
});

export type ChangeLogExtent = z.infer<typeof extentSchema>;

type TimelineSegment = LinkedSegment & Pick<SegmentHeader, 'etcdCluster' | 'timeline'>;

/** The segment after a loss. */
export interface LossAnchor extends Pick<TimelineSegment, 'id' | 'previous' | 'etcdCluster' | 'timeline'> {
  /** Set if the end of the change log is lost. This is then the last lost segment. */
  readonly isLost?: boolean;
}

const expirySchema = z.object({ before: z.iso.datetime() });
const EXPIRY_ENTRY: JournalEntryType<z.infer<typeof expirySchema>> = { name: 'expiry', schema: expirySchema };

/** The newest entry need not have the latest time, because the end of a hold releases older segments. */
const EXPIRY_ENTRIES_READ = 5;

/** Records that retention may have deleted any segment whose id is before a time. @throws StorageError */
export async function recordExpiry(cluster: Cluster, before: Date): Promise<void> {
  await appendJournalEntry(cluster, EXPIRY_ENTRY, { before: before.toISOString() });
}

export async function readExpiredBeforeMs(cluster: Cluster): Promise<number> {
  const objects = (await listJournal(cluster)).filter(({ type }) => type === EXPIRY_ENTRY.name);
  const { entries } = await readJournalEntries(cluster, EXPIRY_ENTRY, objects.slice(-EXPIRY_ENTRIES_READ));
  // A writer key cannot prune.
  const pruneEntries = entries.filter(({ signer }) => signer !== 'writer');
  return Math.max(0, ...pruneEntries.map(({ body }) => Date.parse(body.before)));
}

function getTimelineKey({
  etcdCluster,
  timeline,
}: Pick<TimelineSegment, 'etcdCluster' | 'timeline'>): string {
  return buildClusterTimelineKey(etcdCluster, timeline);
}

export function measureChangeLog(segments: readonly TimelineSegment[]): ChangeLogExtent[] {
  const segmentsWithRows = segments.filter((each) => recordsEtcdHistory(each) && each.to > each.after);
  return Array.from(Map.groupBy(segmentsWithRows, getTimelineKey).values(), (timelineSegments) => {
    const first = timelineSegments.reduce((lowest, each) => (each.after < lowest.after ? each : lowest));
    const last = timelineSegments.reduce((highest, each) => (each.to > highest.to ? each : highest));
    const { etcdCluster, timeline, after } = first;
    return { etcdCluster, timeline, after, to: last.to, first: first.id, last: last.id };
  });
}

/**
 * Finds the holes of a change log, and the revisions that a check has seen at its ends or a repair has recorded as lost,
 * and that neither a segment nor a snapshot still holds.
 *
 * @param segments must be read before this call, so that a prune that runs meanwhile has recorded its deletions
 * @throws StorageError
 */
export async function findChangeLogLosses(
  cluster: Cluster,
  segments: readonly TimelineSegment[],
  snapshots: readonly SnapshotExtent[],
  recordedExtents: readonly ChangeLogExtent[],
): Promise<ChangeLogHole<LossAnchor>[]> {
  const holes = findClusterHoles(segments, snapshots);
  const losses: ChangeLogHole<LossAnchor>[] = [...holes];
  const listSnapshotSpans = (key: string): RevisionSpan[] =>
    snapshots
      .filter(({ etcd }) => buildClusterTimelineKey(etcd.clusterId, etcd.timeline) === key)
      .map(getSnapshotRevisionSpan);
  let expiredBeforeMs: number | undefined;
  for (const extent of recordedExtents) {
    const key = getTimelineKey(extent);
    const timelineSegments = segments.filter((each) => getTimelineKey(each) === key);
    const accountedSpans = [
      ...holes.filter(({ next }) => getTimelineKey(next) === key),
      ...listSnapshotSpans(key),
    ];
    for (const { newestIds, next, ...missingSpan } of findMissingEnds(extent, timelineSegments)) {
      const lostSpans = subtractSpans(missingSpan, accountedSpans);
      if (lostSpans.length === 0) continue;
      const limitMs = (expiredBeforeMs ??= await readExpiredBeforeMs(cluster));
      if (newestIds.every((id) => +parseIdTime(id) < limitMs)) continue;
      for (const { after, to } of lostSpans) {
        const isAcknowledged = timelineSegments.some(
          ({ lost }) => lost !== undefined && lost[0] <= after && to <= lost[1],
        );
        losses.push({ after, to, next, isAcknowledged });
      }
    }
  }
  // Once a check has accepted the shorter extent, only the repair's record shows a loss at an end.
  for (const record of segments) {
    if (record.lost === undefined || isExpiryRecord(record)) continue;
    const key = getTimelineKey(record);
    const accountedSpans = [
      ...losses.filter(({ next }) => getTimelineKey(next) === key),
      ...segments.filter((each) => getTimelineKey(each) === key && recordsEtcdHistory(each)),
      ...listSnapshotSpans(key),
    ];
    for (const span of subtractSpans({ after: record.lost[0], to: record.lost[1] }, accountedSpans))
      losses.push({ ...span, next: record, isAcknowledged: true });
  }
  return losses;
}

interface MissingEnd extends RevisionSpan {
  /** The newest missing segments that are known. If these have expired, so have the others. */
  readonly newestIds: readonly string[];
  readonly next: LossAnchor;
}

/** An end that is complete has an empty span. */
function findMissingEnds(extent: ChangeLogExtent, segments: readonly TimelineSegment[]): MissingEnd[] {
  const { etcdCluster, timeline, after, to, first: firstId, last: lastId } = extent;
  const remaining = segments
    .filter((each) => recordsEtcdHistory(each) && each.to > after && each.after < to)
    .sort((a, b) => a.after - b.after || (a.id < b.id ? -1 : 1));
  const reachedRevision = remaining.reduce(
    (highest, each) => (each.to > each.after ? Math.max(highest, each.to) : highest),
    after,
  );
  const end = {
    after: reachedRevision,
    to,
    newestIds: [lastId],
    next: { id: lastId, etcdCluster, timeline, isLost: true },
  };
  const [first] = remaining;
  if (first === undefined || reachedRevision === after) return [end];
  const previous = first.previous ?? firstId;
  return [{ after, to: first.after, newestIds: [firstId, previous], next: { ...first, previous } }, end];
}

function subtractSpans({ after, to }: RevisionSpan, others: readonly RevisionSpan[]): RevisionSpan[] {
  const rest: RevisionSpan[] = [];
  let start = after;
  for (const other of [...others.toSorted((a, b) => a.after - b.after), { after: to, to }]) {
    const end = Math.min(to, other.after);
    if (end > start) rest.push({ after: start, to: end });
    start = Math.max(start, other.to);
  }
  return rest;
}

import { plural } from '@etcd-kloset/errors';
import { ignoreObjectError } from '../errors.ts';
import { suffixOfId, changeLogObjectName, segmentIdOf } from '../format/object-names.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type Segment, SEGMENT_BYTES } from '../change-log/segment.ts';
import {
  clusterTimelineKey,
  findClusterHoles,
  formatRevisionSpan,
  type LinkedSegment,
  type RevisionSpan,
  type SnapshotExtent,
} from '../change-log/change-log-holes.ts';
import { isObservation } from '../change-log/history-evidence.ts';
import { decodeValidHeaders, readHeadersOfObject } from '../change-log/object-headers.ts';
import { digestIndexEntry, toIndexEntry } from '../change-log/header-index.ts';
import { listAllChangeLogObjects, type ListedSegment } from '../change-log/list-change-log.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { magicOfId, sortUniqueById } from '../change-log/segment-objects.ts';
import { openSegments, readRowsOfSegments } from '../change-log/segment-rows.ts';
import { checkSmallObjects } from './check-objects.ts';
import { addFinding, type ClusterCheck, tryDecrypt } from './cluster-check-state.ts';
import { catchFinding, isFinding } from './findings.ts';
import { listDeletedSegments } from './list-store-contents.ts';
import { checkHeaderIndexes } from './check-header-indexes.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { decodeHeader } from '../objects/header.ts';

/** The fields of a header that show how segments follow each other. */
type CheckedSegment = LinkedSegment &
  Pick<Segment, 'etcdCluster' | 'timeline' | 'digest'> & { readonly isIgnored?: boolean };

/**
 * Checks the objects of a cluster's change log, and reports its holes and gaps.
 *
 * @param listed all of its objects; undefined if they are still to be listed
 * @returns the chunk digests of the segments whose rows are corrupt
 */
export async function checkChangeLog(
  check: ClusterCheck,
  listed: readonly ListedSegment[] | undefined,
  snapshots: readonly SnapshotExtent[],
): Promise<readonly string[]> {
  const { id, cluster, storage, options, report } = check;
  const place = { store: { storage, id: '', created: '' }, id };
  const existing = listed ?? (await catchFinding(() => listAllChangeLogObjects(place, options.signal)));
  if (isFinding(existing)) {
    report.warnings.push(`the change log could not be listed: ${existing.found.message}`);
    return [];
  }
  const deleted = new Set(listDeletedSegments(id, check.removed));
  const all = sortUniqueById([...existing, ...deleted]);
  // Damage notes do not name change-log objects, so a repair reads them all.
  const readsAll = options.reads === 'noted' || (all.length > 0 && (await mayHaveHole(check, snapshots)));
  // The random part of an id spreads segments evenly, as a digest does.
  const dueObjects = all.filter((each) => readsAll || deleted.has(each) || check.isDue(suffixOfId(each.id)));
  const isDue = new Set(dueObjects);
  for (const each of all) if (!isDue.has(each)) report.passed(each.size);
  const segments: CheckedSegment[] = [];
  const listedAs = new Map(dueObjects.map((each) => [each.id, each]));
  let ignored = 0;
  const indexes = dueObjects.filter((each) => isIndexId(each.id));
  const withSegments = dueObjects.filter((each) => !isIndexId(each.id));
  const digests = new Map<string, string>();
  const checkSegmentsOfObject = (each: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    tryDecrypt(check, () => {
      const opened = openSegments(cluster, each, bytes);
      if (options.readData === true)
        for (const openedSegment of opened) requireDecodableSegmentRows(cluster, openedSegment);
      const valid = decodeValidHeaders(cluster, listedAs.get(each)!, bytes);
      if (indexes.length > 0 && valid.length === opened.length) {
        const entry = toIndexEntry(listedAs.get(each)!, decodeHeader(magicOfId(each), bytes, each), valid);
        digests.set(`${entry.id} ${entry.size}`, digestIndexEntry(entry));
      }
      if (valid.length < opened.length) ignored++;
      const validIds = new Set(valid.map((header) => header.id));
      for (const header of opened)
        segments.push({ ...toCheckedSegment(header), isIgnored: !validIds.has(header.id) });
    });
  };
  for (const [magic, objects] of Map.groupBy(withSegments, (each) => magicOfId(each.id))) {
    const names = new Map(objects.map((each) => [each.id, changeLogObjectName(id, each.id)]));
    await checkSmallObjects(check, magic, names, checkSegmentsOfObject, SEGMENT_BYTES.most);
  }
  await checkHeaderIndexes(check, indexes, digests);
  if (cluster === undefined) {
    if (withSegments.length > 0)
      report.warnings.push(`only a check with a key finds missing change-log segments of cluster ${id}`);
    return [];
  }
  if (ignored > 0)
    report.warnings.push(
      `${plural(ignored, 'change-log object')} of cluster ${id} arrived after a key rotation with the old key, so restores ignore them. ` +
        'If this store is a copy, prune its source and copy again. Otherwise give the follower a new key.',
    );
  const damaged = withSegments.filter(
    (each) => !deleted.has(each) && check.findings.has(changeLogObjectName(id, each.id)),
  );
  const inDamagedObjects = await readSegmentsOfDamagedObjects(cluster, damaged, options.signal);
  if (dueObjects.length === all.length)
    await reportHolesAndGaps(check, [...segments, ...inDamagedObjects], snapshots, existing);
  return inDamagedObjects.filter(({ isCorrupt }) => isCorrupt).map(({ digest }) => digest);
}

/** A share of the objects cannot show that one is missing. A check that reads a share therefore looks for holes in the indexed headers. */
async function mayHaveHole(
  { cluster, options: { reads, signal } }: ClusterCheck,
  snapshots: readonly SnapshotExtent[],
): Promise<boolean> {
  if (cluster === undefined || typeof reads !== 'object') return false;
  const outlines = await ignoreObjectError(readSegmentOutlines(cluster, new Date(1), signal), signal);
  return (
    outlines === undefined ||
    findClusterHoles(outlines, snapshots).some(({ isAcknowledged }) => !isAcknowledged)
  );
}

function toCheckedSegment(header: CheckedSegment): CheckedSegment {
  const { id, etcdCluster, timeline, after, to, previous, connectedAt, missed, lost, digest } = header;
  return { id, etcdCluster, timeline, after, to, previous, connectedAt, missed, lost, digest };
}

/** The headers of a damaged object are often readable, and so are the rows of most segments in a merged one. */
async function readSegmentsOfDamagedObjects(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<(CheckedSegment & { readonly isCorrupt: boolean })[]> {
  const checkedSegments: (CheckedSegment & { readonly isCorrupt: boolean })[] = [];
  for (const object of objects) {
    const headers = (await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal)) ?? [];
    for await (const { head, chunk } of readRowsOfSegments(cluster, headers, signal))
      checkedSegments.push({ ...toCheckedSegment(head), isCorrupt: chunk === undefined });
  }
  return checkedSegments;
}

async function reportHolesAndGaps(
  check: ClusterCheck,
  segments: readonly CheckedSegment[],
  snapshots: readonly SnapshotExtent[],
  listed: readonly ListedSegment[],
): Promise<void> {
  const { id, cluster, report, options } = check;
  const holes = findClusterHoles(segments, snapshots).filter(({ isAcknowledged }) => !isAcknowledged);
  // A prune may have deleted or merged objects while they were read.
  const current = holes.length === 0 ? listed : await listAllChangeLogObjects(cluster!, options.signal);
  const names = new Set(current.map((each) => segmentIdOf(each.id)));
  const isUnchanged = listed.every((each) => names.has(segmentIdOf(each.id)));
  for (const hole of isUnchanged ? holes : []) {
    const { id: next, previous } = hole.next;
    // An object that exists has been reported as corrupt.
    if (previous !== undefined && names.has(previous)) continue;
    const object = changeLogObjectName(id, previous ?? next);
    const message = `The change log has lost ${formatRevisionSpan(hole)}: the segment before ${changeLogObjectName(id, next)} is missing.`;
    addFinding(check, object, { problem: 'missing', message });
  }
  for (const { missed, isIgnored } of segments)
    if (missed !== undefined && isIgnored !== true)
      report.gaps.push({ cluster: id, after: missed[0], to: missed[1] - 1 });
  for (const gap of findGaps(
    segments.filter((each) => isObservation(each) && each.isIgnored !== true),
    snapshots,
  ))
    if (!holes.some(({ after }) => after === gap.after)) report.gaps.push({ cluster: id, ...gap });
}

/** @throws KlosetStoreError if the rows cannot be decrypted or decoded */
function requireDecodableSegmentRows(
  { ring, id }: Cluster,
  { id: segment, chunk }: Pick<Segment, 'id' | 'chunk'>,
): void {
  const place = { store: ring.store, cluster: id };
  const rows = openChunk(
    chunk,
    (epoch) => ring.dataPrivateKey(epoch),
    place,
    changeLogObjectName(id, segment),
  );
  decodeRowsPayload(rows.index(), rows.values());
}

function findGaps(segments: readonly CheckedSegment[], snapshots: readonly SnapshotExtent[]): RevisionSpan[] {
  const gaps: RevisionSpan[] = [];
  for (const [key, timelineSegments] of Map.groupBy(segments, (each) =>
    clusterTimelineKey(each.etcdCluster, each.timeline),
  )) {
    const last = timelineSegments.reduce((most, { to }) => Math.max(most, to), 0);
    let reached = timelineSegments.reduce((least, { after }) => Math.min(least, after), Infinity);
    const bySnapshots = snapshots
      .filter(({ etcd }) => clusterTimelineKey(etcd.clusterId, etcd.timeline) === key)
      .map(({ encoding, compactRevision, revision: to }) => ({
        after: encoding === 'rows' ? compactRevision : to,
        to,
      }));
    for (const { after, to } of [...timelineSegments, ...bySnapshots].sort((a, b) => a.after - b.after)) {
      if (reached >= last) break;
      if (after > reached) gaps.push({ after: reached, to: Math.min(after, last) });
      reached = Math.max(reached, to);
    }
  }
  return gaps;
}

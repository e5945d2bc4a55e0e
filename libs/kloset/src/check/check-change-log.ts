import { suffixOfId, changeLogObjectName, isJoinedId } from '../format/object-names.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type Segment, SEGMENT_BYTES } from '../change-log/segment.ts';
import { decodeValidHeaders } from '../change-log/segment-headers.ts';
import { type ListedSegment, listSegmentObjects } from '../change-log/segment-objects.ts';
import { openSegments } from '../change-log/segment-rows.ts';
import { checkSmallObjects } from './check-objects.ts';
import { type ClusterCheck, tryDecrypt } from './cluster-check-state.ts';
import { catchFinding, isFinding } from './findings.ts';

/** The revisions greater than `after` and up to `to` that a snapshot or a segment holds. */
export interface HeldRevisions {
  /** See {@link clusterTimelineKey}. */
  readonly history: string;
  readonly after: number;
  readonly to: number;
}

/** Revisions are comparable only under the same key. Objects from version 0.1 count as timeline 1. */
export function clusterTimelineKey(etcdCluster: string | undefined, timeline = 1): string {
  return `${etcdCluster ?? ''} ${timeline}`;
}

/**
 * Checks the objects of a cluster's change log, and reports its gaps.
 *
 * @param listed all of its objects; undefined if they are still to be listed
 * @param bySnapshots the revisions that the snapshots hold
 */
export async function checkChangeLog(
  check: ClusterCheck,
  listed: readonly ListedSegment[] | undefined,
  bySnapshots: readonly HeldRevisions[],
): Promise<void> {
  const { id, cluster, storage, options, report } = check;
  const place = { store: { storage, id: '', created: '' }, id };
  const all = listed ?? (await catchFinding(() => listSegmentObjects(place, { signal: options.signal })));
  if (isFinding(all)) {
    report.warnings.push(`the change log could not be listed: ${all.found.message}`);
    return;
  }
  // Damage notes do not cover segments, so a repair reads them all. The random part of an id spreads segments
  // evenly, as a digest does.
  const due = all.filter((each) => options.reads === 'noted' || check.isDue(suffixOfId(each.id)));
  const isDue = new Set(due);
  for (const each of all) if (!isDue.has(each)) report.passed(each.size);
  const segments: HeldRevisions[] = [];
  const listedAs = new Map(due.map((each) => [each.id, each]));
  const checkSegmentsOfObject = (each: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    tryDecrypt(check, () => {
      for (const found of openSegments(cluster, each, bytes))
        if (options.readData === true) requireDecodableSegmentRows(cluster, found);
      for (const { etcdCluster, timeline, after, to, missed } of decodeValidHeaders(
        cluster,
        listedAs.get(each)!,
        bytes,
      )) {
        if (missed === undefined)
          segments.push({ history: clusterTimelineKey(etcdCluster, timeline), after, to });
        else report.gaps.push({ cluster: id, after: missed[0], to: missed[1] - 1 });
      }
    });
  };
  for (const [magic, objects] of Map.groupBy(due, (each) => (isJoinedId(each.id) ? 'KLJ' : 'KLF'))) {
    const names = new Map(objects.map((each) => [each.id, changeLogObjectName(id, each.id)]));
    await checkSmallObjects(check, magic, names, checkSegmentsOfObject, SEGMENT_BYTES.most);
  }
  if (due.length < all.length) return;
  for (const gap of findGaps(segments, bySnapshots)) report.gaps.push({ cluster: id, ...gap });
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

function findGaps(
  segments: readonly HeldRevisions[],
  bySnapshots: readonly HeldRevisions[],
): Pick<HeldRevisions, 'after' | 'to'>[] {
  const gaps: Pick<HeldRevisions, 'after' | 'to'>[] = [];
  for (const [history, own] of Map.groupBy(segments, (each) => each.history)) {
    const last = own.reduce((most, { to }) => Math.max(most, to), 0);
    let reached = own.reduce((least, { after }) => Math.min(least, after), Infinity);
    const held = [...own, ...bySnapshots.filter((each) => each.history === history)];
    for (const { after, to } of held.sort((a, b) => a.after - b.after)) {
      if (reached >= last) break;
      if (after > reached) gaps.push({ after: reached, to: Math.min(after, last) });
      reached = Math.max(reached, to);
    }
  }
  return gaps;
}

/* Combines consecutive segments of one watch into the segment that a longer interval would have produced. */
import { type RawRows } from '../format/rows-payload.ts';
import { decodeKeyGroups, encodeKeyGroups, findFewestKeysLeft } from './key-groups.ts';
import { type SegmentActivity, type SegmentDescription } from './segment-schema.ts';
import {
  decodeWriteTimes,
  encodeWriteTimes,
  keepLastPerInterval,
  getEncodedWriteTimes,
} from './write-times.ts';

export interface SegmentContent {
  readonly description: SegmentDescription;
  readonly rows: RawRows;
}

/** A roll-up keeps as many write times as six segments of ten seconds would. */
const MAX_WRITE_TIMES = 3072;

function hasRevisionsWithoutWriteTimes({ after, to, writeTimes }: SegmentDescription): boolean {
  return to > after && !writeTimes;
}

/**
 * Whether the next segment can be combined with these segments into one roll-up without losing information from their
 * headers.
 */
export function canAppendToRollUp(
  segments: readonly SegmentDescription[],
  next: SegmentDescription,
): boolean {
  const lastSegment = segments.at(-1)!;
  const lastSegmentWithWrites = segments.findLast(({ after, to }) => to > after);
  const hasAscendingTimes = (): boolean =>
    (decodeWriteTimes(lastSegmentWithWrites!.writeTimes ?? '').at(-1)?.[1] ?? 0) <=
    (decodeWriteTimes(next.writeTimes ?? '', 0)[0]?.[1] ?? 0);
  return (
    next.etcdCluster === lastSegment.etcdCluster &&
    next.timeline === lastSegment.timeline &&
    next.after === lastSegment.to &&
    next.connectedAt !== undefined &&
    next.connectedAt === lastSegment.connectedAt &&
    !hasRevisionsWithoutWriteTimes(lastSegment) &&
    !hasRevisionsWithoutWriteTimes(next) &&
    (next.compacted === undefined || segments.every(({ compacted }) => compacted === undefined)) &&
    (lastSegmentWithWrites === undefined ||
      next.after === next.to ||
      ((lastSegmentWithWrites.clockError === undefined) === (next.clockError === undefined) &&
        hasAscendingTimes()))
  );
}

/** @param segments in order. Each one has passed {@link canAppendToRollUp}. */
export function buildRollUp(segments: readonly SegmentContent[]): SegmentContent {
  if (segments.length === 1) return segments[0]!;
  const headers = segments.map(({ description }) => description);
  const lastHeader = headers.at(-1)!;
  const writeTimes = headers.flatMap((each) => decodeWriteTimes(getEncodedWriteTimes(each)));
  const hashKvEntries = headers.flatMap(({ hashes = [] }) => hashes);
  const leaseTtlEntries = headers.flatMap(({ leases = {} }) => Object.entries(leases));
  const maxClockErrorMs = Math.max(...headers.map(({ clockError = 0 }) => clockError));
  const delaysMs = headers.flatMap(({ maxDelay }) => maxDelay ?? []);
  return {
    description: {
      ...headers[0]!,
      to: lastHeader.to,
      times: keepLastPerInterval(writeTimes, 1000).map(([revision, atMs]) => [
        revision,
        Math.floor(atMs / 1000),
      ]),
      writeTimes: encodeWriteTimes(writeTimes, MAX_WRITE_TIMES),
      clockError: maxClockErrorMs === 0 ? undefined : maxClockErrorMs,
      maxDelay: delaysMs.length === 0 ? undefined : Math.max(...delaysMs),
      movedAfter: headers.findLast(({ movedAfter }) => movedAfter !== undefined)?.movedAfter,
      missesUsers: lastHeader.missesUsers,
      seenAt: lastHeader.seenAt,
      upToDateAt: headers.findLast(({ to, upToDateAt }) => to === lastHeader.to && upToDateAt !== undefined)
        ?.upToDateAt,
      nextRecordBy: lastHeader.nextRecordBy,
      compacted: headers.findLast(({ compacted }) => compacted !== undefined)?.compacted,
      hashes: hashKvEntries.length === 0 ? undefined : hashKvEntries,
      leases: leaseTtlEntries.length === 0 ? undefined : Object.fromEntries(leaseTtlEntries),
      activity: sumActivity(headers.flatMap(({ activity = [] }) => activity)),
    },
    rows: {
      bytes: Buffer.concat(segments.map(({ rows }) => rows.bytes)),
      lengths: Uint32Array.from(segments.flatMap(({ rows }) => [...rows.lengths])),
      tombstones: Buffer.concat(segments.map(({ rows }) => rows.tombstones)),
    },
  };
}

/** @param entries in the order of their revisions */
function sumActivity(entries: readonly SegmentActivity[]): SegmentActivity[] {
  return Array.from(Map.groupBy(entries, ({ minute, kind }) => `${minute} ${kind}`).values(), (group) => {
    const deletionCountByNamespace = new Map<string, number>();
    for (const [name, count] of group.flatMap((each) => each.namespaces ?? []))
      deletionCountByNamespace.set(name, (deletionCountByNamespace.get(name) ?? 0) + count);
    const terminatingNamespaces = new Set(group.flatMap((each) => each.terminating ?? []));
    const emptiedKinds = new Set(group.flatMap((each) => each.emptied ?? []));
    return {
      ...group[0]!,
      emptied: emptiedKinds.size === 0 ? undefined : [...emptiedKinds],
      written: group.reduce((sum, { written }) => sum + written, 0),
      deleted: group.reduce((sum, { deleted }) => sum + deleted, 0),
      keysLeft: findFewestKeysLeft(group),
      groups: encodeKeyGroups(group.flatMap(decodeKeyGroups)),
      firstDeletion: group.find(
        ({ firstDeletion: firstDeletionRevision }) => firstDeletionRevision !== undefined,
      )?.firstDeletion,
      firstUpdate: group.find(({ firstUpdate: firstUpdateRevision }) => firstUpdateRevision !== undefined)
        ?.firstUpdate,
      namespaces: deletionCountByNamespace.size === 0 ? undefined : [...deletionCountByNamespace],
      terminating: terminatingNamespaces.size === 0 ? undefined : [...terminatingNamespaces],
    };
  });
}

import {
  findHoles,
  formatRevisionSpan,
  hourOfId,
  isJoinedId,
  isObservation,
  observedAtMs,
  type SkippedObject,
  spanOfSnapshot,
  type StoredHistory,
  type Timeline,
  timeOfId,
} from '@etcd-kloset/kloset';
import { findNewestPiece, highestRevisionOf } from './current-timeline.ts';
import { listIntactRanges } from './restore-ranges.ts';

/** Stored changes that cannot be restored any more. They end a restore range. */
export interface ChangeLogDamage {
  readonly kind: 'missing' | 'corrupt' | 'revoked-key';
  /** The revisions greater than `after` and up to `to` are affected. `to` is unknown if the damage is at the end of the change log. */
  readonly after: number;
  readonly to: number | undefined;
  readonly message: string;
}

const VERDICTS = {
  missing: 'is missing',
  corrupt: 'is corrupt',
  'revoked-key': 'was written with a revoked key, and is ignored',
} as const;

/**
 * Lists the damage in the change log of a timeline, oldest first.
 *
 * @param damaged ids of the segments whose rows are known to be corrupt
 */
export function listChangeLogDamage(
  { skipped }: StoredHistory,
  timeline: Timeline,
  isCurrent: boolean,
  damaged: ReadonlySet<string>,
): ChangeLogDamage[] {
  const { segments, snapshots } = timeline;
  const holes = findHoles(segments, snapshots.map(spanOfSnapshot), isCurrent).map(({ after, to, next }) => {
    const mayHoldPrevious = ({ id }: SkippedObject): boolean =>
      id === next.previous ||
      ((isJoinedId(id) || next.previous === undefined) &&
        hourOfId(id) === hourOfId(next.previous ?? next.id));
    return describeDamage(skipped.find(mayHoldPrevious)?.reason ?? 'missing', after, to);
  });
  const corrupt = segments.filter((each) => damaged.has(each.id) && isObservation(each));
  const ranges = corrupt.length === 0 ? [] : listIntactRanges(timeline, new Set(corrupt.map(({ id }) => id)));
  for (const { to: after } of ranges) {
    const next = corrupt.find((each) => each.after <= after && after < each.to);
    if (next !== undefined) holes.push(describeDamage('corrupt', after, next.to));
  }
  const newestMs = observedAtMs(findNewestPiece(timeline));
  const last = skipped.findLast(({ id, modified }) => Math.min(+timeOfId(id), +modified) > newestMs);
  if (isCurrent && last !== undefined)
    holes.push(describeDamage(last.reason, highestRevisionOf(timeline), undefined));
  return holes.sort((a, b) => a.after - b.after);
}

function describeDamage(
  kind: ChangeLogDamage['kind'],
  after: number,
  to: number | undefined,
): ChangeLogDamage {
  const part = to === undefined ? `after revision ${after}` : `with ${formatRevisionSpan({ after, to })}`;
  return { kind, after, to, message: `the part of the change log ${part} ${VERDICTS[kind]}` };
}

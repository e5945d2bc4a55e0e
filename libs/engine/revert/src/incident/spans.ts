/* Divides a period by what the backup knows about it: every write, or only the states at both ends. */
import { chooseBaseSnapshot, type RestorePoints } from '@etcd-kloset/catalog';
import { planReplay, type SnapshotSummary } from '@etcd-kloset/kloset';

/** The revisions greater than `from`, up to and including `to`. */
export interface RevisionSpan {
  readonly from: number;
  readonly to: number;
}

export interface StoredSpan extends RevisionSpan {
  /** The snapshot from which the state at `to` is read. */
  readonly base: SnapshotSummary;
  readonly hasEveryWrite: boolean;
}

/** Each span keeps the key index of a snapshot in memory. */
const MAX_SPANS = 8;

/**
 * Uses the change log, and the recent writes that each snapshot holds, as far as they reach.
 *
 * @param limit the last span continues up to this revision if it has the writes
 * @returns at least one span, oldest first
 */
export function planSpans(
  ranges: readonly RestorePoints[],
  period: RevisionSpan,
  limit: number,
): StoredSpan[] {
  const spans: StoredSpan[] = [];
  do {
    const from = spans.at(-1)?.to ?? period.from;
    const { snapshots, timeline } = ranges.find((range) => range.from <= from && from <= range.to)!;
    // A snapshot from before the span comes first, because it also has the versions from before a deletion began.
    const [farthest] = [
      ...snapshots.filter(({ revision }) => revision < from).slice(-1),
      ...snapshots.filter(({ compactRevision, revision }) => compactRevision <= from && from <= revision),
    ]
      .map((base) => ({
        base,
        to: Math.min(limit, planReplay(base, limit, timeline.segments).reachedRevision),
      }))
      .sort((a, b) => b.to - a.to);
    if (farthest !== undefined && farthest.to >= Math.min(from + 1, period.to))
      spans.push({ from, ...farthest, hasEveryWrite: true });
    else {
      const to = ranges
        .flatMap((range) => range.snapshots.map(({ compactRevision }) => compactRevision))
        .reduce((next, revision) => (revision > from ? Math.min(next, revision) : next), period.to);
      spans.push({ from, to, base: chooseBaseSnapshot(ranges, to)!, hasEveryWrite: false });
    }
  } while (spans.at(-1)!.to < period.to);
  if (spans.length <= MAX_SPANS) return spans;
  const [oldest, ...newest] = spans.slice(-MAX_SPANS);
  return [{ ...oldest!, from: period.from, hasEveryWrite: false }, ...newest];
}

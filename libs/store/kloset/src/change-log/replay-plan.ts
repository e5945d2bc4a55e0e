/*
 * Chooses the segments that a point-in-time restore replays.
 *
 * Invariants:
 * - Segments are chained by revision and checksum only. No clock decides whether a segment is used.
 * - All candidates belong to the timeline of the base snapshot (see timelines.ts).
 * - A plan never crosses a gap or a retracted revision range.
 */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { recordsEtcdHistory } from './history-evidence.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

type ReplayBase = Pick<SnapshotSummary, 'revision' | 'lastRowCrc' | 'encoding'>;

export interface ReplayPlan {
  /** In replay order. Neighbours may overlap. */
  readonly segments: readonly SegmentOutline[];
  /** The last revision that the plan reaches. */
  readonly reachedRevision: number;
  /** The last missing revision of the gap after `reached`, or Infinity if the change log does not continue. */
  readonly gapEnd: number;
  /** The id of the retraction that ends the plan, if there is one. */
  readonly retractedBy?: string | undefined;
}

/**
 * Chains segments from a base snapshot until the target revision or a gap is reached.
 *
 * @param candidates the segments of the snapshot's timeline
 * @param corruptSegmentIds ids of corrupt segments. Another follower may have stored the same revisions.
 */
export function planReplay(
  base: ReplayBase,
  targetRevision: number,
  candidates: readonly SegmentOutline[],
  corruptSegmentIds?: ReadonlySet<string>,
): ReplayPlan {
  return createReplayPlanner(candidates, corruptSegmentIds)(base, targetRevision);
}

/** Like {@link planReplay}, for many base snapshots of one timeline. It sorts the segments only once. */
export function createReplayPlanner(
  candidates: readonly SegmentOutline[],
  corruptSegmentIds: ReadonlySet<string> = new Set(),
): (base: ReplayBase, target: number) => ReplayPlan {
  const retractions = candidates.filter(({ missed: retractedRange }) => retractedRange !== undefined);
  const usableSegments = candidates
    .filter((each) => recordsEtcdHistory(each) && !corruptSegmentIds.has(each.id))
    .sort((a, b) => a.after - b.after);
  return (base, targetRevision) => chainSegments(base, targetRevision, usableSegments, retractions);
}

/** @param usableSegments sorted by their first revision */
function chainSegments(
  base: ReplayBase,
  targetRevision: number,
  usableSegments: readonly SegmentOutline[],
  retractions: readonly SegmentOutline[],
): ReplayPlan {
  let reachedRevision = Math.max(1, base.revision);
  // An opaque snapshot has no rows to which changes could be added.
  if (base.encoding !== 'rows') return { segments: [], reachedRevision, gapEnd: Infinity };
  let reachedRowCrc = base.lastRowCrc;
  const planEndAtRetraction = findFirstRetraction(retractions, reachedRevision);
  const revisionLimit = Math.min(targetRevision, planEndAtRetraction?.reachedRevision ?? Infinity);
  const baseRevision = reachedRevision;
  const continuesChain = ({ after, before: startRowCrc }: SegmentOutline): boolean =>
    after < reachedRevision ||
    startRowCrc === undefined ||
    reachedRowCrc === undefined ||
    startRowCrc === reachedRowCrc;
  const chainedSegments: SegmentOutline[] = [];
  let nextSegmentCandidates: SegmentOutline[] = [];
  let index = 0;
  while (reachedRevision < revisionLimit) {
    for (; index < usableSegments.length && usableSegments[index]!.after <= reachedRevision; index++)
      if (usableSegments[index]!.to > reachedRevision) nextSegmentCandidates.push(usableSegments[index]!);
    nextSegmentCandidates = nextSegmentCandidates.filter(
      (each) => each.to > reachedRevision && continuesChain(each),
    );
    // Prefer a segment that starts exactly after the reached revision to one that overlaps, because a checksum verifies
    // that it continues the chain.
    const nextSegment =
      nextSegmentCandidates.find(({ after }) => after === reachedRevision) ?? nextSegmentCandidates[0];
    if (nextSegment === undefined) break;
    chainedSegments.push(nextSegment);
    [reachedRevision, reachedRowCrc] = [nextSegment.to, nextSegment.lastCrc];
  }
  if (planEndAtRetraction !== undefined && reachedRevision >= planEndAtRetraction.reachedRevision)
    return { segments: chainedSegments, ...planEndAtRetraction };
  while (index < usableSegments.length && usableSegments[index]!.to <= baseRevision) index++;
  return {
    segments: chainedSegments,
    reachedRevision,
    gapEnd: usableSegments[index]?.after ?? Infinity,
  };
}

function findFirstRetraction(
  candidates: readonly SegmentOutline[],
  baseRevision: number,
): Omit<ReplayPlan, 'segments'> | undefined {
  const laterRetractions = candidates.flatMap(({ id, missed: retractedRange }) =>
    retractedRange !== undefined && retractedRange[1] - 1 > baseRevision
      ? [
          {
            reachedRevision: Math.max(retractedRange[0], baseRevision),
            gapEnd: retractedRange[1] - 1,
            retractedBy: id,
          },
        ]
      : [],
  );
  return laterRetractions.sort((a, b) => a.reachedRevision - b.reachedRevision)[0];
}

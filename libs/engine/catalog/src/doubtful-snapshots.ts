/* Keeps the data of a corrupt or cut-off member out of `latest`. */
import {
  type Cluster,
  compareByObservationTime,
  getLastRevision,
  isContradicted,
  isSegment,
  planReplay,
  type SnapshotSummary,
  type Timeline,
} from '@etcd-kloset/kloset';
import { getRevisionRange } from '@etcd-kloset/restore';
import { type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';
import { listSnapshotsAndSegments } from './current-timeline.ts';
import { refuseLatest } from './refuse-latest.ts';
import { type Resolved } from './resolve-restore-point.ts';
import { readRestorePoints } from './restore-point-catalog.ts';

/**
 * Returns the ids of the snapshots on which `latest` must not build: the contradicted ones, and the unverified ones that lack writes
 * which the store already had. Those come from a member that was cut off.
 */
export function findDoubtfulSnapshotIds(timeline: Timeline): Set<string> {
  const ids = new Set<string>();
  if (timeline.snapshots.every(({ proof }) => proof === 'proven')) return ids;
  let highestRevision = 0;
  for (const piece of listSnapshotsAndSegments(timeline).sort(compareByObservationTime)) {
    const revision = getLastRevision(piece);
    if (
      !isSegment(piece) &&
      (isContradicted(piece) || (piece.proof !== 'proven' && revision < highestRevision))
    )
      ids.add(piece.id);
    else highestRevision = Math.max(highestRevision, revision);
  }
  return ids;
}

/**
 * Moves a point in time from a contradicted base snapshot to another snapshot that reaches its revision.
 *
 * @throws SnapshotOperationError `moment.doubtful` if there is none
 */
export async function replaceContradictedBase(
  cluster: Cluster,
  point: Resolved,
  base: SnapshotSummary,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const revision = point.revision ?? getRevisionRange(base).to;
  const { history, damaged } = await readRestorePoints(cluster, signal);
  const timeline = history.timelines.find(({ snapshots }) => snapshots.some(({ id }) => id === base.id));
  const doubtfulIds = timeline && findDoubtfulSnapshotIds(timeline);
  const replacement = timeline?.snapshots.findLast(
    (each) =>
      !doubtfulIds!.has(each.id) &&
      !damaged.has(each.id) &&
      getRevisionRange(each).from <= revision &&
      planReplay(each, revision, timeline.segments, damaged).reachedRevision >= revision,
  );
  if (replacement !== undefined) return { ...point, snapshot: replacement.id, revision };
  throw refuseLatest(
    `only snapshot ${base.id} has revision ${revision}, and ${base.proofReason ?? 'the members contradicted it'}`,
    { snapshot: base.id, revision: point.revision },
    'that data anyway',
  );
}

/**
 * Refuses a state of `latest` whose replayed changes contradict etcd's hashes. Only the owner key shows that, so the catalog cannot.
 *
 * @throws SnapshotOperationError `moment.doubtful`
 */
export function requireUncontradictedReplay(
  { summary: { id, revision }, verify }: Pick<OpenedSnapshot, 'summary' | 'verify'>,
  { status, reason, verifiedUpTo }: Verification,
): void {
  if (verify === undefined || status !== 'mismatch') return;
  throw refuseLatest(
    `revision ${revision} may have wrong data: ${reason ?? 'a hash differs'}`,
    { snapshot: id, revision: verifiedUpTo ?? revision },
    verifiedUpTo === undefined ? 'that data anyway' : 'the last verified state',
  );
}

/* Keeps the data of a member that the other members have contradicted out of `latest`. */
import { type Cluster, isContradicted, planReplay, type SnapshotSummary } from '@etcd-kloset/kloset';
import { getRevisionRange } from '@etcd-kloset/restore';
import { refuseLatest } from './refuse-latest.ts';
import { type Resolved } from './resolve-restore-point.ts';
import { readRestorePoints } from './restore-point-catalog.ts';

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
  const replacement = timeline?.snapshots.findLast(
    (each) =>
      !isContradicted(each) &&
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

import { readLastCheckReport } from './check-reports.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { type ChangeLogHole } from '../change-log/change-log-holes.ts';
import { findChangeLogLosses, type LossAnchor } from '../change-log/lost-ends.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';

/** Finds the revisions that a stored change log has lost. It reads headers, but no rows. @throws StorageError */
export async function readChangeLogLosses(
  cluster: Cluster,
  signal?: AbortSignal,
): Promise<ChangeLogHole<LossAnchor>[]> {
  const { markers } = await listClusterObjects(cluster, signal);
  const { extents = [] } = (await readLastCheckReport(cluster, markers.report)) ?? {};
  const segments = await readSegmentOutlines(cluster, new Date(0), signal);
  if (segments.length + extents.length === 0) return [];
  const snapshots = [
    ...(await listSnapshots([cluster])).snapshots,
    ...(await listSnapshots([cluster], 'forgotten')).snapshots,
  ];
  return findChangeLogLosses(
    cluster,
    segments,
    snapshots.map(({ summary }) => summary),
    extents,
  );
}

/* Decides whether this host takes the snapshot of this interval, or another host has done so. */
import {
  type Cluster,
  findNewestSnapshot,
  hasHostFilePart,
  type HostFilePart,
  isExtraBaseSnapshot,
  newTimestampedId,
} from '@etcd-kloset/kloset';

const HOUR_MS = 3_600_000;

/** How often each group of files is backed up. Only the control plane has keys without which data is lost. */
const PERIOD_MS: Readonly<Record<HostFilePart, number>> = {
  'control-plane': HOUR_MS,
  etcd: 24 * HOUR_MS,
  'etcd-ca': 24 * HOUR_MS,
};

/**
 * Returns the id of this interval's verified snapshot, unless this host has files that recent snapshots lack.
 *
 * A recovered cluster has a new id, so the snapshots from before a recovery do not count. Extra base snapshots do not
 * count either, because retention expires them sooner than regular snapshots.
 */
export async function findSufficientSnapshotId(
  cluster: Cluster,
  clusterId: string,
  ownParts: readonly HostFilePart[],
  intervalMs: number,
): Promise<string | undefined> {
  const nowMs = Date.now();
  const within = (periodMs: number): Record<'after' | 'before', string> => {
    const startMs = nowMs - (nowMs % periodMs);
    return {
      after: newTimestampedId(new Date(startMs - 1)),
      before: newTimestampedId(new Date(startMs + periodMs)),
    };
  };
  const summary = await findNewestSnapshot(cluster, (each) => !isExtraBaseSnapshot(each), within(intervalMs));
  if (summary?.proof !== 'proven' || summary.etcd.clusterId !== clusterId) return undefined;
  for (const part of ownParts.filter((each) => !hasHostFilePart(summary, each))) {
    const withPart = await findNewestSnapshot(
      cluster,
      (each) => hasHostFilePart(each, part),
      within(Math.max(intervalMs, PERIOD_MS[part])),
    );
    if (withPart?.etcd.clusterId !== clusterId) return undefined;
  }
  return summary.id;
}

/* Decides whether this host takes the snapshot of this hour, or another host has done so. */
import { readAttachedFiles } from '@etcd-kloset/backup';
import {
  findNewestSnapshot,
  hasHostFilePart,
  type HostFilePart,
  isExtraBaseSnapshot,
  listHostFileParts,
  newTimestampedId,
} from '@etcd-kloset/kloset';
import { readEtcdClusterId, type UnitInvocation, withClusterInStore } from './unit-context.ts';

const HOUR_MS = 3_600_000;

/** How often each group of files is backed up. Only the control plane has keys without which data is lost. */
const PERIOD_MS: Readonly<Record<HostFilePart, number>> = {
  'control-plane': HOUR_MS,
  etcd: 24 * HOUR_MS,
  'etcd-ca': 24 * HOUR_MS,
};

/**
 * Returns the id of this hour's verified snapshot, unless this host has files that recent snapshots lack.
 *
 * A recovered cluster has a new id, so the snapshots from before a recovery do not count. Extra base snapshots do not
 * count either, because retention expires them sooner than regular snapshots.
 */
export async function findSufficientSnapshotId(invocation: UnitInvocation): Promise<string | undefined> {
  const clusterId = await readEtcdClusterId(invocation);
  const nowMs = Date.now();
  const within = (periodMs: number): Record<'after' | 'before', string> => {
    const startMs = nowMs - (nowMs % periodMs);
    return {
      after: newTimestampedId(new Date(startMs - 1)),
      before: newTimestampedId(new Date(startMs + periodMs)),
    };
  };
  return withClusterInStore(invocation, async (cluster) => {
    const summary = await findNewestSnapshot(cluster, (each) => !isExtraBaseSnapshot(each), within(HOUR_MS));
    if (summary?.proof !== 'proven' || summary.etcd.clusterId !== clusterId) return undefined;
    const ownParts = listHostFileParts({ attachments: await readAttachedFiles(invocation.options, {}) });
    for (const part of ownParts.filter((each) => !hasHostFilePart(summary, each))) {
      const withPart = await findNewestSnapshot(
        cluster,
        (each) => hasHostFilePart(each, part),
        within(PERIOD_MS[part]),
      );
      if (withPart?.etcd.clusterId !== clusterId) return undefined;
    }
    return summary.id;
  });
}

import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { planReplay } from '../change-log/replay-plan.ts';
import { readTimelines } from '../change-log/timelines.ts';

/**
 * A restore replays at most a day of changes. The extra hour allows for daily snapshots that are not exactly
 * 24 hours apart.
 */
const MAX_REPLAY_MS = 25 * 3_600_000;

/**
 * Whether the change log can be replayed on a snapshot. An imported file does not say which cluster wrote it.
 */
export function canBeBaseSnapshot({
  worth,
  summary,
}: {
  readonly worth: number;
  readonly summary: SnapshotSummary;
}): boolean {
  return worth > 0 && summary.encoding === 'rows' && summary.etcd.clusterId !== undefined;
}

/**
 * Finds the snapshots that retention must keep so that the whole change log stays usable: the first one, the
 * first after each gap or rollback, and one per day.
 *
 * @param oldestFirst the snapshots that can be a base
 * @param stays whether the retention policy keeps a snapshot anyway
 * @returns the ids of the additional snapshots to keep
 * @throws StorageError; the signal's reason
 */
export async function findRequiredBaseSnapshots(
  cluster: Cluster,
  oldestFirst: readonly SnapshotSummary[],
  stays: (id: string) => boolean,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const bases = new Set<string>();
  if (oldestFirst.every(({ id }) => stays(id))) return bases;
  for (const { snapshots, segments } of await readTimelines(cluster, oldestFirst, signal)) {
    // The time of the last kept snapshot from which the change log leads to the current one.
    let replayableSince = -Infinity;
    for (const [index, summary] of snapshots.entries()) {
      const next = snapshots[index + 1];
      const target = next?.revision ?? Infinity;
      const successor = next ?? oldestFirst[oldestFirst.indexOf(summary) + 1];
      const until = successor === undefined ? Infinity : Date.parse(successor.time);
      const plan = planReplay(summary, target, segments);
      if (!stays(summary.id) && plan.segments.length > 0 && until - replayableSince > MAX_REPLAY_MS)
        bases.add(summary.id);
      if (stays(summary.id) || bases.has(summary.id)) replayableSince = Date.parse(summary.time);
      if (plan.reached < target) replayableSince = -Infinity;
    }
  }
  return bases;
}

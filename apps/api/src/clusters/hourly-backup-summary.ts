import { HOUR_MS } from '@etcd-kloset/timing';
import { HOUR_STATES } from '../contract/routes/clusters.ts';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { type ClusterSnapshots } from '../store-index/store-state.ts';
import { parseIdTime } from '@etcd-kloset/kloset';

type HourState = (typeof HOUR_STATES)[number];

const HOURS = 24;

/**
 * Summarises each of the last 24 hours, oldest first, from the store index alone. The worst result of an hour counts.
 *
 * @param failedAt when the last backup failed, if no snapshot was taken since
 */
export function summarizeRecentHours(
  snapshots:
    | (Pick<ClusterSnapshots, 'ids'> & { readonly newest: ReadonlyMap<string, Pick<SnapshotView, 'proof'>> })
    | undefined,
  failedAt: string | undefined,
  now: Date,
): HourState[] {
  const hourStates = Array.from({ length: HOURS }, (): HourState => 'none');
  const recordStateIfInWindow = (time: Date, state: HourState): boolean => {
    const hourIndex = HOURS - 1 - Math.floor(Math.max(0, +now - +time) / HOUR_MS);
    if (hourIndex >= 0 && HOUR_STATES.indexOf(state) > HOUR_STATES.indexOf(hourStates[hourIndex]!))
      hourStates[hourIndex] = state;
    return hourIndex >= 0;
  };
  // Older snapshots count as `stored`, because the index has the verification result of only the newest snapshots.
  snapshots?.ids.findLast(
    (id) => !recordStateIfInWindow(parseIdTime(id), snapshots.newest.get(id)?.proof ?? 'stored'),
  );
  if (failedAt !== undefined) recordStateIfInWindow(new Date(failedAt), 'failed');
  return hourStates;
}

import { type components } from '@etcd-kloset/client';
import { NEWEST_WRITE, type PointChoice } from '../snapshot/restore-point.ts';

type Period = Pick<components['schemas']['CoveredPeriod'], 'begins' | 'ends' | 'to'>;

/**
 * Chooses the restore point for a time on the timeline. For a time that cannot be restored, that is the last point before it.
 *
 * @param snapshots newest first
 * @param isForward chooses the next snapshot instead, so that the right arrow key leaves a snapshot
 */
export function choosePointAtTime(
  timeMs: number,
  periods: readonly Period[],
  snapshots: readonly { readonly id: string; readonly time: string }[],
  isForward = false,
): PointChoice {
  const endedPeriods = periods.filter(({ ends }) => Date.parse(ends) < timeMs);
  if (periods.some((period) => Date.parse(period.begins) <= timeMs && !endedPeriods.includes(period)))
    return { snapshot: 'latest', time: new Date(timeMs).toISOString() };
  const later = snapshots.findLast(({ time }) => Date.parse(time) > timeMs);
  if (later === undefined) return NEWEST_WRITE;
  const earlier = snapshots.find(({ time }) => Date.parse(time) <= timeMs);
  if (earlier === undefined || isForward) return { snapshot: later.id };
  return { snapshot: earlier.id, revision: endedPeriods.findLast(({ ends }) => ends > earlier.time)?.to };
}

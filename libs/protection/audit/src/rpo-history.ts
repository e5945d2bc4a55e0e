/*
 * Works out when a cluster met its RPO. The RPO was met while a known backup was young enough, and missed while no such
 * backup can have existed. As for the open problems, no backup is expected during a suspension, or for one RPO after it.
 * Everything else is unknown.
 */
import { parseIdTime, type SnapshotFact } from '@etcd-kloset/kloset';
import { type ClusterAudit } from './audit-schema.ts';
import { measureWithin, mergeWithin, type Period, splitIntoDays, toTimestamp } from './periods.ts';

interface RpoEvidence {
  /** Oldest first. */
  readonly snapshots: readonly SnapshotFact[];
  readonly rpoPeriods: readonly (Period & { readonly rpoMs: number })[];
  readonly suspensions: readonly Period[];
  /** The earliest time at which the store knew the cluster. */
  readonly knownSinceMs: number;
  /** No backup is expected after this time. It is Infinity for an active cluster. */
  readonly retiredAtMs: number;
}

/**
 * Returns the part of a period in which the cluster existed. A new cluster has one RPO for its first backup, so its
 * time begins with that backup unless it came later.
 */
export function findCountedPeriod(
  { snapshots, rpoPeriods, knownSinceMs }: RpoEvidence,
  period: Period,
): Period {
  const parent = snapshots[0]?.parent;
  // Lost evidence must not pass for a time before the cluster existed.
  if (knownSinceMs === Infinity || (parent !== undefined && +parseIdTime(parent) < knownSinceMs))
    return period;
  const firstBackupMs = Date.parse(snapshots.find(({ countsTowardsRpo }) => countsTowardsRpo)?.time ?? '');
  const isOnTime = firstBackupMs - knownSinceMs <= (rpoPeriods[0]?.rpoMs ?? 0);
  const start = Math.max(period.start, isOnTime ? firstBackupMs : knownSinceMs);
  return { start: Math.min(start, period.end), end: period.end };
}

/** @param period see {@link findCountedPeriod} */
export function assessRpo(
  evidence: RpoEvidence,
  period: Period,
): Pick<ClusterAudit, 'rpo' | 'longestGap' | 'days'> {
  const { snapshots, knownSinceMs, retiredAtMs } = evidence;
  const endAtRetirement = <P extends Period>(each: P): P => ({
    ...each,
    end: Math.min(each.end, retiredAtMs),
  });
  const rpoPeriods = evidence.rpoPeriods.map(endAtRetirement);
  const backupTimes = snapshots.flatMap(({ time, countsTowardsRpo }) =>
    countsTowardsRpo ? Date.parse(time) : [],
  );
  const unrecorded = listUnrecordedPeriods(evidence);
  const extendByRpo = (periods: readonly Period[]): Period[] =>
    rpoPeriods.flatMap((rpoPeriod) =>
      mergeWithin(
        periods.map(({ start, end }) => ({ start, end: end + rpoPeriod.rpoMs })),
        rpoPeriod,
      ),
    );
  const met = extendByRpo(backupTimes.map((time) => ({ start: time, end: time })));
  const suspensions = evidence.suspensions.map(endAtRetirement);
  const metOrResuming = [...met, ...extendByRpo(suspensions.map(({ end }) => ({ start: end, end })))];
  const notMissed = [...metOrResuming, ...extendByRpo(unrecorded)];
  const measure = (bounds: Period) => {
    const metMs = measureWithin(met, bounds);
    const missedMs = measureWithin(rpoPeriods, bounds) - measureWithin(notMissed, bounds);
    const suspendedMs = measureWithin([...suspensions, ...metOrResuming], bounds) - metMs;
    const unknownMs = bounds.end - bounds.start - metMs - missedMs - suspendedMs;
    return {
      metSeconds: metMs / 1000,
      missedSeconds: missedMs / 1000,
      suspendedSeconds: suspendedMs / 1000,
      unknownSeconds: unknownMs / 1000,
    };
  };
  const applied = rpoPeriods.filter((rpoPeriod) => measureWithin([rpoPeriod], period) > 0);
  const total = measure(period);
  const assessedMs = Math.round(1000 * (total.metSeconds + total.missedSeconds));
  const metPercent =
    assessedMs === 0 ? null : Math.floor((10_000 * measureWithin(met, period)) / assessedMs) / 100;
  return {
    rpo: { ...total, metPercent, objectivesSeconds: [...new Set(applied.map(({ rpoMs }) => rpoMs / 1000))] },
    longestGap: findLongestGap([knownSinceMs, ...backupTimes], unrecorded, endAtRetirement(period)),
    days: splitIntoDays(period).map((day) => {
      const times = measure(day);
      return {
        day: toTimestamp(day.start).slice(0, 10),
        rpo:
          (['missed', 'unknown', 'suspended'] as const).find((each) => times[`${each}Seconds`] > 0) ?? 'met',
        ...times,
        backups: backupTimes.filter((time) => time >= day.start && time < day.end).length,
      };
    }),
  };
}

/** Each snapshot names the one before it. Where that chain is broken, there may have been backups of which nothing is known. */
function listUnrecordedPeriods({ snapshots, knownSinceMs }: RpoEvidence): Period[] {
  const knownIds = new Set(snapshots.map(({ id }) => id));
  const brokenLinks = snapshots.flatMap(({ time, parent }, index) => {
    if (parent === undefined ? index === 0 : knownIds.has(parent)) return [];
    const start = index === 0 ? 0 : Date.parse(snapshots[index - 1]!.time);
    const parentTime = parent === undefined ? undefined : +parseIdTime(parent);
    const isParentBetween = parentTime !== undefined && parentTime > start && parentTime < Date.parse(time);
    return { start, end: isParentBetween ? parentTime : Date.parse(time) };
  });
  return [{ start: 0, end: knownSinceMs }, ...brokenLinks];
}

function findLongestGap(
  times: readonly number[],
  unrecorded: readonly Period[],
  period: Period,
): ClusterAudit['longestGap'] {
  const [gap] = times
    .map((start, index) => ({ start, end: Math.min(period.end, times[index + 1] ?? Infinity) }))
    .filter(({ start, end }) => start < end && end > period.start)
    .sort((a, b) => b.end - b.start - (a.end - a.start));
  if (gap === undefined) return null;
  return {
    from: toTimestamp(gap.start),
    to: toTimestamp(gap.end),
    seconds: (gap.end - gap.start) / 1000,
    isExact: measureWithin(unrecorded, gap) === 0,
  };
}

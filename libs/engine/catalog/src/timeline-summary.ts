import {
  collectActivityCounts,
  findMassDeletions,
  isRoutinelyDeletedKind,
  type MassDeletion,
  type MassDeletionPolicy,
} from '@etcd-kloset/kloset';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { isImportedFileTimeline } from './current-timeline.ts';
import { type RestorePointCatalog, type RestorePoints } from './restore-point-catalog.ts';
import { listCoveredPeriods } from './covered-periods.ts';
import { getRangeEndTime } from './restore-ranges.ts';
import { createWriteTimeLookup } from './write-time.ts';

/** All times are RFC 3339. */
interface Period {
  readonly begins: string;
  readonly ends: string;
}

export interface TimelineSummary {
  readonly bucketSeconds: number;
  /** Only the buckets that have activity, oldest first. */
  readonly activity: { time: string; writes: number; deletions: number; routineDeletions: number }[];
  /** The periods in which every time can be restored. Without a change log, that is only the time of each snapshot. */
  readonly ranges: (Period & {
    timeline: number;
    from: number;
    to: number;
    verifiedUntil: string | undefined;
  })[];
  /** The periods in which a change log was interrupted. */
  readonly gaps: Period[];
  /** When each later timeline got its first snapshot. */
  readonly rollbacks: { time: string; timeline: number }[];
  readonly massDeletions: MassDeletion[];
}

const BUCKET_MINUTES = [1, 2, 5, 10, 30, 60, 180, 360, 1440];
const MAX_BUCKETS = 400;

/** Summarises a cluster's restore points and write activity since a time, for a chart. It reads no rows. */
export function summarizeTimeline(
  { ranges, intactSnapshots }: RestorePointCatalog,
  since: Date,
  now: Date,
  policy: MassDeletionPolicy,
): TimelineSummary {
  const timelines = [...new Set(ranges.map(({ timeline }) => timeline))];
  const segments = timelines.flatMap((timeline) => timeline.segments);
  const bucketMinutes =
    BUCKET_MINUTES.find((minutes) => minutes * 60_000 * MAX_BUCKETS >= +now - +since) ?? 10_080;
  const recentActivity = collectActivityCounts(segments).filter(
    ({ minute }) => (minute + 1) * 60_000 > +since,
  );
  const activityByTimeBucket = [
    ...Map.groupBy(recentActivity, ({ minute }) => minute - (minute % bucketMinutes)),
  ].sort(([a], [b]) => a - b);
  const endsInChartedPeriod = ({ ends }: Pick<Period, 'ends'>): boolean => Date.parse(ends) >= +since;
  return {
    bucketSeconds: bucketMinutes * 60,
    activity: activityByTimeBucket.map(([minute, activityCounts]) => ({
      time: new Date(minute * 60_000).toISOString(),
      writes: activityCounts.reduce((sum, { written }) => sum + written, 0),
      deletions: activityCounts.reduce((sum, { deleted }) => sum + deleted, 0),
      routineDeletions: activityCounts.reduce(
        (sum, { kind, deleted }) => sum + (isRoutinelyDeletedKind(kind) ? deleted : 0),
        0,
      ),
    })),
    ranges: ranges.flatMap(toRangeSummaries).filter(endsInChartedPeriod),
    gaps: ranges
      .flatMap((range, index) => findGapBefore(range, ranges[index - 1]))
      .filter(endsInChartedPeriod),
    rollbacks: timelines
      .filter((timeline) => !isImportedFileTimeline(timeline))
      .slice(1)
      .map(({ number: timelineNumber, snapshots }) => ({
        time: snapshots[0]!.time,
        timeline: timelineNumber,
      }))
      .filter(({ time }) => endsInChartedPeriod({ ends: time })),
    massDeletions: findMassDeletions(segments, intactSnapshots, policy).filter(({ until }) => until > since),
  };
}

function toRangeSummaries(range: RestorePoints): TimelineSummary['ranges'] {
  const { timeline, verifiedUpTo, snapshots } = range;
  const verifiedSnapshot = snapshots.findLast(({ revision }) => Math.max(1, revision) === verifiedUpTo);
  const verifiedRevisionWriteTime =
    verifiedUpTo === undefined ? undefined : createWriteTimeLookup(timeline)(verifiedUpTo);
  const verifiedUntil = verifiedSnapshot?.time ?? verifiedRevisionWriteTime?.time.toISOString();
  return listCoveredPeriods(range).map(({ from, to, beginsMs, endsMs }) => ({
    timeline: timeline.number,
    from,
    to,
    begins: new Date(beginsMs).toISOString(),
    ends: new Date(endsMs).toISOString(),
    verifiedUntil:
      verifiedUntil !== undefined && Date.parse(verifiedUntil) >= beginsMs
        ? new Date(Math.min(endsMs, Date.parse(verifiedUntil))).toISOString()
        : undefined,
  }));
}

/** Without continuous backup, the time between two snapshots is not a gap: nothing was expected to cover it. */
function findGapBefore(range: RestorePoints, previous: RestorePoints | undefined): Period[] {
  if (previous?.timeline !== range.timeline) return [];
  const hadChangeLog = range.timeline.segments.some(({ after }) => after < previous.to);
  return hadChangeLog ? [{ begins: getRangeEndTime(previous), ends: range.snapshots[0]!.time }] : [];
}

/** A mass deletion as events and the API report it. */
export function toMassDeletionReport(
  cluster: string,
  { since, until, ...deletion }: MassDeletion,
  { hold: retentionHoldMs }: MassDeletionPolicy,
) {
  const revision = String(deletion.revisionBefore);
  return {
    ...deletion,
    since: since.toISOString(),
    until: until.toISOString(),
    heldUntil: new Date(+since + retentionHoldMs).toISOString(),
    command: formatShellCommand([
      'etcd-kloset',
      'recover',
      'latest',
      '--store',
      'STORE',
      '--cluster',
      cluster,
      '--revision',
      revision,
    ]),
  };
}

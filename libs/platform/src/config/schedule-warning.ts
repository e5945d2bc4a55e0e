import { formatDuration } from '@etcd-kloset/timing';
import { CronExpressionParser } from 'cron-parser';
import { type ClusterDefinition } from './cluster-definition.ts';

/**
 * The number of upcoming runs that are examined. It is enough to include the weekend gap of a schedule that runs hourly
 * on workdays.
 */
const RUNS_CHECKED = 130;

/**
 * A warning if the schedule alone cannot meet the cluster's RPO. It is no error, because other programs may back the cluster
 * up too.
 */
export function findScheduleMissesRpoWarning(
  { schedule, objectiveSeconds }: Pick<ClusterDefinition, 'schedule' | 'objectiveSeconds'>,
  now = new Date(),
): string | undefined {
  if (schedule === undefined || objectiveSeconds === undefined) return undefined;
  const gapSeconds = computeLongestIntervalSeconds(schedule, now);
  if (gapSeconds <= objectiveSeconds) return undefined;
  return `The schedule leaves up to ${formatDuration(gapSeconds * 1000)} between backups, so it will miss the RPO of ${formatDuration(objectiveSeconds * 1000)}.`;
}

/** A backup needs time, so a very frequent schedule does not imply an RPO of only two intervals. */
const MIN_IMPLIED_RPO_SECONDS = 300;
const MAX_CACHED = 10_000;
const intervals = new Map<string, number>();

/**
 * The RPO that applies to a cluster. If none is set, an active schedule implies one: two of its longest intervals plus its jitter.
 * One failed backup is then tolerated, and backups cannot stop without an alert.
 */
export function getEffectiveRpoSeconds({
  schedule,
  objectiveSeconds,
}: Pick<ClusterDefinition, 'schedule' | 'objectiveSeconds'>): number | undefined {
  if (objectiveSeconds !== undefined || schedule === undefined || schedule.paused) return objectiveSeconds;
  const key = `${schedule.timeZone} ${schedule.cron}`;
  if (intervals.size >= MAX_CACHED) intervals.clear();
  if (!intervals.has(key)) intervals.set(key, computeLongestIntervalSeconds(schedule, new Date()));
  return Math.max(MIN_IMPLIED_RPO_SECONDS, 2 * intervals.get(key)! + schedule.jitterSeconds);
}

function computeLongestIntervalSeconds(
  { cron, timeZone }: NonNullable<ClusterDefinition['schedule']>,
  now: Date,
): number {
  const runs = CronExpressionParser.parse(cron, { tz: timeZone, currentDate: now }).take(RUNS_CHECKED);
  return Math.max(...runs.slice(1).map((run, at) => run.getTime() - runs[at]!.getTime())) / 1000;
}

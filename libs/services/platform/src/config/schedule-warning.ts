import { formatDuration, HOUR_MS } from '@etcd-kloset/timing';
import { CronExpressionParser } from 'cron-parser';
import { type ClusterDefinition } from './cluster-definition.ts';

/**
 * The number of upcoming runs that are examined. It is enough to include the weekend gap of a schedule that runs hourly
 * on workdays.
 */
const RUNS_CHECKED = 130;
const MIN_PERIOD_CHECKED_MS = 8 * 24 * HOUR_MS;

/** The likely mistakes in a cluster's schedule. */
export function listScheduleWarnings(
  cluster: Pick<ClusterDefinition, 'schedule' | 'objectiveSeconds'>,
): string[] {
  return [findEveryMinuteWarning(cluster), findScheduleMissesRpoWarning(cluster)].filter(
    (warning) => warning !== undefined,
  );
}

function findEveryMinuteWarning({ schedule }: Pick<ClusterDefinition, 'schedule'>): string | undefined {
  const [minute, ...otherFields] = schedule?.cron.trim().split(/\s+/) ?? [];
  if (minute !== '*' || otherFields.every((field) => field === '*')) return undefined;
  return `The schedule takes 60 backups in each hour that it selects. For one backup, give a minute: "0 ${otherFields.join(' ')}".`;
}

/**
 * A warning if the schedule alone cannot meet the cluster's RPO. It is no error, because other programs may back the cluster
 * up too.
 */
export function findScheduleMissesRpoWarning(
  { schedule, objectiveSeconds }: Pick<ClusterDefinition, 'schedule' | 'objectiveSeconds'>,
  now = new Date(),
): string | undefined {
  if (schedule === undefined || objectiveSeconds === undefined) return undefined;
  const longestIntervalSeconds = computeLongestIntervalSeconds(schedule, now);
  if (longestIntervalSeconds <= objectiveSeconds) return undefined;
  return `The schedule leaves up to ${formatDuration(longestIntervalSeconds * 1000)} between backups, so it will miss the RPO of ${formatDuration(objectiveSeconds * 1000)}.`;
}

/**
 * The lower limit for the RPO that a schedule implies. A backup takes time, so two intervals of a very frequent
 * schedule would be too short.
 */
const MIN_IMPLIED_RPO_SECONDS = 300;
const MAX_CACHED = 10_000;
const intervals = new Map<string, number>();

/**
 * The RPO that applies to a cluster. If none is set, an active schedule implies one: two of its longest intervals plus its jitter.
 * One failed backup is then tolerated, and backups cannot stop without an alert. A suspended cluster has no RPO.
 */
export function getEffectiveRpoSeconds({
  schedule,
  objectiveSeconds,
  suspended,
}: Pick<ClusterDefinition, 'schedule' | 'objectiveSeconds' | 'suspended'>): number | undefined {
  if (suspended === true) return undefined;
  if (objectiveSeconds !== undefined || schedule === undefined || schedule.paused) return objectiveSeconds;
  const intervalCacheKey = `${schedule.timeZone} ${schedule.cron}`;
  if (intervals.size >= MAX_CACHED) intervals.clear();
  if (!intervals.has(intervalCacheKey))
    intervals.set(intervalCacheKey, computeLongestIntervalSeconds(schedule, new Date()));
  return Math.max(MIN_IMPLIED_RPO_SECONDS, 2 * intervals.get(intervalCacheKey)! + schedule.jitterSeconds);
}

function computeLongestIntervalSeconds(
  { cron, timeZone }: NonNullable<ClusterDefinition['schedule']>,
  now: Date,
): number {
  const cronIterator = CronExpressionParser.parse(cron, { tz: timeZone, currentDate: now });
  const runTimes = cronIterator.take(RUNS_CHECKED).map((run) => run.getTime());
  const intervalsMs = runTimes.slice(1).map((time, index) => time - runTimes[index]!);
  const runsEveryHour = /(\s+\*){4}$/.test(cron);
  // The runs of a frequent schedule do not reach its next night or weekend, so the rest of a week is sampled hourly.
  for (
    let sampledRunTimeMs = runTimes.at(-1)!;
    !runsEveryHour && sampledRunTimeMs < +now + MIN_PERIOD_CHECKED_MS;
  ) {
    cronIterator.reset(new Date(sampledRunTimeMs + HOUR_MS));
    sampledRunTimeMs = cronIterator.next().getTime();
    intervalsMs.push(sampledRunTimeMs - cronIterator.prev().getTime());
  }
  return Math.max(...intervalsMs) / 1000;
}

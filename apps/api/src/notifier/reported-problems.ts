/* Problems that the API cannot observe itself: those that the controller reports, and failures that only an event shows. */
import { type Problem, type ReportedProblem } from '@etcd-kloset/health';
import { type CloudEvent, keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { receivesCloudEvents } from '@etcd-kloset/notify';
import { type WebhookConfig } from '@etcd-kloset/platform';
import { HOUR_MS } from '@etcd-kloset/timing';
import { ApiError } from '../api-error.ts';

interface Report {
  readonly expiresAt: number;
  readonly items: readonly ReportedProblem[];
}

/**
 * How long a component's last report is kept. The period is long, because a component that stops reporting may have
 * died in the middle of its work.
 */
const REPORT_MS = 7 * 24 * HOUR_MS;
/**
 * Limits the stored reports, because any client of the request queue can create one by requesting a backup of a
 * nonexistent cluster.
 */
const MAX_REPORTS = 1000;
/** Every round of monitoring reads all reports. A controller needs one source. */
const MAX_SOURCES_PER_CALLER = 10;
const EVENT_SOURCE_PREFIX = 'event ';

/** Replaces the problems that a component has reported. */
async function saveReport(
  { client, prefix }: RedisHandle,
  source: string,
  items: readonly ReportedProblem[],
  expiresAt = Date.now() + REPORT_MS,
): Promise<void> {
  const report: Report = { expiresAt, items };
  await orRedisError(client.hset(keys.problemReports(prefix), source, JSON.stringify(report)));
}

/** Replaces the report of one of a caller's sources. @throws ApiError `auth.over-quota` */
export async function saveCallerReport(
  redis: RedisHandle,
  caller: string,
  source: string,
  items: readonly ReportedProblem[],
): Promise<void> {
  const fieldPrefix = `key ${caller}/`;
  const otherSources = (await orRedisError(redis.client.hkeys(keys.problemReports(redis.prefix)))).filter(
    (field) => field.startsWith(fieldPrefix) && field !== fieldPrefix + source,
  );
  if (otherSources.length >= MAX_SOURCES_PER_CALLER)
    throw new ApiError(
      'auth.over-quota',
      `Your key already has its quota of ${MAX_SOURCES_PER_CALLER} report sources.`,
      {
        advice:
          'Use the name of an existing source, or another key. A source expires a week after its last report.',
      },
    );
  await saveReport(redis, fieldPrefix + source, items);
}

/** @returns the problems, and whether any component has reported to this Redis */
export async function readReportsAndDropExpired(
  { client, prefix }: RedisHandle,
  now: Date,
): Promise<{ readonly items: ReportedProblem[]; readonly hasReporter: boolean }> {
  const reportsRedisKey = keys.problemReports(prefix);
  const reports = Object.entries(await orRedisError(client.hgetall(reportsRedisKey))).map(
    ([source, reportJson]) => [source, JSON.parse(reportJson) as Report] as const,
  );
  const expiredReports = reports.filter(([, { expiresAt }]) => expiresAt < +now);
  if (expiredReports.length > 0)
    await orRedisError(client.hdel(reportsRedisKey, ...expiredReports.map(([source]) => source)));
  return {
    items: reports.flatMap(([, { expiresAt, items }]) => (expiresAt < +now ? [] : items)),
    hasReporter: reports.some(([source]) => !source.startsWith(EVENT_SOURCE_PREFIX)),
  };
}

/** If the event reports a failure that leaves no trace in the state, lists it as a problem for an hour. */
export async function saveFailureEventAsProblem(redis: RedisHandle, event: CloudEvent): Promise<void> {
  if (event.type === 'webhook.dead') {
    const { webhook, event: eventId, error } = (event as CloudEvent<'webhook.dead'>).data;
    const remedy = `${error.advice ?? 'Check the receiver.'} GET /v1/webhooks/dead-letters lists all such events, and each can be sent again.`;
    const cause = `The event ${eventId} has become a dead letter: ${error.message}`;
    return reportLostEvents(redis, webhook, cause, { remedy, since: event.time });
  }
  const problem = failureEventToProblem(event);
  if (problem === undefined) return;
  if ((await orRedisError(redis.client.hlen(keys.problemReports(redis.prefix)))) >= MAX_REPORTS) return;
  const reportedProblem = { ...problem, subject: problem.cluster, since: event.time };
  await saveReport(
    redis,
    `${EVENT_SOURCE_PREFIX}${reportedProblem.code} ${reportedProblem.cluster}`,
    [reportedProblem],
    Date.parse(event.time) + HOUR_MS,
  );
}

const LOST_EVENTS_REMEDY =
  'Tell the owner of the channel. GET /v1/snapshots lists the backups of that time, and GET /v1/jobs the failed ones.';

/** Keeps the problem of a webhook open for an hour after it has missed an event, even if later deliveries succeed. */
export async function reportLostEvents(
  redis: RedisHandle,
  webhook: string,
  cause: string,
  { remedy = LOST_EVENTS_REMEDY, since = new Date().toISOString(), isCertain = true } = {},
): Promise<void> {
  const code = 'channel.failing';
  const summary = `The channel ${webhook} ${isCertain ? 'has' : 'may have'} missed events.`;
  await saveReport(
    redis,
    `${EVENT_SOURCE_PREFIX}${code} ${webhook}`,
    [{ code, subject: webhook, since, cause: `${summary} ${cause}`, remedy }],
    Date.parse(since) + HOUR_MS,
  );
}

/**
 * Reports the webhooks whose events may have waited in a Redis that has lost its data: those whose deliveries were failing,
 * and all teams' queues, because the services also hold the events of a paused queue in another Redis.
 */
export async function reportEventsLostWithRedis(
  redis: RedisHandle,
  webhooks: readonly WebhookConfig[],
  previousProblems: readonly Problem[],
): Promise<void> {
  for (const { name, format } of webhooks.filter((each) => receivesCloudEvents(each.format))) {
    const wasFailing = previousProblems.some(
      ({ code, id }) => code === 'channel.failing' && id.endsWith(`/${name}`),
    );
    if (wasFailing || format === 'bullmq')
      await reportLostEvents(redis, name, 'Redis lost its data, including any events that were waiting.', {
        isCertain: false,
      });
  }
}

function failureEventToProblem(event: CloudEvent) {
  if (event.type === 'cluster.gap') {
    const { cluster, after: revisionBeforeGap, reason } = (event as CloudEvent<'cluster.gap'>).data;
    const cause = `Some points in time after revision ${revisionBeforeGap} cannot be restored: ${reason}`;
    const remedy =
      'Point-in-time recovery resumes with the next snapshot. If gaps recur, check the follower.';
    return { code: 'change-log.gap', cluster, cause, remedy } as const;
  }
  if (event.type !== 'request.refused' && event.type !== 'thaw.failed') return undefined;
  const { cluster, error } = (event as CloudEvent<'request.refused' | 'thaw.failed'>).data;
  return { code: event.type, cluster, cause: error.message, remedy: error.advice ?? 'Repeat the request.' };
}

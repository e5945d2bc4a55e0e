/* Decides which incidents and resolutions must be sent to a channel. The functions have no side effects. */
import {
  type ClusterEvidence,
  type CommandAccess,
  formatAdvice,
  formatProblemTitle,
  type Incident,
  listIncidents,
  listTopFolders,
  type Problem,
  PROBLEM_KINDS,
  type ProblemList,
  filterProblemsByCluster,
  SEVERITIES,
  type Severity,
  toTeamProblems,
} from '@etcd-kloset/health';
import { type EventData, findCommonLabels } from '@etcd-kloset/jobs/webhooks';
import { type ChannelSettings, type Labels, receivesCloudEvents } from './channel-settings.ts';
import { buildDedupKey } from './payloads.ts';
import { type NotifiedIncident } from './state.ts';

type Subscription = Pick<ChannelSettings, 'name' | 'source' | 'format' | 'events' | 'selects'>;

/** The open problems, and what is needed to address them to channels. */
export interface Situation {
  readonly problemList: ProblemList;
  /** The labels of every known cluster, by its name. */
  readonly labels: ReadonlyMap<string, Labels>;
  /** The evidence behind the list, which shows the clusters that a shared cause can affect. */
  readonly clusters?: readonly ClusterEvidence[] | undefined;
  /** How the commands of a problem reach its backups. Default: through its store, whose name is its address. */
  readonly findAccess?: ((problem: Problem) => CommandAccess) | undefined;
  /**
   * Set if several notifiers report the same outages without sharing their state. All that give the same text open one
   * alert in PagerDuty.
   */
  readonly sharedOutageScope?: string | undefined;
}

/** An incident to open, to raise to a higher severity, or to resolve. */
export interface Change {
  readonly incident: NotifiedIncident;
  readonly isResolution: boolean;
}

/** The problems that concern a channel, each with only those of its clusters that the channel covers. */
export function selectChannelProblems(
  { problemList, labels: labelsByCluster }: Situation,
  { name, selects: coversCluster }: Subscription,
): readonly Problem[] {
  const problemsExceptOwnFailure = problemList.problems.filter(
    ({ id }) => id !== `channel.failing///${name}`,
  );
  if (coversCluster === undefined) return problemsExceptOwnFailure;
  return toTeamProblems(
    filterProblemsByCluster(
      { problems: problemsExceptOwnFailure },
      (cluster) => labelsByCluster.has(cluster) && coversCluster(labelsByCluster.get(cluster)!, cluster),
      true,
    ),
  );
}

export function adviseOn(problem: Problem, { findAccess }: Situation): ReturnType<typeof formatAdvice> {
  const deleted = problem.deleted && {
    ...problem.deleted,
    prefixes: listTopFolders(problem.deleted.prefixes),
  };
  return formatAdvice({ ...problem, deleted }, findAccess?.(problem) ?? { store: problem.store });
}

/** The incidents that should be open in a channel. */
export function listCurrentIncidents(situation: Situation, channel: Subscription): NotifiedIncident[] {
  return listIncidents({ problems: selectChannelProblems(situation, channel) })
    .filter((incident) => isSubscribed(channel, incident))
    .map((incident) => buildIncidentNotification(incident, situation, channel));
}

/** Lists the changes to send. Resolutions come first, so that the end of an old occurrence cannot close a new one. */
export function listIncidentChangesToSend(
  situation: Situation,
  channel: Subscription,
  notifiedIncidents: readonly NotifiedIncident[],
): Change[] {
  const currentIncidents = listCurrentIncidents(situation, channel);
  const channelOccurrenceKeys = new Set(currentIncidents.map(getOccurrenceKey));
  const allOpenOccurrenceKeys = new Set(
    situation.problemList.problems.map(({ id, since }) => `${id} ${since}`),
  );
  // While the labels of a cluster cannot be read, it may still belong to the channel.
  const mayStillBelongToChannel = (incident: NotifiedIncident): boolean =>
    channel.selects !== undefined &&
    allOpenOccurrenceKeys.has(getOccurrenceKey(incident)) &&
    incident.data.clusters.some((cluster) => !situation.labels.has(cluster));
  const resolvedIncidents = notifiedIncidents.filter(
    (each) => !channelOccurrenceKeys.has(getOccurrenceKey(each)) && !mayStillBelongToChannel(each),
  );
  const notifiedByOccurrence = new Map(
    notifiedIncidents.map((incident) => [getOccurrenceKey(incident), incident]),
  );
  // Another notifier may have resolved the shared alert, because its own outage is over.
  const repeatedIds = new Set(
    situation.problemList.problems.flatMap((problem) =>
      problem.endedAt === undefined && findSharedKey(problem, situation, channel) !== undefined
        ? problem.id
        : [],
    ),
  );
  const incidentsToOpenOrResend = currentIncidents.flatMap((incident) => {
    const notifiedIncident = notifiedByOccurrence.get(getOccurrenceKey(incident));
    if (notifiedIncident === undefined) return [incident];
    const needsResend =
      notifiedIncident.isUnconfirmed === true ||
      repeatedIds.has(incident.data.problem) ||
      rankSeverity(incident.data.severity) < rankSeverity(notifiedIncident.data.severity);
    return needsResend ? [{ ...incident, dedupKey: notifiedIncident.dedupKey }] : [];
  });
  return [
    ...resolvedIncidents.map((incident) => ({ incident, isResolution: true })),
    ...incidentsToOpenOrResend.map((incident) => ({ incident, isResolution: false })),
  ];
}

export function getOccurrenceKey({ data }: NotifiedIncident): string {
  return `${data.problem} ${data.since}`;
}

/** The key omits the start of the outage, because each notifier notices it at another time. */
function findSharedKey(
  { code }: Problem,
  { sharedOutageScope }: Situation,
  { format }: Subscription,
): string | undefined {
  return format === 'pagerduty' && sharedOutageScope !== undefined && PROBLEM_KINDS[code].isOutage
    ? `${code} ${sharedOutageScope}`
    : undefined;
}

function rankSeverity(severity: Severity): number {
  return SEVERITIES.indexOf(severity);
}

function isSubscribed(
  { format, events: subscribedEventTypes }: Subscription,
  { problem, consequences, severity }: Incident,
): boolean {
  if (severity === 'info') return false;
  if (subscribedEventTypes?.includes('problem.opened') === true) return true;
  // Without that subscription, a CloudEvents receiver gets incidents from the event stream. If it rejects the type, the
  // event then becomes a dead letter, and is not retried for ever.
  if (receivesCloudEvents(format)) return false;
  if (subscribedEventTypes === undefined) return format !== 'pagerduty' || severity !== 'warning';
  return [problem, ...consequences].some(({ code }) =>
    PROBLEM_KINDS[code].events.some((type) => subscribedEventTypes.includes(type)),
  );
}

function buildIncidentNotification(
  { problem, consequences, severity, clusters }: Incident,
  situation: Situation,
  channel: Subscription,
): NotifiedIncident {
  const { labels } = situation;
  const { id, code, store, since, cause } = problem;
  const data: EventData<'problem.opened'> = {
    problem: id,
    code,
    title: formatProblemTitle(problem),
    severity,
    store,
    clusters: [...clusters],
    clusterLabels: findCommonLabels(clusters, (cluster) => labels.get(cluster)),
    since,
    cause,
    consequences: [...new Set(consequences.map((each) => PROBLEM_KINDS[each.code].title))],
    incident: problem.incident,
    ...adviseOn(problem, situation),
  };
  return {
    data,
    sharedCause: problem.sharedCause,
    dedupKey: buildDedupKey(channel.source, findSharedKey(problem, situation, channel) ?? `${id} ${since}`),
  };
}

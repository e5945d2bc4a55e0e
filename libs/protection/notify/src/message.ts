import {
  formatRecoveryInstructions,
  formatTruncatedList,
  PROBLEM_CODES,
  PROBLEM_KINDS,
} from '@etcd-kloset/health';
import { formatTime, escapeForTerminal } from '@etcd-kloset/errors';
import { type CloudEvent, type EventData, summarizeEvent } from '@etcd-kloset/jobs/webhooks';

/** An incident or an event as people read it. All texts are plain text. */
export interface Message {
  /** Such as `[CRITICAL] Store full (store main, 12 clusters)`. */
  readonly title: string;
  readonly summary: string;
  /** The causes and the advice, one on each line. It is empty if the summary is sufficient. */
  readonly details: string;
  /** The page of the console, if `api.publicUrl` is set. */
  readonly link: string | undefined;
}

/** A text of this length fits into every format, even after escaping. */
const MAX_DETAILS = 2500;
/** The length limit for a cause, so that a long error message does not push the remedy out of the details. */
const MAX_CAUSE = 1000;

export function describeEvent(event: CloudEvent, publicUrl: string | undefined): Message {
  const { type, data } = event;
  const summary = summarizeEvent(type, data);
  const severityOrResolved =
    type === 'problem.resolved' ? 'resolved' : 'severity' in data ? data.severity : 'info';
  const detailLines =
    'problem' in data
      ? listIncidentDetails(data, type === 'problem.resolved')
      : 'error' in data
        ? [data.error.message, data.error.advice]
        : ['reason' in data ? data.reason : undefined];
  return {
    title: `[${severityOrResolved.toUpperCase()}] ${summary}`,
    summary,
    details: truncate(
      escapeForTerminal(detailLines.filter((line) => line !== undefined).join('\n')),
      MAX_DETAILS,
    ),
    link: publicUrl && `${publicUrl.replace(/\/$/, '')}/#${buildConsolePath(data)}`,
  };
}

function listIncidentDetails(
  {
    clusters,
    since,
    cause,
    consequences,
    remedy,
    instructions,
    command,
    commandNote,
  }: EventData<'problem.opened'>,
  isResolution: boolean,
): (string | undefined)[] {
  const clustersLine =
    clusters.length > 1 ? truncate(`Clusters: ${formatTruncatedList(clusters, 20)}.`, 600) : undefined;
  if (isResolution)
    return [
      `The problem began at ${formatTime(since)}, and is no longer open.`,
      `It was: ${truncate(cause, MAX_CAUSE)}`,
      clustersLine,
    ];
  return [
    truncate(cause, MAX_CAUSE),
    consequences.length === 0 ? undefined : `Consequences: ${consequences.join('; ')}.`,
    remedy,
    instructions,
    formatRecoveryInstructions({ command, commandNote }),
    clustersLine,
  ];
}

/** Combines several incidents of one kind into one message. Their causes can differ, so the message gives the first as an example. */
export function combineIncidents(
  incidents: readonly EventData<'problem.opened'>[],
): EventData<'problem.opened'> {
  const [firstIncident, ...otherIncidents] = incidents as [
    EventData<'problem.opened'>,
    ...EventData<'problem.opened'>[],
  ];
  const examplePrefix =
    firstIncident.clusters.length === 1 ? `For example, in ${firstIncident.clusters[0]!}` : 'For example';
  return {
    ...firstIncident,
    store: otherIncidents.every(({ store }) => store === firstIncident.store)
      ? firstIncident.store
      : undefined,
    clusters: [...new Set(incidents.flatMap(({ clusters }) => clusters))],
    cause: otherIncidents.every(({ cause }) => cause === firstIncident.cause)
      ? firstIncident.cause
      : `${examplePrefix}: ${firstIncident.cause}`,
  };
}

function buildConsolePath(data: CloudEvent['data']): string {
  const buildClusterPath = (name: string): string => `/clusters/${encodeURIComponent(name.toWellFormed())}`;
  if ('problem' in data) return data.clusters.length === 1 ? buildClusterPath(data.clusters[0]!) : '/';
  if ('cluster' in data) return buildClusterPath(data.cluster);
  return 'store' in data ? `/stores/${data.store}` : '/events';
}

const PROBLEM_EVENTS: ReadonlySet<string> = new Set([
  ...PROBLEM_CODES.flatMap((code) => PROBLEM_KINDS[code].events),
  'cluster.recovered',
  'cluster.caught-up',
  'store.reachable',
  'store.writable',
  'retention.resumed',
  'copy.recovered',
  'problem.opened',
  'problem.resolved',
]);

/** Whether an incident or its resolution already reports this event. Sending the event too would notify people twice. */
export function isReportedAsProblem({ type, data }: CloudEvent): boolean {
  if (type === 'snapshot.found') return 'endedKeys' in data;
  // A failed drill (test restore) of an older revision is not reported as a problem, because it says nothing about the
  // latest snapshot.
  if (type === 'drill.failed') return !('revision' in data);
  return PROBLEM_EVENTS.has(type);
}

/** At most `length` UTF-16 code units, without a split surrogate pair. */
export function truncate(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}

import { type CloudEvent, type EventData, type EventType } from '@etcd-kloset/jobs/internal';

/** The severities of PagerDuty's Events API. */
export type Severity = 'critical' | 'error' | 'warning' | 'info';

/** Something that needs attention until a later event resolves it. */
export interface Problem {
  /** The same for repeated events about one problem. */
  readonly key: string;
  readonly severity: Severity;
}

interface Rule<Data> {
  /** The severity, if the event reports a problem. */
  readonly raises?: Severity | ((data: Data) => Severity | undefined);
  /** The types of the problems that the event resolves. */
  readonly resolves?: readonly EventType[] | ((data: Data) => readonly EventType[]);
}

const RULES: { readonly [Type in EventType]?: Rule<EventData<Type>> } = {
  'backup.failed': { raises: ({ error }) => (error.code === 'backup.cancelled' ? undefined : 'error') },
  'backup.unproven': { raises: 'warning' },
  'backup.mismatch': { raises: 'critical' },
  'backup.committed': {
    resolves: ({ result }) => [
      ...(['backup.failed', 'schedule.missed'] as const),
      ...(result.proof === 'proven' ? (['backup.unproven', 'backup.mismatch'] as const) : []),
    ],
  },
  'request.refused': { raises: 'warning' },
  'schedule.missed': { raises: 'warning' },
  'cluster.due': { raises: 'warning' },
  'cluster.overdue': { raises: 'critical' },
  'cluster.recovered': { resolves: ['cluster.due', 'cluster.overdue'] },
  'cluster.gap': { raises: 'warning' },
  'cluster.mass-deletion': { raises: 'critical' },
  'cluster.behind': { raises: 'error' },
  'cluster.caught-up': { resolves: ['cluster.behind'] },
  'cluster.removed': {
    resolves: [
      ...(['backup.failed', 'backup.unproven', 'backup.mismatch', 'schedule.missed'] as const),
      ...(['cluster.due', 'cluster.overdue', 'cluster.behind'] as const),
    ],
  },
  'snapshot.found': { raises: ({ endedKeys }) => endedKeys && 'critical' },
  'retention.stopped': { raises: 'warning' },
  'retention.resumed': { resolves: ['retention.stopped'] },
  // A drill of an older revision says nothing about the latest snapshot.
  'drill.failed': { raises: ({ revision }) => (revision === undefined ? 'critical' : 'warning') },
  'drill.passed': { resolves: ['drill.failed'] },
  'copy.failed': { raises: 'warning' },
  'copy.completed': { resolves: ['copy.failed'] },
  'copy.lagging': { raises: 'error' },
  'copy.recovered': { resolves: ['copy.lagging'] },
  'thaw.failed': { raises: 'warning' },
  'store.unreachable': { raises: 'critical' },
  'store.reachable': { resolves: ['store.unreachable'] },
  'store.full': { raises: 'critical' },
  'store.writable': { resolves: ['store.full'] },
  'store.damaged': { raises: 'critical' },
  'store.checked': { resolves: ({ problems }) => (problems === 0 ? ['store.damaged'] : []) },
  'store.endangered': { raises: 'critical' },
  'webhook.dead': { raises: 'warning' },
  'webhook.test': { raises: 'info' },
};

/** The problem that an event reports, if any. */
export function findRaisedProblem(event: CloudEvent): Problem | undefined {
  const { raises } = ruleFor(event);
  const severity = typeof raises === 'function' ? raises(event.data) : raises;
  return severity && { key: problemKey(event.type, event), severity };
}

/** The keys of the problems that an event resolves if they are open. */
export function listResolvedProblems(event: CloudEvent): string[] {
  const { resolves = [] } = ruleFor(event);
  const types = typeof resolves === 'function' ? resolves(event.data) : resolves;
  return types.map((type) => problemKey(type, event));
}

function ruleFor({ type }: CloudEvent): Rule<CloudEvent['data']> {
  return (RULES[type] ?? {}) as Rule<CloudEvent['data']>;
}

function problemKey(type: EventType, { data }: CloudEvent): string {
  const { store, from, cluster, revision, webhook } = data as Partial<Record<string, string | number>>;
  // A check reports damage for each cluster, but a clean result for the whole store.
  const parts = [type, store, from, type === 'store.damaged' ? undefined : cluster, revision, webhook];
  return parts.filter((part) => part !== undefined).join('/');
}

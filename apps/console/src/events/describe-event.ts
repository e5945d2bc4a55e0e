import { type CloudEvent } from '@etcd-kloset/client';
import { formatDeletedKinds, buildMassDeletionPath } from '../deleted/mass-deletion.ts';
import { withoutApiAdvice } from '../ui/api-messages.ts';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import {
  formatBytes,
  formatCount,
  formatTruncatedNameList,
  formatCountWithNoun,
  formatDuration,
  asSentence,
} from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { describeProof } from '../ui/proof-status.tsx';
import { type Tone } from '../ui/status.tsx';

/** The filters of the Events page. The keys appear in URLs. */
export const KINDS = {
  wrong: 'Problems',
  backups: 'Backups',
  drills: 'Drills',
  copies: 'Replication',
  stores: 'Stores',
  people: 'Audit log',
} as const;
export type Kind = keyof typeof KINDS;

type EventData<Type extends CloudEvent['type']> = Extract<CloudEvent, { readonly type: Type }>['data'];

/** How the console displays one type of event. The Problems filter goes by the tone, not by the kind. */
type Display<Data> = readonly [
  kind: Exclude<Kind, 'wrong'> | undefined,
  tone: Tone | ((data: Data) => Tone),
  title: string,
  details?: (data: Data) => string | undefined,
];

const MAX_KEYS_SHOWN = 3;

const DISPLAYS: { readonly [Type in CloudEvent['type']]: Display<EventData<Type>> } = {
  'backup.requested': [
    'people',
    'none',
    'Backup requested',
    (data) => data.requestedBy && `by ${data.requestedBy}`,
  ],
  'backup.started': [undefined, 'busy', 'Backup started'],
  'backup.progress': [
    undefined,
    'busy',
    'Backup running',
    ({ progress }) => `${formatBytes(progress.streamBytes)} read`,
  ],
  'backup.committed': [
    'backups',
    ({ result }) => describeProof(result.proof, result.afterDataLoss).tone,
    'Backed up',
    ({ result }) =>
      `${describeProof(result.proof, result.afterDataLoss).title.toLowerCase()}, ${formatBytes(result.bytes.added)} added`,
  ],
  'backup.failed': ['backups', 'error', 'Backup failed', describeFailure],
  'backup.unproven': ['backups', 'warning', 'Backup unverified', ({ reason }) => reason],
  'backup.mismatch': ['backups', 'error', 'Hash mismatch', ({ reason }) => reason],
  'request.refused': [undefined, 'error', 'Backup request refused', describeFailure],
  'cluster.unreachable': [undefined, 'error', 'Cluster unreachable', describeFailure],
  'cluster.registered': ['people', 'none', 'Cluster added', describeRequester],
  'cluster.changed': ['people', 'none', 'Cluster settings changed', describeRequester],
  'cluster.removed': ['people', 'none', 'Cluster removed', describeRequester],
  'cluster.due': [undefined, 'warning', 'RPO at risk', describeBackupAge],
  'cluster.overdue': [undefined, 'error', 'RPO missed', describeBackupAge],
  'cluster.recovered': ['backups', 'good', 'RPO met again'],
  'cluster.gap': ['backups', 'warning', 'Gap in the change log', ({ reason }) => reason],
  'cluster.behind': [
    'backups',
    'warning',
    'Continuous backup is behind',
    ({ behindMs }) => `the last ${formatDuration(behindMs / 1000)} of writes are not stored`,
  ],
  'cluster.caught-up': ['backups', 'good', 'Continuous backup caught up'],
  'cluster.mass-deletion': [
    undefined,
    'error',
    'Mass deletion',
    ({ deleted: deletedKeyCount, kinds: deletedCountByKind, deletedNamespaces, prefixes = [] }) =>
      deletedNamespaces === undefined
        ? `${formatCountWithNoun(deletedKeyCount, 'key')} (${prefixes.join('') === '' || Object.keys(deletedCountByKind).length > 1 ? formatDeletedKinds(deletedCountByKind) : formatTruncatedNameList(prefixes)})`
        : `${formatCountWithNoun(deletedNamespaces.length, 'namespace')}: ${formatTruncatedNameList(deletedNamespaces)}`,
  ],
  'schedule.missed': ['backups', 'warning', 'Scheduled backup missed', ({ reason }) => reason],
  'snapshot.found': [
    'backups',
    ({ endedKeys, afterDataLoss }) => (endedKeys === true || afterDataLoss === true ? 'error' : 'none'),
    'External snapshot found',
    ({ endedKeys, proof, afterDataLoss }) =>
      endedKeys === true
        ? 'written with a retired key, which may be stolen'
        : `not created by the services, ${describeProof(proof, afterDataLoss).title.toLowerCase()}`,
  ],
  'snapshots.forgotten': [
    'stores',
    'none',
    'Retention',
    ({ count, store }) => `removed ${formatCountWithNoun(count, 'snapshot')} from ${store}`,
  ],
  'retention.stopped': ['stores', 'warning', 'Retention suspended', describeFailure],
  'retention.resumed': ['stores', 'good', 'Retention resumed'],
  'drill.passed': [
    'drills',
    'good',
    'Drill passed',
    ({ revision, recoveryMs, afterDataLoss }) =>
      `${revision === undefined ? '' : `revision ${revision} `}restored in ${formatDuration(recoveryMs / 1000)}${afterDataLoss ? ', but the snapshot lacks the earlier data' : ''}`,
  ],
  'drill.failed': ['drills', 'error', 'Drill failed', describeFailure],
  'copy.completed': [
    'copies',
    'good',
    'Snapshot copied',
    ({ from: sourceStore, store, bytes }) => `from ${sourceStore} to ${store}, ${formatBytes(bytes)}`,
  ],
  'copy.failed': ['copies', 'error', 'Replication failed', describeFailure],
  'copy.lagging': [
    'copies',
    'warning',
    'Replication lagging',
    ({ store, snapshots, from: sourceStore }) =>
      `${store} lacks ${formatCountWithNoun(snapshots, 'snapshot')} of ${sourceStore}`,
  ],
  'copy.recovered': [
    'copies',
    'good',
    'Replication caught up',
    ({ store, from: sourceStore }) => `from ${sourceStore} to ${store}`,
  ],
  'thaw.completed': ['stores', 'good', 'Retrieved from cold storage', ({ bytes }) => formatBytes(bytes)],
  'thaw.failed': ['stores', 'error', 'Retrieval from cold storage failed', describeFailure],
  'ticket.issued': [
    'people',
    'none',
    'Download ticket issued',
    ({ requestedBy, purpose, approvedBy }) =>
      `To ${requestedBy}${purpose === undefined ? '' : ` for ${purpose}`}${approvedBy === undefined ? '' : `, approved by ${approvedBy}`}`,
  ],
  'snapshot.downloaded': ['people', 'none', 'Snapshot downloaded', describeRequester],
  'incident.confirmed': [
    'people',
    'none',
    'Confirmed as intended',
    ({ title, requestedBy }) => `${title}, by ${requestedBy}`,
  ],
  'restore.started': ['people', 'none', 'Restore started', describeRequester],
  'values.read': [
    'people',
    'none',
    'Backup contents viewed',
    ({ keys, requestedBy, masked }) => {
      const moreSuffix =
        keys.length > MAX_KEYS_SHOWN ? ` and ${formatCount(keys.length - MAX_KEYS_SHOWN)} more` : '';
      return `by ${requestedBy}${masked ? '' : ', with Secrets revealed'}: ${keys.slice(0, MAX_KEYS_SHOWN).join(', ')}${moreSuffix}`;
    },
  ],
  'store.unreachable': ['stores', 'error', 'Store unavailable', describeFailure],
  'store.reachable': ['stores', 'good', 'Store available again'],
  'store.full': ['stores', 'error', 'Store full', describeFailure],
  'store.writable': ['stores', 'good', 'Store accepts writes again'],
  'store.pruned': ['stores', 'good', 'Store pruned', ({ bytes }) => `${formatBytes(bytes)} freed`],
  'store.checked': [
    'stores',
    ({ problems: problemCount }) => (problemCount === 0 ? 'good' : 'error'),
    'Store checked',
    ({ problems: problemCount, bytes }) =>
      problemCount === 0
        ? `${formatBytes(bytes)} read, all intact`
        : formatCountWithNoun(problemCount, 'problem'),
  ],
  'store.damaged': [
    'stores',
    'error',
    'Store damaged',
    ({ snapshots }) => `missing or corrupt data affects ${formatCountWithNoun(snapshots, 'snapshot')}`,
  ],
  'store.endangered': [
    'stores',
    'error',
    'Unsafe lifecycle rule',
    ({ rules: unsafeLifecycleRules }) => unsafeLifecycleRules.map(({ message }) => message).join(' '),
  ],
  'webhook.dead': [
    undefined,
    'warning',
    'Notification not delivered',
    (data) => `${data.webhook}: ${describeFailure(data)}`,
  ],
  'problem.opened': [
    undefined,
    ({ severity }) => (severity === 'warning' ? 'warning' : 'error'),
    'Problem opened',
    ({ title }) => title,
  ],
  'problem.resolved': ['backups', 'good', 'Problem resolved', ({ title }) => title],
  'webhook.test': [undefined, 'none', 'Test notification'],
};

const STATE_CHANGES = {
  suspended: 'Cluster suspended',
  resumed: 'Cluster resumed',
  'schedule-paused': 'Scheduled backups paused',
  'schedule-resumed': 'Scheduled backups resumed',
} as const;

function describeRequester({ requestedBy }: { readonly requestedBy?: string }): string {
  return requestedBy === undefined ? '' : `by ${requestedBy}`;
}

export function describeEvent({ type, data }: CloudEvent): {
  tone: Tone;
  title: string;
  details?: string | undefined;
} {
  if (type === 'backup.failed' && data.error.code === 'backup.cancelled')
    return { tone: 'none', title: 'Backup cancelled' };
  const [, tone, title, describeDetails] = DISPLAYS[type] as Display<typeof data>;
  const details = describeDetails?.(data);
  return {
    tone: typeof tone === 'string' ? tone : tone(data),
    title: type === 'cluster.changed' && data.change !== undefined ? STATE_CHANGES[data.change] : title,
    details: details && escapeInvisibleCharacters(details),
  };
}

/** Returns the route of the page that has the details of an event, if there is one. */
export function findEventLink({ type, data }: CloudEvent): string | undefined {
  if (type === 'cluster.mass-deletion') return buildMassDeletionPath(data.cluster, data);
  if (type === 'drill.passed' || type === 'drill.failed') return buildClusterPath(data.cluster, 'drills');
  return 'backup' in data ? `/jobs/${data.backup}` : undefined;
}

export function isErrorOrWarningTone(tone: Tone): boolean {
  return tone === 'error' || tone === 'warning';
}

/** Lists the event types to request for a filter. The progress events of backups are excluded from every filter. */
export function listEventTypes(kind: Kind | undefined): CloudEvent['type'][] {
  return (Object.keys(DISPLAYS) as CloudEvent['type'][]).filter((type) => {
    const [eventKind, tone] = DISPLAYS[type];
    // Committed backups are frequent, and an unverified one also emits its own event.
    const canBeProblem = typeof tone === 'string' ? isErrorOrWarningTone(tone) : type !== 'backup.committed';
    return kind === 'wrong'
      ? canBeProblem
      : kind === undefined
        ? canBeProblem || eventKind !== undefined
        : eventKind === kind;
  });
}

function describeFailure({
  error: { message, advice },
}: {
  readonly error: { readonly message: string; readonly advice?: string };
}): string {
  return advice === undefined ? message : `${asSentence(message)} ${withoutApiAdvice(advice)}`;
}

function describeBackupAge({
  ageMs,
  objectiveMs: rpoMs,
}: {
  readonly ageMs?: number;
  readonly objectiveMs: number;
}): string {
  const backupAgeText =
    ageMs === undefined
      ? 'no verified backup yet'
      : `last verified backup ${formatDuration(ageMs / 1000)} ago`;
  return `${backupAgeText} (RPO ${formatDuration(rpoMs / 1000)})`;
}

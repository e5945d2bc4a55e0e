/**
 * - `critical`: data is lost or unprotected now. The affected clusters are unhealthy.
 * - `error`: something has failed, but the clusters can still be restored within their RPO.
 * - `warning`: something will fail unless an operator acts.
 * - `info`: a fact that explains the state of a cluster. No channel is notified of it.
 */
export const SEVERITIES = ['critical', 'error', 'warning', 'info'] as const;
export type Severity = (typeof SEVERITIES)[number];

interface ProblemKind {
  readonly severity: Severity;
  readonly title: string;
  /** The event types that select this kind in the `events` of a notification channel. */
  readonly events: readonly string[];
  /** An outage stays open until its consequences are over. */
  readonly isOutage?: true;
  /** The kinds that are reported as consequences of this one, if they begin while it is open. */
  readonly explains?: readonly string[];
  /** Kinds with the same family are stages of one problem, and share its identity. */
  readonly family?: string;
  /** The problem opens only after it has lasted for the settling time, so that a restart is not reported. */
  readonly settles?: true;
}

const LATE_BACKUPS = ['backup.due', 'backup.too-old', 'backup.missing', 'backup.predates-cluster'];
const INTERRUPTED_CHANGE_LOG = ['change-log.lagging', 'change-log.gap', 'change-log.unusable'];
const DELAYED_WORK = [
  ...LATE_BACKUPS,
  ...INTERRUPTED_CHANGE_LOG,
  'backup.failed',
  'copy.lagging',
  'copy.failed',
  'drill.overdue',
  'maintenance.failed',
];
const STOPPED_SERVICES = [...DELAYED_WORK, 'worker.stopped', 'follower.stopped'];
/** The event of a cluster that cannot be restored within its RPO. */
const OVERDUE = ['cluster.overdue'];

function outage(title: string, events: readonly string[], explains = STOPPED_SERVICES): ProblemKind {
  return { severity: 'critical', title, events, explains, isOutage: true, settles: true };
}

function interruption(title: string): ProblemKind {
  return { severity: 'info', title, events: [], explains: STOPPED_SERVICES, isOutage: true };
}

function kind(
  severity: Severity,
  title: string,
  events: readonly string[],
  relations: Pick<ProblemKind, 'explains' | 'family' | 'settles'> = {},
): ProblemKind {
  return { severity, title, events, ...relations };
}

const RPO = { family: 'backup.rpo' };

/** Every kind of problem. A kind precedes those that it explains, and problems of one severity are listed in this order. */
export const PROBLEM_KINDS = {
  'redis.unavailable': outage('Redis is unavailable', OVERDUE),
  'redis.full': outage('Redis is full', OVERDUE),
  'store.unavailable': outage('Store unavailable', ['store.unreachable']),
  'store.full': outage('Store full', ['store.full']),
  'redis.emptied': interruption('Redis lost its data'),
  'api.interrupted': interruption('The API was not running'),
  'worker.stopped': outage('No worker is running', OVERDUE, DELAYED_WORK),
  'follower.stopped': outage('No follower is running', ['cluster.behind'], INTERRUPTED_CHANGE_LOG),
  'etcd.data-lost': kind('critical', 'etcd lost its data', [...OVERDUE, 'cluster.mass-deletion'], {
    explains: [...INTERRUPTED_CHANGE_LOG, 'retention.stopped'],
  }),
  'etcd.mass-deletion': kind('critical', 'Mass deletion', ['cluster.mass-deletion']),
  'name.ambiguous': kind('critical', 'Ambiguous cluster name', OVERDUE, {
    explains: ['change-log.gap', 'retention.stopped'],
  }),
  'backup.failed': kind('error', 'Backup failed', ['backup.failed'], {
    explains: [...LATE_BACKUPS, 'change-log.lagging'],
  }),
  'backup.missing': kind('critical', 'No verified backup', OVERDUE, RPO),
  'backup.predates-cluster': kind('critical', 'No backup of this cluster', OVERDUE, RPO),
  'backup.in-the-future': kind('critical', 'Backup dated in the future', OVERDUE),
  'backup.too-old': kind('critical', 'RPO missed', OVERDUE, RPO),
  'backup.due': kind('warning', 'Backup late', ['cluster.due'], RPO),
  'store.damaged': kind('critical', 'Damaged backups', ['store.damaged'], {
    explains: ['backup.incomplete', 'change-log.unusable', 'drill.failed', 'retention.stopped'],
  }),
  'backup.incomplete': kind('critical', 'Incomplete backup', ['store.damaged']),
  'backup.revoked-key': kind('critical', 'Revoked key in use', ['snapshot.found']),
  'etcd.corrupt': kind('critical', 'Corrupt etcd member', ['backup.mismatch'], {
    explains: ['etcd.alarm', 'change-log.mismatch'],
  }),
  'etcd.alarm': kind('critical', 'etcd alarm', ['backup.mismatch'], { explains: ['etcd.near-quota'] }),
  'change-log.unusable': kind('critical', 'Change log unusable', ['cluster.gap'], {
    explains: ['change-log.gap'],
  }),
  'change-log.mismatch': kind('critical', 'Change log differs from etcd', ['backup.mismatch'], {
    family: 'etcd.corrupt',
  }),
  'change-log.lagging': kind('critical', 'Continuous backup behind', ['cluster.behind'], {
    explains: ['change-log.gap'],
  }),
  'drill.failed': kind('critical', 'Drill failed', ['drill.failed']),
  'cluster.left-out': kind('critical', 'Cluster is not backed up', OVERDUE),
  'store.endangered': kind('critical', 'Harmful lifecycle rules', ['store.endangered']),
  'copy.lagging': kind('error', 'Replication behind', ['copy.lagging']),
  'restore.failed': kind('error', 'Restore failed', []),
  'restore.stuck': kind('error', 'Restore stuck', []),
  'restore.refused': kind('warning', 'Restore refused', []),
  'backup.unverified': kind('warning', 'Backup unverified', ['backup.unproven']),
  'etcd.near-quota': kind('warning', 'Database near its quota', []),
  'certificate.expiring': kind('warning', 'Client certificate expires', []),
  'lock.expiring': kind('warning', 'Object locks expire', ['store.endangered']),
  'host-files.missing': kind('warning', 'Host files are not backed up', []),
  'schedule.too-slow': kind('warning', 'Schedule cannot meet the RPO', ['cluster.due']),
  'retention.stopped': kind('warning', 'Retention stopped', ['retention.stopped']),
  'change-log.gap': kind('warning', 'Gap in the change log', ['cluster.gap'], { settles: true }),
  'drill.overdue': kind('warning', 'Drill overdue', ['drill.failed']),
  'copy.failed': kind('warning', 'Replication failed', ['copy.failed']),
  'maintenance.failed': kind('warning', 'Maintenance failed', []),
  'request.refused': kind('warning', 'Backup request refused', ['request.refused']),
  'thaw.failed': kind('warning', 'Retrieval from cold storage failed', ['thaw.failed']),
  'channel.failing': kind('warning', 'Notifications are not delivered', ['webhook.dead'], { settles: true }),
  'configuration.invalid': kind('warning', 'Invalid configuration', []),
  'schedule.paused': kind('info', 'Schedule paused', []),
} as const;

export type ProblemCode = keyof typeof PROBLEM_KINDS;
export const PROBLEM_CODES = Object.keys(PROBLEM_KINDS) as [ProblemCode, ...ProblemCode[]];

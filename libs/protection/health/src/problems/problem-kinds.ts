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
  /** Like an outage, the problem stays open until its consequences are over. But it concerns only one cluster. */
  readonly awaitsCatchUp?: true;
  /** The kinds that are reported as consequences of this one, if they begin while it is open. */
  readonly explains?: readonly string[];
  /** Kinds with the same family are stages of one problem, and share one problem id. */
  readonly family?: string;
  /** The problem opens only after it has lasted for the settling time, so that a restart is not reported. */
  readonly settles?: true;
}

const LATE_BACKUPS = ['backup.due', 'backup.too-old', 'backup.missing', 'backup.predates-cluster'];
const INTERRUPTED_CHANGE_LOG = ['change-log.lagging', 'change-log.gap', 'change-log.unusable'];
const MISSED_BACKUPS = [
  ...LATE_BACKUPS,
  'backup.failed',
  'backup.unverified',
  'change-log.lagging',
  'change-log.gap',
];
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

function defineOutage(title: string, events: readonly string[], explains = STOPPED_SERVICES): ProblemKind {
  return { severity: 'critical', title, events, explains, isOutage: true, settles: true };
}

function definePastOutage(title: string): ProblemKind {
  return { severity: 'info', title, events: [], explains: STOPPED_SERVICES, isOutage: true };
}

function defineProblemKind(
  severity: Severity,
  title: string,
  events: readonly string[],
  relations: Pick<ProblemKind, 'explains' | 'family' | 'settles' | 'awaitsCatchUp'> = {},
): ProblemKind {
  return { severity, title, events, ...relations };
}

const RPO = { family: 'backup.rpo' };

/**
 * Every kind of problem. A kind comes before the kinds that it can cause, and problems of one severity are listed in
 * this order.
 */
export const PROBLEM_KINDS = {
  'redis.unavailable': defineOutage('Redis is unavailable', OVERDUE),
  'redis.full': defineOutage('Redis is full', OVERDUE),
  'store.unavailable': defineOutage('Store unavailable', ['store.unreachable']),
  'store.full': defineOutage('Store full', ['store.full']),
  'redis.emptied': definePastOutage('Redis lost its data'),
  'api.interrupted': definePastOutage('The API was not running'),
  'worker.stopped': defineOutage('No worker is running', OVERDUE, DELAYED_WORK),
  'follower.stopped': defineOutage('No follower is running', ['cluster.behind'], INTERRUPTED_CHANGE_LOG),
  'store.tampered': defineProblemKind('critical', 'Backups tampered with', ['store.damaged', ...OVERDUE], {
    explains: [...DELAYED_WORK, 'store.damaged', 'backup.incomplete', 'lock.expiring', 'retention.stopped'],
  }),
  'policy.violated': defineProblemKind('critical', 'Policy violated', ['store.endangered', ...OVERDUE], {
    explains: ['retention.stopped', 'maintenance.failed'],
  }),
  'etcd.data-lost': defineProblemKind(
    'critical',
    'etcd lost its data',
    [...OVERDUE, 'cluster.mass-deletion'],
    {
      explains: [...INTERRUPTED_CHANGE_LOG, 'retention.stopped'],
    },
  ),
  'etcd.mass-deletion': defineProblemKind('critical', 'Mass deletion', ['cluster.mass-deletion'], {
    explains: ['retention.stopped'],
  }),
  'name.ambiguous': defineProblemKind('critical', 'Ambiguous cluster name', OVERDUE, {
    explains: ['change-log.gap', 'retention.stopped'],
  }),
  'cluster.left-out': defineProblemKind('critical', 'Cluster is not backed up as defined', OVERDUE, {
    explains: [...LATE_BACKUPS, 'change-log.lagging'],
  }),
  'join.outdated': defineProblemKind('warning', 'Cluster needs the new join manifest', ['backup.failed'], {
    explains: MISSED_BACKUPS,
    awaitsCatchUp: true,
  }),
  'etcd.unavailable': defineProblemKind('critical', 'etcd unavailable', ['backup.failed'], {
    explains: [...MISSED_BACKUPS, 'join.stopped'],
    awaitsCatchUp: true,
  }),
  'backup.blocked': defineProblemKind('critical', 'Next backup would fail', ['backup.failed'], {
    explains: MISSED_BACKUPS,
    awaitsCatchUp: true,
  }),
  'backup.failed': defineProblemKind('critical', 'Backup failed', ['backup.failed'], {
    explains: [...LATE_BACKUPS, 'change-log.lagging'],
  }),
  'backup.unverified': defineProblemKind('critical', 'Backup unverified', ['backup.unproven'], {
    explains: LATE_BACKUPS,
  }),
  'etcd.corrupt': defineProblemKind('critical', 'Corrupt etcd member', ['backup.mismatch'], {
    explains: [...LATE_BACKUPS, 'etcd.alarm', 'change-log.mismatch'],
  }),
  'store.damaged': defineProblemKind('critical', 'Damaged backups', ['store.damaged'], {
    explains: [
      'backup.missing',
      'backup.incomplete',
      'change-log.unusable',
      'drill.failed',
      'retention.stopped',
    ],
  }),
  'backup.missing': defineProblemKind('critical', 'No verified backup', OVERDUE, RPO),
  'backup.predates-cluster': defineProblemKind('critical', 'No backup of this cluster', OVERDUE, RPO),
  'backup.in-the-future': defineProblemKind('critical', 'Backup dated in the future', OVERDUE),
  'backup.too-old': defineProblemKind('critical', 'RPO missed', OVERDUE, RPO),
  'backup.due': defineProblemKind('warning', 'Backup late', ['cluster.due'], RPO),
  'backup.incomplete': defineProblemKind('critical', 'Incomplete backup', ['store.damaged']),
  'backup.revoked-key': defineProblemKind('critical', 'Revoked key in use', ['snapshot.found']),
  'etcd.alarm': defineProblemKind('critical', 'etcd alarm', ['backup.mismatch'], {
    explains: ['etcd.near-quota'],
  }),
  'change-log.unusable': defineProblemKind('critical', 'Change log unusable', ['cluster.gap'], {
    explains: ['change-log.gap'],
  }),
  'change-log.mismatch': defineProblemKind('critical', 'Change log differs from etcd', ['backup.mismatch'], {
    family: 'etcd.corrupt',
  }),
  'change-log.lagging': defineProblemKind('critical', 'Continuous backup behind', ['cluster.behind'], {
    explains: ['change-log.gap'],
  }),
  'drill.failed': defineProblemKind('critical', 'Drill failed', ['drill.failed']),
  'store.endangered': defineProblemKind('critical', 'Harmful lifecycle rules', ['store.endangered']),
  'etcd.v2-keys': defineProblemKind('critical', 'Keys of the v2 API are not backed up', []),
  'encryption-key.missing': defineProblemKind('critical', 'Encryption key is not backed up', []),
  'copy.lagging': defineProblemKind('error', 'Replication behind', ['copy.lagging']),
  'restore.failed': defineProblemKind('error', 'Restore failed', []),
  'restore.stuck': defineProblemKind('error', 'Restore stuck', []),
  'restore.refused': defineProblemKind('warning', 'Restore refused', []),
  'etcd.member-down': defineProblemKind('warning', 'etcd member down', ['backup.failed'], {
    family: 'backup.blocked',
  }),
  'host.not-installed': defineProblemKind('warning', 'Host has no installation', []),
  'host.departed': defineProblemKind('warning', 'Host has left the cluster', []),
  'etcd.near-quota': defineProblemKind('warning', 'Database near its quota', []),
  'certificate.expiring': defineProblemKind('warning', 'Client certificate expires', []),
  'lock.expiring': defineProblemKind('warning', 'Object locks expire', ['store.endangered']),
  'key.expiring': defineProblemKind('warning', 'Old key still in use', ['store.endangered']),
  'host-files.missing': defineProblemKind('warning', 'Host files are not backed up', []),
  'join.stopped': defineProblemKind('warning', 'Join job does not report', []),
  'schedule.too-slow': defineProblemKind('warning', 'Schedule cannot meet the RPO', ['cluster.due']),
  'retention.stopped': defineProblemKind('warning', 'Incident holds restore points', ['retention.stopped']),
  'change-log.gap': defineProblemKind('warning', 'Gap in the change log', ['cluster.gap'], { settles: true }),
  'drill.overdue': defineProblemKind('warning', 'Drill overdue', ['drill.failed']),
  'copy.failed': defineProblemKind('warning', 'Replication failed', ['copy.failed']),
  'maintenance.failed': defineProblemKind('warning', 'Maintenance failed', []),
  'request.refused': defineProblemKind('warning', 'Backup request refused', ['request.refused']),
  'thaw.failed': defineProblemKind('warning', 'Retrieval from cold storage failed', ['thaw.failed']),
  'channel.failing': defineProblemKind('warning', 'Notifications are not delivered', ['webhook.dead'], {
    settles: true,
  }),
  'configuration.invalid': defineProblemKind('warning', 'Invalid configuration', []),
  'retention.held': defineProblemKind('info', 'Restore points are held', []),
  'schedule.paused': defineProblemKind('info', 'Schedule paused', []),
} as const;

export type ProblemCode = keyof typeof PROBLEM_KINDS;
export const PROBLEM_CODES = Object.keys(PROBLEM_KINDS) as [ProblemCode, ...ProblemCode[]];

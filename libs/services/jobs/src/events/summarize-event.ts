import { escapeForTerminal } from '@etcd-kloset/errors';
import { type EventData, type EventType } from './event-types.ts';

const formatCluster = (data: { cluster: string }): string => `cluster "${data.cluster}"`;
const formatStore = (data: { store: string }): string => `store ${data.store}`;
const formatErrorCode = ({ error }: { error: { code: string } }): string => `(${error.code.slice(0, 100)})`;
const formatCount = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;
const formatDataLoss = ({ afterDataLoss }: { afterDataLoss?: true | undefined }): string =>
  afterDataLoss ? ', but the snapshot lacks the earlier data of the cluster' : '';

function formatRoughDuration(ms: number): string {
  if (ms < 120_000) return formatCount(Math.round(ms / 1000), 'second');
  if (ms < 7_200_000) return formatCount(Math.round(ms / 60_000), 'minute');
  return formatCount(Math.round(ms / 3_600_000), 'hour');
}

function formatIncident({ title, store, clusters }: EventData<'problem.opened'>): string {
  const [cluster] = clusters;
  if (clusters.length === 1) return `${title} (${formatCluster({ cluster: cluster! })})`;
  const scopeParts = [store && formatStore({ store }), cluster && formatCount(clusters.length, 'cluster')];
  const scopeText = scopeParts.filter((each) => each !== undefined).join(', ');
  return scopeText === '' ? title : `${title} (${scopeText})`;
}

const SUMMARIES: { readonly [Type in EventType]: (data: EventData<Type>) => string } = {
  'backup.requested': (d) =>
    `A backup of ${formatCluster(d)} was requested by ${d.requestedBy ?? `the ${d.trigger}`}.`,
  'backup.started': (d) => `The backup of ${formatCluster(d)} started.`,
  'backup.progress': (d) => `The backup of ${formatCluster(d)} is in the ${d.progress.stage} stage.`,
  'backup.committed': (d) =>
    `The backup of ${formatCluster(d)} at revision ${d.result.revision} is in ${formatStore(d)} (proof: ${d.result.proof}).`,
  'backup.failed': (d) =>
    d.error.code === 'backup.cancelled'
      ? `The backup of ${formatCluster(d)} was cancelled.`
      : `The backup of ${formatCluster(d)} failed ${formatErrorCode(d)}.${d.snapshot === undefined ? '' : ` Its doubtful snapshot ${d.snapshot} is stored.`}`,
  'backup.unproven': (d) =>
    `The latest snapshot of ${formatCluster(d)} is stored, but could not be verified.`,
  'backup.mismatch': (d) => `The members of ${formatCluster(d)} hold different data.`,
  'request.refused': (d) => `A backup request for ${formatCluster(d)} was refused ${formatErrorCode(d)}.`,
  'cluster.unreachable': (d) => `A backup could not reach ${formatCluster(d)} ${formatErrorCode(d)}.`,
  'cluster.registered': (d) => `The ${formatCluster(d)} was registered.`,
  'cluster.changed': (d) => `The definition of ${formatCluster(d)} was changed.`,
  'cluster.removed': (d) => `The ${formatCluster(d)} was removed.`,
  'cluster.due': (d) =>
    `The ${formatCluster(d)} will soon miss its RPO of ${formatRoughDuration(d.objectiveMs)}.`,
  'cluster.overdue': (d) =>
    `The ${formatCluster(d)} has no verified backup within its RPO of ${formatRoughDuration(d.objectiveMs)}.`,
  'cluster.recovered': (d) => `The ${formatCluster(d)} has a recent verified backup again.`,
  'cluster.gap': (d) => `The change log of ${formatCluster(d)} has a gap after revision ${d.after}.`,
  'cluster.mass-deletion': (d) =>
    `Mass deletion in ${formatCluster(d)}${d.isOnlyNamespaces === true ? '' : `: ${formatCount(d.deleted, 'key')} deleted`} after revision ${d.revisionBefore}.` +
    (d.deletedNamespaces === undefined
      ? ''
      : ` Deleted namespaces: ${d.deletedNamespaces.slice(0, 5).join(', ')}.`),
  'cluster.behind': (d) =>
    `The change log of ${formatCluster(d)} is ${formatRoughDuration(d.behindMs)} behind.`,
  'cluster.caught-up': (d) => `The change log of ${formatCluster(d)} is up to date again.`,
  'schedule.missed': (d) => `A scheduled backup of ${formatCluster(d)} did not start on time.`,
  'snapshot.found': (d) =>
    d.endedKeys
      ? `A snapshot of ${formatCluster(d)} was written to ${formatStore(d)} with a replaced key.`
      : `Another program wrote a snapshot of ${formatCluster(d)} to ${formatStore(d)}.`,
  'snapshots.forgotten': (d) =>
    `Retention removed ${formatCount(d.count, 'snapshot')} of ${formatCluster(d)} from ${formatStore(d)}.`,
  'retention.stopped': (d) =>
    `An incident holds the restore points of ${formatCluster(d)} in ${formatStore(d)} ${formatErrorCode(d)}.`,
  'retention.resumed': (d) =>
    `The incident that held the restore points of ${formatCluster(d)} in ${formatStore(d)} is over.`,
  'drill.passed': (d) =>
    `The test restore of ${formatCluster(d)} passed in ${formatRoughDuration(d.recoveryMs)}${formatDataLoss(d)}.`,
  'drill.failed': (d) => `The test restore of ${formatCluster(d)} failed ${formatErrorCode(d)}.`,
  'copy.completed': (d) => `A snapshot of ${formatCluster(d)} was replicated to ${formatStore(d)}.`,
  'copy.failed': (d) =>
    `A snapshot of ${formatCluster(d)} could not be replicated to ${formatStore(d)} ${formatErrorCode(d)}.`,
  'copy.lagging': (d) =>
    `Replication from store ${d.from} to ${formatStore(d)} is ${formatRoughDuration(d.ageMs)} behind.`,
  'copy.recovered': (d) => `Replication from store ${d.from} to ${formatStore(d)} has caught up.`,
  'thaw.completed': (d) => `A snapshot of ${formatCluster(d)} was retrieved from cold storage.`,
  'thaw.failed': (d) =>
    `A snapshot of ${formatCluster(d)} could not be retrieved from cold storage ${formatErrorCode(d)}.`,
  'values.read': (d) =>
    `The values of ${formatCount(d.keys.length, 'key')} of ${formatCluster(d)} were read by ${d.requestedBy}.`,
  'ticket.issued': (d) =>
    `A download ticket for ${formatCluster(d)} was issued to ${d.requestedBy}${d.approvedBy === undefined ? '' : `, with the approval of ${d.approvedBy}`}.`,
  'snapshot.downloaded': (d) => `A snapshot of ${formatCluster(d)} was downloaded by ${d.requestedBy}.`,
  'incident.confirmed': (d) => `An incident of ${formatCluster(d)} was confirmed by ${d.requestedBy}.`,
  'restore.started': (d) => `A restore of ${formatCluster(d)} was started by ${d.requestedBy}.`,
  'store.unreachable': (d) => `The ${formatStore(d)} is unreachable ${formatErrorCode(d)}.`,
  'store.reachable': (d) => `The ${formatStore(d)} is reachable again.`,
  'store.full': (d) => `The ${formatStore(d)} is full.`,
  'store.writable': (d) => `The ${formatStore(d)} accepts writes again.`,
  'store.pruned': (d) => `Pruning removed ${formatCount(d.objects, 'object')} from ${formatStore(d)}.`,
  'store.checked': (d) => `The check of ${formatStore(d)} found ${formatCount(d.problems, 'problem')}.`,
  'store.damaged': (d) =>
    `Corrupt or missing objects in ${formatStore(d)} affect ${formatCount(d.snapshots, 'snapshot')} of ${formatCluster(d)}.`,
  'store.endangered': (d) => `Lifecycle rules will delete or archive objects that ${formatStore(d)} needs.`,
  'problem.opened': (d) => `${formatIncident(d)}.`,
  'problem.resolved': (d) => `${formatIncident(d)}.`,
  'webhook.dead': (d) => `An event could not be delivered to webhook ${d.webhook} ${formatErrorCode(d)}.`,
  'webhook.test': (d) => `This is a test of webhook ${d.webhook}, sent by ${d.requestedBy}.`,
};

/** One sentence of plain text on one line. Control characters in names are escaped; markup is left to the output format. */
export function summarizeEvent<Type extends EventType>(type: Type, data: EventData<Type>): string {
  return escapeForTerminal(SUMMARIES[type](data)).replaceAll('\n', '\\n');
}

/* The rules for the join job of a cluster. Jobs that are all silent are an outage, whose rule is in etcd-outage.ts. */
import { formatShellCommand, formatTime } from '@etcd-kloset/errors';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type ClusterEvidence, type OutdatedJoin } from './evidence.ts';
import { type Finding } from './problem.ts';

export const JOIN_LOG_COMMAND =
  'kubectl -n kube-system logs -l app.kubernetes.io/name=etcd-kloset-join --prefix';

/** Another host takes over from one that sends no host files long before this time. */
const HOST_FILES_WARNING_MS = 6 * HOUR_MS;

export function* findJoinProblems(
  { name, policy, joinConfirmedAt, outdatedJoin }: ClusterEvidence,
  now: Date,
): Generator<Finding> {
  const isLongAgo = (time: string): boolean => +now - Date.parse(time) > HOST_FILES_WARNING_MS;
  if (outdatedJoin !== undefined) yield buildOutdatedFinding(name, outdatedJoin, policy.isSuspended === true);
  // The job cannot run while its cluster is stopped.
  else if (
    joinConfirmedAt !== undefined &&
    policy.isSuspended !== true &&
    [joinConfirmedAt, policy.resumedAt ?? joinConfirmedAt].every(isLongAgo)
  )
    yield {
      code: 'join.stopped',
      cause: `No join job has confirmed the cluster's host files since ${formatTime(joinConfirmedAt)}, so the backups may have outdated ones.`,
      remedy: `Read the log of the jobs in that cluster: \`${JOIN_LOG_COMMAND}\`.`,
    };
}

const OUTDATED_CAUSES: Readonly<Record<OutdatedJoin['cause'], string>> = {
  'port-forward':
    'The cluster is not backed up, because it was reached by port-forwarding, which the join job has replaced.',
  credentials:
    'The cluster has the join job of an earlier release. It is still backed up, but the services hold credentials that can write to its etcd, and its host files are not updated.',
  key: "The store's keys were rotated, but the cluster's join job still encrypts the host files for the old key.",
};

function buildOutdatedFinding(
  cluster: string,
  { cause, needsHandover, apiUrl = 'https://API' }: OutdatedJoin,
  isSuspended: boolean,
): Finding {
  const name = encodeURIComponent(cluster.toWellFormed());
  const formatUrl = (route: string): string =>
    formatShellCommand([`${apiUrl.replace(/\/$/, '')}/v1${route}`]);
  const apply = `curl -fsS -H "Authorization: Bearer $JOIN_KEY" ${formatUrl(`/join/manifest?cluster=${name}`)} | kubectl apply -f -`;
  const handOver = `curl -sS --fail-with-body -X PATCH -H "Authorization: Bearer $KLOSET_KEY" -H 'Content-Type: application/json' -d '{"join": {"id": "'"$JOIN_ID"'"}}' ${formatUrl(`/clusters/${name}`)}`;
  return {
    code: 'join.outdated',
    ...(cause === 'port-forward' && !isSuspended && { severity: 'critical', reason: 'no backups' }),
    cause: OUTDATED_CAUSES[cause],
    remedy:
      `Set JOIN_KEY to a join key, and apply the current manifest to the cluster: \`${apply}\`.` +
      (needsHandover
        ? ` The jobs are refused at first, and \`${JOIN_LOG_COMMAND}\` shows the cluster's id. Set JOIN_ID to that id and KLOSET_KEY to an admin key, and hand the name over: \`${handOver}\`.`
        : ''),
  };
}

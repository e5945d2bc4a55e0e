/* The rules for what a cluster's hosts have found out about their next backup. */
import { SKEW_MS } from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type ClusterEvidence, type Readiness } from './evidence.ts';
import { asSentence, type Finding, formatTruncatedList } from './problem.ts';

/** A finding that its host has not repeated expires, because the host may have been removed. */
export const READINESS_LIFETIME_MS = 90 * MINUTE_MS;

/** Omits the expired findings, and alarms from before the newest snapshot, which records the alarms itself. */
export function selectCurrentReadiness(
  stored: Readiness | undefined,
  snapshotTime: string,
  now: Date,
): Readiness {
  const isCurrent = (time: string): boolean =>
    Date.parse(time) > +now - READINESS_LIFETIME_MS && Date.parse(time) <= +now + SKEW_MS;
  const { alarms, readyHosts = [] } = stored ?? {};
  const obstacles = stored?.obstacles.filter(({ since, at }) => since <= at && isCurrent(at)) ?? [];
  return {
    obstacles,
    readyHosts: obstacles.length === 0 ? [] : readyHosts,
    alarms: alarms && isCurrent(alarms.at) && alarms.at > snapshotTime ? alarms : undefined,
  };
}

/**
 * How long an obstacle must last to be reported. One host runs in each minute, so by then the other hosts have said
 * whether they are ready, and a host whose etcd only restarted has withdrawn its finding.
 */
export function computeObstacleSettleMs(cluster: ClusterEvidence | undefined): number {
  return (Math.min(Math.max(3, cluster?.policy.hostCount ?? 0), 9) + 0.5) * MINUTE_MS;
}

export function* findReadinessProblems(
  { readiness, backups }: ClusterEvidence,
  now: Date,
): Generator<Finding> {
  const { obstacles, readyHosts, alarms } = selectCurrentReadiness(
    readiness,
    backups?.latest?.time ?? '',
    now,
  );
  if (alarms !== undefined)
    yield {
      code: 'etcd.alarm',
      since: alarms.at,
      cause: `etcd has raised ${alarms.types.join(' and ')}.`,
      remedy: 'Fix the cause, and run `etcdctl alarm disarm`.',
    };
  const [oldest] = obstacles.toSorted((a, b) => Date.parse(a.since) - Date.parse(b.since));
  if (oldest === undefined) return;
  const hasBackupSince = obstacles.every(({ at }) => at < (backups?.restorable?.time ?? ''));
  const hosts = formatTruncatedList(obstacles.map(({ host }) => host));
  const takeover = readyHosts.length === 0 ? '' : `, but ${formatTruncatedList(readyHosts)} can`;
  yield {
    code: 'backup.blocked',
    severity: readyHosts.length > 0 || hasBackupSince ? 'warning' : 'critical',
    since: oldest.since,
    cause: `${hosts} cannot take a backup${takeover}. ${oldest.host} reports: ${asSentence(oldest.message)}`,
    remedy: oldest.advice ?? `Read the log of etcd-kloset-status.service on ${oldest.host}.`,
  };
}

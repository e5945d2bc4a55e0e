/* The rule that reports etcd itself as the cause when no host can take a backup. */
import { type BackupEvidence, type Failure, type QuorumLoss, type Readiness } from './evidence.ts';
import { JOIN_LOG_COMMAND } from './join-findings.ts';
import { asSentence, type Finding, formatTruncatedList } from './problem.ts';

type Obstacle = Readiness['obstacles'][number];

/** A second test after this time confirms a lost quorum. An election takes only seconds. */
export const QUORUM_CONFIRMATION_MS = 30_000;

/** A failure that the services still meet after this time is more than a restart of etcd. */
export const FAILURE_CONFIRMATION_MS = 90_000;

/** Takes the place of a host's name in the findings of the services. */
export const API_REPORTER = 'the API';

const RECOVER_HINT =
  '`recover` first inspects the hosts and recommends a remedy, and asks before it changes anything.';

/** Whether the join jobs are silent. The API and the workers report that only after a restart of the relay would have ended. */
export function isStateUnknown({ code }: Pick<Failure, 'code'>): boolean {
  return code === 'etcd.job-disconnected';
}

/** Whether an error means that etcd may serve nobody, as opposed to rejecting one client. */
export function isEtcdOutage(failure: Pick<Failure, 'code'>): boolean {
  return (
    ['etcd.no-leader', 'etcd.unreachable', 'etcd.timeout'].includes(failure.code) || isStateUnknown(failure)
  );
}

/** Whether a backup since this time has found etcd working. The snapshot of a member without a quorum does not count. */
export function hasWorkedSince(
  since: string,
  backups: Partial<Pick<BackupEvidence, 'latest' | 'restorable'>> | undefined,
): boolean {
  return [backups?.latest, backups?.restorable].some(
    (snapshot) => snapshot !== undefined && snapshot.time >= since && snapshot.lackedQuorum !== true,
  );
}

export function isFailureOfEtcd({ code }: Pick<Failure, 'code'>): boolean {
  return code.startsWith('etcd.') || code === 'backup.no-member';
}

/** Whether a later test has confirmed an obstacle. The hosts confirm only a lost quorum, and let other findings settle. */
export function isConfirmedObstacle({ code, host, quorumLoss, since, at }: Obstacle): boolean {
  if (isStateUnknown({ code })) return true;
  const lastedMs = Date.parse(at) - Date.parse(since);
  if (quorumLoss !== undefined) return lastedMs >= QUORUM_CONFIRMATION_MS;
  return host === API_REPORTER && lastedMs >= FAILURE_CONFIRMATION_MS;
}

/**
 * @param obstacles those of all hosts that have failed together, newest first
 * @param memberNames the members at the last backup, for an etcd that no longer lists them
 * @returns undefined if a host has another cause, and none has seen a lost quorum
 */
export function findEtcdOutage(
  obstacles: readonly Obstacle[],
  memberNames: readonly string[] = [],
): Finding | undefined {
  const witness = obstacles.find(({ quorumLoss }) => quorumLoss !== undefined);
  const split = obstacles.find(
    ({ code, host }) => code === 'etcd.different-clusters' && host === API_REPORTER,
  );
  if (witness === undefined && split === undefined && !obstacles.every(isEtcdOutage)) return undefined;
  // Hosts that notice the outage later must arrive at the same start, because it identifies the incident.
  const outage = { code: 'etcd.unavailable', since: obstacles.at(-1)!.since } as const;
  const knownMembers =
    memberNames.length === 0
      ? ''
      : ` Its members at the last backup were ${formatTruncatedList(memberNames.toSorted(), 9)}.`;
  if (witness?.quorumLoss !== undefined)
    return {
      ...outage,
      reason: 'lost quorum',
      cause: `etcd has lost its quorum, and accepts no writes.${describeMembers(witness.quorumLoss) ?? knownMembers}`,
      remedy: `Nothing is lost if a majority of the members starts again with its data. ${RECOVER_HINT}`,
      isConfirmed: obstacles.some(isConfirmedObstacle) || undefined,
    };
  // A member that starts without data founds the cluster that its own manifest describes.
  if (split !== undefined)
    return {
      ...outage,
      reason: 'members in different clusters',
      cause: `The members no longer form one cluster, so some or all have probably lost their data: ${asSentence(split.message)}${knownMembers}`,
      remedy: `If the cluster's endpoints were changed, correct them. Otherwise recover the cluster. ${RECOVER_HINT}`,
    };
  const newest = obstacles[0]!;
  if (isStateUnknown(newest))
    return {
      ...outage,
      reason: 'state unknown',
      cause: `The cluster's join jobs are not connected, so the state of etcd is unknown, and nothing is backed up. The hosts may be down or cut off, or etcd may have lost its data, which also removes the jobs.${knownMembers}`,
      remedy: `If the cluster works, read the log of its jobs with \`${JOIN_LOG_COMMAND}\`. A backup starts once they connect, and ends this problem. Otherwise recover the cluster. ${RECOVER_HINT}`,
      isConfirmed: true,
    };
  const hosts = formatTruncatedList(obstacles.map(({ host }) => host).sort());
  return {
    ...outage,
    reason: 'no member answers',
    cause: `etcd does not answer ${hosts}.${knownMembers} The last error was: ${asSentence(newest.message)}`,
    remedy: `Start etcd, or repair the network that leads to it. ${RECOVER_HINT}`,
  };
}

function describeMembers({ answering, silent }: QuorumLoss): string | undefined {
  if (answering.length === 0) return undefined;
  const answeringText = formatTruncatedList(answering, 9);
  if (silent.length === 0) return ` All members answer (${answeringText}), but they elect no leader.`;
  return ` These members do not answer: ${formatTruncatedList(silent, 9)}. These still do: ${answeringText}.`;
}

/* The rule that reports etcd itself as the cause when no host can take a backup. */
import { type Failure, type QuorumLoss, type Readiness } from './evidence.ts';
import { findFailureReason } from './failure-reasons.ts';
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

/** With port-forwarding, a lost quorum shows only as these errors, because the API server itself depends on etcd. */
const API_SERVER_OUTAGE_CODES = ['etcd.api-server-unreachable', 'etcd.api-server-without-etcd'];

/** Whether an error means that etcd serves nobody, as opposed to rejecting one client. */
export function isEtcdOutage({ code }: Pick<Failure, 'code'>): boolean {
  return ['etcd.no-leader', 'etcd.unreachable', 'etcd.timeout', ...API_SERVER_OUTAGE_CODES].includes(code);
}

export function isFailureOfEtcd({ code }: Pick<Failure, 'code'>): boolean {
  return code.startsWith('etcd.') || code === 'backup.no-member';
}

/** Whether a later test has confirmed an obstacle. The hosts confirm only a lost quorum, and let other findings settle. */
export function isConfirmedObstacle({ host, quorumLoss, since, at }: Obstacle): boolean {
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
  if (witness === undefined && !obstacles.every(isEtcdOutage)) return undefined;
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
  const newest = obstacles[0]!;
  if (API_SERVER_OUTAGE_CODES.includes(newest.code))
    return {
      ...outage,
      reason: findFailureReason(newest),
      cause: `${asSentence(newest.message)} The services reach etcd only through this API server, so they cannot tell whether etcd has a quorum.${knownMembers}`,
      remedy: `Check the API server and etcd on the control-plane hosts, and the network that leads to them. ${RECOVER_HINT}`,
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

import { formatNameList } from '@etcd-kloset/errors';
import { formatChecks } from '../check-result.ts';
import { RecoverError } from '../errors.ts';
import { parseJournalPlan } from '../host/journal.ts';
import { isSameMember } from '../host/members.ts';
import { isAfterIntrusion, withoutRejoinAdvice } from './after-intrusion.ts';
import { listExcludedMembers } from './choose-members.ts';
import { isKubernetesHost, type Hosts } from './hosts.ts';
import { type Session } from './session.ts';
import { reportFailedChecksAndGetExitCode, verifyCluster } from './verify-cluster.ts';

/** `recover --check`: runs the checks that end a recovery, and changes nothing. */
export async function runPostRecoveryChecks(session: Session, { hosts, unreachable }: Hosts): Promise<0 | 1> {
  const { report } = session;
  if (hosts.every(({ role }) => role !== 'member' && role !== 'api-server')) {
    throw new RecoverError(
      'recover.no-member',
      `found neither etcd nor an API server on ${formatNameList(hosts.map(({ name }) => name))}`,
      {
        advice: 'Run this on a host of the cluster, or name such hosts with --ssh.',
      },
    );
  }
  const journal = hosts.find((host) => host.journal?.state === 'done')?.journal;
  const excludedMembers =
    journal === undefined
      ? []
      : listExcludedMembers(journal.oldMembers ?? [], parseJournalPlan(journal).members, journal.host);
  const stillExcludedMembers = excludedMembers.filter(
    (oldMember) => !hosts.some(({ member }) => member !== undefined && isSameMember(member, oldMember)),
  );
  const clusterChecks = await verifyCluster(session, {
    hosts: hosts.map(({ name, operations, member }) => ({ name, probes: operations, member })),
    leftBehind: stillExcludedMembers,
    clusterName: journal?.choices.cluster,
    startsBackup: false,
  });
  const checks = [
    ...unreachable.map(
      ({ name, reason }) =>
        ({ name: 'hosts', status: 'failed', detail: `cannot reach ${name}: ${reason}` }) as const,
    ),
    ...(isAfterIntrusion(journal?.choices ?? {}) ? withoutRejoinAdvice(clusterChecks) : clusterChecks),
  ];
  // --json: with --check
  report.answer({ checks }, () =>
    formatChecks(checks, journal?.choices ?? { isKubernetes: hosts.some(isKubernetesHost) }),
  );
  return reportFailedChecksAndGetExitCode(session, checks);
}

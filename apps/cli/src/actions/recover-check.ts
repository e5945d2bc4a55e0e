import { CliError } from '../cli-error.ts';
import { type ExitCode } from '../commands/command.ts';
import { formatChecks, formatNameList } from '../recover/checks/check-result.ts';
import { type CheckedHost } from '../recover/checks/run-checks.ts';
import { chooseExitCode, verifyCluster } from '../recover/checks/verify-cluster.ts';
import { parseJournalPlan } from '../recover/journal.ts';
import { isSameMember, listExcludedMembers } from '../recover/members.ts';
import { type HostFacts } from '../recover/ssh/inspect-host.ts';
import { type RecoverInvocation, type UnreachableHost } from '../recover/ssh/remote-hosts.ts';

/** `recover --check`: runs the checks that end a recovery, and changes nothing. */
export async function checkHosts(
  invocation: RecoverInvocation,
  hosts: readonly (CheckedHost & HostFacts)[],
  unreachable: readonly UnreachableHost[],
): Promise<ExitCode> {
  const { report } = invocation;
  if (hosts.every(({ role }) => role !== 'member' && role !== 'api-server')) {
    throw new CliError(
      'recover.no-member',
      `found neither etcd nor an API server on ${formatNameList(hosts.map(({ name }) => name))}`,
      {
        advice: 'Run this on a control-plane host, or name such hosts with --ssh.',
      },
    );
  }
  const journal = hosts.find((host) => host.journal?.state === 'done')?.journal;
  const outside =
    journal === undefined
      ? []
      : listExcludedMembers(journal.oldMembers ?? [], parseJournalPlan(journal).members, journal.host);
  const behind = outside.filter(
    (old) => !hosts.some(({ member }) => member !== undefined && isSameMember(member, old)),
  );
  const found = await verifyCluster(invocation, {
    hosts,
    leftBehind: behind,
    clusterName: journal?.choices.cluster,
    startsBackup: false,
  });
  const checks = [
    ...unreachable.map(
      ({ name, reason }) =>
        ({ name: 'hosts', status: 'failed', detail: `cannot reach ${name}: ${reason}` }) as const,
    ),
    ...found,
  ];
  // --json: with --check
  report.answer({ checks }, () => formatChecks(checks));
  return chooseExitCode(invocation, checks);
}

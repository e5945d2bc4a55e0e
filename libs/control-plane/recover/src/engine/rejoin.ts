/**
 * `recover --ssh MEMBER --rejoin HOSTS` joins hosts that missed a recovery to the recovered cluster. It needs
 * no store.
 */
import { formatNameList } from '@etcd-kloset/errors';
import { formatChecks } from '../check-result.ts';
import { RecoverError } from '../errors.ts';
import { hasControlPlanePods } from '../host/host-control.ts';
import { type MemberState } from '../host/inspect-host.ts';
import { type JoinState } from '../host/join-member.ts';
import { newRecoveryId } from '../host/journal.ts';
import { CONNECTION_SETTINGS_ADVICE } from '../host/member-connection.ts';
import { getRecoveryFolderNames, type RecoverableMember } from '../host/member-folders.ts';
import { computeQuorumSize, isSameMember } from '../host/members.ts';
import { runOnAll } from '../run-on-all.ts';
import { unreachableError } from '../ssh/connect-to-hosts.ts';
import { suggestRecoverForSameHosts } from './commands.ts';
import { planDependentUnits } from './dependent-units.ts';
import { isKubernetesHost, type Host, type Hosts, noMemberError } from './hosts.ts';
import { formatManagedPrograms } from './participants.ts';
import { confirmPlan, formatNumberedList, formatPhases, type Phase, runPhases } from './phases.ts';
import { planEtcdBinaryInstallation } from './provide-tools.ts';
import { requireConsentToDiscardWrites } from './rejoin-consent.ts';
import { type Session } from './session.ts';
import { reportFailedChecksAndGetExitCode, verifyCluster } from './verify-cluster.ts';

interface MemberHost extends Host {
  readonly member: RecoverableMember;
  readonly state: MemberState;
}

interface ReturningHost extends MemberHost {
  join: JoinState;
  /** Installs the etcd binary that the join needs. Undefined if it is already on the host. */
  readonly installEtcd: (() => Promise<string>) | undefined;
}

/** A running member is replaced only if a majority, which includes the serving host, agrees on other data. */
async function differsFromMajority(
  host: MemberHost,
  { operations, member, state }: MemberHost,
): Promise<boolean> {
  const voters = state.cluster!.members.filter(({ learner }) => !learner);
  const names = voters.flatMap(({ name, status }) => (status === undefined ? [] : name));
  const groups = await operations.groupMembersByHash({ member, names });
  const [majority = []] = typeof groups === 'string' ? [] : groups;
  return (
    majority.length >= computeQuorumSize(voters.length) &&
    majority.includes(member.name) &&
    !majority.includes(host.member.name)
  );
}

export async function rejoinHosts(session: Session, { hosts, unreachable }: Hosts): Promise<0 | 1> {
  const { options, report } = session;
  if (unreachable.length > 0) throw unreachableError(unreachable);
  const inspectedHosts = await runOnAll(session, hosts, async (host): Promise<MemberHost> => {
    if (host.member === undefined) throw noMemberError(host);
    return {
      ...host,
      member: host.member,
      state: await host.operations.inspectMember({ member: host.member }),
    };
  });
  const clusterHosts = inspectedHosts.filter(({ name }) => !options.rejoin.includes(name));
  const servingHost = requireHostWithQuorum(clusterHosts);
  const liveClusterStatus = servingHost.state.cluster!;
  // Otherwise the returning hosts would be emptied, and could then not be added.
  if (liveClusterStatus.accessError !== undefined) {
    throw new RecoverError(
      'recover.host-failed',
      `the etcd on ${servingHost.name} does not permit this client to change its members`,
      { advice: `Nothing was changed. ${CONNECTION_SETTINGS_ADVICE}` },
    );
  }
  const warnings: string[] = [];
  const returningHosts: ReturningHost[] = [];
  for (const host of inspectedHosts.filter((host) => !clusterHosts.includes(host))) {
    const existingMember = liveClusterStatus.members.find((member) => isSameMember(member, host.member));
    if (
      host.joinState === undefined &&
      existingMember?.status !== undefined &&
      !existingMember.learner &&
      !(await differsFromMajority(host, servingHost))
    ) {
      report.explain(`${host.name} is already a member of this cluster.`);
      continue;
    }
    requireNotRecoveredLater(host, servingHost);
    warnings.push(...requireConsentToDiscardWrites(session, host, servingHost));
    await host.operations.requireSpace({
      member: host.member,
      bytes: typeof servingHost.state.data === 'string' ? 0 : servingHost.state.data.bytes,
    });
    const { clusterId } = liveClusterStatus;
    const resumedJoinState =
      host.joinState?.clusterId === clusterId && existingMember !== undefined ? host.joinState : undefined;
    const initialJoinState = resumedJoinState ?? {
      id: newRecoveryId(),
      host: host.member,
      etcd: '',
      clusterId,
      stage: 'stopping',
    };
    returningHosts.push({
      ...host,
      join: initialJoinState,
      installEtcd:
        resumedJoinState === undefined ? await planEtcdBinaryInstallation(host, servingHost) : undefined,
    });
  }

  const returningHostNames = returningHosts.map(({ name }) => name);
  const units = await planDependentUnits(session, returningHosts, () => true);
  const phases =
    returningHosts.length === 0
      ? []
      : [...listRejoinPhases(session, servingHost, returningHosts), ...units.phases];
  const jsonOutput = { clusterId: liveClusterStatus.clusterId, rejoined: returningHostNames, warnings };
  warnings.forEach(report.warn);
  const rejoinPlanText = `${formatNameList(returningHostNames)} will join the cluster of ${servingHost.name}. Their own etcd data will be moved aside.\n${[...units.lines, formatPhases(session, phases)].join('\n')}`;
  const jsonPlan = { ...jsonOutput, steps: phases.map(({ description }) => description) };
  if (phases.length > 0) await confirmPlan(session, rejoinPlanText, jsonPlan);
  report.adviseOnFailure(
    () =>
      `The cluster of ${servingHost.name} was not stopped. The returning hosts may be stopped, and stay so until they have joined.\n` +
      `To resume: ${suggestRecoverForSameHosts(session, { rejoin: options.rejoin.join(',') })}`,
  );
  await runPhases(session, phases);
  const startedUnits = await units.finish();

  const presentMembers = [...liveClusterStatus.members, ...inspectedHosts.map(({ member }) => member)];
  const checks = await verifyCluster(session, {
    hosts: [servingHost, ...inspectedHosts.filter((host) => host !== servingHost)].map(
      ({ name, operations, member }) => ({
        name,
        probes: operations,
        member,
      }),
    ),
    leftBehind: (servingHost.journal?.oldMembers ?? []).filter(
      (oldMember) => !presentMembers.some((presentMember) => isSameMember(presentMember, oldMember)),
    ),
    clusterName: servingHost.journal?.choices.cluster,
    isEtcdStarting: returningHosts.length > 0,
    startsBackup: options.dryRun !== true,
  });
  const followUpSteps = returningHosts.flatMap(({ name, member, join: joinState }) => [
    ...(member.apiServer === undefined ? [] : [`Add ${name} to the load balancer again.`]),
    `When you no longer need it, delete the old data on ${name}: ${member.dataDir}/${getRecoveryFolderNames(joinState.id).before}`,
  ]);
  checks.push(...startedUnits.checks);
  followUpSteps.unshift(...startedUnits.next);
  // --json: with --rejoin
  report.answer({ ...jsonOutput, checks, next: followUpSteps }, () =>
    [
      ...(returningHostNames.length === 0
        ? []
        : [`${formatNameList(returningHostNames)} joined the cluster`, '']),
      formatChecks(checks, servingHost.journal?.choices ?? { isKubernetes: isKubernetesHost(servingHost) }),
      ...(followUpSteps.length === 0 ? [] : ['', formatNumberedList('Next:', followUpSteps)]),
    ].join('\n'),
  );
  return reportFailedChecksAndGetExitCode(session, checks);
}

/**
 * Lists the steps of a rejoin. All old control planes stop first, because two of them can have a quorum of their own.
 * The hosts then join one after another, because etcd allows only one learner at a time.
 */
function listRejoinPhases(
  session: Session,
  servingHost: MemberHost,
  returning: readonly ReturningHost[],
): Phase[] {
  const stopOldMembersPhase: Phase = {
    description: `stop ${formatManagedPrograms(returning.map(({ member }) => member))} on ${formatNameList(returning.map(({ name }) => name))}, and move the old data aside`,
    execute: () =>
      runOnAll(session, returning, async (host) => {
        const etcdPath = (await host.installEtcd?.()) ?? host.join.etcd;
        host.join = await host.operations.retireOldMember({ ...host.join, etcd: etcdPath });
      }),
  };
  const joinPhases = returning.flatMap((host): Phase[] => {
    const membershipChange = { via: servingHost.member, member: host.member };
    return [
      {
        description: `add ${host.name} as a learner, and wait until it has the data`,
        execute: async () => {
          if (host.join.stage === 'fetched') return;
          host.join = await host.operations.fetchAsLearner({
            state: host.join,
            members: await servingHost.operations.addLearner(membershipChange),
          });
        },
      },
      {
        description: `start etcd on ${host.name}, ${hasControlPlanePods(host.member) ? 'promote it to a voter, and start its control plane' : 'and promote it to a voter'}`,
        execute: async () => {
          await host.operations.startJoinedEtcd(host.join);
          await servingHost.operations.promoteLearner(membershipChange);
          await host.operations.finishJoin(host.join);
        },
      },
    ];
  });
  return [stopOldMembersPhase, ...joinPhases];
}

function requireHostWithQuorum(members: readonly MemberHost[]): MemberHost {
  const servingHosts = members.filter(({ state }) => state.cluster?.quorum === true);
  const hostNamesText = formatNameList(members.map(({ name }) => name));
  const advice =
    'Nothing was changed. In --ssh name only hosts of the recovered cluster, and in --rejoin the hosts that return.';
  for (const { name, state } of servingHosts.length === 0 ? members : []) {
    if (state.hasQuorum.answer !== 'unknown') continue;
    throw new RecoverError(
      'recover.not-serving',
      `it is unknown whether etcd serves on ${name}: ${state.hasQuorum.reason}`,
      { advice: `Nothing was changed. ${CONNECTION_SETTINGS_ADVICE}` },
    );
  }
  if (servingHosts.length === 0)
    throw new RecoverError('recover.not-serving', `etcd is not serving on ${hostNamesText}`, { advice });
  if (new Set(servingHosts.map(({ state }) => state.cluster!.clusterId)).size > 1) {
    throw new RecoverError('recover.other-plan', `${hostNamesText} are in different clusters`, { advice });
  }
  return servingHosts[0]!;
}

/**
 * Detects swapped `--ssh` and `--rejoin` hosts, which would replace the recovered cluster with the old one.
 */
function requireNotRecoveredLater(host: MemberHost, servingHost: MemberHost): void {
  const getRecoveryTime = ({ journal }: MemberHost): string =>
    journal === undefined || journal.state === 'undone' ? '' : journal.startedAt;
  if (
    host.state.cluster?.quorum !== true ||
    host.state.cluster.clusterId === servingHost.state.cluster!.clusterId
  )
    return;
  if (getRecoveryTime(host) <= getRecoveryTime(servingHost)) return;
  throw new RecoverError(
    'recover.other-plan',
    `${host.name} serves a cluster that was recovered later than that of ${servingHost.name}`,
    {
      advice: `Nothing was changed. --ssh names the cluster to keep, and --rejoin the hosts whose data is replaced. To give up the cluster of ${host.name}, stop etcd there first.`,
    },
  );
}

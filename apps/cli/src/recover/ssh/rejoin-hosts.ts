/**
 * `recover --ssh MEMBER --rejoin HOSTS` joins hosts that missed a recovery to the recovered cluster. It needs
 * no store.
 */
import { CliError } from '../../cli-error.ts';
import { type ExitCode } from '../../commands/command.ts';
import { confirmPlan } from '../confirmation.ts';
import { formatChecks, formatNameList } from '../checks/check-result.ts';
import { chooseExitCode, verifyCluster } from '../checks/verify-cluster.ts';
import { type JoinState } from '../join-member.ts';
import { newRecoveryId } from '../journal.ts';
import { recoveryFolderNames, type RecoverableMember } from '../member-folders.ts';
import { isSameMember } from '../members.ts';
import { type MemberState } from './inspect-host.ts';
import { provideEtcd } from './provide-tools.ts';
import {
  formatPhases,
  noMemberError,
  runOnAll,
  type Phase,
  type RecoverInvocation,
  type RemoteHost,
  type RemoteHosts,
  runPhases,
  unreachableError,
} from './remote-hosts.ts';

interface MemberHost extends RemoteHost {
  readonly member: RecoverableMember;
  readonly state: MemberState;
}

interface Returning extends MemberHost {
  join: JoinState;
}

export async function rejoinHosts(
  invocation: RecoverInvocation,
  { hosts, unreachable }: RemoteHosts,
): Promise<ExitCode> {
  const { options, report } = invocation;
  if (unreachable.length > 0) throw unreachableError(unreachable, 'Nothing was changed.');
  const inspected = await runOnAll(hosts, report, async (host): Promise<MemberHost> => {
    if (host.member === undefined) throw noMemberError(host);
    return { ...host, member: host.member, state: await host.run.inspectMember(host.member) };
  });
  const members = inspected.filter(({ name }) => !options.rejoin.includes(name));
  const via = requireServing(members);
  const cluster = via.state.cluster!;
  const returning: Returning[] = [];
  for (const host of inspected.filter((each) => !members.includes(each))) {
    const entry = cluster.members.find((each) => isSameMember(each, host.member));
    if (host.joinState === undefined && entry?.status !== undefined && !entry.learner) {
      report.explain(`${host.name} is already a member of this cluster.`);
      continue;
    }
    requireNotRecoveredLater(host, via);
    await host.run.requireRoom({
      member: host.member,
      bytes: typeof via.state.data === 'string' ? 0 : via.state.data.bytes,
    });
    const { clusterId } = cluster;
    const resumed =
      host.joinState?.clusterId === clusterId && entry !== undefined ? host.joinState : undefined;
    const join = resumed ?? {
      id: newRecoveryId(),
      host: host.member,
      etcd: await provideEtcd(host, via),
      clusterId,
      stage: 'stopping',
    };
    returning.push({ ...host, join });
  }

  const names = returning.map(({ name }) => name);
  const phases = returning.length === 0 ? [] : listPhases(invocation, via, returning);
  const document = { clusterId: cluster.clusterId, rejoined: names };
  const text = `${formatNameList(names)} will join the cluster of ${via.name}. Their own etcd data will be moved aside.\n${formatPhases(phases)}`;
  const plan = { ...document, steps: phases.map(({ what }) => what) };
  if (phases.length > 0) await confirmPlan(invocation, text, plan);
  await runPhases(invocation, phases);

  const present = [...cluster.members, ...inspected.map(({ member }) => member)];
  const checks = await verifyCluster(invocation, {
    hosts: [via, ...inspected.filter((host) => host !== via)].map(({ name, run, member }) => ({
      name,
      probes: run,
      member,
    })),
    leftBehind: (via.journal?.oldMembers ?? []).filter(
      (old) => !present.some((each) => isSameMember(each, old)),
    ),
    clusterName: via.journal?.choices.cluster,
    startsBackup: options.dryRun !== true,
  });
  const next = returning.flatMap(({ name, member, join }) => [
    ...(member.apiServer === undefined ? [] : [`Add ${name} to the load balancer again.`]),
    `When you no longer need it, delete the old data on ${name}: ${member.dataDir}/${recoveryFolderNames(join.id).before}`,
  ]);
  // --json: with --rejoin
  report.answer({ ...document, checks, next }, () =>
    [
      ...(names.length === 0 ? [] : [`${formatNameList(names)} joined the cluster`, '']),
      formatChecks(checks),
      ...(next.length === 0 ? [] : ['', 'Next:', ...next.map((step, at) => `  ${at + 1}. ${step}`)]),
    ].join('\n'),
  );
  return chooseExitCode(invocation, checks);
}

/** All old control planes stop first, because two of them can have a quorum of their own. etcd allows one learner at a time. */
function listPhases(
  { report }: RecoverInvocation,
  via: MemberHost,
  returning: readonly Returning[],
): Phase[] {
  const retire: Phase = {
    what: `stop etcd and the control plane on ${formatNameList(returning.map(({ name }) => name))}, and move the old data aside`,
    act: () =>
      runOnAll(returning, report, async (host) => (host.join = await host.run.retireOldMember(host.join))),
  };
  const joins = returning.flatMap((host): Phase[] => {
    const change = { via: via.member, member: host.member };
    return [
      {
        what: `add ${host.name} as a learner, and wait until it has the data`,
        act: async () => {
          if (host.join.stage === 'fetched') return;
          host.join = await host.run.fetchAsLearner({
            state: host.join,
            members: await via.run.addLearner(change),
          });
        },
      },
      {
        what: `start etcd on ${host.name}, promote it to a voter, and start its control plane`,
        act: async () => {
          await host.run.startJoinedEtcd(host.join);
          await via.run.promoteLearner(change);
          await host.run.finishJoin(host.join);
        },
      },
    ];
  });
  return [retire, ...joins];
}

function requireServing(members: readonly MemberHost[]): MemberHost {
  const serving = members.filter(({ state }) => state.cluster?.quorum === true);
  const names = formatNameList(members.map(({ name }) => name));
  const advice =
    'Nothing was changed. In --ssh name only hosts of the recovered cluster, and in --rejoin the hosts that return.';
  if (serving.length === 0)
    throw new CliError('recover.not-serving', `etcd is not serving on ${names}`, { advice });
  if (new Set(serving.map(({ state }) => state.cluster!.clusterId)).size > 1) {
    throw new CliError('recover.other-plan', `${names} are in different clusters`, { advice });
  }
  return serving[0]!;
}

/**
 * Detects swapped `--ssh` and `--rejoin` hosts, which would replace the recovered cluster with the old one.
 */
function requireNotRecoveredLater(host: MemberHost, via: MemberHost): void {
  const recoveredAt = ({ journal }: MemberHost): string =>
    journal === undefined || journal.state === 'undone' ? '' : journal.startedAt;
  if (host.state.cluster?.quorum !== true || host.state.cluster.clusterId === via.state.cluster!.clusterId)
    return;
  if (recoveredAt(host) <= recoveredAt(via)) return;
  throw new CliError(
    'recover.other-plan',
    `${host.name} serves a cluster that was recovered later than that of ${via.name}`,
    {
      advice: `Nothing was changed. You probably mean --ssh ${host.name} --rejoin ${via.name}. If not, stop etcd on ${host.name} first.`,
    },
  );
}

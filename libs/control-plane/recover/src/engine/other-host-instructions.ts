import path from 'node:path';
import { formatShellCommand, suggestCommand } from '@etcd-kloset/errors';
import { findReachableAddress } from '@etcd-kloset/hosts';
import { type KnownMember, parseInitialCluster } from '@etcd-kloset/restore';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { formatMemberName, computeQuorumSize } from '../host/members.ts';
import { type RecoveryPlan } from '../recovery-plan.ts';
import { hasTemporarySnapshot } from './temporary-store.ts';

/** The new cluster. Its members are known even while a `--from-member` recovery has no plan yet. */
export interface NewCluster extends Pick<RecoveryPlan, 'members'> {
  /** A heading that names the source of the recovery. */
  readonly title: string;
}

export function getNewClusterTitleAndMembers(
  journal: Pick<Journal, 'plan' | 'members' | 'choices'>,
): NewCluster {
  if (journal.plan === undefined || hasTemporarySnapshot(journal)) {
    return {
      title: `Recovery of ${journal.choices.cluster} from a member's data`,
      members: parseInitialCluster(journal.members!),
    };
  }
  const { cluster, snapshot, isEarlier, revision, members } = parseJournalPlan(journal);
  const revisionSuffix = isEarlier ? ` at revision ${revision}` : '';
  return { title: `Recovery of ${cluster} from snapshot ${snapshot}${revisionSuffix}`, members };
}

/**
 * Returns the plan's notes about the other hosts, which a recovery of this host does not touch.
 *
 * @param oldMembers the members of the old cluster
 * @param excluded the old members that will not be in the new cluster
 * @param isFirstHost whether this host creates the plan. The operator is then warned that another host may
 * already have one
 */
export function listOtherHostNotes(
  { name, apiServer, manifests }: Pick<RecoverableMember, 'name' | 'apiServer' | 'manifests'>,
  { members }: Pick<NewCluster, 'members'>,
  oldMembers: readonly KnownMember[],
  excluded: readonly KnownMember[],
  isFirstHost: boolean,
  mayOldHostsReturn = true,
): string[] {
  const programs = apiServer === undefined ? 'etcd' : 'etcd and the API server';
  const lines: string[] = [];
  if (excluded.length > 0) {
    const excludedNamesText = excluded.map(formatMemberName).join(' and ');
    lines.push(
      `${excludedNamesText} will not be in the new cluster. Stop ${programs} there first, and keep them stopped across a reboot.`,
      'With their old data they would form a second cluster that accepts writes. This also applies to a host that is powered off now.',
    );
    if (mayOldHostsReturn)
      lines.push(
        `They can join later as new members, without their old data.${
          isFirstHost ? ' If they are to be recovered as well, name all members with --initial-cluster.' : ''
        }`,
      );
  }
  if (!isFirstHost) return lines;
  const otherNames = [...members.keys()].filter((memberName) => memberName !== name);
  if (otherNames.length > 0) {
    lines.push(
      'This host is treated as the first one. If another host is already recovered, cancel, copy its etcd-recovery-plan.txt here, and',
      'give it with --recovery-plan. Members of different recoveries reject each other.',
      `Recover ${otherNames.join(' and ')} right after this one, with the plan that it writes. Until then they keep their old data, and any write that they accept is lost.`,
    );
    if (canOldClusterKeepQuorum(oldMembers, members)) {
      lines.push(
        `Stop ${programs} on ${otherNames.join(' and ')} first: the new cluster has additional members, so both clusters could have a quorum.`,
      );
    } else {
      lines.push(
        'If they are permanently lost, add --drop-other-members. This host then forms a single-member cluster, which others can join later.',
      );
    }
  }
  return [...lines, ...describeUnmanagedClients({ apiServer, manifests })];
}

/** Names the clients of etcd that `recover` cannot stop and start. */
export function describeUnmanagedClients({
  apiServer,
  manifests,
}: Pick<RecoverableMember, 'apiServer' | 'manifests'>): string[] {
  if (apiServer === undefined) {
    return [
      'Stop the clients of this etcd first, except for units that this plan starts again. Start them when all members are recovered.',
    ];
  }
  if (manifests.length > 0) return [];
  return [
    'The API server of this host is a service. Stop it first, and start it when all members are recovered.',
  ];
}

/**
 * Whether the members that are not yet recovered can still be a quorum of the old cluster when the new
 * cluster reaches its own.
 */
function canOldClusterKeepQuorum(
  oldMembers: readonly KnownMember[],
  members: RecoveryPlan['members'],
): boolean {
  const voters = oldMembers.filter(({ learner }) => !learner);
  const oldVotersInNewClusterCount = voters.filter(({ name }) => members.has(name)).length;
  const addedMemberCount = members.size - oldVotersInNewClusterCount;
  const oldVoterCountForNewQuorum = Math.max(1, computeQuorumSize(members.size) - addedMemberCount);
  return oldVotersInNewClusterCount - oldVoterCountForNewQuorum >= computeQuorumSize(voters.length);
}

/**
 * Returns the instructions for rejoining the excluded members. Their order never lets two of them run at
 * once: they would have a quorum on the old data, and a join token created then could end up in the old
 * cluster.
 *
 * @param recoveredHost the ssh destination of a recovered host
 */
export function listRejoinInstructions(
  {
    kind,
    clientUrls,
    tls,
    manifests,
  }: Partial<Pick<RecoverableMember, 'manifests'>> & Pick<RecoverableMember, 'kind' | 'clientUrls' | 'tls'>,
  excluded: readonly KnownMember[],
  recoveredHost: string,
): string[] {
  const namedMembers = excluded.filter(({ name, peerUrls }) => name !== '' && peerUrls.length > 0);
  const [firstMember, ...otherMembers] = namedMembers;
  if (firstMember === undefined) return [];
  const names = namedMembers.map(formatMemberName);
  // Only kubeadm names each member after its host.
  const destination =
    (kind === 'kubeadm' ? undefined : findReachableAddress(firstMember)?.replaceAll(/[[\]]/g, '')) ??
    firstMember.name;
  const sshRejoinSteps = [
    `Before ${names.join(' or ')} is powered on, take it out of the load balancer and of clients' endpoints. It starts etcd on its old data.`,
    `Power on ${firstMember.name} only, and run: ${suggestCommand('recover', [], { ssh: recoveredHost, rejoin: destination })}${
      otherMembers.length === 0
        ? ''
        : `\n     When that has finished, do the same for ${otherMembers.map(formatMemberName).join(', then ')}.`
    }`,
  ];
  // `kubeadm join` cannot add a host that has only etcd's manifest.
  if (kind === 'kubeadm' && manifests?.length !== 1) {
    return [
      ...sshRejoinSteps,
      'Or, without ssh or with new hosts: power on one old host, run `kubeadm reset` there, and only then power on the next.' +
        `\n     When no old host has its data, run on ${recoveredHost}: kubectl delete node ${names.join(' ')}` +
        '\n     Print the join command: kubeadm token create --print-join-command --certificate-key "$(kubeadm init phase upload-certs --upload-certs | tail -n 1)"' +
        '\n     Run that `kubeadm join … --control-plane …` on each host in turn.',
    ];
  }
  const etcdctlCommandPrefix = [
    `etcdctl --endpoints=${clientUrls[0] ?? 'URL'}`,
    ...(tls === undefined ? [] : [`--cacert=${tls.caFile} --cert=${tls.certFile} --key=${tls.keyFile}`]),
  ].join(' ');
  return [
    ...sshRejoinSteps,
    `Or, without ssh or with a new host: stop etcd on ${firstMember.name} and move its data directory away.` +
      `\n     Add it on ${recoveredHost}: ${etcdctlCommandPrefix} member add ${firstMember.name} --learner --peer-urls=${firstMember.peerUrls.join(',')}` +
      '\n     Start its etcd with --initial-cluster-state existing and the --initial-cluster that `member add` printed.' +
      `\n     Promote it on ${recoveredHost}: ${etcdctlCommandPrefix} member promote ID${otherMembers.length === 0 ? '' : `\n     Then do the same for ${otherMembers.map(formatMemberName).join(' and ')}.`}`,
  ];
}

/** Tells the operator how to continue a recovery without SSH on the hosts that are still waiting. */
export function listStepsForOtherHosts(
  planFile: string,
  waitingMembers: readonly string[],
  journal: Journal,
): string[] {
  const { storeWords: storeArguments, isServing, replacedFiles } = journal;
  const { snapshot, cluster, isEarlier, revision } = parseJournalPlan(journal);
  const waitingMemberNamesText = waitingMembers.join(' and ');
  const repeatedOptions = {
    restoreManifests: replacedFiles && true,
    otherCluster: journal.choices.isOtherCluster || undefined,
  };
  const appendStoreArguments = (command: string): string =>
    `${command} ${formatShellCommand(storeArguments)}`;
  const recoverWithPlanCommand = suggestCommand('recover', [], {
    recoveryPlan: path.basename(planFile),
    ...repeatedOptions,
  });
  const dropOtherMembersCommand = suggestCommand('recover', [snapshot], {
    revision: isEarlier ? revision : undefined,
    dropOtherMembers: true,
    cluster,
    ...repeatedOptions,
    keepLeases: journal.choices.keepsLeases || undefined,
  });
  return [
    `Copy ${planFile} to ${waitingMemberNamesText}, and run on each host in turn: ${appendStoreArguments(recoverWithPlanCommand)}`,
    ...(isServing === false
      ? [
          `Or, if ${waitingMemberNamesText} ${waitingMembers.length === 1 ? 'is' : 'are'} permanently lost, make this host a single-member cluster: ${appendStoreArguments(dropOtherMembersCommand)}`,
        ]
      : []),
  ];
}

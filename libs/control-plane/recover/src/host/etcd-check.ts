import { formatCountWithNoun, formatNameList } from '@etcd-kloset/errors';
import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { type KnownMember } from '@etcd-kloset/restore';
import { type Check } from '../check-result.ts';
import { type HostContext } from '../host-context.ts';
import { compareHashes } from './compare-members.ts';
import { describeCertificateRenewal, describeExpiredCertificates } from './expired-certificates.ts';
import {
  CONNECTION_SETTINGS_ADVICE,
  connectToMemberOrReturnError,
  isConnectionSettingsError,
} from './member-connection.ts';
import { type RecoverableMember } from './member-folders.ts';
import { computeQuorumSize, formatMemberName } from './members.ts';
import { probePeers } from './probe-member.ts';

export interface EtcdCheck {
  readonly check: Check;
  /** The cluster id in hexadecimal. Undefined if etcd did not answer. */
  readonly clusterId?: string;
}

export interface EtcdCheckRequest {
  readonly host: RecoverableMember;
  /** The members of the other checked hosts, which must be voters. */
  readonly others: readonly KnownMember[];
  /** The old members that the recovery has left out. */
  readonly leftBehind: readonly KnownMember[];
}

const SEE_LOG = 'Read the log of etcd there (`crictl logs` or `journalctl`).';

/** Checks from one host that all members answer and have equal hashes, and that no other known member runs a second cluster. */
export async function checkEtcd(
  context: HostContext,
  { host, others: otherCheckedMembers, leftBehind: excludedMembers }: EtcdCheckRequest,
): Promise<EtcdCheck> {
  const knownMembers = [...otherCheckedMembers, ...excludedMembers];
  const client = await connectToMemberOrReturnError(
    context,
    { host },
    { retryTimeoutMs: 0, mayUseOtherMembers: true },
  );
  if (client instanceof EtcdError)
    return { check: (await findExpiredCertificate(context, host, client)) ?? etcdErrorToCheckResult(client) };
  try {
    const { clusterId } = client;
    const otherNames = otherCheckedMembers.map(({ name }) => name);
    const check =
      (await findSecondCluster(context, client, host, knownMembers)) ??
      (await findExpiredCertificate(context, host, undefined)) ??
      (await checkVotersHealthAndHashes(client, host.name, otherNames));
    return { clusterId, check };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { clusterId: client.clusterId, check: etcdErrorToCheckResult(error) };
  } finally {
    client.close();
  }
}

async function findExpiredCertificate(
  { hostFileSystem }: HostContext,
  host: RecoverableMember,
  connectionError: EtcdError | undefined,
): Promise<Check | undefined> {
  const expired = await describeExpiredCertificates(hostFileSystem, host, connectionError);
  if (expired.length === 0) return undefined;
  const { action, command } = describeCertificateRenewal(host);
  return failedCheck(
    expired.join('; '),
    `On ${host.name}, ${action}${command === undefined ? '.' : `: ${command}`}`,
  );
}

/** The remedy has no command, because the other cluster may be the one that is in use. */
async function findSecondCluster(
  context: HostContext,
  client: EtcdClient,
  host: RecoverableMember,
  knownMembers: readonly KnownMember[],
): Promise<Check | undefined> {
  const peers = await probePeers(context, host, knownMembers);
  const ownUrls = (await client.members()).flatMap(({ peerUrls }) => peerUrls);
  const inOtherCluster = knownMembers.filter(
    (_, at) => ![undefined, client.clusterId].includes(peers[at]!.clusterId),
  );
  const inUnknownCluster = knownMembers.filter(
    ({ peerUrls }, at) =>
      peers[at]!.isRunning.answer === 'yes' &&
      peers[at]!.clusterId === undefined &&
      !peerUrls.some((url) => ownUrls.includes(url)),
  );
  const suspects = inOtherCluster.length > 0 ? inOtherCluster : inUnknownCluster;
  if (suspects.length === 0) return undefined;
  return failedCheck(
    `a second etcd cluster ${inOtherCluster.length > 0 ? 'runs' : 'may run'} on ${formatNameList(suspects.map(formatMemberName))}`,
    'It may be in use and have newer writes. Find out which cluster the clients use, and back up both before you give one up. See "Two clusters" in the disaster recovery guide.',
  );
}

/** Checks that all voters answer, have no alarm, and have the same hash as the named one. `otherNames` must be voters too. */
export async function checkVotersHealthAndHashes(
  client: EtcdClient,
  ownName: string,
  otherNames: readonly string[] = [],
): Promise<Check> {
  const voters = (await client.members()).filter(({ isLearner }) => !isLearner);
  const statuses = await Promise.all(voters.map((member) => client.status(member).catch(() => undefined)));
  const unresponsiveVoters = voters.filter((_, at) => statuses[at] === undefined);
  if (unresponsiveVoters.length > 0) {
    const unresponsiveVoterNames = unresponsiveVoters.map(({ name, peerUrls }) => name || peerUrls.join(','));
    return failedCheck(`etcd does not answer on ${formatNameList(unresponsiveVoterNames)}`, SEE_LOG);
  }
  const ownMember = voters.find(({ name }) => name === ownName);
  const nonVoterName = [ownName, ...otherNames].find(
    (memberName) => !voters.some(({ name }) => name === memberName),
  );
  if (ownMember === undefined || nonVoterName !== undefined)
    return failedCheck(`${nonVoterName!} is not a voting member`, 'See `etcdctl member list`.');
  const alarmTypes = [...new Set((await client.alarms()).map(({ type }) => type))];
  if (alarmTypes.length > 0) {
    return failedCheck(
      `etcd has the alarm ${formatNameList(alarmTypes)}`,
      `${alarmTypes.includes('NOSPACE') ? 'Free space with `etcdctl compact` and `etcdctl defrag`' : 'Remove the cause'}, then run \`etcdctl alarm disarm\`.`,
    );
  }
  const comparison = await compareHashes(client, [
    ownMember,
    ...voters.filter((voter) => voter !== ownMember),
  ]);
  if (comparison === undefined)
    return failedCheck('a compaction interrupted the comparison of hashes', 'Check again.');
  const {
    hash,
    revision,
    groups: [largestGroup = [], ...otherGroups],
  } = comparison;
  if (otherGroups.length > 0)
    return failedCheck(
      `${formatNameList([...otherGroups.flat(), largestGroup[0]!])} have different hashes at revision ${revision}`,
      largestGroup.length >= computeQuorumSize(voters.length)
        ? `The majority agrees. Check the disk of ${formatNameList(otherGroups.flat())}, and replace only that data from the cluster.`
        : 'Check the disks of these hosts, then recover the cluster again.',
    );
  const detail = `${formatCountWithNoun(voters.length, 'member')} in cluster ${client.clusterId}, with HashKV ${hash} at revision ${revision}`;
  return { name: 'etcd', status: 'passed', detail };
}

function etcdErrorToCheckResult(error: EtcdError): Check {
  if (!isConnectionSettingsError(error)) return failedCheck(error.message, SEE_LOG);
  return failedCheck(`etcd could not be checked: ${error.message}`, CONNECTION_SETTINGS_ADVICE);
}

function failedCheck(detail: string, remedy: string): Check {
  return { name: 'etcd', status: 'failed', detail, remedy };
}

/* Finds out what the hosts of a new recovery have, and shows it to the operator. */
import { isIP } from 'node:net';
import {
  formatBytes,
  formatCount,
  formatFields,
  formatTable,
  formatTime,
  formatCountWithNoun,
} from '@etcd-kloset/errors';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { hasLostData } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { detectAttachedLayout } from '../host/attached-layout.ts';
import { MICROK8S } from '../host/find-member.ts';
import { type MemberState } from '../host/inspect-host.ts';
import { type KubernetesFacts } from '../host/inspect-kubernetes.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { isSameMember } from '../host/members.ts';
import { estimateRestoredDatabaseBytes } from '../host/preconditions.ts';
import { listOwnAddresses, parsePeerAddress } from '../host/probe-peer-ports.ts';
import { selectFilesForSameIdentity } from '../host/restore-attachments.ts';
import { type NewHostSetup } from '../host/set-up-new-kubeadm-host.ts';
import { runOnAll } from '../run-on-all.ts';
import { type AttachedFiles, compareAttachedFilesWithHost } from './attached-files.ts';
import { requireMemberData } from './choose-source.ts';
import { type Host, inspectRecoveryHost } from './hosts.ts';
import { confirmPlan, formatPhases } from './phases.ts';
import { planRestoreToolInstallation } from './provide-tools.ts';
import { type Session } from './session.ts';

export interface MemberHost extends Host {
  readonly member: RecoverableMember;
  readonly state: MemberState;
  readonly kubernetes: KubernetesFacts;
  /** Set for a blank host. `member` is then the one that it will have. */
  readonly newHost?: NewHostSetup;
}

export function inspectMembers(
  session: Session,
  hosts: readonly Host[],
  snapshot: OpenedSnapshot | undefined,
  attachedFiles: AttachedFiles,
): Promise<MemberHost[]> {
  const existingMembers = hosts.flatMap(({ member }) => member ?? []);
  const unclaimedOldPeerAddresses = (snapshot?.summary.etcd.members ?? [])
    .filter(
      (oldMember) =>
        oldMember.peerUrls.length > 0 &&
        !existingMembers.some((existingMember) => isSameMember(existingMember, oldMember)),
    )
    .map(({ peerUrls }) => parsePeerAddress(peerUrls));
  const shouldCompareWithSnapshot = session.isLocal && session.options.recoveryPlan === undefined;
  return runOnAll(session, hosts, async (host): Promise<MemberHost> => {
    const ownMember = await attachedFiles.findOwnMember(host);
    const memberAndNewHostSetup =
      ownMember === undefined
        ? await attachedFiles.planBlankHost(host, unclaimedOldPeerAddresses)
        : { member: ownMember };
    const { member } = memberAndNewHostSetup;
    // The empty etcd of a package is not a part of the old cluster, so it is neither asked nor read.
    const inspectedMember =
      ownMember === host.member ? member : { ...member, clientUrls: [], dataDir: '/nonexistent' };
    const [memberState, kubernetesFacts] = await Promise.all([
      host.operations.inspectMember({
        member: inspectedMember,
        snapshot: shouldCompareWithSnapshot ? snapshot : undefined,
      }),
      host.operations.inspectKubernetes(member),
    ]);
    return { ...host, ...memberAndNewHostSetup, state: memberState, kubernetes: kubernetesFacts };
  });
}

/**
 * On a local host without a member, offers to restore the attached files of a lost host, and finds the member in those.
 * Unlike a blank host of `--ssh`, it keeps the lost host's name and address, and need not run kubeadm.
 *
 * @throws RecoverError `recover.no-member`
 */
export async function setUpReplacementHost(
  session: Session,
  host: Host,
  snapshot: OpenedSnapshot | undefined,
  attachedFiles: AttachedFiles,
): Promise<Host> {
  const noEtcdError = ({ searched: searchedLocations, cause }: Host): RecoverError =>
    new RecoverError(
      'recover.no-member',
      `found no etcd on this host; searched ${searchedLocations.join(', ')}`,
      {
        advice:
          cause ??
          'Run this on a host of the cluster, name the hosts with --ssh, or create a data directory with `restore --data-dir`.',
      },
    );
  const hostFileSet = (await host.operations.hasFile(MICROK8S))
    ? undefined
    : await attachedFiles.readMemberFiles();
  // Only a blank host of --ssh gets a systemd unit.
  if (hostFileSet === undefined || hostFileSet.member?.kind === 'systemd') throw noEtcdError(host);
  const { id, time } = hostFileSet.summary;
  const { missing: missingFiles, lines: fileComparisonLines } = await compareAttachedFilesWithHost(
    host,
    selectFilesForSameIdentity(hostFileSet.files, host.role === 'blank'),
    id,
  );
  if (missingFiles.length === 0) throw noEtcdError(host);
  const { member } = await detectAttachedLayout(missingFiles);
  if (member !== undefined) await requireRestoreToolAndSpace(session, { ...host, member }, snapshot!.summary);
  session.report.explain(
    `${noEtcdError(host).message}.\nSnapshot ${id} of ${formatTime(time)} has the files of a host attached. Continue only if this host replaces that host, with the same name and address.`,
  );
  await confirmPlan(
    session,
    [
      ...fileComparisonLines,
      formatPhases(session, [
        { description: `restore ${formatCountWithNoun(missingFiles.length, 'attached file')}` },
      ]),
    ].join('\n'),
  );
  await host.operations.restoreFiles(missingFiles);
  const reinspectedHost = await inspectRecoveryHost(session, host);
  if (reinspectedHost.member === undefined) throw noEtcdError(reinspectedHost);
  return reinspectedHost;
}

/** Checks what the recovery of a replacement host needs, before the first file is written. */
async function requireRestoreToolAndSpace(
  session: Session,
  host: Host & { member: RecoverableMember },
  summary: SnapshotSummary,
): Promise<void> {
  const { member } = host;
  const peerAddress = parsePeerAddress(member.peerUrls);
  if (
    session.options.hostRoot === undefined &&
    isIP(peerAddress) !== 0 &&
    !listOwnAddresses().includes(peerAddress)
  ) {
    session.report.warn(
      `the attached files are for the address ${peerAddress}, which this host does not have. If this is your workstation, name the etcd hosts with --ssh. That option also adapts the files to a new address`,
    );
  }
  if (session.options.fromMember === true) requireMemberData(await host.operations.inspectMember({ member }));
  await planRestoreToolInstallation(session, [host], summary.etcd.version);
  await host.operations.requireSpace({ member, bytes: estimateRestoredDatabaseBytes(summary) });
}

/** Returns the host with the newest data that has not been lost, or any host if there is none. */
export function chooseHostWithNewestData<Inspected extends Pick<MemberHost, 'state'>>(
  hosts: readonly Inspected[],
  summary: SnapshotSummary | undefined,
): Inspected {
  const rankHost = ({ state }: Inspected): number => {
    if (typeof state.data === 'string') return 0;
    return hasLostData(state, summary) ? 1 : 2 + state.data.revision;
  };
  return hosts.reduce((bestHost, host) => (rankHost(host) > rankHost(bestHost) ? host : bestHost));
}

export function formatHosts(
  { isLocal }: Session,
  hosts: readonly MemberHost[],
  summary: SnapshotSummary | undefined,
  isOtherCluster: boolean,
): string {
  const describeData = ({ state: { data }, state, newHost }: MemberHost): string => {
    if (newHost !== undefined) return 'none: a blank host';
    // The diagnosis gives the reason. A single host may have none, if it continues the plan of another.
    if (typeof data === 'string') return isLocal ? `unreadable: ${data}` : 'unreadable';
    const lastWriteTimeText = formatTime(data.writtenAt.toISOString());
    const dataLossSuffix = !isOtherCluster && hasLostData(state, summary) ? ' (data lost)' : '';
    return `${formatBytes(data.bytes)} at revision ${formatCount(data.revision)}, written ${lastWriteTimeText}${dataLossSuffix}`;
  };
  if (isLocal) return formatLocalHost(hosts[0]!, describeData(hosts[0]!));
  const snapshotMembers = summary?.etcd.members ?? [];
  const describeEtcdServingState = ({ hasQuorum, peer }: MemberState): string =>
    ({ yes: 'serves', no: peer.isRunning.answer === 'no' ? 'down' : 'no quorum', unknown: 'unknown' })[
      hasQuorum.answer
    ];
  return formatTable(
    ['HOST', 'MEMBER', 'PEER URL', 'IN SNAPSHOT', 'ETCD', 'DATA'].map((title) => ({ title })),
    hosts.map((host) => [
      host.name,
      host.member.name,
      host.member.peerUrls.join(','),
      snapshotMembers.length === 0
        ? 'unknown'
        : !isOtherCluster && snapshotMembers.some((storedMember) => isSameMember(storedMember, host.member))
          ? 'yes'
          : 'NO',
      describeEtcdServingState(host.state),
      describeData(host),
    ]),
  );
}

/** A single host cannot show the other members in rows of their own, so it lists their answers. */
function formatLocalHost(
  { member, state: { cluster, hasQuorum } }: MemberHost,
  dataDescription: string,
): string {
  const { name, peerUrls, version, kind, configuredIn, dataDir } = member;
  const members = cluster?.members ?? [];
  const unresponsiveNames = members
    .filter(({ status }) => status === undefined)
    .map((member) => member.name || member.id);
  const clusterStatusText =
    `${members.length - unresponsiveNames.length} of ${formatCountWithNoun(members.length, 'member')} answer` +
    `${unresponsiveNames.length === 0 ? '' : ` (no answer from ${unresponsiveNames.join(', ')})`}; ${cluster?.quorum === true ? 'it is serving' : 'there is no quorum'}`;
  return [
    `This host has etcd ${version ?? 'of an unknown version'} (${kind}, configured in ${configuredIn})`,
    formatFields([
      ['member', [name, ...peerUrls].join(' ')],
      ['data', `${dataDir}: ${dataDescription}`],
      [
        'cluster',
        hasQuorum.answer === 'unknown'
          ? 'unknown'
          : cluster === undefined
            ? 'this member does not answer'
            : clusterStatusText,
      ],
    ]),
  ].join('\n');
}

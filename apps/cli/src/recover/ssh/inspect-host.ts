import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFile, realpath } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { findApiServer, detectEtcdMember, existsOnHost } from '@etcd-kloset/hosts';
import { inspectMemberAndCluster, type MemberInspection } from '../choose-source.ts';
import { explainMissingMember, findMember, type MemberOptions } from '../find-member.ts';
import { runsOnHostItself, runOnHost } from '../run-on-host.ts';
import { type JoinState, readJoinState } from '../join-member.ts';
import { type RecoveryContext, type Journal, readJournal } from '../journal.ts';
import { type RecoverableMember } from '../member-folders.ts';
import { fetchPeerCluster, listOwnAddresses, resolveTlsPaths } from '../probe-peer-ports.ts';

type HostContext = Pick<RecoveryContext, 'files' | 'signal' | 'report'>;

/** What is set up on a host. */
export interface HostFacts {
  readonly hostname: string;
  readonly journal: Journal | undefined;
  readonly joinState: JoinState | undefined;
  readonly member: RecoverableMember | undefined;
  /** The host's role. A `blank` host has kubeadm but no cluster. */
  readonly role: 'member' | 'api-server' | 'worker' | 'blank' | 'unknown';
  /** Why no member was found, if that is known. */
  readonly cause: string | undefined;
}

/** The state of a host's member. */
export interface MemberState extends MemberInspection {
  /** The cluster that the running member belongs to. A member reports it even without a quorum. */
  readonly runningIn: string | undefined;
}

/** Returns the same text for two ssh destinations that lead to the same host. */
export async function identifyHost({ files }: HostContext): Promise<string> {
  const bootId = await readFile('/proc/sys/kernel/random/boot_id', 'utf8');
  return [bootId.trim(), hostname(), await realpath(files.root)].join(' ');
}

export async function inspectHost(context: HostContext, options: MemberOptions): Promise<HostFacts> {
  const { files, report } = context;
  const kind = options.distribution === 'talos' ? undefined : options.distribution;
  const journal = await readJournal(files);
  const joinState = readJoinState(files);
  const isBusy = journal?.state === 'under way' || journal?.state === 'undoing';
  const hasMember = async (): Promise<boolean> =>
    (await detectEtcdMember(files, { kind, member: options.member })).member !== undefined;
  const member =
    joinState?.host ??
    (isBusy ? journal.host : undefined) ??
    ((await hasMember()) ? await findMember({ options, report, ask: undefined }, files, kind) : undefined);
  return {
    hostname: hostname().toLowerCase(),
    ...{ journal, joinState, member },
    cause: member === undefined ? await explainMissingMember(files, options) : undefined,
    role: member === undefined ? await findRole(context) : 'member',
  };
}

async function findRole({ files, signal }: HostContext): Promise<HostFacts['role']> {
  if ((await findApiServer(files)) !== undefined) return 'api-server';
  if (await existsOnHost(files, '/etc/kubernetes/kubelet.conf')) return 'worker';
  return runsOnHostItself(files) && (await runOnHost('kubeadm', ['version'], signal)).ok
    ? 'blank'
    : 'unknown';
}

export async function inspectMember(
  { files, signal }: HostContext,
  member: RecoverableMember,
): Promise<MemberState> {
  const running = await fetchPeerCluster(member.peerUrls, resolveTlsPaths(files, member.tls));
  const isOwn = running?.members.some(({ peerUrls }) =>
    peerUrls.some((url) => member.peerUrls.includes(url)),
  );
  return {
    ...(await inspectMemberAndCluster(files, member, undefined, signal)),
    runningIn: isOwn === true ? running?.clusterId : undefined,
  };
}

/**
 * Chooses the address of a blank host: an old member's address if the host has one, or else its own address in the network that leads
 * to the first of them. No packet is sent.
 */
export async function chooseAddress(oldAddresses: readonly string[]): Promise<string> {
  const own = listOwnAddresses();
  const kept = oldAddresses.find((address) => own.includes(address));
  if (kept !== undefined) return kept;
  const socket = createSocket(isIPv6(oldAddresses[0]!) ? 'udp6' : 'udp4');
  try {
    socket.connect(2380, oldAddresses[0]);
    await once(socket, 'connect');
    return socket.address().address;
  } finally {
    socket.close();
  }
}

import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readFile, realpath } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { type ClusterProbe } from '@etcd-kloset/backup';
import { isKlosetError, type Probe } from '@etcd-kloset/errors';
import { EtcdError } from '@etcd-kloset/etcd';
import { existsOnHost, findApiServer } from '@etcd-kloset/hosts';
import { type MemberData } from '@etcd-kloset/inspect';
import { type KeyDifferences, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type HostContext } from '../host-context.ts';
import { describeExpiredCertificates } from './expired-certificates.ts';
import { explainMissingMember, findMember, type MemberOptions } from './find-member.ts';
import { type JoinState, readJoinState } from './join-member.ts';
import { type Journal, readJournal } from './journal.ts';
import { formatEtcdctlCommand } from './member-connection.ts';
import { isMemberLogIntact, readHostMemberData, type RecoverableMember } from './member-folders.ts';
import { findFullDisks } from './preconditions.ts';
import { type PeerState, probeOwnCluster, probePeers, probeQuorum } from './probe-member.ts';
import { listOwnAddresses } from './probe-peer-ports.ts';
import { runsOnHostItself, runOnHost } from './run-on-host.ts';

/** What is set up on a host. */
export interface HostFacts {
  readonly hostname: string;
  readonly journal: Journal | undefined;
  readonly joinState: JoinState | undefined;
  readonly member: RecoverableMember | undefined;
  /** The host's role. A `blank` host has kubeadm but no cluster. */
  readonly role: 'member' | 'api-server' | 'worker' | 'blank' | 'unknown';
  /** The files and folders in which no member was found. */
  readonly searched: readonly string[];
  /** Why no member was found, if that is known. */
  readonly cause: string | undefined;
}

/** The state of a host's member. */
export interface MemberState {
  /** The member's data, or the reason why it cannot be read. */
  readonly data: Omit<MemberData, 'compareKeysWithSnapshot'> | string;
  /** The answers of the cluster's members. Undefined if none answers. */
  readonly cluster: ClusterProbe | undefined;
  /** How the member's keys differ from the snapshot's. Undefined if they were not compared. */
  readonly differences: KeyDifferences | undefined;
  readonly peer: PeerState;
  readonly hasQuorum: Probe;
  readonly isLogIntact: Probe;
  readonly expiredCertificates: readonly string[];
  readonly fullDisks: Awaited<ReturnType<typeof findFullDisks>>;
  /** The command with which an operator runs etcdctl on the host. It contains no password. */
  readonly etcdctl: string;
}

/** Returns the same text for two ssh destinations that lead to the same host. */
export async function identifyHost({ hostFileSystem }: HostContext): Promise<string> {
  const bootId = await readFile('/proc/sys/kernel/random/boot_id', 'utf8');
  return [bootId.trim(), hostname(), await realpath(hostFileSystem.root)].join(' ');
}

/** @param options.isUndo takes the member from the journal of a finished recovery too, instead of detecting it */
export async function inspectHost(
  context: HostContext,
  options: MemberOptions & { readonly isUndo: boolean },
): Promise<HostFacts> {
  const { hostFileSystem } = context;
  const journal = await readJournal(hostFileSystem);
  const joinState = readJoinState(hostFileSystem);
  const isRecoveryOrUndoUnfinished = journal?.state === 'under way' || journal?.state === 'undoing';
  const journalMember =
    isRecoveryOrUndoUnfinished || (options.isUndo && journal?.state === 'done') ? journal.host : undefined;
  const memberOrSearchedLocations = joinState?.host ?? journalMember ?? (await findMember(context, options));
  const commonHostFacts = { hostname: hostname().toLowerCase(), journal, joinState };
  if (!('searched' in memberOrSearchedLocations))
    return {
      ...commonHostFacts,
      member: memberOrSearchedLocations,
      role: 'member',
      searched: [],
      cause: undefined,
    };
  const noMemberExplanation = await explainMissingMember(hostFileSystem, options);
  return {
    ...commonHostFacts,
    member: undefined,
    role: await detectNonMemberHostRole(context),
    searched: memberOrSearchedLocations.searched,
    cause: noMemberExplanation,
  };
}

async function detectNonMemberHostRole({ hostFileSystem, signal }: HostContext): Promise<HostFacts['role']> {
  if ((await findApiServer(hostFileSystem)) !== undefined) return 'api-server';
  if (await existsOnHost(hostFileSystem, '/etc/kubernetes/kubelet.conf')) return 'worker';
  return runsOnHostItself(hostFileSystem) && (await runOnHost('kubeadm', ['version'], signal)).ok
    ? 'blank'
    : 'unknown';
}

const LOG_IN_USE: Probe = { answer: 'unknown', reason: 'etcd is writing to it' };

/** Reads the member's data and probes its cluster. @param snapshot if given, it is compared with the data */
export async function inspectMember(
  context: HostContext,
  member: RecoverableMember,
  snapshot?: OpenedSnapshot,
): Promise<MemberState> {
  const { hostFileSystem, report, signal } = context;
  report.waitingFor("reading etcd's data");
  const peer = (await probePeers(context, member, [member]))[0]!;
  const cluster = await probeOwnCluster(context, member);
  const memberData = await readHostMemberData(hostFileSystem, member);
  const knownMembers = typeof memberData === 'string' ? [] : memberData.members;
  const liveClusterFields = {
    peer,
    cluster: cluster instanceof EtcdError ? undefined : cluster,
    hasQuorum: await probeQuorum(context, member, { cluster, peer, knownMembers }),
    isLogIntact: cluster instanceof EtcdError ? await isMemberLogIntact(hostFileSystem, member) : LOG_IN_USE,
    expiredCertificates: await describeExpiredCertificates(
      hostFileSystem,
      member,
      cluster instanceof EtcdError ? cluster : undefined,
    ),
    fullDisks: await findFullDisks(hostFileSystem, member),
    etcdctl: await formatEtcdctlCommand(context, member),
  };
  if (typeof memberData === 'string')
    return { ...liveClusterFields, data: memberData, differences: undefined };
  // The function is dropped so that the result can be sent over ssh.
  const { compareKeysWithSnapshot, ...serializableMemberData } = memberData;
  const keyDiffAgainstBackup =
    snapshot &&
    (await compareKeysWithSnapshot(snapshot, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      // A snapshot that is corrupt or in cold storage must not block a recovery from the member.
      if (!isKlosetError(error)) throw error;
      return undefined;
    }));
  return { ...liveClusterFields, data: serializableMemberData, differences: keyDiffAgainstBackup };
}

/**
 * Chooses the address of a blank host: an old member's address if the host has one, or else its own address in the network that leads
 * to the first of them. No packet is sent.
 */
export async function chooseAddress(oldAddresses: readonly string[]): Promise<string> {
  const ownAddresses = listOwnAddresses();
  const reusableOldAddress = oldAddresses.find((address) => ownAddresses.includes(address));
  if (reusableOldAddress !== undefined) return reusableOldAddress;
  const routeLookupSocket = createSocket(isIPv6(oldAddresses[0]!) ? 'udp6' : 'udp4');
  try {
    // The name of a lost host may no longer resolve. An address for documentation selects the default route.
    const { address } = await lookup(oldAddresses[0]!, isIPv6(oldAddresses[0]!) ? 6 : 4).catch(() => ({
      address: '192.0.2.1',
    }));
    routeLookupSocket.connect(2380, address);
    await once(routeLookupSocket, 'connect');
    return routeLookupSocket.address().address;
  } finally {
    routeLookupSocket.close();
  }
}

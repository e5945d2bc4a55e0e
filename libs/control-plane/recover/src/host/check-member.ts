import { type EtcdClient, EtcdError, type Member, type MemberHash } from '@etcd-kloset/etcd';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { hashBumpedDatabase } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { disarmRestoredAlarms } from './disarm-restored-alarms.ts';
import { type Journal, parseJournalPlan } from './journal.ts';
import { connectToMemberOrReturnError, isConnectionSettingsError } from './member-connection.ts';
import { isSameMember, computeQuorumSize } from './members.ts';
import { fetchClusterInfoFromPeerPort, isPeerPortListening, resolveTlsPaths } from './probe-peer-ports.ts';

/**
 * How long etcd may take to start. The kubelet may need a second attempt, and etcd reads its whole database
 * at startup.
 */
const START_MS = 300_000;
/** How long to wait for the members to find each other and elect a leader, which normally takes seconds. */
const ELECTION_MS = 60_000;
const POLL_MS = 250;
const DATABASE_READ_ATTEMPTS = 3;

type Expected = NonNullable<Journal['expected']>;

/**
 * Waits until etcd serves, if a quorum of members is recovered, and compares its data with the snapshot.
 * Without a quorum a new member answers no client, so only its peer port shows that it runs.
 *
 * @throws RecoverError `recover.not-serving`, `recover.not-equal`
 */
export async function checkMemberRecoveredHostByHost(
  context: HostContext,
  journal: Journal,
): Promise<Partial<Journal>> {
  const { report, signal } = context;
  const { host } = journal;
  const { members, madeOn: planCreatorName } = parseJournalPlan(journal);
  const quorumSize = computeQuorumSize(members.size);
  report.waitingFor('etcd is starting');
  await pollUntil(() => isPeerPortListening(members.get(host.name)!), {
    intervalMs: POLL_MS,
    timeoutMs: START_MS,
    onTimeout: () => Promise.reject(notServingError(`etcd did not start on ${host.name}`)),
    signal,
  });
  const otherMembers = [...members].filter(([name]) => name !== host.name);
  const { recovered: recoveredNames, unknown: namesWithUnknownCluster } = await findRecoveredMembers(
    context,
    journal,
    otherMembers,
  );
  const unrecoveredNames = otherMembers
    .map(([name]) => name)
    .filter((name) => !recoveredNames.includes(name));
  // Count members whose cluster is unknown as recovered, because they may be, unless this host is the first to be recovered.
  const recoveredCount =
    recoveredNames.length + (planCreatorName === host.name ? 0 : namesWithUnknownCluster.length);
  if (recoveredCount + 1 < quorumSize) {
    report.note(
      `etcd is running here, and will serve once ${quorumSize} of the ${members.size} members are recovered. Recover ${unrecoveredNames.join(' and ')} next. ` +
        'The host that completes the quorum compares the data with the snapshot',
    );
    return { before: [], isServing: false };
  }
  const clientOrError = await connectToMemberOrReturnError(context, journal, {
    retryTimeoutMs: otherMembers.length === 0 ? START_MS : ELECTION_MS,
    mayUseOtherMembers: true,
  });
  if (!(clientOrError instanceof EtcdError))
    return verifyHashesAndDisarmAlarms(clientOrError, journal, context);
  if (isConnectionSettingsError(clientOrError)) {
    // etcd would refuse a retry too, so only warn, and let the recovery go on to start the API server.
    report.warn(
      `etcd is running, but it refused the connection, so check it yourself with etcdctl. ${clientOrError.message}`,
    );
    return { before: [] };
  }
  if (otherMembers.length === 0 || clientOrError.code === 'etcd.different-clusters')
    throw notServingError(`etcd is running but not serving: ${clientOrError.message}`);
  report.warn(
    `etcd is running here but not serving yet. Of the other members, ${recoveredNames.length} are recovered and ${namesWithUnknownCluster.length} did not report their cluster. If they are all recovered, read the log of etcd`,
  );
  return { before: [], isServing: false };
}

/**
 * Like {@link checkMemberRecoveredHostByHost}, for members that were all started together. Each is compared with the snapshot on
 * its own host.
 *
 * @throws RecoverError `recover.not-serving`, `recover.not-equal`
 */
export async function checkMemberStartedWithOthers(
  context: HostContext,
  journal: Journal,
): Promise<Partial<Journal>> {
  const { host, expected: expectedHashKv, alarms = [] } = journal;
  const plannedMemberNames = [...parseJournalPlan(journal).members.keys()];
  // The order is recorded for a later host-by-host undo, which goes through the members in reverse.
  const precedingNames = plannedMemberNames.slice(0, plannedMemberNames.indexOf(host.name));
  const clientOrError = await connectToMemberOrReturnError(context, journal, { retryTimeoutMs: START_MS });
  if (clientOrError instanceof EtcdError) {
    if (!isConnectionSettingsError(clientOrError))
      throw notServingError(`etcd is not serving: ${clientOrError.message}`);
    context.report.warn(`etcd runs, but refused the comparison with the snapshot: ${clientOrError.message}`);
    return { before: precedingNames };
  }
  try {
    const listedMembers = await clientOrError.members();
    const ownMember = listedMembers.find((member) => isSameMember(member, host))!;
    if (expectedHashKv !== undefined)
      await verifyHashMatchesSnapshot(clientOrError, ownMember, host.dataDir, expectedHashKv, context);
    return {
      before: precedingNames,
      isServing: true,
      alarms: await disarmRestoredAlarms(clientOrError, listedMembers, alarms, context.report),
    };
  } finally {
    clientOrError.close();
  }
}

/**
 * Finds the other members that are already recovered, which report the same cluster id as this host's etcd.
 */
async function findRecoveredMembers(
  { hostFileSystem }: HostContext,
  { host, plan: recoveryPlanText }: Journal,
  otherMembers: readonly (readonly [name: string, peerUrls: readonly string[]])[],
): Promise<{ readonly recovered: readonly string[]; readonly unknown: readonly string[] }> {
  const tls = resolveTlsPaths(hostFileSystem, host.tls);
  const ownClusterInfo = await fetchClusterInfoFromPeerPort(
    parseJournalPlan({ plan: recoveryPlanText }).members.get(host.name)!,
    tls,
  );
  const memberRecoveryStates = await Promise.all(
    otherMembers.map(async ([name, urls]) => {
      const peerClusterInfo = await fetchClusterInfoFromPeerPort(urls, tls);
      if (ownClusterInfo === undefined || peerClusterInfo === undefined)
        return { name, is: (await isPeerPortListening(urls)) ? 'unknown' : 'off' };
      return { name, is: peerClusterInfo.clusterId === ownClusterInfo.clusterId ? 'recovered' : 'old' };
    }),
  );
  const listNamesWithState = (state: string): string[] =>
    memberRecoveryStates.flatMap((answer) => (answer.is === state ? [answer.name] : []));
  return { recovered: listNamesWithState('recovered'), unknown: listNamesWithState('unknown') };
}

async function verifyHashesAndDisarmAlarms(
  client: EtcdClient,
  { host, expected: expectedHashKv, alarms = [] }: Journal,
  context: HostContext,
): Promise<Partial<Journal>> {
  try {
    const listedMembers = await client.members();
    const ownMember = listedMembers.find((member) => isSameMember(member, host))!;
    if (expectedHashKv !== undefined)
      await verifyHashMatchesSnapshot(client, ownMember, host.dataDir, expectedHashKv, context);
    // A member has client URLs only once it has started.
    const startedMembers = listedMembers.filter(
      ({ name, clientUrls }) => name !== host.name && clientUrls.length > 0,
    );
    if (startedMembers.length > 0)
      await verifyHashMatchesOtherMembers(client, ownMember, startedMembers, context);
    const remainingAlarms = await disarmRestoredAlarms(client, listedMembers, alarms, context.report);
    return { before: startedMembers.map(({ name }) => name), isServing: true, alarms: remainingAlarms };
  } finally {
    client.close();
  }
}

function notServingError(message: string): RecoverError {
  return new RecoverError('recover.not-serving', message, {
    advice: 'Read the log of etcd (`crictl logs` or `journalctl`).',
  });
}

async function verifyHashMatchesSnapshot(
  client: EtcdClient,
  member: Member,
  dataDir: string,
  expectedHashKv: Expected,
  { hostFileSystem, report }: HostContext,
): Promise<void> {
  const memberHash = await fetchHashAtRevision(client, member, expectedHashKv).catch((error: unknown) => {
    if (error instanceof EtcdError) return error;
    throw error;
  });
  const hash =
    memberHash === undefined || memberHash instanceof EtcdError
      ? await readHashFromDatabase(
          resolveHostPath(hostFileSystem, `${dataDir}/member/snap/db`).here,
          expectedHashKv,
        )
      : memberHash.hash;
  if (hash === undefined) {
    const reason =
      memberHash instanceof EtcdError ? memberHash.message : 'clients have already written to it';
    report.warn(`the data in etcd could not be compared with the snapshot: ${reason}`);
    return;
  }
  if (hash !== expectedHashKv.hash) {
    throw new RecoverError(
      'recover.not-equal',
      `the data in etcd differs from the snapshot: its HashKV is ${hash} instead of ${expectedHashKv.hash}`,
      {
        advice:
          'The clients that the recovery has stopped stay stopped. Check the disk of this host, run `recover --undo`, and try another snapshot.',
      },
    );
  }
  report.note(`the data in etcd matches the snapshot: HashKV ${hash} at revision ${expectedHashKv.revision}`);
}

/** etcd can overwrite a page while it is read. A read is therefore repeated until it gives the expected hash, or one hash twice. */
async function readHashFromDatabase(file: string, expected: Expected): Promise<number | undefined> {
  let previousHash: number | undefined;
  for (let attempt = 0; attempt < DATABASE_READ_ATTEMPTS; attempt++) {
    const hash = await hashBumpedDatabase(file, expected.revision).catch(() => undefined);
    if (hash !== undefined && (hash === expected.hash || hash === previousHash)) return hash;
    previousHash = hash;
  }
  return undefined;
}

/**
 * Compares the other members with this one. Members that were recovered before there was a quorum have not
 * been compared yet.
 */
async function verifyHashMatchesOtherMembers(
  client: EtcdClient,
  ownMember: Member,
  otherMembers: readonly Member[],
  { report }: HostContext,
): Promise<void> {
  const matchingMemberNames = [ownMember.name];
  try {
    const { hash, revision, compactRevision } = await client.hashKV(ownMember, 0n);
    const hashAndCompactRevisions = {
      revision: Number(revision),
      compactRevision: Math.max(0, Number(compactRevision)),
    };
    for (const member of otherMembers) {
      const memberHash = await fetchHashAtRevision(client, member, hashAndCompactRevisions);
      if (memberHash === undefined) continue;
      if (memberHash.hash !== hash) {
        throw new RecoverError(
          'recover.not-equal',
          `${member.name} and ${ownMember.name} have different data: their HashKV at revision ${revision} is ${memberHash.hash} and ${hash}`,
          {
            advice: `Check the disks of both hosts. Then recover ${member.name} again, or rejoin it with --rejoin.`,
          },
        );
      }
      matchingMemberNames.push(member.name);
    }
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    report.warn(`the members could not all be compared with each other: ${error.message}`);
  }
  if (matchingMemberNames.length > 1) report.note(`${matchingMemberNames.join(' and ')} have the same data`);
}

/**
 * Returns a member's hash at `revision`, even if clients have written since. Returns undefined if the hash is
 * not comparable, as after a bump and a later write: for a compaction revision, etcd answers with the hash
 * from before that compaction.
 */
export async function fetchHashAtRevision(
  client: EtcdClient,
  member: Member,
  { revision, compactRevision }: Pick<Expected, 'revision' | 'compactRevision'>,
): Promise<MemberHash | undefined> {
  const currentHash = await client.hashKV(member, 0n);
  if (currentHash.revision === BigInt(revision)) return currentHash;
  const memberHash = await client.hashKV(member, BigInt(revision));
  // etcd reports -1 if it has never compacted.
  return Math.max(0, Number(memberHash.compactRevision)) === compactRevision ? memberHash : undefined;
}

import {
  connectEtcd,
  EtcdError,
  type Alarm,
  type EtcdClient,
  type EtcdConnection,
  type Member,
  type MemberStatus,
} from '@etcd-kloset/etcd';
import { preferAbortReason } from '@etcd-kloset/snapshot-io';

/** The current status of a cluster as plain data. etcd's 64-bit integers are converted to numbers. */
export interface ClusterProbe {
  /** etcd's cluster id, in hexadecimal. */
  readonly clusterId: string;
  /** Whether a quorum of the voters answered. */
  readonly quorum: boolean;
  /** The cluster's revision, agreed on by a quorum; undefined when it could not be read. */
  readonly revision: number | undefined;
  /** The leader's id, as most of the members that answered see it. */
  readonly leader: string | undefined;
  /** Sorted by name, then by id. */
  readonly members: readonly MemberProbe[];
  /** The active alarms; undefined if they could not be listed. */
  readonly alarms: readonly Alarm[] | undefined;
  /** Errors of the cluster-wide requests. */
  readonly errors: readonly ProbeError[];
  /** Set if this user lacks the root role, which etcd requires for snapshots. */
  readonly accessError?: EtcdError | undefined;
}

interface MemberProbe {
  readonly id: string;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly learner: boolean;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** Undefined if the member did not answer. */
  readonly status: MemberHealth | undefined;
  /** Why the member did not answer. */
  readonly error: ProbeError | undefined;
  /** For a member that did not answer: whether another member is connected to it. Undefined if that is unknown. */
  readonly isSeenByPeers?: boolean | undefined;
  readonly alarms: readonly Alarm['type'][];
}

interface MemberHealth {
  /** The endpoint that answered. */
  readonly endpoint: string;
  readonly version: string;
  /** Undefined before etcd 3.6. */
  readonly storageVersion: string | undefined;
  /** The size of the database file, and how much of it is in use, in bytes. */
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly leads: boolean;
  /** The leader's id as this member sees it. */
  readonly leader: string | undefined;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly revision: number;
  /** The errors that the member reports in its status. */
  readonly errors: readonly string[];
}

interface ProbeError {
  readonly code: string;
  readonly message: string;
  readonly advice: string | undefined;
}

/**
 * Requests the status of every member, and the cluster's alarms and revision. An unavailable member or a lost
 * quorum is reported in the result and does not throw.
 * @throws EtcdError when no endpoint can be used or the members cannot be listed; the signal's reason
 */
export async function probeCluster(connection: EtcdConnection, signal?: AbortSignal): Promise<ClusterProbe> {
  let client: EtcdClient | undefined;
  try {
    client = await connectEtcd({ ...connection, signal: signal ?? connection.signal });
    return await probeWithClient(client);
  } catch (error) {
    throw preferAbortReason(error, signal);
  } finally {
    client?.close();
  }
}

async function probeWithClient(client: EtcdClient): Promise<ClusterProbe> {
  const [members, alarmsOrError, revision, rootPermissionCheckResult] = await Promise.all([
    client.members(),
    catchEtcdError(client.alarms()),
    catchEtcdError(client.linearizableRevision()),
    // This request tests the user's permissions, because it needs the root role just as a snapshot does.
    catchEtcdError(client.hasUsersOrRoles()),
  ]);
  const memberStatuses = await Promise.all(
    members.map(async (member) => ({ member, status: await catchEtcdError(client.status(member)) })),
  );
  const activeAlarms = alarmsOrError instanceof EtcdError ? undefined : alarmsOrError;
  // A successful read of either the revision or the alarms proves a quorum. One is enough, because this user may not
  // be permitted to read the revision.
  const quorum = !(revision instanceof EtcdError) || !(alarmsOrError instanceof EtcdError);
  const answering = memberStatuses.flatMap(({ member, status }) =>
    status instanceof EtcdError ? [] : member,
  );
  const activePeers =
    quorum && answering.length < members.length ? await readActivePeers(client, answering) : undefined;
  return {
    clusterId: client.clusterId,
    quorum,
    revision: revision instanceof EtcdError ? undefined : Number(revision),
    leader: findLeader(memberStatuses.map(({ status }) => status)),
    members: memberStatuses
      .map(({ member, status }) => toMemberProbe(member, status, activeAlarms ?? [], activePeers))
      .sort((a, b) => (a.name < b.name || (a.name === b.name && a.id < b.id) ? -1 : 1)),
    alarms: activeAlarms,
    errors: [revision, alarmsOrError].filter((each) => each instanceof EtcdError).map(toProbeError),
    accessError:
      rootPermissionCheckResult instanceof EtcdError &&
      ['etcd.auth', 'etcd.permission-denied'].includes(rootPermissionCheckResult.code)
        ? rootPermissionCheckResult
        : undefined,
  };
}

/** @returns the ids that any of the members is connected to, or undefined if none of them serves its metrics */
async function readActivePeers(
  client: EtcdClient,
  members: readonly Member[],
): Promise<string[] | undefined> {
  const answers = await Promise.all(members.map((member) => catchEtcdError(client.readActivePeers(member))));
  const lists = answers.filter((answer) => Array.isArray(answer));
  return lists.length === 0 ? undefined : lists.flat();
}

async function catchEtcdError<Value>(request: Promise<Value>): Promise<Value | EtcdError> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof EtcdError && error.code !== 'etcd.cancelled') return error;
    throw error;
  }
}

function toMemberProbe(
  { id, name, isLearner, clientUrls, peerUrls }: Member,
  status: MemberStatus | EtcdError,
  alarms: readonly Alarm[],
  activePeers: readonly string[] | undefined,
): MemberProbe {
  const hasFailed = status instanceof EtcdError;
  return {
    id,
    name,
    learner: isLearner,
    clientUrls,
    peerUrls,
    status: hasFailed ? undefined : toMemberHealth(status),
    error: hasFailed ? toProbeError(status) : undefined,
    isSeenByPeers: hasFailed ? activePeers?.includes(id) : undefined,
    // An alarm with member id 0 applies to all members.
    alarms: alarms.filter(({ memberId }) => memberId === id || memberId === '0').map(({ type }) => type),
  };
}

function toMemberHealth(status: MemberStatus): MemberHealth {
  return {
    endpoint: status.endpoint,
    version: status.version,
    storageVersion: status.storageVersion === '' ? undefined : status.storageVersion,
    dbSize: status.dbSize,
    dbSizeInUse: status.dbSizeInUse,
    leads: status.leader === status.memberId,
    leader: status.leader,
    raftTerm: Number(status.raftTerm),
    raftIndex: Number(status.raftIndex),
    raftAppliedIndex: Number(status.raftAppliedIndex),
    revision: Number(status.revision),
    errors: status.errors,
  };
}

/** Returns the leader that most members report. They learn of an election at different times. */
function findLeader(statuses: readonly (MemberStatus | EtcdError)[]): string | undefined {
  const reportCountByLeader = new Map<string, number>();
  for (const status of statuses) {
    if (status instanceof EtcdError || status.leader === undefined) continue;
    reportCountByLeader.set(status.leader, (reportCountByLeader.get(status.leader) ?? 0) + 1);
  }
  return [...reportCountByLeader].sort(([, a], [, b]) => b - a)[0]?.[0];
}

function toProbeError({ code, message, advice }: EtcdError): ProbeError {
  return { code, message, advice };
}

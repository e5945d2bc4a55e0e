import { type EtcdClient, EtcdError, findFullestMember, type RankedMember } from '@etcd-kloset/etcd';
import { type DatabaseUsage, type SnapshotSummary } from '@etcd-kloset/kloset';
import { getMemberLabel } from './spool-snapshot-stream.ts';

/** Builds the description of the source cluster for a snapshot's summary. */
export async function describeSourceCluster(
  client: EtcdClient,
  { member, status }: RankedMember,
  rankedMembers: readonly RankedMember[],
): Promise<SnapshotSummary['etcd']> {
  // The Raft index is taken from the leader. Any other member may be behind, which would look like a rollback.
  const leaderStatus = rankedMembers.find(
    ({ member: { id }, status: memberStatus }) => memberStatus?.leader === id,
  )?.status;
  return {
    clusterId: client.clusterId,
    raftIndex: leaderStatus && Number(leaderStatus.raftIndex),
    member: getMemberLabel(member),
    memberId: member.id,
    endpoint: status?.endpoint,
    version: status?.version,
    storageVersion: status?.storageVersion === '' ? undefined : status?.storageVersion,
    // A restore builds the new cluster from this list, so a proxy must not appear in it.
    members: rankedMembers
      .filter(({ member }) => member.isProxy !== true)
      .map(({ member: { id, name, isLearner, peerUrls } }) => ({
        id,
        name,
        learner: isLearner,
        peerUrls: [...peerUrls],
      })),
    alarms: rankedMembers.flatMap(({ member: { id }, alarms }) =>
      alarms.map((alarm) => ({ memberId: id, alarm })),
    ),
    database: await readDatabaseUsage(client, rankedMembers),
  };
}

/** The first member to reach its quota stops all writes. */
async function readDatabaseUsage(
  client: EtcdClient,
  rankedMembers: readonly RankedMember[],
): Promise<DatabaseUsage | undefined> {
  const fullestMember = findFullestMember(rankedMembers);
  if (fullestMember?.status === undefined) return undefined;
  const { dbSize: bytes, dbSizeInUse: bytesInUse } = fullestMember.status;
  try {
    const quotaBytes = await client.readQuotaBytes(fullestMember.member);
    return quotaBytes === undefined ? undefined : { bytes, bytesInUse, quotaBytes };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return undefined;
  }
}

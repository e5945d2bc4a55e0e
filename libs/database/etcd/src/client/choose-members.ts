import { type EtcdClient } from './client.ts';
import { type Alarm, type Member, type MemberStatus } from './member-types.ts';
import { EtcdError } from './etcd-error.ts';
import { type MemberView, rankMembers, type RankedMember } from './rank-members.ts';

/**
 * Reads the status of every member and ranks the members as snapshot sources, best first. Unusable members,
 * such as those that do not answer, come last with `excluded` set.
 *
 * @throws EtcdError if the members cannot be listed
 */
export async function rankSnapshotSources(client: EtcdClient): Promise<RankedMember[]> {
  const [members, alarms] = await Promise.all([client.members(), readAlarms(client)]);
  const membersWithStatus = await Promise.all(members.map((member) => readMemberStatus(client, member)));
  return rankMembers(membersWithStatus, alarms);
}

async function readMemberStatus(client: EtcdClient, member: Member): Promise<MemberView> {
  return { member, status: await catchEtcdError(client.status(member)) };
}

function readAlarms(client: EtcdClient): Promise<Alarm[] | EtcdError> {
  return catchEtcdError(client.alarms());
}

async function catchEtcdError<Value extends MemberStatus | Alarm[]>(
  request: Promise<Value>,
): Promise<Value | EtcdError> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof EtcdError && error.code !== 'etcd.cancelled') return error;
    throw error;
  }
}

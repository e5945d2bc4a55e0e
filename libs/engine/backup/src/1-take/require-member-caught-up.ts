import { pollUntil, withTimeoutOr } from '@etcd-kloset/timing';
import { type EtcdClient, type RankedMember } from '@etcd-kloset/etcd';
import { type Observer, SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/**
 * How long to wait for a lagging member. A healthy member catches up with the leader well within this time, and a
 * slower one should not get the extra load of a backup.
 */
const CATCH_UP_MS = 2_000;
const POLL_MS = 50;

/**
 * Checks that a member has reached the cluster's revision before its database is read. A member that is
 * behind gets a short time to catch up.
 *
 * @param quorumRevision the cluster's revision according to a quorum, or undefined without a quorum
 * @throws SnapshotOperationError `backup.behind`; EtcdError
 */
export async function waitForMemberToCatchUp(
  client: Pick<EtcdClient, 'status'>,
  { member, status }: RankedMember,
  quorumRevision: bigint | undefined,
  { note }: Observer,
): Promise<void> {
  let revision = status?.revision ?? 0n;
  if (quorumRevision === undefined || revision >= quorumRevision) return;
  const name = member.name === '' ? member.id : member.name;
  const deadlineMs = Date.now() + CATCH_UP_MS;
  let isLagReported = false;
  const hasCaughtUp = async (): Promise<boolean> => {
    const newStatus = await withTimeoutOr(
      client.status(member),
      Math.max(0, deadlineMs - Date.now()),
      () => undefined,
    );
    revision = newStatus?.revision ?? revision;
    if (revision >= quorumRevision) return true;
    if (newStatus === undefined || Date.now() > deadlineMs) {
      throw new SnapshotOperationError(
        'backup.behind',
        `member ${name} is behind: it is at revision ${revision.toString()}, the cluster was already at ${quorumRevision.toString()}`,
        { advice: 'Check the disk, network and load of this member.', retryable: true },
      );
    }
    // The member's first status is slightly older than the cluster's revision, so report a lag only after reading the
    // status a second time.
    if (!isLagReported) note?.(`member ${name} is behind: waiting for it to catch up`);
    isLagReported = true;
    return false;
  };
  await pollUntil(hasCaughtUp, { intervalMs: POLL_MS });
}

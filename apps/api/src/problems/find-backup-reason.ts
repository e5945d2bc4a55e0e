/* Decides when the result of a test of etcd calls for a backup before the next scheduled one. */
import { type ClusterProbe } from '@etcd-kloset/backup';
import { API_REPORTER, type ClusterReading, isConfirmedObstacle, isStateUnknown } from '@etcd-kloset/health';

type Stored = Pick<ClusterReading['stored'], 'newest' | 'changeLog' | 'readiness' | 'lastFailure'>;

/**
 * @param stored a reading whose newest snapshot is older than the test
 * @returns a sentence, or undefined if the schedule is enough
 */
export function findBackupReason(
  probe: ClusterProbe,
  { newest, changeLog, readiness, lastFailure }: Stored,
): string | undefined {
  if (newest === undefined || probe.accessError !== undefined) return undefined;
  const obstacle = readiness?.obstacles.find(({ host }) => host === API_REPORTER);
  if (!probe.quorum) {
    if (obstacle?.quorumLoss === undefined || !isConfirmedObstacle(obstacle)) return undefined;
    const revision = Math.max(0, ...probe.members.map(({ status }) => status?.revision ?? 0));
    // The snapshot of a member that was cut off earlier would become `latest`, although the store has newer data.
    const isNewest = revision > newest.revision && revision >= (changeLog?.revision ?? 0);
    return isNewest && newest.time < obstacle.since ? 'etcd has lost its quorum.' : undefined;
  }
  if (newest.source === 'cluster' && newest.etcd.clusterId !== undefined) {
    // Only a backup can tell a recovery from a loss of the data.
    if (probe.clusterId !== newest.etcd.clusterId) return `etcd has the new cluster id ${probe.clusterId}.`;
    if ((probe.revision ?? Infinity) < newest.revision) return "etcd's revision has gone back.";
  }
  if (newest.etcd.lackedQuorum === true) return 'etcd has a quorum again.';
  const wasSilent =
    (obstacle !== undefined && isStateUnknown(obstacle) && newest.time < obstacle.since) ||
    (lastFailure !== undefined && isStateUnknown(lastFailure));
  return wasSilent ? 'The join jobs are connected again.' : undefined;
}

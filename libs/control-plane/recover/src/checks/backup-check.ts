import { describeError, isKlosetError, formatTime, PROGRAM, formatNameList } from '@etcd-kloset/errors';
import {
  type Cluster,
  isBackdatedId,
  listClusterObjects,
  readSummary,
  judgeBackup,
} from '@etcd-kloset/kloset';
import { type Check } from '../check-result.ts';

/**
 * How many of the newest snapshots are examined. A snapshot taken with a wrong clock can sort after the new
 * one.
 */
const NEWEST_SNAPSHOT_COUNT = 3;

/**
 * Checks that the store has a snapshot of the running etcd cluster. A recovered cluster has a new id, so older snapshots do not count.
 *
 * @param units the active backup units, each as "UNIT on HOST"
 */
export async function checkBackups(
  cluster: Cluster | undefined,
  etcdClusterId: string | undefined,
  units: readonly string[],
): Promise<Check> {
  const name = 'backups';
  if (cluster === undefined) {
    return { name, status: 'skipped', detail: 'give --store, --cluster and --key-file to check backups' };
  }
  if (cluster.store.storage.asOf !== undefined)
    return { name, status: 'skipped', detail: 'with --as-of, new backups are not visible' };
  if (etcdClusterId === undefined)
    return { name, status: 'skipped', detail: 'etcd did not report its cluster id' };
  let isBackedUpByServices = false;
  try {
    const { snapshots } = await listClusterObjects(cluster);
    for (const id of snapshots
      .filter((id) => !isBackdatedId(id))
      .slice(-NEWEST_SNAPSHOT_COUNT)
      .reverse()) {
      const summary = await readSummary(cluster, id);
      const { etcd, time, proof, attachments } = summary;
      // Only the services encrypt host files before they are attached.
      isBackedUpByServices ||= attachments.some(
        ({ wholePath, encrypted }) => wholePath === true && encrypted === true,
      );
      if (etcd.clusterId !== etcdClusterId || judgeBackup(summary) !== undefined) continue;
      return {
        name,
        status: 'passed',
        detail: `snapshot ${id} of ${formatTime(time)} (${proof === 'proven' ? 'verified' : 'unverified'}) is a backup of this etcd cluster`,
      };
    }
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    const remedy = `Run \`${PROGRAM} check\`.`;
    return { name, status: 'failed', detail: `the store cannot be read: ${describeError(error)}`, remedy };
  }
  const detail = 'the store has no usable snapshot of this etcd cluster yet';
  if (units.length > 0)
    return {
      name,
      status: 'failed',
      detail,
      remedy: `Read the log of ${formatNameList(units)} (\`journalctl\`).`,
    };
  if (isBackedUpByServices) {
    const remedy =
      'The services resume the backups by themselves once the join jobs run again in this cluster. Then repeat this check.';
    return { name, status: 'warning', detail, remedy };
  }
  return {
    name,
    status: 'warning',
    detail: `${detail}, and no active backup timer was found on the checked hosts`,
    remedy:
      'If the services, a CronJob or another machine make the backups, start one now. If these hosts had the timer, install it again.',
  };
}

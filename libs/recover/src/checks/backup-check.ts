import { describeError, isKlosetError, formatTime, PROGRAM, formatNameList } from '@etcd-kloset/errors';
import { type Cluster, isBackdatedId, listClusterObjects, readSummary } from '@etcd-kloset/kloset';
import { type Check } from '../check-result.ts';

/**
 * How many of the newest snapshots are examined. A snapshot taken with a wrong clock can sort after the new
 * one.
 */
const NEWEST = 3;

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
  if (etcdClusterId === undefined)
    return { name, status: 'skipped', detail: 'etcd did not report its cluster id' };
  try {
    const { snapshots } = await listClusterObjects(cluster);
    for (const id of snapshots
      .filter((each) => !isBackdatedId(each))
      .slice(-NEWEST)
      .reverse()) {
      const { etcd, time, proof } = await readSummary(cluster, id);
      if (etcd.clusterId !== etcdClusterId || proof === 'mismatch') continue;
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
  return units.length > 0
    ? { name, status: 'failed', detail, remedy: `Read the log of ${formatNameList(units)} (\`journalctl\`).` }
    : {
        name,
        status: 'warning',
        detail: `${detail}, and no backup timer is active on the checked hosts`,
        remedy:
          'If another machine or a CronJob makes the backups, start one now. Otherwise install the timer again.',
      };
}

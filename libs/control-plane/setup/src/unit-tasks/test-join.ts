import { findNewestSnapshot, requireNextEpochNotStarted } from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { SetupError } from '../errors.ts';
import { probeStorePermissions } from '../probe-permissions.ts';
import { probeHost } from './probe-host.ts';
import { type UnitContext, withClusterInStore } from './unit-context.ts';

export interface JoinTest {
  /** The id of the etcd cluster in the newest snapshot. */
  readonly etcdClusterId?: string | undefined;
  /** Why the store cannot be reached. */
  readonly outage?: string | undefined;
}

/** Tests that this host could back up with the settings of a join file. It prints a `JoinTest` as JSON. */
export async function testJoin(context: UnitContext): Promise<boolean> {
  const { settings, storeAddress, report, signal } = context;
  const { obstacle } = await probeHost(context);
  if (obstacle !== undefined)
    throw new SetupError('setup.host-failed', obstacle.message, { advice: obstacle.advice });
  const result = await withClusterInStore(context, async (cluster): Promise<JoinTest> => {
    await requireNextEpochNotStarted(cluster.store, cluster.ring, report.warn);
    await probeStorePermissions(storeAddress, { extendsLocks: settings.extendsLocks, signal });
    const newest = await findNewestSnapshot(cluster, ({ source }) => source === 'cluster');
    return { etcdClusterId: newest?.etcd.clusterId };
  }).catch((error: unknown): JoinTest => {
    if (!isStorageError(error) || !error.retryable) throw error;
    return { outage: error.message };
  });
  report.print(JSON.stringify(result));
  return true;
}

import { isKlosetError } from '@etcd-kloset/errors';
import { findNewestSnapshot, requireNextEpochNotStarted } from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { pollUntil } from '@etcd-kloset/timing';
import { SetupError } from '../errors.ts';
import { requireBackupPermissions } from '../probe-permissions.ts';
import { type HostFacts, probeHost } from './probe-host.ts';
import { type UnitContext, withClusterInStore } from './unit-context.ts';

/** A provisioning script may reach `setup --join` while the new member is still starting. */
export const MEMBER_WAIT = { intervalMs: 3000, timeoutMs: 180_000 };
const TEMPORARY_CODES = ['etcd.no-leader', 'etcd.timeout', 'etcd.unreachable'];

export interface JoinTest {
  /** Set if the key works only until the overlap of a rotation ends. */
  readonly keyWarning?: string | undefined;
  /** The id of the etcd cluster in the newest snapshot. */
  readonly etcdClusterId?: string | undefined;
  /** Why the store cannot be reached. */
  readonly outage?: string | undefined;
}

/** Tests that this host could back up with the settings of a join file. It prints a `JoinTest` as JSON. */
export async function testJoin(context: UnitContext): Promise<boolean> {
  const { settings, storeAddress, report, signal } = context;
  const probeUnlessStarting = (): Promise<HostFacts | false> =>
    probeHost(context).then((facts) => !TEMPORARY_CODES.includes(facts.obstacle?.code ?? '') && facts);
  const { obstacle } = await pollUntil(probeUnlessStarting, {
    ...MEMBER_WAIT,
    onTimeout: () => probeHost(context),
    signal,
  });
  if (obstacle !== undefined)
    throw new SetupError('setup.host-failed', obstacle.message, { advice: obstacle.advice });
  const result = await withClusterInStore(context, async (cluster): Promise<JoinTest> => {
    let keyWarning: string | undefined;
    await requireNextEpochNotStarted(cluster.store, cluster.ring, (warning) => (keyWarning = warning));
    await requireBackupPermissions(storeAddress, { extendsLocks: settings.extendsLocks, signal });
    const newest = await findNewestSnapshot(cluster, ({ source }) => source === 'cluster');
    return { etcdClusterId: newest?.etcd.clusterId, keyWarning };
  }).catch((error: unknown): JoinTest => {
    if (isKlosetError(error) && error.code === 'key.ended')
      throw new SetupError('setup.host-failed', error.message, {
        advice: 'Run `etcd-kloset setup` for all hosts with the owner key, and then write a new join file.',
      });
    if (!isStorageError(error) || !error.retryable) throw error;
    return { outage: error.message };
  });
  report.print(JSON.stringify(result));
  return true;
}

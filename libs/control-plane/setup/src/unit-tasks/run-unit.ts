/*
 * The tasks of the systemd units that `setup` installs. Every host of a cluster has the same units, which read the
 * store to see what work is still due.
 */
import { type Evidence, recordBackupFailure } from '@etcd-kloset/health';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { Channel } from '@etcd-kloset/notify';
import { redactUrl } from '@etcd-kloset/storage';
import { type BackupRequest, findOpenBackupRequest, toTaskFailure } from '@etcd-kloset/tasks';
import { toChannelSettings } from '../host-settings.ts';
import { probeStorePermissions } from '../probe-permissions.ts';
import { backUpIfDue, takeRequestedBackup } from './backups.ts';
import { type FailedTask, runDueMaintenance } from './maintenance.ts';
import { isReportedAsOutage, notifyChannelsOfUnitOutcome, runMonitoringRound } from './notifications.ts';
import { followOrStandBy } from './standby.ts';
import { readEtcdClusterId, type UnitContext, withClusterInStore } from './unit-context.ts';

/** Each task resolves to whether it has succeeded. */
export const UNIT_TASKS: ReadonlyMap<string, (context: UnitContext) => Promise<boolean>> = new Map([
  ['backup', backUp],
  ['follow', followOrStandBy],
  ['status', monitorAndAnswerRequests],
  ['maintenance', maintainStore],
  ['test-access', testAccess],
  ['test-notification', sendTestNotifications],
]);

async function backUp(context: UnitContext): Promise<boolean> {
  const { clusterName = '', storeAddress } = context;
  const failure = await backUpIfDue(context);
  const lastFailure = failure && { ...failure, at: new Date().toISOString() };
  const evidence: Evidence = {
    clusters: [
      { name: clusterName, store: redactUrl(storeAddress), policy: {}, backups: undefined, lastFailure },
    ],
    stores: [],
  };
  // The status unit reports an outage of the store and every stored failure, once for all hosts.
  if (failure !== undefined && (await isReportedAsOutage(context, failure.code))) return false;
  const storeError =
    lastFailure &&
    (await withClusterInStore(context, (opened) => recordBackupFailure(opened, lastFailure)).then(
      () => undefined,
      toTaskFailure,
    ));
  if (storeError !== undefined && (await isReportedAsOutage(context, storeError.code))) return false;
  await notifyChannelsOfUnitOutcome(context, storeError && evidence);
  return failure === undefined;
}

async function maintainStore(context: UnitContext): Promise<boolean> {
  const failedTasks = await runDueMaintenance(context);
  // The status unit reports these failures, but only an etcd member has one.
  const unreported: FailedTask[] = [];
  for (const task of failedTasks)
    if (
      context.settings.role !== 'member' ||
      !(task.isStored || (await isReportedAsOutage(context, task.code)))
    )
      unreported.push(task);
  const evidence = {
    clusters: [],
    stores: [{ name: redactUrl(context.storeAddress), failedTasks: unreported }],
  };
  await notifyChannelsOfUnitOutcome(context, unreported.length === 0 ? undefined : evidence);
  return failedTasks.length === 0;
}

/** Requests are found during the round, which lists the journal anyway. The backup follows the notifications. */
async function monitorAndAnswerRequests(context: UnitContext): Promise<boolean> {
  let request: BackupRequest | undefined;
  const areChannelsUpToDate = await runMonitoringRound(context, async (cluster, journal) => {
    request = await findOpenBackupRequest(cluster, journal);
  });
  if (request !== undefined) await takeRequestedBackup(context, request);
  return areChannelsUpToDate;
}

/** Tests that this host reaches etcd and can use the store. It prints, as JSON, whether the host can delete. */
async function testAccess(context: UnitContext): Promise<boolean> {
  const {
    settings: { role, extendsLocks },
    storeAddress,
    clusterName,
    report,
    signal,
  } = context;
  const canDelete = await probeStorePermissions(storeAddress, { extendsLocks, signal });
  if (role === 'member') {
    await readEtcdClusterId(context);
    await withClusterInStore(context, (cluster) => findNewestSnapshot(cluster, () => true));
  } else await context.withStore({ keyPurpose: 'read', clusterName, signal }, () => Promise.resolve());
  report.print(JSON.stringify(canDelete));
  return true;
}

async function sendTestNotifications({
  settings: { name, channels },
  report,
  signal,
}: UnitContext): Promise<boolean> {
  const results = await Promise.allSettled(
    channels.map((channel) => new Channel(toChannelSettings(channel)).sendTest(`setup on ${name}`, signal)),
  );
  for (const [index, result] of results.entries()) {
    if (result.status === 'fulfilled') continue;
    const { message, advice } = toTaskFailure(result.reason);
    report.warn(`${channels[index]!.name}: ${message} ${advice ?? ''}`);
  }
  return results.every(({ status }) => status === 'fulfilled');
}

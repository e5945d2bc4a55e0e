/*
 * The tasks of the systemd units that `setup` installs. Every host of a cluster has the same units, which read the
 * store to see what work is still due.
 */
import { type Evidence, recordBackupFailure, withdrawReadiness } from '@etcd-kloset/health';
import { findNewestSnapshot, readMonitoringRecord, updateMonitoringRecord } from '@etcd-kloset/kloset';
import { Channel } from '@etcd-kloset/notify';
import { redactUrl } from '@etcd-kloset/storage';
import { toTaskFailure } from '@etcd-kloset/tasks';
import { toChannelSettings } from '../host-settings.ts';
import { formatChannelFailureCode } from '../ping-pacer.ts';
import { probeStorePermissions } from '../probe-permissions.ts';
import { backUpIfDue, takeRequestedBackup } from './backups.ts';
import { type FailedTask, runDueMaintenance } from './maintenance.ts';
import { isReportedAsOutage, notifyChannelsOfUnitOutcome } from './notifications.ts';
import { HostRounds } from './host-rounds.ts';
import { runHostService } from './host-service.ts';
import { ignoreLookupError } from './failures.ts';
import { probeHost } from './probe-host.ts';
import { isOtherHostReady, parseRoster, removeHost, ROSTER_TOPIC } from './roster.ts';
import { testJoin } from './test-join.ts';
import { readEtcdClusterId, type UnitContext, withClusterInStore } from './unit-context.ts';

/** Each task resolves to whether it has succeeded. */
export const UNIT_TASKS: ReadonlyMap<string, (context: UnitContext) => Promise<boolean>> = new Map([
  ['backup', backUp],
  ['follow', runHostService],
  ['status', monitorAndAnswerRequests],
  ['maintenance', maintainStore],
  ['leave', leaveRoster],
  ['test-join', testJoin],
  ['test-access', testAccess],
  ['test-notification', sendTestNotifications],
]);

async function backUp(context: UnitContext): Promise<boolean> {
  const { clusterName = '', storeAddress } = context;
  const failure = await backUpIfDue(context);
  const lastFailure =
    failure === undefined || failure.snapshot !== undefined
      ? undefined
      : { ...failure, at: new Date().toISOString() };
  const evidence: Evidence = {
    clusters: [
      { name: clusterName, store: redactUrl(storeAddress), policy: {}, backups: undefined, lastFailure },
    ],
    stores: [],
  };
  // Monitoring reports an outage of the store and every stored failure.
  if (lastFailure !== undefined && (await isReportedAsOutage(context, lastFailure.code))) return false;
  if (lastFailure !== undefined && (await isLeftToOtherHost(context))) return false;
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

/** Monitoring reports a blocked host as a warning, and the timer of another host takes the snapshot. */
async function isLeftToOtherHost(context: UnitContext): Promise<boolean> {
  const record = await withClusterInStore(context, (cluster) =>
    readMonitoringRecord(cluster, ROSTER_TOPIC),
  ).catch(ignoreLookupError(context));
  return (
    isOtherHostReady(parseRoster(record), context.settings.name) &&
    (await probeHost(context)).obstacle !== undefined
  );
}

async function maintainStore(context: UnitContext): Promise<boolean> {
  const failedTasks = await runDueMaintenance(context);
  // Monitoring reports these failures, but it runs only on the cluster's hosts.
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

async function monitorAndAnswerRequests(context: UnitContext): Promise<boolean> {
  const { hasSucceeded, request } = await new HostRounds(context).run({ canFollow: false });
  if (request !== undefined) await takeRequestedBackup(context, request);
  return hasSucceeded;
}

/** Resolves the failures that this host's units have reported, and tells the other hosts that its installation is gone. */
async function leaveRoster(context: UnitContext): Promise<boolean> {
  const host = context.settings.name;
  const deliveries: boolean[] = [];
  for (const folder of context.environment['STATE_DIRECTORY']?.split(':') ?? [])
    deliveries.push(
      await notifyChannelsOfUnitOutcome({ ...context, environment: { STATE_DIRECTORY: folder } }, undefined),
    );
  await withClusterInStore(context, async (cluster) => {
    await updateMonitoringRecord(cluster, ROSTER_TOPIC, (record) => removeHost(parseRoster(record), host));
    await withdrawReadiness(cluster, host, new Date());
  });
  return !deliveries.includes(false);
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
    report.warn(
      `${channels[index]!.name}: ${message}${formatChannelFailureCode(result.reason)} ${advice ?? ''}`,
    );
  }
  return results.every(({ status }) => status === 'fulfilled');
}

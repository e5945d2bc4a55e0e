/*
 * The tasks of the systemd units that `setup` installs. Every host of a cluster has the same units, which read the
 * store to see what work is still due.
 */
import { type Evidence, recordBackupFailure } from '@etcd-kloset/health';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { Channel } from '@etcd-kloset/notify';
import {
  type HostSettings,
  probeStorePermissions,
  readHostSettings,
  toChannelSettings,
} from '@etcd-kloset/setup';
import { redactUrl } from '@etcd-kloset/storage';
import { type BackupRequest, findOpenBackupRequest } from '@etcd-kloset/tasks';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type runUnitOptions } from '../commands/setup.ts';
import { backUpIfDue, type FailedTask, runDueMaintenance } from '../host/due-tasks.ts';
import {
  isReportedAsOutage,
  runMonitoringRound,
  notifyChannelsOfUnitOutcome,
} from '../host/notifications.ts';
import { takeRequestedBackup } from './requested-backup.ts';
import { followOrStandBy } from '../host/standby.ts';
import { readEtcdClusterId, type UnitInvocation, withClusterInStore } from '../host/unit-context.ts';
import { toErrorDocument } from '../output/failure.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

const TASKS = new Map<string, (invocation: UnitInvocation, settings: HostSettings) => Promise<ExitCode>>([
  ['backup', backUp],
  ['follow', (invocation, { name }) => followOrStandBy(invocation, name)],
  ['status', monitorAndAnswerRequests],
  ['maintenance', maintainStore],
  ['test-access', testAccess],
  ['test-notification', sendTestNotifications],
]);

export const runUnit: Action<typeof runUnitOptions> = async (invocation) => {
  const runTask = TASKS.get(invocation.arguments[0]!);
  if (runTask === undefined) throw new UsageError(`TASK is not one of: ${[...TASKS.keys()].join(', ')}.`);
  return runTask(invocation, await readHostSettings(invocation.environment));
};

async function backUp(invocation: UnitInvocation, settings: HostSettings): Promise<ExitCode> {
  const { cluster = '', store } = invocation.options;
  const failure = await backUpIfDue(invocation, settings);
  const lastFailure = failure && { ...failure, at: new Date().toISOString() };
  const evidence: Evidence = {
    clusters: [{ name: cluster, store: redactUrl(store), policy: {}, backups: undefined, lastFailure }],
    stores: [],
  };
  // The status unit reports an outage of the store and every stored failure, once for all hosts.
  if (failure !== undefined && (await isReportedAsOutage(invocation, failure.code))) return 1;
  const storeError =
    lastFailure &&
    (await withClusterInStore(invocation, (opened) => recordBackupFailure(opened, lastFailure)).then(
      () => undefined,
      toErrorDocument,
    ));
  if (storeError !== undefined && (await isReportedAsOutage(invocation, storeError.code))) return 1;
  await notifyChannelsOfUnitOutcome(invocation, settings, storeError && evidence);
  return failure === undefined ? 0 : 1;
}

async function maintainStore(invocation: UnitInvocation, settings: HostSettings): Promise<ExitCode> {
  const failedTasks = await runDueMaintenance(invocation, settings);
  // The status unit reports these failures, but only an etcd member has one.
  const unreported: FailedTask[] = [];
  for (const task of failedTasks)
    if (settings.role !== 'member' || !(task.isStored || (await isReportedAsOutage(invocation, task.code))))
      unreported.push(task);
  const evidence = {
    clusters: [],
    stores: [{ name: redactUrl(invocation.options.store), failedTasks: unreported }],
  };
  await notifyChannelsOfUnitOutcome(invocation, settings, unreported.length === 0 ? undefined : evidence);
  return failedTasks.length === 0 ? 0 : 1;
}

/** Requests are found during the round, which lists the journal anyway. The backup follows the notifications. */
async function monitorAndAnswerRequests(
  invocation: UnitInvocation,
  settings: HostSettings,
): Promise<ExitCode> {
  let request: BackupRequest | undefined;
  const exitCode = await runMonitoringRound(invocation, settings, async (cluster) => {
    request = await findOpenBackupRequest(cluster);
  });
  if (request !== undefined) await takeRequestedBackup(invocation, request);
  return exitCode;
}

/** Tests that this host reaches etcd and can use the store. It prints, as JSON, whether the host can delete. */
async function testAccess(
  invocation: UnitInvocation,
  { role, extendsLocks }: HostSettings,
): Promise<ExitCode> {
  const { options, report, signal } = invocation;
  const canDelete = await probeStorePermissions(options.store, { extendsLocks, signal });
  if (role === 'member') {
    await readEtcdClusterId(invocation);
    await withClusterInStore(invocation, (cluster) => findNewestSnapshot(cluster, () => true));
  } else await withStore(invocation, 'read', () => Promise.resolve());
  report.answer(canDelete, () => JSON.stringify(canDelete));
  return 0;
}

async function sendTestNotifications(
  { report, signal }: UnitInvocation,
  { name, channels }: HostSettings,
): Promise<ExitCode> {
  const results = await Promise.allSettled(
    channels.map((channel) => new Channel(toChannelSettings(channel)).sendTest(`setup on ${name}`, signal)),
  );
  for (const [index, result] of results.entries()) {
    if (result.status === 'fulfilled') continue;
    const { message, advice } = toErrorDocument(result.reason);
    report.warn(`${channels[index]!.name}: ${message} ${advice ?? ''}`);
  }
  return results.every(({ status }) => status === 'fulfilled') ? 0 : 1;
}

/*
 * The tasks of the systemd units that `setup` installs. Every host of a cluster has the same units, which read the
 * store to see what work is still due.
 */
import { type Evidence } from '@etcd-kloset/health';
import { isKlosetError } from '@etcd-kloset/errors';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { Channel } from '@etcd-kloset/notify';
import {
  type HostSettings,
  probeStorePermissions,
  readHostSettings,
  toChannelSettings,
} from '@etcd-kloset/setup';
import { redactUrl } from '@etcd-kloset/storage';
import { type Action, type CommandOutcome, type ExitCode } from '../commands/command.ts';
import { type runUnitOptions } from '../commands/setup.ts';
import { findSufficientSnapshotId } from '../host/due-backup.ts';
import { runMonitoringRound, notifyChannelsOfUnitOutcome } from '../host/notifications.ts';
import { followOrStandBy } from '../host/standby.ts';
import { readEtcdClusterId, type UnitInvocation, withClusterInStore } from '../host/unit-context.ts';
import { toErrorDocument } from '../output/failure.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

const TASKS = new Map<string, (invocation: UnitInvocation, settings: HostSettings) => Promise<ExitCode>>([
  ['backup', backUpIfDue],
  ['follow', (invocation, { name }) => followOrStandBy(invocation, name)],
  ['status', runMonitoringRound],
  ['maintenance', maintainStore],
  ['test-access', testAccess],
  ['test-notification', sendTestNotifications],
]);

export const runUnit: Action<typeof runUnitOptions> = async (invocation) => {
  const runTask = TASKS.get(invocation.arguments[0]!);
  if (runTask === undefined) throw new UsageError(`TASK is not one of: ${[...TASKS.keys()].join(', ')}.`);
  return runTask(invocation, await readHostSettings(invocation.environment));
};

async function backUpIfDue(invocation: UnitInvocation, settings: HostSettings): Promise<ExitCode> {
  const { options, report, signal, runCommand } = invocation;
  const existingSnapshotId = await findSufficientSnapshotId(invocation).catch((error: unknown) => {
    // If the lookup fails, run the backup anyway: it retries for longer, and reports the cause.
    if (isKlosetError(error) && !signal.aborted) return undefined;
    throw error;
  });
  if (existingSnapshotId !== undefined)
    report.note(`no backup is due: the snapshot of this hour is ${existingSnapshotId}`);
  const outcome: CommandOutcome =
    existingSnapshotId === undefined
      ? await runCommand(['backup', '--require-proof'], signal)
      : { exitCode: 0 };
  signal.throwIfAborted();
  const redactedStoreUrl = redactUrl(options.store);
  const lastFailure = { ...describeFailure('backup', outcome, settings), at: new Date().toISOString() };
  const failureEvidence: Evidence = {
    clusters: [
      { name: options.cluster ?? '', store: redactedStoreUrl, policy: {}, backups: undefined, lastFailure },
    ],
    stores: [],
  };
  // An unreachable store is not reported here, because the status unit reports it.
  if (lastFailure.code !== 'storage.unreachable')
    await notifyChannelsOfUnitOutcome(
      invocation,
      settings,
      outcome.exitCode === 0 ? undefined : failureEvidence,
    );
  return outcome.exitCode === 0 ? 0 : 1;
}

/** A step that fails does not keep the others from running. */
async function maintainStore(invocation: UnitInvocation, settings: HostSettings): Promise<ExitCode> {
  const { options, signal, runCommand } = invocation;
  const steps = [
    { task: 'lock extension', isEnabled: settings.extendsLocks, words: ['locks', 'extend'] },
    { task: 'retention', isEnabled: settings.prunes, words: ['forget', ...settings.retention, '--prune'] },
    { task: 'check', isEnabled: true, words: ['check', '--read-all-within', '30d'] },
  ];
  const failedTasks = [];
  for (const { task, words: commandArguments } of steps.filter(({ isEnabled }) => isEnabled)) {
    const outcome = await runCommand(commandArguments, signal);
    signal.throwIfAborted();
    if (outcome.exitCode !== 0)
      failedTasks.push({ task, ...describeFailure(commandArguments[0]!, outcome, settings) });
  }
  const failureEvidence = { clusters: [], stores: [{ name: redactUrl(options.store), failedTasks }] };
  await notifyChannelsOfUnitOutcome(
    invocation,
    settings,
    failedTasks.length === 0 ? undefined : failureEvidence,
  );
  return failedTasks.length === 0 ? 0 : 1;
}

function describeFailure(
  command: string,
  { exitCode, error }: CommandOutcome,
  { name }: HostSettings,
): { code: string; message: string; advice: string } {
  const { code, message, advice } =
    error === undefined
      ? { code: 'exit-code', message: `${command} exited with code ${exitCode}`, advice: null }
      : toErrorDocument(error);
  return { code, message: `on ${name}, ${message}`, advice: advice ?? `Read the journal of ${name}.` };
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

/* Gives the units that `setup` installs their settings from backup.env, with the meaning that each has for the commands. */
import { type Cluster, clusterByName } from '@etcd-kloset/kloset';
import {
  type MaintenanceOptions,
  readHostSettings,
  type StoreAccess,
  UNIT_TASKS,
  type UnitContext,
} from '@etcd-kloset/setup';
import { CliError } from '../cli-error.ts';
import { checkOptions } from '../commands/check.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { copyOptions } from '../commands/copy.ts';
import { drillOptions } from '../commands/drill.ts';
import { followOptions } from '../commands/follow.ts';
import { forgetOptions } from '../commands/forget.ts';
import { locksExtendOptions } from '../commands/object-locks.ts';
import { type runUnitOptions } from '../commands/setup.ts';
import { delayOptimizingCompiler } from '../gc-tuning.ts';
import { type Options, type OptionValues } from '../options/option.ts';
import { resolveKeyCommandAndRoles } from '../options/resolve-keys.ts';
import { type ResolvedOptions, resolveOptions } from '../options/resolve-options.ts';
import { keyOptions } from '../options/shared-options.ts';
import { requireClusterName } from '../store/cluster-name.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { toStatusPolicy } from '../store/status-policy.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { createStageTimer, reportBackupResult } from '../backup/backup-result.ts';
import { takeSnapshot } from '../backup/take-snapshot.ts';
import { readRetentionVariables, toPolicyOverrides } from '../store/policy-overrides.ts';

type UnitInvocation = Invocation<typeof runUnitOptions>;

/** The standby hosts judge the active one by its segments, so it must store them even while etcd is idle. */
const MAX_HEARTBEAT_MS = 60_000;
const KEY_TIMEOUT_MS = 20_000;
const KEY_RENEWAL_MS = 3 * 60_000;

export const runUnit: Action<typeof runUnitOptions> = async (invocation) => {
  const { options, environment, report, signal } = invocation;
  const taskName = invocation.arguments[0]!;
  const runTask = UNIT_TASKS.get(taskName);
  if (runTask === undefined)
    throw new UsageError(`TASK is not one of: ${[...UNIT_TASKS.keys()].join(', ')}.`);
  const settings = await readHostSettings(environment);
  // Without its state, the unit would repeat each notification every minute.
  if (taskName === 'status' && environment['STATE_DIRECTORY'] === undefined)
    throw new UsageError('STATE_DIRECTORY is not set.', 'Start the systemd unit instead of this command.');
  const withUnitStore: UnitContext['withStore'] = (access, work) =>
    withStore(applyAccess(invocation, access), access.keyPurpose, work);
  let keysReadAt = performance.now();
  const hasSucceeded = await runTask({
    settings,
    storeAddress: options.store,
    clusterName: options.cluster,
    environment,
    report: { note: report.note, warn: report.warn, print: (line) => report.answer({}, () => line) },
    signal,
    backupOptions: {
      attach: options.attach,
      attachPreset: options.attachPreset,
      attachRoot: options.attachRoot,
      spoolFolder: options.spoolDir,
    },
    readStatusOptions: (now) => toStatusPolicy(options.cluster, toPolicyOverrides(invocation), now),
    readMaintenanceOptions: () => readMaintenanceOptions(invocation),
    readEtcdConnection: () => buildEtcdConnectionSettings(invocation),
    async renewKeys() {
      if (performance.now() - keysReadAt < KEY_RENEWAL_MS) return;
      // The new keys replace the old ones in memory, under the same names.
      const timeout = AbortSignal.timeout(KEY_TIMEOUT_MS);
      await withOptionsOf({ ...invocation, signal: AbortSignal.any([signal, timeout]) }, keyOptions).catch(
        (error: unknown) => {
          if (!timeout.aborted) throw error;
          throw new CliError(
            'keys.command-failed',
            `the key command did not finish within ${KEY_TIMEOUT_MS / 1000} s`,
          );
        },
      );
      keysReadAt = performance.now();
    },
    withStore: withUnitStore,
    withCluster: (access, work) =>
      withUnitStore(access, async (store, ring) => {
        const name = await requireClusterName(access.clusterName, ring, store);
        return work(clusterByName(store, ring, name), name);
      }),
    async takeSnapshot({ labels, ...extraOptions }) {
      if (taskName !== 'follow') delayOptimizingCompiler();
      const stageTimer = createStageTimer();
      const label = Object.entries({ ...labels, ...Object.fromEntries(options.label) });
      const summary = await takeSnapshot(
        { ...invocation, options: { ...options, label } },
        await buildEtcdConnectionSettings(invocation),
        stageTimer,
        { fullEveryMs: options.fullEvery, verifyChangeLog: options.verifyChangeLog, ...extraOptions },
      );
      reportBackupResult(summary, report, stageTimer);
      return summary;
    },
    async follow(stopSignal) {
      const { followUntilStopped } = await import('../backup/follow.ts');
      return followUntilStopped(
        { ...(await withOptionsOf(invocation, followOptions)), signal: stopSignal },
        MAX_HEARTBEAT_MS,
      );
    },
    replicate: environment['ETCD_KLOSET_TO']
      ? (cluster, afterCopy) => replicate(invocation, cluster, afterCopy)
      : undefined,
  });
  return hasSucceeded ? 0 : 1;
};

function applyAccess(
  invocation: UnitInvocation,
  { clusterName, retryTimeoutMs, signal }: StoreAccess,
): UnitInvocation {
  const { options } = invocation;
  return {
    ...invocation,
    options: { ...options, cluster: clusterName, retryTimeout: retryTimeoutMs ?? options.retryTimeout },
    signal,
  };
}

function readVariables<O extends Options>({ environment }: UnitInvocation, options: O): ResolvedOptions<O> {
  return resolveOptions(options, { getOptionValue: () => undefined }, environment);
}

function readMaintenanceOptions(invocation: UnitInvocation): MaintenanceOptions {
  const { identityFile, passphraseFile } = invocation.options;
  const forget = readVariables(invocation, forgetOptions).values;
  const { etcd, etcdutl, probe, probeTimeout, tempDir } = readVariables(invocation, drillOptions).values;
  return {
    overrides: readRetentionVariables(invocation.environment),
    labels: Object.fromEntries(forget.label),
    dryRun: forget.dryRun === true,
    lockDays: readVariables(invocation, locksExtendOptions).values.days,
    readData: readVariables(invocation, checkOptions).values.readData === true,
    temporaryFolder: tempDir,
    drill:
      etcd === undefined || identityFile.length + passphraseFile.length === 0
        ? undefined
        : {
            etcd,
            etcdutl,
            probe: probe === undefined ? undefined : { command: probe, timeoutMs: probeTimeout },
          },
  };
}

async function withOptionsOf<O extends Options>(
  invocation: UnitInvocation,
  options: O,
): Promise<Invocation<O>> {
  const { environment, signal } = invocation;
  const { values, sourceOf } = await resolveKeyCommandAndRoles(
    readVariables<Options>(invocation, options),
    environment,
    signal,
  );
  return { ...invocation, options: values as OptionValues<O>, sourceOf, arguments: [] };
}

async function replicate(
  invocation: UnitInvocation,
  cluster: string | undefined,
  afterCopy: (copy: Cluster) => Promise<void>,
): Promise<boolean> {
  const { copyStores } = await import('../copy/copy-stores.ts');
  const { formatCopyResult, isCopyComplete } = await import('../copy/copy-outcome.ts');
  const copyInvocation = await withOptionsOf(invocation, copyOptions);
  const { outcome, skipped, to } = await copyStores(
    { ...copyInvocation, options: { ...copyInvocation.options, cluster } },
    { afterCopy },
  );
  if (typeof outcome === 'number') return outcome === 0;
  invocation.report.answer({}, () => formatCopyResult(outcome, to));
  return isCopyComplete(outcome) && skipped.length === 0;
}

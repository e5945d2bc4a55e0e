import { type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { DISTRIBUTIONS } from '@etcd-kloset/hosts/distributions';
import { type SnapshotSummary, DEFAULT_KEEP_FOR_MS } from '@etcd-kloset/kloset';
import { backupCluster, type BackupOptions, requireProof } from '@etcd-kloset/backup';
import { type ChangeLogGap } from '@etcd-kloset/change-log';
import { type backupOptions } from '../commands/backup.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { type followOptions } from '../commands/follow.ts';
import { delayOptimizingCompiler } from '../gc-tuning.ts';
import { requireClusterName } from '../store/cluster-name.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { withStorePromiseForBackup } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import {
  collectLabels,
  reportBackupResult,
  requirePresetForAttachRoot,
  createStageTimer,
  type StageClock,
} from './backup-result.ts';
import { isHostOfSetup } from '@etcd-kloset/hosts';

export const backup: Action<typeof backupOptions> = async (invocation) => {
  const { options, report } = invocation;
  if (options.requireProof === true && options.proof === 'none') {
    throw new UsageError('--require-proof and --proof none exclude each other.');
  }
  if (options.fullEvery !== undefined && options.proof !== 'all') {
    throw new UsageError(
      '--full-every needs --proof all.',
      'An incremental snapshot is stored only if all members verify it.',
    );
  }
  delayOptimizingCompiler();
  const stageTimer = createStageTimer();
  const etcdConnectionSettings = await buildEtcdConnectionSettings(invocation);
  const changeLogGaps: ChangeLogGap[] = [];
  const summary = await takeSnapshot(invocation, etcdConnectionSettings, stageTimer, {
    isNewCluster: options.newCluster,
    keepForMs:
      options.keepFor ??
      (options.scheduled !== true && isHostOfSetup(invocation.environment) ? DEFAULT_KEEP_FOR_MS : undefined),
    fullEveryMs: options.fullEvery,
    verifyChangeLog: options.verifyChangeLog,
    onGap: (gap) => changeLogGaps.push(gap),
  }).catch(async (error: unknown) => {
    throw (await findSqliteDatastoreError(error, options)) ?? error;
  });
  const isProofRequired = options.requireProof === true;
  const exitCode = reportBackupResult(summary, report, stageTimer, { isProofRequired });
  if (isProofRequired && exitCode === 0) requireProof(summary);
  return changeLogGaps.length > 0 ? 3 : exitCode;
};

/**
 * Returns an error if this is a k3s or RKE2 host that uses SQLite, which is the k3s default. That error is more helpful
 * than the etcd connection error.
 */
async function findSqliteDatastoreError(
  error: unknown,
  { attachPreset, attachRoot = '/' }: Invocation<typeof backupOptions>['options'],
): Promise<Error | undefined> {
  if (!(error instanceof EtcdError) || attachPreset === undefined) return undefined;
  const { detection } = DISTRIBUTIONS[attachPreset];
  if (detection.runsAs !== 'embedded') return undefined;
  return detection.findDatastoreProblem({ root: attachRoot }).catch(() => undefined);
}

type BackupInvocation = Invocation<
  Omit<typeof followOptions, 'interval' | 'hashInterval' | 'json' | 'quiet'>
>;

/** Takes one snapshot. Both `backup` and `follow` use this. */
export async function takeSnapshot(
  invocation: Pick<BackupInvocation, 'options' | 'sourceOf' | 'environment' | 'report' | 'signal'>,
  connection: EtcdConnection,
  { stageDone: recordStageDuration }: StageClock,
  extraOptions: Pick<
    BackupOptions,
    'isNewCluster' | 'fullEveryMs' | 'verifyChangeLog' | 'onGap' | 'keepForMs'
  > = {},
): Promise<SnapshotSummary> {
  const { options, report, signal } = invocation;
  const labels = collectLabels(options.label);
  requirePresetForAttachRoot(options);
  return withStorePromiseForBackup(invocation, async (store, ring) =>
    backupCluster({
      store,
      ring,
      cluster: await requireClusterName(options.cluster, ring, store),
      connection,
      proof: options.proof,
      labels,
      ...extraOptions,
      attach: options.attach,
      attachPreset: options.attachPreset,
      attachRoot: options.attachRoot,
      spoolFolder: options.spoolDir,
      stallTimeoutMs: options.stallTimeout,
      signal,
      progress: report.progress,
      note: report.note,
      stageDone: recordStageDuration,
      warn: report.warn,
    }),
  );
}

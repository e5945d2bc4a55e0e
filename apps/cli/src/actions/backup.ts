import { EtcdError } from '@etcd-kloset/etcd';
import { DISTRIBUTIONS } from '@etcd-kloset/hosts/distributions';
import { DEFAULT_KEEP_FOR_MS, judgeBackup } from '@etcd-kloset/kloset';
import { type ChangeLogGap } from '@etcd-kloset/change-log';
import { type backupOptions } from '../commands/backup.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { delayOptimizingCompiler } from '../gc-tuning.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { UsageError } from '../usage-error.ts';
import { reportBackupResult, createStageTimer } from '../backup/backup-result.ts';
import { takeSnapshot } from '../backup/take-snapshot.ts';
import { isHostOfSetup } from '@etcd-kloset/hosts';

export const backup: Action<typeof backupOptions> = async (invocation) => {
  const { options, report } = invocation;
  if (options.api !== undefined)
    return (await import('../backup/request-from-services.ts')).requestFromServices(options.api, invocation);
  if (options.requireProof === true && options.proof === 'none') {
    throw new UsageError('--require-proof and --proof none exclude each other.');
  }
  // A variable is no mistake here, because `setup` writes it into backup.env. The backup is then full.
  if (invocation.sourceOf('fullEvery') === 'command line' && options.proof !== 'all') {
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
    keepForMs:
      options.keepFor ??
      (options.scheduled !== true && isHostOfSetup(invocation.environment) ? DEFAULT_KEEP_FOR_MS : undefined),
    fullEveryMs: options.fullEvery,
    verifyChangeLog: options.verifyChangeLog,
    onGap: (gap) => changeLogGaps.push(gap),
  }).catch(async (error: unknown) => {
    throw (await findSqliteDatastoreError(error, options)) ?? error;
  });
  reportBackupResult(summary, report, stageTimer);
  const failure = judgeBackup(summary);
  if (failure !== undefined) throw failure;
  return changeLogGaps.length > 0 ? 3 : 0;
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

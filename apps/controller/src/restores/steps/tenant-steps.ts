import { type ReplacePrefixTask } from '@etcd-kloset/kubernetes';
import { formatWithAdvice } from '../../errors.ts';
import { advanceBackupRun } from '../../runs/advance-run.ts';
import {
  describeEtcdAccess,
  describeTicketSource,
  type JobDescription,
  type PlanContext,
} from '../job-manifest.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { removeJobs, runJob } from './run-job.ts';
import { done, type Step, waiting } from './step.ts';
import { stopClients } from './workload-steps.ts';

export function describeTenantJob(context: PlanContext, mode: ReplacePrefixTask['mode']): JobDescription {
  const { run, plan } = context;
  const { prefix, ...shared } = plan.destination.tenant!;
  const { cluster, store, snapshot, revision } = plan.point;
  const point =
    mode === 'undo'
      ? { ...shared, snapshot: run.status!.safetyBackup!.snapshot! }
      : { cluster, store, snapshot, revision };
  return {
    suffix: mode,
    task: {
      task: 'replace-prefix',
      source: describeTicketSource(context),
      etcd: describeEtcdAccess(context),
      prefix,
      mode,
    },
    download: { ...point, prefix },
  };
}

/** Proves that a Job can start, download the restore point and read the shared etcd, while the tenant still runs. */
export const checkKeys: Step = (context) => runJob(context, describeTenantJob(context, 'check'));

/** Backs the shared etcd up after the tenant has stopped, exactly as a BackupRun would. A rollback restores this snapshot. */
export const backUpSharedEtcd: Step = async ({ api, run, plan, status }) => {
  const { waitsFor = 'The backup is starting.', ...safetyBackup } = await advanceBackupRun({
    ...{ api, cluster: plan.destination.tenant!.cluster, now: new Date() },
    run: { metadata: run.metadata, spec: {}, status: status.safetyBackup },
  });
  const { phase, snapshot, proof, error } = safetyBackup;
  if (phase !== 'Complete' && phase !== 'Failed') return waiting(waitsFor, { safetyBackup });
  if (proof === 'proven')
    return done(`The snapshot ${snapshot!} has the state before the restore.`, { safetyBackup });
  throw new RestoreFailure(
    'restore-run.no-backup',
    `There is no verified backup to roll back to. ${error === undefined ? 'Make all members of the shared etcd available.' : formatWithAdvice(error)}`,
  );
};

export const writeKeys: Step = async (context) => {
  const stopped = await stopClients(context);
  return stopped.isDone ? runJob(context, describeTenantJob(context, 'write')) : stopped;
};

/** The tenant must not start on a mixture of old and restored keys, so a failed Job is replaced until one succeeds. */
export const putBackKeys: Step = async (context) => {
  const stopped = await stopClients(context);
  try {
    return stopped.isDone ? await runJob(context, describeTenantJob(context, 'undo')) : stopped;
  } catch (error) {
    if (error instanceof RestoreFailure) await removeJobs(context);
    throw error;
  }
};

import { type ReplacePrefixTask } from '@etcd-kloset/kubernetes';
import {
  describeEtcdAccess,
  describeTicketSource,
  type JobDescription,
  type PlanContext,
} from '../job-manifest.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { removeJobs, runJob } from './run-job.ts';
import { type Step } from './step.ts';
import { stopClients } from './workload-steps.ts';

export function describeTenantJob(context: PlanContext, mode: ReplacePrefixTask['mode']): JobDescription {
  const { run, plan } = context;
  const { prefix, ...sharedFields } = plan.destination.tenant!;
  const { cluster, store, snapshot, revision } = plan.point;
  const point =
    mode === 'undo'
      ? { ...sharedFields, snapshot: run.status!.safetyBackup!.snapshot! }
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

export const writeKeys: Step = async (context) => {
  const stopResult = await stopClients(context);
  return stopResult.isDone ? runJob(context, describeTenantJob(context, 'write')) : stopResult;
};

/** The tenant must not start on a mixture of old and restored keys, so a failed Job is replaced until one succeeds. */
export const putBackKeys: Step = async (context) => {
  const stopResult = await stopClients(context);
  try {
    return stopResult.isDone ? await runJob(context, describeTenantJob(context, 'undo')) : stopResult;
  } catch (error) {
    if (error instanceof RestoreFailure) await removeJobs(context);
    throw error;
  }
};

import { type ReplacePrefixTask } from '@etcd-kloset/kubernetes';
import {
  buildEtcdAccess,
  buildTicketSource,
  type JobDescription,
  type PlanContext,
} from '../job-manifest.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { removeJobsAndTicketSecrets, createOrCheckJob } from './run-job.ts';
import { type Step } from './step.ts';
import { stopClients } from './workload-steps.ts';

export function buildTenantJobDescription(
  context: PlanContext,
  mode: ReplacePrefixTask['mode'],
): JobDescription {
  const { run, plan } = context;
  const { prefix, ...destinationClusterAndStore } = plan.destination.tenant!;
  const { cluster, store, snapshot, revision } = plan.point;
  const point =
    mode === 'undo'
      ? { ...destinationClusterAndStore, snapshot: run.status!.safetyBackup!.snapshot! }
      : { cluster, store, snapshot, revision };
  return {
    suffix: mode,
    task: {
      task: 'replace-prefix',
      source: buildTicketSource(context),
      etcd: buildEtcdAccess(context),
      prefix,
      mode,
    },
    download: { ...point, prefix },
  };
}

/** Proves that a Job can start, download the restore point and read the shared etcd, while the tenant still runs. */
export const runTenantPreflightJob: Step = (context) =>
  createOrCheckJob(context, buildTenantJobDescription(context, 'check'));

export const writeRestoredTenantKeys: Step = async (context) => {
  const stopClientsResult = await stopClients(context);
  return stopClientsResult.isDone
    ? createOrCheckJob(context, buildTenantJobDescription(context, 'write'))
    : stopClientsResult;
};

/** The tenant must not start on a mixture of old and restored keys, so a failed Job is replaced until one succeeds. */
export const rollBackTenantKeys: Step = async (context) => {
  const stopClientsResult = await stopClients(context);
  try {
    return stopClientsResult.isDone
      ? await createOrCheckJob(context, buildTenantJobDescription(context, 'undo'))
      : stopClientsResult;
  } catch (error) {
    if (error instanceof RestoreFailure) await removeJobsAndTicketSecrets(context);
    throw error;
  }
};

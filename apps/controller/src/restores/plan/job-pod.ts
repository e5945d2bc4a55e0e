import { describeError } from '@etcd-kloset/errors';
import { KubeApiError } from '../../errors.ts';
import { objectPath, type SecurityContext } from '../../kube/workloads.ts';
import { type JobPod, type Plan, type RestoreRun } from '../../resources/restore-run.ts';
import { buildJob, IMAGE_USER } from '../job-manifest.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { describeTenantJob } from '../steps/tenant-steps.ts';
import { buildNewClaim, describeFillJob } from '../steps/volume-steps.ts';
import { type RestoreEnvironment } from '../restore-environment.ts';
import { type InspectedVolumes } from './volumes-destination.ts';

/**
 * Chooses the identity and placement of the Jobs, and has the API server validate their pod and claims with a dry run. Admission
 * accepts a Job whose pods it will reject, so the pod itself is tried.
 *
 * @throws RestoreFailure
 */
export async function chooseJobPod(
  { config, kube }: RestoreEnvironment,
  run: RestoreRun,
  draft: Omit<Plan, 'pod'>,
  { set, member }: Partial<InspectedVolumes>,
): Promise<JobPod> {
  const namespace = run.metadata.namespace!;
  const template = set?.spec.template.spec;
  const { nodeSelector, tolerations, imagePullSecrets, affinity } = template ?? {};
  const members = draft.destination.volumes?.members ?? [];
  let refusal: unknown;
  for (const securityContext of listCandidateSecurityContexts({
    ...template?.securityContext,
    ...member?.container.securityContext,
  })) {
    const pod = { securityContext, nodeSelector, tolerations, imagePullSecrets, affinity };
    const context = { config, run, plan: { ...draft, pod } };
    const job = buildJob(
      context,
      members.length === 0 ? describeTenantJob(context, 'check') : describeFillJob(context, 0),
    );
    const { metadata, spec } = job.spec.template;
    try {
      await kube.create(`${objectPath('Pod', namespace)}?dryRun=All`, {
        metadata: { ...metadata, name: job.metadata.name },
        spec,
      });
      await kube.create(`${objectPath('Job', namespace)}?dryRun=All`, job);
      for (const each of members)
        await kube.create(
          `${objectPath('PersistentVolumeClaim', namespace)}?dryRun=All`,
          buildNewClaim(context.plan, each),
        );
      return pod;
    } catch (error) {
      if (!(error instanceof KubeApiError) || error.retryable) throw error;
      refusal ??= error;
    }
  }
  throw unsupportedFailure(`A dry run of the restore's Jobs failed. ${describeError(refusal)}`);
}

/**
 * The Jobs run as etcd's user, unless that is root or unknown. They then run as the image's user, and need a group that may write
 * to the volume, except where the platform assigns all ids itself, as OpenShift does.
 */
function listCandidateSecurityContexts({
  runAsUser,
  runAsGroup,
  fsGroup,
  supplementalGroups,
  seLinuxOptions,
}: SecurityContext): SecurityContext[] {
  const own = {
    fsGroup,
    supplementalGroups,
    seLinuxOptions,
    ...((runAsUser ?? 0) !== 0 && { runAsUser, runAsGroup }),
  };
  return fsGroup === undefined ? [{ ...own, fsGroup: runAsGroup ?? IMAGE_USER }, own] : [own];
}

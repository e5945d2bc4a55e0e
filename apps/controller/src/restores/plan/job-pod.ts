import { describeError } from '@etcd-kloset/errors';
import { KubeApiError } from '../../errors.ts';
import { buildObjectPath, type SecurityContext } from '../../kube/workloads.ts';
import { type JobPod, type Plan, type RestoreRun } from '../../resources/restore-run.ts';
import { buildJob, IMAGE_USER } from '../job-manifest.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { buildTenantJobDescription } from '../steps/tenant-steps.ts';
import { buildRestoreClaimManifest, buildFillJobDescription } from '../steps/volume-steps.ts';
import { type RestoreEnvironment } from '../restore-environment.ts';
import { type InspectedVolumes } from './volumes-destination.ts';

/**
 * Chooses the identity and placement of the Jobs, and has the API server validate their pod and claims with a dry run.
 * The dry run submits the pod itself, because admission control accepts a Job even if it will reject the Job's pods.
 *
 * @throws RestoreFailure
 */
export async function chooseJobPodSettings(
  { config, kube }: RestoreEnvironment,
  run: RestoreRun,
  planWithoutPod: Omit<Plan, 'pod'>,
  inspected: Partial<InspectedVolumes>,
): Promise<JobPod> {
  const namespace = run.metadata.namespace!;
  const etcdPodSpec = inspected.set?.spec.template.spec;
  const { nodeSelector, tolerations, imagePullSecrets, affinity } = etcdPodSpec ?? {};
  const members = planWithoutPod.destination.volumes?.members ?? [];
  let firstDryRunError: unknown;
  for (const securityContext of listCandidateSecurityContexts(findEtcdSecurityContext(inspected))) {
    const podSettings = { securityContext, nodeSelector, tolerations, imagePullSecrets, affinity };
    const planContext = { config, run, plan: { ...planWithoutPod, pod: podSettings } };
    const dryRunJobManifest = buildJob(
      planContext,
      members.length === 0
        ? buildTenantJobDescription(planContext, 'check')
        : buildFillJobDescription(planContext, 0),
    );
    const { metadata, spec } = dryRunJobManifest.spec.template;
    try {
      await kube.create(`${buildObjectPath('Pod', namespace)}?dryRun=All`, {
        metadata: { ...metadata, name: dryRunJobManifest.metadata.name },
        spec,
      });
      await kube.create(`${buildObjectPath('Job', namespace)}?dryRun=All`, dryRunJobManifest);
      for (const plannedMember of members)
        await kube.create(
          `${buildObjectPath('PersistentVolumeClaim', namespace)}?dryRun=All`,
          buildRestoreClaimManifest(planContext.plan, plannedMember),
        );
      return podSettings;
    } catch (error) {
      if (!(error instanceof KubeApiError) || error.retryable) throw error;
      firstDryRunError ??= error;
    }
  }
  throw unsupportedFailure(`A dry run of the restore's Jobs failed. ${describeError(firstDryRunError)}`);
}

/**
 * Returns the user and group IDs of the etcd process, or undefined for a tenant restore. A running pod shows the IDs
 * that the platform or the image chose.
 */
function findEtcdSecurityContext({
  set: statefulSet,
  member,
  pods = [],
}: Partial<InspectedVolumes>): SecurityContext | undefined {
  if (statefulSet === undefined || member === undefined) return undefined;
  const { name } = member.container;
  const declaredContext = {
    ...statefulSet.spec.template.spec.securityContext,
    ...member.container.securityContext,
  };
  const observedContexts = pods.map(({ spec, status }): SecurityContext => {
    const runtimeLinuxUser = status?.containerStatuses?.find((each) => each.name === name)?.user?.linux;
    const container = spec.containers.find((each) => each.name === name);
    return {
      runAsUser: runtimeLinuxUser?.uid,
      runAsGroup: runtimeLinuxUser?.gid,
      ...spec.securityContext,
      ...container?.securityContext,
    };
  });
  return { ...observedContexts.find(({ runAsUser }) => runAsUser !== undefined), ...declaredContext };
}

/**
 * The Jobs run as etcd's user, so that the files are private to that user. An etcd pod that sets no user or group IDs
 * runs as root, as etcd's own images do.
 * Otherwise the Jobs run as the image's user, and share the files with the pod's group. The last candidate has no ids, for platforms
 * that assign them, as OpenShift does.
 */
function listCandidateSecurityContexts(etcdSecurityContext: SecurityContext | undefined): SecurityContext[] {
  const { runAsUser, runAsGroup, runAsNonRoot, fsGroup, supplementalGroups, seLinuxOptions } =
    etcdSecurityContext ?? {};
  const isEtcdUserUnknown =
    etcdSecurityContext !== undefined && runAsUser === undefined && fsGroup === undefined;
  if (isEtcdUserUnknown && runAsNonRoot === true) {
    throw unsupportedFailure(
      "etcd's user id is unknown, so it could not read the restored files. Set runAsUser or fsGroup in the StatefulSet's securityContext.",
    );
  }
  const groupAndSeLinuxFields = { fsGroup, supplementalGroups, seLinuxOptions };
  const nonRootSecurityContext =
    (runAsUser ?? 0) === 0 ? groupAndSeLinuxFields : { ...groupAndSeLinuxFields, runAsUser, runAsGroup };
  return [
    ...(isEtcdUserUnknown || runAsUser === 0
      ? [{ ...groupAndSeLinuxFields, runAsUser: 0, runAsGroup: runAsGroup ?? 0 }]
      : []),
    // A user other than root needs a group that may write to a new volume.
    ...(fsGroup === undefined ? [{ ...nonRootSecurityContext, fsGroup: runAsGroup ?? IMAGE_USER }] : []),
    nonRootSecurityContext,
  ];
}

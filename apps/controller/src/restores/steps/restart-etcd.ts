import { describeError } from '@etcd-kloset/errors';
import { hasKubeStatus, KubeApiError } from '../../errors.ts';
import {
  formatSelector,
  listPodNames,
  buildObjectPath,
  type Pod,
  type StatefulSet,
} from '../../kube/workloads.ts';
import { doneResult, getStepElapsedMs, type Step, waitingResult, warningResult } from './step.ts';
import { startEtcd } from './workload-steps.ts';

/** The time that Kubernetes gets to create all pods by itself. */
const ORDERED_START_MS = 20_000;

/**
 * Starts the old members again. With `OrderedReady`, Kubernetes creates no pod after one that is not ready, so a broken first member
 * would keep the healthy ones down, although they had a quorum before the run. In that case the controller creates the
 * missing pods itself, and the StatefulSet adopts them.
 */
export const restartEtcd: Step = async (context) => {
  const { kube, namespace, plan } = context;
  const startResult = await startEtcd(context);
  const statefulSet = await kube.find<StatefulSet>(
    buildObjectPath('StatefulSet', namespace, plan.destination.volumes!.statefulSet.name),
  );
  if (statefulSet === undefined || statefulSet.spec.podManagementPolicy === 'Parallel') return startResult;
  const { items: existingPods } = await kube.list<Pod>(
    buildObjectPath('Pod', namespace),
    formatSelector(statefulSet.spec.selector),
  );
  const missingPodNames = listPodNames(statefulSet).filter(
    (name) => !existingPods.some(({ metadata }) => metadata.name === name),
  );
  if (missingPodNames.length === 0) return startResult;
  if (getStepElapsedMs(context) < ORDERED_START_MS)
    return waitingResult(`Waiting until the pod ${missingPodNames[0]!} is created.`);
  try {
    for (const name of missingPodNames)
      await kube.create(buildObjectPath('Pod', namespace), buildMemberPod(statefulSet, name));
  } catch (error) {
    if (!(error instanceof KubeApiError) || error.retryable || hasKubeStatus(error, 409)) throw error;
    return warningResult(
      `${missingPodNames.join(', ')} cannot start until the members before them are ready. ${describeError(error)}`,
    );
  }
  return doneResult(
    `${startResult.message} Created ${missingPodNames.join(', ')} without waiting for the members before them.`,
  );
};

/** Builds the pod as Kubernetes would, except that the controller may not give a pod a service account token. */
function buildMemberPod({ metadata, spec, status }: StatefulSet, name: string): object {
  const claimVolumes = (spec.volumeClaimTemplates ?? []).map((claim) => ({
    name: claim.metadata.name,
    persistentVolumeClaim: { claimName: `${claim.metadata.name}-${name}` },
  }));
  const otherVolumes = (spec.template.spec.volumes ?? []).filter(
    (volume) => !claimVolumes.some((claim) => claim.name === volume.name),
  );
  return {
    metadata: {
      name,
      annotations: spec.template.metadata?.annotations,
      labels: {
        ...spec.template.metadata?.labels,
        'statefulset.kubernetes.io/pod-name': name,
        'apps.kubernetes.io/pod-index': name.slice(metadata.name.length + 1),
        'controller-revision-hash': status?.updateRevision,
      },
      ownerReferences: [
        {
          apiVersion: 'apps/v1',
          kind: 'StatefulSet',
          name: metadata.name,
          uid: metadata.uid,
          controller: true,
        },
      ],
    },
    spec: {
      ...spec.template.spec,
      hostname: name,
      subdomain: spec.serviceName,
      automountServiceAccountToken: false,
      volumes: [...claimVolumes, ...otherVolumes],
    },
  };
}

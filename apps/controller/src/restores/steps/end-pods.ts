import { type KubeRequests } from '../../kube/kube-client.ts';
import { isNodeLost } from '../../kube/nodes.ts';
import { buildObjectPath, type Pod } from '../../kube/workloads.ts';

/**
 * The kubelet kills a pod at its `deletionTimestamp`. A pod that still exists this long afterwards is stuck, usually on
 * its disk.
 */
const OVERDUE_MS = 30_000;

export async function deletePod(kube: KubeRequests, { metadata }: Pod, options: object = {}): Promise<void> {
  await kube.removeIfPresent(buildObjectPath('Pod', metadata.namespace!, metadata.name), {
    ...options,
    preconditions: { uid: metadata.uid },
  });
}

/** Whether a deleted pod waits for a kubelet that does not answer. */
export async function isTerminatingOnLostNode(kube: KubeRequests, { metadata, spec }: Pod): Promise<boolean> {
  return (
    metadata.deletionTimestamp !== undefined && spec.nodeName !== undefined && isNodeLost(kube, spec.nodeName)
  );
}

/**
 * Removes a deleted pod that will not end by itself. Its process may survive, so this is only for pods that can do no harm: an old
 * member has another volume and another cluster id than its successor.
 */
export async function forceDeleteIfStuckTerminating(kube: KubeRequests, pod: Pod): Promise<void> {
  const isOverdue = Date.now() > Date.parse(pod.metadata.deletionTimestamp ?? '') + OVERDUE_MS;
  if (isOverdue || (await isTerminatingOnLostNode(kube, pod)))
    await deletePod(kube, pod, { gracePeriodSeconds: 0 });
}

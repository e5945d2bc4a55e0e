import { type KubeRequests } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildObjectPath, type Workload } from '../kube/workloads.ts';
import { type Connection, type Pause, type Scalable } from '../resources/restore-run.ts';

/** What a hosted control plane product, such as Kamaji or HyperShift, needs in addition to the restore of its etcd. */
export interface ProductSteps {
  readonly pauses: readonly Pause[];
  readonly clients: readonly Scalable[];
  /** The tenants of a shared etcd. The product separates them by etcd's authentication. */
  readonly tenants?: readonly KubeObject[] | undefined;
  readonly warnings?: readonly string[];
  /** The product's own credentials, for a restore without a BackupTarget. */
  readonly credentials?: Omit<Connection, 'endpoints'> | undefined;
}

/** Returns the controlling owner of an object, such as the operator's resource. */
export function findOwnerReference({
  metadata,
}: KubeObject): NonNullable<KubeObject['metadata']['ownerReferences']>[number] | undefined {
  return (
    metadata.ownerReferences?.find(({ controller: isController }) => isController === true) ??
    metadata.ownerReferences?.[0]
  );
}

/** Whether the object's owner belongs to this API group. */
export function isOwnerInApiGroup(object: KubeObject, group: string): boolean {
  return findOwnerReference(object)?.apiVersion?.startsWith(`${group}/`) === true;
}

/** Reads the current replicas of those workloads that exist. */
export async function readWorkloadReplicas(
  kube: KubeRequests,
  requestedWorkloads: readonly Omit<Scalable, 'replicas'>[],
): Promise<Scalable[]> {
  const workloads: Scalable[] = [];
  for (const { kind, namespace, name } of requestedWorkloads) {
    const workload = await kube.find<Workload>(buildObjectPath(kind, namespace, name));
    if (workload !== undefined) workloads.push({ kind, namespace, name, replicas: workload.spec.replicas });
  }
  return workloads;
}

/* Checked against openshift/hypershift of August 2026: hostedcluster_controller.go, and the assets of the control-plane operator. */
import { type KubeRequests } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildNamespacedPath, type StatefulSet } from '../kube/workloads.ts';
import { type Connection, type Pause } from '../resources/restore-run.ts';
import { unsupportedFailure } from '../restore-failure.ts';
import { findOwnerReference, readWorkloadReplicas, type ProductSteps } from './product-steps.ts';

const API = '/apis/hypershift.openshift.io/v1beta1';
const API_SERVERS = ['kube-apiserver', 'openshift-apiserver', 'openshift-oauth-apiserver'];

interface Pausable extends KubeObject {
  readonly spec?: { readonly pausedUntil?: string };
}

/**
 * Plans what to pause and stop. This includes the HostedCluster, which would otherwise undo the pause of its
 * HostedControlPlane and replace members that are down.
 *
 * @param findEtcdConnection returns the connection to the etcd of a HostedControlPlane, or the reason why it has none
 */
export async function planHyperShiftRestore(
  kube: KubeRequests,
  statefulSet: StatefulSet,
  findEtcdConnection: (controlPlane: KubeObject) => Connection | string,
): Promise<ProductSteps> {
  const namespace = statefulSet.metadata.namespace!;
  const controlPlanePath = buildNamespacedPath(
    API,
    'hostedcontrolplanes',
    namespace,
    findOwnerReference(statefulSet)!.name,
  );
  const controlPlane = await kube.get<Pausable>(controlPlanePath);
  const [clusterNamespace = '', name = ''] =
    controlPlane.metadata.annotations?.['hypershift.openshift.io/cluster']?.split('/') ?? [];
  // The annotation is set inside the namespace, so it is not trusted. It is checked against the namespace's name, which
  // HyperShift derives from the HostedCluster.
  if (namespace !== `${clusterNamespace}-${name.replaceAll('.', '-')}`) {
    throw unsupportedFailure(
      `The HostedControlPlane ${controlPlane.metadata.name} does not name the HostedCluster of this namespace, so HyperShift cannot be paused.`,
    );
  }
  const hostedClusterPath = buildNamespacedPath(API, 'hostedclusters', clusterNamespace, name);
  const buildOperatorPause = (kind: string, path: string, { metadata, spec }: Pausable): Pause => ({
    object: `${kind} ${metadata.namespace!}/${metadata.name}`,
    path,
    field: ['spec', 'pausedUntil'],
    value: 'true',
    previous: spec?.pausedUntil,
  });
  const etcdConnectionOrReason = findEtcdConnection(controlPlane);
  return {
    pauses: [
      buildOperatorPause('HostedCluster', hostedClusterPath, await kube.get<Pausable>(hostedClusterPath)),
      buildOperatorPause('HostedControlPlane', controlPlanePath, controlPlane),
    ],
    clients: await readWorkloadReplicas(
      kube,
      API_SERVERS.map((each) => ({ kind: 'Deployment', namespace, name: each })),
    ),
    credentials: typeof etcdConnectionOrReason === 'string' ? undefined : { tls: etcdConnectionOrReason.tls },
  };
}

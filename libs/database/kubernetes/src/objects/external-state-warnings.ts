import { getAtPath, type JsonObject, getOwnProperty, getStringAtPath } from '../json.ts';
import { formatKindAndGroup } from './manifest.ts';

/**
 * Says what to check after a restore if the object represents something outside etcd, such as a volume or a
 * machine.
 * @returns Advice for the user, or undefined if the object has no state outside etcd.
 */
export function findExternalStateAdvice(object: JsonObject): string | undefined {
  const kindAndGroup = formatKindAndGroup(object);
  return MACHINES.test(kindAndGroup) ? MACHINE : getOwnProperty(ADVICE_BY_TYPE, kindAndGroup)?.(object);
}

/** The machine kinds of Cluster API and OpenShift. */
const MACHINES = /^Machine\w*\.(cluster\.x-k8s\.io|machine\.openshift\.io)$/;
const MACHINE =
  'Its controller creates and deletes machines to match this object. Check that it covers the machines that are running now.';

const ADVICE_BY_TYPE: Readonly<Record<string, (object: JsonObject) => string | undefined>> = {
  PersistentVolume: (object) => {
    const csiVolumeHandle = getStringAtPath(object, 'spec', 'csi', 'volumeHandle');
    const driver = getStringAtPath(object, 'spec', 'csi', 'driver');
    const volumeDescription =
      csiVolumeHandle === '' ? 'The storage behind it' : `Volume ${csiVolumeHandle} of ${driver}`;
    return `${volumeDescription} is not restored: it has its current data, or no longer exists.`;
  },
  PersistentVolumeClaim: (object) => {
    const volumeName = getStringAtPath(object, 'spec', 'volumeName');
    return volumeName === ''
      ? undefined
      : `Check that volume ${volumeName} exists and that the claim is bound to it.`;
  },
  'VolumeAttachment.storage.k8s.io': (object) =>
    `Check whether the volume is still attached to ${getStringAtPath(object, 'spec', 'nodeName')}.`,
  'VolumeSnapshotContent.snapshot.storage.k8s.io': () => 'The volume snapshot may no longer exist.',
  Service: (object) => {
    if (getAtPath(object, 'spec', 'type') !== 'LoadBalancer') return undefined;
    const loadBalancerIngresses = getAtPath(object, 'status', 'loadBalancer', 'ingress');
    const [firstIngress] = Array.isArray(loadBalancerIngresses)
      ? (loadBalancerIngresses as readonly JsonObject[])
      : [];
    const address = getStringAtPath(firstIngress, 'ip') || getStringAtPath(firstIngress, 'hostname');
    return address === ''
      ? 'Check that it gets a load balancer.'
      : `Check that the load balancer at ${address} exists and routes to this service.`;
  },
  Node: () =>
    'If the machine joined after the snapshot, its kubelet registers it again. If the machine no longer exists, remove the object with `kubectl delete node`.',
};

import { getAtPath, isObject, type JsonObject, getOwnProperty, getStringAtPath, toJson } from '../json.ts';
import { isBuiltInKind } from '../keys/resources.ts';
import { formatKindAndGroup } from './manifest.ts';

/**
 * Names the component that recreates an object after it is deleted, if there is one. Such objects do not need
 * to be applied. Volumes and generated passwords are excluded, because they would not be recreated with the
 * same contents.
 */
export function findRecreatingComponent(object: JsonObject): string | undefined {
  return getOwnProperty(SOMETIMES, formatKindAndGroup(object))?.(object) ?? findRecreatorByMetadata(object);
}

/** Applies those rules of {@link findRecreatingComponent} that need only the type and the metadata of an object. */
export function findRecreatorByMetadata(object: JsonObject): string | undefined {
  const kindAndGroup = formatKindAndGroup(object);
  // A custom resource is not assumed to be recreated by its owner, because operators may use custom resources to track what they
  // created outside the cluster.
  return (
    getOwnProperty(ALWAYS_RECREATED, kindAndGroup) ??
    findBootstrapRecreator(object) ??
    (NEVER_RECREATED.has(kindAndGroup) || !isBuiltInKind(kindAndGroup)
      ? undefined
      : findControllingOwner(object))
  );
}

const KUBELET = 'the kubelet';
const API_SERVER = 'the API server';

const ALWAYS_RECREATED: Readonly<Record<string, string>> = {
  Event: 'the source of the event',
  'Event.events.k8s.io': 'the source of the event',
  'Lease.coordination.k8s.io': 'its holder',
  'LeaseCandidate.coordination.k8s.io': 'the candidate',
  Node: KUBELET,
  'CSINode.storage.k8s.io': KUBELET,
  'CSIStorageCapacity.storage.k8s.io': 'the CSI driver',
  'VolumeAttachment.storage.k8s.io': 'the attach/detach controller',
  'CertificateSigningRequest.certificates.k8s.io': 'the requester',
  'PodCertificateRequest.certificates.k8s.io': KUBELET,
  'IPAddress.networking.k8s.io': API_SERVER,
  'StorageVersion.internal.apiserver.k8s.io': API_SERVER,
  RangeAllocation: API_SERVER,
  'OAuthAccessToken.oauth.openshift.io': 'the next login',
  'OAuthAuthorizeToken.oauth.openshift.io': 'the next login',
};

/** A controller cannot reproduce the contents of these kinds. */
const NEVER_RECREATED = new Set(['Secret', 'ConfigMap', 'PersistentVolume', 'PersistentVolumeClaim']);

const SOMETIMES: Readonly<Record<string, (object: JsonObject) => string | undefined>> = {
  // This is the mirror pod of a static pod.
  Pod: (object) => (getAnnotation(object, 'kubernetes.io/config.mirror') === undefined ? undefined : KUBELET),
  Endpoints: (object) => {
    // API servers record their own addresses in nameless Endpoints objects, which the API does not expose.
    if (getName(object) === '') return API_SERVER;
    const subsetsJsonText = toJson(object['subsets'] ?? null);
    return subsetsJsonText === 'null' || subsetsJsonText.includes('"kind":"Pod"')
      ? 'the endpoints controller'
      : undefined;
  },
  ConfigMap: (object) =>
    ['kube-root-ca.crt', 'openshift-service-ca.crt'].includes(getName(object)) &&
    getAtPath(object, 'metadata', 'labels') === undefined
      ? 'the root CA publisher'
      : undefined,
  Secret: (object) => {
    // Only OpenShift generates Secrets for service accounts. Kubernetes fills in existing token Secrets, but has not created any
    // since 1.24.
    const isGeneratedPullSecret = /-dockercfg-[a-z0-9]{5}$/.test(getName(object));
    const serviceAccountName = getAnnotation(object, 'kubernetes.io/service-account.name');
    return isGeneratedPullSecret && serviceAccountName !== undefined
      ? `the token controller, for ServiceAccount/${serviceAccountName}`
      : undefined;
  },
  ServiceAccount: (object) => {
    // A default account that was customized, for example with pull secrets, would be recreated without those
    // changes.
    const hasNoLabelsOrAnnotations = ['labels', 'annotations'].every(
      (name) => getAtPath(object, 'metadata', name) === undefined,
    );
    const hasOwnSecrets = ((object['secrets'] ?? []) as readonly JsonObject[]).some(
      (secret) => !/^default-(token|dockercfg)-[a-z0-9]{5}$/.test(getStringAtPath(secret, 'name')),
    );
    return getName(object) === 'default' &&
      !hasOwnSecrets &&
      object['automountServiceAccountToken'] === undefined &&
      hasNoLabelsOrAnnotations &&
      object['imagePullSecrets'] === undefined
      ? 'the service account controller'
      : undefined;
  },
};

/** Recognizes the objects that an API server creates at startup. */
function findBootstrapRecreator(object: JsonObject): string | undefined {
  const isBootstrapObject =
    getLabel(object, 'kubernetes.io/bootstrapping') === 'rbac-defaults' ||
    getLabel(object, 'kube-aggregator.kubernetes.io/automanaged') !== undefined ||
    getAnnotation(object, 'apf.kubernetes.io/autoupdate-spec') === 'true' ||
    (BOOTSTRAP_OBJECTS.has(
      `${formatKindAndGroup(object)} ${getStringAtPath(object, 'metadata', 'namespace')}/${getName(object)}`,
    ) &&
      !hasUserLabels(object));
  return isBootstrapObject ? API_SERVER : undefined;
}

const BOOTSTRAP_OBJECTS = new Set([
  ...['default', 'kube-system', 'kube-public', 'kube-node-lease'].map((name) => `Namespace /${name}`),
  ...['Service', 'Endpoints', 'EndpointSlice.discovery.k8s.io'].map((type) => `${type} default/kubernetes`),
  'PriorityClass.scheduling.k8s.io /system-cluster-critical',
  'PriorityClass.scheduling.k8s.io /system-node-critical',
  'ServiceCIDR.networking.k8s.io /kubernetes',
]);

/** Whether a user added labels, such as the Pod Security labels of a namespace. */
function hasUserLabels(object: JsonObject): boolean {
  const labels = getAtPath(object, 'metadata', 'labels');
  return (
    isObject(labels) &&
    Object.keys(labels).some(
      (name) => !/(^|\.)kubernetes\.io\/(metadata\.name|service-name)$|^(component|provider)$/.test(name),
    )
  );
}

function findControllingOwner(object: JsonObject): string | undefined {
  const owners = getAtPath(object, 'metadata', 'ownerReferences');
  const owner = (Array.isArray(owners) ? (owners as readonly JsonObject[]) : []).find(
    ({ controller: isController }) => isController === true,
  );
  return owner === undefined
    ? undefined
    : `${getStringAtPath(owner, 'kind')}/${getStringAtPath(owner, 'name')}`;
}

function getName(object: JsonObject): string {
  return getStringAtPath(object, 'metadata', 'name');
}

function getLabel(object: JsonObject, name: string): string | undefined {
  return getAtPath(object, 'metadata', 'labels', name) as string | undefined;
}

function getAnnotation(object: JsonObject, name: string): string | undefined {
  return getAtPath(object, 'metadata', 'annotations', name) as string | undefined;
}

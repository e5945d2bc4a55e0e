import { getAtPath, type JsonObject } from '../json.ts';

/**
 * Kinds come before the kinds that depend on them. Unlisted kinds, such as custom resources, are ranked at
 * `*`.
 */
const ORDER = [
  ...[
    'Namespace',
    'PriorityClass',
    'RuntimeClass',
    'StorageClass',
    'VolumeAttributesClass',
    'IngressClass',
    'CSIDriver',
  ],
  ...['CustomResourceDefinition', 'SecurityContextConstraints', 'PodSecurityPolicy'],
  ...['ServiceAccount', 'ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
  ...['LimitRange', 'NetworkPolicy', 'PodDisruptionBudget'],
  ...[
    'Secret',
    'ConfigMap',
    'PersistentVolume',
    'PersistentVolumeClaim',
    'Service',
    'Endpoints',
    'EndpointSlice',
  ],
  // A workload adopts the objects that exist already, and would otherwise create them a second time.
  ...['ControllerRevision', 'Pod', 'ReplicaSet', 'ReplicationController'],
  ...['DaemonSet', 'StatefulSet', 'Deployment', 'DeploymentConfig'],
  ...['CronJob', 'Job', 'HorizontalPodAutoscaler', 'Ingress', 'Route'],
  // By this point the operators are running, and so are the servers behind API services and webhooks.
  // A quota would reject the objects that had exceeded it.
  ...['*', 'ResourceQuota', 'APIService', 'ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'],
  ...['MutatingAdmissionPolicy', 'MutatingAdmissionPolicyBinding'],
  ...['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration'],
];
const RANKS: ReadonlyMap<unknown, number> = new Map(ORDER.map((kind, rank) => [kind, rank]));
const CUSTOM = RANKS.get('*')!;

/** Sorts objects into an order in which they can be applied. */
export function compareForApply(a: JsonObject, b: JsonObject): number {
  return getRank(a) - getRank(b) || compareStrings(getSortKey(a), getSortKey(b));
}

/**
 * Returns the object's position in the apply order as a number, for use in file names.
 * @returns `isLate` is true if the object depends on running workloads, or could block other objects from
 * being applied.
 */
export function rankForApply(object: JsonObject): { readonly rank: number; readonly isLate: boolean } {
  const rank = getRank(object);
  return { rank, isLate: rank >= CUSTOM };
}

function getRank({ kind }: JsonObject): number {
  return RANKS.get(kind) ?? CUSTOM;
}

function getSortKey(object: JsonObject): string {
  const parts = [
    object['kind'],
    getAtPath(object, 'metadata', 'namespace') ?? '',
    getAtPath(object, 'metadata', 'name'),
  ];
  return parts.map(String).join('\0');
}

function compareStrings(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

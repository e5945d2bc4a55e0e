import {
  getAtPath,
  isObject,
  type Json,
  type JsonObject,
  getOwnProperty,
  getStringAtPath,
  setField,
  toJson,
} from '../json.ts';
import { toServedVersion, type KnownTypes } from './served-version.ts';

export interface Manifest {
  readonly manifest: JsonObject;
  /** The removed fields that the user should know about, such as `metadata.ownerReferences`. */
  readonly removed: readonly string[];
  /** Warnings about surprising effects of applying the manifest. */
  readonly remarks: readonly string[];
}

/** What Kubernetes can be asked to recreate: the volumes of claims, and the cluster IPs of Services. */
export type Recreatable = 'volumes' | 'addresses';

export interface ManifestOptions {
  /** The types that the object's cluster serves. By default, they are unknown. */
  readonly types?: KnownTypes | undefined;
  /**
   * What Kubernetes should allocate again when the manifest is applied. By default, the manifest keeps
   * its volume bindings and cluster IPs.
   */
  readonly recreate?: readonly Recreatable[] | undefined;
}

const NOTHING_KNOWN: KnownTypes = { apiServices: new Set(), customResources: [] };

/**
 * Turns a stored object into a manifest for `kubectl create -f -`. It removes the fields that the server sets,
 * and those that would get the object rejected or immediately deleted.
 */
export function toManifest(
  storedObject: JsonObject,
  { types: servedTypes = NOTHING_KNOWN, recreate: allocationsToRecreate = [] }: ManifestOptions = {},
): Manifest {
  const {
    object,
    hasStatusSubresource,
    remark: conversionRemark,
  } = toServedVersion(storedObject, servedTypes);
  const mutableObject = copyWithoutNullTimestamps(withoutServerFields(object, hasStatusSubresource)) as Draft;
  const removedFields: string[] = [];
  const remarks: string[] = conversionRemark === undefined ? [] : [conversionRemark];
  if (getAtPath(object, 'metadata', 'deletionTimestamp') !== undefined) remarks.push(TERMINATING_REMARK);
  cleanMetadata(mutableObject, removedFields, remarks);
  getOwnProperty(
    RULES,
    formatKindAndGroup(object),
  )?.({
    mutableManifest: mutableObject,
    object,
    removed: removedFields,
    remarks,
    recreate: allocationsToRecreate,
  });
  if (isTooLargeForApply(mutableObject as JsonObject)) remarks.push(TOO_LARGE_REMARK);
  return { manifest: mutableObject as JsonObject, removed: removedFields, remarks };
}

/** Returns the unknown fields of an object that belong in its manifest. A manifest without `status` needs none of that. */
export function listUnknownFieldsMissingFrom(
  manifest: JsonObject,
  { unknownFields }: { readonly unknownFields: readonly string[] },
): readonly string[] {
  return unknownFields.filter((field) => 'status' in manifest || !field.startsWith('status.'));
}

/** The remark for an object that is too large for client-side `kubectl apply`. */
export const TOO_LARGE_REMARK =
  'The object is too large for the annotation that a plain kubectl apply writes. Use kubectl create.';

/** The remark for an object with a deletion timestamp. It does not apply once the object is gone. */
export const TERMINATING_REMARK =
  'The object was already being deleted, and no manifest can stop that. `etcd-kloset revert` restores it, and protects the volume of a claim.';

const FREE_VOLUME = 'To free it, run: ';

/** Returns the command in a claim's remark that frees its volume, or undefined for any other remark. */
export function extractReleaseVolumeCommand(remark: string): string | undefined {
  return remark.startsWith('If volume ') ? remark.split(FREE_VOLUME)[1] : undefined;
}

const MAX_ANNOTATION_BYTES = 256 * 1024;

/**
 * kubectl stores the applied manifest as JSON in an annotation. Go escapes `<`, `>` and `&` there as six
 * characters each.
 */
function isTooLargeForApply(manifest: JsonObject): boolean {
  const lastAppliedText = `kubectl.kubernetes.io/last-applied-configuration${toJson(manifest)}"annotations":{},`;
  if (lastAppliedText.length * 6 <= MAX_ANNOTATION_BYTES) return false;
  const otherAnnotations = getAtPath(manifest, 'metadata', 'annotations');
  const annotationByteCount = Buffer.byteLength(
    lastAppliedText + (otherAnnotations === undefined ? '' : toJson(otherAnnotations)),
  );
  return annotationByteCount + 5 * (lastAppliedText.match(/[<>&]/g)?.length ?? 0) > MAX_ANNOTATION_BYTES;
}

/** A mutable copy of an object. */
type Draft = Record<string, Json | undefined>;

interface CleanupContext {
  readonly mutableManifest: Draft;
  /** The unmodified object. */
  readonly object: JsonObject;
  readonly removed: string[];
  readonly remarks: string[];
  readonly recreate: readonly Recreatable[];
}

/** The annotation with which `kubectl apply` decides which fields it manages. */
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Returns the merge patch that gives the fields of an object that was created from its manifest back to their managers.
 * A manifest cannot do that, because kubectl and the API server record the creator as the manager of every field.
 */
export function buildFieldManagerPatch(storedObject: JsonObject): JsonObject | undefined {
  const managedFields = getAtPath(storedObject, 'metadata', 'managedFields');
  const lastApplied = getAtPath(storedObject, 'metadata', 'annotations', LAST_APPLIED);
  const metadata = {
    ...(managedFields !== undefined && { managedFields }),
    ...(lastApplied !== undefined && { annotations: { [LAST_APPLIED]: lastApplied } }),
  };
  return Object.keys(metadata).length === 0 ? undefined : { metadata };
}

const SET_BY_SERVER =
  'uid resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds selfLink managedFields clusterName'.split(
    ' ',
  );

/**
 * Annotations in which Kubernetes components keep their own state. They would be misleading on a new object.
 */
const INTERNAL_ANNOTATIONS = [
  LAST_APPLIED,
  'deprecated.daemonset.template.generation',
  ...['pv.kubernetes.io/bind-completed', 'pv.kubernetes.io/bound-by-controller'],
  'volume.kubernetes.io/selected-node',
  'control-plane.alpha.kubernetes.io/leader',
  'batch.kubernetes.io/job-tracking',
  ...['autoscaling.alpha.kubernetes.io/conditions', 'autoscaling.alpha.kubernetes.io/current-metrics'],
  'endpoints.kubernetes.io/last-change-trigger-time',
  'kubernetes.io/service-account.uid',
];

/** A ReplicaSet keeps these, because they give its Deployment the order of its revisions. */
const ROLLOUT_ANNOTATIONS = ['revision', 'revision-history', 'desired-replicas', 'max-replicas'].map(
  (name) => `deployment.kubernetes.io/${name}`,
);

/**
 * The finalizers that belong to a running deletion or Job. All others are kept: a manifest without a protective finalizer
 * would finish the deletion of an object that it overwrites, which can erase a volume.
 */
const TRANSIENT_FINALIZERS = new Set<Json>([
  ...['foregroundDeletion', 'orphan'],
  ...['customresourcecleanup.apiextensions.k8s.io', 'batch.kubernetes.io/job-tracking'],
]);

/** Returns a shallow copy. */
function withoutServerFields(object: JsonObject, hasStatusSubresource: boolean): JsonObject {
  const { metadata } = object;
  return {
    ...omitFields(object, hasStatusSubresource ? ['status'] : []),
    ...(isObject(metadata) && { metadata: omitFields(metadata, SET_BY_SERVER) }),
  };
}

function omitFields(object: JsonObject, names: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
}

function cleanMetadata(mutableManifest: Draft, removedFieldPaths: string[], remarks: string[]): void {
  const metadata = getObjectField(mutableManifest, 'metadata');
  if (metadata === undefined) return;
  if (metadata['name'] !== undefined) delete metadata['generateName'];
  if (metadata['ownerReferences'] !== undefined) {
    delete metadata['ownerReferences'];
    removedFieldPaths.push('metadata.ownerReferences');
    remarks.push(
      'Its owner references were removed, because an outdated owner UID would get it garbage-collected immediately.',
    );
  }
  deleteNestedFields(metadata, 'annotations', INTERNAL_ANNOTATIONS);
  if (mutableManifest['kind'] !== 'ReplicaSet')
    deleteNestedFields(metadata, 'annotations', ROLLOUT_ANNOTATIONS);
  filterListField(metadata, 'finalizers', (name) => !TRANSIENT_FINALIZERS.has(name));
}

/** Returns the kind and its group in kubectl's notation, such as `Pod` or `Job.batch`. */
export function formatKindAndGroup(object: JsonObject): string {
  const [group, version] = getStringAtPath(object, 'apiVersion').split('/') as [string, string?];
  const kind = getStringAtPath(object, 'kind');
  return version === undefined ? kind : `${kind}.${group}`;
}

const RULES: Readonly<Record<string, (work: CleanupContext) => void>> = {
  Namespace: ({ mutableManifest }) => delete mutableManifest['spec'],
  Service: cleanService,
  Pod: cleanPod,
  'Job.batch': cleanJob,
  Secret: cleanSecret,
  ServiceAccount: ({ mutableManifest, object }) => {
    const namePrefix = `${getStringAtPath(object, 'metadata', 'name')}-`;
    const isGeneratedPullSecret = (reference: Json): boolean => {
      const name = getStringAtPath(reference, 'name');
      return name.startsWith(namePrefix) && /^dockercfg-[a-z0-9]{5}$/.test(name.slice(namePrefix.length));
    };
    for (const listFieldName of ['secrets', 'imagePullSecrets'])
      filterListField(mutableManifest, listFieldName, (each) => !isGeneratedPullSecret(each));
  },
  PersistentVolumeClaim: ({
    mutableManifest,
    object,
    removed: removedFieldPaths,
    remarks,
    recreate: allocationsToRecreate,
  }) => {
    const volumeName = getStringAtPath(object, 'spec', 'volumeName');
    if (volumeName === '') return;
    if (allocationsToRecreate.includes('volumes')) {
      deleteNestedFields(mutableManifest, 'spec', ['volumeName']);
      removedFieldPaths.push('spec.volumeName');
      return;
    }
    // The user pastes this command into a shell, so it is offered only for a valid name.
    if (/^[a-z0-9][a-z0-9.-]*$/.test(volumeName))
      remarks.push(
        `If volume ${volumeName} still exists, it is reserved for the old claim. ${FREE_VOLUME}kubectl patch pv ${volumeName} --type json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'`,
      );
    remarks.push(
      'If its volume was deleted too, the claim stays pending. Remove spec.volumeName (--recreate volumes) to get a new, empty volume.',
    );
  },
  PersistentVolume: ({ mutableManifest }) => {
    // Remove the claim's UID from `claimRef`, so that the volume stays reserved for the claim of the same name,
    // whatever its new UID is.
    deleteNestedFields(getObjectField(mutableManifest, 'spec'), 'claimRef', ['uid', 'resourceVersion']);
  },
  'StatefulSet.apps': ({ mutableManifest }) => {
    for (const claimTemplate of getListField(getObjectField(mutableManifest, 'spec'), 'volumeClaimTemplates'))
      delete claimTemplate['status'];
  },
  'CustomResourceDefinition.apiextensions.k8s.io': cleanCrd,
};

/** Whether a client has set a field of the spec. No manager owns what the scheduler or the API server assigns. */
function isSetByClient(object: JsonObject, ...managedPath: readonly string[]): boolean {
  const entries = getAtPath(object, 'metadata', 'managedFields');
  return (
    Array.isArray(entries) &&
    (entries as readonly Json[]).some(
      (entry) => getAtPath(entry, 'fieldsV1', 'f:spec', ...managedPath) !== undefined,
    )
  );
}

function cleanService({
  mutableManifest,
  object,
  removed: removedFieldPaths,
  remarks,
  recreate: allocationsToRecreate,
}: CleanupContext): void {
  const spec = getObjectField(mutableManifest, 'spec');
  if (spec === undefined) return;
  const hasClusterIp = !['None', '', undefined].includes(spec['clusterIP'] as string | undefined);
  if (hasClusterIp && allocationsToRecreate.includes('addresses')) {
    deleteFields(spec, ['clusterIP', 'clusterIPs']);
    removedFieldPaths.push('spec.clusterIP');
  } else if (hasClusterIp) {
    remarks.push(
      'The Service keeps its cluster IP. If the API server rejects it, remove spec.clusterIP and spec.clusterIPs (--recreate addresses) to get a new one.',
    );
  }
  const isChosen = (...managedPath: readonly string[]): boolean =>
    !allocationsToRecreate.includes('addresses') && isSetByClient(object, ...managedPath);
  if (!isChosen('f:healthCheckNodePort')) delete spec['healthCheckNodePort'];
  // Keep the node ports of a NodePort Service, because external clients depend on them. The node ports of a load
  // balancer are an internal detail, unless a client has chosen them.
  if (spec['type'] === 'NodePort') return;
  let hadNodePorts = false;
  for (const port of getListField(spec, 'ports')) {
    const portKey = `k:${toJson({ port: port['port'] ?? null, protocol: port['protocol'] ?? 'TCP' })}`;
    if (isChosen('f:ports', portKey, 'f:nodePort')) continue;
    hadNodePorts ||= port['nodePort'] !== undefined;
    delete port['nodePort'];
  }
  if (hadNodePorts) removedFieldPaths.push('spec.ports.nodePort');
}

const SET_FOR_PODS = 'priority preemptionPolicy overhead ephemeralContainers serviceAccount'.split(' ');
const TOKENS = '/var/run/secrets/kubernetes.io/serviceaccount';
const TOKEN_VOLUME = /^kube-api-access-[a-z0-9]{5}$|-token-[a-z0-9]{5}$/;

function cleanPod({ mutableManifest, object }: CleanupContext): void {
  const spec = getObjectField(mutableManifest, 'spec');
  if (spec === undefined) return;
  // Remove the fields that the scheduler and admission plugins set again, because they reject values that differ from their own.
  deleteFields(spec, SET_FOR_PODS);
  if (!isSetByClient(object, 'f:nodeName')) delete spec['nodeName'];
  const tokenVolumeNames = new Set<string>();
  for (const container of [...getListField(spec, 'initContainers'), ...getListField(spec, 'containers')])
    filterListField(container, 'volumeMounts', (mount) => {
      const volumeName = getStringAtPath(mount, 'name');
      const isTokenMount = getAtPath(mount, 'mountPath') === TOKENS && TOKEN_VOLUME.test(volumeName);
      if (isTokenMount) tokenVolumeNames.add(volumeName);
      return !isTokenMount;
    });
  filterListField(spec, 'volumes', (volume) => !tokenVolumeNames.has(getStringAtPath(volume, 'name')));
}

const JOB_LABELS = ['controller-uid', 'job-name'].flatMap((name) => [name, `batch.kubernetes.io/${name}`]);

function cleanJob({ mutableManifest, object, remarks }: CleanupContext): void {
  const spec = getObjectField(mutableManifest, 'spec');
  const conditions = getAtPath(object, 'status', 'conditions');
  const hasFailed =
    Array.isArray(conditions) &&
    (conditions as readonly JsonObject[]).some(({ type, status }) => type === 'Failed' && status === 'True');
  // A failed job has no completion time.
  if (hasFailed || getAtPath(object, 'status', 'completionTime') !== undefined)
    remarks.push(`The job has ${hasFailed ? 'failed' : 'completed'}. It runs again when you apply it.`);
  // The server generates the selector from the job's new UID, and rejects any other selector.
  if (spec === undefined || spec['manualSelector'] === true) return;
  delete spec['selector'];
  deleteNestedFields(getObjectField(mutableManifest, 'metadata'), 'labels', JOB_LABELS);
  deleteNestedFields(getObjectField(getObjectField(spec, 'template'), 'metadata'), 'labels', JOB_LABELS);
}

function cleanSecret({ mutableManifest, removed: removedFieldPaths, remarks }: CleanupContext): void {
  if (
    mutableManifest['type'] !== 'kubernetes.io/service-account-token' ||
    mutableManifest['data'] === undefined
  )
    return;
  // Remove the old token, because it contains the UID of the old service account. Kubernetes generates a new token if the data
  // is missing.
  delete mutableManifest['data'];
  removedFieldPaths.push('data');
  remarks.push(
    'Kubernetes generates a new token for this Secret. Clients that use the old token need the new one.',
  );
}

/**
 * Since Kubernetes 1.22, a new definition must have a schema, and only the schema can preserve unknown
 * fields.
 */
function cleanCrd({ mutableManifest }: CleanupContext): void {
  const spec = getObjectField(mutableManifest, 'spec');
  if (spec?.['preserveUnknownFields'] !== true) return;
  delete spec['preserveUnknownFields'];
  for (const version of getListField(spec, 'versions')) {
    const schema = getObjectField(getObjectField(version, 'schema'), 'openAPIV3Schema');
    const openAPIV3Schema = { type: 'object', ...schema, 'x-kubernetes-preserve-unknown-fields': true };
    version['schema'] = { openAPIV3Schema };
  }
}

function getObjectField(parent: Draft | undefined, name: string): Draft | undefined {
  const fieldValue = parent?.[name];
  return isObject(fieldValue) ? fieldValue : undefined;
}

function getListField(parent: Draft | undefined, name: string): readonly Draft[] {
  const items = parent?.[name];
  return Array.isArray(items) ? (items as Draft[]) : [];
}

function deleteFields(fields: Draft, names: readonly string[]): void {
  for (const name of names) Reflect.deleteProperty(fields, name);
}

/** Removes fields from a nested object, and removes that object too if it becomes empty. */
function deleteNestedFields(parent: Draft | undefined, name: string, names: readonly string[]): void {
  const nestedObject = getObjectField(parent, name);
  if (parent === undefined || nestedObject === undefined) return;
  deleteFields(nestedObject, names);
  if (Object.keys(nestedObject).length === 0) deleteFields(parent, [name]);
}

/** Filters a list, and removes it if it becomes empty. */
function filterListField(parent: Draft, name: string, isKept: (item: Json) => boolean): void {
  const items = parent[name];
  if (!Array.isArray(items)) return;
  const keptItems = items.filter(isKept);
  if (keptItems.length > 0) parent[name] = keptItems;
  else deleteFields(parent, [name]);
}

/**
 * Makes a deep copy without the meaningless `creationTimestamp: null` of templates. Unlike `structuredClone`, it shares the
 * strings.
 */
function copyWithoutNullTimestamps(json: Json, isMetadata = false): Json {
  if (Array.isArray(json)) return (json as readonly Json[]).map((item) => copyWithoutNullTimestamps(item));
  if (!isObject(json)) return json;
  const copy: Record<string, Json> = {};
  for (const [name, value] of Object.entries(json)) {
    if (!isMetadata || name !== 'creationTimestamp' || value !== null)
      setField(copy, name, copyWithoutNullTimestamps(value, name === 'metadata'));
  }
  return copy;
}

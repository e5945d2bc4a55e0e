import { isObject, type Json, type JsonObject } from '../json.ts';
import { type ObjectKey } from '../keys/parse-object-key.ts';

const NOISY = new Set(['events', 'leases', 'leasecandidates', 'masterleases', 'peerserverleases']);

/**
 * Whether a resource changes constantly without being informative, as events and leases do. Custom resources
 * with the same names do not count.
 */
export function isNoisyResource({ group = '', resource }: ObjectKey): boolean {
  return NOISY.has(resource) && (!group.includes('.') || group.endsWith('.k8s.io'));
}

const FIELDS = new Set(['managedFields', 'resourceVersion', 'generation', 'selfLink']);
const ANNOTATIONS = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'control-plane.alpha.kubernetes.io/leader',
  'endpoints.kubernetes.io/last-change-trigger-time',
  'autoscaling.alpha.kubernetes.io/current-metrics',
]);
const HEARTBEATS = new Set([
  'lastHeartbeatTime',
  'lastProbeTime',
  'lastUpdateTime',
  'observedGeneration',
  'currentMetrics',
]);

/** Removes the fields that change constantly, such as heartbeats, managedFields and resourceVersion. */
export function withoutNoise(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, value]) => {
      if (name === 'metadata') return [name, withoutNoisyMetadata(value)];
      return [name, name === 'status' ? withoutHeartbeats(value) : value];
    }),
  );
}

/** Removes `metadata.managedFields`, as kubectl does by default. */
export function withoutManagedFields(object: JsonObject): JsonObject {
  const metadata = object['metadata'];
  return isObject(metadata)
    ? { ...object, metadata: omitFields(metadata, new Set(['managedFields'])) }
    : object;
}

function withoutNoisyMetadata(metadata: Json): Json {
  if (!isObject(metadata)) return metadata;
  const { annotations, ...otherFields } = omitFields(metadata, FIELDS);
  if (!isObject(annotations)) return otherFields;
  const remainingAnnotations = omitFields(annotations, ANNOTATIONS);
  return Object.keys(remainingAnnotations).length === 0
    ? otherFields
    : { ...otherFields, annotations: remainingAnnotations };
}

function withoutHeartbeats(status: Json): Json {
  if (Array.isArray(status)) return (status as readonly Json[]).map(withoutHeartbeats);
  if (!isObject(status)) return status;
  return Object.fromEntries(
    Object.entries(omitFields(status, HEARTBEATS)).map(([name, value]) => [name, withoutHeartbeats(value)]),
  );
}

function omitFields(object: JsonObject, names: ReadonlySet<string>): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.has(name)));
}

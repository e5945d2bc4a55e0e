import {
  type Field,
  getMessageType,
  findMessageTypeName,
  listApiVersionsOfKind,
} from '../decode/field-table.ts';
import { getAtPath, isObject, type Json, type JsonObject, getOwnProperty, getStringAtPath } from '../json.ts';
import { isBuiltInKind, type Resource } from '../keys/resources.ts';

/** The types that a cluster's API server serves. */
export interface KnownTypes {
  /** The served versions by APIService name, such as `v1.apps`. The set is empty if they are unknown. */
  readonly apiServices: ReadonlySet<string>;
  readonly customResources: readonly Resource[];
}

interface ServedObject {
  /** The object in a version that the server accepts, if one with compatible fields exists. */
  readonly object: JsonObject;
  /** Whether the status is a subresource, in which case the server ignores it in a manifest. */
  readonly hasStatusSubresource: boolean;
  /** Advice for the user if the object must be converted manually. */
  readonly remark?: string | undefined;
}

/**
 * Converts an object to an API version that its cluster serves. etcd holds each object in the version of its
 * last write, however old that is. The API server converts it on every read, but rejects a manifest in a
 * version that has been removed.
 */
export function toServedVersion(
  object: JsonObject,
  { apiServices, customResources }: KnownTypes,
): ServedObject {
  const [group, version] = getStringAtPath(object, 'apiVersion').split('/') as [string, string?];
  const kind = getStringAtPath(object, 'kind');
  const customResource = customResources.find((each) => each.group === group && each.kind === kind);
  if (customResource !== undefined && version !== undefined)
    return convertCustomResource(object, version, customResource);
  const hasStatusSubresource = isBuiltInKind(version === undefined ? kind : `${kind}.${group}`);
  return {
    hasStatusSubresource,
    ...(version === undefined ? { object } : convertBuiltInToServedVersion(object, group, apiServices)),
  };
}

function convertCustomResource(
  object: JsonObject,
  version: string,
  { versions = [], ...resource }: Resource,
): ServedObject {
  const versionIndex = versions.findIndex(({ name }) => name === version);
  const versionOfObject = versions[versionIndex];
  const servedVersion =
    versionOfObject?.isServed === true
      ? versionOfObject
      : versions.find((each) => each.isServed && each.isStored);
  const targetVersion = servedVersion ?? versions.find(({ isServed }) => isServed);
  const hasStatusSubresource = (targetVersion ?? versionOfObject)?.hasStatus === true;
  if (targetVersion === undefined || targetVersion === versionOfObject)
    return { object, hasStatusSubresource };
  if (resource.isConverted !== true)
    return {
      object: { ...object, apiVersion: `${resource.group}/${targetVersion.name}` },
      hasStatusSubresource,
    };
  const crdName = `${resource.name}.${resource.group}`;
  const patchCommand = `kubectl patch crd ${crdName} --type json -p '[{"op":"replace","path":"/spec/versions/${versionIndex}/served","value":true}]'`;
  const canSuggestPatch = versionIndex >= 0 && /^[a-z0-9.-]+$/.test(crdName);
  return {
    object,
    hasStatusSubresource,
    remark:
      `Version ${version} is no longer served, and only the operator of this resource can convert it.` +
      (canSuggestPatch ? ` To serve it again until you have applied the object, run: ${patchCommand}` : ''),
  };
}

/** The groups to which the kinds of an old group have moved. */
const MOVED_GROUPS: Readonly<Record<string, readonly string[]>> = {
  extensions: ['apps', 'networking.k8s.io', 'policy'],
};

/**
 * Kinds that are known to be stable if the server has the given API service. Their older versions have been
 * removed or soon will be, even if the group still serves such a version for other kinds. For any other kind,
 * a stable version of its group does not imply that the kind exists in that version.
 */
const STABLE_WITH: Readonly<Record<string, readonly string[]>> = {
  // Kubernetes 1.21
  'v1.policy': [
    ...['PodDisruptionBudget', 'CronJob', 'Ingress', 'IngressClass', 'EndpointSlice', 'RuntimeClass'],
    ...['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration', 'PriorityClass', 'StorageClass'],
    ...['CSIDriver', 'CSINode', 'VolumeAttachment', 'Lease', 'CertificateSigningRequest'],
    ...['HorizontalPodAutoscaler', 'FlowSchema', 'PriorityLevelConfiguration'],
  ],
  // Kubernetes 1.34
  'v1.resource.k8s.io': ['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'],
};

function convertBuiltInToServedVersion(
  object: JsonObject,
  group: string,
  apiServices: ReadonlySet<string>,
): Pick<ServedObject, 'object' | 'remark'> {
  const { apiVersion, kind } = object as { readonly apiVersion: string; readonly kind: string };
  // Kubernetes never removes a stable version.
  if (isStable(apiVersion)) return { object };
  if (apiVersion === 'apiregistration.k8s.io/v1beta1')
    return { object: { ...object, apiVersion: 'apiregistration.k8s.io/v1' } };
  const candidateApiVersions = [...(getOwnProperty(MOVED_GROUPS, group) ?? []), group]
    .flatMap((each) => listApiVersionsOfKind(each, kind))
    .sort((a, b) => getVersionRank(a) - getVersionRank(b));
  const areServedVersionsKnown = apiServices.size > 0;
  const servedVersions = candidateApiVersions.filter((each) =>
    areServedVersionsKnown
      ? apiServices.has(each.split('/').reverse().join('.'))
      : isStable(each) || !candidateApiVersions.some(isStable),
  );
  const prefersStableVersion =
    !areServedVersionsKnown ||
    Object.entries(STABLE_WITH).some(
      ([apiServiceName, kinds]) => apiServices.has(apiServiceName) && kinds.includes(kind),
    );
  if (!prefersStableVersion && servedVersions.includes(apiVersion)) return { object };
  for (const servedVersion of prefersStableVersion ? servedVersions : servedVersions.toReversed()) {
    if (servedVersion === apiVersion) return { object };
    const convertedObject =
      (isStable(servedVersion) ? getOwnProperty(CONVERSIONS, kind)?.(object) : undefined) ?? object;
    const { apiVersion: _, kind: __, status: ___, ...fields } = convertedObject;
    if (matchesMessageType(fields, findMessageTypeName(servedVersion, kind)!))
      return { object: { ...convertedObject, apiVersion: servedVersion } };
  }
  const [preferredServedVersion] = servedVersions;
  if (preferredServedVersion === undefined && !areServedVersionsKnown) return { object };
  return {
    object,
    remark:
      preferredServedVersion === undefined
        ? `The cluster no longer supports this kind: ${apiVersion} is not served.`
        : `Version ${apiVersion} is no longer served. Convert the file with the kubectl convert plugin: kubectl convert -f FILE --output-version ${preferredServedVersion}`,
  };
}

function isStable(apiVersion: string): boolean {
  return /\/v\d+$/.test(apiVersion);
}

/** Returns a sort key that puts the most stable versions first, and the newest first among those. */
function getVersionRank(apiVersion: string): number {
  const [, major, stage = '', minor = '0'] = /\/v(\d+)(alpha|beta)?(\d+)?$/.exec(apiVersion) ?? [];
  return ['', 'beta', 'alpha'].indexOf(stage) * 10_000 - Number(major) * 100 - Number(minor);
}

/** Whether every field of the object exists in the given type. */
function matchesMessageType(json: Json, typeName: string): boolean {
  const { fields, isWrapper } = getMessageType(typeName);
  if (isWrapper) return valueMatchesField(json, fields[0]!);
  const fieldsByName = new Map(listJsonFields(fields).map((field) => [field.name, field]));
  return (
    isObject(json) &&
    Object.entries(json).every(([name, value]) => {
      const field = fieldsByName.get(name);
      return field !== undefined && valueMatchesField(value, field);
    })
  );
}

function valueMatchesField(value: Json, { typeName, isList, isMap }: Field): boolean {
  if (value === null || typeName.length === 1) return true;
  return isList || isMap
    ? Object.values(value).every((each: Json) => matchesMessageType(each, typeName))
    : matchesMessageType(value, typeName);
}

function listJsonFields(fields: readonly Field[]): readonly Field[] {
  return fields.flatMap((field) => {
    if (field.isOnlyInOlderReleases) return [];
    return field.isInline ? listJsonFields(getMessageType(field.typeName).fields) : [field];
  });
}

/**
 * Converts the fields that differ in the stable version, as API servers do (see conversion.go under pkg/apis
 * in Kubernetes).
 */
const CONVERSIONS: Readonly<Record<string, (object: JsonObject) => JsonObject>> = {
  Ingress: (object) => {
    const { backend, rules, ...spec } = getSpec(object);
    return {
      ...object,
      spec: {
        ...spec,
        ...(backend !== undefined && { defaultBackend: convertIngressBackend(backend) }),
        ...(Array.isArray(rules) && { rules: (rules as readonly JsonObject[]).map(convertIngressRule) }),
      },
    };
  },
  PodDisruptionBudget: (object) => {
    const spec = getSpec(object);
    if (!isObject(spec['selector']) || Object.keys(spec['selector']).length > 0) return object;
    // An empty selector matched no pods in v1beta1, but would match all pods in v1.
    const matchNothingLabelKey = 'pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match';
    return {
      ...object,
      spec: { ...spec, selector: { matchExpressions: [{ key: matchNothingLabelKey, operator: 'Exists' }] } },
    };
  },
  DaemonSet: (object) => {
    const { templateGeneration: _, ...spec } = getSpec(object);
    return { ...object, spec };
  },
  Deployment: (object) => {
    const { rollbackTo: _, ...spec } = getSpec(object);
    return { ...object, spec };
  },
};

function getSpec({ spec }: JsonObject): JsonObject {
  return isObject(spec) ? spec : {};
}

function convertIngressRule(rule: JsonObject): JsonObject {
  const paths = getAtPath(rule, 'http', 'paths');
  if (!Array.isArray(paths)) return rule;
  const convertedPaths = (paths as readonly JsonObject[]).map(({ backend, ...path }) => ({
    pathType: 'ImplementationSpecific',
    ...path,
    backend: convertIngressBackend(backend!),
  }));
  return { ...rule, http: { paths: convertedPaths } };
}

function convertIngressBackend(backend: Json): Json {
  if (!isObject(backend)) return backend;
  const { serviceName, servicePort, ...otherFields } = backend;
  if (serviceName === undefined || serviceName === '') return otherFields;
  const port: JsonObject =
    typeof servicePort === 'string' ? { name: servicePort } : { number: servicePort ?? 0 };
  return { ...otherFields, service: { name: serviceName, port } };
}

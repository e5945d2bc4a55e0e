import { getAtPath, type JsonObject, getOwnProperty, getStringAtPath } from '../json.ts';
import { RESOURCES } from './resources.data.ts';

/** An API resource, as `kubectl api-resources` lists it. */
export interface Resource {
  /** Empty for the core group. */
  readonly group: string;
  /** The lowercase plural name. */
  readonly name: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  /** Other names that kubectl accepts, such as `deploy`. */
  readonly otherNames: readonly string[];
  /** The path of the resource under the API server's key prefix. */
  readonly keyPath: string;
  /** The versions of a custom resource, from its definition. */
  readonly versions?: readonly DefinedVersion[];
  /** Whether a custom resource is converted between versions by a webhook. */
  readonly isConverted?: boolean;
}

/** A version of a custom resource. */
interface DefinedVersion {
  readonly name: string;
  readonly isServed: boolean;
  readonly isStored: boolean;
  /** Whether the status is a subresource. */
  readonly hasStatus: boolean;
}

/**
 * Resources whose key path differs from their name (see pkg/kubeapiserver in Kubernetes, and
 * openshift-apiserver).
 */
const KEY_PATHS: Readonly<Record<string, string>> = {
  nodes: 'minions',
  replicationcontrollers: 'controllers',
  services: 'services/specs',
  endpoints: 'services/endpoints',
  ingresses: 'ingress',
  podsecuritypolicies: 'podsecuritypolicy',
  oauthaccesstokens: 'oauth/accesstokens',
  oauthauthorizetokens: 'oauth/authorizetokens',
  oauthclients: 'oauth/clients',
  oauthclientauthorizations: 'oauth/clientauthorizations',
  identities: 'useridentities',
};

const SHORT_NAMES: Readonly<Record<string, string>> = {
  pods: 'po',
  services: 'svc',
  nodes: 'no',
  namespaces: 'ns',
  configmaps: 'cm',
  serviceaccounts: 'sa',
  endpoints: 'ep',
  events: 'ev',
  persistentvolumes: 'pv',
  persistentvolumeclaims: 'pvc',
  resourcequotas: 'quota',
  limitranges: 'limits',
  replicationcontrollers: 'rc',
  deployments: 'deploy',
  daemonsets: 'ds',
  statefulsets: 'sts',
  replicasets: 'rs',
  cronjobs: 'cj',
  horizontalpodautoscalers: 'hpa',
  poddisruptionbudgets: 'pdb',
  podsecuritypolicies: 'psp',
  ingresses: 'ing',
  networkpolicies: 'netpol',
  ipaddresses: 'ip',
  certificatesigningrequests: 'csr',
  priorityclasses: 'pc',
  storageclasses: 'sc',
  volumeattributesclasses: 'vac',
  deploymentconfigs: 'dc',
  buildconfigs: 'bc',
  imagestreams: 'is',
  securitycontextconstraints: 'scc',
};

/** Built-in resources that are stored like custom resources: as JSON, under their group. */
const IN_JSON: readonly Resource[] = [
  {
    group: 'apiextensions.k8s.io',
    name: 'customresourcedefinitions',
    kind: 'CustomResourceDefinition',
    isNamespaced: false,
    otherNames: ['customresourcedefinition', 'crd', 'crds'],
    keyPath: 'apiextensions.k8s.io/customresourcedefinitions',
  },
  {
    group: 'apiregistration.k8s.io',
    name: 'apiservices',
    kind: 'APIService',
    isNamespaced: false,
    otherNames: ['apiservice'],
    keyPath: 'apiregistration.k8s.io/apiservices',
  },
];

let cachedResources: readonly Resource[] | undefined;

/**
 * Lists the built-in resources of Kubernetes and OpenShift. If several have the same name, the one that
 * kubectl would choose comes first.
 */
export function listBuiltInResources(): readonly Resource[] {
  cachedResources ??= [
    ...RESOURCES.trim().split('\n').map(parseResourceLine).sort(compareByPrecedence),
    ...IN_JSON,
  ];
  return cachedResources;
}

function parseResourceLine(line: string): Resource {
  const [groupAndResourceName, kind, scope] = line.split(' ') as [string, string, string];
  const [group, name] = groupAndResourceName.split('/') as [string, string];
  const shortName = SHORT_NAMES[name];
  return {
    group,
    name,
    kind,
    isNamespaced: scope === 'namespace',
    otherNames: [kind.toLowerCase(), ...(shortName === undefined ? [] : [shortName])],
    keyPath: KEY_PATHS[name] ?? name,
  };
}

/**
 * Sorts Kubernetes resources first, then OpenShift resources, which reuse some names, and last the obsolete
 * `extensions` group.
 */
function compareByPrecedence(a: Resource, b: Resource): number {
  const getPrecedenceRank = ({ group }: Resource): number =>
    group === 'extensions' ? 2 : Number(isOpenshiftGroup(group));
  return getPrecedenceRank(a) - getPrecedenceRank(b);
}

let types: ReadonlySet<string> | undefined;

/** @param type A kind and its group, such as `Pod` or `Job.batch`. */
export function isBuiltInKind(type: string): boolean {
  types ??= new Set(
    listBuiltInResources().map(({ group, kind }) => (group === '' ? kind : `${kind}.${group}`)),
  );
  return types.has(type);
}

/** For each kind, the key paths of objects that the API does not expose. */
const UNLISTED: Readonly<Record<string, readonly string[]>> = {
  Endpoints: ['masterleases', 'peerserverleases'],
  RangeAllocation: ['ranges', 'rangeallocations'],
};

let byKind: ReadonlyMap<string, readonly Resource[]> | undefined;

/**
 * Returns the possible first path segments of a kind's keys under the API server's prefix, such as `services`
 * for a Service.
 */
export function listFirstKeySegmentsOfKind(kind: string): readonly string[] {
  byKind ??= Map.groupBy(listBuiltInResources(), (resource) => resource.kind);
  const builtInFirstSegments = byKind.get(kind)?.map(({ keyPath }) => keyPath.split('/', 1)[0]!) ?? [];
  const firstSegments = [...builtInFirstSegments, ...(getOwnProperty(UNLISTED, kind) ?? [])];
  if (firstSegments.length > 0) return firstSegments;
  // The kind comes from a later release, so its resource name is guessed.
  const name = kind.toLowerCase();
  return [name, `${name}s`, `${name}es`, name.replace(/y$/, 'ies')];
}

export function isOpenshiftGroup(group: string): boolean {
  return group.endsWith('.openshift.io');
}

/** Returns the resource that a CustomResourceDefinition defines. */
export function parseResourceFromCrd(definition: JsonObject): Resource | undefined {
  const group = getAtPath(definition, 'spec', 'group');
  const name = getAtPath(definition, 'spec', 'names', 'plural');
  const kind = getAtPath(definition, 'spec', 'names', 'kind');
  if (typeof group !== 'string' || typeof name !== 'string' || typeof kind !== 'string') return undefined;
  const shortNames = getAtPath(definition, 'spec', 'names', 'shortNames');
  const singular = getAtPath(definition, 'spec', 'names', 'singular');
  const otherNames = [
    kind.toLowerCase(),
    singular,
    ...(Array.isArray(shortNames) ? (shortNames as readonly string[]) : []),
  ];
  const versions = getAtPath(definition, 'spec', 'versions');
  return {
    versions: (Array.isArray(versions) ? (versions as readonly JsonObject[]) : []).map((version) => ({
      name: getStringAtPath(version, 'name'),
      isServed: version['served'] === true,
      isStored: version['storage'] === true,
      hasStatus: getAtPath(version, 'subresources', 'status') !== undefined,
    })),
    isConverted: getAtPath(definition, 'spec', 'conversion', 'strategy') === 'Webhook',
    group,
    name,
    kind,
    isNamespaced: getAtPath(definition, 'spec', 'scope') !== 'Cluster',
    otherNames: otherNames.filter((each) => typeof each === 'string'),
    keyPath: `${group}/${name}`,
  };
}

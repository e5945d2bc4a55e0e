import { KubernetesError } from '../kubernetes-error.ts';
import { listBuiltInResources, isOpenshiftGroup, type Resource } from './resources.ts';

interface ResolveOptions {
  /** Defaults to `default` for a named object, and to all namespaces if no name is given. */
  readonly namespace?: string;
  /** The key prefixes of the API servers, such as `/registry/`. */
  readonly prefixes: readonly string[];
  /**
   * The custom resources of the cluster (see `parseResourceFromCrd`). Without this list, their names must include
   * the group, as in `widgets.example.com/one`.
   */
  readonly customResources?: readonly Resource[];
}

/**
 * Returns the etcd keys that a kubectl-style name can refer to, most likely first. Examples are
 * `deployment/web`, `deploy web` and `widgets.example.com/one`. Without an object name, the results are key
 * prefixes that end with a slash.
 * @throws {@link KubernetesError} `name.bad`
 */
export function listEtcdKeysForKubectlName(
  kubectlName: string,
  { namespace, prefixes, customResources = [] }: ResolveOptions,
): readonly string[] {
  const [, resourceTypeText, name = ''] = WORDS.exec(kubectlName) ?? [];
  if (resourceTypeText === undefined) throw invalidNameError(`"${kubectlName}" is not a valid object name.`);
  const matchingResources = findOrGuessResources(resourceTypeText.toLowerCase(), [
    ...listBuiltInResources(),
    ...customResources,
  ]);
  if (matchingResources.length === 0)
    throw invalidNameError(`Kubernetes has no built-in resource "${resourceTypeText}".`);
  const keys = matchingResources.flatMap((resource) => {
    const namespaceAndNamePath = buildObjectPath(resource, namespace, name);
    return sortPrefixesByLikelihood(resource, prefixes).map(
      (prefix) => `${prefix}${resource.keyPath}/${namespaceAndNamePath}`,
    );
  });
  return [...new Set(keys)];
}

const WORDS = /^\s*([A-Za-z][\w.-]*)(?:(?:\/|\s+)([^\s/]*))?\s*$/;

function findOrGuessResources(resourceTypeText: string, resources: readonly Resource[]): readonly Resource[] {
  const [resourceName = '', ...groupParts] = resourceTypeText.split('.');
  // kubectl accepts a version before the group, as in deployments.v1.apps.
  const group = (
    /^v\d+((alpha|beta)\d+)?$/.test(groupParts[0] ?? '') ? groupParts.slice(1) : groupParts
  ).join('.');
  const matchingResources = resources.filter(
    (each) =>
      (each.name === resourceName || each.otherNames.includes(resourceName)) &&
      (groupParts.length === 0 || each.group === group),
  );
  // Use the first match, as kubectl does. For an OpenShift resource, also return its custom-resource form, because it
  // is a custom resource in some clusters.
  const [firstResource] = matchingResources;
  if (firstResource !== undefined)
    return isOpenshiftGroup(firstResource.group)
      ? [firstResource, asCustomResource(firstResource)]
      : [firstResource];
  if (!group.includes('.')) return [];
  const pluralCandidates = [
    ...new Set([resourceName, `${resourceName}s`, `${resourceName}es`, resourceName.replace(/y$/, 'ies')]),
  ];
  return pluralCandidates.flatMap((name) =>
    [true, false].map((isNamespaced) => ({
      group,
      name,
      kind: '',
      otherNames: [],
      isNamespaced,
      keyPath: `${group}/${name}`,
    })),
  );
}

/** Depending on the release, OpenShift stores some of its resources like custom resources. */
function asCustomResource(resource: Resource): Resource {
  return { ...resource, keyPath: `${resource.group}/${resource.name}` };
}

function buildObjectPath({ isNamespaced }: Resource, namespace: string | undefined, name: string): string {
  if (!isNamespaced) return name;
  if (name !== '') return `${namespace ?? 'default'}/${name}`;
  return namespace === undefined ? '' : `${namespace}/`;
}

/**
 * OpenShift's API server uses a separate key prefix, so that prefix is tried first for OpenShift resources.
 */
function sortPrefixesByLikelihood({ group }: Resource, prefixes: readonly string[]): readonly string[] {
  const scoreOpenshiftMatch = (prefix: string): number =>
    Number(prefix.includes('openshift') === isOpenshiftGroup(group));
  return prefixes.toSorted((a, b) => scoreOpenshiftMatch(b) - scoreOpenshiftMatch(a));
}

function invalidNameError(message: string): KubernetesError {
  return new KubernetesError('name.bad', message, {
    advice:
      'Name the object as you would for kubectl: deployment/web, svc/web, or widgets.example.com/one for a custom resource.',
  });
}

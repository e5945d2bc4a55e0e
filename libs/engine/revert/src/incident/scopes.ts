/* Names the scope of an object: the application that deploys it, and otherwise its namespace or its cluster-wide kind. */
import { type JsonObject, type ObjectKey } from '@etcd-kloset/kubernetes';
import { hasManager } from '../objects/field-managers.ts';
import { formatResource, getMetadata, getNamespace } from '../objects/object-fields.ts';

/** @param versions the object after and before a write, as far as it exists and can be read */
export function findScope(place: ObjectKey, versions: readonly (JsonObject | undefined)[]): string {
  const [release, namespace] = [findRecordedRelease(place), getNamespace(place)];
  if (release !== undefined) return `helm/${namespace!}/${release}`;
  return (
    versions.map(findApplication).find(Boolean) ??
    (namespace === undefined ? `cluster/${formatResource(place)}` : `namespace/${namespace}`)
  );
}

/** Returns the release if the key is that of one of Helm's records. The name shows that even if the value is encrypted. */
export function findRecordedRelease({ name = '', namespace }: ObjectKey): string | undefined {
  return namespace === undefined ? undefined : /^sh\.helm\.release\.v1\.(.+)\.v\d+$/.exec(name)?.[1];
}

/** Helm comes first, because Flux installs charts with it, and its records have no other marker. */
function findApplication(object: JsonObject | undefined): string | undefined {
  const getLabel = (name: string): string => getMetadata(object, 'labels', name);
  const getAnnotation = (name: string): string => getMetadata(object, 'annotations', name);
  // Before version 3, Argo CD tracked objects with a label that many charts set too.
  const argoApplication =
    getAnnotation('argocd.argoproj.io/tracking-id').split(':')[0]! ||
    getLabel('argocd.argoproj.io/instance') ||
    (hasManager(object, (name) => name.startsWith('argocd')) ? getLabel('app.kubernetes.io/instance') : '');
  return [
    ['helm', getAnnotation('meta.helm.sh/release-namespace'), getAnnotation('meta.helm.sh/release-name')],
    ['argocd', argoApplication],
    ['flux', getLabel('kustomize.toolkit.fluxcd.io/namespace'), getLabel('kustomize.toolkit.fluxcd.io/name')],
  ]
    .find((parts) => !parts.includes(''))
    ?.join('/');
}

export function isApplicationScope(scope: string): boolean {
  return !/^(namespace|cluster)\//.test(scope);
}

/** Returns the namespace that is part of a scope's name. */
export function findScopeNamespace(scope: string): string | undefined {
  return /^(?:helm|namespace)\/([^/]+)/.exec(scope)?.[1];
}

export const GROUP = 'etcd-kloset.io';
export const VERSION = 'v1alpha1';

/**
 * Returns the Kubernetes API path of a collection of custom resources, or of one resource if `name` is given.
 */
export function buildResourcePath(
  plural: 'backuptargets' | 'backupruns' | 'restoreruns',
  { namespace, name }: { readonly namespace?: string; readonly name?: string } = {},
): string {
  const namespacePart = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/apis/${GROUP}/${VERSION}${namespacePart}/${plural}${name === undefined ? '' : `/${name}`}`;
}

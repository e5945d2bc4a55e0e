export const GROUP = 'etcd-kloset.io';
export const VERSION = 'v1alpha1';

/**
 * Returns the Kubernetes API path of a collection of custom resources, or of one resource if `name` is given.
 */
export function resourcePath(
  plural: 'backuptargets' | 'backupruns' | 'restoreruns',
  { namespace, name }: { readonly namespace?: string; readonly name?: string } = {},
): string {
  const within = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/apis/${GROUP}/${VERSION}${within}/${plural}${name === undefined ? '' : `/${name}`}`;
}

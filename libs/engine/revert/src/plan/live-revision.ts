import { buildPath, type KubeApi } from '../cluster/kube-api.ts';
import { getMetadata } from '../objects/object-fields.ts';
import { hasStatus } from '../revert-error.ts';

/**
 * Reads the revision of the cluster's etcd, which every list has as its `resourceVersion`.
 *
 * @param namespaces where a user without cluster-wide permissions may be allowed to list objects
 * @returns undefined if the user may not list anything
 */
export async function readLiveRevision(
  api: KubeApi,
  namespaces: readonly string[],
): Promise<number | undefined> {
  const collections = [
    { resource: 'namespaces' },
    ...[...namespaces, api.namespace].flatMap((namespace) =>
      ['serviceaccounts', 'configmaps', 'pods'].map((resource) => ({ resource, namespace })),
    ),
  ];
  for (const collection of collections) {
    try {
      const list = await api.request('GET', `${buildPath('v1', collection)}?limit=1`);
      return Number(getMetadata(list, 'resourceVersion'));
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
    }
  }
  return undefined;
}

import { findEntry } from '@etcd-kloset/inspect';
import { buildPath, findObject, type KubeApi } from '../cluster/kube-api.ts';
import { type History, readVersions } from '../incident/history.ts';
import { getMetadata } from '../objects/object-fields.ts';
import { hasStatus, RevertError } from '../revert-error.ts';

/**
 * Confirms by a UID that the kubeconfig leads to the cluster of the backup. A user who may not read the Namespace
 * `kube-system` can show that with the default ServiceAccount of another namespace.
 *
 * @returns the key prefixes of that cluster, because several clusters may share one etcd
 * @throws RevertError `revert.other-cluster`
 */
export async function findClusterPrefixes(
  { last }: History,
  api: KubeApi,
  namespaces: readonly string[],
): Promise<string[]> {
  const { view } = last;
  const readStoredUid = async (key: string): Promise<string> => {
    const entry = await findEntry(view, Buffer.from(key));
    const version = entry && { revision: entry.modRevision, value: { entry, source: last } };
    return getMetadata((await readVersions([version])).get(version)?.object, 'uid');
  };
  const witnesses = [
    { resource: 'namespaces', namespace: undefined, name: 'kube-system' },
    ...[...namespaces, api.namespace].map((namespace) => ({
      resource: 'serviceaccounts',
      namespace,
      name: 'default',
    })),
  ];
  let [isOtherCluster, isTooEarly] = [false, false];
  for (const witness of witnesses) {
    const live = await findObject(api, buildPath('v1', witness)).catch((error: unknown) => {
      if (hasStatus(error, 403)) return undefined;
      throw error;
    });
    if (live === undefined) continue;
    const keyPath = [witness.resource, witness.namespace ?? [], witness.name].flat().join('/');
    const uids = await Promise.all(view.kubernetesPrefixes.map((prefix) => readStoredUid(prefix + keyPath)));
    const prefix = view.kubernetesPrefixes[uids.indexOf(getMetadata(live, 'uid'))];
    // OpenShift keeps its own kinds under a second prefix.
    if (prefix !== undefined) return prefix === '/kubernetes.io/' ? [prefix, '/openshift.io/'] : [prefix];
    isOtherCluster = witness.resource === 'namespaces' && uids.some((uid) => uid !== '');
    if (isOtherCluster) break;
    isTooEarly ||= witness.resource === 'namespaces';
  }
  if (isTooEarly)
    throw new RevertError(
      'revert.other-cluster',
      `the backup has no Namespace kube-system at revision ${view.revision}, so the cluster cannot be confirmed`,
      { advice: 'Check the revisions. Without an argument, `etcd-kloset revert` lists the recent changes.' },
    );
  throw new RevertError(
    'revert.other-cluster',
    `the context ${api.context} (${api.server}) ${isOtherCluster ? 'is not' : 'cannot be confirmed to be'} the cluster of this backup`,
    {
      advice: isOtherCluster
        ? 'Choose another one with --context or --kubeconfig. To copy objects into another cluster, use `etcd-kloset export`.'
        : 'You need permission to get the Namespace kube-system, or the default ServiceAccount of a namespace that you give with --namespace.',
    },
  );
}

import { isKlosetError } from '@etcd-kloset/errors';
import { type EtcdClient } from '@etcd-kloset/etcd';
import { API_SERVER_PODS, findControlPlaneVersion } from '@etcd-kloset/snapshot-io';

const MAX_PODS = 9;

/**
 * Asks etcd for the version of the API servers, because an incremental snapshot does not read unchanged values.
 *
 * @returns undefined if the cluster has no mirror pods, or if etcd does not answer. That must not fail a backup
 */
export async function readKubernetesVersion(
  client: Pick<EtcdClient, 'readKeys'>,
  prefixes: readonly string[],
): Promise<string | undefined> {
  // Several prefixes belong to hosted control planes, which have no host files.
  if (prefixes.length !== 1) return undefined;
  const start = prefixes[0]! + API_SERVER_PODS;
  try {
    const range = { key: Buffer.from(start), rangeEnd: Buffer.from(`${start}~`), limit: MAX_PODS };
    return findControlPlaneVersion((await client.readKeys(range)).keys.map(({ value }) => value));
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return undefined;
  }
}

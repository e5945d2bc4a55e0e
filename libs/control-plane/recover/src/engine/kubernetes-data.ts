/* Reads what a recovery needs to know about Kubernetes from a snapshot's data. */
import { isKlosetError } from '@etcd-kloset/errors';
import { listEntriesWithPrefix, viewSnapshot } from '@etcd-kloset/inspect';
import { API_SERVER_PODS, findControlPlaneVersion, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type ClusterApiCluster, findClusterApiClusters } from './cluster-api.ts';

export interface KubernetesData {
  /** The version of the API servers' mirror pods at the restore point, which may be later than the attached files. */
  readonly version: string | undefined;
  readonly clusterApi: readonly ClusterApiCluster[];
}

/** @returns undefined if the snapshot cannot be read by key, for example because it is opaque */
export async function readKubernetesData(
  snapshot: OpenedSnapshot,
  signal: AbortSignal,
): Promise<KubernetesData | undefined> {
  try {
    const view = await viewSnapshot(snapshot, { signal });
    const readValues = async (keyPrefix: string): Promise<Uint8Array[]> => {
      const values: Uint8Array[] = [];
      for (const prefix of view.kubernetesPrefixes) {
        const entries = await listEntriesWithPrefix(view, Buffer.from(prefix + keyPrefix));
        await view.readValues(entries, (_, value) => void values.push(Uint8Array.from(value)), signal);
      }
      return values;
    };
    try {
      return {
        version: findControlPlaneVersion(await readValues(API_SERVER_PODS)),
        clusterApi: findClusterApiClusters(await readValues('minions/')),
      };
    } finally {
      await view.close();
    }
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return undefined;
  }
}

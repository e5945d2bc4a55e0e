/* Only a retirement removes a cluster. If its folder was deleted, its journal still shows that it existed. */
import * as z from 'zod';
import { ignoreObjectError } from '../errors.ts';
import { listJournal, readJournalEntries } from './journal.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type Store } from '../store/store.ts';
import { listClusterIds, type NamedCluster, readClusterDefinition } from '../cluster/cluster-config.ts';
import { type Cluster, clusterById } from '../cluster/cluster-folder.ts';
import { JOURNALS_PREFIX } from '../format/object-names.ts';

/** Lists the clusters that have a journal, but no folder. It omits those whose names are lost. @throws StorageError */
export async function listDeletedClusters(store: Store, ring: KeyRing): Promise<NamedCluster[]> {
  if (ring.clusterOnly !== undefined) return [];
  const journalIds = (await ignoreObjectError(store.storage.folders(JOURNALS_PREFIX))) ?? [];
  const existingIds = new Set(journalIds.length === 0 ? [] : await listClusterIds(store));
  const clusters: NamedCluster[] = [];
  for (const id of journalIds.filter((each) => /^[0-9a-f]{32}$/.test(each) && !existingIds.has(each))) {
    const cluster = clusterById(store, ring, id);
    const definition = await ignoreObjectError(readClusterDefinition(cluster));
    const name = definition?.name ?? (await ignoreObjectError(readNameFromPolicy(cluster)));
    if (name !== undefined && definition?.removed !== true) clusters.push({ cluster, name });
  }
  return clusters;
}

async function readNameFromPolicy(cluster: Cluster): Promise<string | undefined> {
  const { entries } = await readJournalEntries(
    cluster,
    { name: 'policy', schema: z.unknown() },
    await listJournal(cluster),
  );
  return entries.find(
    ({ clusterName }) => clusterName !== undefined && cluster.ring.getClusterId(clusterName) === cluster.id,
  )?.clusterName;
}

/* Remembers in each store which of its clusters the configuration file has had, so that none can disappear unnoticed. */
import { isDeepStrictEqual } from 'node:util';
import { type Cluster, clusterById, updateMonitoringRecord } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import * as z from 'zod';

const clusterSchema = z.object({
  name: z.string(),
  labels: z.record(z.string(), z.string()),
  droppedAt: z.string().optional(),
});
const recordSchema = z.object({ clusters: z.array(clusterSchema) }).catch({ clusters: [] });

export type ConfiguredCluster = z.output<typeof clusterSchema>;

/** The folder for the monitoring records of this installation. */
export async function openInstallationFolder(
  { config, stores }: Pick<Boot, 'config' | 'stores'>,
  name: string,
): Promise<Cluster> {
  const { store, ring } = await stores.open(name, 'read');
  // The folder's name derives from the event source, because several installations can share a store. The name cannot
  // collide with a cluster's, because it contains a control character.
  return clusterById(store, ring, ring.clusterOnly?.id ?? ring.getClusterId(`\n${config.events.source}`));
}

/**
 * Stores the clusters that the file has now. Another installation may share the record. It then withdraws the mark
 * `droppedAt` from its own clusters in its next round.
 *
 * @param marksOthers whether to mark all other recorded clusters as dropped
 * @param onDropped receives the other clusters, even if the store then rejects the write
 * @throws StorageError
 */
export async function recordConfiguredClusters(
  folder: Cluster,
  configured: readonly ConfiguredCluster[],
  marksOthers: boolean,
  onDropped: (dropped: readonly ConfiguredCluster[]) => void,
): Promise<void> {
  const names = new Set(configured.map(({ name }) => name));
  await updateMonitoringRecord(folder, 'configured', (record) => {
    const before = recordSchema.parse(record).clusters;
    const dropped = before
      .filter(({ name }) => !names.has(name))
      .map((each) => (marksOthers ? { droppedAt: new Date().toISOString(), ...each } : each));
    onDropped(dropped);
    const clusters = [...configured, ...dropped].sort((a, b) => (a.name < b.name ? -1 : 1));
    return isDeepStrictEqual(clusters, before) ? undefined : { clusters };
  });
}

import { clusterConfigObjectName, parseIdTime } from '../format/object-names.ts';
import { usedRetiredKey } from '../keys/late-writes-with-retired-keys.ts';
import { readClusterDefinition, readRetirementTime } from './cluster-config.ts';
import { type Cluster, type ClusterListing } from './cluster-folder.ts';

/**
 * Returns the time from which `keepRetiredForMs` counts: when this store received the cluster's retirement, or a later copy or
 * import of a snapshot. The result leads to deletions, so it is undefined unless the retirement is beyond doubt.
 *
 * @throws StorageError
 */
export async function readExpiryStart(
  cluster: Cluster,
  { snapshots, arrivals }: Pick<ClusterListing, 'snapshots' | 'arrivals'>,
): Promise<Date | undefined> {
  // The key of one cluster cannot verify a retirement.
  if (cluster.ring.clusterOnly !== undefined) return undefined;
  const newestId = snapshots.at(-1);
  const retiredAt = await readRetirementTime(cluster, true, newestId && parseIdTime(newestId).toISOString());
  if (retiredAt === undefined) return undefined;
  const definition = await readClusterDefinition(cluster);
  if (definition?.created !== retiredAt) return undefined;
  const object = await cluster.store.storage.stat(clusterConfigObjectName(cluster.id, definition.number));
  if (object === undefined) return undefined;
  const times = { statedAt: new Date(retiredAt), arrivedAt: object.modified };
  if (usedRetiredKey(cluster.ring, definition.retirement!.epoch, times)) return undefined;
  return [times.statedAt, times.arrivedAt, ...arrivals.values()].reduce((a, b) => (a > b ? a : b));
}

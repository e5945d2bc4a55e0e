import {
  type Cluster,
  listClusterConfigNumbers,
  readClusterDefinition,
  recordObsoleteConfigs,
} from '@etcd-kloset/kloset';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { storedDefinitionSchema } from '../config/definition-schema.ts';
import { readDefinitionEpoch, readUnverifiedDefinition } from './definition-envelope.ts';
import { type DefinitionKeys } from './definition-signing-keys.ts';
import { isAuthenticDefinition } from './write-definition-change.ts';

/**
 * Lets a prune delete the definitions from before a cluster's tunnel, which hold its etcd credentials. Only an authentic
 * definition in this very store counts, because the store may be a copy that lags, or may have been restored.
 *
 * @param cluster opened with a maintenance key
 * @param known the registry's definition. If it has replaced no other, the store gets no request
 * @throws StorageError
 */
export async function releaseOldDefinitions(
  cluster: Cluster,
  known: ClusterDefinition | undefined,
  keys: DefinitionKeys,
): Promise<void> {
  const before = known?.storedSecrets?.obsoleteBefore;
  if (before === undefined) return;
  if (!(await listClusterConfigNumbers(cluster)).some((id) => Number(id) < before)) return;
  const stored = await readClusterDefinition(cluster);
  if (stored === undefined || !(await isAuthenticDefinition(cluster, stored, keys))) return;
  // Without the API's signature, neither one cluster's writer key nor a retired key may be the author.
  const { clusterOnly, epoch } = cluster.ring;
  if (!keys.isRequired && (clusterOnly !== undefined || readDefinitionEpoch(stored.definition) !== epoch))
    return;
  const { data } = storedDefinitionSchema.safeParse(readUnverifiedDefinition(stored.definition));
  if (data?.storedSecrets?.obsoleteBefore === before && stored.number >= before)
    await recordObsoleteConfigs(cluster, before);
}

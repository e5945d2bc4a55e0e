import { listAccessibleClusterIds } from '@etcd-kloset/kloset';
import { mapWithYields } from '@etcd-kloset/timing';
import { type Boot } from '../service/boot.ts';
import { type StoreNeed } from '../stores/store-pool.ts';

/** The name of each cluster by its folder. It is undefined for a cluster without a definition. */
export type ClusterNames = ReadonlyMap<string, string | undefined>;

/**
 * Lists the clusters that have a folder in a store. It also works while the definitions are unavailable, because locks must
 * still be extended.
 *
 * @throws what opening and listing the store throws
 */
export async function surveyClusters(
  { registry, stores }: Pick<Boot, 'registry' | 'stores'>,
  storeName: string,
  purpose: StoreNeed,
): Promise<ClusterNames> {
  const { store, ring } = await stores.open(storeName, purpose);
  const folders = await listAccessibleClusterIds(store, ring);
  const definitions = await registry.list().catch(() => []);
  const names = new Map(
    await mapWithYields(definitions, ({ name }) => [ring.getClusterId(name), name] as const),
  );
  return new Map(folders.map((folder) => [folder, names.get(folder)]));
}

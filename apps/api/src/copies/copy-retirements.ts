import { announceChange, clusterById, listClusterConfigNumbers } from '@etcd-kloset/kloset';
import { copyClusterConfigObjects } from '@etcd-kloset/replication';
import { abortableStore } from '@etcd-kloset/snapshot-io';
import { type CopyContext } from './reconcile-copies.ts';
import { type Replication } from './replication-targets.ts';

/**
 * Copies the retirements that a replication target lacks. A cluster's configuration otherwise travels with its next
 * snapshot, and a retired cluster has none.
 *
 * @throws StorageError
 */
export async function copyRetirements(
  { boot: { stores }, storeIndex, readings }: CopyContext,
  { from, to }: Replication,
  signal: AbortSignal,
): Promise<void> {
  for (const [folder, { cluster: name }] of storeIndex.get(to)!.clustersByFolder) {
    const [inSource, inTarget] = [from, to].map((store) => readings.get({ name, store }).reading?.stored);
    if (inSource?.retiredAt === undefined || inTarget === undefined) continue;
    if (inTarget.retiredAt === inSource.retiredAt) continue;
    const source = abortableStore((await stores.open(from, 'read')).store, signal);
    const { store, ring } = await stores.open(to, 'read');
    const target = clusterById(abortableStore(store, signal), ring, folder);
    const configNumbers = await listClusterConfigNumbers(target);
    await copyClusterConfigObjects(source, target.store, folder, configNumbers, undefined);
    if ((await listClusterConfigNumbers(target)).length === configNumbers.length) continue;
    await announceChange(target, 'changed');
    await readings.update({ name, store: to });
  }
}

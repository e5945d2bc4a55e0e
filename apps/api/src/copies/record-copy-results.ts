import { clusterById, recordTaskResult } from '@etcd-kloset/kloset';
import { abortableStore } from '@etcd-kloset/snapshot-io';
import { findDueCopyResult, type PendingCopy } from '@etcd-kloset/tasks';
import { type CopyContext, type StoreComparison } from './reconcile-copies.ts';
import { listMissingCopies } from './replication-targets.ts';

/**
 * Stores the due results of replication in a source store. Hosts remove snapshots on the strength of these results, so
 * only the listings of the stores show that a snapshot was copied, and never a job in Redis.
 *
 * @throws StorageError
 */
export async function recordCopyResults(
  { boot: { stores }, storeIndex, readings, isCopyDue }: CopyContext,
  from: string,
  comparisons: ReadonlyMap<string, StoreComparison>,
  signal: AbortSignal,
): Promise<void> {
  const targets = stores.config(from).replicateTo;
  const source = storeIndex.get(from)!;
  // A target that has been unavailable since the start counts as empty.
  const isKnown = (to: string): boolean =>
    comparisons.has(`${from}/${to}`) || storeIndex.get(to)?.error !== undefined;
  if (source.error !== undefined || !targets.every(isKnown)) return;
  const pendingCopies = targets.flatMap((to): (PendingCopy & { folder: string })[] => {
    const errors = new Map(
      comparisons
        .get(`${from}/${to}`)
        ?.failed.map(({ folder, snapshot, error }) => [folder + snapshot, error]),
    );
    return listMissingCopies(storeIndex, { from, to })
      .filter((copy) => isCopyDue({ from, to }, copy))
      .map(({ folder, snapshot }) => ({
        folder,
        snapshot,
        target: to,
        failure: errors.get(folder + snapshot),
      }));
  });
  const pendingByFolder = Map.groupBy(pendingCopies, ({ folder }) => folder);
  for (const [folder, { cluster, ids }] of source.clustersByFolder) {
    const place = { name: cluster, store: from };
    const { reading, error } = readings.get(place);
    if (reading === undefined || error !== undefined || ids.length === 0) continue;
    const result = findDueCopyResult(
      { targets, newestId: ids.at(-1)!, pending: pendingByFolder.get(folder) ?? [] },
      reading.stored.taskResults?.copies,
      new Date(),
    );
    if (result === undefined) continue;
    const { store, ring } = await stores.open(from, 'read');
    await recordTaskResult(clusterById(abortableStore(store, signal), ring, folder), 'copies', result);
    await readings.update(place);
  }
}

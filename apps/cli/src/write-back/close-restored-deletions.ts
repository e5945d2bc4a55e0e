import { describeError } from '@etcd-kloset/errors';
import { isUndoneByWriteBack, readStoreStatus } from '@etcd-kloset/health';
import { type KeyPair, type WriteBackPlan } from '@etcd-kloset/inspect';
import { confirmIncidents } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type Report } from '../output/report.ts';

interface FinishedWriteBack {
  readonly revision: number;
  readonly selectedPairs: readonly KeyPair[];
  readonly plan: WriteBackPlan;
  /** The skipped keys whose lease still exists. */
  readonly liveLeasePairs: readonly KeyPair[];
  readonly outcomes?: ReadonlyMap<KeyPair, string>;
}

/**
 * Closes the mass deletions whose keys have their earlier values again. No monitor can do that, because its key may read
 * no values. The keys are restored even if the store fails now, and the alarm then stays open, so that is only a warning.
 */
export async function closeRestoredDeletions(
  { cluster, summary }: OpenedSnapshot,
  { revision, selectedPairs, plan, liveLeasePairs, outcomes }: FinishedWriteBack,
  report: Report,
): Promise<void> {
  const differingPairs = new Set([...plan.writes, ...plan.left, ...plan.changed, ...liveLeasePairs]);
  const deletedKeys = selectedPairs
    .filter(
      ({ backupEntry, liveEntry }) => backupEntry && backupEntry.createRevision !== liveEntry?.createRevision,
    )
    .map((pair) => ({
      key: Buffer.from(pair.latin1Key, 'latin1').toString(),
      // A leased key is a lock or a registration, which its owner may have created again with another value.
      isRestored:
        (pair.backupEntry!.lease !== 0n && pair.liveEntry !== undefined) ||
        !differingPairs.has(pair) ||
        outcomes?.get(pair) === 'written',
    }));
  if (!deletedKeys.some(({ isRestored }) => isRestored)) return;
  try {
    const options = { cluster: summary.cluster, now: new Date() };
    const { problemList } = await readStoreStatus(cluster.store, cluster.ring, options);
    const ids = problemList.problems
      .filter((problem) => isUndoneByWriteBack(problem, { revision, deletedKeys }))
      .map(({ acknowledgement }) => acknowledgement!);
    if (ids.length === 0) return;
    await confirmIncidents(cluster, ids);
    report.note('the deleted keys are restored, so the mass deletion is closed');
  } catch (error) {
    report.warn(`a mass deletion of these keys could not be closed: ${describeError(error)}`);
  }
}

import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type AccessRecord, clusterByName, recordAccess } from '@etcd-kloset/kloset';
import { computeClusterId } from '@etcd-kloset/restore';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { type Session, withOpenStore } from './session.ts';

/** Adds a confirmed recovery to the cluster's audit trail. A step that runs without the store is not recorded. */
export async function recordRecovery(
  { openedStore, report }: Session,
  clusterName: string,
  record: Omit<AccessRecord, 'action'>,
): Promise<void> {
  if (openedStore === undefined) return;
  const cluster = clusterByName(openedStore.store, openedStore.ring, clusterName);
  await recordAccess(cluster, { action: 'recover', ...record }, report);
}

/** The id of the etcd that a recovery creates. With `--from-member`, it is unknown until the member's data is saved. */
export function findNewClusterId(journal: Journal): string | undefined {
  if (journal.plan === undefined) return undefined;
  const { members, token } = parseJournalPlan(journal);
  return computeClusterId(members, token);
}

/**
 * Records that the recovered data was discarded, so that its backups are not `latest`. An undo must work without the store.
 *
 * @returns the warnings
 */
export async function recordUndo(session: Session, journal: Journal, detail: string): Promise<string[]> {
  if (journal.plan === undefined) return [];
  const { cluster } = parseJournalPlan(journal);
  const record = { action: 'recover', detail, undoneEtcdCluster: findNewClusterId(journal) } as const;
  const isRecorded = await withOpenStore(session, async ({ requireStore, report }) => {
    const { store, ring } = requireStore();
    return (await recordAccess(clusterByName(store, ring, cluster), record, report)) !== undefined;
  }).catch((error: unknown) => {
    if (!isKlosetError(error)) throw error;
    if (session.options.store !== undefined) session.report.note(describeError(error));
    return false;
  });
  return isRecorded
    ? []
    : [
        'the store does not know of this undo. If the recovered data was backed up, it is `latest` until the next backup, so take one',
      ];
}

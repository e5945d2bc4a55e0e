import { type AccessRecord, clusterByName, recordAccess } from '@etcd-kloset/kloset';
import { type Session } from './session.ts';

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

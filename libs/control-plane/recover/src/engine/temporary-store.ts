/*
 * A recovery from a member stores that member's data as a snapshot, and restores the snapshot. If the cluster's store
 * does not accept it, as with an API key, the snapshot passes through a temporary store on this machine.
 */
import { isKlosetError } from '@etcd-kloset/errors';
import { clusterByName, findHighestRevision, probeWriteAsMonitor } from '@etcd-kloset/kloset';
import { requireClockInSyncWithStore } from '@etcd-kloset/snapshot-io';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { isPlanOnly } from './phases.ts';
import { type Session } from './session.ts';

/** What a recovery through a temporary store needs from the cluster's own store. */
export interface TemporaryStorePlan {
  /** The highest stored revision, which the revision bump must exceed. */
  readonly highestRevision: number;
}

export const TEMPORARY_STORE_LINE =
  "The member's data passes through a temporary store on this machine, and is not kept as a backup.";

/** @returns undefined if the cluster's store accepts the snapshot. A dry run writes nothing, and assumes that it does. */
export async function planTemporaryStore(
  session: Session,
  clusterName: string,
): Promise<TemporaryStorePlan | undefined> {
  const { report, signal, storeOptions } = session;
  const { store, ring } = session.requireStore();
  const cluster = clusterByName(store, ring, clusterName);
  if (storeOptions.api === undefined) {
    try {
      await requireClockInSyncWithStore(store.storage, () => new Date());
      if (!isPlanOnly(session)) await probeWriteAsMonitor(store.storage, cluster.id);
      return undefined;
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      report.warn(`the store cannot take the member's data: ${error.message}`);
    }
  }
  return { highestRevision: await findHighestRevision(cluster, { signal }) };
}

/** Runs `work` in a session whose store is a temporary one. */
export function withTemporaryStoreSession<Result>(
  session: Session,
  work: (session: Session) => Promise<Result>,
): Promise<Result> {
  return session.withTemporaryStore((store) =>
    work({ ...session, openedStore: store, requireStore: () => store }),
  );
}

/** Whether the journal's plan names a snapshot that existed only while the run that made the plan lasted. */
export function hasTemporarySnapshot(journal: Pick<Journal, 'plan' | 'choices'>): boolean {
  return journal.plan !== undefined && parseJournalPlan(journal).store !== journal.choices.store;
}

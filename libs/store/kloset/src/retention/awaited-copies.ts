/* Tells a program that cannot see the services' replication targets which snapshots they have yet to receive. */
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type JournalObject } from '../journal/journal.ts';
import { readTaskResults, type TaskResult } from '../journal/task-results.ts';

/** The services store a result daily. After this time without one, their replication counts as removed. */
const MAX_WAIT_MS = 30 * 86_400_000;

/** @param storedAt makes an import with an earlier date count as new */
export function isAwaited({ awaited }: TaskResult, id: string, storedAt = new Date(0)): boolean {
  if (awaited === undefined) return false;
  return Math.max(+parseIdTime(id), +storedAt) >= Date.parse(awaited.since) || awaited.snapshots.includes(id);
}

/** @throws StorageError */
export async function readAwaitedSnapshots(
  cluster: Cluster,
  { snapshots, arrivals }: ClusterListing,
  journal: readonly JournalObject[],
): Promise<Set<string>> {
  const recent = journal.filter(({ type, time }) => type === 'copies' && Date.now() - +time < MAX_WAIT_MS);
  if (recent.length === 0) return new Set();
  const { copies } = await readTaskResults(cluster, recent.slice(-1), ['copies']);
  // An unreadable result may have named any snapshot.
  return new Set(
    snapshots.filter((id) => copies === undefined || isAwaited(copies.body, id, arrivals.get(id))),
  );
}

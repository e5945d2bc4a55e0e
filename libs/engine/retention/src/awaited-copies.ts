/* Tells a program that cannot see the services' replication targets which snapshots they have yet to receive. */
import { parseIdTime, readTaskResults, type TaskResult } from '@etcd-kloset/kloset';
import { type ClusterState } from './read-history.ts';

/** The services store a result daily. After this time without one, their replication counts as removed. */
const MAX_WAIT_MS = 30 * 86_400_000;

/** @param storedAt makes an import with an earlier date count as new */
export function isAwaited({ awaited }: TaskResult, id: string, storedAt = new Date(0)): boolean {
  if (awaited === undefined) return false;
  return Math.max(+parseIdTime(id), +storedAt) >= Date.parse(awaited.since) || awaited.snapshots.includes(id);
}

/** @throws StorageError */
export async function readAwaitedSnapshots({
  cluster,
  listing: { snapshots, arrivals },
  journal,
}: ClusterState): Promise<Set<string>> {
  const recent = journal.filter(({ type, time }) => type === 'copies' && Date.now() - +time < MAX_WAIT_MS);
  if (recent.length === 0) return new Set();
  const { copies } = await readTaskResults(cluster, recent.slice(-1), ['copies']);
  // An unreadable result may have named any snapshot.
  return new Set(
    snapshots.filter((id) => copies === undefined || isAwaited(copies.body, id, arrivals.get(id))),
  );
}

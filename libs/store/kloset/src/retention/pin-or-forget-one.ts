/* An operator's decisions about single snapshots, which override the retention rules. */
import { KlosetStoreError } from '../errors.ts';
import { isAboutPin, readSnapshotDecisions } from '../markers/snapshot-decisions.ts';
import { listJournalForPolicy } from '../policy/read-policy.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { type PruneWaitOptions, requireSnapshotSurvivesPrune } from '../pending-deletion/concurrent-prune.ts';
import { withSummaryCache } from '../snapshots/summary-cache.ts';
import { findAlwaysKeptSnapshots, readSnapshotHistory } from './snapshot-history.ts';
import { recordPin, recordUndoOfForgetting } from '../markers/record-decisions.ts';
import { reviewHistory } from './review-history.ts';
import { forgetUnderPolicy } from './settle-violations.ts';

/**
 * Forgets one snapshot, regardless of the retention rules.
 *
 * @throws `snapshot.stays` if it is pinned, the newest or the newest verified one; `key.needs-keeper`;
 * StorageError
 */
export async function forgetSnapshot(cluster: Cluster, snapshotId: string, now = new Date()): Promise<void> {
  await requireForgettable(cluster, snapshotId);
  await forgetUnderPolicy(cluster, [snapshotId], await reviewHistory(cluster), { cause: 'operator', now });
}

/** @throws KlosetStoreError `snapshot.stays` */
export async function requireForgettable(cluster: Cluster, snapshotId: string): Promise<void> {
  const listing = await listClusterObjects(cluster);
  const { present: presentSnapshots, pinned: pinnedIds } = await withSummaryCache(cluster, listing, (read) =>
    readSnapshotHistory(cluster, listing, read),
  );
  const [keepReason] = [
    ...((await findAlwaysKeptSnapshots(cluster, presentSnapshots, listing.snapshots)).get(snapshotId) ?? []),
    ...(pinnedIds.has(snapshotId) ? (['pinned'] as const) : []),
  ];
  if (keepReason !== undefined) {
    const reasonPhrase =
      keepReason === 'pinned'
        ? 'is pinned'
        : `is the ${keepReason === 'newest' ? 'newest' : 'newest verified'} snapshot of its cluster`;
    throw new KlosetStoreError('snapshot.stays', `${snapshotId} ${reasonPhrase} and cannot be forgotten`, {
      advice:
        keepReason === 'pinned'
          ? 'Unpin it first with `etcd-kloset pin --undo`.'
          : 'Make another verified backup first.',
      context: { snapshot: snapshotId },
    });
  }
}

/**
 * Undoes `forget`. If a prune is running, this waits until the snapshots are certain to survive it.
 *
 * @throws `snapshot.not-found` if one has been deleted; `key.needs-keeper`; StorageError
 */
export async function unforget(
  cluster: Cluster,
  snapshotIds: string | readonly string[],
  options?: PruneWaitOptions,
): Promise<void> {
  const ids = [snapshotIds].flat();
  await recordUndoOfForgetting(cluster, ids);
  for (const id of ids) await requireSnapshotSurvivesPrune(cluster, id, options);
}

/**
 * Pins a snapshot, so that retention keeps it. An existing pin is replaced, unless a stronger key has set it.
 *
 * @param until when the pin expires. Default: never
 * @returns when the snapshot's last pin expires
 * @throws `key.needs-keeper`; `snapshot.not-found` if a prune has just deleted it; StorageError
 */
export async function pinSnapshot(
  cluster: Cluster,
  snapshotId: string,
  { until, ...options }: { readonly until?: Date | undefined } & PruneWaitOptions = {},
  now = new Date(),
): Promise<Date | undefined> {
  const lastExpiry = await recordPin(cluster, snapshotId, until, now);
  await requireSnapshotSurvivesPrune(cluster, snapshotId, options);
  return lastExpiry;
}

/**
 * Finds the source's pins that the copied snapshots lack. The target's own decision to pin or unpin takes precedence.
 *
 * @throws StorageError
 */
export async function findUncopiedPins(
  source: Cluster,
  target: Cluster,
): Promise<{ id: string; until: Date | undefined }[]> {
  const { pins } = await readSnapshotDecisions(source, await listClusterObjects(source));
  if (pins.size === 0) return [];
  const listing = await listClusterObjects(target);
  const decided = await readSnapshotDecisions(target, listing, {
    journal: await listJournalForPolicy(target),
  });
  const isDecided = (id: string): boolean =>
    decided.pins.has(id) || (decided.entriesBySnapshot.get(id) ?? []).some(({ body }) => isAboutPin(body));
  return listing.snapshots
    .filter((id) => pins.has(id) && !isDecided(id))
    .map((id) => {
      const untilMs = Math.max(...pins.get(id)!.map((pin) => pin.untilMs));
      return { id, until: untilMs === Infinity ? undefined : new Date(untilMs) };
    });
}

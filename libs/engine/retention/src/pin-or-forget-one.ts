/* An operator's decisions about single snapshots, which override the retention rules. */
import {
  type Cluster,
  isAboutPin,
  KlosetStoreError,
  listClusterObjects,
  listJournalForPolicy,
  type PruneWaitOptions,
  readSnapshotDecisions,
  recordForgetting,
  recordPin,
  recordUndoOfForgetting,
  requireSnapshotSurvivesPrune,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { listAlwaysKept } from './decide-needed.ts';
import { forgetAgainstPolicy } from './forget.ts';
import { type ClusterState, readClusterState, readNeeded, withChangeLog } from './read-history.ts';

/**
 * Forgets one snapshot, regardless of the retention rules.
 *
 * @throws `snapshot.stays` if it is pinned, the newest or the newest verified one; `key.needs-keeper`;
 * StorageError
 */
export async function forgetSnapshot(cluster: Cluster, snapshotId: string, now = new Date()): Promise<void> {
  const state = await readClusterState(cluster);
  requireNotAlwaysKept(state, snapshotId);
  if (await isPromised(state, snapshotId))
    await forgetAgainstPolicy({ cluster, stored: state.decisions.stored }, [snapshotId], now);
  else await recordForgetting(cluster, [snapshotId], 'operator', now);
}

/**
 * @returns whether the stored policy keeps the snapshot, and whether forgetting it with this key would violate the owner's policy
 * @throws KlosetStoreError `snapshot.stays`
 */
export async function requireForgettable(
  cluster: Cluster,
  snapshotId: string,
): Promise<{ overrulesPolicy: boolean; isViolation: boolean }> {
  const state = await readClusterState(cluster);
  requireNotAlwaysKept(state, snapshotId);
  const isWeakerKey = state.decisions.stored.signer === 'owner' && cluster.ring.role !== 'owner';
  const overrulesPolicy = await isPromised(state, snapshotId);
  return { overrulesPolicy, isViolation: isWeakerKey && overrulesPolicy };
}

/** Whether the stored policy would need the snapshot even if it were hidden. */
async function isPromised(state: ClusterState, snapshotId: string): Promise<boolean> {
  const policy = resolveClusterPolicy(state.cluster, state.decisions.stored).promised;
  if (policy.retention === undefined) return false;
  const { history } = await withChangeLog(state);
  const snapshots = history.snapshots.map((each) =>
    each.id === snapshotId ? { ...each, state: 'expired' as const } : each,
  );
  const decisions = {
    ...state.decisions,
    forgottenAt: new Map([...state.decisions.forgottenAt, [snapshotId, new Date(0)]]),
  };
  const needed = await readNeeded(
    { ...state, decisions, history: { ...history, snapshots } },
    policy,
    await state.cluster.store.storage.now(),
  );
  return needed.snapshots.has(snapshotId);
}

function requireNotAlwaysKept({ history, decisions }: ClusterState, snapshotId: string): void {
  const keepReason =
    [...listAlwaysKept(history)].find(([id]) => id === snapshotId)?.[1] ??
    (decisions.pins.has(snapshotId) ? 'pinned' : undefined);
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
      context: { snapshot: snapshotId, keepReason },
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

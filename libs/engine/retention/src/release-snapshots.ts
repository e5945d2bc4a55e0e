import {
  type Cluster,
  recordForgetting,
  recordUndoOfForgetting,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { isRuleName } from './choose-snapshots-to-keep.ts';
import { type Needed } from './decide-needed.ts';
import { readClusterState, readNeeded, withChangeLog } from './read-history.ts';

interface ReleaseOptions {
  /** Set if a user has named the rules, which then apply to the forgotten snapshots too. */
  readonly ignoresRecentPolicies?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Releases snapshots that the policy keeps, so that prune deletes them after 48 hours. The key must be one that may weaken the policy.
 *
 * The rules would choose expired snapshots in their place, so those are released too. That must not end the protection of a
 * snapshot that a hold or a recent policy keeps, because the caller has not named it.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function releaseSnapshots(
  cluster: Cluster,
  ids: readonly string[],
  now: Date,
  { ignoresRecentPolicies = false, signal }: ReleaseOptions = {},
): Promise<void> {
  const read = await readClusterState(cluster, { signal });
  const expiredIds = read.history.snapshots.flatMap(({ id, state }) =>
    state === 'expired' && !ids.includes(id) ? id : [],
  );
  if (expiredIds.length === 0) return recordForgetting(cluster, ids, 'operator', now, signal);
  const state = await withChangeLog(read, signal);
  const { stored } = state.decisions;
  const storeTime = await cluster.store.storage.now().catch(() => now);
  const { promised: policy, findUndeletable } = resolveClusterPolicy(cluster, stored);
  const before = await readNeeded(
    state,
    ignoresRecentPolicies ? policy : findUndeletable(storeTime),
    storeTime,
  );
  const releasedIds = new Set([...ids, ...expiredIds.filter((id) => !before.snapshots.has(id))]);
  const snapshots = state.history.snapshots.map((each) =>
    releasedIds.has(each.id) ? { ...each, state: 'released' as const } : each,
  );
  const after = await readNeeded({ ...state, history: { ...state.history, snapshots } }, policy, storeTime);
  // A hidden snapshot that the rules choose would look like a violation.
  await recordUndoOfForgetting(
    cluster,
    expiredIds.filter((id) => after.snapshots.get(id)?.some(isRuleName) === true && !isDisputed(before, id)),
    'retention',
  );
  await recordForgetting(cluster, [...releasedIds], 'operator', now, signal);
}

/** Lists the released snapshots that prune still keeps for an undo. @throws StorageError */
export async function listUndoableSnapshots(cluster: Cluster): Promise<string[]> {
  const state = await withChangeLog(await readClusterState(cluster));
  const now = await cluster.store.storage.now();
  const policy = resolveClusterPolicy(cluster, state.decisions.stored).findUndeletable(now);
  const needed = await readNeeded(state, policy, now);
  return state.history.snapshots.flatMap(({ id, state }) =>
    state === 'released' && needed.snapshots.get(id)?.includes('undoable') === true ? id : [],
  );
}

/** Whether a key has forgotten the snapshot against the policy. Only the owner's settlement lists it again. */
export function isDisputed({ incidents }: Needed, id: string): boolean {
  return incidents.some(({ kind, snapshots }) => kind === 'forgotten' && snapshots.includes(id));
}

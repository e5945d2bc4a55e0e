/* The owner's decision about all open incidents of a cluster. */
import {
  type Cluster,
  confirmIncidents,
  KlosetStoreError,
  type PruneWaitOptions,
  recordForgetting,
  recordUndoOfForgetting,
  requireSnapshotSurvivesPrune,
  signPolicyAgain,
  type StoredPolicy,
  unpinSnapshot,
} from '@etcd-kloset/kloset';
import { toRetentionPolicy } from './applied-policy.ts';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';
import { readClusterState } from './read-history.ts';

export interface Settlement {
  readonly cluster: Cluster;
  readonly verdict: 'agree' | 'reverse';
  readonly stored: StoredPolicy;
  readonly incidents: readonly Incident[];
  /** The ids of the snapshots that the settlement releases for deletion, restores and unpins. */
  readonly forget: readonly string[];
  readonly unforget: readonly string[];
  readonly unpin: readonly string[];
  /** The snapshots that retention has forgotten. */
  readonly expiredIds: readonly string[];
}

/**
 * Plans how to close the open incidents, without changing anything. A reversal undoes what keys have done. It leaves a loss
 * in etcd open, because only a restore undoes that.
 *
 * @throws `key.needs-owner`; StorageError
 */
export async function planSettlement(cluster: Cluster, verdict: Settlement['verdict']): Promise<Settlement> {
  if (cluster.ring.role !== 'owner')
    throw new KlosetStoreError('key.needs-owner', 'only the owner can settle a violation of the policy', {
      advice: 'Give the owner key with --key-file or --passphrase-file.',
    });
  const { history, decisions } = await readClusterState(cluster);
  const { stored } = decisions;
  const incidents = findIncidents(history, decisions, toRetentionPolicy(stored).massDeletion).filter(
    ({ isViolation, snapshots }) => verdict === 'agree' || isViolation || snapshots.length > 0,
  );
  const existingIds = new Set(history.snapshots.map(({ id }) => id));
  const listSnapshots = (...kinds: Incident['kind'][]): string[] =>
    [
      ...new Set(incidents.filter(({ kind }) => kinds.includes(kind)).flatMap(({ snapshots }) => snapshots)),
    ].filter((id) => existingIds.has(id));
  const expiredIds = history.snapshots.flatMap(({ id, state }) => (state === 'expired' ? id : []));
  const forgottenIds = listSnapshots('forgotten').filter((id) => expiredIds.includes(id));
  const plan = { cluster, verdict, stored, incidents, expiredIds };
  return verdict === 'agree'
    ? { ...plan, forget: forgottenIds, unforget: [], unpin: listSnapshots('unpinned') }
    : { ...plan, forget: listSnapshots('wrong-time', 'new-cluster'), unforget: forgottenIds, unpin: [] };
}

/** What a key has done since the plan was made stays open. @throws StorageError */
export async function applySettlement(
  { cluster, verdict, stored, incidents, forget, unforget, unpin, expiredIds }: Settlement,
  options?: PruneWaitOptions,
): Promise<void> {
  await recordUndoOfForgetting(cluster, unforget);
  // The rules would choose expired snapshots in the place of the released ones, so those are released too.
  await recordForgetting(
    cluster,
    verdict === 'agree' && forget.length > 0 ? expiredIds : forget,
    'operator',
    new Date(),
  );
  for (const id of unpin) await unpinSnapshot(cluster, id);
  if (stored.rejected.length + stored.refused.length > 0)
    await signPolicyAgain(cluster, stored, { dropsWeakerLayers: true });
  await confirmIncidents(
    cluster,
    incidents.map(({ id }) => id),
    { rejected: verdict === 'reverse' ? forget : undefined },
  );
  for (const id of unforget) await requireSnapshotSurvivesPrune(cluster, id, options);
}

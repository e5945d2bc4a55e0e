/* The owner's decision about open incidents of a cluster. */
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
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';
import { readClusterState } from './read-history.ts';
import { releaseSnapshots } from './release-snapshots.ts';

export interface Settlement {
  readonly cluster: Cluster;
  readonly verdict: 'agree' | 'reverse';
  readonly stored: StoredPolicy;
  readonly incidents: readonly Incident[];
  /** The ids of the snapshots that the settlement releases for deletion, restores and unpins. */
  readonly forget: readonly string[];
  readonly unforget: readonly string[];
  readonly unpin: readonly string[];
  /** Whether the policy is signed again, which closes every incident about its entries. */
  readonly signsPolicy: boolean;
}

function isAboutPolicyEntry({ kind }: Incident): boolean {
  return kind === 'unreadable' || kind === 'weakened';
}

/**
 * Plans how to close open incidents, without changing anything. A reversal undoes what keys have done. It leaves a loss
 * in etcd open, because only a restore undoes that.
 *
 * @param incidentIds the other incidents stay open, with all that they hold. Default: all open incidents
 * @throws `key.needs-owner`; `retention.inseparable-incidents`; StorageError
 */
export async function planSettlement(
  cluster: Cluster,
  verdict: Settlement['verdict'],
  incidentIds?: readonly string[],
): Promise<Settlement> {
  if (cluster.ring.role !== 'owner')
    throw new KlosetStoreError('key.needs-owner', 'only the owner can settle a violation of the policy', {
      advice: 'Give the owner key with --key-file or --passphrase-file.',
    });
  const { history, decisions } = await readClusterState(cluster);
  const { stored } = decisions;
  const open = findIncidents(history, decisions, resolveClusterPolicy(cluster, stored).promised.massDeletion);
  const incidents = open
    .filter(({ id }) => incidentIds?.includes(id) !== false)
    .filter(({ isViolation, snapshots }) => verdict === 'agree' || isViolation || snapshots.length > 0);
  const unnamed = open.filter((each) => isAboutPolicyEntry(each) && !incidents.includes(each));
  if (unnamed.length > 0 && incidents.some(({ kind }) => kind === 'unreadable'))
    throw new KlosetStoreError(
      'retention.inseparable-incidents',
      `giving up an unreadable policy entry would also close ${unnamed.map(({ id }) => id).join(', ')}`,
      { advice: 'Name these incidents too. Nothing was changed.' },
    );
  const existingIds = new Set(history.snapshots.map(({ id }) => id));
  const listSnapshots = (...kinds: Incident['kind'][]): string[] =>
    [
      ...new Set(incidents.filter(({ kind }) => kinds.includes(kind)).flatMap(({ snapshots }) => snapshots)),
    ].filter((id) => existingIds.has(id));
  const expiredIds = history.snapshots.flatMap(({ id, state }) => (state === 'expired' ? id : []));
  const forgottenIds = listSnapshots('forgotten').filter((id) => expiredIds.includes(id));
  const signsPolicy = stored.rejected.length + stored.refused.length > 0 && unnamed.length === 0;
  const plan = { cluster, verdict, stored, incidents, signsPolicy };
  return verdict === 'agree'
    ? { ...plan, forget: forgottenIds, unforget: [], unpin: listSnapshots('unpinned') }
    : { ...plan, forget: listSnapshots('wrong-time', 'new-cluster'), unforget: forgottenIds, unpin: [] };
}

/** What a key has done since the plan was made stays open. @throws StorageError */
export async function applySettlement(
  { cluster, verdict, stored, incidents, forget, unforget, unpin, signsPolicy }: Settlement,
  options?: PruneWaitOptions,
): Promise<void> {
  await recordUndoOfForgetting(cluster, unforget);
  if (verdict === 'agree' && forget.length > 0) await releaseSnapshots(cluster, forget, new Date());
  else await recordForgetting(cluster, forget, 'operator', new Date());
  for (const id of unpin) await unpinSnapshot(cluster, id);
  if (signsPolicy) await signPolicyAgain(cluster, stored, { dropsWeakerLayers: true });
  await confirmIncidents(
    cluster,
    incidents.map(({ id }) => id),
    { rejected: verdict === 'reverse' ? forget : undefined },
  );
  for (const id of unforget) await requireSnapshotSurvivesPrune(cluster, id, options);
}

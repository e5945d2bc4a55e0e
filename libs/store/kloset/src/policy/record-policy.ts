import { mapConcurrently } from '@etcd-kloset/timing';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type Store } from '../store/store.ts';
import { clusterById, type Cluster } from '../cluster/cluster-folder.ts';
import { appendJournalEntry, type JournalEntryType, type JournalObject } from '../journal/journal.ts';
import {
  listPolicyChanges,
  listRefusedChanges,
  type PolicyChange,
  strengthenPolicy,
} from './compare-policies.ts';
import { type ProtectionPolicy } from './protection-policy.ts';
import { ensurePruneFence, listWitnessedPolicyIds, putPolicyWitness } from '../journal/prune-fence.ts';
import {
  combineLayers,
  foldLayers,
  POLICY_ENTRY,
  readPolicy,
  REPLICA_POLICY_ENTRY,
  resolveLayers,
  selectLayersAbove,
  type PolicyLayers,
  type StoredPolicy,
  withStoreRules,
  STORE_RULES_ENTRY,
} from './read-policy.ts';
import { withOldestValidEpoch } from '../keys/overlap.ts';

const CLUSTER_CONCURRENCY = 16;

interface RecordPolicyOptions {
  /** Records the policy for this store alone, which is a replication target. */
  readonly isReplica?: boolean | undefined;
  /** Lets a maintenance key change the policy, although the owner key records it. */
  readonly isDelegated?: boolean | undefined;
  readonly actor?: string | undefined;
  /** See `readPolicy`. */
  readonly journal?: readonly JournalObject[] | undefined;
  readonly dryRun?: boolean | undefined;
}

interface RecordedPolicy {
  /** The policy that applies afterwards. */
  readonly policy: ProtectionPolicy;
  readonly isChanged: boolean;
  /** The requested changes that need a stronger key, and were left out. */
  readonly refused: readonly PolicyChange[];
}

/**
 * Records as much of a policy as the cluster's key may change. It appends an entry only if that has an effect.
 *
 * @throws StorageError
 */
export async function recordPolicy(
  cluster: Cluster,
  requested: ProtectionPolicy,
  { isReplica = false, isDelegated = false, actor, journal, dryRun = false }: RecordPolicyOptions = {},
): Promise<RecordedPolicy> {
  const { role } = cluster.ring;
  const before = await readPolicy(
    cluster,
    journal,
    role === 'owner' ? await listWitnessedPolicyIds(cluster) : [],
  );
  const signed = combineLayers(selectLayersAbove(before.layers, role));
  const permitted = signed ? strengthenPolicy(signed, requested) : requested;

  const body = { [isDelegated && role === 'owner' ? 'keeper' : role]: permitted };
  const entries = [
    { type: isReplica ? REPLICA_POLICY_ENTRY : POLICY_ENTRY, body },
    // A former replication target's own policy would hide the new one.
    ...(before.isReplica && !isReplica ? [{ type: REPLICA_POLICY_ENTRY, body: {} }] : []),
  ];
  const after = resolveLayers(
    foldLayers([
      ...before.history,
      ...entries.map((each) => ({ ...each, type: each.type.name, signer: role })),
    ]),
  );
  const policy = withStoreRules(after, before.storeRules)!;
  const isChanged =
    before.signer !== after.signer ||
    (isReplica && !before.isReplica) ||
    listPolicyChanges(before.policy!, policy).length > 0 ||
    listPolicyChanges(before.layers[before.signer!]!, after.layers[after.signer!]!).length > 0 ||
    (signed === undefined && before.refused.length > 0) ||
    (role === 'owner' && before.rejected.length > 0);
  if (!dryRun) {
    await ensurePruneFence(cluster);
    for (const entry of isChanged ? entries : [])
      await appendPolicyEntry(cluster, entry.type, entry.body, actor);
  }
  return { policy, isChanged, refused: signed ? listRefusedChanges(signed, requested) : [] };
}

/** Records the retention that the services add to a policy, or that they add none. @throws StorageError */
export async function recordStoreRules(
  cluster: Cluster,
  rules: ProtectionPolicy | undefined,
  actor: string,
): Promise<void> {
  await appendPolicyEntry(cluster, STORE_RULES_ENTRY, rules === undefined ? {} : { keeper: rules }, actor);
}

async function appendPolicyEntry(
  cluster: Cluster,
  type: JournalEntryType<PolicyLayers>,
  layers: PolicyLayers,
  actor?: string,
): Promise<void> {
  // During an overlap, the first entry keeps its authority in a later copy, and the old keys can read the second.
  const { ring, store } = cluster;
  if (ring.epochs.length > 1 && withOldestValidEpoch(ring, await store.storage.now()) !== ring)
    await putPolicyWitness(cluster, await appendJournalEntry(cluster, type, layers, actor, 'newest'));
  await putPolicyWitness(cluster, await appendJournalEntry(cluster, type, layers, actor));
}

/** Repeats the policy in entries of the owner's current key epoch. Each layer keeps its role. @throws StorageError */
export async function signPolicyAgain(
  cluster: Cluster,
  { history, storeRules }: StoredPolicy,
  { dropsWeakerLayers = false } = {},
): Promise<void> {
  const { shared, replica } = foldLayers(history);
  const toBody = (layers: PolicyLayers): PolicyLayers =>
    dropsWeakerLayers && layers.owner ? { owner: layers.owner } : layers;
  await appendPolicyEntry(cluster, POLICY_ENTRY, toBody(shared));
  if (storeRules !== undefined) await appendPolicyEntry(cluster, STORE_RULES_ENTRY, { keeper: storeRules });
  if (combineLayers(replica) === undefined) return;
  await appendPolicyEntry(
    cluster,
    REPLICA_POLICY_ENTRY,
    dropsWeakerLayers && shared.owner && !replica.owner ? {} : toBody(replica),
  );
}

/**
 * Carries each cluster's policy into a new key epoch. Otherwise a revoked owner could backdate a newer policy, and a
 * policy of the retired maintenance key would lose its authority in a later copy.
 */
export async function carryPoliciesIntoEpoch(store: Store, ring: KeyRing): Promise<void> {
  await mapConcurrently(await listClusterIds(store), CLUSTER_CONCURRENCY, async (id) => {
    const cluster = clusterById(store, ring, id);
    const stored = await readPolicy(cluster, undefined, await listWitnessedPolicyIds(cluster));
    // A new entry would close these violations, which the owner may not have seen.
    if (stored.policy !== undefined && stored.rejected.length + stored.refused.length === 0)
      await signPolicyAgain(cluster, stored);
  });
}

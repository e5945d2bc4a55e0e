/*
 * Folds a journal's policy entries. Each role has its own layer, and an entry replaces the layers of its signer's role
 * and of all weaker roles. The strongest layer is the policy, and the weaker layers can only strengthen it.
 */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  compareEntries,
  isAtLeastAsStrong,
  JOURNAL_TOLERANCE_MS,
  type JournalEntries,
  type JournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
  toJournalObject,
} from '../journal/journal.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { listPolicyChanges, type PolicyChange, strengthenPolicy } from './compare-policies.ts';
import { DEFAULT_POLICY, type ProtectionPolicy, protectionPolicySchema } from './protection-policy.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';
import { KlosetStoreError } from '../errors.ts';
import { journalPrefix } from '../format/object-names.ts';

export type PolicyLayers = Readonly<Partial<Record<KeyRole, ProtectionPolicy>>>;

export const STRONGEST_FIRST = ['owner', 'keeper', 'writer'] as const;
const schema = z.partialRecord(z.enum(STRONGEST_FIRST), protectionPolicySchema);

export const POLICY_ENTRY: JournalEntryType<PolicyLayers> = { name: 'policy', schema };
/** A replication target's own policy. It takes precedence over the policy that `copy` brings, and is never copied. */
export const REPLICA_POLICY_ENTRY: JournalEntryType<PolicyLayers> = { name: 'replicapolicy', schema };

/**
 * The retention that the services' configuration adds to a policy that others record. It only keeps more, except that it
 * gives the rules of a writer key the authority to delete, and says when the backups of a retired cluster expire.
 */
export const STORE_RULES_ENTRY: JournalEntryType<PolicyLayers> = { name: 'storerules', schema };

type PolicyEntry = JournalEntry<PolicyLayers>;

export interface StoredPolicy {
  /** The policy that applies. It is undefined if none was recorded. */
  readonly policy: ProtectionPolicy | undefined;
  /** The role that a key needs to weaken the policy. */
  readonly signer: KeyRole | undefined;
  readonly layers: PolicyLayers;
  /** See `STORE_RULES_ENTRY`. They are included in `policy`, but not in `layers`. */
  readonly storeRules?: ProtectionPolicy | undefined;
  /** Whether this store has a policy of its own as a replication target. */
  readonly isReplica: boolean;
  /** The valid entries, oldest first, each with the policy that applied from then on. */
  readonly history: readonly (PolicyEntry & { readonly policy: ProtectionPolicy | undefined })[];
  /** The attempts to weaken the policy since its signer's role last recorded it. They had no effect. */
  readonly refused: readonly (PolicyEntry & { readonly changes: readonly PolicyChange[] })[];
  /** The unreadable and missing entries since the owner's last one. The real policy may be stronger, so nothing may be deleted. */
  readonly rejected: JournalEntries<PolicyLayers>['rejected'];
}

/**
 * @param journal a listing with all policy entries. Default: a new listing that includes hidden entries
 * @param witnessedIds the entries that must exist. Give them for any decision that can remove data
 * @throws StorageError
 */
export async function readPolicy(
  cluster: Cluster,
  journal?: readonly JournalObject[],
  witnessedIds: readonly string[] = [],
): Promise<StoredPolicy> {
  const objects = journal ?? (await listJournalForPolicy(cluster));
  const results = await Promise.all(
    [POLICY_ENTRY, REPLICA_POLICY_ENTRY, STORE_RULES_ENTRY].map((type) =>
      readJournalEntries(cluster, type, objects),
    ),
  );
  const entries = results.flatMap((each) => each.entries).sort(compareEntries);
  const history: StoredPolicy['history'][number][] = [];
  let refused: StoredPolicy['refused'][number][] = [];
  let state = NO_LAYERS;
  let storeRules: ProtectionPolicy | undefined;
  for (const entry of entries) {
    state = applyEntry(state, entry);
    const { policy, signer } = resolveLayers(state);
    const isStoreRules = entry.type === STORE_RULES_ENTRY.name;
    if (isStoreRules && entry.signer !== 'writer') storeRules = entry.body.keeper;
    history.push({ ...entry, policy: withStoreRules(resolveLayers(state), storeRules) });
    if (isStoreRules) continue;
    if (policy === undefined || isAtLeastAsStrong(entry.signer, signer!)) refused = [];
    else {
      const changes = listPolicyChanges(policy, combineLayers(entry.body) ?? policy);
      if (changes.length > 0) refused.push({ ...entry, changes });
    }
  }
  const lastOwnerId =
    entries.findLast(({ signer, type }) => signer === 'owner' && type !== STORE_RULES_ENTRY.name)?.id ?? '';
  const missing = await findMissingEntries(
    cluster,
    witnessedIds.filter((id) => id > lastOwnerId && !objects.some((each) => each.id === id)),
  );
  const rejected = [...results.flatMap((each) => each.rejected), ...missing]
    // An entry that is dated in the future or was written with a retired key is certainly not a decision.
    .filter(
      ({ id, error, time, storedAt }) =>
        id > lastOwnerId && error.code !== 'key.ended' && +time <= +storedAt + JOURNAL_TOLERANCE_MS,
    );
  return {
    ...resolveLayers(state),
    policy: history.at(-1)?.policy,
    storeRules,
    isReplica: findStrongestRole(state.replica) !== undefined,
    history,
    refused,
    rejected,
  };
}

/** The journal may have been listed before the witnesses, so each entry is requested once more. */
async function findMissingEntries(
  { store, id }: Cluster,
  entryIds: readonly string[],
): Promise<StoredPolicy['rejected']> {
  const missing: StoredPolicy['rejected'] = [];
  for (const entryId of entryIds) {
    const name = journalPrefix(id) + entryId;
    const object = toJournalObject({ name, size: 0, modified: await store.storage.now() }, false);
    if (object !== undefined && (await store.storage.stat(name)) === undefined)
      missing.push({ ...object, error: new KlosetStoreError('object.missing', `${name} is missing.`) });
  }
  return missing;
}

type LayerChange = Pick<PolicyEntry, 'type' | 'signer' | 'body'>;
type LayersByScope = Readonly<Record<'shared' | 'replica', PolicyLayers>>;
const NO_LAYERS: LayersByScope = { shared: {}, replica: {} };

export function foldLayers(entries: readonly LayerChange[]): LayersByScope {
  return entries.reduce(applyEntry, NO_LAYERS);
}

function applyEntry(state: LayersByScope, { type, signer, body }: LayerChange): LayersByScope {
  if (type === STORE_RULES_ENTRY.name) return state;
  const scope = type === REPLICA_POLICY_ENTRY.name ? 'replica' : 'shared';
  const claimsStrongerRole = !isAtLeastAsStrong(signer, findStrongestRole(body) ?? signer);
  const layers = claimsStrongerRole ? { [signer]: combineLayers(body) } : body;
  return { ...state, [scope]: { ...selectLayersAbove(state[scope], signer), ...layers } };
}

export function resolveLayers({
  shared,
  replica,
}: LayersByScope): Pick<StoredPolicy, 'policy' | 'signer' | 'layers'> {
  const replicaSigner = findStrongestRole(replica);
  const layers = replicaSigner ? { ...selectLayersAbove(shared, replicaSigner), ...replica } : shared;
  const signer = findStrongestRole(layers);
  const policy = combineLayers(layers);
  if (policy === undefined || signer !== 'writer') return { policy, signer, layers };
  // A writer key cannot delete or lock, so its policy must not make a stronger key do so.
  const recoveryWindowMs = Math.max(policy.recoveryWindowMs, DEFAULT_POLICY.recoveryWindowMs);
  return {
    policy: {
      ...policy,
      retention: undefined,
      keepRetiredForMs: undefined,
      lock: undefined,
      recoveryWindowMs,
    },
    signer,
    layers,
  };
}

export function withStoreRules(
  { policy, layers }: Pick<StoredPolicy, 'policy' | 'layers'>,
  storeRules: ProtectionPolicy | undefined,
): ProtectionPolicy | undefined {
  if (policy === undefined || storeRules === undefined) return policy;
  const { retention, recoveryWindowMs } = strengthenPolicy(combineLayers(layers)!, storeRules);
  const { keepRetiredForMs } = strengthenPolicy(layers.owner ?? storeRules, storeRules);
  return { ...policy, retention, recoveryWindowMs, keepRetiredForMs };
}

function findStrongestRole(layers: PolicyLayers): KeyRole | undefined {
  return STRONGEST_FIRST.find((role) => layers[role] !== undefined);
}

export function selectLayersAbove(layers: PolicyLayers, role: KeyRole): PolicyLayers {
  return Object.fromEntries(
    Object.entries(layers).filter(([each]) => !isAtLeastAsStrong(role, each as KeyRole)),
  );
}

export function combineLayers(layers: PolicyLayers): ProtectionPolicy | undefined {
  const policies = STRONGEST_FIRST.flatMap((role) => layers[role] ?? []);
  return policies.length === 0 ? undefined : policies.reduce(strengthenPolicy);
}

/** Lists the journal with its hidden entries. */
export function listJournalForPolicy(cluster: Cluster): Promise<JournalObject[]> {
  return tolerateDeniedJournal(cluster, listJournal(cluster, { includeHidden: true }));
}

/** The policy by which data may be deleted. A writer key cannot sign it. */
export function getDeletionPolicy({
  policy,
  signer,
  storeRules,
}: Pick<StoredPolicy, 'policy'> & Partial<StoredPolicy>): ProtectionPolicy | undefined {
  return signer === 'writer' && storeRules === undefined ? undefined : policy;
}

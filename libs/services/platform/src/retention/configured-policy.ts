/* Turns the services' configuration and a cluster's definition into its policy, and records that in the store. */
import {
  type Cluster,
  DEFAULT_POLICY,
  formatPolicyChanges,
  listJournalForPolicy,
  mergeRulesKeepingMost,
  type ProtectionPolicy,
  readPolicy,
  recordPolicy,
  type RetentionRules,
  type StoredPolicy,
  resolveLayers,
  foldLayers,
  withStoreRules,
  describePolicy,
  recordStoreRules,
  type PolicyOverrides,
  resolvePolicy,
  type RetentionValues,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { hasLabels } from '../auth/authorize.ts';
import { backsItselfUp, type ClusterDefinition } from '../config/cluster-definition.ts';
import { type Configuration } from '../config/configuration.ts';
import { computeShortestIntervalMs } from '../config/definition-schema.ts';
import { getEffectiveRpoSeconds } from '../config/schedule-warning.ts';
import { type Logger } from '../logs/logger.ts';
import { toPolicyDurations } from '../config/schema/policy-settings-schema.ts';

type Stores = Pick<Configuration, 'stores'>;

function buildConfiguredPolicy(
  config: Stores,
  store: string,
  definition: ClusterDefinition | undefined,
): ProtectionPolicy {
  const { maintenance, massDeletion } = config.stores[store]!;
  const { schedule, followSeconds, suspended } = definition ?? {};
  const rpoSeconds = definition && getEffectiveRpoSeconds(definition);
  return {
    ...DEFAULT_POLICY,
    managedBy: 'services',
    rpoMs: rpoSeconds && rpoSeconds * 1000,
    snapshotIntervalMs: schedule && computeShortestIntervalMs(schedule),
    schedule: schedule && { cron: schedule.cron, timeZone: schedule.timeZone, paused: schedule.paused },
    suspended,
    followIntervalMs: followSeconds && followSeconds * 1000,
    retention: selectRetentionRules(config, store, definition),
    ...toPolicyDurations(maintenance),
    // A cluster that is defined again is in use, even if it cannot be backed up and the store still shows its retirement.
    keepRetiredForMs:
      definition === undefined || definition.origin === 'discovered' ? maintenance.keepRetiredFor : undefined,
    massDeletion,
  };
}

/** The API writes such a definition when labels are assigned, which is no consent to the store's retention rules. */
function isOnlyLabelled(definition: ClusterDefinition): boolean {
  return definition.origin === 'store' && backsItselfUp(definition);
}

/** Whether the configuration is the source of a cluster's policy in this store. Otherwise its hosts or a user record it. */
function isConfigured(
  store: string,
  definition: ClusterDefinition | undefined,
  { policy }: Pick<StoredPolicy, 'policy'>,
): boolean {
  if (definition === undefined || definition.origin === 'discovered') return false;
  if (policy === undefined && isOnlyLabelled(definition)) return false;
  if (definition.store !== store || definition.schedule !== undefined) return true;
  return !backsItselfUp(definition) && policy?.managedBy !== 'setup';
}

/** Returns the recorded policy without the rules that the configuration has added. */
function withoutStoreRules({
  policy,
  layers = {},
  history,
}: Pick<StoredPolicy, 'policy'> & Partial<StoredPolicy>): Pick<StoredPolicy, 'policy' | 'layers'> {
  return history === undefined ? { policy, layers } : resolveLayers(foldLayers(history));
}

/** Returns the rules that the configuration adds to a policy that it does not record itself, or no longer does. */
function selectStoreRules(
  config: Stores,
  store: string,
  definition: ClusterDefinition | undefined,
  stored: Pick<StoredPolicy, 'policy'> & Partial<StoredPolicy>,
): ProtectionPolicy | undefined {
  if (stored.signer === undefined || isConfigured(store, definition, stored)) return undefined;
  // The source's policy must not shorten the retention of a replication target.
  const isTarget =
    stored.isReplica !== true &&
    Object.values(config.stores).some(({ replicateTo }) => replicateTo.includes(store));
  const addsRetention = stored.signer === 'writer' || isTarget || definition?.retention !== undefined;
  const recorded = withoutStoreRules(stored);
  const configured = buildConfiguredPolicy(config, store, definition);
  const { retention, recoveryWindowMs } = addsRetention ? configured : recorded.policy!;
  const rules = {
    ...DEFAULT_POLICY,
    retention,
    recoveryWindowMs,
    keepRetiredForMs: configured.keepRetiredForMs,
  };
  const changesExpiry =
    withStoreRules(recorded, rules)!.keepRetiredForMs !== recorded.policy!.keepRetiredForMs;
  return addsRetention || changesExpiry ? rules : undefined;
}

/**
 * Turns the configuration into the overrides of a cluster's policy in a store, which apply before the maintenance worker has
 * recorded them. A cluster with neither a definition nor a stored policy keeps all snapshots, because nobody has reviewed the
 * store's rules for it.
 */
export function toConfiguredOverrides(
  config: Stores,
  store: string,
  definition: ClusterDefinition | undefined,
  stored: Pick<StoredPolicy, 'policy'> & Partial<StoredPolicy>,
): PolicyOverrides {
  const { channels: _, credentials: __, ...configured } = buildConfiguredPolicy(config, store, definition);
  if (isConfigured(store, definition, stored)) return { configuration: configured };
  if (stored.policy === undefined) {
    const isUnreviewed =
      definition === undefined ||
      (definition.retention === undefined &&
        (definition.origin === 'discovered' || isOnlyLabelled(definition)));
    return {
      configuration: isUnreviewed
        ? { ...configured, retention: undefined, keepRetiredForMs: undefined }
        : configured,
    };
  }
  const { retention, recoveryWindowMs, keepRetiredForMs } = withStoreRules(
    withoutStoreRules(stored),
    selectStoreRules(config, store, definition, stored),
  )!;
  return { configuration: { retention, recoveryWindowMs, keepRetiredForMs } };
}

/** Returns what a store keeps of a cluster once it has this policy. A replication target receives that of the source. */
export function resolveTargetPolicy(
  config: Stores,
  target: string,
  definition: ClusterDefinition | undefined,
  { policy, ownerPolicy }: Partial<Record<'policy' | 'ownerPolicy', ProtectionPolicy | undefined>>,
): RetentionValues {
  const layers = { ...(ownerPolicy && { owner: ownerPolicy }), ...(policy && { keeper: policy }) };
  const received = {
    policy,
    layers,
    signer: policy && (ownerPolicy ? ('owner' as const) : ('keeper' as const)),
  };
  return resolvePolicy(received, { overrides: toConfiguredOverrides(config, target, definition, received) })
    .listed;
}

interface Context {
  readonly config: Pick<Configuration, 'stores' | 'webhooks'>;
  readonly log: Pick<Logger, 'warn'>;
  readonly registry: { getFromStore(name: string): Promise<ClusterDefinition | undefined> };
}

/**
 * Records the policy that the services apply to a cluster, at most with the authority of a maintenance key. A store that rejects the
 * entry causes only a warning, because a full store must still be pruned.
 *
 * @throws StorageError
 */
export async function recordConfiguredPolicy(
  { config, log, registry }: Context,
  store: string,
  cluster: Cluster,
  definition: ClusterDefinition | undefined,
): Promise<void> {
  const journal = await listJournalForPolicy(cluster);
  const stored = await readPolicy(cluster, journal);
  const tolerateRejection = (writing: Promise<unknown>): Promise<void> =>
    writing.then(
      () => undefined,
      (error: unknown) => {
        if (!isStorageError(error) || !['storage.full', 'storage.denied'].includes(error.code)) throw error;
        log.warn('The policy of a cluster could not be recorded.', {
          store,
          cluster: definition?.name ?? cluster.id,
          error,
        });
      },
    );
  const storeRules = selectStoreRules(config, store, definition, stored);
  const describe = (rules: ProtectionPolicy | undefined): string =>
    JSON.stringify(rules && describePolicy(rules));
  if (
    cluster.ring.role !== 'writer' &&
    stored.rejected.length === 0 &&
    describe(storeRules) !== describe(stored.storeRules)
  ) {
    await tolerateRejection(recordStoreRules(cluster, storeRules, 'services'));
    if (storeRules !== undefined) return;
  }
  const wouldOverruleOwner = cluster.ring.role === 'owner' && stored.signer === 'owner';
  if (
    definition === undefined ||
    !isConfigured(store, definition, stored) ||
    wouldOverruleOwner ||
    stored.rejected.length > 0
  )
    return;
  const record = (from: ClusterDefinition, dryRun: boolean) =>
    recordPolicy(
      cluster,
      {
        ...buildConfiguredPolicy(config, store, from),
        lock: cluster.store.storage.lock?.requestedTerms,
        channels: config.webhooks.map(({ name }) => name),
      },
      { isReplica: from.store !== store, isDelegated: true, actor: 'services', journal, dryRun },
    );
  const { isChanged, refused } = await record(definition, true);
  const fields = { store, cluster: definition.name };
  if (refused.length > 0 && stored.signer === 'owner' && definition.store === store)
    log.warn("The owner's policy overrules the configuration of a cluster.", {
      ...fields,
      reason: formatPolicyChanges(refused),
    });
  // Redis is not trusted, so a change is recorded only from the definition in the store.
  const confirmed = isChanged ? await registry.getFromStore(definition.name) : undefined;
  if (confirmed !== undefined) await tolerateRejection(record(confirmed, false));
}

/**
 * The retention policy of a cluster in a store, or undefined to keep everything. A cluster's own policy
 * applies only in its own store, and replication targets use theirs.
 *
 * Snapshot labels are ignored, because any writer can choose them. A cluster without a definition gets the
 * most generous of the store's policies, because its definition may have been removed or be unreadable.
 *
 * @param cluster undefined for a cluster without a definition
 */
export function selectRetentionRules(
  { stores }: Pick<Configuration, 'stores'>,
  store: string,
  cluster:
    | (Pick<ClusterDefinition, 'store' | 'labels' | 'retention'> & Partial<Pick<ClusterDefinition, 'origin'>>)
    | undefined,
): RetentionRules | undefined {
  if (cluster?.store === store && cluster.retention !== undefined) return cluster.retention;
  const { retention, retentionFor } = stores[store]!;
  if (
    retention === undefined ||
    retentionFor.length === 0 ||
    (cluster !== undefined && cluster.origin !== 'discovered')
  ) {
    return retentionFor.find(({ labels }) => hasLabels(cluster?.labels ?? {}, labels))?.rules ?? retention;
  }
  return retentionFor.reduce(
    (mergedRules, { rules }) => mergeRulesKeepingMost(mergedRules, rules),
    retention,
  );
}

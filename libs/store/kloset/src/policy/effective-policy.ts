/*
 * Combines a cluster's stored policy with what a program was given. Every task, monitor and preview takes its values from here.
 *
 * Invariants:
 * - No override makes a key that is weaker than the owner's delete what the owner's policy keeps.
 * - An override can only add to what is locked and copied, and to what prune keeps in a store that is not full.
 */
import { type LockTerms } from '@etcd-kloset/storage';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { formatSetting, type SettingName, strengthenPolicy } from './compare-policies.ts';
import { type RetentionRules } from './policy-settings.ts';
import {
  DEFAULT_POLICY,
  type PolicyValues,
  type ProtectionPolicy,
  withPolicyValues,
} from './protection-policy.ts';
import { getDeletionPolicy, type StoredPolicy, STRONGEST_FIRST } from './read-policy.ts';

/** What a program was given, from the lowest precedence to the highest. */
export interface PolicyOverrides {
  /** These apply only to a cluster without a stored policy. */
  readonly defaults?: PolicyValues | undefined;
  /** What the services record next. It cannot weaken the owner's policy. */
  readonly configuration?: PolicyValues | undefined;
  readonly variable?: PolicyValues | undefined;
  readonly option?: PolicyValues | undefined;
  /** The rules in a host's `setup.json`. They apply until a key that can delete has recorded a policy. */
  readonly hostRules?: RetentionRules | undefined;
}

/** The services' overrides depend on the cluster, and on who has recorded its policy. */
export type ClusterOverrides =
  PolicyOverrides | ((clusterId: string, stored: StoredPolicy) => PolicyOverrides);

/** A role stands for the stored policy that such a key has signed. */
export type PolicySource = KeyRole | 'default' | 'configuration' | 'variable' | 'option' | 'host' | 'address';

/** The values that decide what is kept. Without `retention`, only the `forgotten` markers decide about snapshots. */
export type RetentionValues = Pick<
  ProtectionPolicy,
  | 'retention'
  | 'recoveryWindowMs'
  | 'snapshotIntervalMs'
  | 'maxKeepForMs'
  | 'keepRetiredForMs'
  | 'massDeletion'
> & {
  /** Set while a cluster's first policy can still be corrected. Having no policy keeps everything, apart from a named window. */
  readonly beforeFirstPolicy?: { readonly until: Date; readonly recoveryWindowMs: number } | undefined;
  /** What a user has forgotten against the policy, or unpinned, since this time stays, so that the user can undo it. */
  readonly undoableSince?: Date | undefined;
};

export interface EffectivePolicy {
  readonly policy: ProtectionPolicy;
  readonly findSource: (name: SettingName) => PolicySource;
  /** Whether `forget` has work without further options: it applies rules, or lets backups expire, or undoes that expiry. */
  readonly hasRules: boolean;
  /** Whether an override asks for a shorter recovery window than the owner's, which applies instead. */
  readonly isWindowRefused: boolean;
  /** The stored recovery window, if an override asks for a shorter one that this key may apply. Only a full store gets that. */
  readonly overruledWindowMs: number | undefined;
  /** The period that the address asks for, if it is longer than the stored one, which applies instead. */
  readonly refusedLockDays: number | undefined;
  /** The first lock of a new object. The address may make it shorter than the period to which locks are extended. */
  readonly firstLock: LockTerms | undefined;
  /** What `forget` leaves in the list. */
  readonly listed: RetentionValues;
  /** What stays restorable even if it is hidden. The rules that a user names change only the list. */
  readonly promised: RetentionValues;
  /** What prune does not delete unless the store is full: `promised`, and what the stored policies of the last 48 hours kept. */
  readonly findUndeletable: (now: Date) => RetentionValues;
  /** What is locked and copied: all of the above, and whatever a program without the overrides keeps. */
  readonly findProtected: (now: Date) => RetentionValues;
}

interface PolicyContext {
  readonly overrides?: PolicyOverrides | undefined;
  /** The program's key. Default: a writer key. */
  readonly role?: KeyRole | undefined;
  /** The `lock=` of the store's address. */
  readonly addressLock?: LockTerms | undefined;
}

export const KEEP_ALL: RetentionRules = { last: -1 };

/** Prune deletes under a weaker policy, or against the policy, only after this time, so that a mistake can be corrected. */
const POLICY_GRACE_MS = 48 * HOUR_MS;

/** A monitor keeps only `policy` and the owner's layer. */
type KnownPolicy = Pick<StoredPolicy, 'policy'> & Partial<StoredPolicy>;

export function resolvePolicy(
  stored: KnownPolicy,
  { overrides = {}, role = 'writer', addressLock }: PolicyContext = {},
): EffectivePolicy {
  const owner = stored.layers?.owner;
  const recorded = stored.policy ?? withPolicyValues(DEFAULT_POLICY, overrides.defaults);
  const [configured, configuredNames] = applyConfiguration(recorded, overrides.configuration, owner);
  const { variable = {}, option = {} } = overrides;
  const hostRules = (stored.signer ?? 'writer') === 'writer' ? overrides.hostRules : undefined;
  const named: PolicyValues = {
    ...variable,
    ...option,
    ...(hostRules && { retention: { ...variable.retention, ...hostRules } }),
    massDeletion: { ...variable.massDeletion, ...option.massDeletion },
  };
  const ownerLimits = role === 'owner' ? undefined : owner;
  const minWindowMs = ownerLimits?.recoveryWindowMs ?? 0;
  const isWindowRefused = (named.recoveryWindowMs ?? Infinity) < minWindowMs;
  const window =
    named.recoveryWindowMs === undefined
      ? undefined
      : { recoveryWindowMs: Math.max(named.recoveryWindowMs, minWindowMs) };
  const lock = configured.lock ?? addressLock;
  const policy = { ...applyValues(configured, { ...named, ...window }), lock };
  const deletionPolicy = overrides.configuration ? configured : getDeletionPolicy(stored);
  // An override may silence its program's alerts, but it cannot release a stored policy's hold by calling a loss routine.
  const addOverrides = (promise: ProtectionPolicy): ProtectionPolicy => {
    const overridden = withPolicyValues(promise, {
      ...window,
      massDeletion: ownerLimits ? {} : named.massDeletion,
    });
    if (deletionPolicy === undefined) return overridden;
    const { recoveryWindowMs, massDeletion } = strengthenPolicy(promise, overridden);
    return { ...promise, recoveryWindowMs, massDeletion };
  };
  const promised = { ...addOverrides(toPromise(stored, deletionPolicy)), ...window };
  const listed = {
    ...promised,
    retention: named.retention ?? promised.retention,
    snapshotIntervalMs: named.snapshotIntervalMs ?? promised.snapshotIntervalMs,
  };
  const findUndeletable = (now: Date): ProtectionPolicy =>
    addOverrides(toRecentPromise(stored, deletionPolicy, now));
  const withFirstPolicy = (values: RetentionValues, now: Date): RetentionValues => {
    const until = stored.history?.find(({ signer }) => signer !== 'writer')?.time;
    return until !== undefined && +until > +now - POLICY_GRACE_MS
      ? { ...values, beforeFirstPolicy: { until, recoveryWindowMs: window?.recoveryWindowMs ?? Infinity } }
      : values;
  };
  return {
    policy,
    findSource(name) {
      if (name === 'lock' && configured.lock === undefined && lock !== undefined) return 'address';
      if (name === 'retention' && hostRules !== undefined) return 'host';
      if (name === 'recoveryWindowMs' && isWindowRefused) return 'owner';
      if (name in option) return 'option';
      if (name in variable) return 'variable';
      return configuredNames.includes(name) ? 'configuration' : findStoredSource(stored, configured, name);
    },
    hasRules: policy.retention !== undefined || [{ policy }, ...(stored.history ?? [])].some(hasExpiry),
    isWindowRefused,
    overruledWindowMs:
      deletionPolicy !== undefined && promised.recoveryWindowMs < deletionPolicy.recoveryWindowMs
        ? deletionPolicy.recoveryWindowMs
        : undefined,
    refusedLockDays: lock && addressLock && addressLock.days > lock.days ? addressLock.days : undefined,
    firstLock: lock && addressLock ? { ...addressLock, days: Math.min(addressLock.days, lock.days) } : lock,
    listed,
    promised,
    findUndeletable: (now) => ({
      ...withFirstPolicy(findUndeletable(now), now),
      undoableSince: promised.retention && new Date(+now - POLICY_GRACE_MS),
    }),
    findProtected: (now) =>
      withFirstPolicy(
        [findUndeletable(now), listed].reduce(
          strengthenPolicy,
          toRecentPromise(stored, getDeletionPolicy(stored), now),
        ),
        now,
      ),
  };
}

function hasExpiry({ policy }: Pick<StoredPolicy, 'policy'>): boolean {
  return policy?.keepRetiredForMs !== undefined;
}

/** The stored age at which a backup is late belongs to the stored RPO. */
function applyValues(policy: ProtectionPolicy, values: PolicyValues): ProtectionPolicy {
  return withPolicyValues(values.rpoMs === undefined ? policy : { ...policy, warnAgeMs: undefined }, values);
}

/** @returns the policy, and the settings that have their configured value in it */
function applyConfiguration(
  recorded: ProtectionPolicy,
  values: PolicyValues | undefined,
  owner: ProtectionPolicy | undefined,
): [ProtectionPolicy, SettingName[]] {
  if (values === undefined) return [recorded, []];
  const requested = applyValues(recorded, values);
  const names = Object.keys(values) as SettingName[];
  if (owner === undefined) return [requested, names];
  const permitted = strengthenPolicy(owner, requested);
  const isGranted = (name: SettingName): boolean =>
    formatSetting(permitted, name) === formatSetting(requested, name);
  return [
    { ...permitted, ...(isGranted('retention') && { retention: requested.retention }) },
    names.filter(isGranted),
  ];
}

/** Returns the strongest signer whose value applies. A value that several have made stricter counts as the weakest one's. */
function findStoredSource(
  { layers = {}, signer, storeRules }: KnownPolicy,
  policy: ProtectionPolicy,
  name: SettingName,
): PolicySource {
  const roles = STRONGEST_FIRST.filter((role) => layers[role] !== undefined);
  const source = roles.find((role) => formatSetting(layers[role]!, name) === formatSetting(policy, name));
  if (source !== undefined) return source;
  if (storeRules !== undefined && ['retention', 'recoveryWindowMs', 'keepRetiredForMs'].includes(name))
    return 'configuration';
  return signer === 'writer' ? 'default' : (roles.at(-1) ?? 'default');
}

/**
 * A policy without rules promises every snapshot if the owner signed it, if its rules were removed, or if it has had an
 * expiry. Otherwise it leaves the snapshots to the options of `forget`.
 *
 * @param policy undefined if no key that can delete has recorded one
 */
function toPromise(
  { policy: recorded, signer, history = [] }: KnownPolicy,
  policy: ProtectionPolicy | undefined,
): ProtectionPolicy {
  if (policy === undefined) {
    const { recoveryWindowMs, snapshotIntervalMs, massDeletion } = recorded ?? DEFAULT_POLICY;
    return {
      ...DEFAULT_POLICY,
      recoveryWindowMs,
      snapshotIntervalMs,
      massDeletion: { ...massDeletion, hold: 0 },
    };
  }
  const promisesAll =
    signer === 'owner' || history.some((each) => each.policy?.retention !== undefined || hasExpiry(each));
  return { ...policy, retention: policy.retention ?? (promisesAll ? KEEP_ALL : undefined) };
}

/** Like {@link toPromise}, but it also keeps what the policies of the last 48 hours kept. */
function toRecentPromise(
  stored: KnownPolicy,
  policy: ProtectionPolicy | undefined,
  now: Date,
): ProtectionPolicy {
  const { history = [] } = stored;
  const recent = history.flatMap((entry, index) => {
    const wasInForce = +(history[index + 1]?.time ?? Infinity) > +now - POLICY_GRACE_MS;
    // A writer key's policy promises nothing.
    const hasAuthority = history.slice(0, index + 1).some(({ signer }) => signer !== 'writer');
    return wasInForce && hasAuthority ? (entry.policy ?? []) : [];
  });
  return toPromise(stored, policy && recent.reduce(strengthenPolicy, policy));
}

/** Resolves the policy for the key and the address with which a cluster was opened. */
export function resolveClusterPolicy(
  { id, ring, store }: Cluster,
  stored: StoredPolicy,
  overrides?: ClusterOverrides,
): EffectivePolicy {
  return resolvePolicy(stored, {
    overrides: typeof overrides === 'function' ? overrides(id, stored) : overrides,
    role: ring.role,
    addressLock: store.storage.lock?.requestedTerms,
  });
}

/* Turns a cluster's stored policy into the input of `decideNeeded`. */
import {
  DEFAULT_POLICY,
  foldLayers,
  getDeletionPolicy,
  type ProtectionPolicy,
  resolveLayers,
  type RetentionRules,
  type StoredPolicy,
  strengthenPolicy,
} from '@etcd-kloset/kloset';
import { type RetentionPolicy } from './history.ts';

export const KEEP_ALL: RetentionRules = { last: -1 };

/** Scheduled maintenance deletes under a weaker policy only after this time, so that a mistake can be corrected. */
const POLICY_GRACE_MS = 48 * 3_600_000;

/**
 * A policy without rules promises every snapshot if the owner signed it, or if its rules were removed. Otherwise it leaves
 * the snapshots to the options of `forget`.
 *
 * @param policy Default: the stored one
 */
export function toRetentionPolicy(
  stored: StoredPolicy,
  policy: ProtectionPolicy | undefined = getDeletionPolicy(stored),
): RetentionPolicy {
  if (policy === undefined) {
    const { recoveryWindowMs, snapshotIntervalMs, massDeletion } = stored.policy ?? DEFAULT_POLICY;
    return { recoveryWindowMs, snapshotIntervalMs, massDeletion: { ...massDeletion, hold: 0 } };
  }
  const promisesAll =
    stored.signer === 'owner' || stored.history.some((each) => each.policy?.retention !== undefined);
  return { ...policy, retention: policy.retention ?? (promisesAll ? KEEP_ALL : undefined) };
}

/** Like {@link toRetentionPolicy}, but it also keeps what the policies of the last 48 hours kept. */
export function withRecentPolicies(
  stored: StoredPolicy,
  now: Date,
  policy: ProtectionPolicy | undefined = getDeletionPolicy(stored),
): RetentionPolicy {
  const { history } = stored;
  const recent = history.flatMap((entry, index) => {
    const wasInForce = +(history[index + 1]?.time ?? Infinity) > +now - POLICY_GRACE_MS;
    // A writer key's policy promises nothing.
    const hasAuthority = history.slice(0, index + 1).some(({ signer }) => signer !== 'writer');
    return wasInForce && hasAuthority ? (entry.policy ?? []) : [];
  });
  return toRetentionPolicy(stored, policy && recent.reduce(strengthenPolicy, policy));
}

/** @param time Default: now */
export function findOwnerRulesAt({ history }: StoredPolicy, time?: Date): RetentionRules | undefined {
  const { owner } = resolveLayers(
    foldLayers(history.filter((entry) => time === undefined || entry.time <= time)),
  ).layers;
  return owner && (owner.retention ?? KEEP_ALL);
}

/** Returns the lookup of the snapshot interval, so that a new schedule does not change how older snapshots are judged. */
export function createIntervalLookup(
  { history }: StoredPolicy,
  { snapshotIntervalMs }: RetentionPolicy,
): (time: Date) => number | undefined {
  return (time) => {
    const index = history.findLastIndex((entry) => entry.time <= time);
    return index === history.length - 1
      ? snapshotIntervalMs
      : (history[index]?.policy?.snapshotIntervalMs ?? snapshotIntervalMs);
  };
}

/* Looks up what a cluster's stored policy said at an earlier time. */
import {
  foldLayers,
  KEEP_ALL,
  type ProtectionPolicy,
  resolveLayers,
  type RetentionRules,
  type StoredPolicy,
} from '@etcd-kloset/kloset';
import { type RetentionPolicy } from './history.ts';

/** @param time counts only the entries that had reached this store by then. Default: all */
export function findOwnerPolicyAt({ history }: StoredPolicy, time?: Date): ProtectionPolicy | undefined {
  return resolveLayers(foldLayers(history.filter((entry) => time === undefined || entry.storedAt <= time)))
    .layers.owner;
}

export function findOwnerRulesAt(stored: StoredPolicy, time?: Date): RetentionRules | undefined {
  const owner = findOwnerPolicyAt(stored, time);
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

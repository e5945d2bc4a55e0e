/* Decides how often a host reads the whole database. The snapshots in between are incremental. */
import { formatPolicyDuration, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { type Host } from './hosts.ts';

export const FULL_EVERY_VARIABLE = 'ETCD_KLOSET_FULL_EVERY';

/**
 * An installed host keeps its setting, and a new one takes that of the others, or else that of the stored policy. Only a
 * cluster's first installation gets the default of one day.
 *
 * @param hosts the host itself first
 * @returns the value of the variable, or undefined if every snapshot is full
 */
export function chooseFullSnapshotInterval(
  hosts: readonly Pick<Host, 'variables'>[],
  earlier: Pick<ProtectionPolicy, 'managedBy' | 'fullEveryMs'> | undefined,
): string | undefined {
  const configuredHost = hosts.find(
    ({ variables }) => FULL_EVERY_VARIABLE in variables || 'ETCD_KLOSET_STORE' in variables,
  );
  if (configuredHost !== undefined) return configuredHost.variables[FULL_EVERY_VARIABLE] || undefined;
  const intervalMs = earlier?.managedBy === 'setup' ? earlier.fullEveryMs : DAY_MS;
  return intervalMs === undefined ? undefined : formatPolicyDuration(intervalMs);
}

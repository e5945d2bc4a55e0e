/* The rules for a store that several clusters share, and for an operator who lacks its owner key. */
import { UsageError } from '@etcd-kloset/errors';
import { limitCredentialToCluster } from '@etcd-kloset/kloset';
import { type HostRole, type HostSettings } from './host-settings.ts';
import { type Host } from './hosts.ts';
import { type StoreSurvey } from './session.ts';

export function isSharedStore({ keys, clusterIds }: StoreSurvey, cluster: string | undefined): boolean {
  return cluster !== undefined && clusterIds.some((id) => id !== keys?.ring.getClusterId(cluster));
}

export function lacksMaintenanceKey({ keys }: StoreSurvey): boolean {
  return keys !== undefined && keys.maintenance === undefined;
}

/**
 * Whether the cluster has backups in a shared store that its hosts do not prune. The hosts must not begin to, because
 * the machine that does may keep more snapshots.
 */
export function hasOtherMaintainer(
  survey: StoreSurvey,
  cluster: string | undefined,
  installed: HostSettings | undefined,
): boolean {
  return isSharedStore(survey, cluster) && survey.clusters.includes(cluster!) && installed?.prunes !== true;
}

/** @throws UsageError; KlosetStoreError `key.wrong-cluster` */
export function requireSufficientKeys(
  { keys }: StoreSurvey,
  role: HostRole,
  cluster: string | undefined,
  hosts: readonly Host[],
): void {
  if (keys === undefined) return;
  const { ring, writer, maintenance } = keys;
  // This throws for the key of another cluster.
  for (const key of [writer, maintenance]) if (key !== undefined) limitCredentialToCluster(key, cluster);
  if (role === 'member' && writer === undefined)
    throw new UsageError(
      'The hosts need a writer key.',
      'Add a writer key or the owner key with --key-file.',
    );
  const isRetentionInstalled = hosts.some(
    ({ settings, variables }) =>
      settings?.prunes === true && variables['ETCD_KLOSET_STORE_ID'] === ring.store,
  );
  if (maintenance === undefined && (role === 'retention' || isRetentionInstalled)) {
    throw new UsageError(
      'This installation applies retention, which a writer key does not allow.',
      'Add a maintenance key or the owner key with --key-file.',
    );
  }
}

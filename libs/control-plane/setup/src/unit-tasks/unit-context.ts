import { type BackupOptions } from '@etcd-kloset/backup';
import { connectEtcd, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { type StatusOptions } from '@etcd-kloset/health';
import {
  type Cluster,
  type KeyRing,
  type SnapshotSummary,
  type Store,
  type PolicyOverrides,
} from '@etcd-kloset/kloset';
import { type TaskSettings } from '@etcd-kloset/tasks';
import { type HostSettings } from '../host-settings.ts';

export interface StoreAccess {
  readonly keyPurpose: 'read' | 'keep' | 'decrypt';
  readonly clusterName: string | undefined;
  /** Default: the storage's. */
  readonly retryTimeoutMs?: number;
  readonly signal: AbortSignal;
}

/** The settings of backup.env that apply to maintenance. */
export interface MaintenanceOptions extends TaskSettings {
  readonly overrides: PolicyOverrides;
}

/** What a unit needs from the program that runs it, which reads the variables of backup.env and opens the key files. */
export interface UnitContext {
  readonly settings: HostSettings;
  readonly storeAddress: string;
  /** Undefined on a machine that maintains a whole store. */
  readonly clusterName: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly report: Readonly<Record<'note' | 'warn' | 'print', (sentence: string) => void>>;
  readonly signal: AbortSignal;
  readonly backupOptions: Pick<BackupOptions, 'attach' | 'attachPreset' | 'attachRoot' | 'spoolFolder'>;
  readonly readStatusOptions: (now: Date) => StatusOptions;
  readonly readMaintenanceOptions: () => MaintenanceOptions;
  readonly readEtcdConnection: () => Promise<EtcdConnection>;
  /** Runs the key command again, if there is one and its keys are some minutes old. */
  readonly renewKeys: () => Promise<void>;
  readonly withStore: <Result>(
    access: StoreAccess,
    work: (store: Store, ring: KeyRing) => Promise<Result>,
  ) => Promise<Result>;
  readonly withCluster: <Result>(
    access: StoreAccess,
    work: (cluster: Cluster, name: string) => Promise<Result>,
  ) => Promise<Result>;
  /** The host's own labels take precedence over the given ones. */
  readonly takeSnapshot: (
    options: Pick<BackupOptions, 'labels' | 'keepForMs' | 'onGap'>,
  ) => Promise<SnapshotSummary>;
  /** Backs up continuously until the signal is aborted. */
  readonly follow: (signal: AbortSignal) => Promise<unknown>;
  /**
   * Resolves to whether everything was copied, and calls `afterCopy` while the second store is open. Undefined if backup.env
   * names no second store.
   */
  readonly replicate:
    | ((clusterName: string | undefined, afterCopy: (copy: Cluster) => Promise<void>) => Promise<boolean>)
    | undefined;
}

/** Storage errors are retried only briefly, because the next round follows within a minute. */
const RETRY_TIMEOUT_MS = 20_000;

/** Opens the cluster's part of the store for a short lookup. */
export function withClusterInStore<Result>(
  { withCluster, clusterName, signal }: UnitContext,
  work: (cluster: Cluster, name: string) => Promise<Result>,
): Promise<Result> {
  return withCluster({ keyPurpose: 'read', clusterName, retryTimeoutMs: RETRY_TIMEOUT_MS, signal }, work);
}

/** @throws EtcdError if this host cannot reach etcd */
export async function readEtcdClusterId({ readEtcdConnection, signal }: UnitContext): Promise<string> {
  const client = await connectEtcd({ ...(await readEtcdConnection()), signal });
  client.close();
  return client.clusterId;
}

export async function hasEtcdQuorum({ readEtcdConnection, signal }: UnitContext): Promise<boolean> {
  try {
    const client = await connectEtcd({ ...(await readEtcdConnection()), signal });
    await client.linearizableRevision().finally(() => client.close());
    return true;
  } catch (error) {
    if (error instanceof EtcdError && !signal.aborted) return false;
    throw error;
  }
}

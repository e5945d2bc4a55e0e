import { type KubeObject } from '../kube/kube-object.ts';
import { type Condition } from './conditions.ts';

/** A reference to one key of a Secret in the BackupTarget's namespace. */
export interface SecretEntry {
  readonly secretName: string;
  readonly key: string;
}

/** A Secret in the BackupTarget's namespace that is attached to each backup. */
interface AttachedSecret {
  readonly secretName: string;
  /** If true, backups continue when the Secret does not exist. */
  readonly optional?: boolean;
}

/**
 * The custom resource that declares a cluster to back up. Its spec is the API's cluster definition, with
 * Secret references instead of file names.
 */
export interface BackupTarget extends KubeObject {
  readonly spec: TargetSpec;
  readonly status?: TargetStatus;
}

export interface TargetSpec {
  readonly store: string;
  readonly endpoints: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
  /** The name of a retention policy that the namespace's rule allows. */
  readonly retention?: string;
  readonly attach?: readonly AttachedSecret[];
  /** True while etcd is intentionally stopped. */
  readonly suspend?: boolean;
  /** The other fields of the cluster definition are passed to the API, which validates them. */
  readonly [field: string]: unknown;
}

export interface TargetStatus {
  readonly observedGeneration?: number | undefined;
  /** A verified snapshot that was taken for this resource, and not for an earlier one of the same name. */
  readonly firstBackup?: { readonly snapshot: string; readonly targetUid: string } | undefined;
  /** The name of the cluster in the API. */
  readonly cluster?: string;
  readonly objective?: 'none' | 'met' | 'missed' | 'unknown';
  readonly newest?: SnapshotStatus;
  readonly newestProven?: SnapshotStatus;
  readonly nextRun?: string;
  readonly drill?: { readonly snapshot: string; readonly time: string; readonly result: 'Passed' | 'Failed' };
  readonly followed?: 'UpToDate' | 'Late';
  readonly conditions?: readonly Condition[];
}

export interface SnapshotStatus {
  readonly snapshot: string;
  readonly time: string;
  readonly revision: number;
  readonly proof: string;
}

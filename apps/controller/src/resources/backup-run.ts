import { type KubeObject } from '../kube/kube-object.ts';
import { type Condition } from './conditions.ts';

/** The custom resource that requests a single backup or drill. */
export interface BackupRun extends KubeObject {
  readonly spec: RunSpec;
  readonly status?: RunStatus;
}

interface RunSpec {
  /** The name of a BackupTarget in the same namespace. */
  readonly target: string;
  readonly type: 'Backup' | 'Drill';
  readonly labels?: Readonly<Record<string, string>>;
  /** The ids of the incidents to confirm before the backup. */
  readonly confirm?: readonly string[];
  readonly deadlineSeconds: number;
}

export interface RunStatus {
  readonly observedGeneration?: number | undefined;
  readonly phase: 'Pending' | 'Running' | 'Complete' | 'Failed';
  /** The ID of the backup job in the API. */
  readonly job?: string;
  /** How many times the controller has requested a backup for this run. */
  readonly asked?: number;
  /**
   * True if the job was already running when this run requested it. Another backup is requested when it ends.
   */
  readonly isOlder?: boolean;
  readonly startedAt?: string;
  readonly finishedAt?: string;
  readonly snapshot?: string;
  readonly revision?: number;
  readonly proof?: string;
  readonly recoverySeconds?: number;
  readonly error?: { readonly code: string; readonly message: string; readonly advice?: string };
  readonly conditions?: readonly Condition[];
}

import { type RestorePlanView, type TicketRequest } from '../api/kloset-api.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { type ClaimSpec, type NodeSelectorTerm, type PodSpec } from '../kube/workloads.ts';
import { GROUP } from './api-group.ts';
import { type RunStatus } from './backup-run.ts';
import { type Condition } from './conditions.ts';

/**
 * The annotations with which a user approves a plan. The admission policy guarantees that the `approved-by` annotation
 * names that user.
 */
export const APPROVED_PLAN = `${GROUP}/approved-plan`;
export const APPROVED_BY = `${GROUP}/approved-by`;
export const ADMISSION_POLICY = 'etcd-kloset-restore-runs';

/** The custom resource that requests a single restore. */
export interface RestoreRun extends KubeObject {
  readonly spec: RestoreSpec;
  readonly status?: RestoreStatus;
}

export interface RestoreSpec {
  readonly from: {
    readonly cluster: string;
    readonly store?: string;
    readonly snapshot: string;
    readonly time?: string;
    readonly revision?: number;
  };
  /** Exactly one of `statefulSet`, `prefix` and `tenantControlPlane` is set. */
  readonly into: {
    readonly statefulSet?: string;
    readonly prefix?: string;
    readonly tenantControlPlane?: { readonly namespace: string; readonly name: string };
    /** The BackupTarget that says how to connect to the destination. */
    readonly target?: string;
    readonly tls?: object;
    readonly auth?: object;
    readonly clients?: readonly Pick<Scalable, 'kind' | 'name'>[];
    readonly dataDir?: string;
    readonly peerUrl?: string;
    readonly users?: 'Current' | 'Snapshot' | 'None';
    readonly acceptUnreadableSecrets?: boolean;
    readonly keepLeases?: boolean;
  };
  readonly stepTimeoutSeconds: number;
}

/** A workload that the restore stops and starts again. */
export interface Scalable {
  readonly kind: 'Deployment' | 'StatefulSet';
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
}

/** A field that tells an operator to stop reconciling one of its objects. */
export interface Pause {
  /** The object's display name, such as `HostedCluster clusters/prod`. */
  readonly object: string;
  readonly path: string;
  readonly field: readonly string[];
  readonly value: string;
  /** The original value, which is set again when the pause ends. Undefined removes the field. */
  readonly previous?: string | undefined;
}

/** The endpoints and Secret references of an etcd, as in a BackupTarget. */
export interface Connection {
  readonly endpoints: readonly string[];
  readonly tls?: object | undefined;
  readonly auth?: object | undefined;
}

export interface MemberPlan {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The data directory, relative to the root of the volume. */
  readonly dataDir: string;
  readonly claim: string;
  /** The PersistentVolume that holds the member's present data, if it has one. */
  readonly volume?: string | undefined;
  /** The nodes on which the new volume must be created. Undefined leaves that to the storage class. */
  readonly nodes?: readonly NodeSelectorTerm[] | undefined;
  readonly claimLabels: Readonly<Record<string, string>>;
  readonly claimAnnotations: Readonly<Record<string, string>>;
  readonly claimSpec: ClaimSpec;
}

interface VolumesPlan {
  readonly statefulSet: Scalable;
  readonly uid: string;
  readonly generation: number;
  readonly members: readonly MemberPlan[];
}

interface TenantPlan {
  readonly prefix: string;
  /** The registered cluster that is backed up before the first write. */
  readonly cluster: string;
  readonly store: string;
}

/** Everything that a restore will touch. Exactly one of `volumes` and `tenant` is set. */
export interface Destination {
  readonly connection: Connection;
  readonly pauses: readonly Pause[];
  readonly clients: readonly Scalable[];
  /** The clusters in the API that back the StatefulSet up. */
  readonly clusters?: readonly string[];
  /** Set if the product or the credentials suggest that authentication is enabled. */
  readonly expectsAuthentication?: boolean;
  readonly volumes?: VolumesPlan;
  readonly tenant?: TenantPlan;
}

export interface RestorePoint {
  readonly cluster: string;
  readonly store: string;
  readonly snapshot: string;
  readonly snapshotTime: string;
  readonly revision: number;
  readonly writtenAt?: string | undefined;
  readonly verification: string;
  readonly bytes: number;
  readonly bumpRevision: number;
}

/** The identity and placement of the Jobs' pods. */
export type JobPod = Omit<PodSpec, 'containers' | 'volumes'>;

/** Only an active run has `destination`, `pod` and `users` in its status. */
export interface Plan {
  /** A digest of the run's UID, the restore point and the destination. */
  readonly id: string;
  readonly summary: string;
  readonly warnings: readonly string[];
  readonly point: RestorePoint;
  readonly destination: Destination;
  readonly pod: JobPod;
  readonly users?: Pick<NonNullable<RestorePlanView['authentication']>, 'live' | 'summary'> | undefined;
  /** How many of a tenant's keys differed when the plan was made. */
  readonly changes?: RestorePlanView['changes'];
}

/** A PersistentVolume, and the reclaim policy that it had before the restore protected it. */
export interface RecordedVolume {
  readonly name: string;
  readonly reclaimPolicy: string;
}

export interface MemberVolumes {
  readonly claim: string;
  readonly old?: RecordedVolume | undefined;
  readonly restored: RecordedVolume;
}

export interface StepRecord {
  readonly name: string;
  readonly startedAt: string;
  readonly finishedAt?: string;
  /** The result of a finished step, or what the current step waits for. */
  readonly message?: string;
  /** Set if the step made the run fail. */
  readonly hasFailed?: boolean | undefined;
  /** Set if the step did not succeed, but the run continued. */
  readonly isWarning?: boolean | undefined;
}

export type BackupRecord = Omit<RunStatus, 'conditions'> & { readonly pinnedUntil?: string };

/** Why a run cannot be planned or started. */
export const BLOCKED_REASONS = ['PolicyNotEnforced', 'PlanningFailed'] as const;

/** The status as the controller uses it. `toPublishedStatus` decides what Kubernetes shows. */
export interface RestoreStatus {
  readonly observedGeneration?: number | undefined;
  readonly phase: 'Pending' | 'AwaitingApproval' | 'Running' | 'RollingBack' | 'Complete' | 'Failed';
  readonly message?: string | undefined;
  /** It is published only as the reason of the condition `Reconciling`. */
  readonly blockedReason?: (typeof BLOCKED_REASONS)[number];
  readonly plan?: Plan;
  readonly approval?: { readonly plan: string; readonly by: string; readonly at: string };
  /** The last entry is the current step. */
  readonly steps?: readonly StepRecord[];
  readonly volumes?: readonly MemberVolumes[];
  /** The volumes of claims that something else created for the members during the swap. */
  readonly strayVolumes?: readonly string[];
  /** The volumes that have no claim at the end. They stay on Retain. */
  readonly releasedVolumes?: readonly string[] | undefined;
  /** The backup that captures the current etcd users before the restored data is written to the new volumes. */
  readonly usersBackup?: BackupRecord | undefined;
  readonly usersFrom?: TicketRequest['usersFrom'];
  /** The backup that is taken after etcd's clients have stopped. Restoring it reverses the run. */
  readonly safetyBackup?: BackupRecord;
  readonly finalBackup?: BackupRecord;
  readonly state?: string;
  /** Which data the destination has at the end. */
  readonly outcome?: 'Restored' | 'RolledBack' | 'Unchanged' | 'Abandoned';
  readonly downtimeSeconds?: number | undefined;
  readonly finishedAt?: string;
  readonly error?: { readonly code: string; readonly message: string };
  readonly conditions?: readonly Condition[];
}

export function isRestoreActive({ status }: Pick<RestoreRun, 'status'>): boolean {
  return status?.phase === 'Running' || status?.phase === 'RollingBack';
}

export function isRestoreFinished({ status }: RestoreRun): boolean {
  return status?.phase === 'Complete' || status?.phase === 'Failed';
}

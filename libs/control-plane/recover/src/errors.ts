import { KlosetError } from '@etcd-kloset/errors';

type RecoverErrorCode =
  /** The backup appears to be that of another cluster than the one on the hosts. */
  | 'recover.other-cluster'
  /** The backup has no manifests that fit the restore point. */
  | 'recover.no-manifests'
  /** The hosts' EncryptionConfiguration lacks a key of the backup's Secrets. */
  | 'recover.unreadable-secrets'
  /** The recovery plan is corrupt or was modified. */
  | 'recover.bad-plan'
  /** The recovery plan belongs to another store or cluster. */
  | 'recover.other-plan'
  /** No etcd was found on this host, or its configuration could not be fully determined. */
  | 'recover.no-member'
  /** The user did not confirm the plan. */
  | 'recover.not-agreed'
  /** There is no recovery to undo or resume. */
  | 'recover.nothing-there'
  /** Another recovery is under way on this host. */
  | 'recover.under-way'
  /** Chunks of the snapshot are in a cold storage class. */
  | 'recover.frozen'
  /** This host has no etcdutl or etcdctl that can create a data directory. */
  | 'recover.no-tool'
  /** The host of a rehearsal belongs to a cluster. */
  | 'recover.not-spare'
  /** A rehearsal cannot start the control plane of this backup. */
  | 'recover.cannot-rehearse'
  /** ssh cannot log in to a host. */
  | 'recover.unreachable'
  /** An ssh session ended in the middle of a recovery. */
  | 'recover.connection-lost'
  /** A member or another component that must be stopped is still running. */
  | 'recover.still-runs'
  /** A step of the recovery failed on a host. */
  | 'recover.host-failed'
  /** The recovery's state file on a host cannot be used. */
  | 'recover.journal-failed'
  /** etcd did not start serving the restored data. */
  | 'recover.not-serving'
  /** etcd serves data that differs from the restored data. */
  | 'recover.not-equal';

export class RecoverError extends KlosetError<RecoverErrorCode> {}

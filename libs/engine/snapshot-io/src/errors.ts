import { KlosetError } from '@etcd-kloset/errors';

export type SnapshotOperationErrorCode =
  /** The spool folder has too little space for the database. */
  | 'backup.spool-full'
  /** The temporary file in the spool folder cannot be written or read back. */
  | 'backup.spool-failed'
  /** The snapshot stream does not match the SHA-256 that the member sent. */
  | 'backup.digest-mismatch'
  /** The snapshot does not end with a SHA-256 checksum, so it is incomplete. */
  | 'backup.no-trailer'
  /** The member sent no database. */
  | 'backup.empty-stream'
  /** The member is at an older revision than the cluster. */
  | 'backup.behind'
  /** No member of the cluster could be read. */
  | 'backup.no-member'
  /** A file or folder cannot be attached to the snapshot. */
  | 'backup.bad-attachment'
  /** Staged data is corrupt, or was encrypted for another backup. */
  | 'staging.does-not-open'
  /** The entry in Redis for a stored chunk failed authentication. */
  | 'staging.not-authentic'
  /** The snapshot draft that another worker prepared cannot be used. */
  | 'draft.unreadable'
  /** The keys were rotated during the backup. */
  | 'draft.stale'
  /** The snapshot needs a chunk that is not known to be stored. */
  | 'draft.chunk-missing'
  /** The copy of a snapshot differs from the original. */
  | 'copy.not-equal'
  /** The source and the target are stores with different keys. */
  | 'copy.other-keys'
  /** The target already has a different record under this snapshot's name. */
  | 'copy.other-record'
  /** The target already has the object, and it is corrupt there. */
  | 'copy.target-damaged'
  /** The file or folder cannot be read as an etcd snapshot. */
  | 'import.bad-file'
  /** The file is truncated. */
  | 'import.cut-off'
  /** The file is corrupt. */
  | 'import.damaged'
  /** The file contains far more data than its database declares. */
  | 'import.too-large'
  /** The time of the snapshot is unknown, ambiguous or in the future. */
  | 'import.no-time'
  /** The output file already exists, and was not changed. */
  | 'restore.output-exists'
  /** The output file cannot be written. */
  | 'restore.output-failed'
  /** The disk has too little space for the restored data. */
  | 'restore.output-full'
  /** The restored data does not match the hashes of the backup. */
  | 'restore.not-equal'
  /** This restore is impossible, because the snapshot was stored without decoding. */
  | 'restore.opaque'
  /** No usable etcdutl was found. Install it, or give its path in `--etcdutl`. */
  | 'restore.no-etcdutl'
  /** The etcdutl program failed. */
  | 'restore.etcdutl-failed'
  /** The etcdutl program is older than the snapshot. */
  | 'restore.etcdutl-too-old'
  /** The member's name, its peer URLs or the initial cluster are not valid. */
  | 'restore.bad-member'
  /** The revision cannot be bumped as requested. */
  | 'restore.bad-bump'
  /** The data directory is not empty, and was not changed. */
  | 'restore.data-dir-not-empty'
  /** The folder for the restored data cannot be created or used. */
  | 'restore.data-dir-failed'
  /** An attached file of the snapshot is not safe to restore. */
  | 'restore.bad-attachment'
  /** An attached file already exists at the destination, and was not changed. */
  | 'restore.attachment-exists'
  /** The attached files cannot be written to the destination. */
  | 'restore.attachments-failed'
  /** No etcd program was found. Install it, or give its path in `--etcd`. */
  | 'drill.no-etcd'
  /** The etcd program is older than the snapshot, or from another release than etcdutl. */
  | 'drill.unfit-etcd'
  /** The temporary folder has too little space for the drill. */
  | 'drill.no-space'
  /** The temporary etcd failed on the restored data. */
  | 'drill.etcd-failed'
  /** The restored data or the change log differs from the snapshot. */
  | 'drill.not-equal'
  /** The restored etcd runs, but its data cannot be verified against the snapshot. */
  | 'drill.not-confirmed'
  /** The probe command failed or timed out. */
  | 'drill.probe-failed'
  /** The keys cannot be read, because the snapshot was stored without decoding. */
  | 'look.opaque'
  /** The key does not exist in the selected snapshots. */
  | 'look.no-such-key'
  /** The data contains several Kubernetes clusters, and none was selected. */
  | 'look.several-clusters'
  /** A running etcd is using the data directory. */
  | 'look.in-use'
  /** The data directory has no readable etcd database. */
  | 'look.no-data'
  /** The restore point is older than the history that etcd had kept in the snapshot. */
  | 'moment.compacted'
  /** The restore point is later than the snapshot and its change log reach. */
  | 'moment.ahead'
  /** The time cannot be mapped to a revision. */
  | 'moment.no-times'
  /** No snapshot or change log contains the restore point. */
  | 'moment.none'
  /** The revision exists in several timelines, or only in an earlier one. */
  | 'moment.ambiguous'
  /** `latest` would leave out known writes, etcd's members contradicted its data, or the state at a time is uncertain. The error offers a restore point to name instead. */
  | 'moment.doubtful'
  /** A chunk to retrieve from cold storage is missing, or has the wrong size. */
  | 'thaw.absent'
  /** The storage class of the chunks does not support this retrieval tier. */
  | 'thaw.no-such-tier'
  /** The price list is not valid. */
  | 'thaw.bad-prices';

/** An error of a backup, a restore or another operation on snapshots. */
export class SnapshotOperationError extends KlosetError<SnapshotOperationErrorCode> {}

/**
 * The error for a spool file that does not return what was written to it. The operating system does not
 * report delayed write failures or silent corruption, so every read from the spool is verified against
 * checksums of the stream.
 */
export function corruptSpoolError(): SnapshotOperationError {
  return new SnapshotOperationError(
    'backup.spool-failed',
    'the spool file does not contain what was written to it',
    {
      advice:
        'Check whether the disk of the spool folder is full or failing, or choose another folder with --spool-dir.',
    },
  );
}

import { KlosetError } from '@etcd-kloset/errors';

export type SnapshotOperationErrorCode =
  | 'backup.spool-full'
  | 'backup.spool-failed'
  | 'backup.digest-mismatch'
  | 'backup.no-trailer'
  | 'backup.empty-stream'
  | 'backup.behind'
  | 'backup.no-member'
  | 'backup.not-proven'
  | 'backup.bad-attachment'
  | 'staging.does-not-open'
  | 'staging.not-authentic'
  | 'draft.unreadable'
  | 'draft.stale'
  | 'draft.chunk-missing'
  | 'copy.not-equal'
  | 'copy.other-keys'
  | 'copy.other-record'
  | 'copy.target-damaged'
  | 'import.bad-file'
  | 'import.cut-off'
  | 'import.damaged'
  | 'import.too-large'
  | 'import.no-time'
  | 'restore.output-exists'
  | 'restore.output-failed'
  | 'restore.output-full'
  | 'restore.not-equal'
  | 'restore.opaque'
  | 'restore.no-etcdutl'
  | 'restore.etcdutl-failed'
  | 'restore.etcdutl-too-old'
  | 'restore.bad-member'
  | 'restore.bad-bump'
  | 'restore.data-dir-not-empty'
  | 'restore.data-dir-failed'
  | 'restore.bad-attachment'
  | 'restore.attachment-exists'
  | 'restore.attachments-failed'
  | 'drill.no-etcd'
  | 'drill.unfit-etcd'
  | 'drill.no-space'
  | 'drill.etcd-failed'
  | 'drill.not-equal'
  | 'drill.not-confirmed'
  | 'drill.probe-failed'
  | 'look.opaque'
  | 'look.no-such-key'
  | 'look.several-clusters'
  | 'look.in-use'
  | 'look.no-data'
  | 'moment.compacted'
  | 'moment.ahead'
  | 'moment.no-times'
  | 'moment.none'
  | 'moment.ambiguous'
  | 'thaw.absent'
  | 'thaw.no-such-tier'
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

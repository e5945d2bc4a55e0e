import { type NewestWrite, type RevisionAtTime, type TargetTime } from '@etcd-kloset/catalog';
import { formatCount, formatTime, formatCountWithNoun } from '@etcd-kloset/errors';
import { type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';

const VERIFICATION_LABELS = {
  verified: 'verified',
  unverified: 'unverified',
  mismatch: 'FAILED VERIFICATION',
} as const;

/** Describes a restore point with its own time and verification, which are not those of its base snapshot. */
export function formatRestorePoint(plan: {
  readonly snapshot: Pick<OpenedSnapshot, 'summary' | 'loss'>;
  readonly time: Date | undefined;
  readonly verification: Verification;
}): string {
  const { snapshot, time, verification } = plan;
  const timeSuffix = time === undefined ? '' : ` of ${formatTime(time.toISOString())}`;
  const isIncomplete = snapshot.loss !== undefined && verification.status !== 'mismatch';
  const label = isIncomplete ? 'INCOMPLETE' : VERIFICATION_LABELS[verification.status];
  return `revision ${formatCount(snapshot.summary.revision)}${timeSuffix}, ${label}`;
}

/** Says which revision a requested time has resolved to. */
export function describeRevisionAtTime(
  time: TargetTime,
  { revision, written: writeTime, next: nextWriteStoredAt }: RevisionAtTime,
  isLatest = true,
): string {
  const revisionText = `revision ${formatCount(revision)}, written ${formatTime(writeTime.toISOString())}`;
  if (time === 'now')
    return `${isLatest ? 'the newest stored write is' : "the newest stored write in this snapshot's timeline is"} ${revisionText}`;
  const nextWriteSuffix =
    nextWriteStoredAt === undefined
      ? ''
      : `; the next write was stored by ${formatTime(nextWriteStoredAt.toISOString())}`;
  return `at ${formatTime(time.toISOString())} the cluster was at ${revisionText}${nextWriteSuffix}`;
}

/** The warning for a store whose newest backups are hidden by delete markers. */
export function describeDeletedBackups(count: number): string {
  return (
    `someone has deleted newer backups of this cluster (${formatCountWithNoun(count, 'object')}), but the bucket still has their older versions: ` +
    'to include their writes, first run `check` with --undelete'
  );
}

/** Describes a restore point that was chosen although the store has later ones. */
export function describeOmittedWrites(newest: NewestWrite): string {
  return `the store has later writes, up to ${formatWriteRevisionAndTime(newest)}, which this restore leaves out`;
}

function formatWriteRevisionAndTime({ revision, time }: NewestWrite): string {
  return `revision ${formatCount(revision)} at ${formatTime(time.toISOString())}`;
}

import { type NewestWrite, type RevisionAtTime, type TargetTime } from '@etcd-kloset/catalog';
import { formatCount, formatTime, formatCountWithNoun } from '@etcd-kloset/errors';
import { type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';
import { formatDuration } from '@etcd-kloset/timing';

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

/**
 * Says which revision a requested time has resolved to, and how exact that is.
 *
 * @param time undefined for `latest` alone, which needs a note only if a follower has written the change log
 */
export function describeRevisionAtTime(
  time: TargetTime | undefined,
  at: RevisionAtTime | undefined,
  isLatest: boolean,
): string[] {
  if (at === undefined || (time ?? at.followerSeenAt) === undefined) return [];
  const { revision, written, next, uncertaintyMs = 0, followerSeenAt } = at;
  const revisionText = `revision ${formatCount(revision)}, written ${formatTime(written.toISOString())}`;
  if (!(time instanceof Date)) {
    const subject = isLatest
      ? 'the newest stored write'
      : "the newest stored write in this snapshot's timeline";
    // A follower says nothing about the time after a newer snapshot.
    const followerSuffix =
      followerSeenAt === undefined || followerSeenAt < written
        ? ''
        : `; the follower was last seen at ${formatTime(followerSeenAt.toISOString())}`;
    return [`${subject} is ${revisionText}${followerSuffix}`];
  }
  const uncertaintyText =
    uncertaintyMs === 0 ? '' : `, or up to ${formatDuration(Math.ceil(uncertaintyMs / 100) * 100)} earlier,`;
  const nextWriteSuffix =
    next === undefined ? '' : `; the next write was stored by ${formatTime(next.toISOString())}`;
  return [
    `at ${formatTime(time.toISOString())}${uncertaintyText} the cluster was at ${revisionText}${nextWriteSuffix}`,
  ];
}

/** The fields with which JSON documents say how exact the answer for a time or for the newest stored write is. */
export function toUncertaintyFields(at: RevisionAtTime | undefined): {
  readonly uncertaintySeconds?: number;
  readonly followerSeenAt?: string;
} {
  const { uncertaintyMs, followerSeenAt } = at ?? {};
  return {
    ...(uncertaintyMs !== undefined && { uncertaintySeconds: uncertaintyMs / 1000 }),
    ...(followerSeenAt !== undefined && { followerSeenAt: followerSeenAt.toISOString() }),
  };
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

/* The rule that decides whether a backup has succeeded. Every interface applies it to the snapshot's record. */
import { KlosetError } from '@etcd-kloset/errors';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';

type DoubtfulBackupErrorCode =
  /** The snapshot is stored, but etcd has lost its earlier data, or another etcd is backed up under the same name. */
  | 'backup.after-data-loss'
  /** The snapshot is stored, but the members hold different data, and no majority confirms it. */
  | 'backup.mismatch'
  /** The snapshot is stored, but too few members have verified it. */
  | 'backup.not-proven';

/** The failure of a backup whose snapshot is stored. It is not retryable, because a repetition would store the same data. */
export class DoubtfulBackupError extends KlosetError<DoubtfulBackupErrorCode> {}

/** The `proofReason` that marks a snapshot as taken with `proof: none`. The text is part of the store format. */
export const PROOF_WAIVED_REASON = 'no member was asked (proof: none)';

type Proof = Pick<SnapshotSummary, 'proof' | 'proofReason'>;

/** Whether a majority of the members has verified the snapshot, or the user has waived that with `proof: none`. */
export function isVerifiedOrWaived({ proof, proofReason }: Proof): boolean {
  return proof === 'proven' || (proof === 'unproven' && proofReason === PROOF_WAIVED_REASON);
}

/**
 * A backup of a live cluster succeeds only if its snapshot is verified, and follows no unconfirmed data loss.
 *
 * @returns the backup's failure, or undefined if it has succeeded
 */
export function judgeBackup(
  summary: Proof & Pick<SnapshotSummary, 'id' | 'lastUnambiguousId'>,
): DoubtfulBackupError | undefined {
  const { id, proof, proofReason = 'no reason is known', lastUnambiguousId } = summary;
  const fail = (code: DoubtfulBackupErrorCode, doubt: string, advice: string): DoubtfulBackupError =>
    new DoubtfulBackupError(code, `snapshot ${id} is stored, but ${doubt}`, {
      advice,
      context: { snapshot: id },
    });
  if (lastUnambiguousId !== undefined)
    return fail(
      'backup.after-data-loss',
      `it lacks the data of snapshot ${lastUnambiguousId}: etcd has lost its data, or another etcd is backed up under this name`,
      'Recover the cluster. If it was rebuilt on purpose, confirm that with `etcd-kloset confirm`, and take another backup.',
    );
  if (isVerifiedOrWaived(summary)) return undefined;
  return proof === 'mismatch'
    ? fail(
        'backup.mismatch',
        `it may have the data of a corrupt member: ${proofReason}`,
        'Keep the older snapshots. Compare the members with `etcdctl endpoint hashkv --cluster`, and inspect their data before you replace one.',
      )
    : fail(
        'backup.not-proven',
        `it is not verified: ${proofReason}`,
        'Make a majority of the members reachable, and keep the setting `proof` at `all`. If a proxy hides the members, set `proof` to `none` to accept unverified snapshots.',
      );
}

/** Names the members whose data differs from a snapshot that the majority has verified. They are corrupt. */
export function listOutvotedMembers({ proof, hashKV }: Pick<SnapshotSummary, 'proof' | 'hashKV'>): string[] {
  if (proof !== 'proven') return [];
  return hashKV.filter(({ equal }) => !equal).map(({ member, memberId }) => member || memberId);
}

/** Whether the members' hashes differed, and no majority of the voters confirmed the snapshot. */
export function isContradicted({ proof, hashKV, etcd }: SnapshotSummary): boolean {
  if (proof !== 'mismatch') return false;
  const voterCount = Math.max(hashKV.length, etcd.members.filter(({ learner }) => !learner).length);
  return 2 * hashKV.filter(({ equal }) => equal).length <= voterCount;
}

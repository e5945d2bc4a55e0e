import { EtcdError, type Member } from '@etcd-kloset/etcd';
import { type HashAnswer, type SnapshotSummary, PROOF_WAIVED_REASON } from '@etcd-kloset/kloset';
import { hashKVInSteps, type PositionSet, type RowSequence } from '@etcd-kloset/mvcc';
import { runWithYields } from '@etcd-kloset/snapshot-io';
import { type MemberAnswer, type ProofScope } from './member-hashes.ts';

export interface Verdict {
  readonly proof: SnapshotSummary['proof'];
  /** Why the snapshot is not verified, or undefined if it is. */
  readonly reason: string | undefined;
  readonly hashKV: readonly HashAnswer[];
  /** Voters that gave no comparable answer, if `reason` does not already name them. */
  readonly silent?: readonly UnansweredVoter[] | undefined;
  /**
   * True if our hash differs from the source member's, or matches no member. Our decoding must then be wrong.
   */
  readonly decodingIsWrong: boolean;
}

interface UnansweredVoter {
  readonly member: Member;
  readonly why: string;
}

/** The inputs of a proof besides the members' answers. */
export interface ProofBasis {
  readonly rows: RowSequence;
  /** The positions of the newest row of each live key, if they cannot be derived from the rows. */
  readonly newest?: PositionSet | undefined;
  readonly revision: number;
  /** The file's own compaction revision. */
  readonly compactRevision: number;
  readonly voters: number;
  readonly scope: ProofScope;
}

/**
 * Compares each member's hash with the hash of our rows at that member's compaction revision.
 *
 * The snapshot is verified if our hash equals that of the source member and of a majority of the voters. Without
 * such a majority, it is a mismatch if some voters match and others differ.
 */
export async function compareHashes(
  answers: readonly MemberAnswer[],
  basis: ProofBasis,
  signal?: AbortSignal,
): Promise<Verdict> {
  if (basis.scope === 'none') return buildUnverifiedVerdict(PROOF_WAIVED_REASON, []);
  const votersWithoutUsableHash: UnansweredVoter[] = [];
  const comparableAnswers: { answer: MemberAnswer; compactRevision: number; hash: number }[] = [];
  for (const memberAnswer of answers) {
    const { member } = memberAnswer;
    if (memberAnswer.answer instanceof EtcdError)
      votersWithoutUsableHash.push({ member, why: memberAnswer.answer.message });
    else {
      const compactRevision = Math.max(0, Number(memberAnswer.answer.compactRevision));
      if (compactRevision < basis.compactRevision)
        votersWithoutUsableHash.push({ member, why: 'it is behind with compaction' });
      else if (compactRevision > basis.revision)
        votersWithoutUsableHash.push({ member, why: 'it has compacted past the snapshot' });
      else comparableAnswers.push({ answer: memberAnswer, compactRevision, hash: memberAnswer.answer.hash });
    }
  }

  const compactRevisions = [...new Set(comparableAnswers.map(({ compactRevision }) => compactRevision))];
  const computedHashes = await runWithYields(
    hashKVInSteps(basis.rows, basis.revision, compactRevisions, basis.newest),
    signal,
  );
  const hashComparisons = comparableAnswers.map(({ answer, compactRevision, hash }): HashAnswer => ({
    member: answer.member.name,
    memberId: answer.member.id,
    revision: basis.revision,
    compactRevision,
    hash,
    equal: hash === computedHashes[compactRevisions.indexOf(compactRevision)],
    source: answer.source,
  }));

  const sourceMemberComparison = hashComparisons.find((each) => each.source);
  if (sourceMemberComparison?.equal === false) {
    return {
      ...buildUnverifiedVerdict(
        'the decoded rows do not match the hash of the member that they came from',
        hashComparisons,
      ),
      decodingIsWrong: true,
    };
  }
  const differingHashes = hashComparisons.filter(({ equal: matchesSnapshotHash }) => !matchesSnapshotHash);
  const matchingHashes = hashComparisons.filter(({ equal: matchesSnapshotHash }) => matchesSnapshotHash);
  if (differingHashes.length > 0 && matchingHashes.length === 0) {
    // No member confirms our rows and the source did not answer, so the fault may be ours.
    return {
      ...buildUnverifiedVerdict(
        `the decoded rows do not match the hash of any voter (compared with ${formatMemberNames(differingHashes)})`,
        hashComparisons,
      ),
      decodingIsWrong: true,
    };
  }
  const quorumSize = getQuorumSize(basis.voters);
  const hasMajority = sourceMemberComparison !== undefined && matchingHashes.length >= quorumSize;
  if (differingHashes.length > 0 && !hasMajority) {
    return {
      proof: 'mismatch',
      reason: `the members of the cluster do not hold the same data: the data in ${formatMemberNames(differingHashes)} differs from the snapshot and ${formatMemberNames(matchingHashes)}`,
      hashKV: hashComparisons,
      silent: votersWithoutUsableHash,
      decodingIsWrong: false,
    };
  }
  const voterFailureTexts = votersWithoutUsableHash.map(
    ({ member: { name, id }, why: failureReason }) => `${name || id}: ${failureReason}`,
  );
  const failureDetails = voterFailureTexts.length === 0 ? '' : ` (${voterFailureTexts.join('; ')})`;
  if (sourceMemberComparison === undefined)
    return buildUnverifiedVerdict(
      `the member that was read gave no hash to compare${failureDetails}`,
      hashComparisons,
    );
  if (answers.some(({ member }) => member.isProxy === true))
    return buildUnverifiedVerdict(
      "it was read through etcd's grpc-proxy, which hides the members that could confirm it",
      hashComparisons,
    );
  if (hashComparisons.length < quorumSize) {
    const onlySourceAskedNote =
      basis.scope === 'source' ? ': only the member that was read was asked (proof: source)' : '';
    return buildUnverifiedVerdict(
      `${hashComparisons.length} of ${basis.voters} voters confirmed it, ${quorumSize} are needed${onlySourceAskedNote}${failureDetails}`,
      hashComparisons,
    );
  }
  return {
    proof: 'proven',
    reason: undefined,
    hashKV: hashComparisons,
    silent: votersWithoutUsableHash,
    decodingIsWrong: false,
  };
}

/** Returns the ids of a majority of the voters that agree with each other and differ from the snapshot, or none. */
export function findOpposingMajority({ proof, hashKV }: Verdict, voters: number): string[] {
  if (proof !== 'mismatch') return [];
  const groups = Map.groupBy(
    hashKV.filter(({ equal }) => !equal),
    ({ compactRevision, hash }) => `${compactRevision} ${hash}`,
  );
  const majority = [...groups.values()].find(({ length }) => length >= getQuorumSize(voters));
  return (majority ?? []).map(({ memberId }) => memberId);
}

function getQuorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function buildUnverifiedVerdict(reason: string, hashes: readonly HashAnswer[]): Verdict {
  return { proof: 'unproven', reason, hashKV: hashes, decodingIsWrong: false };
}

function formatMemberNames(hashes: readonly HashAnswer[]): string {
  return hashes.map(({ member, memberId }) => member || memberId).join(', ');
}

import { EtcdError, type Member } from '@etcd-kloset/etcd';
import { type HashAnswer, type SnapshotSummary } from '@etcd-kloset/kloset';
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
 * The snapshot is verified if our hash equals that of the source member and of every voter that answered, and
 * a quorum answered. It is a mismatch if some voters match and others differ, because the members then
 * disagree.
 */
export async function compareHashes(
  answers: readonly MemberAnswer[],
  basis: ProofBasis,
  signal?: AbortSignal,
): Promise<Verdict> {
  if (basis.scope === 'none') return unverifiedVerdict('no member was asked (--proof none)', []);
  const unansweredVoters: UnansweredVoter[] = [];
  const comparable: { answer: MemberAnswer; compactRevision: number; hash: number }[] = [];
  for (const each of answers) {
    const { member } = each;
    if (each.answer instanceof EtcdError) unansweredVoters.push({ member, why: each.answer.message });
    else {
      const compactRevision = Math.max(0, Number(each.answer.compactRevision));
      if (compactRevision < basis.compactRevision)
        unansweredVoters.push({ member, why: 'it is behind with compaction' });
      else if (compactRevision > basis.revision)
        unansweredVoters.push({ member, why: 'it has compacted past the snapshot' });
      else comparable.push({ answer: each, compactRevision, hash: each.answer.hash });
    }
  }

  const compactRevisions = [...new Set(comparable.map(({ compactRevision }) => compactRevision))];
  const computedHashes = await runWithYields(
    hashKVInSteps(basis.rows, basis.revision, compactRevisions, basis.newest),
    signal,
  );
  const hashes = comparable.map(({ answer, compactRevision, hash }): HashAnswer => ({
    member: answer.member.name,
    memberId: answer.member.id,
    revision: basis.revision,
    compactRevision,
    hash,
    equal: hash === computedHashes[compactRevisions.indexOf(compactRevision)],
    source: answer.source,
  }));

  const source = hashes.find((each) => each.source);
  if (source?.equal === false) {
    return {
      ...unverifiedVerdict(
        'the decoded rows do not match the hash of the member that they came from',
        hashes,
      ),
      decodingIsWrong: true,
    };
  }
  const differing = hashes.filter(({ equal }) => !equal);
  const agreeing = hashes.filter(({ equal }) => equal);
  if (differing.length > 0 && agreeing.length === 0) {
    // No member confirms our rows and the source did not answer, so the fault may be ours.
    return {
      ...unverifiedVerdict(
        `the decoded rows do not match the hash of any voter (compared with ${formatMemberNames(differing)})`,
        hashes,
      ),
      decodingIsWrong: true,
    };
  }
  if (differing.length > 0) {
    return {
      proof: 'mismatch',
      reason: `the members of the cluster do not hold the same data: the data in ${formatMemberNames(differing)} differs from the snapshot and ${formatMemberNames(agreeing)}`,
      hashKV: hashes,
      silent: unansweredVoters,
      decodingIsWrong: false,
    };
  }
  const failures = unansweredVoters.map(({ member: { name, id }, why: each }) => `${name || id}: ${each}`);
  const failureDetails = failures.length === 0 ? '' : ` (${failures.join('; ')})`;
  if (source === undefined)
    return unverifiedVerdict(`the member that was read gave no hash to compare${failureDetails}`, hashes);
  if (answers.some(({ member }) => member.isProxy === true))
    return unverifiedVerdict(
      "it was read through etcd's grpc-proxy, which hides the members that could confirm it",
      hashes,
    );
  const quorum = Math.floor(basis.voters / 2) + 1;
  if (hashes.length < quorum) {
    const scope =
      basis.scope === 'source' ? ': only the member that was read was asked (--proof source)' : '';
    return unverifiedVerdict(
      `${hashes.length} of ${basis.voters} voters confirmed it, ${quorum} are needed${scope}${failureDetails}`,
      hashes,
    );
  }
  return {
    proof: 'proven',
    reason: undefined,
    hashKV: hashes,
    silent: unansweredVoters,
    decodingIsWrong: false,
  };
}

export function unverifiedVerdict(reason: string, hashes: readonly HashAnswer[]): Verdict {
  return { proof: 'unproven', reason, hashKV: hashes, decodingIsWrong: false };
}

function formatMemberNames(hashes: readonly HashAnswer[]): string {
  return hashes.map(({ member, memberId }) => member || memberId).join(', ');
}

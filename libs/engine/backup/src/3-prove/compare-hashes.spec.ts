import { EtcdError, type Member, type MemberHash } from '@etcd-kloset/etcd';
import { hashKV, RowLog, RowRuns } from '@etcd-kloset/mvcc';
import { buildEtcdFile, scanInSlices, ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { type MemberAnswer } from './member-hashes.ts';
import {
  compareHashes,
  buildUnverifiedVerdict,
  type ProofBasis,
  findOpposingMajority,
} from './compare-hashes.ts';

const scratch = new ScratchFolder();
afterAll(() => scratch.remove());

// `a` is written at 2, 4 and 8, `b` at 3 and deleted at 6, and `c` at 7. So each compaction revision gives a
// different hash.
const { analysis } = scanInSlices(
  scratch,
  buildEtcdFile(
    [
      { main: 2, key: 'a', value: '1' },
      { main: 3, key: 'b', value: '1' },
      { main: 4, key: 'a', value: '2' },
      { main: 6, key: 'b', value: undefined },
      { main: 7, key: 'c', value: '1' },
      { main: 8, key: 'a', value: '3' },
    ],
    4096,
    { meta: [] },
  ),
);
if (!analysis.decoded) throw new Error(analysis.reason);
const rows = RowRuns.fromShared(RowLog.fromShared(analysis.log), analysis.runs);
const basis = (changes: Partial<ProofBasis> = {}): ProofBasis => ({
  rows,
  revision: 8,
  compactRevision: 3,
  voters: 3,
  scope: 'all',
  ...changes,
});

const member = (id: string, name = `member-${id}`): Member => ({
  id,
  name,
  clientUrls: [],
  peerUrls: [],
  isLearner: false,
});
interface Given {
  readonly source?: boolean;
  /** etcd reports -1 if it has never compacted. */
  readonly compacted?: number;
  /** An offset that is added to the correct hash. */
  readonly off?: number;
  readonly name?: string;
  readonly error?: EtcdError;
}
function answer(
  id: string,
  { source = false, compacted = 3, off = 0, name, error }: Given = {},
): MemberAnswer {
  const [right] = hashKV(rows, 8, [Math.max(0, compacted)]);
  const given: MemberHash = {
    hash: (right! + off) >>> 0,
    compactRevision: BigInt(compacted),
    hashRevision: undefined,
    revision: 9n,
  };
  return { member: member(id, name), source, answer: error ?? given };
}
const source = (given: Given = {}): MemberAnswer => answer('1', { source: true, ...given });
const refused = new EtcdError('etcd.permission-denied', 'permission was denied');

describe('a snapshot is verified', () => {
  it.each<[string, MemberAnswer[], Partial<ProofBasis>]>([
    ['when all voters have the same hash', [source(), answer('2'), answer('3')], {}],
    [
      'when a quorum agrees and the others did not answer',
      [source(), answer('2'), answer('3', { error: refused })],
      {},
    ],
    ['by a cluster of one member', [source()], { voters: 1 }],
    ['by a member that has compacted up to exactly its revision', [source({ compacted: 8 })], { voters: 1 }],
    ['by its source alone when that is a quorum', [source()], { voters: 1, scope: 'source' }],
    ['by three of five voters', [source(), answer('2'), answer('3')], { voters: 5 }],
    [
      'at the compaction revision of each member',
      [source({ compacted: 3 }), answer('2', { compacted: 6 }), answer('3', { compacted: 8 })],
      {},
    ],
    [
      'when nothing was ever compacted',
      [source({ compacted: -1 }), answer('2', { compacted: -1 })],
      { compactRevision: 0 },
    ],
    [
      'when one member’s compaction lags and the others form a quorum',
      [source(), answer('2'), answer('3', { compacted: 2, off: 5 })],
      {},
    ],
  ])('%s', async (_, answers, changes) => {
    const verdict = await compareHashes(answers, basis(changes));
    expect(verdict).toMatchObject({ proof: 'proven', reason: undefined, decodingIsWrong: false });
    expect(verdict.hashKV.every(({ equal }) => equal)).toBe(true);
  });

  it('and records every answer that could be compared', async () => {
    const { hashKV: answers } = await compareHashes(
      [source({ name: '' }), answer('2', { compacted: 6 }), answer('3', { error: refused })],
      basis(),
    );
    expect(answers).toEqual([
      {
        member: '',
        memberId: '1',
        revision: 8,
        compactRevision: 3,
        hash: hashKV(rows, 8, [3])[0],
        equal: true,
        source: true,
      },
      {
        member: 'member-2',
        memberId: '2',
        revision: 8,
        compactRevision: 6,
        hash: hashKV(rows, 8, [6])[0],
        equal: true,
        source: false,
      },
    ]);
    expect(answers[0]!.hash).not.toBe(answers[1]!.hash);
  });
});

describe('a snapshot is a mismatch', () => {
  it.each<[string, MemberAnswer[], Partial<ProofBasis>, string]>([
    [
      'when another voter differs, and those that agree are no majority',
      [source(), answer('2'), answer('3', { off: 1 })],
      { voters: 5 },
      'the data in member-3 differs from the snapshot and member-1, member-2',
    ],
    [
      'when all other voters differ',
      [source(), answer('2', { off: 1 }), answer('3', { off: 1 })],
      {},
      'the data in member-2, member-3 differs from the snapshot and member-1',
    ],
    ['however few answered', [source(), answer('2', { off: 1 })], { voters: 5 }, 'in member-2 differs'],
    ['when an unnamed member differs', [source(), answer('2', { off: 1, name: '' })], {}, 'in 2 differs'],
    [
      'when one voter confirms it and another differs, even if the source member does not answer',
      [source({ error: refused }), answer('2'), answer('3', { off: 1 })],
      {},
      'the data in member-3 differs from the snapshot and member-2',
    ],
    [
      'when a member differs at its own compaction revision',
      [source(), answer('2', { compacted: 6, off: 1 })],
      {},
      'in member-2 differs',
    ],
  ])('%s', async (_, answers, changes, reason) => {
    const verdict = await compareHashes(answers, basis(changes));
    expect(verdict).toMatchObject({
      proof: 'mismatch',
      decodingIsWrong: false,
      reason: expect.stringContaining(reason) as string,
    });
    expect(verdict.hashKV.some(({ equal }) => !equal)).toBe(true);
  });
});

describe('a corrupt member', () => {
  it('does not keep the majority from verifying a snapshot', async () => {
    const verdict = await compareHashes([source(), answer('2'), answer('3', { off: 1 })], basis());
    expect(verdict).toMatchObject({
      proof: 'proven',
      hashKV: [{ equal: true }, { equal: true }, { equal: false }],
    });
  });

  it.each([
    [1, ['2', '3']],
    [2, []],
  ])('is outvoted as the source only if the others agree with each other (%d)', async (off, majority) => {
    const verdict = await compareHashes([source(), answer('2', { off: 1 }), answer('3', { off })], basis());
    expect(findOpposingMajority(verdict, 3)).toEqual(majority);
  });
});

describe('a snapshot is unverified', () => {
  it.each<[string, MemberAnswer[], Partial<ProofBasis>, string]>([
    ['when no member was asked', [source(), answer('2')], { scope: 'none' }, 'proof: none'],
    ['when no member answered', [], {}, 'gave no hash'],
    ['when the member that was read did not answer', [answer('2'), answer('3')], {}, 'gave no hash'],
    [
      'when the source member denied the request',
      [source({ error: refused }), answer('2'), answer('3')],
      {},
      'member-1: permission was denied',
    ],
    [
      'when too few answered',
      [source(), answer('2', { error: refused })],
      {},
      '1 of 3 voters confirmed it, 2 are needed',
    ],
    ['when exactly half of the voters confirmed it', [source(), answer('2')], { voters: 4 }, '2 of 4 voters'],
    ['when only its source was asked', [source()], { scope: 'source' }, 'proof: source'],
    [
      'when the other members have compacted past it',
      [source(), answer('2', { compacted: 9 }), answer('3', { compacted: 9 })],
      {},
      'member-2: it has compacted past the snapshot; member-3: it has compacted past the snapshot',
    ],
    [
      'when the source member has not yet done a compaction that the file has',
      [source({ compacted: 2, off: 1 }), answer('2'), answer('3')],
      {},
      'member-1: it is behind with compaction',
    ],
  ])('%s', async (_, answers, changes, reason) => {
    const verdict = await compareHashes(answers, basis(changes));
    expect(verdict).toMatchObject({
      proof: 'unproven',
      decodingIsWrong: false,
      reason: expect.stringContaining(reason) as string,
    });
  });

  it('without mentioning --proof when all members were asked', async () => {
    expect((await compareHashes([source()], basis())).reason).not.toContain('--proof');
  });

  it('with any reason that the caller gives', () => {
    expect(buildUnverifiedVerdict('it was imported', [])).toEqual({
      proof: 'unproven',
      reason: 'it was imported',
      hashKV: [],
      decodingIsWrong: false,
    });
  });
});

describe('a snapshot is unverified, and its decoding is reported as wrong,', () => {
  it.each<[string, MemberAnswer[], Partial<ProofBasis>]>([
    [
      'when the source member itself has a different hash',
      [source({ off: 1 }), answer('2'), answer('3')],
      {},
    ],
    [
      'even when the other members share that different hash',
      [source({ off: 1 }), answer('2', { off: 1 })],
      {},
    ],
    [
      'when no voter matches and the source member does not answer',
      [source({ error: refused }), answer('2', { off: 1 }), answer('3', { off: 1 })],
      {},
    ],
    ['when a learner was read and the only answering voter differs', [answer('2', { off: 1 })], {}],
    [
      'when the source member differs and was the only one asked',
      [source({ off: 1 })],
      { voters: 1, scope: 'source' },
    ],
  ])('%s', async (_, answers, changes) => {
    expect(await compareHashes(answers, basis(changes))).toMatchObject({
      proof: 'unproven',
      decodingIsWrong: true,
    });
  });
});

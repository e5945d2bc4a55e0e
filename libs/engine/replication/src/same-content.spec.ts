import { type HashAnswer } from '@etcd-kloset/kloset';
import { hashKV, RowLog, RowRuns, type RowSequence } from '@etcd-kloset/mvcc';
import { buildEtcdFile, sampleSummary, scanInSlices, ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { verifyAndTransferProofToCopy, requireSameContent } from './reencrypt-snapshot.ts';

const REVISION = 29;
let scratch: ScratchFolder;
let rows: RowSequence;
let hash: number;
beforeAll(() => {
  scratch = new ScratchFolder();
  const writes = Array.from({ length: 20 }, (_, i) => ({ main: 10 + i, key: `/k/${i % 5}`, value: `${i}` }));
  const { analysis } = scanInSlices(scratch, buildEtcdFile(writes));
  if (!analysis.decoded) throw new Error(analysis.reason);
  rows = RowRuns.fromShared(RowLog.fromShared(analysis.log), analysis.runs);
  [hash] = hashKV(rows, REVISION, [5]) as [number];
});
afterAll(() => scratch.remove());

const answer = (given: number, equal: boolean): HashAnswer => ({
  member: 'm1',
  memberId: '1',
  revision: REVISION,
  compactRevision: 5,
  hash: given,
  equal,
  source: true,
});
const verdict = (...answers: HashAnswer[]) =>
  verifyAndTransferProofToCopy(sampleSummary({ proof: 'proven', hashKV: answers }), rows);

describe('the proof of a copy', () => {
  it('is that of its source if its rows reproduce every HashKV', () => {
    const answers = [answer(hash, true), answer(hash ^ 1, false)];
    expect(verdict(...answers)).toEqual({
      proof: 'proven',
      reason: undefined,
      hashKV: answers,
      decodingIsWrong: false,
    });
  });

  it.each([
    ['a member that was equal', () => answer(hash ^ 1, true)],
    ['a member that differed', () => answer(hash, false)],
  ])('is rejected if its rows contradict the record for %s', (_, given) => {
    expect(() => verdict(given())).toThrow(/HashKV of member m1/);
  });

  it('keeps an opaque snapshot opaque, with its reason', () => {
    const source = sampleSummary({ encoding: 'opaque', opaqueReason: 'its rows lie', proof: 'unproven' });
    expect(verifyAndTransferProofToCopy(source, rows)).toMatchObject({
      decodingIsWrong: true,
      reason: 'its rows lie',
    });
  });
});

describe('a copy', () => {
  const source = sampleSummary();

  it.each([
    { revision: 7 },
    { compactRevision: 7 },
    { statusHash: 7 },
    { encoding: 'opaque' as const },
    { rows: { total: 21, new: 0 } },
    { buckets: [{ name: 'key', rows: 1, bytes: 1, sequence: '0' }] },
  ])('is rejected with %j, which differs from its source', (changes) => {
    expect(() => requireSameContent(source, sampleSummary(changes), '')).toThrow(/differs from the original/);
  });

  it('of an opaque snapshot must have the SHA-256 of the original file', () => {
    const opaque = sampleSummary({ encoding: 'opaque', stream: { bytes: 5, sha256: 'aa' } });
    expect(() => requireSameContent(opaque, opaque, 'bb')).toThrow('its SHA-256 is bb, not aa');
    requireSameContent(opaque, opaque, 'aa');
  });
});

import { EtcdError, type Member, type MemberHash, type RankedMember } from '@etcd-kloset/etcd';
import { jest } from '@jest/globals';
import { requestMemberHashes, type AskOptions, type MemberAnswer } from './member-hashes.ts';

const MINUTE = 60_000;
const REVISION = 100;

const ranked = ['a', 'b', 'leader'].map((id) => ({
  member: { id, name: id, clientUrls: [], peerUrls: [], isLearner: false },
  status: { leader: 'leader' },
})) as unknown as RankedMember[];
const source = ranked[1]!.member;
const hash = (changes: Partial<MemberHash> = {}): MemberHash => ({
  hash: 1,
  compactRevision: 50n,
  hashRevision: undefined,
  revision: 200n,
  ...changes,
});
const lags = new EtcdError('etcd.future-revision', 'it is not there yet');

/** Fake members that answer through a callback and log when they were asked. */
class Members {
  readonly log: string[] = [];
  readonly #began = Date.now();
  readonly #answer: (member: Member) => Promise<MemberHash | EtcdError>;

  constructor(answer: (id: string, times: number) => Promise<MemberHash | EtcdError>) {
    const times = new Map<string, number>();
    this.#answer = ({ id }) => {
      times.set(id, (times.get(id) ?? 0) + 1);
      return answer(id, times.get(id)!);
    };
  }

  readonly hashKV = async (member: Member): Promise<MemberHash> => {
    this.log.push(`${member.id} after ${Math.round((Date.now() - this.#began) / 1000)} s`);
    const answer = await this.#answer(member);
    if (answer instanceof EtcdError) throw answer;
    return answer;
  };

  async ask(options: Partial<AskOptions> = {}): Promise<MemberAnswer[]> {
    const asking = requestMemberHashes({
      client: this,
      source,
      ranked,
      revision: REVISION,
      snapshotStartMs: Date.now(),
      getCompactRevision: () => Promise.resolve(50),
      scope: 'all',
      ...options,
    });
    await jest.advanceTimersByTimeAsync(10 * MINUTE);
    return asking;
  }
}

const after = <Value>(ms: number, value: Value): Promise<Value> =>
  new Promise((resolve) => setTimeout(() => resolve(value), ms));

describe('voters that are asked for their hash', () => {
  beforeEach(() => {
    jest.useFakeTimers();
  });
  afterEach(() => {
    jest.useRealTimers();
  });

  it('compute it one at a time', async () => {
    const members = new Members(() => after(10_000, hash()));
    expect(await members.ask()).toHaveLength(3);
    expect(members.log).toEqual(['b after 0 s', 'a after 10 s', 'leader after 20 s']);
  });

  it('do not wait for a lagging member, which is asked again at the end', async () => {
    const members = new Members((id, times) => after(1000, id === 'b' && times < 3 ? lags : hash()));
    const answers = await members.ask();
    expect(answers.map(({ answer }) => answer)).toEqual([hash(), hash(), hash()]);
    expect(members.log.map((line) => line[0])).toEqual(['b', 'a', 'l', 'b', 'b']);
  });

  it('do not wait long for a member that does not answer', async () => {
    const silent = new EtcdError('etcd.timeout', 'it said nothing');
    const members = new Members((id) => (id === 'b' ? after(2 * MINUTE, silent) : after(1000, hash())));
    const answers = await members.ask();
    expect(answers.map(({ answer }) => answer)).toEqual([silent, hash(), hash()]);
    expect(members.log).toEqual(['b after 0 s', 'a after 30 s', 'leader after 31 s']);
  });

  it('are all asked at once if a compaction is about to remove the revision', async () => {
    const members = new Members(() => after(10_000, hash()));
    await members.ask({ snapshotStartMs: Date.now() - 5 * MINUTE });
    expect(members.log).toEqual(['b after 0 s', 'a after 0 s', 'leader after 0 s']);
  });

  it('are asked before the compaction revision of the file is known', async () => {
    const members = new Members(() => after(1000, hash()));
    await members.ask({ getCompactRevision: () => after(5 * MINUTE, 50) });
    expect(members.log).toEqual(['b after 0 s', 'a after 1 s', 'leader after 2 s']);
  });

  it('are asked again, once for their current revision, if their compaction lags', async () => {
    const members = new Members((id, times) =>
      after(1000, hash({ compactRevision: id === 'a' && times < 3 ? 40n : 50n })),
    );
    expect((await members.ask()).map(({ answer }) => answer)).toEqual([hash(), hash(), hash()]);
    expect(members.log.map((line) => line[0])).toEqual(['b', 'a', 'l', 'a', 'a']);
  });

  it('are given up on if they never catch up', async () => {
    const members = new Members((id) => after(100, id === 'a' ? lags : hash()));
    expect((await members.ask()).map(({ answer }) => answer)).toEqual([hash(), lags, hash()]);
  });

  it('are no longer asked after the signal is aborted', async () => {
    const controller = new AbortController();
    const members = new Members(() => {
      controller.abort();
      return after(1000, hash());
    });
    expect(await members.ask({ signal: controller.signal })).toHaveLength(1);
    expect(members.log).toHaveLength(1);
  });

  it.each([
    ['none', []],
    ['source', ['b']],
  ] as const)('are selected by the proof scope %s', async (scope, expected) => {
    const members = new Members(() => after(0, hash()));
    expect((await members.ask({ scope })).map(({ member }) => member.id)).toEqual(expected);
  });
});

import { RevisionRowsBuilder } from '@etcd-kloset/mvcc';
import { type Member } from './member-types.ts';
import { EtcdError } from './etcd-error.ts';
import { type RankedMember } from './rank-members.ts';
import { watchCluster } from './watch-cluster.ts';
import { type MemberWatchOptions, type WatchedRevision, type WatchOptions } from './watch-member.ts';

function ranked(
  id: string,
  { isLearner = false, exclusionReason }: { isLearner?: boolean; exclusionReason?: string } = {},
): RankedMember {
  const member: Member = { id, name: id, clientUrls: [], peerUrls: [], isLearner };
  return { member, status: undefined, reasons: [], warnings: [], alarms: [], exclusionReason };
}

const MEMBERS = [
  ranked('a'),
  ranked('b'),
  ranked('c'),
  ranked('l', { isLearner: true }),
  ranked('x', { exclusionReason: 'It is gone.' }),
];

function buildRevision(revision: bigint): WatchedRevision {
  return { revision, rows: new RevisionRowsBuilder().add(Buffer.alloc(1), false).build(Number(revision)) };
}

/**
 * Watches fake members that each deliver the given number of revisions and then fail. The last one reports a
 * compaction.
 */
async function watch(
  tells: readonly number[],
): Promise<{ asked: [string, bigint][]; reported: bigint[]; error: unknown }> {
  const asked: [string, bigint][] = [];
  const reported: bigint[] = [];
  async function* member({ id }: Member, { from }: { from: bigint }): AsyncGenerator<WatchedRevision> {
    const count = BigInt(tells[asked.length]!);
    asked.push([id, from]);
    for (let revision = from; revision < from + count; revision++) {
      yield await Promise.resolve(buildRevision(revision));
    }
    throw new EtcdError(asked.length < tells.length ? 'etcd.unreachable' : 'etcd.compacted', 'failed');
  }
  const cluster = { listRankedMembers: () => Promise.resolve(MEMBERS), watch: member };
  try {
    for await (const { revision } of watchCluster(cluster, { from: 5n })) reported.push(revision);
  } catch (error) {
    return { asked, reported, error };
  }
  throw new Error('the watch ended without an error');
}

describe('a watch of a cluster', () => {
  it('resumes at the best voter that has not failed since the last revision', async () => {
    const { asked, reported, error } = await watch([2, 0, 0, 1, 0]);
    expect(reported).toEqual([5n, 6n, 7n]);
    expect(asked).toEqual([
      ['a', 5n],
      ['b', 7n],
      ['c', 7n],
      ['a', 7n],
      ['b', 8n],
    ]);
    expect(error).toMatchObject({ code: 'etcd.compacted' });
  });

  it('doubles the lag timeout after each stall, and resets it on progress', async () => {
    const waited: (number | undefined)[] = [];
    async function* member(_: Member, { from, lagTimeoutMs }: WatchOptions): AsyncGenerator<WatchedRevision> {
      waited.push(lagTimeoutMs);
      if (waited.length === 3) yield await Promise.resolve(buildRevision(from));
      if (waited.length < 4) throw new EtcdError('etcd.stalled', 'failed', { retryable: true });
      throw new EtcdError('etcd.compacted', 'failed');
    }
    const cluster = { listRankedMembers: () => Promise.resolve(MEMBERS), watch: member };
    const watching = watchCluster(cluster, { from: 5n, lagTimeoutMs: 10 });
    await watching.next();
    await expect(watching.next()).rejects.toMatchObject({ code: 'etcd.compacted' });
    expect(waited).toEqual([10, 20, 40, 20]);
  });

  it('asks for fragments only after a response was too long, and only until it has caught up', async () => {
    const asked: (boolean | undefined)[] = [];
    async function* member(
      _: Member,
      { from, fragments }: MemberWatchOptions,
    ): AsyncGenerator<WatchedRevision> {
      asked.push(fragments);
      if (asked.length === 1) throw new EtcdError('etcd.too-much', 'too long');
      if (asked.length === 3) throw new EtcdError('etcd.compacted', 'failed');
      yield await Promise.resolve(buildRevision(from));
    }
    const watching = watchCluster(
      { listRankedMembers: () => Promise.resolve(MEMBERS), watch: member },
      { from: 5n },
    );
    expect((await watching.next()).value).toMatchObject({ revision: 5n });
    await expect(watching.next()).rejects.toMatchObject({ code: 'etcd.compacted' });
    expect(asked).toEqual([false, true, false]);
  });
});

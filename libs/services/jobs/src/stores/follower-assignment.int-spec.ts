import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { leaveFollowers, shareClusters } from './follower-assignment.ts';

const NAMES = Array.from({ length: 10 }, (_, index) => `cluster ${index}`);

await describeWith(requireRedis(), 'clusters shared among followers', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let held: Map<string, readonly string[]>;
  beforeAll(async () => {
    server = await RedisServer.start(program);
  });
  afterAll(() => server.stop());
  beforeEach(() => {
    redis = connectRedis({ url: server.url, prefix: randomUUID() });
    held = new Map();
  });
  afterEach(() => redis.close());

  async function ask(
    follower: string,
    { clusters = NAMES, expiryMs = 60_000, takesMore = true } = {},
  ): Promise<readonly string[]> {
    const mine = await shareClusters(redis, {
      follower,
      clusters,
      expiryMs,
      takesMore,
      held: held.get(follower) ?? [],
    });
    held.set(follower, mine);
    return mine;
  }

  /** Lets every follower poll until the assignment is stable. */
  async function settle(followers: readonly string[], options = {}): Promise<number[]> {
    for (let round = 0; round < 2; round++) for (const each of followers) await ask(each, options);
    return followers.map((each) => held.get(each)!.length).sort();
  }

  it('are distributed evenly, each to one follower, and then stay assigned', async () => {
    expect(await ask('a')).toEqual(NAMES);
    expect(await settle(['a', 'b', 'c'])).toEqual([2, 4, 4]);
    expect([...held.values()].flat().sort()).toEqual(NAMES);
    const before = new Map(held);
    await settle(['c', 'a', 'b']);
    expect(held).toEqual(before);
  });

  it('are reassigned when a follower leaves or stops polling', async () => {
    await settle(['a', 'b', 'c']);
    await leaveFollowers(redis, 'a');
    expect(await settle(['b', 'c'])).toEqual([5, 5]);
    await sleep(20);
    expect(await ask('c', { expiryMs: 10 })).toHaveLength(10);
    // A follower that was frozen learns that others have taken over its clusters.
    expect(await ask('b')).toEqual([]);
    expect(await settle(['b', 'c'])).toEqual([5, 5]);
  });

  it('are unassigned when they are removed from the list', async () => {
    await settle(['a', 'b']);
    expect(await settle(['a', 'b'], { clusters: ['cluster 9', 'new'] })).toEqual([1, 1]);
    await settle(['a', 'b'], { clusters: [] });
    expect(Object.keys(await redis.client.hgetall(`${redis.prefix}:followers`)).sort()).toEqual([
      'follower a',
      'follower b',
    ]);
  });

  it('stay with their followers when Redis has lost its data', async () => {
    await settle(['a', 'b']);
    const before = new Map(held);
    await redis.client.flushall();
    for (const each of ['a', 'b']) await ask(each, { takesMore: false });
    expect(held).toEqual(before);
  });
});

import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  compareStreamIds,
  connectRedis,
  emitEvent,
  keys,
  type RedisHandle,
  RoutePositions,
} from '@etcd-kloset/jobs/internal';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { readReportsAndDropExpired } from '../notifier/reported-problems.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { listRoutes } from './webhook-routes.ts';

type Webhook = NonNullable<ConfigurationInput['webhooks']>[number];

const secretFile = path.join(temporaryFolder(), 'secret');
const CLUSTER = { store: 'main', endpoints: ['127.0.0.1:1'], labels: { team: 'red' } };

function defineQueue(name: string, more: Partial<Webhook> = {}): Webhook {
  return { name, format: 'bullmq', events: ['cluster.changed'], ...more };
}

await describeWith(requireRedis(), 'the forwarding of events', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let store: TestStore;
  const replicas = new Set<TestApi>();

  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  beforeEach(async () => {
    store = await makeTestStore();
  });
  afterEach(async () => {
    await Promise.all([...replicas].map(stop));
    store.remove();
    await redis.client.flushall();
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  async function start(config: ConfigurationInput): Promise<TestApi> {
    const replica = await startTestApi({ redisUrl: server.url, stores: { main: store }, config });
    replicas.add(replica);
    for (const routeId of listRoutes(replica.boot.config).keys())
      await pollUntil(
        async () => (await redis.client.hexists(keys.routePositions(redis.prefix), routeId)) === 1,
      );
    return replica;
  }
  async function stop(replica: TestApi): Promise<void> {
    replicas.delete(replica);
    await replica.close();
  }
  async function emit(
    name: string,
    cluster = 'old',
    type: 'cluster.changed' | 'cluster.removed' = 'cluster.changed',
  ): Promise<string[]> {
    const ids = Array.from({ length: 12 }, (_, index) => `${name}-${index}`);
    for (const id of ids) await emitEvent(redis, type, { cluster, store: 'main' }, { id });
    return ids;
  }
  async function expectJobs(queue: string, ...batches: string[][]): Promise<void> {
    const ids = batches.flat();
    const listJobIds = (): Promise<string[]> => redis.client.lrange(`bull:${queue}:wait`, 0, -1);
    await pollUntil(async () => (await listJobIds()).length >= ids.length);
    expect((await listJobIds()).sort()).toEqual(ids.sort());
  }
  const listReportedCauses = async (): Promise<string[]> =>
    (await readReportsAndDropExpired(redis, new Date())).items.map(({ code, cause }) => `${code}: ${cause}`);

  it('gives a new queue all its events while only one replica has it, also across a restart of that replica', async () => {
    await start({ webhooks: [defineQueue('old')] });
    const earlier = await emit('earlier');
    await expectJobs('old', earlier);
    const config = { webhooks: [defineQueue('old'), defineQueue('new')] };
    const replica = await start(config);
    const first = await emit('first');
    await expectJobs('new', first);
    await stop(replica);
    const second = await emit('second');
    await expectJobs('old', earlier, first, second);
    await start(config);
    await expectJobs('new', first, second);
    expect(await listReportedCauses()).toEqual([]);
  });

  it('gives a queue the events that either of two configurations selects', async () => {
    const byTeam = defineQueue('by-team', { clusters: { team: 'red' } });
    await start({
      clusters: { old: CLUSTER, new: CLUSTER },
      webhooks: [byTeam, defineQueue('by-type', { events: ['cluster.changed', 'cluster.removed'] })],
    });
    await start({ clusters: { old: CLUSTER, other: CLUSTER }, webhooks: [byTeam, defineQueue('by-type')] });
    const changed = [await emit('a'), await emit('b', 'new'), await emit('c', 'other')];
    const removed = await emit('d', 'old', 'cluster.removed');
    await expectJobs('by-team', ...changed);
    await expectJobs('by-type', ...changed, removed);
  });

  it('continues on another replica, and after Redis has lost its data', async () => {
    const config = { webhooks: [defineQueue('team')] };
    const first = await start(config);
    const before = await emit('before');
    await expectJobs('team', before);
    await start(config);
    await stop(first);
    await expectJobs('team', before, await emit('after'));
    expect(await listReportedCauses()).toEqual([]);
    await redis.client.flushall();
    await expectJobs('team', await emit('emptied'));
  });

  it('forwards events again if Redis has lost their jobs in a power failure, but has kept the events', async () => {
    await start({ webhooks: [defineQueue('team')] });
    const ids = await emit('lost');
    await expectJobs('team', ids);
    const { client, prefix } = redis;
    const key = keys.routePositions(prefix);
    const [last] = await client.xrevrange(keys.events(prefix), '+', '-', 'COUNT', 1);
    const readPosition = async (): Promise<[string, string]> => Object.entries(await client.hgetall(key))[0]!;
    await pollUntil(async () => compareStreamIds((await readPosition())[1].split(' ')[0]!, last![0]) >= 0);
    const [routeId, position] = await readPosition();
    const jobKeys = [...(await client.keys('*webhooks.team*')), ...(await client.keys('bull:team:*'))];
    await client
      .multi()
      .del(jobKeys)
      .hset(key, routeId, position.replace(/^\S+/, '0-0'))
      .client('KILL', 'TYPE', 'NORMAL')
      .exec();
    await expectJobs('team', ids);
  });

  it("reports the teams' queues after Redis has lost its data, but no webhook that was delivering", async () => {
    await writeFile(secretFile, 's'.repeat(64), { mode: 0o600 });
    const replica = await start({
      webhooks: [
        {
          name: 'hook',
          url: 'http://127.0.0.1:1',
          secretFile,
          allowPrivate: true,
          events: ['cluster.changed'],
        },
        defineQueue('elsewhere', { url: `${server.url}/1`, allowPrivate: true }),
        defineQueue('team'),
      ],
    });
    await pollUntil(() => ProblemMonitor.getOrCreate(replica.boot).state.wasShared);
    await redis.client.flushdb();
    await pollUntil(async () => (await listReportedCauses()).length >= 2);
    expect((await listReportedCauses()).sort()).toEqual(
      ['elsewhere', 'team'].map(
        (name) =>
          `channel.failing: The channel ${name} may have missed events. Redis lost its data, including any events that were waiting.`,
      ),
    );
  });

  it('starts a new webhook at the first event that no API has acknowledged', async () => {
    const stream = keys.events(redis.prefix);
    await emit('forwarded');
    await redis.client.xgroup('CREATE', stream, 'webhooks', '$');
    const ids = await emit('later');
    await redis.client.xreadgroup('GROUP', 'webhooks', 'crashed', 'COUNT', 1, 'STREAMS', stream, '>');
    await start({ webhooks: [defineQueue('team')] });
    await expectJobs('team', ids);
  });

  it('does not return to the position of a selection that was replaced long ago', async () => {
    const key = keys.routePositions(redis.prefix);
    await redis.client.hset(key, 'team first', '5-0 gone 0', 'team second', '9-0 gone 3600000');
    const positions = new RoutePositions(redis, ['team first']);
    await positions.register('12-0');
    expect([...(await positions.saveAndClaim(new Map())).values()]).toEqual(['9-0']);
  });

  it('reports the events that the stream has dropped, and forwards the rest', async () => {
    const config = { webhooks: [defineQueue('team')] };
    const replica = await start(config);
    const before = await emit('before');
    await expectJobs('team', before);
    await stop(replica);
    await emit('dropped');
    const kept = await emit('kept');
    await redis.client.xtrim(keys.events(redis.prefix), 'MAXLEN', kept.length);
    await start(config);
    await expectJobs('team', before, kept);
    expect(await listReportedCauses()).toEqual([
      expect.stringMatching(
        /^channel.failing: The channel team has missed events. The stream dropped the events after 20/,
      ),
    ]);
  });

  it('reports an entry that it cannot read, and a dead letter', async () => {
    await start({
      webhooks: [
        defineQueue('team'),
        defineQueue('full', { events: ['cluster.removed'], queue: { maxJobs: 1 } }),
      ],
    });
    await redis.client.xadd(keys.events(redis.prefix), '*', 'type', 'cluster.changed', 'event', '{');
    await expectJobs('team', await emit('readable'));
    await emit('many', 'old', 'cluster.removed');
    await pollUntil(async () => (await listReportedCauses()).length === 2);
    expect((await listReportedCauses()).sort()).toEqual([
      expect.stringMatching(
        /channel full has missed events. The event many-\d+ has become a dead letter: .* is full/,
      ),
      expect.stringMatching(
        /channel team has missed events. The stream's entry .* does not contain valid JSON/,
      ),
    ]);
  });
});

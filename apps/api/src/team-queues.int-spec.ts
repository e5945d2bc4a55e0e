import { randomUUID } from 'node:crypto';
import { connectRedis, emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { HOUR_MS } from '@etcd-kloset/timing';
import { Queue } from 'bullmq';
import { call, until } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

await describeWith(requireRedis(), 'a webhook of the format bullmq', (program) => {
  let redis: RedisServer;
  let teamServer: RedisServer;
  let teamRedis: RedisHandle;
  /** Emits events as a worker of 0.5.0 does, without the labels of their clusters. */
  let oldWorker: RedisHandle;
  let store: TestStore;
  let api: TestApi;
  const queues: Queue[] = [];

  beforeAll(async () => {
    [redis, teamServer, store] = await Promise.all([
      RedisServer.start(program),
      RedisServer.start(program),
      makeTestStore(),
    ]);
    [oldWorker, teamRedis] = [connectRedis({ url: redis.url }), connectRedis({ url: teamServer.url })];
    const cluster = (team: string) => ({ store: 'main', endpoints: ['127.0.0.1:1'], labels: { team } });
    const queue = { format: 'bullmq' as const, url: teamServer.url, events: ['cluster.changed' as const] };
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: {
          'r:1': cluster('red'),
          r2: cluster('red'),
          b: cluster('blue'),
          s: cluster('small'),
          u: cluster('unread'),
        },
        webhooks: [
          { name: 'red', ...queue, clusters: { team: 'red' } },
          { name: 'by-name', ...queue, clusterNames: ['r2', 'b'] },
          { name: 'small', ...queue, clusters: { team: 'small' }, queue: { maxJobs: 1 } },
          { name: 'unread', ...queue, clusters: { team: 'unread' } },
        ],
      },
    });
    await until(
      () => oldWorker.client.exists(`${oldWorker.prefix}:events`),
      (count) => count === 1,
    );
  });
  afterAll(async () => {
    await Promise.all(queues.map((queue) => queue.close()));
    await Promise.all([api.close(), oldWorker.close(), teamRedis.close()]);
    await Promise.all([redis.stop(), teamServer.stop()]);
    store.remove();
  });

  function openTeamQueue(name: string): Queue {
    queues.push(new Queue(name, { connection: teamRedis.client }).on('error', () => undefined));
    return queues.at(-1)!;
  }
  const emit = (cluster: string, id: string = randomUUID()): Promise<unknown> =>
    emitEvent(oldWorker, 'cluster.changed', { cluster, store: 'main' }, { id });
  const untilWaiting = (queue: Queue, count: number) =>
    until(
      () => queue.getWaiting(),
      (jobs) => jobs.length >= count,
    );
  const readWebhook = async (name: string) =>
    (await call(api, 'listWebhooks', 200)).body.items.find((each) => each.name === name)!;
  const untilReported = (name: string) =>
    until(
      async () => (await call(api, 'listOpenProblems', 200)).body.items,
      (problems) => problems.some(({ id }) => id === `channel.failing///${name}`),
    );

  it('gets each event of its own clusters once, with their labels', async () => {
    for (const cluster of ['b', 'r:1', 'r:1', 'unknown', 'r2']) await emit(cluster, `${cluster}/changed`);
    const jobs = await untilWaiting(openTeamQueue('red'), 2);
    const clusterLabels = { team: 'red' };
    expect(jobs.toSorted((a, b) => (a.id! < b.id! ? -1 : 1))).toMatchObject([
      {
        name: 'cluster.changed',
        id: 'r%3A1%2Fchanged',
        data: { id: 'r:1/changed', data: { clusterLabels } },
      },
      { name: 'cluster.changed', data: { data: { cluster: 'r2', clusterLabels } } },
    ]);
    const named = await untilWaiting(openTeamQueue('by-name'), 2);
    expect(named.map(({ id }) => id).sort()).toEqual(['b%2Fchanged', 'r2%2Fchanged']);
  });

  it('is chosen by the cluster’s definition, and not by the labels in an event', async () => {
    await emitEvent(oldWorker, 'cluster.changed', {
      cluster: 'b',
      store: 'main',
      clusterLabels: { team: 'red' },
    });
    await untilWaiting(openTeamQueue('by-name'), 3);
    expect((await readWebhook('red')).pending).toBe(0);
    expect(await openTeamQueue('red').getWaitingCount()).toBe(2);
  });

  it('turns further events into dead letters when its queue is full', async () => {
    const queue = openTeamQueue('small');
    await emit('s');
    const [first] = await untilWaiting(queue, 1);
    await emit('s', 'second');
    const [letter] = await until(
      async () => (await call(api, 'listDeadLetters', 200)).body.items,
      (items) => items.length > 0,
    );
    expect(letter).toMatchObject({ webhook: 'small', attempts: 1, error: { code: 'webhook.queue-full' } });
    expect(await queue.getWaitingCount()).toBe(1);
    await first!.remove();
    await call(api, 'retryDeadLetter', 202, { params: { letter: letter!.id } });
    expect(await untilWaiting(queue, 1)).toMatchObject([{ id: 'second' }]);
  });

  it('opens a problem when nobody has read its queue for an hour, and still gets events', async () => {
    const queue = openTeamQueue('unread');
    await queue.add('cluster.changed', {}, { timestamp: Date.now() - 2 * HOUR_MS });
    await emit('u');
    await untilWaiting(queue, 2);
    const { error } = await until(
      () => readWebhook('unread'),
      (webhook) => webhook.error !== undefined,
    );
    expect(error?.code).toBe('webhook.queue-unread');
    await untilReported('unread');
  });

  it('gets an event after an outage of its Redis', async () => {
    await teamServer.kill();
    await emit('r2', 'during-the-outage');
    const { error } = await until(
      () => readWebhook('red'),
      (webhook) => webhook.error !== undefined,
    );
    expect(error?.code).toBe('webhook.unreachable');
    await teamServer.restart();
    const queue = openTeamQueue('red');
    await until(
      () => queue.getJob('during-the-outage'),
      (job) => job !== undefined,
    );
  });
});

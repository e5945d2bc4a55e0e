import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import {
  connectRedis,
  emitEvent,
  keys,
  makeEvent,
  openQueue,
  QUEUE_POLICIES,
  queueWebhook,
  RECEIVER_OUTAGE_MS,
  SIGNATURE_HEADER,
  verifyWebhook,
  webhookJobId,
  webhookQueue,
} from '@etcd-kloset/jobs/internal';
import { type Boot, createHealthRegistry } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { openWebhookQueues } from './queues/webhook-queues.ts';
import { call, until } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';
import { markWebhooksAsConfigured, removeUnregisteredQueues } from './webhooks/queue-upkeep.ts';
import { startWebhookWorkers } from './webhooks/webhook-workers.ts';

interface Received {
  readonly path: string;
  readonly body: string;
  readonly signature: string;
}

/** These numbers distinguish the events that are emitted before any webhook is configured. */
const [BEFORE, MEANWHILE] = [2, 3];

await describeWith(requireRedis(), 'webhooks', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let folder: string;
  let server: Server;
  let api: TestApi;
  let refusing = true;
  const received: Received[] = [];
  const hanging: ServerResponse[] = [];
  const secret = randomBytes(32).toString('hex');

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    folder = mkdtempSync(path.join(tmpdir(), 'kloset-webhooks-'));
    writeFileSync(path.join(folder, 'secret'), `${secret}\n`, { mode: 0o600 });
    server = createServer((request, response) => {
      void text(request).then((body) => {
        const signature = request.headers[SIGNATURE_HEADER.toLowerCase()] as string;
        received.push({ path: request.url!, body, signature });
        if (request.url === '/hangs') return void hanging.push(response);
        response.writeHead(request.url === '/refuses' && refusing ? 400 : 204).end();
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const hook = { secretFile: path.join(folder, 'secret'), allowPrivate: true, timeout: '1m' };
    const at = { store: 'main', endpoints: ['127.0.0.1:1'] };
    const clusters = {
      red: { ...at, labels: { team: 'red' } },
      blue: { ...at, labels: { team: 'blue' } },
    };
    const common = { redisUrl: redis.url, stores: { main: store } };
    await whileThereAreNone(() => startTestApi({ ...common, config: { clusters } }));
    api = await startTestApi({
      ...common,
      config: {
        clusters,
        webhooks: [
          {
            name: 'reds',
            url: `${url}/reds`,
            ...hook,
            clusters: { team: 'red' },
            events: ['cluster.changed', 'cluster.overdue'],
          },
          { name: 'hangs', url: `${url}/hangs`, ...hook, events: ['store.reachable'] },
          { name: 'refuses', url: `${url}/refuses`, ...hook, events: ['cluster.changed'] },
          {
            name: 'private',
            url: `${url}/private`,
            ...hook,
            allowPrivate: false,
            events: ['cluster.changed'],
          },
        ],
      },
    });
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    server.close();
    store.remove();
    rmSync(folder, { recursive: true });
  });

  /** Runs an API without webhooks for one event, and emits a second event while no API runs. */
  async function whileThereAreNone(start: () => Promise<TestApi>): Promise<void> {
    const handle = connectRedis({ url: redis.url });
    const stream = keys.events(handle.prefix);
    const emitOverdue = (ageMs: number) =>
      emitEvent(handle, 'cluster.overdue', { cluster: 'red', store: 'main', ageMs, objectiveMs: 1 });
    await handle.client.xgroup('CREATE', stream, 'webhooks', '$', 'MKSTREAM');
    const { id } = await emitOverdue(BEFORE);
    const without = await start();
    await until(
      () => handle.client.xinfo('GROUPS', stream),
      // Wait for the acknowledgement, because an unacknowledged event is redelivered.
      (groups) => JSON.stringify(groups).includes(`"pending",0,"last-delivered-id","${id}"`),
    );
    await without.close();
    await emitOverdue(MEANWHILE);
    await handle.close();
  }

  const deadLetters = async () => (await call(api, 'listDeadLetters', 200)).body.items;

  const of = (path: string) => received.filter((each) => each.path === path);

  it('get the events from an API outage, but none from before they were configured', async () => {
    const [first] = await until(
      () => of('/reds'),
      (all) => all.length > 0,
    );
    expect(JSON.parse(first!.body)).toMatchObject({ data: { ageMs: MEANWHILE } });
    received.length = 0;
  });

  it('get the events of their clusters, signed', async () => {
    await emitEvent(api.boot.redis, 'cluster.changed', { cluster: 'blue', store: 'main' });
    const { event } = await emitEvent(api.boot.redis, 'cluster.changed', { cluster: 'red', store: 'main' });
    await until(
      () => of('/reds'),
      (all) => all.length > 0,
    );
    const [{ body, signature }, ...others] = of('/reds') as [Received];
    expect(others).toEqual([]);
    expect(JSON.parse(body)).toEqual(event);
    expect(verifyWebhook({ secret, header: signature, body })).toBe(true);
    expect(verifyWebhook({ secret: randomBytes(32).toString('hex'), header: signature, body })).toBe(false);
  });

  it('get the events of a cluster that the API has not listed yet', async () => {
    received.length = 0;
    const { registry } = api.boot;
    // Prevent the periodic listing of clusters.
    registry.list = () => Promise.reject(new Error('not now'));
    const labels = { team: 'red' };
    await registry.save({ name: 'new', store: 'main', endpoints: ['127.0.0.1:1'], labels });
    await emitEvent(api.boot.redis, 'cluster.overdue', { cluster: 'new', store: 'main', objectiveMs: 1 });
    await until(
      () => of('/reds'),
      (all) => all.length > 0,
    );
    Reflect.deleteProperty(registry, 'list');
  });

  it('produce dead letters after failed deliveries, which are reported and can be retried', async () => {
    const letters = await until(
      deadLetters,
      (all) => all.filter(({ webhook }) => webhook === 'refuses').length === 2,
    );
    const [letter] = letters.filter(({ webhook }) => webhook === 'refuses');
    expect(letter).toMatchObject({
      error: { code: 'webhook.refused' },
      attempts: 1,
      event: { type: 'cluster.changed' },
    });
    refusing = false;
    const before = received.length;
    await call(api, 'retryDeadLetter', 202, { params: { letter: letter!.id } });
    await until(deadLetters, (all) => all.every(({ id }) => id !== letter!.id));
    await until(
      () => Promise.resolve(received.slice(before)),
      (all) => all.some((each) => each.path === '/refuses'),
    );
    expect((await call(api, 'retryDeadLetter', 404, { params: { letter: letter!.id } })).body.code).toBe(
      'webhook.no-dead-letter',
    );
  });

  it('never reach private addresses unless that is allowed', async () => {
    // Wait for both, so that the list does not change during pagination.
    const letters = await until(
      deadLetters,
      (all) => all.filter(({ webhook }) => webhook === 'private').length === 2,
    );
    expect(letters.find(({ webhook }) => webhook === 'private')!.error.code).toBe(
      'webhook.forbidden-address',
    );
    expect(received.map((each) => each.path)).not.toContain('/private');
  });

  it('have their dead letters paginated and reported in an event', async () => {
    const all = await deadLetters();
    const first = (await call(api, 'listDeadLetters', 200, { query: { limit: 1 } })).body;
    const second = (await call(api, 'listDeadLetters', 200, { query: { limit: 1, cursor: first.next! } }))
      .body;
    expect([...first.items, ...second.items]).toEqual(all.slice(0, 2));
    await until(
      async () =>
        (await api.boot.redis.client.xrange(`${api.boot.redis.prefix}:events`, '-', '+')).map(
          ([, fields]) => fields[1],
        ),
      (types) => types.includes('webhook.dead'),
    );
  });

  it('get all dead letters again when each is retried, page by page', async () => {
    const ofRefuses = async (): Promise<string[]> =>
      (await deadLetters()).flatMap(({ id, webhook }) => (webhook === 'refuses' ? [id] : []));
    refusing = true;
    const before = (await ofRefuses()).length;
    for (let count = 0; count < 5; count++) {
      await emitEvent(api.boot.redis, 'cluster.changed', { cluster: 'blue', store: 'main' });
    }
    const letters = await until(ofRefuses, (all) => all.length === before + 5);
    refusing = false;
    const retried: string[] = [];
    let cursor: string | undefined;
    do {
      const query = { limit: 2, ...(cursor === undefined ? {} : { cursor }) };
      const { body } = await call(api, 'listDeadLetters', 200, { query });
      for (const { id, webhook } of body.items) {
        if (webhook !== 'refuses') continue;
        await call(api, 'retryDeadLetter', 202, { params: { letter: id } });
        retried.push(id);
      }
      cursor = body.next;
    } while (cursor !== undefined);
    expect(retried).toEqual(letters);
  });

  it('have a worker and its connection only while they have work', async () => {
    const { boot } = api;
    const health = createHealthRegistry();
    const webhook = { ...boot.config.webhooks.find(({ name }) => name === 'reds')!, name: 'seldom' };
    const seldom: Boot = { ...boot, health, config: { ...boot.config, webhooks: [webhook] } };
    const queues = openWebhookQueues(seldom.config, boot.redis, {});
    const workers = startWebhookWorkers(seldom, boot.redis, queues, 0);
    const isOpen = async () => 'worker of webhooks.seldom' in (await health.checkLiveness()).checks;
    for (const store of ['first', 'second']) {
      const event = makeEvent('store.reachable', { store });
      await queueWebhook(queues.getOrOpen('seldom'), 'seldom', event);
      await until(
        () => of('/reds'),
        (all) => all.some(({ body }) => body.includes(event.id)),
      );
      await until(isOpen, (open) => !open);
    }
    await workers.stop();
    await queues.close();
  });

  it('lose their queue after a day without being configured', async () => {
    const { redis: handle, config } = api.boot;
    const queues = openWebhookQueues(config, handle, {});
    const names = (): Promise<string[]> => handle.client.keys(`${handle.prefix}:webhooks.former*`);
    await queueWebhook(queues.getOrOpen('former'), 'former', makeEvent('store.reachable', { store: 'main' }));
    await markWebhooksAsConfigured(handle, ['former'], Date.now() - 23 * 3_600_000);
    expect(await removeUnregisteredQueues(handle, queues)).toEqual([]);
    expect(await names()).not.toEqual([]);
    await markWebhooksAsConfigured(handle, ['former'], Date.now() - 25 * 3_600_000);
    expect(await removeUnregisteredQueues(handle, queues)).toEqual(['former']);
    expect(await names()).toEqual([]);
    await queues.close();
  });

  it('are not blocked by a webhook whose cluster selector cannot be evaluated', async () => {
    received.length = 0;
    const { registry } = api.boot;
    registry.get = () => Promise.reject(new Error('not now'));
    const { event } = await emitEvent(api.boot.redis, 'cluster.changed', { cluster: 'red', store: 'main' });
    await until(
      () => of('/refuses'),
      (all) => all.some(({ body }) => body.includes(event.id)),
    );
    Reflect.deleteProperty(registry, 'get');
  });

  it('are not blocked by an unresponsive webhook, whose concurrency is limited', async () => {
    const most = QUEUE_POLICIES.webhooks.concurrency;
    for (let sent = 0; sent < 3 * most; sent++) {
      await emitEvent(api.boot.redis, 'store.reachable', { store: 'main' });
    }
    await until(
      () => hanging.length,
      (count) => count === most,
    );
    received.length = 0;
    await emitEvent(api.boot.redis, 'cluster.changed', { cluster: 'red', store: 'main' });
    await until(
      () => of('/reds'),
      (all) => all.length > 0,
    );
    expect(of('/hangs')).toEqual([]);
    expect(hanging.every((response) => !response.destroyed)).toBe(true);

    // An event that has waited for a day is not attempted while the webhook keeps failing.
    const queue = openQueue(api.boot.redis, webhookQueue('hangs'));
    const event = makeEvent('store.reachable', { store: 'main' });
    const jobId = webhookJobId('hangs', event.id);
    const timestamp = Date.now() - RECEIVER_OUTAGE_MS - 1000;
    await queue.add('deliver', { version: 1, webhook: 'hangs', event }, { jobId, timestamp });
    await until(
      () => {
        hanging.splice(0).forEach((response) => response.destroy());
        return queue.getJobState(jobId);
      },
      (state) => state === 'failed',
    );
    expect((await queue.getJob(jobId))!.failedReason).toContain('webhook.busy');
    await queue.close();
  });
});

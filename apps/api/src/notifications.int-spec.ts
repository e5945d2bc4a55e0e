import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { emitEvent, keys, openQueue, webhookQueue } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { sampleBackupResult } from './spec-support/backup-worker.ts';
import { call, until } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const folder = temporaryFolder();
const ERROR = { code: 'etcd.unreachable', message: 'No member answered.' };

await describeWith(requireRedis(), 'notification channels', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let server: Server;
  let origin: string;
  let api: TestApi;
  const received: { path: string; body: string }[] = [];
  const statuses = new Map<string, number>();

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    server = createServer((request, response) => {
      void text(request).then((body) => {
        const status = statuses.get(request.url!) ?? 200;
        if (status === 200) received.push({ path: request.url!, body });
        response.writeHead(status).end();
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const routingKeyFile = path.join(folder, 'routing-key');
    writeFileSync(routingKeyFile, 'R0UT1NG');
    await putRecords(store, 'fresh', [{ time: new Date() }]);
    await putRecords(store, 'late', [{ time: new Date(Date.now() - 86_400_000) }]);
    const cluster = (team: string) => ({
      store: 'main',
      endpoints: [origin],
      objective: '1h',
      labels: { team },
    });
    const hook = (name: string, team?: string) => ({
      ...{ name, url: `${origin}/${name}/t0ken`, allowPrivate: true },
      ...(team === undefined ? {} : { clusters: { team } }),
    });
    api = await startTestApi({
      ...{ redisUrl: redis.url, stores: { main: store } },
      config: {
        clusters: { fresh: cluster('red'), late: cluster('blue') },
        webhooks: [
          { ...hook('slack', 'red'), format: 'slack' },
          { ...hook('pager', 'red'), format: 'pagerduty', routingKeyFile },
          { ...hook('ops'), format: 'slack', events: ['webhook.dead'] },
          { ...hook('beat-red', 'red'), format: 'heartbeat' },
          { ...hook('beat-all'), format: 'heartbeat' },
        ],
      },
    });
    const { client, prefix } = api.boot.redis;
    await until(
      () => client.xinfo('GROUPS', keys.events(prefix)).catch(() => []),
      (groups) => JSON.stringify(groups).includes('webhooks'),
    );
  });
  beforeEach(() => statuses.clear());
  afterAll(async () => {
    await api.close();
    await redis.stop();
    server.close();
    store.remove();
  });

  const of = { cluster: 'fresh', store: 'main' };
  const fail = (error = ERROR) =>
    emitEvent(api.boot.redis, 'backup.failed', { ...of, backup: randomUUID(), error });
  const commit = () =>
    emitEvent(api.boot.redis, 'backup.committed', {
      ...of,
      backup: randomUUID(),
      result: sampleBackupResult('fresh', 's'),
    });
  /** Waits for `count` requests to a path, and removes and returns all that arrived. */
  async function take(name: string, count: number, suffix = ''): Promise<string[]> {
    const find = () => received.filter((each) => each.path === `/${name}/t0ken${suffix}`);
    const found = await until(find, ({ length }) => length >= count);
    for (const each of found) received.splice(received.indexOf(each), 1);
    return found.map(({ body }) => body);
  }
  const field = (name: string) => (body: string) => (JSON.parse(body) as Record<string, string>)[name];
  const status = async (name: string) =>
    (await call(api, 'listWebhooks', 200)).body.items.find((each) => each.name === name)!;

  it('get a failure and the backup that resolves it, but no other backups; a pager gets no warnings', async () => {
    await commit();
    await fail({ code: 'backup.cancelled', message: 'Cancelled.' });
    await emitEvent(api.boot.redis, 'cluster.gap', { ...of, after: 5, reason: 'Compacted.' });
    await fail();
    await commit();
    await commit();
    await emitEvent(api.boot.redis, 'drill.failed', { ...of, snapshot: 's', error: ERROR });
    expect((await take('slack', 4)).map(field('text'))).toEqual([
      '[WARNING] The change log of cluster "fresh" has a gap after revision 5.',
      '[ERROR] The backup of cluster "fresh" failed (etcd.unreachable).',
      '[RESOLVED] The backup of cluster "fresh" at revision 7 is in store main (proof: proven).',
      '[CRITICAL] The test restore of cluster "fresh" failed (etcd.unreachable).',
    ]);
    const pages = await take('pager', 3);
    expect(pages.map(field('event_action'))).toEqual(['trigger', 'resolve', 'trigger']);
    expect(new Set(pages.slice(0, 2).map(field('dedup_key'))).size).toBe(1);
  });

  it.each([
    ['reopen an alert that was resolved', [fail, commit], ['resolve']],
    ['resolve an alert that was triggered again', [fail, commit, fail], ['trigger', 'trigger']],
  ])('do not %s while a delivery waited for its retry', async (_name, steps, expected) => {
    const queue = openQueue(api.boot.redis, webhookQueue('pager'));
    const idle = () =>
      until(
        () => status('pager'),
        ({ pending }) => pending === 0,
      );
    for (const step of steps.slice(0, -2)) await step();
    await take('pager', steps.length - 2).then((early) =>
      received.push(...early.map((body) => ({ path: '/pager/t0ken', body }))),
    );
    statuses.set('/pager/t0ken', 503);
    await steps.at(-2)!();
    await until(
      () => queue.getDelayedCount(),
      (count) => count === 1,
    );
    await queue.pause();
    statuses.clear();
    await steps.at(-1)!();
    await until(
      () => status('pager'),
      ({ pending }) => pending === 2,
    );
    await queue.promoteJobs();
    await queue.resume();
    await idle();
    await queue.close();
    expect((await take('pager', expected.length)).map(field('event_action'))).toEqual(expected);
    await take('slack', steps.length);
  });

  it('report a broken channel in the API, in a metric, and once in another channel', async () => {
    statuses.set('/slack/t0ken', 404);
    await fail();
    await fail();
    await until(
      () => status('slack'),
      ({ deadLetters }) => deadLetters === 2,
    );
    expect(await status('slack')).toMatchObject({
      format: 'slack',
      server: origin,
      error: { code: 'webhook.refused' },
    });
    const metrics = await fetch(`${api.url}/metrics`, {
      headers: { authorization: `Bearer ${api.tokens.admin}` },
    });
    expect(await metrics.text()).toMatch(/^kloset_webhook_failing\{webhook="slack".*\} 1$/m);
    await emitEvent(api.boot.redis, 'webhook.dead', { webhook: 'ops', event: 'its-own', error: ERROR });
    await emitEvent(api.boot.redis, 'webhook.dead', {
      webhook: 'pager',
      event: 'slack/dead/x',
      error: ERROR,
    });
    await emitEvent(api.boot.redis, 'webhook.dead', { webhook: 'last', event: 'x', error: ERROR });
    expect((await take('ops', 2)).map(field('text'))).toEqual([
      '[WARNING] An event could not be delivered to webhook slack (webhook.refused).',
      '[WARNING] An event could not be delivered to webhook last (etcd.unreachable).',
    ]);
  });

  it('are tested by administrators, and listed without secrets', async () => {
    const params = { webhook: 'slack' };
    statuses.set('/slack/t0ken', 403);
    expect((await call(api, 'testWebhook', 200, { params })).body).toMatchObject({
      delivered: false,
      error: { code: 'webhook.refused' },
    });
    statuses.clear();
    expect((await call(api, 'testWebhook', 200, { params })).body).toEqual({ delivered: true });
    expect((await take('slack', 1)).map(field('text'))).toEqual([
      '[INFO] This is a test of webhook slack, sent by admin.',
    ]);
    expect(await status('slack')).not.toHaveProperty('error');
    await call(api, 'testWebhook', 404, { params: { webhook: 'none' } });
    await call(api, 'testWebhook', 403, { params, key: 'operator' });
    expect(JSON.stringify((await call(api, 'listWebhooks', 200)).body) + api.lines.join('')).not.toMatch(
      /t0ken|R0UT1NG/,
    );
  });

  it('send a heartbeat while their clusters meet the RPO, and a failure otherwise', async () => {
    expect((await take('beat-red', 1))[0]).toBe('Clusters checked: 1. None has a problem.');
    expect((await take('beat-all', 1, '/fail'))[0]).toBe('late: It has no verified backup within its RPO.');
    expect(await take('beat-all', 0)).toEqual([]);
  });
});

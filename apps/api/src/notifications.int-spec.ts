import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { connectRedis, emitEvent, keys, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { putReport, putSegment } from '@etcd-kloset/kloset';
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
  let admin: RedisHandle;
  let store: TestStore;
  let server: Server;
  let origin: string;
  let api: TestApi;
  const received: { path: string; body: string }[] = [];
  const statuses = new Map<string, number>();

  function start(): Promise<TestApi> {
    const routingKeyFile = path.join(folder, 'routing-key');
    writeFileSync(routingKeyFile, 'R0UT1NG');
    const cluster = (team: string) => ({
      store: 'main',
      endpoints: [origin],
      rpo: '1h',
      labels: { team },
    });
    const hook = (name: string, team?: string) => ({
      name,
      url: `${origin}/${name}/t0ken`,
      allowPrivate: true,
      ...(team === undefined ? {} : { clusters: { team } }),
    });
    return startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: { fresh: cluster('red'), late: cluster('blue') },
        webhooks: [
          { ...hook('slack', 'red'), format: 'slack' },
          { ...hook('pager', 'red'), format: 'pagerduty', routingKeyFile },
          { ...hook('blue', 'blue'), format: 'pagerduty', routingKeyFile },
          { ...hook('ops'), format: 'slack', events: ['webhook.dead', 'backup.committed'] },
          { ...hook('beat-red', 'red'), format: 'heartbeat' },
          { ...hook('beat-all'), format: 'heartbeat' },
        ],
      },
    });
  }

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    admin = connectRedis({ url: redis.url });
    server = createServer((request, response) => {
      void text(request).then((body) => {
        const status = statuses.get(request.url!) ?? 200;
        if (status === 200) received.push({ path: request.url!, body });
        response.writeHead(status).end();
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await putRecords(store, 'fresh', [
      { time: new Date(), etcd: { clusterId: 'a1', members: [], alarms: [] } },
    ]);
    await putRecords(store, 'late', [{ time: new Date(Date.now() - 86_400_000) }]);
    api = await start();
  });
  beforeEach(() => statuses.clear());
  afterAll(async () => {
    await api.close();
    await admin.close();
    await redis.stop();
    server.close();
    store.remove();
  });

  /** Waits for `count` requests to a path, and removes and returns all that arrived. */
  async function take(name: string, count: number, suffix = ''): Promise<string[]> {
    const find = () => received.filter((each) => each.path === `/${name}/t0ken${suffix}`);
    const found = await until(find, ({ length }) => length >= count);
    for (const each of found) received.splice(received.indexOf(each), 1);
    return found.map(({ body }) => body);
  }
  const field = (name: string) => (body: string) => (JSON.parse(body) as Record<string, string>)[name];
  const titles = async (count: number, name = 'slack') => (await take(name, count)).map(field('text'));
  const status = async (name: string) =>
    (await call(api, 'listWebhooks', 200)).body.items.find((each) => each.name === name)!;
  const drill = (passed: boolean) =>
    store.asOwner('fresh', (cluster) =>
      putReport(cluster, { type: 'drill', snapshot: '20260101t000000000z-00000000', passed }, new Date()),
    );

  it('send a heartbeat although another channel reports a cluster', async () => {
    expect((await take('beat-red', 1))[0]).toBe('Clusters checked: 1. None has a problem.');
    expect((await take('beat-all', 1))[0]).toBe(
      'Clusters checked: 2. Clusters with a critical problem that another channel reports: 1.',
    );
    expect(await take('beat-all', 0, '/fail')).toEqual([]);
  });

  it('get the resolution of an incident', async () => {
    const [trigger] = await take('blue', 1);
    await putRecords(store, 'late', [{ time: new Date() }]);
    expect((await take('blue', 1)).map((body) => JSON.parse(body) as unknown)).toMatchObject([
      { event_action: 'resolve', dedup_key: field('dedup_key')(trigger!) },
    ]);
  });

  it('get an incident once, whether Redis is emptied, the API restarts, or both', async () => {
    await drill(false);
    expect(await titles(1)).toEqual(['[CRITICAL] Drill failed (cluster "fresh").']);
    const [trigger] = await take('pager', 1);
    const codes = async () => (await call(api, 'listOpenProblems', 200)).body.items.map(({ code }) => code);
    await admin.client.flushall();
    expect(await until(codes, (open) => open.includes('redis.emptied'))).toEqual([
      'drill.failed',
      'redis.emptied',
    ]);
    for (const isEmptied of [false, true]) {
      await api.close();
      if (isEmptied) await admin.client.flushall();
      await take('beat-red', 0);
      api = await start();
      expect((await take('beat-red', 1))[0]).toContain('that another channel reports: 1.');
    }
    await drill(true);
    expect(await titles(1)).toEqual(['[RESOLVED] Drill failed (cluster "fresh").']);
    expect((await take('pager', 1)).map((body) => JSON.parse(body) as unknown)).toMatchObject([
      { event_action: 'resolve', dedup_key: field('dedup_key')(trigger!) },
    ]);
  });

  it('get one notification for an outage of the store or of Redis, although two replicas run', async () => {
    const replica = await start();
    const movedFolder = `${store.url}-away`;
    await rename(store.url, movedFolder);
    expect(await titles(1)).toEqual(['[CRITICAL] Store unavailable (cluster "fresh").']);
    await rename(movedFolder, store.url);
    expect(await titles(1)).toEqual(['[RESOLVED] Store unavailable (cluster "fresh").']);
    await admin.client.config('SET', 'maxmemory', '1');
    expect(await titles(1)).toEqual(['[CRITICAL] Redis is full (cluster "fresh").']);
    for (const each of [api, replica])
      await until(
        () => call(each, 'readCluster', 200, { params: { cluster: 'fresh' } }),
        ({ body }) => body.status.health.problems[0]?.code === 'redis.full',
      );
    await admin.client.config('SET', 'maxmemory', '0');
    expect(await titles(1)).toEqual(['[RESOLVED] Redis is full (cluster "fresh").']);
    await replica.close();
    expect((await take('pager', 4)).map(field('event_action'))).toEqual([
      'trigger',
      'resolve',
      'trigger',
      'resolve',
    ]);
    expect(await take('blue', 4)).toHaveLength(4);
  });

  it('get a mass deletion until an operator of that cluster acknowledges it', async () => {
    const now = new Date();
    const activity = [
      { minute: Math.floor(+now / 60_000), kind: 'secrets', written: 0, deleted: 30, firstDeletion: 8 },
    ];
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    await store.asOwner('fresh', (cluster) =>
      putSegment(
        cluster,
        { etcdCluster: 'a1', after: 1, to: 8, times: [[8, Math.floor(+now / 1000)]], activity },
        noRows,
        now,
      ),
    );
    expect((await take('slack', 1))[0]).toContain(
      `etcd-kloset recover latest --store ${store.url} --cluster fresh --revision 7`,
    );
    const [problem] = (await call(api, 'listOpenProblems', 200, { key: 'red-viewer' })).body.items;
    expect(problem).toMatchObject({ action: 'acknowledge', restorePoint: { revision: 7 } });
    expect(problem!.command).toContain('--store STORE');
    const forOperator = (await call(api, 'listOpenProblems', 200, { key: 'red-operator' })).body.items;
    expect(forOperator[0]!.command).toContain(`--store ${store.url} `);
    const { items } = (await call(api, 'listOpenProblems', 200, { key: 'green-admin' })).body;
    expect(items).toEqual([]);
    const request = { params: { cluster: 'fresh' }, body: { incidents: [problem!.incident!] } };
    await call(api, 'confirmIncidents', 404, { ...request, params: { cluster: 'late' } });
    await call(api, 'confirmIncidents', 200, { ...request, key: 'red-operator' });
    expect(await titles(1)).toEqual(['[RESOLVED] Mass deletion (cluster "fresh").']);
    await call(api, 'confirmIncidents', 200, request);
    await take('pager', 2);
  });

  it("get the problems that a controller reports, which cannot concern another team's cluster", async () => {
    const item = {
      code: 'restore.refused',
      subject: 'ns/run',
      since: new Date().toISOString(),
      cause: 'C.',
      remedy: 'R.',
    };
    const report = (items: object[]) =>
      call(api, 'reportProblems', 204, {
        key: 'red-operator',
        params: { source: 'controller' },
        body: { items },
      });
    await report([
      { ...item, cluster: 'fresh' },
      { ...item, subject: 'ns/other', cluster: 'late', severity: 'critical' },
    ]);
    expect(await titles(1)).toEqual(['[WARNING] Restore refused (cluster "fresh").']);
    expect(
      (await call(api, 'readCluster', 200, { params: { cluster: 'late' } })).body.status.health.status,
    ).toBe('healthy');
    await report([]);
    expect(await titles(1)).toEqual(['[RESOLVED] Restore refused (cluster "fresh").']);
  });

  it('get the other events that they list', async () => {
    const { client, prefix } = api.boot.redis;
    await until(
      () => client.xinfo('GROUPS', keys.events(prefix)).catch(() => []),
      (groups) => JSON.stringify(groups).includes('webhooks'),
    );
    await emitEvent(api.boot.redis, 'webhook.dead', { webhook: 'other', event: 'x', error: ERROR });
    const result = sampleBackupResult('fresh', 's');
    await emitEvent(api.boot.redis, 'backup.committed', {
      cluster: 'fresh',
      store: 'main',
      backup: randomUUID(),
      result,
    });
    // The dead letter arrives only as its problem.
    expect((await titles(2, 'ops')).sort()).toEqual([
      '[INFO] The backup of cluster "fresh" at revision 7 is in store main (proof: proven).',
      '[WARNING] Notifications are not delivered.',
    ]);
  });

  it('report a broken channel in the API, in a metric and in another channel, and deliver once it works', async () => {
    statuses.set('/slack/t0ken', 404);
    await drill(false);
    expect(await titles(1, 'ops')).toEqual(['[WARNING] Notifications are not delivered.']);
    expect(await status('slack')).toMatchObject({
      server: origin,
      pending: 1,
      error: { code: 'webhook.refused' },
    });
    const metrics = await fetch(`${api.url}/metrics`, {
      headers: { authorization: `Bearer ${api.tokens.admin}` },
    });
    const samples = await metrics.text();
    expect(samples).toMatch(/^kloset_webhook_failing\{webhook="slack".*\} 1$/m);
    expect(samples).toMatch(/^kloset_problem\{code="channel.failing",severity="warning".*\} 1$/m);
    statuses.clear();
    expect(await titles(1)).toEqual(['[CRITICAL] Drill failed (cluster "fresh").']);
    expect(await titles(1, 'ops')).toEqual(['[RESOLVED] Notifications are not delivered.']);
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
});

import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { hasRole, ROLES } from '@etcd-kloset/platform';
import {
  clusterConfigObjectName,
  parseCredential,
  readClusterDefinition,
  recordAccess,
} from '@etcd-kloset/kloset';
import { ROUTES } from './contract/route-table.ts';
import { type Route } from './contract/route.ts';
import { call, type CallOptions, until, untilScanned } from './spec-support/call.ts';
import { assertMatchesContract } from './spec-support/contract-check.ts';
import { putRecords } from './spec-support/put-records.ts';
import { type KeyName, startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'access control of the API:', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  /** A cluster of team blue, which the keys of team red must not see. */
  const blue = {
    cluster: 'blue-1',
    job: '',
    snapshot: '',
    store: 'main',
    letter: 'webhook.none',
    task: 'prune',
  };

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start(),
      makeTestStore(),
    ]);
    await etcd.etcdctl(['put', '/registry/pods/a', 'x']);
    blue.snapshot = await store.backUp('blue-1', etcd.endpoints);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: {
          'blue-1': { store: 'main', endpoints: [...etcd.endpoints], labels: { team: 'blue' } },
          'red-1': { store: 'main', endpoints: [...etcd.endpoints], labels: { team: 'red' } },
        },
      },
    });
    const { body } = await call(api, 'requestBackup', 202, { params: blue });
    blue.job = body.job.id;
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  async function ask(
    route: Route,
    headers: Record<string, string>,
  ): Promise<{ status: number; code: string }> {
    const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: keyof typeof blue) => blue[name]);
    // `key` is the only required query parameter of any route.
    const query = route.query?.shape['key'] === undefined ? '' : '?key=/registry/pods/a';
    const answer = await fetch(`${api.url}${path}${query}`, {
      method: route.method.toUpperCase(),
      headers: { ...headers, ...(route.body === undefined ? {} : { 'content-type': 'application/json' }) },
      ...(route.body === undefined ? {} : { body: JSON.stringify(route.body.example) }),
    });
    const body = (await assertMatchesContract(route, answer)) as { code: string };
    return { status: answer.status, code: body.code };
  }
  const as = (key: KeyName): Record<string, string> => ({ authorization: `Bearer ${api.tokens[key]}` });
  const guarded = ROUTES.filter(({ role }) => role !== 'public');

  it.each(guarded)('$method $path rejects a missing or wrong API key', async (route) => {
    const refused = { status: 401, code: 'auth.unauthenticated' };
    expect(await ask(route, {})).toEqual(refused);
    for (const authorization of [
      'Bearer ek_x_wrong',
      'Bearer',
      `Basic ${Buffer.from(`x:${api.tokens.admin}`).toString('base64')}`,
      `Bearer ${api.tokens.admin}x`,
    ]) {
      expect(await ask(route, { authorization })).toEqual(refused);
    }
  });

  it.each(guarded.filter(({ role }) => role !== 'viewer' && role !== 'join'))(
    '$method $path refuses every role that lacks the required one',
    async ({ role: needed, ...rest }) => {
      const route = { ...rest, role: needed };
      const others = ROLES.filter(
        (role) => !hasRole({ name: '', role, clusters: undefined }, needed as 'admin'),
      );
      for (const role of others) {
        expect(await ask(route, as(role))).toEqual({ status: 403, code: 'auth.role-needed' });
      }
    },
  );

  it.each(guarded.filter(({ role, path }) => role !== 'join' && /\{(cluster|job|snapshot)\}/.test(path)))(
    '$method $path refuses the clusters, jobs and snapshots of another team',
    async (route) => {
      const { status, code } = await ask(route, as(route.role === 'reader' ? 'red-reader' : 'red-admin'));
      // Replacing another team's cluster is refused without revealing anything about it.
      if (route.operationId === 'putCluster')
        expect({ status, code }).toEqual({ status: 403, code: 'auth.limited' });
      else
        expect({ status, code }).toEqual({
          status: 404,
          code: expect.stringMatching(/unknown|not-found/) as string,
        });
    },
  );

  it.each(guarded.filter(({ unlimited }) => unlimited === true))(
    '$method $path refuses keys that are limited to some clusters',
    async (route) => {
      expect(await ask(route, as('red-admin'))).toEqual({ status: 403, code: 'auth.limited' });
    },
  );

  it('lists no cluster, job or snapshot of another team', async () => {
    const lists = ['listJobs', 'listSnapshots', 'listSchedules'] as const;
    const names = async (operation: (typeof lists)[number], key: KeyName): Promise<string[]> => {
      const { body } = await call(api, operation, 200, { key });
      return body.items.map(({ cluster }) => cluster);
    };
    const clusters = async (key: KeyName): Promise<string[]> =>
      (await call(api, 'listClusters', 200, { key })).body.items.map(({ name }) => name);
    expect(await clusters('red-viewer')).toEqual(['red-1']);
    expect(await clusters('viewer')).toEqual(['blue-1', 'red-1']);
    for (const operation of lists) {
      expect(await names(operation, 'red-viewer')).toEqual([]);
    }
    expect(await names('listJobs', 'viewer')).toEqual(['blue-1']);
    expect(await names('listSnapshots', 'viewer')).toEqual(['blue-1']);
  });

  it('leaves other teams out of the store statistics', async () => {
    const all = await until(
      () => call(api, 'readStore', 200, { key: 'viewer', params: blue }),
      ({ body }) => body.sizes !== undefined,
    );
    expect(all.body).toMatchObject({ clusters: 1, snapshots: 1 });
    expect(all.body.sizes!.objects).toBeGreaterThan(0);
    const { days } = await until(
      async () => (await call(api, 'readGrowth', 200, { key: 'viewer', params: blue })).body,
      (growth) => growth.days.length > 0,
    );
    expect(days.at(-1)).toMatchObject({ day: all.body.sizes!.asOf.slice(0, 10), snapshots: 1 });
    const { body } = await call(api, 'readStore', 200, { key: 'red-viewer', params: blue });
    expect(body).toMatchObject({ clusters: 0, snapshots: 0, sizes: { objects: 0, kept: 0, streamed: 0 } });
  });

  it('gives an unlimited administrator the writer key of a new cluster, and of no existing one', async () => {
    const request = (cluster: string, key: KeyName = 'admin'): CallOptions => ({
      key,
      params: blue,
      body: { cluster },
    });
    const { body } = await call(api, 'createClusterKey', 200, request('edge-1'));
    expect(parseCredential(body.key, body.keyFile)).toMatchObject({
      role: 'writer',
      reach: { to: 'cluster', name: 'edge-1' },
    });
    expect(body.command).toMatch(
      /^etcd-kloset setup .*--store-id \w+ --cluster edge-1 --key-file writer.key$/,
    );
    await call(api, 'createClusterKey', 403, request('edge-1', 'red-admin'));
    for (const name of ['blue-1', 'red-1']) await call(api, 'createClusterKey', 409, request(name));
  });

  it('lets a limited administrator register clusters that it sees, and no others', async () => {
    const definition = { store: 'main', endpoints: ['http://127.0.0.1:1'] };
    const create = (name: string, team?: string): CallOptions => ({
      key: 'red-admin',
      body: { ...definition, name, labels: team === undefined ? {} : { team } },
    });
    await call(api, 'createCluster', 201, create('red-2', 'red'));
    for (const other of [create('blue-2', 'blue'), create('none')]) {
      expect((await call(api, 'createCluster', 403, other)).body.code).toBe('auth.limited');
    }
    // It can neither take over nor discover another team's cluster, nor give its own cluster away.
    const change = (cluster: string, team: string): CallOptions => ({
      key: 'red-admin',
      params: { cluster },
      body: { ...definition, labels: { team } },
    });
    expect((await call(api, 'putCluster', 404, change('blue-1', 'red'))).body.code).toBe('cluster.unknown');
    expect((await call(api, 'putCluster', 403, change('red-2', 'blue'))).body.code).toBe('auth.limited');
    await call(api, 'deleteCluster', 204, { key: 'red-admin', params: { cluster: 'red-2' } });
  });

  it('stops a limited administrator from registering a name that has backups of another team', async () => {
    const time = new Date();
    await putRecords(store, 'red-alone', [{ time, labels: { team: 'red' } }]);
    await putRecords(store, 'blue-alone', [{ time, labels: { team: 'blue' } }]);
    await putRecords(store, 'alone', [{ time }]);
    await until(
      () => call(api, 'readStore', 200, { params: blue }),
      ({ body }) => body.clusters === 4,
    );
    const asRed = (name: string): CallOptions => ({
      key: 'red-admin',
      body: { store: 'main', endpoints: ['http://127.0.0.1:1'], name, labels: { team: 'red' } },
    });
    for (const name of ['blue-alone', 'alone']) {
      expect((await call(api, 'createCluster', 403, asRed(name))).body.code).toBe('auth.limited');
    }
    await call(api, 'createCluster', 201, asRed('red-alone'));
    const { items } = (await call(api, 'listSnapshots', 200, { key: 'red-viewer' })).body;
    expect(items.map(({ cluster }) => cluster)).toEqual(['red-alone']);

    // The contents of a store that was never reached are unknown.
    const other = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store, away: { ...store, url: `${store.url}-away` } },
    });
    await untilScanned(other, 'main');
    await until(
      () => call(other, 'readStore', 200, { params: { store: 'away' } }),
      ({ body }) => body.state === 'unreachable',
    );
    expect((await call(other, 'createCluster', 503, asRed('red-new'))).body.code).toBe('storage.missing');
    await call(other, 'createCluster', 201, { ...asRed('red-new'), key: 'admin' });
    await other.close();
  });

  it('also detects backups that another team made after the last scan', async () => {
    const stores = { main: store };
    const other = await startTestApi({ redisUrl: redis.url, stores, storeScanMs: 3_600_000 });
    await untilScanned(other, 'main');
    await putRecords(store, 'blue-new', [{ time: new Date(), labels: { team: 'blue' } }]);
    const body = {
      store: 'main',
      endpoints: ['http://127.0.0.1:1'],
      name: 'blue-new',
      labels: { team: 'red' },
    };
    const refused = await call(other, 'createCluster', 403, { key: 'red-admin', body });
    expect(refused.body.code).toBe('auth.limited');
    await other.close();
  });

  it('keeps the backups of a removed cluster visible to the same keys, also after a restart', async () => {
    const cluster = 'red-gone';
    const body = { store: 'main', endpoints: ['http://127.0.0.1:1'], labels: { team: 'red' } };
    await call(api, 'putCluster', 201, { params: { cluster }, body });
    const [id] = await putRecords(store, cluster, [{ time: new Date() }]);
    await call(api, 'deleteCluster', 204, { params: { cluster } });
    const again = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(again, 'main');
    for (const each of [api, again]) {
      const listed = async (key: KeyName): Promise<string[]> => {
        const { items } = (await call(each, 'listSnapshots', 200, { key, query: { cluster } })).body;
        return items.map((snapshot) => snapshot.id);
      };
      await until(
        () => listed('red-viewer'),
        (ids) => ids.includes(id!),
      );
      expect(await listed('green-admin')).toEqual([]);
    }
    await again.close();
  });

  it('keeps a name with its last team after the backups and definitions have expired', async () => {
    const params = { cluster: 'staging' };
    const bodyOf = (team: string) => ({ store: 'main', endpoints: ['http://127.0.0.1:1'], labels: { team } });
    const credentials = { auth: { user: 'root' }, credentials: { password: 'only-for-red' } };
    await call(api, 'putCluster', 201, {
      key: 'red-admin',
      params,
      body: { ...bodyOf('red'), ...credentials },
    });
    await call(api, 'deleteCluster', 204, { key: 'red-admin', params });
    await call(api, 'putCluster', 403, { key: 'green-admin', params, body: bodyOf('green') });
    await store.asOwner('staging', async (cluster) => {
      await cluster.store.storage.delete(clusterConfigObjectName(cluster.id, 1));
      expect((await readClusterDefinition(cluster))?.lastDefinition).not.toHaveProperty('payload');
    });
    const again = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(again, 'main');
    await again.boot.registry.rebuildCache();
    await call(again, 'putCluster', 403, { key: 'green-admin', params, body: bodyOf('green') });
    await call(again, 'putCluster', 201, { key: 'red-admin', params, body: bodyOf('red') });
    await again.close();
  });

  it('gives no team a name that has only an audit trail', async () => {
    await store.asOwner('journal-only', (cluster) =>
      recordAccess(cluster, { action: 'read', detail: 'ls' }, { warn: () => undefined }),
    );
    const request = {
      params: { cluster: 'journal-only' },
      body: { store: 'main', endpoints: ['http://127.0.0.1:1'], labels: { team: 'red' } },
    };
    await call(api, 'putCluster', 403, { ...request, key: 'red-admin' });
    await call(api, 'putCluster', 201, request);
  });

  it.each([
    ['auth.passwordFile', { auth: { user: 'root', passwordFile: 'green/password' } }],
    ['tls.caFile', { tls: { caFile: 'green/ca.pem' } }],
    ['tls.keyFile', { tls: { certFile: 'green/c.pem', keyFile: 'green/k.pem' } }],
    ['attach[0]', { attach: ['green/ca.key'] }],
  ])('refuses %s from a limited administrator without a secrets folder', async (field, files) => {
    const key = 'red-admin';
    const body = { store: 'main', endpoints: ['http://127.0.0.1:1'], labels: { team: 'red' }, ...files };
    const params = { cluster: `red-${field}` };
    const refusals = [
      await call(api, 'putCluster', 422, { key, params, body }),
      await call(api, 'testConnection', 422, { key, body }),
    ];
    // Nor may it redirect the files that the platform team has given to its cluster.
    await call(api, 'putCluster', 201, { params, body });
    refusals.push(
      await call(api, 'patchCluster', 422, { key, params, body: { endpoints: ['http://127.0.0.1:2'] } }),
    );
    for (const refusal of refusals) expect(refusal.body.detail).toContain(`${field} names a file`);
    await call(api, 'deleteCluster', 204, { key, params });
  });

  it('reports the permissions of the caller', async () => {
    expect((await call(api, 'readVersion', 200, { key: 'red-operator' })).body.key).toEqual({
      name: 'red-operator',
      role: 'operator',
      roles: ['operator'],
      clusters: { team: 'red' },
    });
  });

  it('shows file paths only to administrators', async () => {
    const secret = {
      store: 'main',
      endpoints: ['https://127.0.0.1:1'],
      tls: { caFile: 'ca.pem', certFile: 'c.pem', keyFile: 'k.pem' },
      auth: { user: 'root', passwordFile: 'password' },
    };
    const params = { cluster: 'secretive' };
    await call(api, 'putCluster', 201, { params, body: secret });
    const shown = async (key: KeyName): Promise<string> =>
      JSON.stringify((await call(api, 'readCluster', 200, { key, params })).body);
    expect(await shown('admin')).toMatch(/ca\.pem.*k\.pem.*password/);
    expect(await shown('operator')).not.toMatch(/\.pem|passwordFile/);
    await call(api, 'deleteCluster', 204, { params });
  });

  it('never logs a key', () => {
    const log = api.lines.join('');
    for (const token of Object.values(api.tokens)) expect(log).not.toContain(token);
  });

  describe('access to the queue dashboard', () => {
    const basic = (password: string): Record<string, string> => ({
      authorization: `Basic ${Buffer.from(`admin:${password}`).toString('base64')}`,
    });
    const open = (path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Response> =>
      fetch(`${api.url}${path}`, { headers, method, redirect: 'manual' });

    it('is granted for an administrator key, as bearer token or as password', async () => {
      for (const headers of [as('admin'), basic(api.tokens.admin)]) {
        const page = await open('/queues/', headers);
        expect(page.status).toBe(200);
        const html = await page.text();
        const asset = /static\/js\/[^"]+\.js/.exec(html)![0];
        expect((await open(`/queues/${asset}`, headers)).status).toBe(200);
        const queues = (await (await open('/queues/api/queues', headers)).json()) as {
          queues: { name: string }[];
        };
        expect(queues.queues.map(({ name }) => name)).toEqual(
          expect.arrayContaining(['requests', 'backups.main', 'chunks', 'puts.local.main']),
        );
      }
    });

    it('is refused to all other callers, on every path including assets', async () => {
      const html = await (await open('/queues/', as('admin'))).text();
      const assets = [...html.matchAll(/(?:static|images)\/[^"]+/g)].map(([name]) => `/queues/${name}`);
      expect(assets.length).toBeGreaterThan(2);
      const paths = ['/queues', '/queues/', '/queues/x', '/queues/api/queues', '/queues//static', ...assets];
      for (const path of [...paths, '/queues/%2e%2e/queues/', '/queues/queue/requests']) {
        for (const [headers, status] of [
          [{}, 401],
          [basic('wrong'), 401],
          [as('operator'), 403],
          [basic(api.tokens.viewer), 403],
          [as('red-admin'), 403],
        ] as const) {
          const answer = await open(path, headers);
          expect([path, answer.status, answer.headers.get('content-type')]).toEqual([
            path,
            status,
            'application/problem+json',
          ]);
        }
      }
      // Other spellings of the path are refused too.
      for (const path of ['/Queues', '/QUEUES/api/queues', '/v1/../Queues/']) {
        expect((await open(path)).status).toBe(404);
      }
    });

    it('asks browsers for a password', async () => {
      expect((await open('/queues')).headers.get('www-authenticate')).toMatch(/^Basic /);
    });

    it('rejects cross-site requests', async () => {
      const path = '/queues/api/queues/requests/pause';
      for (const [name, site] of [
        ['sec-fetch-site', 'cross-site'],
        ['origin', 'https://evil.example'],
      ] as const) {
        expect((await open(path, { ...basic(api.tokens.admin), [name]: site }, 'PUT')).status).toBe(403);
      }
      expect(
        (await open(path, { ...basic(api.tokens.admin), 'sec-fetch-site': 'same-origin' }, 'PUT')).status,
      ).toBe(200);
      expect((await open('/queues/api/queues/requests/resume', as('admin'), 'PUT')).status).toBe(200);
    });

    it('cannot modify backup jobs', async () => {
      for (const action of ['pause', 'empty', 'obliterate']) {
        const answer = await open(`/queues/api/queues/backups.main/${action}`, as('admin'), 'PUT');
        expect(answer.status).toBe(405);
      }
    });
  });

  it('lets no label of a backup request decide who may register a name or read its snapshots', async () => {
    const [earlier, time] = [new Date(Date.now() - 60_000), new Date()];
    const request = { job: 'job', trigger: 'api', requesters: ['ci'] };
    const [blueLabels, redLabels] = [{ team: 'blue' }, { team: 'red' }];
    // Releases up to 0.6 let a request replace a label of its cluster, and did not record that.
    for (const cluster of ['old-request', 'old-removed'])
      await putRecords(store, cluster, [
        ...(cluster === 'old-request' ? [{ time: earlier, labels: blueLabels }] : []),
        { time, labels: redLabels, request },
      ]);
    await putRecords(store, 'host-request', [{ time, labels: redLabels, keepForMs: 1000 }]);
    await putRecords(store, 'added-label', [
      { time, labels: redLabels, request: { ...request, labelKeys: ['team'] } },
    ]);
    const body = { store: 'main', endpoints: ['http://127.0.0.1:1'] };
    await call(api, 'putCluster', 201, {
      params: { cluster: 'old-removed' },
      body: { ...body, labels: blueLabels },
    });
    await call(api, 'deleteCluster', 204, { params: { cluster: 'old-removed' } });
    const register = (name: string): CallOptions => ({
      key: 'red-admin',
      body: { ...body, name, labels: redLabels },
    });
    for (const cluster of ['old-request', 'old-removed', 'host-request', 'added-label']) {
      expect((await call(api, 'createCluster', 403, register(cluster))).body.code).toBe('auth.limited');
      await call(api, 'readSnapshot', 404, {
        key: 'red-viewer',
        params: { snapshot: 'latest' },
        query: { cluster },
      });
    }

    await putRecords(store, 'red-old-request', [
      { time: earlier, labels: redLabels },
      { time, labels: blueLabels, request },
    ]);
    await putRecords(store, 'red-requested', [
      { time, labels: redLabels, request: { ...request, labelKeys: [] } },
    ]);
    await putRecords(store, 'red-removed', [{ time, labels: blueLabels, request }]);
    await call(api, 'putCluster', 201, {
      params: { cluster: 'red-removed' },
      body: { ...body, labels: redLabels },
    });
    await call(api, 'deleteCluster', 204, { params: { cluster: 'red-removed' } });
    for (const cluster of ['red-old-request', 'red-requested', 'red-removed'])
      await call(api, 'createCluster', 201, register(cluster));
  });
});

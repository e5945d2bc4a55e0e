import { keys } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call, until } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const definition = { store: 'main', endpoints: ['http://127.0.0.1:1'] };

await describeWith(requireRedis(), 'clusters over the API', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  const start = (): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: { clusters: { fixed: { ...definition, attach: ['/etc/hosts'] } } },
    });
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await start();
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  it('are refused if the store key is for another cluster, with advice on making a wider key', async () => {
    const narrow = await makeTestStore(undefined, 'prod');
    const other = await startTestApi({ redisUrl: `${redis.url}/1`, stores: { main: narrow } });
    try {
      await call(other, 'putCluster', 201, { params: { cluster: 'prod' }, body: definition });
      const refused = await call(other, 'putCluster', 503, { params: { cluster: 'test' }, body: definition });
      expect(refused.body).toMatchObject({
        code: 'key.wrong-cluster',
        advice: expect.stringContaining('`etcd-kloset keys writer` without --cluster') as string,
      });
    } finally {
      await other.close();
      narrow.remove();
    }
  });

  it('keep their allowedEndpoints, which must include their endpoints', async () => {
    const params = { cluster: 'limited' };
    const outside = await call(api, 'putCluster', 422, {
      params,
      body: { ...definition, allowedEndpoints: ['*.shop.svc'] },
    });
    expect(JSON.stringify(outside.body)).toContain('matches no pattern of allowedEndpoints');
    const body = { ...definition, allowedEndpoints: ['127.0.0.1:1'], schedule: { cron: '0 0 1 1 *' } };
    await call(api, 'putCluster', 201, { params, body });
    await call(api, 'pauseSchedule', 200, { params });
    expect((await call(api, 'readCluster', 200, { params })).body).toMatchObject({
      allowedEndpoints: ['127.0.0.1:1'],
      onlyEndpoints: false,
    });
    await call(api, 'deleteCluster', 204, { params });
  });

  it('can be registered, read, changed and removed under any name', async () => {
    const params = { cluster: 'a b/ü?#' };
    const made = await call(api, 'createCluster', 201, { body: { name: params.cluster, ...definition } });
    expect(made.body).toMatchObject({ name: params.cluster, version: 1, origin: 'store', proof: 'all' });
    expect(made.headers.get('location')).toBe(`/v1/clusters/${encodeURIComponent(params.cluster)}`);
    expect(made.headers.get('etag')).toBe('"1"');
    const changed = await call(api, 'putCluster', 200, {
      params,
      body: { ...definition, objectiveSeconds: 60 },
    });
    expect(changed.body).toMatchObject({ version: 2, objectiveSeconds: 60 });
    expect((await call(api, 'readCluster', 200, { params })).body).toEqual(changed.body);
    await call(api, 'deleteCluster', 204, { params });
    expect((await call(api, 'readCluster', 404, { params })).body.code).toBe('cluster.unknown');
    expect((await call(api, 'deleteCluster', 404, { params })).body.code).toBe('cluster.unknown');
  });

  it('have a warning until a snapshot has the files of a control-plane host', async () => {
    const params = { cluster: 'kubeadm' };
    const ofKubeadm = {
      etcd: {
        members: [{ id: '1', name: 'cp1', learner: false, peerUrls: ['https://10.0.0.1:2380'] }],
        alarms: [],
      },
      kubernetes: { keys: 1, encrypted: [] },
    };
    const caKey = {
      name: 'etc/kubernetes/pki/ca.key',
      size: 0,
      mode: 0o600,
      sha256: '',
      chunks: [],
      wholePath: true,
    };
    const readWarningsAt = async (id: string | undefined): Promise<string[]> => {
      const { body } = await until(
        () => call(api, 'readCluster', 200, { params }),
        ({ body }) => body.status.newest?.id === id,
      );
      return body.status.health.warnings.map(({ code }) => code);
    };
    await call(api, 'putCluster', 201, { params, body: definition });
    const now = Date.now();
    const [first] = await putRecords(store, 'kubeadm', [{ time: new Date(now), ...ofKubeadm }]);
    await until(
      () => readWarningsAt(first),
      (codes) => codes.includes('host-files.missing'),
    );
    const [, latest] = await putRecords(store, 'kubeadm', [
      { time: new Date(now + 1), ...ofKubeadm, attachments: [caKey] },
      { time: new Date(now + 2), ...ofKubeadm },
    ]);
    await until(
      () => readWarningsAt(latest),
      (codes) => !codes.includes('host-files.missing'),
    );
    await call(api, 'deleteCluster', 204, { params });
  });

  it('cannot be created twice', async () => {
    const body = { name: 'once', ...definition };
    await call(api, 'createCluster', 201, { body });
    expect((await call(api, 'createCluster', 409, { body })).body.code).toBe('cluster.exists');
    const params = { cluster: 'once' };
    const headers = { 'if-none-match': '*' };
    expect((await call(api, 'putCluster', 409, { params, headers, body: definition })).body.code).toBe(
      'cluster.exists',
    );
    await call(api, 'deleteCluster', 204, { params });
    await call(api, 'putCluster', 201, { params, headers, body: definition });
  });

  it('reject a change that is based on an older version', async () => {
    const params = { cluster: 'raced' };
    const put = { params, body: definition };
    await call(api, 'putCluster', 201, put);
    const first = { 'if-match': '"1"' };
    await call(api, 'putCluster', 200, { ...put, headers: first });
    expect((await call(api, 'putCluster', 412, { ...put, headers: first })).body.code).toBe(
      'cluster.conflict',
    );
    expect((await call(api, 'deleteCluster', 412, { params, headers: first })).body.code).toBe(
      'cluster.conflict',
    );
    await call(api, 'deleteCluster', 204, { params, headers: { 'if-match': '"2"' } });
    expect((await call(api, 'putCluster', 412, { ...put, headers: first })).body.code).toBe(
      'http.precondition-failed',
    );
  });

  it('cannot be changed if they come from the configuration file', async () => {
    const params = { cluster: 'fixed' };
    expect((await call(api, 'readCluster', 200, { params })).body).toMatchObject({ origin: 'configuration' });
    for (const refused of [
      await call(api, 'putCluster', 409, { params, body: definition }),
      await call(api, 'deleteCluster', 409, { params }),
    ]) {
      expect(refused.body.code).toBe('cluster.in-configuration');
    }
  });

  it('are refused with the name of the invalid field', async () => {
    const refusals: [object, string][] = [
      [{ name: '..' }, 'body.name'],
      [{ store: 'nowhere' }, 'body.store'],
      [{ tls: { caFile: '/etc/passwd' } }, 'body.tls.caFile'],
      [{ tls: { caFile: '../ca.pem' } }, 'body.tls.caFile'],
      [{ auth: { user: 'root', passwordFile: '/etc/shadow' } }, 'body.auth.passwordFile'],
      [{ auth: { user: 'root', passwordEnv: 'HOME' } }, 'body.auth'],
      [{ schedule: { cron: '* * *' } }, 'body.schedule.cron'],
      [{ schedule: { cron: '0 0 * * *', timeZone: 'Mars/Olympus' } }, 'body.schedule.timeZone'],
      [{ attach: ['/etc/shadow'] }, 'body.attach[0]'],
    ];
    for (const [part, at] of refusals) {
      const { body } = await call(api, 'createCluster', 422, { body: { name: 'x', ...definition, ...part } });
      expect(body.errors!.map((each) => each.at)).toContain(at);
    }
  });

  it('resolve their files in the secrets folder of the key that saved them last', async () => {
    const key = 'green-admin';
    const params = { cluster: 'green-1' };
    const put = (passwordFile: string) => ({
      params,
      body: { ...definition, labels: { team: 'green' }, auth: { user: 'root', passwordFile } },
    });
    for (const file of ['blue/password', 'green', 'greener/password']) {
      const { body } = await call(api, 'putCluster', 422, { key, ...put(file) });
      expect(body.errors!.map(({ at }) => at)).toEqual(['body.auth.passwordFile']);
    }
    // A limited key cannot redirect a cluster, with its password, that an unrestricted key registered.
    await call(api, 'putCluster', 201, put('blue/password'));
    const moved = { ...put('blue/password').body, endpoints: ['http://127.0.0.1:2'] };
    await call(api, 'putCluster', 422, { key, params, body: moved });
    // Pausing the schedule does not change the secrets folder.
    const schedule = { cron: '0 0 1 1 *' };
    await call(api, 'putCluster', 200, { params, body: { ...put('blue/password').body, schedule } });
    await call(api, 'pauseSchedule', 200, { key, params });
    await call(api, 'putCluster', 200, { key, ...put('green/password') });
    await call(api, 'deleteCluster', 204, { key, params });
  });

  it('are paginated, and filtered by label and store', async () => {
    for (let number = 10; number < 17; number++) {
      const body = { ...definition, labels: { page: 'yes', parity: number % 2 === 0 ? 'even' : 'odd' } };
      await call(api, 'putCluster', 201, { params: { cluster: `page-${number}` }, body });
    }
    const names: string[] = [];
    let cursor: string | undefined;
    do {
      const { body } = await call(api, 'listClusters', 200, {
        query: { limit: 3, label: 'page=yes', store: 'main', ...(cursor === undefined ? {} : { cursor }) },
      });
      names.push(...body.items.map(({ name }) => name));
      cursor = body.next;
      // Removing a cluster between pages does not skip another one.
      if (names.length === 3) await call(api, 'deleteCluster', 204, { params: { cluster: names[1]! } });
    } while (cursor !== undefined);
    expect(names).toEqual([10, 11, 12, 13, 14, 15, 16].map((number) => `page-${number}`));
    const { body } = await call(api, 'listClusters', 200, { query: 'label=page%3Dyes&label=parity%3Dodd' });
    expect(body.items.map(({ name }) => name)).toEqual(['page-13', 'page-15']);
  });

  it('emit events when they change', async () => {
    const params = { cluster: 'told' };
    await call(api, 'putCluster', 201, { params, body: definition });
    await call(api, 'putCluster', 200, { params, body: definition });
    await call(api, 'deleteCluster', 204, { params });
    const { client, prefix } = api.boot.redis;
    const entries = await client.xrange(`${prefix}:events`, '-', '+');
    const types = entries.filter(([, fields]) => fields[3] === 'told').map(([, fields]) => fields[1]);
    expect(types).toEqual(['cluster.registered', 'cluster.changed', 'cluster.removed']);
  });

  it('can be changed and removed while Redis rejects the events', async () => {
    const params = { cluster: 'full' };
    const body = { ...definition, schedule: { cron: '0 3 * * *' } };
    await call(api, 'putCluster', 201, { params, body });
    const { client } = api.boot.redis;
    await client.config('SET', 'maxmemory', '1');
    try {
      await call(api, 'pauseSchedule', 200, { params });
      await call(api, 'putCluster', 200, { params, body });
      await call(api, 'deleteCluster', 204, { params });
    } finally {
      await client.config('SET', 'maxmemory', '0');
    }
    await call(api, 'readCluster', 404, { params });
    expect(
      api.lines.filter((line) => line.includes('event could not be emitted')).length,
    ).toBeGreaterThanOrEqual(3);
  });

  it('can be read, edited and sent back, but not renamed', async () => {
    const params = { cluster: 'edited' };
    await call(api, 'putCluster', 201, { params, body: definition });
    const { body: read } = await call(api, 'readCluster', 200, { params });
    const { body } = await call(api, 'putCluster', 200, { params, body: { ...read, followSeconds: 60 } });
    expect(body).toMatchObject({ followSeconds: 60, version: read.version + 1 });
    await call(api, 'putCluster', 422, { params, body: { ...read, name: 'other' } });
    await call(api, 'putCluster', 422, { params, body: { ...read, folowSeconds: 60 } });
  });

  it('are changed field by field with a merge patch', async () => {
    const params = { cluster: 'patched' };
    const schedule = { cron: '0 3 * * *', timeZone: 'Europe/Berlin' };
    await call(api, 'putCluster', 201, {
      params,
      body: { ...definition, schedule, labels: { a: '1', b: '2' } },
    });
    const patch = { schedule: { cron: '0 4 * * *' }, labels: { a: null, c: '3' } };
    const { body } = await call(api, 'patchCluster', 200, { params, body: patch });
    expect([body.schedule, body.labels]).toMatchObject([
      { ...schedule, cron: '0 4 * * *' },
      { b: '2', c: '3' },
    ]);
    expect(body.labels).not.toHaveProperty('a');
    await call(api, 'patchCluster', 412, {
      params,
      body: patch,
      headers: { 'if-match': `"${body.version - 1}"` },
    });
    for (const wrong of [
      { endpoints: null },
      { labels: 5 },
      { store: {} },
      { unknown: 1 },
      { name: 'other' },
      { storedSecrets: { attachments: [] } },
    ])
      await call(api, 'patchCluster', 422, { params, body: wrong });
    await call(api, 'patchCluster', 404, { params, body: patch, key: 'red-admin' });
    await call(api, 'patchCluster', 409, { params: { cluster: 'fixed' }, body: patch });
  });

  it('are saved with warnings if the schedule cannot meet the RPO, or a file is missing', async () => {
    const params = { cluster: 'doubtful' };
    const validDefinition = { ...definition, schedule: { cron: '0 * * * 1-5' }, objectiveSeconds: 50 * 3600 };
    expect((await call(api, 'putCluster', 201, { params, body: validDefinition })).body).not.toHaveProperty(
      'warnings',
    );
    const body = {
      ...validDefinition,
      objectiveSeconds: 7200,
      auth: { user: 'root', passwordFile: 'absent' },
    };
    expect((await call(api, 'putCluster', 200, { params, body })).body.warnings).toEqual([
      expect.stringContaining('up to 2d 01h between backups'),
      expect.stringMatching(/absent, which cannot be read/),
    ]);
  });

  it('are served by an API that is not ready while Redis is full, and says so in its metrics', async () => {
    const { client } = api.boot.redis;
    const get = (path: string) =>
      fetch(`${api.url}${path}`, { headers: { authorization: `Bearer ${api.tokens.admin}` } });
    await client.config('SET', 'maxmemory', '1');
    try {
      const { checks } = await until(
        () => api.boot.health.checkReadiness(),
        ({ status }) => status !== 'ok',
      );
      expect(checks['redis']).toMatchObject({ code: 'redis.full' });
      const metrics = await (await get('/metrics')).text();
      expect(metrics).toMatch(/^kloset_redis_full(\{.*\})? 1$/m);
      expect(metrics).toMatch(/^kloset_redis_memory_limit_bytes(\{.*\})? 1$/m);
    } finally {
      await client.config('SET', 'maxmemory', '0');
    }
    await until(
      () => get('/readyz'),
      ({ ok }) => ok,
    );
  });

  it('report an unreachable etcd as the result of a probe', async () => {
    const { body } = await call(api, 'probeCluster', 200, { params: { cluster: 'fixed' } });
    expect(body).toMatchObject({ reachable: false, error: { code: 'etcd.unreachable' }, members: [] });
  });

  it('are restored from the store, with their schedules, after Redis loses its data', async () => {
    const schedule = { cron: '17 4 * * *', timeZone: 'Europe/Berlin', jitterSeconds: 60, paused: false };
    await call(api, 'putCluster', 201, {
      params: { cluster: 'lasting' },
      body: { ...definition, objectiveSeconds: 77, schedule },
    });
    await api.boot.redis.client.flushall();
    const again = await start();
    await again.boot.registry.rebuildCache();
    const { body } = await call(again, 'readCluster', 200, { params: { cluster: 'lasting' } });
    expect(body).toMatchObject({ objectiveSeconds: 77, schedule });
    const { client, prefix } = again.boot.redis;
    await until(
      () => client.hget(keys.schedule(prefix, 'since/lasting'), 'times'),
      (times) => times === `${schedule.cron} ${schedule.timeZone}`,
    );
    await again.close();
  });
});

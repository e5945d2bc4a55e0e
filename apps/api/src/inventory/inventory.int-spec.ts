import { type CloudEvent } from '@etcd-kloset/jobs';
import { DEFAULT_POLICY, putReport, recordPolicy } from '@etcd-kloset/kloset';
import { SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { saveFailureEventAsProblem } from '../notifier/reported-problems.ts';
import { call, until } from '../spec-support/call.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { type KeyName, startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';

const HOUR_MS = 3_600_000;

await describeWith(requireRedis(), 'the clusters of a store', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;

  async function start(clusters: ConfigurationInput['clusters'] = {}): Promise<void> {
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store }, config: { clusters } });
  }
  const setUp = (name: string, rpoMs: number): Promise<void> =>
    store.asOwner(name, async (opened) => {
      const cluster = new SyntheticCluster(opened, name);
      await cluster.setUp({ rpoMs, maxLagMs: HOUR_MS });
      await cluster.backUp(Date.now() - 3 * HOUR_MS);
      await cluster.follow();
    });
  /** Waits until the list has exactly these clusters, each with its first problem or else its status. */
  async function expectListed(expected: string, retired?: 'true', key?: KeyName): Promise<void> {
    const list = async (): Promise<string> =>
      (await call(api, 'listClusters', 200, { query: { ...(retired && { retired }) }, key })).body.items
        .map(({ name, status: { health } }) => `${name} ${health.problems[0]?.code ?? health.status}`)
        .join(', ');
    expect(await until(list, (listed) => listed === expected)).toBe(expected);
  }

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    await setUp('daily', 26 * HOUR_MS);
    await putRecords(store, 'file', [{ time: new Date() }]);
    const time = new Date(Date.now() - 1000 * HOUR_MS);
    const [snapshot] = await putRecords(store, 'abandoned', [{ time }]);
    await store.asOwner('abandoned', (cluster) =>
      putReport(cluster, { type: 'drill', snapshot, passed: false }, time),
    );
    await start({
      file: { store: 'main', endpoints: ['127.0.0.1:1'], rpo: '2h', labels: { team: 'red' } },
    });
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  it('are unhealthy if their backups ended long ago, until they are retired', async () => {
    await expectListed('abandoned backup.too-old, daily healthy, file healthy');
    await call(api, 'deleteCluster', 204, { params: { cluster: 'abandoned' } });
    await expectListed('abandoned retired', 'true');
    const listProblems = async () => (await call(api, 'listOpenProblems', 200)).body.items;
    expect(await until(listProblems, (problems) => problems.length === 0)).toEqual([]);
  });

  it('are found without a definition, and judged by their own policies', async () => {
    await setUp('hourly', 2 * HOUR_MS);
    await expectListed('daily healthy, file healthy, hourly backup.too-old');
    const params = { cluster: 'daily' };
    expect((await call(api, 'readCluster', 200, { params })).body).toMatchObject({
      origin: 'discovered',
      endpoints: [],
      status: { rpoSeconds: 26 * 3600, followed: { late: false } },
    });
    expect((await call(api, 'probeCluster', 200, { params })).body.error!.message).toContain(
      'backs itself up',
    );
    expect(await api.boot.telemetry.renderPrometheusMetrics()).toMatch(
      /^kloset_problem\{.*code="backup.too-old".*cluster="hourly"/m,
    );
  });

  it('become visible to a team once an administrator has assigned its labels', async () => {
    const params = { cluster: 'daily' };
    const labels = { team: 'red' };
    await call(api, 'patchCluster', 404, { params, body: { labels }, key: 'red-admin' });
    await call(api, 'putCluster', 403, { params, body: { store: 'main', labels }, key: 'red-admin' });
    await call(api, 'patchCluster', 422, { params, body: { schedule: { cron: '0 * * * *' } } });
    await call(api, 'patchCluster', 200, { params, body: { labels } });
    await expectListed('daily healthy, file healthy', undefined, 'red-viewer');
  });

  it('keep their backups and have no problems after they are retired', async () => {
    const gap = { cluster: 'hourly', store: 'main', after: 1, reason: 'etcd compacted its history.' };
    await saveFailureEventAsProblem(api.boot.redis, {
      type: 'cluster.gap',
      time: new Date(Date.now() - HOUR_MS / 2).toISOString(),
      data: gap,
    } as CloudEvent);
    await until(
      () => call(api, 'listOpenProblems', 200),
      ({ body }) => JSON.stringify(body).includes('change-log.gap'),
    );
    await call(api, 'deleteCluster', 204, { params: { cluster: 'hourly' } });
    await call(api, 'readCluster', 404, { params: { cluster: 'hourly' } });
    const listCodes = async (): Promise<string[]> =>
      (await call(api, 'listOpenProblems', 200)).body.items.map(({ code }) => code);
    // The cluster's own problems close at once. The gap closes when the API next updates its list of problems.
    expect(await listCodes()).not.toContain('backup.too-old');
    expect(await until(listCodes, (codes) => codes.length === 0)).toEqual([]);
    await call(api, 'readSnapshot', 200, { params: { snapshot: 'latest' }, query: { cluster: 'hourly' } });
  });

  it('survive the loss of Redis and of the configuration, and one from the file becomes a problem', async () => {
    await api.close();
    await redis.stop();
    redis = await RedisServer.start(program);
    await start();
    await expectListed('daily healthy, file cluster.left-out', undefined, 'red-viewer');
    await expectListed('abandoned retired, hourly retired', 'true');
  });

  it('refuse a backup request if they have left the configuration file', async () => {
    const { body } = await call(api, 'requestBackup', 404, { params: { cluster: 'file' } });
    expect(JSON.stringify(body)).toContain('has disappeared from the configuration file');
  });

  it('are not left out while another installation has them in its file', async () => {
    const otherRedis = await RedisServer.start(program);
    const other = await startTestApi({
      redisUrl: otherRedis.url,
      stores: { main: store },
      config: { clusters: { file: { store: 'main' } } },
    });
    const readHealth = async () =>
      (await call(api, 'readCluster', 200, { params: { cluster: 'file' } })).body.status.health;
    try {
      expect((await until(readHealth, ({ status }) => status !== 'unhealthy')).problems).toEqual([]);
    } finally {
      await other.close();
      await otherRedis.stop();
    }
  });

  it('are active again after their next backup', async () => {
    // The other installation has withdrawn the mark, and the backup must follow the next one. A start sets it at once.
    await api.close();
    await start();
    await expectListed('daily healthy, file cluster.left-out');
    for (const name of ['file', 'hourly'])
      await store.asOwner(name, (opened) =>
        new SyntheticCluster(opened, name).backUp(Date.now(), { revision: 101 }),
      );
    await expectListed('daily healthy, file healthy, hourly healthy');
  });

  it("are judged by the owner's RPO if the configured one is looser", async () => {
    await api.close();
    await store.asOwner('daily', (cluster) => recordPolicy(cluster, { ...DEFAULT_POLICY, rpoMs: HOUR_MS }));
    await start();
    const params = { cluster: 'daily' };
    await call(api, 'patchCluster', 200, {
      params,
      body: { endpoints: ['127.0.0.1:1'], objectiveSeconds: 26 * 3600 },
    });
    await expectListed('daily backup.too-old, file healthy, hourly healthy');
    expect((await call(api, 'readCluster', 200, { params })).body.status.rpoSeconds).toBe(3600);
  });

  it('show a changed RPO in their policy before a prune has recorded it', async () => {
    const params = { cluster: 'file' };
    await api.close();
    await store.asOwner('file', (cluster) =>
      recordPolicy(
        cluster,
        { ...DEFAULT_POLICY, managedBy: 'services', rpoMs: HOUR_MS },
        { isDelegated: true },
      ),
    );
    await start({ file: { store: 'main', endpoints: ['127.0.0.1:1'], rpo: '5h' } });
    const readPolicy = async () => (await call(api, 'readCluster', 200, { params })).body.status.policy ?? [];
    expect(await until(readPolicy, (policy) => policy.length > 0)).toContainEqual({
      setting: 'RPO',
      value: '5 hours',
    });
  });

  // This test is last, because no worker runs here, and the waiting job opens `worker.stopped`.
  it('accept a backup request if they back themselves up', async () => {
    const { body } = await call(api, 'requestBackup', 202, { params: { cluster: 'hourly' } });
    expect(body.job.cluster).toBe('hourly');
  });
});

import { randomUUID } from 'node:crypto';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call, type CallOptions, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { type KeyName, startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const WRITES_PER_DAY = 4;
const OVER_QUOTA = { body: { code: 'auth.over-quota' } };

await describeWith(requireRedis(), 'the quotas of a key', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;

  const define = (key: KeyName, cluster: string, team: string, more: object = {}): CallOptions => ({
    key,
    params: { cluster },
    body: { store: 'main', endpoints: ['http://127.0.0.1:1'], labels: { team }, ...more },
  });

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    const config = { api: { quotas: { writesPerDay: WRITES_PER_DAY, clusters: 2 } } };
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store }, config });
    await untilScanned(api, 'main');
    for (const cluster of ['red-1', 'red-2'])
      await call(api, 'putCluster', 201, define('admin', cluster, 'red'));
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  it('limit the changes of one cluster, count no failure, and affect no other cluster or key', async () => {
    const change = (key: KeyName, cluster = 'red-1'): CallOptions => define(key, cluster, 'red');
    for (let count = 0; count < WRITES_PER_DAY; count++) {
      await call(api, 'putCluster', 422, define('red-admin', 'red-1', 'red', { attach: ['ca.key'] }));
      await call(api, 'putCluster', 200, change('red-admin'));
    }
    expect(await call(api, 'putCluster', 403, change('red-admin'))).toMatchObject(OVER_QUOTA);
    await call(api, 'putCluster', 200, change('red-admin', 'red-2'));
    await call(api, 'putCluster', 200, change('admin'));
  });

  it('limit backup requests, but not the repetitions of one', async () => {
    const request = (id: number): CallOptions => ({
      key: 'red-operator',
      params: { cluster: 'red-1' },
      headers: { 'idempotency-key': `gate-${id}` },
    });
    for (let id = 0; id < WRITES_PER_DAY; id++) await call(api, 'requestBackup', 202, request(id));
    expect(await call(api, 'requestBackup', 403, request(WRITES_PER_DAY))).toMatchObject(OVER_QUOTA);
    await call(api, 'requestBackup', 202, request(0));
  });

  it('limit the clusters of a team, and its new names', async () => {
    const register = (id: number): CallOptions => define('green-admin', `green-${id}`, 'green');
    const retire = (id: number) => call(api, 'deleteCluster', 204, { params: { cluster: `green-${id}` } });
    for (const id of [1, 2]) await call(api, 'putCluster', 201, register(id));
    await call(api, 'listClusters', 200);
    expect((await call(api, 'putCluster', 403, register(3))).body.detail).toContain('2 clusters');
    for (const id of [1, 2]) await retire(id);
    for (const id of [3, 4]) await call(api, 'putCluster', 201, register(id));
    await retire(3);
    expect((await call(api, 'putCluster', 403, register(5))).body.detail).toContain('4 new clusters');
    const { client, prefix } = api.boot.redis;
    const hashes = await client.keys(`${prefix}:*first-seen*`);
    expect(await client.hmget(hashes[0]!, 'green-4', 'green-5')).toEqual([expect.any(String), null]);
  });

  it('refuse large records, and combine further audit entries without refusing a session', async () => {
    const options = { key: 'red-operator', params: { cluster: 'red-2' } } as const;
    await putRecords(store, 'red-2', [{ time: new Date() }]);
    const open = () => call(api, 'openStoreSession', 200, { ...options, body: { command: 'revert' } });
    const headers = { 'x-kloset-session': (await open()).body.token };
    const record = (uidCount: number): CallOptions => ({
      ...options,
      headers,
      body: {
        action: 'delete',
        detail: 'revert',
        deletedUids: Array.from({ length: uidCount }, () => randomUUID()),
      },
    });
    expect(await call(api, 'recordStoreAccess', 403, record(2000))).toMatchObject(OVER_QUOTA);
    await call(api, 'recordStoreAccess', 200, record(1));
    for (let count = 0; count < 3 * WRITES_PER_DAY; count++) await open();
    const { items } = (await call(api, 'readAuditReport', 200, { query: { cluster: 'red-2' } })).body;
    expect(
      items[0]!.access.filter(({ actor }) => actor === 'red-operator').map(({ detail }) => detail),
    ).toEqual(['revert', 'revert', 'revert', expect.stringContaining('over the daily quota')]);
  });

  it('limit drills', async () => {
    const request = { key: 'operator', params: { cluster: 'red-2' } } as const;
    for (let count = 0; count < WRITES_PER_DAY; count++) await call(api, 'drillCluster', 202, request);
    expect(await call(api, 'drillCluster', 403, request)).toMatchObject(OVER_QUOTA);
  });

  it('limit the sources of reported problems', async () => {
    const report = (key: KeyName, id: number): CallOptions => ({
      key,
      params: { source: `source-${id}` },
      body: { items: [] },
    });
    for (let id = 0; id < 10; id++) await call(api, 'reportProblems', 204, report('red-operator', id));
    expect(await call(api, 'reportProblems', 403, report('red-operator', 10))).toMatchObject(OVER_QUOTA);
    await call(api, 'reportProblems', 204, report('red-operator', 0));
    await call(api, 'reportProblems', 204, report('operator', 10));
  });
});

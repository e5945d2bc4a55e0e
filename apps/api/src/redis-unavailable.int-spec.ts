import { requestBackup } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { startFakeSnapshotWorker, sampleBackupResult } from './spec-support/backup-worker.ts';
import { call, until, untilScanned } from './spec-support/call.ts';
import { openEventStream } from './spec-support/read-events.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

await describeWith(requireRedis(), 'while Redis is unavailable', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  const params = { cluster: 'prod' };
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: { clusters: { prod: { store: 'main', endpoints: ['127.0.0.1:1'], labels: { team: 'red' } } } },
    });
    await call(api, 'listClusters', 200);
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  async function expectUnavailable(): Promise<void> {
    for (const refused of [
      await call(api, 'requestBackup', 503, { params }),
      await call(api, 'listJobs', 503),
      await call(api, 'readJob', 503, { params: { job: crypto.randomUUID() } }),
      await call(api, 'putCluster', 503, {
        params: { cluster: 'new' },
        body: { store: 'main', endpoints: ['x:1'] },
      }),
      await call(api, 'probeCluster', 503, { params }),
      await call(api, 'pauseSchedule', 503, { params }),
      await call(api, 'listDeadLetters', 503),
      await call(api, 'streamEvents', 503),
    ]) {
      expect(refused.body.code).toBe('redis.unreachable');
      expect(Number(refused.headers.get('retry-after'))).toBeGreaterThan(0);
    }
    // Data from the stores and from memory is still served.
    expect((await call(api, 'listClusters', 200, { key: 'red-viewer' })).body.items).toHaveLength(1);
    expect((await call(api, 'readCluster', 200, { params })).body.status.objective).toBe('unknown');
    expect((await call(api, 'listSnapshots', 200, { key: 'red-viewer' })).body.items).toEqual([]);
    expect((await call(api, 'listStores', 200)).body.items).toHaveLength(1);
    expect((await call(api, 'listSchedules', 200)).body.items).toEqual([]);
    // Authentication and rate limits still work.
    expect((await fetch(`${api.url}/v1/version`)).status).toBe(401);
    await call(api, 'readVersion', 200);
    await call(api, 'readLive', 200);
    const board = await fetch(`${api.url}/queues/`, {
      headers: { authorization: `Bearer ${api.tokens.admin}` },
    });
    expect(board.status).toBe(503);
    expect(
      (await fetch(`${api.url}/metrics`, { headers: { authorization: `Bearer ${api.tokens.admin}` } }))
        .status,
    ).toBe(200);
  }

  /** Checks that requests, events and the request worker all recover by themselves. */
  async function expectBack(): Promise<void> {
    await until(
      () => fetch(`${api.url}/v1/jobs`, { headers: { authorization: `Bearer ${api.tokens.viewer}` } }),
      ({ status }) => status === 200,
    );
    const stream = await openEventStream(`${api.url}/v1/events?type=backup.committed`, {
      authorization: `Bearer ${api.tokens.viewer}`,
    });
    const worker = startFakeSnapshotWorker(api.boot, 'main', () =>
      Promise.resolve(sampleBackupResult('prod', '20261124t193145123z-9f86d081')),
    );
    try {
      await requestBackup(api.boot.redis, { cluster: 'prod' });
      expect(await stream.next()).toMatchObject({ event: 'backup.committed', data: { subject: 'prod' } });
    } finally {
      stream.close();
      await worker.stop();
    }
    await until(
      () => call(api, 'readCluster', 200, { params }),
      ({ body }) => body.status.running === undefined,
    );
  }

  it('routes that need it fail immediately, and all others keep working', async () => {
    await redis.kill();
    await until(
      () => api.boot.fastRedis.client.status,
      (status) => status !== 'ready',
    );
    await expectUnavailable();
    await redis.restart();
    await expectBack();
  });

  it('a connected but frozen Redis is handled the same way', async () => {
    redis.pause();
    await until(
      () => fetch(`${api.url}/v1/jobs`, { headers: { authorization: `Bearer ${api.tokens.viewer}` } }),
      ({ status }) => status === 503,
    );
    await expectUnavailable();
    redis.resume();
    await expectBack();
  });

  it('a replica can still shut down', async () => {
    const replica = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(replica, 'main');
    await redis.kill();
    await until(
      () => replica.boot.redis.client.status,
      (status) => status === 'reconnecting',
    );
    await replica.close();
    await expect(fetch(`${replica.url}/v1/version`)).rejects.toThrow('fetch failed');
    await redis.restart();
  });
});

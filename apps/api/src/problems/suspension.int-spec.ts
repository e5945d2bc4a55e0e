import { readStoreStatus, recordBackupFailure } from '@etcd-kloset/health';
import { ClusterSchedule } from '@etcd-kloset/jobs/internal';
import { recordConfiguredPolicy } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { HOUR_MS } from '@etcd-kloset/timing';
import { call, until, untilScanned } from '../spec-support/call.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';

await describeWith(requireRedis(), 'a suspended cluster', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  const params = { cluster: 'night' };
  const readStatus = async () => (await call(api, 'readCluster', 200, { params })).body.status;
  const listOpenCodes = async (): Promise<string[]> =>
    (await call(api, 'listOpenProblems', 200)).body.items.map(({ code }) => code);

  /** Records the policy as the maintenance worker does. @returns the health that `status` reports in so many hours */
  async function readStoredHealth(hours = 0): Promise<string> {
    let status = '';
    await store.asOwner('night', async (cluster) => {
      await recordConfiguredPolicy(api.boot, 'main', cluster, await api.boot.registry.get('night'));
      const now = new Date(Date.now() + hours * HOUR_MS);
      status = (await readStoreStatus(cluster.store, cluster.ring, { now })).clusters[0]!.health.status;
    });
    return status;
  }

  it('closes the problems of its stopped etcd, and has one RPO for a backup after it is resumed', async () => {
    const body = {
      store: 'main',
      endpoints: ['127.0.0.1:1'],
      schedule: { cron: '0 0 1 1 *' },
      objectiveSeconds: 3600,
      followSeconds: 60,
    };
    await call(api, 'putCluster', 201, { params, body });
    await putRecords(store, 'night', [{ time: new Date(Date.now() - 9 * HOUR_MS) }]);
    await store.asOwner('night', (cluster) =>
      recordBackupFailure(cluster, {
        code: 'etcd.unreachable',
        message: 'No answer.',
        at: new Date().toISOString(),
      }),
    );
    await until(
      listOpenCodes,
      (codes) => codes.includes('backup.too-old') && codes.includes('backup.failed'),
    );
    expect(await readStoredHealth()).toBe('unhealthy');

    const prunes = new ClusterSchedule(api.boot.redis, 'main', 'prune');
    const folder = (await api.boot.stores.open('main', 'read')).ring.getClusterId('night');
    await prunes.setClusters(new Set([folder]));
    await prunes.setDelay(folder, 20 * HOUR_MS);
    await call(api, 'patchCluster', 200, { params, body: { suspended: true } });
    const dueFolders: string[] = [];
    await prunes.queueDue(8, (due) => Promise.resolve(dueFolders.push(due) > 0));
    expect(dueFolders).toEqual([folder]);
    await until(listOpenCodes, (codes) => codes.length === 0);
    const suspended = await readStatus();
    expect([suspended.health.status, suspended.objective, suspended.nextRun]).toEqual([
      'suspended',
      'none',
      undefined,
    ]);
    expect(await readStoredHealth(100)).toBe('suspended');

    await call(api, 'patchCluster', 200, { params, body: { suspended: null } });
    expect(await readStatus()).toMatchObject({
      health: { status: 'starting', problems: [] },
      rpoSeconds: 3600,
      nextRun: expect.stringContaining('-01-01T') as string,
    });
    expect([await readStoredHealth(), await readStoredHealth(2)]).toEqual(['starting', 'unhealthy']);
  });
});

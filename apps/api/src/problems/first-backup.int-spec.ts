import { TARGET_UID } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call, until, untilScanned } from '../spec-support/call.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';

await describeWith(requireRedis(), 'the cluster of a BackupTarget', (program) => {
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

  const params = { cluster: 'web' };
  const readStatus = async () => (await call(api, 'readCluster', 200, { params })).body.status;

  async function register(uid: string, expectedStatus: 200 | 201): Promise<void> {
    const body = {
      store: 'main',
      endpoints: ['127.0.0.1:1'],
      objectiveSeconds: 3600,
      labels: { [TARGET_UID]: uid },
    };
    await call(api, 'putCluster', expectedStatus, { params, body });
  }

  async function addSnapshot(uid: string): Promise<void> {
    const [id] = await putRecords(store, 'web', [{ time: new Date(), labels: { [TARGET_UID]: uid } }]);
    await call(api, 'readSnapshot', 200, { params: { snapshot: id! }, query: params });
    await until(readStatus, ({ newestProven }) => newestProven?.id === id);
  }

  /** The health, the field `objective` and the gauge, which all come from the list of problems. */
  async function readVerdicts(): Promise<unknown[]> {
    const { health, objective } = await readStatus();
    await call(api, 'listClusters', 200);
    const metrics = await api.boot.telemetry.renderPrometheusMetrics();
    return [health.status, objective, /^kloset_backup_objective_met\S+ (\d)/m.exec(metrics)?.[1]];
  }

  it('is healthy and meets its RPO only with a backup of the current resource', async () => {
    await register('deleted', 201);
    await addSnapshot('deleted');
    expect(await readVerdicts()).toEqual(['healthy', 'met', '1']);
    await register('recreated', 200);
    expect(await readVerdicts()).toEqual(['starting', 'unknown', '0']);
    // This backup was already running when the resource was deleted.
    await addSnapshot('deleted');
    expect(await readVerdicts()).toEqual(['starting', 'unknown', '0']);
    await addSnapshot('recreated');
    expect(await readVerdicts()).toEqual(['healthy', 'met', '1']);
  });
});

import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { readStoreStatus } from '@etcd-kloset/health';
import { clusterConfigObjectName, ensureClusterConfigObject, listClusterObjects } from '@etcd-kloset/kloset';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call, until, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const params = { cluster: 'prod' };
const body = { store: 'main', endpoints: ['http://127.0.0.1:1'], suspended: true };

await describeWith(requireRedis(), 'a cluster whose newest definition is corrupt', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;

  async function start(): Promise<void> {
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store }, storeScanMs: 500 });
    await untilScanned(api, 'main');
  }

  const corruptNewestDefinition = (): Promise<void> =>
    store.asOwner('prod', async (cluster) => {
      const number = Number((await listClusterObjects(cluster)).configs.at(-1));
      const file = path.join(store.url, clusterConfigObjectName(cluster.id, number));
      chmodSync(file, 0o600);
      writeFileSync(file, readFileSync(file).fill(0, 40, 50));
    });

  /** Both the API and `status` must give this verdict. */
  async function expectLeftOut(isExpected: boolean): Promise<void> {
    // The API does this daily, and whenever the store has a new configuration.
    if (isExpected) await api.boot.registry.rebuildCache();
    const isLeftOut = ({ problems }: { readonly problems: readonly { readonly code: string }[] }): boolean =>
      problems.some(({ code }) => code === 'cluster.left-out');
    const list = async (query: { readonly retired?: 'true' }) =>
      (await call(api, 'listClusters', 200, { query })).body.items.map(({ status }) => status.health);
    const [health] = await until(
      async () => [...(await list({})), ...(await list({ retired: 'true' }))],
      ([each]) => each !== undefined && isLeftOut(each) === isExpected,
    );
    await store.asOwner('prod', async (cluster) => {
      const { clusters } = await readStoreStatus(cluster.store, cluster.ring, { now: new Date() });
      for (const each of [health!, clusters[0]!.health])
        expect([isLeftOut(each), each.status === 'unhealthy']).toEqual([isExpected, isExpected]);
    });
    await until(
      async () =>
        /^kloset_clusters_left_out\{.*\} (\d+)$/m.exec(
          await api.boot.telemetry.renderPrometheusMetrics(),
        )?.[1],
      (count) => Number(count) === Number(isExpected),
    );
  }

  beforeEach(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    await start();
    await call(api, 'putCluster', 201, { params, body });
    await putRecords(store, 'prod', [{ time: new Date() }]);
  });
  afterEach(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  it('is unhealthy while an older one applies, also after a backup, until it is registered again', async () => {
    await call(api, 'patchCluster', 200, { params, body: { labels: { team: 'red' } } });
    await corruptNewestDefinition();
    await expectLeftOut(true);
    await store.asOwner('prod', async (cluster) =>
      ensureClusterConfigObject(cluster, 'prod', (await listClusterObjects(cluster)).configs, new Date()),
    );
    await expectLeftOut(true);
    await call(api, 'putCluster', 200, { params, body });
    await expectLeftOut(false);
  });

  it('is unhealthy if that was its only one, until it is registered again', async () => {
    await corruptNewestDefinition();
    await expectLeftOut(true);
    await call(api, 'putCluster', 201, { params, body });
    await expectLeftOut(false);
  });

  it('is not retired by an earlier removal, but by a new one', async () => {
    await call(api, 'deleteCluster', 204, { params });
    await call(api, 'putCluster', 201, { params, body });
    await api.close();
    await corruptNewestDefinition();
    await start();
    await expectLeftOut(true);
    await call(api, 'deleteCluster', 204, { params });
    await expectLeftOut(false);
  });
});

import { readStoreStatus } from '@etcd-kloset/health';
import { clusterByName, DEFAULT_POLICY, readRetirementTime, recordPolicy } from '@etcd-kloset/kloset';
import { recordConfiguredPolicy } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { call, until, untilScanned } from '../spec-support/call.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeStoreWithSameKeys, makeTestStore, type TestStore } from '../spec-support/test-store.ts';

await describeWith(requireRedis(), 'retiring a cluster in a store with keepRetiredFor', (program) => {
  let redis: RedisServer;
  let main: TestStore;
  let offsite: TestStore;
  let api: TestApi;

  beforeAll(async () => {
    [redis, main] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    offsite = await makeStoreWithSameKeys(main);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { offsite, main: { ...main, replicateTo: ['offsite'], keepRetiredFor: '30d' } },
    });
    await untilScanned(api, 'main', 'offsite');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    for (const store of [main, offsite]) store.remove();
  });

  /** Registers a cluster with a snapshot in both stores and a policy by the owner or the services, and retires it. */
  async function retire(name: string, isOwnerSigned: boolean) {
    const params = { cluster: name };
    await call(api, 'putCluster', 201, { params, body: { store: 'main', endpoints: ['127.0.0.1:1'] } });
    for (const store of [main, offsite]) await putRecords(store, name, [{ time: new Date() }]);
    await main.asOwner(name, (cluster) =>
      recordPolicy(cluster, DEFAULT_POLICY, { isDelegated: !isOwnerSigned }),
    );
    const { status } = await until(
      async () => (await call(api, 'readCluster', 200, { params })).body,
      (cluster) => cluster.status.policy !== undefined,
    );
    const { headers } = await call(api, 'deleteCluster', 204, { params });
    const { items } = (await call(api, 'listClusters', 200, { query: { retired: 'true' } })).body;
    return {
      announcedSeconds: status.keepRetiredForSeconds,
      header: headers.get('backups-expire-at')!,
      status: items.find((each) => each.name === name)!.status,
    };
  }

  it('says when its backups expire, as `status` does, and tells the replication target', async () => {
    const { announcedSeconds, header, status } = await retire('ci-1', false);
    expect(announcedSeconds).toBe((30 * DAY_MS) / 1000);
    expect(Math.round((Date.parse(header) - Date.now()) / DAY_MS)).toBe(30);
    expect(status.backupsExpireAt).toBe(header);
    expect(status.health.summary).toContain('Its backups expire at');
    await main.asOwner('ci-1', async (cluster) => {
      await recordConfiguredPolicy(api.boot, 'main', cluster, undefined);
      const { clusters } = await readStoreStatus(cluster.store, cluster.ring, { now: new Date() });
      expect(clusters).toMatchObject([
        { backupsExpireAt: header, health: { summary: status.health.summary } },
      ]);
    });
    const { store, ring } = await api.boot.stores.open('offsite', 'read');
    await until(
      () => readRetirementTime(clusterByName(store, ring, 'ci-1'), true),
      (time) => time !== undefined,
    );
  });

  it("says that they stay if the owner's policy has no expiry", async () => {
    const { announcedSeconds, header, status } = await retire('prod', true);
    expect([announcedSeconds, header, status.backupsExpireAt]).toEqual([undefined, 'never', undefined]);
    expect(status.health.summary).toContain('Its backups are kept');
  });

  it('lists it as retired before the next scan of its store', async () => {
    const params = { cluster: 'ci-2' };
    const stores = { main, offsite };
    const replica = await startTestApi({ redisUrl: redis.url, stores, storeScanMs: 3_600_000 });
    try {
      await untilScanned(replica, 'main', 'offsite');
      await call(replica, 'putCluster', 201, { params, body: { store: 'main', endpoints: ['127.0.0.1:1'] } });
      await call(replica, 'deleteCluster', 204, { params });
      const { items } = (await call(replica, 'listClusters', 200, { query: { retired: 'true' } })).body;
      expect(items.map(({ name }) => name)).toContain('ci-2');
    } finally {
      await replica.close();
    }
  });
});

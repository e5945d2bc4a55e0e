import { rename } from 'node:fs/promises';
import { keys, recordArrival, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { buildConfigurationFromObject, createStorePool, type StoreOperation } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type Queues } from '../queues/queues.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { createScanCoordinator, type ScanCoordinator } from '../store-index/scan-coordinator.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { runScanRound } from './watch-stores.ts';

const CLUSTERS = Array.from({ length: 40 }, (_, at) => `cluster-${at}`);
const HOUR_MS = 60 * 60_000;
const NEVER = new AbortController().signal;

interface Replica {
  readonly storeIndex: StoreIndexService;
  readonly coordinator: ScanCoordinator;
  readonly requests: StoreOperation[];
  /** Runs one scan round. */
  round(): Promise<boolean>;
  close(): Promise<void>;
}

await describeWith(requireRedis(), 'replicas of the API that watch a store', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  let redisMonitor: RedisMonitor;
  let store: TestStore;
  let replicas: Replica[];
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis } = started);
    redisMonitor = new RedisMonitor(redis);
    store = await makeTestStore();
    const taken = new Date(Date.now() - 90 * 60_000);
    for (const cluster of CLUSTERS) await putRecords(store, cluster, [{ time: taken }]);
    replicas = [start(), start(), start()];
    await minute();
  });
  afterAll(async () => {
    for (const replica of replicas) await replica.close();
    redisMonitor.onApplicationShutdown();
    store.remove();
    await started.stop();
  });

  function start(): Replica {
    const { url, writerKeyFile } = store;
    const config = buildConfigurationFromObject({ stores: { main: { url, writerKeyFile } } });
    const requests: StoreOperation[] = [];
    const stores = createStorePool({
      stores: config.stores,
      onRequest: ({ operation }) => requests.push(operation),
    });
    const storeIndex = new StoreIndexService({ stores, redis });
    const coordinator = createScanCoordinator(redis);
    const parts = {
      redis,
      storeIndex,
      coordinator,
      indexRefresh: new IndexRefreshService(redis, redisMonitor, storeIndex),
      queues: { backups: new Map([['main', started.queue]]) } as unknown as Queues,
      isReplicatedSnapshot: () => Promise.resolve(false),
      onDefinitionsChanged: () => undefined,
    };
    return {
      storeIndex,
      coordinator,
      requests,
      round: () => runScanRound({ config }, parts, 'main', NEVER),
      close: () => stores.close(),
    };
  }
  const minute = async (): Promise<boolean[]> => {
    const ours: boolean[] = [];
    for (const replica of replicas) ours.push(await replica.round());
    return ours;
  };
  const listings = (): number =>
    replicas
      .flatMap(({ requests }) => requests)
      .filter((operation) => operation === 'list' || operation === 'folders').length;
  const counts = (cluster: string): (number | undefined)[] =>
    replicas.map(({ storeIndex }) => findNewestClusterSnapshots(storeIndex.get('main'), cluster).snapshots);
  const found = async (): Promise<string[]> =>
    (await redis.client.xrange(keys.events(redis.prefix), '-', '+')).flatMap(([, fields]) =>
      fields[1] === 'snapshot.found' ? [fields[3]!] : [],
    );

  it('share a fixed budget of listings, regardless of the number of clusters', async () => {
    const before = listings();
    expect(await minute()).toEqual([true, false, false]);
    for (let minutes = 1; minutes < 10; minutes++) await minute();
    // Each round lists the folders once, plus five clusters.
    expect(listings() - before).toBeLessThanOrEqual(10 * 6);
  });

  it('all see snapshots from workers without a listing', async () => {
    const [snapshot] = await putRecords(store, 'cluster-7', [{ time: new Date() }]);
    await recordArrival(redis, { store: 'main', cluster: 'cluster-7', snapshot: snapshot! });
    const before = listings();
    await minute();
    expect(counts('cluster-7')).toEqual([2, 2, 2]);
    expect(listings() - before).toBeLessThanOrEqual(6);
    expect(await found()).toEqual([]);
  });

  it('all see snapshots from other programs when the cluster is scanned, and report them once', async () => {
    await putRecords(store, 'cluster-9', [{ time: new Date() }]);
    await putRecords(store, 'new', [{ time: new Date() }]);
    await minute();
    expect(counts('new')).toEqual([1, 1, 1]);
    for (let minutes = 0; minutes < CLUSTERS.length / 5; minutes++) await minute();
    expect(counts('cluster-9')).toEqual([2, 2, 2]);
    expect((await found()).sort()).toEqual(['cluster-9', 'new']);
  });

  it('immediately see what arrived during an outage', async () => {
    const movedFolder = `${store.url}-away`;
    await rename(store.url, movedFolder);
    await minute();
    expect(replicas.map(({ storeIndex }) => storeIndex.get('main')!.error?.code)).toEqual(
      replicas.map(() => 'storage.missing'),
    );
    await rename(movedFolder, store.url);
    const came = CLUSTERS.slice(20, 30);
    for (const cluster of came) await putRecords(store, cluster, [{ time: new Date() }]);
    await minute();
    await minute();
    expect(came.flatMap(counts)).toEqual(came.flatMap(() => [2, 2, 2]));
  });

  it('take over from a replica that died, and miss nothing', async () => {
    const [gone] = replicas.splice(0, 1) as [Replica];
    await putRecords(store, 'cluster-11', [{ time: new Date(Date.now() - HOUR_MS) }]);
    expect(await minute()).toEqual([false, false]);
    // Simulate the expiry of its lease.
    await gone.coordinator.releaseLease('main');
    expect(await minute()).toEqual([true, false]);
    for (let minutes = 0; minutes <= CLUSTERS.length / 5; minutes++) await minute();
    expect(counts('cluster-11')).toEqual([2, 2]);
    expect(await found()).toContain('cluster-11');
    await gone.close();
  });
});

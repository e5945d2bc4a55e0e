import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  connectRedis,
  recordArrival,
  type RedisHandle,
  reportChangedCluster,
} from '@etcd-kloset/jobs/internal';
import {
  type Boot,
  buildConfigurationFromObject,
  createStorePool,
  type StoreOperation,
} from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { type MadeUpSnapshot, putRecords, STREAMED } from '../spec-support/put-records.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { IndexRefreshService } from './index-refresh.service.ts';
import { StoreIndexService } from './store-index.service.ts';
import {
  findNewestClusterSnapshots,
  hasSnapshot,
  type Newest,
  sumMeasuredStoreSizes,
} from './store-state.ts';
import { applyForgetPlan, planForget } from '@etcd-kloset/retention';
import { updateMeasures } from '../monitoring/update-measures.ts';
import { ReadingsService } from './readings.service.ts';

const HOUR_MS = 60 * 60_000;
const NEWEST_KEPT = 50;
const NEVER = new AbortController().signal;

await describeWith(requireRedis(), 'the store index', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let store: TestStore;
  let opened: { close: () => Promise<void> }[];
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  beforeEach(async () => {
    await redis.client.flushall();
    store = await makeTestStore();
    opened = [];
  });
  afterEach(async () => {
    for (const { close } of opened) await close();
    store.remove();
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  /** Starts a replica. */
  function start() {
    const { url, writerKeyFile } = store;
    const requests: StoreOperation[] = [];
    const config = buildConfigurationFromObject({ stores: { main: { url, writerKeyFile } } });
    const stores = createStorePool({
      stores: config.stores,
      onRequest: ({ operation }) => requests.push(operation),
    });
    const redisMonitor = new RedisMonitor(redis);
    const readings = new ReadingsService(
      {
        config,
        stores,
        fastRedis: redis,
        log: { warn: () => undefined, error: () => undefined },
      } as unknown as Boot,
      redisMonitor,
    );
    const storeIndex = new StoreIndexService({ stores }, readings);
    opened.push({
      close() {
        redisMonitor.onApplicationShutdown();
        return stores.close();
      },
    });
    const readCompletely = (name = 'a'): Promise<void> =>
      readings.update({ name, store: 'main' }, { checkMs: 0, readMs: 0 });
    return {
      storeIndex,
      stores,
      requests,
      readings,
      readCompletely,
      indexRefresh: new IndexRefreshService(redis, redisMonitor, storeIndex, readings),
    };
  }

  const hourly = (count: number, from = 0): MadeUpSnapshot[] =>
    Array.from({ length: count }, (_, at) => ({ time: new Date((from + at) * HOUR_MS) }));
  const known = (storeIndex: StoreIndexService, cluster = 'a'): Newest =>
    findNewestClusterSnapshots(storeIndex.get('main'), cluster);
  async function recordFor(id: string): Promise<string> {
    const names = await readdir(store.url, { recursive: true });
    return path.join(
      store.url,
      names.find((name) => name.endsWith(`snapshots/${id}`))!,
    );
  }
  const reads = (requests: readonly StoreOperation[]): number =>
    requests.filter((operation) => operation === 'get').length;

  it('holds the ids of all kept snapshots, and the summaries of the newest', async () => {
    const ids = await putRecords(store, 'a', hourly(2 * NEWEST_KEPT));
    const { storeIndex, indexRefresh } = start();
    await storeIndex.scan('main', NEVER);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-1) }, snapshots: ids.length });
    expect([...storeIndex.get('main')!.clustersByFolder.values()][0]!.newest.size).toBe(NEWEST_KEPT);

    await store.asOwner('a', async (cluster) =>
      applyForgetPlan(await planForget(cluster, { overrides: { option: { retention: { last: 3 } } } })),
    );
    await reportChangedCluster(redis, 'main', 'a');
    await indexRefresh.readReportedChanges({});
    const [held] = storeIndex.get('main')!.clustersByFolder.values();
    expect(held!.ids).toEqual(ids.slice(-3));
    expect(hasSnapshot(held!, ids[0]!)).toBe(true);
  });

  it('takes the readings of another replica, and its measurement', async () => {
    const ids = await putRecords(store, 'a', hourly(3 * NEWEST_KEPT));
    const [first, second] = [start(), start()];
    for (const { storeIndex, stores } of [first, second]) {
      await storeIndex.scan('main', NEVER);
      await updateMeasures({ stores }, redis, storeIndex, 'main', NEVER);
      expect(sumMeasuredStoreSizes(storeIndex.get('main')!)).toMatchObject({
        snapshots: ids.length,
        streamed: ids.length * STREAMED,
      });
    }
    expect(reads(second.requests)).toBeLessThan(10);

    await putRecords(store, 'a', hourly(2, ids.length));
    for (const { storeIndex } of [first, second]) await storeIndex.updateCluster('main', 'a');
    await updateMeasures(first, redis, first.storeIndex, 'main', NEVER);
    second.requests.length = 0;
    await updateMeasures(second, redis, second.storeIndex, 'main', NEVER);
    expect(second.requests).toEqual([]);
    expect(second.storeIndex.get('main')!.measures).toEqual(first.storeIndex.get('main')!.measures);
  });

  it('tracks unreadable records, including old ones, until they become readable', async () => {
    const ids = await putRecords(store, 'a', hourly(2 * NEWEST_KEPT));
    const damaged = [ids[1]!, ids.at(-1)!];
    const files = await Promise.all(damaged.map(recordFor));
    const whole = await Promise.all(files.map((file) => readFile(file)));
    const put = async (bytes: readonly Uint8Array[]): Promise<void> => {
      for (const [at, file] of files.entries()) {
        await rm(file);
        await writeFile(file, bytes[at]!);
      }
    };
    const { storeIndex, readCompletely } = start();
    const unreadable = (): string[] =>
      [...storeIndex.get('main')!.clustersByFolder.values()].flatMap(({ unreadableIds }) => unreadableIds);
    await put(whole.map((bytes) => bytes.subarray(1)));
    await storeIndex.scan('main', NEVER);
    expect(unreadable()).toEqual(damaged);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-2) }, snapshots: ids.length - 2 });
    await put(whole);
    await readCompletely();
    expect(unreadable()).toEqual([]);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-1) }, snapshots: ids.length });
  });

  it('ignores records that claim another cluster', async () => {
    const before = await putRecords(store, 'mine', hourly(3));
    const forged = await putRecords(store, 'a', hourly(1, 3), 'mine');
    const after = hourly(NEWEST_KEPT, 4).map((each) => ({ ...each, proof: 'unproven' as const }));
    await putRecords(store, 'mine', after);
    const { storeIndex } = start();
    await storeIndex.scan('main', NEVER);
    expect(known(storeIndex, 'a')).toEqual({ newest: undefined, snapshots: 0 });

    expect(known(storeIndex, 'mine')).toMatchObject({
      snapshots: before.length + NEWEST_KEPT,
    });
    expect(
      [...storeIndex.get('main')!.clustersByFolder.values()].flatMap(({ unreadableIds }) => unreadableIds),
    ).toEqual(forged);
  });

  it('keeps the results of concurrent scans of two clusters', async () => {
    await putRecords(store, 'a', hourly(1));
    await putRecords(store, 'b', hourly(1));
    const { storeIndex } = start();
    await storeIndex.scan('main', NEVER);
    await putRecords(store, 'a', hourly(1, 1));
    await putRecords(store, 'b', hourly(1, 1));
    await Promise.all([storeIndex.updateCluster('main', 'a'), storeIndex.updateCluster('main', 'b')]);
    expect([known(storeIndex, 'a').snapshots, known(storeIndex, 'b').snapshots]).toEqual([2, 2]);
  });

  it('reads every cluster again after an outage', async () => {
    await putRecords(store, 'a', hourly(1));
    const { storeIndex } = start();
    await storeIndex.scan('main', NEVER);
    await rename(store.url, `${store.url}-away`);
    expect((await storeIndex.scan('main', NEVER)).error?.code).toBe('storage.missing');
    await rename(`${store.url}-away`, store.url);
    await putRecords(store, 'a', hourly(1, 1));
    await storeIndex.scan('main', NEVER);
    expect(known(storeIndex).snapshots).toBe(2);
  });

  it('finds a snapshot by its id without reading each cluster', async () => {
    for (const cluster of ['a', 'b', 'c', 'd']) await putRecords(store, cluster, hourly(1));
    const { storeIndex, requests } = start();
    await storeIndex.scan('main', NEVER);
    const [id] = await putRecords(store, 'c', hourly(1, 1));
    await putRecords(store, 'd', hourly(1, 1));
    await storeIndex.searchSnapshot('main', id!);
    expect(known(storeIndex, 'c')).toMatchObject({ newest: { id }, snapshots: 2 });
    expect(known(storeIndex, 'd').snapshots).toBe(1);
    // Searches for missing snapshots are rate-limited.
    const asked = requests.length;
    await storeIndex.searchSnapshot('main', id!.replace(/.$/, 'x'));
    expect(requests).toHaveLength(asked);
  });

  it.each([1, 200])(
    'reads only the new records of a cluster with %i snapshots, on one replica',
    async (count) => {
      let parent = (await putRecords(store, 'a', hourly(count))).at(-1)!;
      const [first, second, third] = [start(), start(), start()];
      for (const { storeIndex } of [first, second, third]) await storeIndex.scan('main', NEVER);
      for (const seconds of [1, 2]) {
        // The clock of a file system advances in steps.
        await sleep(20);
        [parent] = (await putRecords(store, 'a', [
          { time: new Date(count * HOUR_MS + seconds * 1000), parent },
        ])) as [string];
        await recordArrival(redis, { store: 'main', cluster: 'a', snapshot: parent });
      }
      for (const { requests } of [first, second, third]) requests.length = 0;
      await first.indexRefresh.readReportedChanges({});
      await second.indexRefresh.readReportedChanges({});
      await third.readings.adoptSharedReadings('main');
      for (const { storeIndex } of [first, second, third])
        expect(known(storeIndex)).toMatchObject({ newest: { id: parent }, snapshots: count + 2 });
      expect(reads(first.requests)).toBe(2);
      expect([...second.requests, ...third.requests]).toEqual([]);
    },
  );

  it('reads a cluster on one replica when a worker has reported a change', async () => {
    await putRecords(store, 'a', hourly(3));
    const [first, second] = [start(), start()];
    for (const { storeIndex } of [first, second]) await storeIndex.scan('main', NEVER);
    await putRecords(store, 'a', hourly(1, 3));
    await reportChangedCluster(redis, 'main', 'a');
    second.requests.length = 0;
    for (const { indexRefresh } of [first, second]) await indexRefresh.readReportedChanges({});
    expect(known(second.storeIndex).snapshots).toBe(4);
    expect(second.requests).toEqual([]);
  });

  it('reads a cluster once when a worker has reported a snapshot', async () => {
    await putRecords(store, 'a', hourly(1));
    const { storeIndex, requests, indexRefresh } = start();
    await storeIndex.scan('main', NEVER);
    const [snapshot] = await putRecords(store, 'a', hourly(1, 1));
    await putRecords(store, 'b', hourly(1));
    await recordArrival(redis, { store: 'main', cluster: 'a', snapshot: snapshot! });

    await indexRefresh.readReportedChanges({ cluster: 'b' });
    expect(known(storeIndex).snapshots).toBe(1);
    await Promise.all([
      indexRefresh.readReportedChanges({}),
      indexRefresh.readReportedChanges({ store: 'main' }),
    ]);
    expect(known(storeIndex)).toMatchObject({ newest: { id: snapshot }, snapshots: 2 });
    // No worker reported this snapshot.
    expect(known(storeIndex, 'b').snapshots).toBe(0);
    const before = requests.length;
    await indexRefresh.readReportedChanges({});
    expect(requests).toHaveLength(before);
  });
});

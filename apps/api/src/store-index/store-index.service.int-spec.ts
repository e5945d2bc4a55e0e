import { hash } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { connectRedis, keys, recordArrival, type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  buildConfigurationFromObject,
  createStorePool,
  type StoreOperation,
  type StorePool,
} from '@etcd-kloset/platform';
import { type LifecycleRule } from '@etcd-kloset/storage';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { emitLifecycleRuleWarning } from '../monitoring/watch-stores.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { type MadeUpSnapshot, putRecords, STREAMED } from '../spec-support/put-records.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { IndexRefreshService } from './index-refresh.service.ts';
import { createScanCoordinator } from './scan-coordinator.ts';
import { NEWEST_INDEXED } from './scan-store.ts';
import { StoreIndexService } from './store-index.service.ts';
import {
  type ClusterSnapshots,
  type Newest,
  findNewestClusterSnapshots,
  sumStreamedBytes,
  listUnreadableIds,
} from './store-state.ts';

const HOUR_MS = 60 * 60_000;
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

  /** Creates an empty index, as after a restart. */
  function start(): { storeIndex: StoreIndexService; requests: StoreOperation[] } {
    const { url, writerKeyFile } = store;
    const requests: StoreOperation[] = [];
    const stores = createStorePool({
      stores: buildConfigurationFromObject({ stores: { main: { url, writerKeyFile } } }).stores,
      onRequest: ({ operation }) => requests.push(operation),
    });
    const started = {
      storeIndex: new StoreIndexService({ stores, redis }),
      requests,
      close: () => stores.close(),
    };
    opened.push(started);
    return started;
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

  it('holds all snapshot ids of a cluster, and views of the newest', async () => {
    const ids = await putRecords(store, 'a', hourly(2 * NEWEST_INDEXED));
    const { storeIndex, requests } = start();
    await storeIndex.scan('main', NEVER);
    expect(reads(requests)).toBeLessThan(NEWEST_INDEXED + 5);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-1) }, snapshots: ids.length });

    const [next] = await putRecords(store, 'a', hourly(1, ids.length));
    const before = reads(requests);
    await storeIndex.scan('main', NEVER);
    expect(reads(requests) - before).toBe(1);
    expect(known(storeIndex)).toMatchObject({ newest: { id: next }, snapshots: ids.length + 1 });
    // The removal of an old snapshot is noticed by a full rescan or the hourly measurement.
    await rm(await recordFor(ids[0]!));
    await storeIndex.scan('main', NEVER);
    expect(known(storeIndex).snapshots).toBe(ids.length + 1);
    await storeIndex.scanCluster('main', 'a');
    expect(known(storeIndex).snapshots).toBe(ids.length);
  });

  it('sums all snapshots, reading each record once across restarts', async () => {
    const ids = await putRecords(store, 'a', hourly(3 * NEWEST_INDEXED));
    const streamed = (storeIndex: StoreIndexService): number[] =>
      Array.from(storeIndex.get('main')!.measures!.contents.values(), sumStreamedBytes);
    const first = start();
    await first.storeIndex.measureAndCheckStore('main', NEVER);
    expect(streamed(first.storeIndex)).toEqual([ids.length * STREAMED]);
    await putRecords(store, 'a', hourly(2, ids.length));
    const second = start();
    await second.storeIndex.measureAndCheckStore('main', NEVER);
    expect(streamed(second.storeIndex)).toEqual([(ids.length + 2) * STREAMED]);
    expect(reads(second.requests)).toBeLessThan(NEWEST_INDEXED + 10);
    // The first replica gets the new totals without rereading records.
    await first.storeIndex.measureAndCheckStore('main', NEVER);
    expect(streamed(first.storeIndex)).toEqual([(ids.length + 2) * STREAMED]);
    await rm(await recordFor(ids[3]!));
    const third = start();
    await third.storeIndex.measureAndCheckStore('main', NEVER);
    expect(streamed(third.storeIndex)).toEqual([(ids.length + 1) * STREAMED]);
  });

  it('tracks unreadable records, including old ones, until they become readable', async () => {
    const ids = await putRecords(store, 'a', hourly(2 * NEWEST_INDEXED));
    const damaged = [ids[1]!, ids.at(-1)!];
    const files = await Promise.all(damaged.map(recordFor));
    const whole = await Promise.all(files.map((file) => readFile(file)));
    const put = async (bytes: readonly Uint8Array[]): Promise<void> => {
      for (const [at, file] of files.entries()) {
        await rm(file);
        await writeFile(file, bytes[at]!);
      }
    };
    const { storeIndex } = start();
    const unreadable = (): string[] =>
      [...storeIndex.get('main')!.clustersByFolder.values()].flatMap(listUnreadableIds);
    await put(whole.map((bytes) => bytes.subarray(1)));
    await storeIndex.measureAndCheckStore('main', NEVER);
    expect(unreadable()).toEqual(damaged);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-2) }, snapshots: ids.length - 2 });
    await put(whole);
    await storeIndex.measureAndCheckStore('main', NEVER);
    expect(unreadable()).toEqual([]);
    expect(known(storeIndex)).toMatchObject({ newest: { id: ids.at(-1) }, snapshots: ids.length });
  });

  it('ignores records that claim another cluster, also in a summary cached by an older version', async () => {
    const before = await putRecords(store, 'mine', hourly(3));
    const forged = await putRecords(store, 'a', hourly(1, 3), 'mine');
    const after = hourly(NEWEST_INDEXED, 4).map((each) => ({ ...each, proof: 'unproven' as const }));
    await putRecords(store, 'mine', after);
    const { storeIndex } = start();
    await storeIndex.scan('main', NEVER);
    expect(known(storeIndex, 'a')).toEqual({ newest: undefined, snapshots: 0 });

    const [[folder, held]] = [...storeIndex.get('main')!.clustersByFolder] as [[string, ClusterSnapshots]];
    const counts = [...before, ...forged];
    const counted = {
      last: counts.at(-1),
      digest: hash('sha256', counts.join(), 'base64url'),
      streamed: counts.length * STREAMED,
      unreadable: [],
      newestProven: { ...[...held.newest.values()][0], id: counts.at(-1), cluster: 'a', proof: 'proven' },
    };
    await redis.client.hset(keys.schedule(redis.prefix, 'older/main'), folder, JSON.stringify(counted));
    await storeIndex.measureAndCheckStore('main', NEVER);
    expect(known(storeIndex, 'mine')).toMatchObject({
      snapshots: before.length + NEWEST_INDEXED,
    });
    expect([...storeIndex.get('main')!.clustersByFolder.values()].flatMap(listUnreadableIds)).toEqual(forged);
  });

  it('keeps the results of concurrent scans of two clusters', async () => {
    await putRecords(store, 'a', hourly(1));
    await putRecords(store, 'b', hourly(1));
    const { storeIndex } = start();
    await storeIndex.scan('main', NEVER);
    await putRecords(store, 'a', hourly(1, 1));
    await putRecords(store, 'b', hourly(1, 1));
    await Promise.all([storeIndex.scanCluster('main', 'a'), storeIndex.scanCluster('main', 'b')]);
    expect([known(storeIndex, 'a').snapshots, known(storeIndex, 'b').snapshots]).toEqual([2, 2]);
  });

  it('adopts the results of another replica, also after that replica reported an outage', async () => {
    await putRecords(store, 'a', hourly(1));
    const [one, two] = [start(), start()];
    for (const { storeIndex } of [one, two]) await storeIndex.scan('main', NEVER);
    await putRecords(store, 'a', hourly(1, 1));
    await one.storeIndex.scanCluster('main', 'a');
    const looks = createScanCoordinator(redis);
    for (const error of [{ code: 'storage.unreachable', message: 'It does not answer.' }, undefined]) {
      await looks.publishReport({ ...one.storeIndex.get('main')!, error }, HOUR_MS);
      await two.storeIndex.adoptReplicaScan('main', (await looks.readReport('main'))!, NEVER);
    }
    expect(known(two.storeIndex).snapshots).toBe(2);
  });

  it('finds a snapshot by its id without listing each cluster', async () => {
    for (const cluster of ['a', 'b', 'c', 'd']) await putRecords(store, cluster, hourly(1));
    const { storeIndex, requests } = start();
    await storeIndex.scan('main', NEVER);
    const [id] = await putRecords(store, 'c', hourly(1, 1));
    const before = requests.length;
    await storeIndex.searchAndIndexSnapshot('main', id!);
    expect(known(storeIndex, 'c')).toMatchObject({ newest: { id }, snapshots: 2 });
    expect(requests.slice(before).filter((each) => each === 'list')).toHaveLength(1);
    // Searches for missing snapshots are rate-limited.
    const asked = requests.length;
    await storeIndex.searchAndIndexSnapshot('main', id!.replace(/.$/, 'x'));
    expect(requests).toHaveLength(asked);
  });

  it('reports harmful bucket lifecycle rules once per set of rules', async () => {
    const pool = createStorePool({
      stores: buildConfigurationFromObject({
        stores: { main: { url: store.url, writerKeyFile: store.writerKeyFile } },
      }).stores,
    });
    opened.push(pool);
    let rules: LifecycleRule[] = [];
    const stores: StorePool = {
      ...pool,
      async open(name, need) {
        const found = await pool.open(name, need);
        const lifecycle = { readRules: () => Promise.resolve(rules) };
        return { ...found, storage: { ...found.storage, lifecycle } };
      },
    };
    const storeIndex = new StoreIndexService({ stores, redis });
    const reported: string[] = [];
    for (const days of [undefined, 90, 90, 30]) {
      const each = { id: 'tidy', prefix: '', minBytes: 0, maxBytes: Infinity, does: 'delete' as const };
      rules = days === undefined ? [] : [{ ...each, afterDays: days }];
      await storeIndex.measureAndCheckStore('main', NEVER);
      await emitLifecycleRuleWarning(redis, storeIndex.get('main')!);
      const events = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
      reported.push(`${storeIndex.get('main')!.endangeredBy!.length} ${events.length}`);
    }
    expect(reported).toEqual(['0 0', '1 1', '1 1', '1 2']);
  });

  it('indexes a snapshot that a worker reported, with a single read', async () => {
    await putRecords(store, 'a', hourly(1));
    const { storeIndex, requests } = start();
    const redisMonitor = new RedisMonitor(redis);
    await storeIndex.scan('main', NEVER);
    const [snapshot] = await putRecords(store, 'a', hourly(1, 1));
    await putRecords(store, 'b', hourly(1));
    await recordArrival(redis, { store: 'main', cluster: 'a', snapshot: snapshot! });

    const indexRefresh = new IndexRefreshService(redis, redisMonitor, storeIndex);
    await indexRefresh.indexReportedSnapshots({ cluster: 'b' });
    expect(known(storeIndex).snapshots).toBe(1);
    await Promise.all([
      indexRefresh.indexReportedSnapshots({}),
      indexRefresh.indexReportedSnapshots({ store: 'main' }),
    ]);
    expect(known(storeIndex)).toMatchObject({ newest: { id: snapshot }, snapshots: 2 });
    // No worker reported this snapshot.
    expect(known(storeIndex, 'b').snapshots).toBe(0);
    const before = requests.length;
    await indexRefresh.indexReportedSnapshots({});
    expect(requests).toHaveLength(before);
    redisMonitor.onApplicationShutdown();
  });
});

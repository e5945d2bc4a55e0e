import { readdirSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { KlosetError } from '@etcd-kloset/errors';
import {
  type CloudEvent,
  type EventData,
  keys,
  recordForgottenSnapshots,
  parseEvent,
} from '@etcd-kloset/jobs/internal';
import { clusterByName, listJournal, readTaskResults, type TaskResult } from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { isAwaited } from '@etcd-kloset/retention';
import { type CopyView } from './contract/routes/snapshots.ts';
import { call, until, untilScanned } from './spec-support/call.ts';
import { startFakeCopyWorker } from './spec-support/copy-worker.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeStoreWithSameKeys, makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);
const LAG_AFTER_MS = 1000;

await describeWith(tools, 'a store that is replicated to another', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let main: TestStore;
  let offsite: TestStore;
  let api: TestApi;
  let worker: { stop(): Promise<void> } | undefined;

  beforeAll(async () => {
    [redis, etcd, main] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
    ]);
    offsite = await makeStoreWithSameKeys(main);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { offsite, main: { ...main, replicateTo: ['offsite'] } },
      config: { replication: { lagAfter: `${LAG_AFTER_MS}ms` } },
    });
    await untilScanned(api, 'main', 'offsite');
  });
  afterAll(async () => {
    await worker?.stop();
    await api.close();
    await redis.stop();
    await etcd.stop();
    for (const store of [main, offsite]) store.remove();
  });

  async function backUp(): Promise<string> {
    await etcd.etcdctl(['put', '/registry/pods/x', new Date().toISOString()]);
    return main.backUp('prod', etcd.endpoints);
  }
  async function readCopy(id: string): Promise<CopyView | undefined> {
    const { body } = await call(api, 'listSnapshots', 200, { query: { store: 'main' } });
    return body.items.find((each) => each.id === id)?.copies[0];
  }
  const becomes = (id: string, state: CopyView['state'] | undefined): Promise<CopyView | undefined> =>
    until(
      () => readCopy(id),
      (copy) => copy?.state === state,
    );
  async function listEvents(kind: 'copy' | 'snapshot'): Promise<CloudEvent[]> {
    const { client, prefix } = api.boot.redis;
    const entries = await client.xrange(keys.events(prefix), '-', '+');
    return entries
      .map(([, fields]) => parseEvent(JSON.parse(fields[fields.indexOf('event') + 1]!)))
      .filter(({ type }) => type.startsWith(`${kind}.`));
  }
  const copyEvents = (): Promise<CloudEvent[]> => listEvents('copy');
  const eventTypes = (events: readonly CloudEvent[]): string[] => events.map(({ type }) => type);

  it('queues a copy of every snapshot from any source, and reports when it is copied', async () => {
    const id = await backUp();
    expect(await becomes(id, 'waiting')).toMatchObject({ store: 'offsite' });
    worker = startFakeCopyWorker(api.boot, 'offsite');
    expect(await becomes(id, 'copied')).toMatchObject({ store: 'offsite', at: expect.any(String) as string });
    const { body } = await call(api, 'readSnapshot', 200, {
      params: { snapshot: id },
      query: { store: 'main' },
    });
    expect(body.copies).toMatchObject([{ store: 'offsite', state: 'copied' }]);
    const copy = await call(api, 'readSnapshot', 200, {
      params: { snapshot: id },
      // Naming the cluster makes the API query the store, where the copy may have just arrived.
      query: { store: 'offsite', cluster: 'prod' },
    });
    expect(copy.body).toMatchObject({ store: 'offsite', copies: [], revision: body.revision });
    const { copies } = await until(
      async () => (await call(api, 'readStore', 200, { params: { store: 'main' } })).body,
      (seen) => seen.copies?.[0]?.copied === 1,
    );
    const counts = { copied: 1, waiting: 0, running: 0, failed: 0, skipped: 0 };
    expect(copies).toEqual([{ store: 'offsite', ...counts, lagging: false }]);
    const already = { params: { snapshot: id, store: 'offsite' } };
    expect((await call(api, 'retryCopy', 409, already)).body.code).toBe('copy.not-waiting');
    const nowhere = { params: { snapshot: id, store: 'main' } };
    expect((await call(api, 'retryCopy', 404, nowhere)).body.code).toBe('copy.none');
  });

  it('lists each snapshot once with its copy, and per store on request', async () => {
    const listed = async (query: Record<string, string>): Promise<string[]> =>
      (await call(api, 'listSnapshots', 200, { query })).body.items.map(({ id, store }) => `${id} ${store}`);
    const id = await backUp();
    await becomes(id, 'copied');
    await until(
      () => listed({ store: 'offsite' }),
      (copies) => copies.includes(`${id} offsite`),
    );
    const all = await listed({});
    expect(all.filter((each) => each.startsWith(id))).toEqual([`${id} main`]);
    expect(new Set(all.map((each) => each.split(' ')[0])).size).toBe(all.length);
  });

  it('copies nothing that the retention policy of the target would remove', async () => {
    const hours = [5, 4, 3, 2, 1].map((ago) => ({ time: new Date(Date.now() - ago * 3_600_000) }));
    const ids = await putRecords(main, 'old', hours);
    const third = await makeStoreWithSameKeys(main);
    const other = await startTestApi({
      redisUrl: redis.url,
      stores: { third, main: { ...main, replicateTo: ['third'] } },
      config: {
        clusters: {
          old: { store: 'third', endpoints: ['http://127.0.0.1:1'], retention: { keepLast: 2 } },
        },
      },
    });
    await untilScanned(other, 'main', 'third');
    await recordForgottenSnapshots(
      other.boot.redis,
      'third',
      (await other.boot.stores.loadKeyRingForReading('main')).getClusterId('old'),
      [ids[3]!],
    );
    const { body } = await until(
      () => call(other, 'listSnapshots', 200, { query: { store: 'main', cluster: 'old' } }),
      ({ body: { items } }) => items[0]?.copies[0]?.state !== 'skipped',
    );
    expect(body.items.map(({ copies }) => copies[0]?.state === 'skipped')).toEqual([
      false,
      true,
      true,
      true,
      true,
    ]);
    await other.close();
    third.remove();
  });

  it('does not emit snapshot.found for a copy', async () => {
    const id = await backUp();
    await becomes(id, 'copied');
    await until(
      () => call(api, 'listSnapshots', 200, { query: { store: 'offsite' } }),
      ({ body }) => body.items.some((each) => each.id === id),
    );
    const found = async (): Promise<string[]> =>
      (await listEvents('snapshot')).map(({ data }) => {
        const { store, snapshot } = data as EventData<'snapshot.found'>;
        return `${store} ${snapshot}`;
      });
    await until(found, (all) => all.includes(`main ${id}`));
    expect((await found()).filter((each) => each.startsWith('offsite'))).toEqual([]);
  });

  it('emits copy.lagging once while the target is unavailable, and copy.recovered afterwards', async () => {
    // Wait until everything is copied, so that no earlier round can still report a lag.
    const { items } = (await call(api, 'listSnapshots', 200, { query: { store: 'main' } })).body;
    await until(
      () => api.boot.telemetry.renderPrometheusMetrics(),
      (text) => text.includes(`kloset_copies{from="main",store="offsite",state="copied"} ${items.length}\n`),
    );
    await until(copyEvents, (events) => eventTypes(events).at(-1) !== 'copy.lagging');
    const before = (await copyEvents()).length;
    await rename(offsite.url, `${offsite.url}-away`);
    const id = await backUp();
    const lagging = await until(copyEvents, (events) =>
      eventTypes(events).slice(before).includes('copy.lagging'),
    );
    expect(lagging.at(-1)!.data).toMatchObject({
      store: 'offsite',
      from: 'main',
      snapshots: 1,
      lagAfterMs: 1000,
    });
    expect(await readCopy(id)).toMatchObject({ state: expect.not.stringMatching('copied') as string });
    const metrics = await api.boot.telemetry.renderPrometheusMetrics();
    expect(metrics).toMatch(/kloset_copy_lag_seconds\{from="main",store="offsite"\} [1-9]/);
    expect(metrics).toContain('kloset_copy_lag_limit_seconds 1');
    expect(metrics).toMatch(/kloset_copies\{from="main",store="offsite",state="copied"\} [1-9]/);

    await rename(`${offsite.url}-away`, offsite.url);
    await becomes(id, 'copied');
    const all = await until(copyEvents, (events) => eventTypes(events).at(-1) === 'copy.recovered');
    expect(eventTypes(all).slice(before)).toEqual(['copy.lagging', 'copy.recovered']);
    await until(
      () => api.boot.telemetry.renderPrometheusMetrics(),
      (text) => text.includes('kloset_copy_lag_seconds{from="main",store="offsite"} 0'),
    );
  });

  it('recreates its jobs after Redis loses its data', async () => {
    await worker?.stop();
    const id = await backUp();
    await becomes(id, 'waiting');
    await api.boot.redis.client.flushall();
    worker = startFakeCopyWorker(api.boot, 'offsite');
    await becomes(id, 'copied');
  });

  /** Backdates a copy job by several hours. */
  async function longAgo(id: string): Promise<void> {
    const { client, prefix } = api.boot.redis;
    const [job] = await client.keys(`${prefix}:copies.local.offsite:*-${id}`);
    // A copy may be seen in its store before its job has ended.
    await until(
      () => client.hexists(job!, 'finishedOn'),
      (exists) => exists === 1,
    );
    await client.hset(job!, 'finishedOn', Date.now() - 2 * 60 * 60_000);
  }

  it('copies a snapshot again that disappeared from the target', async () => {
    const id = await backUp();
    await becomes(id, 'copied');
    // Until a scan of the target has seen the copy, a backdated job would be repeated at once.
    await until(
      () => call(api, 'listSnapshots', 200, { query: { store: 'offsite' } }),
      ({ body }) => body.items.some((each) => each.id === id),
    );
    await longAgo(id);
    await worker!.stop();
    const findRecord = (): string | undefined =>
      readdirSync(offsite.url, { recursive: true, encoding: 'utf8' }).find((name) =>
        name.endsWith(`snapshots/${id}`),
      );
    await rm(path.join(offsite.url, findRecord()!));
    await becomes(id, 'waiting');
    worker = startFakeCopyWorker(api.boot, 'offsite');
    await becomes(id, 'copied');
    // An unfinished copy would reach the failing worker of the next test, and stay failed for an hour.
    await until(findRecord, (name) => name !== undefined);
  });

  it('retries a failed copy after an hour', async () => {
    await worker!.stop();
    const id = await backUp();
    worker = startFakeCopyWorker(api.boot, 'offsite', () => {
      throw new KlosetError('storage.full', 'No room.');
    });
    await becomes(id, 'failed');
    await worker.stop();
    worker = startFakeCopyWorker(api.boot, 'offsite');
    await longAgo(id);
    await becomes(id, 'copied');
  });

  it('stores a failure and the awaited snapshot, and keeps reporting it after Redis loses its data', async () => {
    const { store, ring } = await api.boot.stores.open('main', 'read');
    const cluster = clusterByName(store, ring, 'prod');
    const readResult = async (): Promise<TaskResult> =>
      (await readTaskResults(cluster, await listJournal(cluster))).copies?.body ?? {};
    await until(readResult, ({ awaited, failure }) => awaited !== undefined && failure === undefined);
    await worker!.stop();
    const id = await backUp();
    worker = startFakeCopyWorker(api.boot, 'offsite', () => {
      throw new KlosetError('storage.full', 'No space.');
    });
    const failed = await until(readResult, ({ failedCopy }) => failedCopy?.snapshot === id);
    expect([failed.failure?.code, isAwaited(failed, id)]).toEqual(['storage.full', true]);
    await worker.stop();
    // Each new job shows that the API has compared the stores again.
    for (let round = 0; round < 3; round++) {
      await api.boot.redis.client.flushall();
      await until(
        () => readCopy(id),
        (copy) => copy?.at !== undefined,
      );
    }
    expect(await readResult()).toEqual(failed);
    worker = startFakeCopyWorker(api.boot, 'offsite');
    await until(readResult, ({ failure }) => failure === undefined);
  });

  it('reports why a copy failed, emits an event, and retries on request', async () => {
    await worker?.stop();
    worker = undefined;
    const id = await backUp();
    await becomes(id, 'waiting');
    // This worker fails without emitting the event.
    worker = startFakeCopyWorker(api.boot, 'offsite', () => {
      throw new KlosetError('storage.full', 'No room.', { advice: 'Make some.' });
    });
    // The failed state can be visible slightly before its error.
    const failed = await until(
      () => becomes(id, 'failed'),
      (copy) => copy?.error !== undefined,
    );
    expect(failed).toMatchObject({ error: { code: 'storage.full', message: 'No room.' } });
    const failures = async (): Promise<CloudEvent[]> =>
      (await copyEvents()).filter(
        ({ type, data }) => type === 'copy.failed' && (data as EventData<'copy.failed'>).snapshot === id,
      );
    const [reported] = await until(failures, ({ length }) => length > 0);
    expect(reported).toMatchObject({ subject: 'prod', data: { store: 'offsite', from: 'main' } });

    await worker.stop();
    const params = { snapshot: id, store: 'offsite' };
    const { body } = await call(api, 'retryCopy', 202, { key: 'operator', params });
    expect(body).toMatchObject({ store: 'offsite', state: 'waiting' });
    worker = startFakeCopyWorker(api.boot, 'offsite');
    await becomes(id, 'copied');
  });
});

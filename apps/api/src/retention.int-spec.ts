import { utimes } from 'node:fs/promises';
import path from 'node:path';
import { KlosetError } from '@etcd-kloset/errors';
import {
  drainWorker,
  type MaintenanceJob,
  maintenanceQueue,
  keys,
  recordRun,
  openWorker,
} from '@etcd-kloset/jobs/internal';
import { snapshotRecordName } from '@etcd-kloset/kloset';
import { parseDefinitionKeys, isOrderSignedAndUnexpired } from '@etcd-kloset/platform';
import { putReport, recordTaskResult } from '@etcd-kloset/kloset';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call, until, untilScanned } from './spec-support/call.ts';
import { makeDefinitionFiles, type DefinitionFiles } from './spec-support/definition-files.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const HOUR_MS = 3_600_000;
const CLUSTER = { cluster: 'prod' };
const STORE = { store: 'main' };

await describeWith(requireRedis(), 'store maintenance over the API', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  let signing: DefinitionFiles;
  let ids: string[];

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    signing = makeDefinitionFiles();
    const times = [5, 4, 3, 2, 1].map((ago) => new Date(Date.now() - ago * HOUR_MS));
    ids = await putRecords(
      store,
      'prod',
      times.map((time) => ({ time })),
    );
    const clusters = {
      prod: { store: 'main', endpoints: ['http://127.0.0.1:1'], retention: { keepLast: 2 } },
    };
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: { definitions: signing.definitions, clusters },
    });
    const { ring } = await api.boot.stores.open('main', 'read');
    const inStore = (id: string): string =>
      path.join(store.url, snapshotRecordName(ring.getClusterId('prod'), id));
    for (const [at, id] of ids.entries()) await utimes(inStore(id), times[at]!, times[at]!);
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
    signing.remove();
  });

  /** Acts as the store keeper for one order. */
  async function obeyOne(outcome: () => Promise<void>): Promise<MaintenanceJob> {
    const { promise, resolve } = Promise.withResolvers<MaintenanceJob>();
    const worker = openWorker(api.boot.redis, maintenanceQueue('main'), async ({ data }) => {
      resolve(data);
      await outcome();
    });
    const job = await promise;
    await drainWorker(worker, 1000);
    return job;
  }

  it('previews whether each snapshot is kept, and why', async () => {
    const { body } = await call(api, 'previewRetention', 200, {
      key: 'viewer',
      params: CLUSTER,
      query: { limit: 3 },
    });
    expect(body).toMatchObject({
      cluster: 'prod',
      store: 'main',
      rules: { keepLast: 2 },
      stays: 2,
      goes: 3,
      lostPeriods: [],
      newest: ids[4],
      items: [
        { id: ids[4], keep: true, reasons: expect.arrayContaining(['newest', 'last']) as string[] },
        { id: ids[3], keep: true, reasons: ['last'] },
        { id: ids[2], keep: false, reasons: [] },
      ],
    });
    const rest = await call(api, 'previewRetention', 200, { params: CLUSTER, query: { cursor: body.next! } });
    expect(rest.body.items.map(({ id }) => id)).toEqual([ids[1], ids[0]]);
  });

  it('pins a snapshot through a signed order', async () => {
    const until = '2030-01-01T00:00:00Z';
    const [job, answer] = await Promise.all([
      obeyOne(() => Promise.resolve()),
      call(api, 'pinSnapshot', 200, { key: 'operator', params: { snapshot: ids[0]! }, body: { until } }),
    ]);
    expect(answer.body).toEqual({ state: 'done' });
    expect(job).toMatchObject({ task: 'pin', requestedBy: 'operator', order: { snapshot: ids[0], until } });
    const { store: opened } = await api.boot.stores.open('main', 'read');
    const { signature, ...order } = job.order!;
    const known = parseDefinitionKeys(undefined, signing.publicKey);
    const about = { ...order, store: opened.id };
    expect(isOrderSignedAndUnexpired(known, { ...about, task: 'pin' }, signature)).toBe(true);
    expect(isOrderSignedAndUnexpired(known, { ...about, task: 'unpin' }, signature)).toBe(false);
    expect(
      isOrderSignedAndUnexpired(known, { ...about, task: 'pin' }, signature, Date.now() + 2 * HOUR_MS),
    ).toBe(false);
  });

  it('returns the error of the maintenance worker', async () => {
    const error = new KlosetError('order.not-authentic', 'It was not signed.', {});
    const [job, answer] = await Promise.all([
      obeyOne(() => Promise.reject(error)),
      call(api, 'unpinSnapshot', 503, { params: { snapshot: ids[4]! } }),
    ]);
    expect([job.task, answer.body.code]).toEqual(['unpin', 'order.not-authentic']);
  });

  it('shows the last runs, and starts a run on request', async () => {
    const empty = (await call(api, 'readMaintenance', 200, { key: 'viewer', params: STORE })).body;
    expect(empty).toMatchObject({
      paused: false,
      prune: { state: 'idle', everySeconds: 86_400 },
      check: { state: 'idle' },
    });
    const params = { ...STORE, task: 'check' };
    expect((await call(api, 'runMaintenance', 202, { params })).body.check.state).toBe('waiting');
    const at = new Date().toISOString();
    const times = { startedAt: at, finishedAt: at };
    const amount = { objects: 1, bytes: 2 };
    const error = { code: 'retention.collapse', message: 'Most keys are gone.' };
    await recordRun(api.boot.redis, 'main', 'prune', {
      ...times,
      forgotten: 3,
      removed: 3,
      freed: amount,
      waiting: [],
      stopped: [{ cluster: 'prod', what: 'forget', error }],
    });
    const clusters = [{ cluster: 'prod', problems: 1, snapshots: 5, at }];
    await recordRun(api.boot.redis, 'main', 'check', { ...times, read: amount, frozen: amount, clusters });
    const { prune, check } = (await call(api, 'readMaintenance', 200, { params: STORE })).body;
    expect(prune.last).toMatchObject({ forgotten: 3, stopped: [{ cluster: 'prod', error }] });
    expect(check.last).toMatchObject({
      clusters: 1,
      damaged: [{ cluster: 'prod', problems: 1, snapshots: 5 }],
    });
    const failure = { code: 'object.missing', message: 'A table is missing.' };
    await store.asOwner('prod', async (cluster) => {
      await putReport(cluster, { type: 'check', sound: false }, new Date());
      await recordTaskResult(cluster, 'prune', { failure });
    });
    const metricsText = await until(
      () => api.boot.telemetry.renderPrometheusMetrics(),
      (text) => text.includes('kloset_retention_stopped{') && text.includes('kloset_check_sound{'),
    );
    expect(metricsText).toContain('kloset_check_sound{cluster="prod",store="main"} 0');
    // Only the store has this failure.
    expect((await call(api, 'readMaintenance', 200, { params: STORE })).body.prune.failed).toMatchObject(
      failure,
    );
  });

  it('queues a drill, and shows its result with the cluster', async () => {
    expect((await call(api, 'drillCluster', 202, { key: 'operator', params: CLUSTER })).body).toEqual({
      state: 'queued',
    });
    const report = { type: 'drill', snapshot: ids[4]!, passed: true, recoveryMs: 1500 };
    await store.asOwner('prod', (cluster) => putReport(cluster, report, new Date()));
    const { body } = await until(
      () => call(api, 'readCluster', 200, { params: CLUSTER }),
      ({ body: { status } }) => status.drill !== undefined,
    );
    expect(body.status.drill).toMatchObject({ snapshot: ids[4], passed: true, recoverySeconds: 1.5 });
    expect(await api.boot.redis.client.exists(keys.kept(api.boot.redis.prefix, 'main'))).toBe(1);
  });
});

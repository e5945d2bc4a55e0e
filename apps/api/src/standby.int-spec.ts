import { emitEvent, keys } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { Queue } from 'bullmq';
import { ProblemMonitor } from './notifier/problem-monitor.ts';
import { call, until, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeStoreWithSameKeys, makeTestStore, type TestStore } from './spec-support/test-store.ts';
import { ClusterEvidenceService } from './problems/cluster-evidence.service.ts';
import { ReadingsService } from './store-index/readings.service.ts';

const DEFINITION = {
  store: 'main',
  endpoints: ['127.0.0.1:1'],
  schedule: { cron: `${(new Date().getUTCMinutes() + 30) % 60} * * * *` },
  labels: { team: 'red' },
};

await describeWith(requireRedis(), 'two replicas of the API', (program) => {
  let redis: RedisServer;
  let main: TestStore;
  let copy: TestStore;
  const running = new Set<TestApi>();

  async function start(storeScanMs: number): Promise<TestApi> {
    const api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: { ...main, replicateTo: ['copy'] }, copy },
      config: { clusters: { old: DEFINITION } },
      storeScanMs,
    });
    await untilScanned(api, 'main', 'copy');
    // The scheduler's first round may have come before the store was read, and the next one would take a minute.
    if (running.size === 0)
      await emitEvent(api.boot.redis, 'cluster.changed', {
        cluster: 'old',
        store: 'main',
        requestedBy: 'test',
      });
    running.add(api);
    await until(() => ProblemMonitor.getOrCreate(api.boot).state.current, Boolean);
    return api;
  }

  const toScheduleKey = ({ boot }: TestApi, name: string): string =>
    keys.schedule(boot.redis.prefix, `since/${name}`);

  /** Returns a function that counts how often the replica has looked for due backups of a cluster. */
  function watchScheduler(api: TestApi): (name: string) => number {
    const { calls } = jest.spyOn(api.boot.redis.client, 'hgetall').mock;
    return (name) => calls.filter(([key]) => key === toScheduleKey(api, name)).length;
  }

  const untilScheduled = (api: TestApi, name: string): Promise<unknown> =>
    until(() => api.boot.redis.client.hexists(toScheduleKey(api, name), 'since'), Boolean);

  beforeEach(async () => {
    [redis, main] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    copy = await makeStoreWithSameKeys(main);
    await putRecords(main, 'old', [{ time: new Date(Date.now() - 10 * 3_600_000) }]);
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    for (const api of running) await api.close();
    running.clear();
    await redis.stop();
    for (const store of [main, copy]) store.remove();
  });

  it('do no work for the other clusters when a team registers one', async () => {
    const notifier = await start(3_600_000);
    await untilScheduled(notifier, 'old');
    const standby = await start(3_600_000);
    await until(
      () => call(standby, 'readStore', 200, { params: { store: 'copy' } }),
      ({ body }) => body.sizes !== undefined,
    );
    const countRounds = watchScheduler(notifier);
    const listings = jest.spyOn(standby.boot.registry, 'list');
    const updates = jest.spyOn(ReadingsService.prototype, 'update');
    const names = ['a', 'b', 'c', 'd', 'e'];
    for (const cluster of names) {
      await call(standby, 'putCluster', 201, { params: { cluster }, body: DEFINITION, key: 'red-admin' });
      await untilScheduled(notifier, cluster);
      await until(() => countRounds(cluster), Boolean);
      await until(
        () => updates.mock.calls.filter(([{ name }]) => name === cluster).length,
        (count) => count >= 2,
      );
    }
    // A periodic round can fall into the test.
    expect(countRounds('old')).toBeLessThanOrEqual(1);
    expect(listings.mock.calls.length).toBeLessThanOrEqual(1);
    expect(await standby.boot.telemetry.renderPrometheusMetrics()).toContain(
      'kloset_cluster_healthy{cluster="e"',
    );
  });

  it('leave the rounds to the notifier, show its results, and catch up after a failover', async () => {
    const notifier = await start(200);
    await untilScheduled(notifier, 'old');
    const judgements = jest.spyOn(ClusterEvidenceService.prototype, 'read').mock;
    const copyLookups = jest.spyOn(Queue.prototype, 'getJob').mock;
    const standby = await start(200);
    const countRounds = watchScheduler(standby);
    const listings = jest.spyOn(standby.boot.registry, 'list');
    await until(
      () => listings.mock.calls.length,
      (count) => count >= 6,
    );
    expect(new Set(judgements.contexts).size).toBe(1);
    expect(
      new Set(copyLookups.contexts.filter((queue) => (queue as Queue).name.startsWith('copies.'))).size,
    ).toBe(1);
    expect(countRounds('old')).toBe(0);

    for (const api of [notifier, standby]) {
      await until(
        async () => (await call(api, 'listOpenProblems', 200)).body.items.map(({ code }) => code),
        (codes) => codes.includes('backup.too-old') && codes.includes('copy.lagging'),
      );
      expect((await call(api, 'readStore', 200, { params: { store: 'main' } })).body.copies).toMatchObject([
        { store: 'copy', waiting: 1, lagging: true },
      ]);
      const metrics = await api.boot.telemetry.renderPrometheusMetrics();
      expect(metrics).toMatch(/^kloset_problem\{code="copy.lagging".* 1$/m);
      expect(metrics).toMatch(/^kloset_copies\{.*state="waiting".* 1$/m);
      expect(metrics).toContain('kloset_cluster_healthy{cluster="old",store="main"} 0');
    }

    // A time becomes due while no replica is the notifier.
    const { client } = standby.boot.redis;
    const since = new Date(Date.now() - 3_600_000).toISOString();
    await client.hset(toScheduleKey(standby, 'old'), { since, backup: '' });
    running.delete(notifier);
    await notifier.close();
    await until(() => client.hget(toScheduleKey(standby, 'old'), 'backup'), Boolean);
    await until(() => countRounds('old'), Boolean);
  });
});

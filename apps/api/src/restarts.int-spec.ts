import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import {
  type BackupJob,
  connectRedis,
  JobsError,
  keys,
  lastRuns,
  recordArrival,
  recordFailedBackup,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { QueueGetters } from 'bullmq';
import { sampleBackupResult, startFakeSnapshotWorker } from './spec-support/backup-worker.ts';
import { call, until } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';
import { ReadingsService } from './store-index/readings.service.ts';

const CLUSTERS = ['recovered', 'broken', 'busy', 'quiet', 'later'];

await describeWith(requireRedis(), 'an API with a job history', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let store: TestStore;
  let receiver: Server;
  let worker: { stop(): Promise<void> };
  let api: TestApi;
  const failing = new Set<string>();
  const messages: string[] = [];

  function start(): Promise<TestApi> {
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    return startTestApi({
      redisUrl: server.url,
      stores: { main: store },
      config: {
        clusters: Object.fromEntries(CLUSTERS.map((name) => [name, { store: 'main', endpoints: [url] }])),
        webhooks: [{ name: 'slack', url, allowPrivate: true, format: 'slack' }],
      },
    });
  }

  async function takeSnapshot({
    backup,
    cluster,
    trigger,
  }: BackupJob): Promise<ReturnType<typeof sampleBackupResult>> {
    if (failing.has(cluster)) throw new JobsError('staging.too-large', 'The draft is too large.');
    const request = { job: backup, trigger, requesters: [] };
    const [snapshot] = await putRecords(store, cluster, [{ time: new Date(), request }]);
    await recordArrival(redis, { store: 'main', cluster, snapshot: snapshot! });
    return sampleBackupResult(cluster, snapshot!);
  }

  /** @returns the job's id, once it has finished */
  async function backUp(cluster: string): Promise<string> {
    const { id } = (await call(api, 'requestBackup', 202, { params: { cluster } })).body.job;
    await until(() => redis.client.exists(keys.emitted(redis.prefix, `${id}/counted`)), Boolean);
    return id;
  }

  const waitForMessages = (count: number): Promise<string[]> =>
    until(
      () => messages,
      ({ length }) => length >= count,
    );
  const listEventTypes = async (): Promise<string[]> =>
    (await redis.client.xrange(keys.events(redis.prefix), '-', '+')).map(([, fields]) => fields[1]!);

  /** Returns the ids of the jobs that the API loads while `action` runs. */
  async function listLoadedJobs(action: () => Promise<unknown>): Promise<Set<string>> {
    const getJob = jest.spyOn(QueueGetters.prototype, 'getJob');
    await action();
    const ids = new Set(getJob.mock.calls.map(([id]) => id));
    getJob.mockRestore();
    return ids;
  }

  beforeAll(async () => {
    [server, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    redis = connectRedis({ url: server.url });
    receiver = createServer((request, response) => {
      void text(request).then((body) => {
        messages.push((JSON.parse(body) as { text: string }).text);
        response.end();
      });
    }).listen(0, '127.0.0.1');
    await once(receiver, 'listening');
    worker = startFakeSnapshotWorker({ redis }, 'main', ({ data }) => takeSnapshot(data));
    api = await start();
    for (const cluster of CLUSTERS) await backUp(cluster);
    for (let count = 0; count < 10; count++) await backUp('busy');
  });
  afterAll(async () => {
    await api.close();
    await worker.stop();
    await redis.close();
    await server.stop();
    receiver.close();
    store.remove();
  });

  it("lists a cluster's jobs without loading those of other clusters", async () => {
    const olderId = await backUp('quiet');
    await backUp('busy');
    // The API may still load the job that finished last, so that job is one of those listed.
    const ids = [await backUp('quiet'), olderId];
    const listTwoPages = async (): Promise<void> => {
      const params = { cluster: 'quiet' };
      const { body: first } = await call(api, 'listBackups', 200, { params, query: { limit: 2 } });
      const { body: second } = await call(api, 'listBackups', 200, {
        params,
        query: { limit: 2, cursor: first.next! },
      });
      expect(first.items.map(({ id }) => id)).toEqual(ids);
      expect(second.items).toMatchObject([{ cluster: 'quiet', state: 'committed' }]);
    };
    expect((await listLoadedJobs(listTwoPages)).size).toBe(3);
  });

  it('repeats nothing after a restart or a failover, even with outdated readings, and reports a new failure', async () => {
    failing.add('recovered').add('broken');
    const backup = await backUp('recovered');
    await backUp('broken');
    await waitForMessages(2);
    const failure = (await lastRuns(redis, 'main')).failedBackups.get('recovered')!;
    expect(failure.backup).toBe(backup);
    const readingKeys = await redis.client.keys(keys.schedule(redis.prefix, 'reading/*[^m]'));
    const oldReadings = await redis.client.mgetBuffer(readingKeys);
    failing.delete('recovered');
    await backUp('recovered');
    await waitForMessages(3);
    await until(listEventTypes, (types) => types.includes('problem.resolved'));
    await until(
      () => lastRuns(redis, 'main'),
      ({ failedBackups }) => !failedBackups.has('recovered'),
    );
    await api.close();

    // Redis can lose its last writes.
    await recordFailedBackup(redis, 'main', failure);
    await redis.client.del(keys.arrivals(redis.prefix, 'main'));
    for (const [index, key] of readingKeys.entries()) await redis.client.set(key, oldReadings[index]!);
    const eventCount = (await listEventTypes()).length;
    failing.add('later').add('quiet');
    // The first reading of one cluster lasts until the new failure has been reported.
    const firstReading = Promise.withResolvers<undefined>();
    const update = Reflect.get(ReadingsService.prototype, 'update');
    jest.spyOn(ReadingsService.prototype, 'update').mockImplementation(async function (
      this: ReadingsService,
      place,
      maxAges,
    ) {
      if (place.name === 'busy') await firstReading.promise;
      return update.call(this, place, maxAges);
    });
    let newJob = '';
    const loadedJobs = await listLoadedJobs(async () => {
      api = await start();
      newJob = await backUp('later');
      await waitForMessages(4);
    });
    firstReading.resolve(undefined);
    jest.restoreAllMocks();
    expect([...loadedJobs]).toEqual([newJob]);

    const notifier = api;
    api = await start();
    await notifier.close();
    await backUp('quiet');
    expect((await waitForMessages(5)).slice(2)).toEqual([
      expect.stringMatching(/RESOLVED.*recovered/),
      expect.stringMatching(/CRITICAL.*later/),
      expect.stringMatching(/CRITICAL.*quiet/),
    ]);
    const newEventTypes = await until(
      async () => (await listEventTypes()).slice(eventCount),
      ({ length }) => length >= 6,
    );
    expect(newEventTypes.toSorted()).toEqual(
      ['backup.failed', 'backup.requested', 'problem.opened'].flatMap((type) => [type, type]),
    );
    expect(await listEventTypes()).not.toContain('snapshot.found');
  });
});

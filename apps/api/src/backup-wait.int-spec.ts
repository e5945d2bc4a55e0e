import { JobsError, type BackupResult, emitOutcome } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { renameSync } from 'node:fs';
import { sampleBackupResult, startFakeSnapshotWorker } from './spec-support/backup-worker.ts';
import { call, type CallOptions, until } from './spec-support/call.ts';
import { type MadeUpSnapshot, putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const NAMES = ['good', 'unproven', 'emptied', 'failing', 'forged', 'slow', 'cut-off', 'crashed', 'unread'];

await describeWith(requireRedis(), 'a backup request that waits', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  let worker: { stop(): Promise<void> } | undefined;

  const startReplica = (tokens?: TestApi['tokens']): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: Object.fromEntries(
          NAMES.map((name) => [name, { store: 'main', endpoints: ['127.0.0.1:1'] }]),
        ),
      },
      ...(tokens && { tokens }),
    });
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startReplica();
  });
  afterEach(() => worker?.stop());
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  /** Starts a worker that always reports a verified snapshot, whatever it has stored. */
  function startWorker(storeSnapshot: (cluster: string) => Promise<string>): void {
    worker = startFakeSnapshotWorker(api.boot, 'main', async ({ data }): Promise<BackupResult> => {
      const result = sampleBackupResult(data.cluster, await storeSnapshot(data.cluster));
      await emitOutcome(api.boot.redis, data.backup, result);
      return result;
    });
  }
  const storing =
    (snapshot: Omit<MadeUpSnapshot, 'time'> = {}) =>
    async (cluster: string): Promise<string> =>
      (await putRecords(store, cluster, [{ time: new Date(), ...snapshot }]))[0]!;
  const ask = (cluster: string, wait = 200): CallOptions => ({
    key: 'requester',
    params: { cluster },
    query: { wait },
    headers: { 'idempotency-key': cluster },
  });
  const listJobIds = async (cluster: string): Promise<string[]> =>
    (await call(api, 'listBackups', 200, { params: { cluster } })).body.items.map(({ id }) => id);

  it('succeeds with the verified snapshot, and gives a repetition the same result', async () => {
    startWorker(storing());
    const { body, headers } = await call(api, 'requestBackup', 200, ask('good'));
    expect(body.job).toMatchObject({ state: 'committed', result: { proof: 'proven' } });
    expect(headers.get('location')).toBe(`/v1/jobs/${body.job.id}`);
    expect((await call(api, 'requestBackup', 200, ask('good'))).body).toEqual(body);
    expect(await listJobIds('good')).toEqual([body.job.id]);
  });

  it.each([
    ['unproven', 'job.unverified', storing({ proof: 'unproven' }), 'not verified'],
    [
      'emptied',
      'job.after-data-loss',
      storing({ lastUnambiguousId: '20261124t193145123z-9f86d081' }),
      'lacks the data of snapshot 20261124t193145123z-9f86d081',
    ],
    ['forged', 'job.failed', () => Promise.resolve('20261124t193145123z-9f86d081'), 'is not in the store'],
    [
      'failing',
      'job.failed',
      () => Promise.reject(new JobsError('staging.too-large', 'It is too large.')),
      '(staging.too-large): It is too large.',
    ],
  ])('fails for the cluster %s with %s', async (cluster, code, storeSnapshot, detail) => {
    startWorker(storeSnapshot);
    const expected = { code, detail: expect.stringContaining(detail) as string };
    expect((await call(api, 'requestBackup', 409, ask(cluster))).body).toMatchObject(expected);
    const [job] = await listJobIds(cluster);
    const request = { params: { job: job! }, query: { wait: 200 } };
    expect((await call(api, 'readJob', 409, request)).body).toMatchObject(expected);
  });

  it.each([0, -1])('refuses to wait for %d seconds, and starts no backup', async (wait) => {
    const jobIds = await listJobIds('slow');
    const { body } = await call(api, 'requestBackup', 400, ask('slow', wait));
    expect(JSON.stringify(body)).toContain('must be at least 1');
    expect(await listJobIds('slow')).toEqual(jobIds);
  });

  it('times out with the job, and can be repeated without a second backup', async () => {
    const { body, headers } = await call(api, 'requestBackup', 504, ask('slow', 1));
    const [job] = await listJobIds('slow');
    expect(body).toMatchObject({ code: 'job.unfinished', advice: expect.stringContaining(job!) as string });
    expect(headers.get('location')).toBe(`/v1/jobs/${job!}`);
    startWorker(storing());
    await call(api, 'requestBackup', 200, ask('slow'));
    expect(await listJobIds('slow')).toEqual([job]);
  });

  it('ends when its replica stops, and continues on another', async () => {
    const replica = await startReplica(api.tokens);
    const interrupted = call(replica, 'requestBackup', 503, ask('cut-off'));
    const jobIds = await until(
      () => listJobIds('cut-off'),
      (ids) => ids.length > 0,
    );
    await replica.close();
    expect((await interrupted).body.code).toBe('service.stopping');
    startWorker(storing());
    await call(api, 'requestBackup', 200, ask('cut-off'));
    expect(await listJobIds('cut-off')).toEqual(jobIds);
  });

  it('finds the backup of a replica that died before it recorded its answer', async () => {
    const { client, prefix } = api.boot.redis;
    await client.del(await client.keys(`${prefix}:idempotency:*`));
    startWorker(storing());
    const { job } = (await call(api, 'requestBackup', 200, ask('crashed'))).body;
    const [entryKey] = await client.keys(`${prefix}:idempotency:*`);
    const { request } = JSON.parse((await client.get(entryKey!))!) as { request: string };
    await client.set(
      entryKey!,
      JSON.stringify({ request, claim: { id: job.id, untilMs: Date.now() + 1000 } }),
    );
    expect((await call(api, 'requestBackup', 200, ask('crashed'))).body.job.id).toBe(job.id);
    expect(await listJobIds('crashed')).toEqual([job.id]);
  });

  it('does not succeed while the store cannot confirm the snapshot', async () => {
    const snapshot = await storing()('unread');
    startWorker(() => Promise.resolve(snapshot));
    const { job } = (await call(api, 'requestBackup', 202, { ...ask('unread'), query: {} })).body;
    await until(
      () => call(api, 'readJob', 200, { params: { job: job.id } }),
      ({ body }) => body.state === 'committed',
    );
    renameSync(store.url, `${store.url}.unmounted`);
    try {
      expect((await call(api, 'requestBackup', 504, ask('unread', 2))).body.detail).toContain(
        'The store has not confirmed its snapshot',
      );
    } finally {
      renameSync(`${store.url}.unmounted`, store.url);
    }
    await call(api, 'requestBackup', 200, ask('unread'));
  });
});

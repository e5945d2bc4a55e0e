import { randomUUID } from 'node:crypto';
import {
  addChild,
  assertNotCancelled,
  drainWorker,
  emitEvent,
  followBackup,
  JobsError,
  keys,
  recordArrival,
  openQueue,
  openWorker,
  type PutJob,
  putsQueue,
  requestBackup,
  waitForChildren,
} from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { sampleBackupResult, startFakeSnapshotWorker } from './spec-support/backup-worker.ts';
import { call, type CallOptions, until, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const SNAPSHOT = '20261124t193145123z-9f86d081';

const putJobFor = (backup: string): PutJob => ({
  version: 1,
  chunk: { backup, attempt: randomUUID(), sequence: 0 },
  store: 'main',
  cluster: 'c'.repeat(32),
  digest: 'd'.repeat(64),
  size: 1,
});

await describeWith(requireRedis(), 'backups over the API', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'];
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: Object.fromEntries(
          names.map((name) => [name, { store: 'main', endpoints: ['127.0.0.1:1'], labels: { name } }]),
        ),
      },
    });
  });
  const workers: { stop(): Promise<void> }[] = [];
  afterEach(async () => {
    for (const worker of workers.splice(0)) await worker.stop();
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  const work = (processor: Parameters<typeof startFakeSnapshotWorker>[2]) => {
    const worker = startFakeSnapshotWorker(api.boot, 'main', processor);
    workers.push(worker);
    return worker;
  };
  const backUp = async (cluster: string, options: CallOptions = {}) =>
    call(api, 'requestBackup', 202, { key: 'operator', params: { cluster }, ...options });
  const read = async (job: string) => (await call(api, 'readJob', 200, { params: { job } })).body;
  const ended = (job: string) =>
    until(
      () => read(job),
      ({ finishedAt }) => finishedAt !== undefined,
    );
  /** Waits for the backup's final event, so that the cluster's next request starts a new backup. */
  const settled = (cluster: string) =>
    until(
      () => api.boot.redis.client.exists(keys.running(api.boot.redis.prefix, 'main', cluster)),
      (count) => count === 0,
    );
  const listBackupEvents = async (backup: string): Promise<string[]> => {
    const entries = await api.boot.redis.client.xrange(keys.events(api.boot.redis.prefix), '-', '+');
    // A worker can emit its events before `backup.requested` is emitted.
    return entries.flatMap(([, fields]) => (fields[5]!.includes(backup) ? [fields[1]!] : [])).sort();
  };

  it('are queued, shown while they run, and shown when they are committed', async () => {
    const { headers, body } = await backUp('a', { body: { labels: { reason: 'test' } } });
    const { id } = body.job;
    expect(headers.get('location')).toBe(`/v1/jobs/${id}`);
    expect(body).toMatchObject({
      joined: false,
      job: {
        cluster: 'a',
        state: 'queued',
        trigger: 'api',
        requestedBy: 'operator',
        labels: { reason: 'test' },
      },
    });
    const { promise: mayEnd, resolve: end } = Promise.withResolvers<undefined>();
    const progress = {
      stage: 'stream',
      streamBytes: 5,
      expectedBytes: 10,
      chunks: { cut: 1, stored: 0 },
      storedBytes: 0,
    } as const;
    const worker = work(async (job) => {
      await job.updateProgress(progress);
      await mayEnd;
      return sampleBackupResult('a', SNAPSHOT);
    });
    const running = await until(
      () => read(id),
      (job) => job.progress !== undefined,
    );
    expect(running).toMatchObject({ state: 'running', progress });
    expect((await call(api, 'readCluster', 200, { params: { cluster: 'a' } })).body.status.running?.id).toBe(
      id,
    );
    end(undefined);
    expect(await ended(id)).toMatchObject({ state: 'committed', result: { snapshot: SNAPSHOT } });
    await settled('a');
    expect(await listBackupEvents(id)).toEqual(['backup.committed', 'backup.requested']);
    expect(
      (await call(api, 'readCluster', 200, { params: { cluster: 'a' } })).body.status.running,
    ).toBeUndefined();
    await worker.stop();
  });

  it('are reported as verified only if the store confirms it, regardless of Redis', async () => {
    await untilScanned(api, 'main');
    const time = new Date();
    const [verifiedSnapshot, unverifiedSnapshot] = await putRecords(store, 'i', [
      { time },
      { time, proof: 'unproven' },
    ]);
    for (const [snapshot, proof] of [
      [verifiedSnapshot!, 'proven'],
      [unverifiedSnapshot!, 'unproven'],
      [SNAPSHOT, 'unproven'],
    ] as const) {
      const worker = work(async () => {
        await recordArrival(api.boot.redis, { store: 'main', cluster: 'i', snapshot });
        return sampleBackupResult('i', snapshot);
      });
      const { id } = (await backUp('i')).body.job;
      expect((await ended(id)).result).toMatchObject({ snapshot, proof });
      const { items } = (await call(api, 'listBackups', 200, { params: { cluster: 'i' } })).body;
      expect(items.find((job) => job.id === id)?.result?.proof).toBe(proof);
      await settled('i');
      await worker.stop();
    }
  });

  it('are joined until they start, and are found by the id of a joining request', async () => {
    const first = await backUp('b');
    const second = await backUp('b');
    expect([first.body.joined, second.body.joined]).toEqual([false, true]);
    expect(second.body.job.id).toBe(first.body.job.id);
    const { request } = await requestBackup(api.boot.redis, { cluster: 'b', requestedBy: 'another team' });
    const joined = await until(
      () => fetchJob(request),
      (found) => found !== undefined,
    );
    expect(joined).toBe(first.body.job.id);
    const many = await Promise.all(Array.from({ length: 10 }, () => backUp('b')));
    expect(new Set(many.map(({ body }) => body.job.id))).toEqual(new Set([first.body.job.id]));
  });

  async function fetchJob(id: string): Promise<string | undefined> {
    const answer = await fetch(`${api.url}/v1/jobs/${id}`, {
      headers: { authorization: `Bearer ${api.tokens.viewer}` },
    });
    return answer.status === 200 ? ((await answer.json()) as { id: string }).id : undefined;
  }

  it('are requested only once with the same Idempotency-Key', async () => {
    const headers = { 'idempotency-key': randomUUID() };
    const body = { labels: { try: 'first' } };
    const answers = [];
    for (let count = 0; count < 3; count++) answers.push(await backUp('c', { headers, body }));
    expect(new Set(answers.map((answer) => JSON.stringify(answer.body))).size).toBe(1);
    expect(answers[2]!.body.joined).toBe(false);

    const other = {
      key: 'operator',
      headers,
      params: { cluster: 'c' },
      body: { labels: { try: 'second' } },
    } as const;
    expect((await call(api, 'requestBackup', 422, other)).body.code).toBe('idempotency.other-request');
    // The same text is another key when another caller sends it.
    expect(
      (await backUp('c', { key: 'admin', headers, body: { labels: { by: 'admin' } } })).body,
    ).toMatchObject({
      joined: true,
      job: { labels: { try: 'first', by: 'admin' }, requestedBy: 'operator', alsoRequestedBy: ['admin'] },
    });
    // A replica of 0.5.0 writes this entry while it accepts a request.
    const { client, prefix } = api.boot.redis;
    for (const name of await client.keys(`${prefix}:idempotency:*`)) {
      const { request } = JSON.parse((await client.get(name))!) as { request: string };
      await client.set(name, JSON.stringify({ request }));
    }
    expect(
      (await call(api, 'requestBackup', 409, { key: 'operator', headers, params: { cluster: 'c' }, body }))
        .body.code,
    ).toBe('idempotency.under-way');
  });

  it('can be cancelled, also before they start', async () => {
    const { body } = await backUp('d');
    const { id } = body.job;
    const worker = work(async (job, _token, signal) => {
      while (!signal.aborted) {
        await assertNotCancelled(api.boot.redis, job.data.backup);
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
      throw new JobsError('job.interrupted', 'The test ends.', { retryable: true });
    });
    expect((await call(api, 'cancelJob', 202, { key: 'operator', params: { job: id } })).body.id).toBe(id);
    expect(await ended(id)).toMatchObject({ state: 'cancelled', error: { code: 'backup.cancelled' } });
    expect((await call(api, 'cancelJob', 409, { params: { job: id } })).body.code).toBe('job.finished');
    await settled('d');
    expect(await listBackupEvents(id)).toEqual(['backup.failed', 'backup.requested']);
    await worker.stop();

    const later = (await backUp('e')).body.job.id;
    const cancelled = await call(api, 'cancelJob', 202, { params: { job: later } });
    expect(cancelled.body).toMatchObject({ cancelRequested: true, state: 'queued' });
    // A new request does not join the cancelled backup.
    const next = (await backUp('e')).body;
    expect(next).toMatchObject({ joined: false, job: { state: 'queued', cancelRequested: false } });
    expect((await backUp('e')).body).toMatchObject({ joined: true, job: { id: next.job.id } });
  });

  it('are cancelled immediately while they wait for a delayed chunk job', async () => {
    const { redis } = api.boot;
    const puts = putsQueue({ kind: 'local', store: 'main' });
    const queue = openQueue(redis, puts);
    const { id } = (await backUp('i')).body.job;
    const backups = work(async (job, token) => {
      // Fail the jobs that other tests left behind.
      if (job.id !== id) throw new JobsError('staging.too-large', 'It is in the way.');
      const parent = { id, queue: job.queueQualifiedName };
      await addChild(parent, queue, putJobFor(id), { delay: 3_600_000 });
      await waitForChildren(redis, job, token);
      throw new Error('It has not waited.');
    });
    const chunks = openWorker(redis, puts, ({ data }, _token, _signal) =>
      assertNotCancelled(redis, data.chunk.backup),
    );
    await until(
      () => redis.client.zscore(`${redis.prefix}:backups.main:waiting-children`, id),
      (score) => score !== null,
    );
    await call(api, 'cancelJob', 202, { params: { job: id } });
    expect(await ended(id)).toMatchObject({ state: 'cancelled' });
    await settled('i');
    await Promise.all([backups.stop(), drainWorker(chunks, 0)]);
    await queue.close();
  });

  it('report their error after a failure, and can be retried as new backups', async () => {
    const worker = work(() => {
      throw new JobsError('staging.too-large', 'It is too large.', { advice: 'Make it smaller.' });
    });
    const { id } = (await backUp('f', { body: { labels: { keep: 'this' } } })).body.job;
    const error = { code: 'staging.too-large', message: 'It is too large.', advice: 'Make it smaller.' };
    expect(await ended(id)).toMatchObject({ state: 'failed', error, attempts: { made: 1 } });
    await settled('f');
    await worker.stop();
    const { failed } = await until(
      async () => (await call(api, 'readCluster', 200, { params: { cluster: 'f' } })).body.status,
      (status) => status.failed !== undefined,
    );
    expect(failed).toMatchObject({ ...error, job: id });
    const again = await call(api, 'retryJob', 202, { key: 'operator', params: { job: id } });
    expect(again.body).toMatchObject({
      joined: false,
      job: { retryOf: id, trigger: 'retry', labels: { keep: 'this' } },
    });
    expect((await call(api, 'retryJob', 409, { params: { job: again.body.job.id } })).body.code).toBe(
      'job.not-failed',
    );
  });

  it('are refused for unknown clusters, over HTTP and over the queue', async () => {
    expect((await call(api, 'requestBackup', 404, { params: { cluster: 'nobody' } })).body.code).toBe(
      'cluster.unknown',
    );
    const { request } = await requestBackup(api.boot.redis, { cluster: 'nobody' });
    const events = [];
    for await (const event of followBackup(api.boot.redis, request)) events.push(event);
    expect(events).toMatchObject([{ type: 'request.refused', data: { error: { code: 'cluster.unknown' } } }]);
  });

  it('get exactly one final event, even if the worker emitted none', async () => {
    // This worker emits its event before the API finalizes the job.
    const worker = work(async (job) => {
      const { backup, cluster } = job.data;
      const result = sampleBackupResult(cluster, SNAPSHOT, 'unproven');
      await emitEvent(api.boot.redis, 'backup.started', {
        backup,
        cluster,
        store: 'main',
        attempt: randomUUID(),
      });
      return result;
    });
    const { id } = (await backUp('g')).body.job;
    await ended(id);
    await settled('g');
    await until(
      () => listBackupEvents(id),
      (types) => types.includes('backup.committed'),
    );
    expect(await listBackupEvents(id)).toEqual([
      'backup.committed',
      'backup.requested',
      'backup.started',
      'backup.unproven',
    ]);
    await worker.stop();
    const metrics = await api.boot.telemetry.renderPrometheusMetrics();
    expect(metrics).toMatch(/kloset_backups_total\{store="main",outcome="committed",proof="unproven"\} \d/);
    expect(metrics).toMatch(/kloset_backups_total\{store="main",outcome="cancelled",proof="none"\} 2/);
    expect(metrics).toMatch(/kloset_backup_failures_total\{code="staging.too-large"\} \d/);
    expect(metrics).toMatch(/kloset_queue_jobs\{queue="backups.main",state="waiting"\} \d/);
  });

  it('are paginated with unfinished jobs first, each group newest first', async () => {
    for (const name of ['b', 'c', 'h']) await backUp(name);
    const all = (await call(api, 'listJobs', 200, { query: { limit: 200 } })).body.items;
    const under = all.filter(({ finishedAt }) => finishedAt === undefined);
    const done = all.filter(({ finishedAt }) => finishedAt !== undefined);
    expect([under.length, done.length]).toEqual([expect.any(Number), expect.any(Number)]);
    expect(all).toEqual([...under, ...done]);
    const times = done.map(({ finishedAt }) => finishedAt!);
    expect(times).toEqual(times.toSorted().reverse());
    expect(done.length).toBeGreaterThan(3);
    expect(under.length).toBeGreaterThan(2);

    const paged: typeof all = [];
    let cursor: string | undefined;
    do {
      const query = { limit: 2, ...(cursor === undefined ? {} : { cursor }) };
      const { body } = await call(api, 'listJobs', 200, { query });
      paged.push(...body.items);
      cursor = body.next;
    } while (cursor !== undefined);
    expect(paged.map(({ id }) => id)).toEqual(all.map(({ id }) => id));

    const { items } = (await call(api, 'listJobs', 200, { query: 'state=failed&state=cancelled' })).body;
    const wanted = all.filter(({ state }) => state === 'failed' || state === 'cancelled');
    expect(wanted.map(({ cluster }) => cluster)).toEqual(expect.arrayContaining(['d', 'f']));
    expect(items).toEqual(wanted);
    const ofA = (await call(api, 'listBackups', 200, { params: { cluster: 'a' } })).body.items;
    expect(ofA.map(({ cluster, state }) => [cluster, state])).toEqual([['a', 'committed']]);
    expect((await call(api, 'listJobs', 200, { query: { cluster: 'a' } })).body.items).toEqual(ofA);
  });
});

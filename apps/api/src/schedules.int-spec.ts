import { emitEvent, keys, readRequestState, writeRequestState } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { findLastDueTime, GRACE_MS } from '@etcd-kloset/tasks';
import { buildScheduledRequestId } from './schedules/start-due-backups.ts';
import { call, until, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const at = { store: 'main', endpoints: ['127.0.0.1:1'] };
/** Half an hour from now, so that the schedule does not fire during the tests. */
const minute = (new Date().getUTCMinutes() + 30) % 60;
const hourly = { cron: `${minute} * * * *`, timeZone: 'Europe/Berlin' };

await describeWith(requireRedis(), 'backup schedules', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  /** Two replicas, as in production. */
  let apis: TestApi[];
  let api: TestApi;
  const start = (): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: {
          // The API itself would reject this absolute path.
          fixed: { ...at, tls: { caFile: '/etc/etcd/ca.pem' }, schedule: { cron: '0 3 * * *' } },
        },
      },
    });
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    apis = await Promise.all([start(), start()]);
    [api] = apis as [TestApi];
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    for (const each of apis) await each.close();
    await redis.stop();
    store.remove();
  });

  const put = (cluster: string, schedule?: object) =>
    fetch(`${api.url}/v1/clusters/${cluster}`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${api.tokens.admin}`, 'content-type': 'application/json' },
      body: JSON.stringify({ ...at, ...(schedule === undefined ? {} : { schedule }) }),
    });
  /** Backdates a cluster's schedule state and wakes the scheduler, until the condition holds. */
  const lookSince = async <Result>(
    name: string,
    since: Date,
    result: () => Promise<Result>,
    holds: (result: Result) => boolean,
  ): Promise<Result> => {
    const { client, prefix } = api.boot.redis;
    return until(async () => {
      // Repeated, because the other replica may overwrite the state while it registers the cluster.
      await client.hset(keys.schedule(prefix, `since/${name}`), 'since', since.toISOString());
      // The event wakes the scheduler on both replicas.
      await emitEvent(api.boot.redis, 'cluster.changed', {
        cluster: name,
        store: 'main',
        requestedBy: 'test',
      });
      return result();
    }, holds);
  };

  const missed = async (name: string): Promise<{ cluster: string; due: string }[]> => {
    const { client, prefix } = api.boot.redis;
    return (await client.xrange(keys.events(prefix), '-', '+')).flatMap(([, fields]) => {
      if (fields[1] !== 'schedule.missed' || fields[3] !== name) return [];
      return [(JSON.parse(fields[5]!) as { data: { cluster: string; due: string } }).data];
    });
  };

  it('are shown with their next times, jitter included', async () => {
    await put('shown', { ...hourly, jitterSeconds: 600 });
    const query = { cluster: 'shown' };
    const { items } = (await call(api, 'listSchedules', 200, { key: 'viewer', query })).body;
    expect(items).toHaveLength(1);
    const shown = items[0]!;
    expect(shown).toMatchObject({ ...hourly, paused: false, jitterSeconds: 600 });
    expect(shown.delayMs).toBeGreaterThan(0);
    expect(shown.delayMs).toBeLessThan(600_000);
    expect(shown.nextRuns).toHaveLength(5);
    for (const run of shown.nextRuns) {
      expect(new Date(Date.parse(run) - shown.delayMs).getUTCMinutes()).toBe(minute);
    }
    const paused = await call(api, 'pauseSchedule', 200, { params: { cluster: 'shown' } });
    expect(paused.body).toMatchObject({ paused: true, nextRuns: [] });
    expect((await call(api, 'readCluster', 200, { params: { cluster: 'shown' } })).body).toMatchObject({
      version: 2,
      schedule: { ...hourly, jitterSeconds: 600, paused: true },
    });
  });

  it('cannot be paused if they are missing or come from the configuration file', async () => {
    await put('plain');
    expect((await call(api, 'pauseSchedule', 409, { params: { cluster: 'plain' } })).body.code).toBe(
      'schedule.none',
    );
    expect((await call(api, 'pauseSchedule', 409, { params: { cluster: 'fixed' } })).body.code).toBe(
      'cluster.in-configuration',
    );
  });

  it('start one backup after their jitter, which a manual request skips', async () => {
    const now = new Date();
    const schedule = { cron: `${now.getUTCMinutes()} * * * *`, timeZone: 'UTC', jitterSeconds: 86_400 };
    const due = new Date(Math.floor(now.getTime() / 60_000) * 60_000);
    await put('ticking', schedule);
    const request = buildScheduledRequestId('ticking', due);
    await lookSince(
      'ticking',
      due,
      () => readRequestState(api.boot.redis, request),
      (state) => state?.state === 'accepted',
    );
    const waiting = (await call(api, 'readJob', 200, { params: { job: request } })).body;
    expect(waiting).toMatchObject({ cluster: 'ticking', state: 'delayed', trigger: 'schedule' });
    const asked = await call(api, 'requestBackup', 202, { params: { cluster: 'ticking' } });
    expect(asked.body).toMatchObject({ joined: true, job: { id: request, state: 'queued' } });
  });

  it('skip the jitter of a missed backup', async () => {
    await put('late', { ...hourly, jitterSeconds: 86_400 });
    const due = findLastDueTime(hourly, new Date(Date.now() - GRACE_MS));
    const request = buildScheduledRequestId('late', due);
    await lookSince(
      'late',
      due,
      () => readRequestState(api.boot.redis, request),
      (state) => state?.state === 'accepted',
    );
    const job = (await call(api, 'readJob', 200, { params: { job: request } })).body;
    expect(job).toMatchObject({ cluster: 'late', state: 'queued', trigger: 'catch-up' });
    expect(await missed('late')).toMatchObject([{ due: due.toISOString() }]);
  });

  it('do not report a punctual backup as missed when its time is handled again', async () => {
    await put('again', hourly);
    const due = findLastDueTime(hourly, new Date(Date.now() - GRACE_MS));
    const request = buildScheduledRequestId('again', due);
    const { redis } = api.boot;
    await writeRequestState(redis, {
      state: 'accepted',
      request,
      cluster: 'again',
      store: 'main',
      at: due.toISOString(),
      backup: request,
      joined: false,
    });
    await lookSince(
      'again',
      due,
      () => redis.client.hget(keys.schedule(redis.prefix, 'since/again'), 'repetitions'),
      (repetitions) => repetitions !== null,
    );
    expect(await missed('again')).toEqual([]);
  });

  it('start fresh for a cluster that reuses the name of a removed one', async () => {
    const { client, prefix } = api.boot.redis;
    const since = (name: string): string => keys.schedule(prefix, `since/${name}`);
    const firstSeen = keys.schedule(prefix, 'first-seen');
    const times = `${hourly.cron} ${hourly.timeZone}`;
    await client.hset(since('former'), { times, since: new Date(0).toISOString() });
    await client.hset(firstSeen, 'former', 0);
    const body = { ...at, schedule: hourly, objectiveSeconds: 3600 };
    await call(api, 'putCluster', 201, { params: { cluster: 'former' }, body });
    // Clusters are processed in the order of their events.
    await put('latter', hourly);
    await until(
      () => client.hget(since('latter'), 'times'),
      (found) => found === times,
    );
    expect(await missed('former')).toEqual([]);
    expect(Number(await client.hget(firstSeen, 'former'))).toBeGreaterThan(0);
  });

  it('report a missed backup and catch up once, across replicas', async () => {
    await put('missed', hourly);
    const dayAgo = new Date(Date.now() - 86_400_000);
    const due = findLastDueTime(hourly, new Date(Date.now() - GRACE_MS));
    const [data, ...others] = await lookSince(
      'missed',
      dayAgo,
      () => missed('missed'),
      (all) => all.length > 0,
    );
    expect(others).toEqual([]);
    expect(Date.parse(data!.due)).toBeGreaterThanOrEqual(due.getTime());
    const request = buildScheduledRequestId('missed', new Date(data!.due));
    await until(
      () => readRequestState(api.boot.redis, request),
      (state) => state?.state === 'accepted',
    );
    const job = (await call(api, 'readJob', 200, { params: { job: request } })).body;
    expect(job).toMatchObject({ cluster: 'missed', trigger: 'catch-up' });
  });
});

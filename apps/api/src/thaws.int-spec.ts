import { randomBytes } from 'node:crypto';
import { addThaw, keys, openQueue, type ThawJob, THAWS_QUEUE } from '@etcd-kloset/jobs/internal';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  HttpFaults,
  MotoServer,
  RedisServer,
  requireEtcd,
  requireMoto,
  requireRedis,
} from '@etcd-kloset/testing';
import { call, until, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5'), requireMoto()]);

await describeWith(tools, 'snapshots in cold storage', ([redisProgram, , motoProgram]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let moto: MotoServer;
  let store: TestStore;
  /** A proxy that counts the requests. */
  let counted: HttpFaults;
  let deepStore: TestStore;
  let deep: string;
  let api: TestApi;
  let id: string;
  const before = { ...process.env };

  beforeAll(async () => {
    [redis, etcd, moto] = await Promise.all([
      RedisServer.start(redisProgram),
      EtcdCluster.start({ fsync: false }),
      MotoServer.start(motoProgram),
    ]);
    Object.assign(process.env, moto.credentials);
    await moto.makeBucket('cold');
    store = await makeTestStore(`${moto.url('cold', 'etcd')}&chunk-class=GLACIER`);
    const client = await etcd.createClient();
    await client.put('secret', randomBytes(1000));
    id = await store.backUp('prod', etcd.endpoints);
    counted = await HttpFaults.start(moto.endpoint);
    deepStore = await makeTestStore(
      `s3://cold/deep?endpoint=${encodeURIComponent(counted.endpoint)}&chunk-class=DEEP_ARCHIVE`,
    );
    deep = await deepStore.backUp('old', etcd.endpoints);
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store, deep: deepStore },
      config: {
        clusters: {
          prod: { store: 'main', endpoints: [...etcd.endpoints] },
          old: { store: 'deep', endpoints: [...etcd.endpoints] },
        },
      },
      // Frequent scans would load the S3 server more than the tests do.
      storeScanMs: 2000,
    });
    await untilScanned(api, 'main', 'deep');
  });
  afterAll(async () => {
    await api.close();
    await counted.close();
    await Promise.all([redis.stop(), etcd.stop(), moto.stop()]);
    store.remove();
    deepStore.remove();
    for (const name of Object.keys(moto.credentials)) {
      if (before[name] === undefined) Reflect.deleteProperty(process.env, name);
    }
  });

  const snapshot = () => ({ params: { snapshot: id } });
  const events = async (): Promise<[string, Record<string, unknown>][]> =>
    (await api.boot.redis.client.xrange(keys.events(api.boot.redis.prefix), '-', '+')).map(([, fields]) => [
      fields[1]!,
      (JSON.parse(fields[5]!) as { data: Record<string, unknown> }).data,
    ]);

  it('get a retrieval estimate without starting a retrieval', async () => {
    const { body } = await call(api, 'planThaw', 200, { ...snapshot(), key: 'operator' });
    expect(body).toMatchObject({
      snapshot: id,
      cluster: 'prod',
      store: 'main',
      readable: false,
      hot: { objects: 0 },
      thawing: { objects: 0 },
      absent: 0,
      days: 7,
    });
    expect(body.job).toBeUndefined();
    // One chunk of rows and one of the other buckets.
    expect(body.frozen.objects).toBe(2);
    expect(body.tiers.map(({ tier, requests, bytes, cost }) => [tier, requests, bytes, cost])).toEqual(
      ['expedited', 'standard', 'bulk'].map((tier) => [tier, 2, body.frozen.bytes, undefined]),
    );
    expect(body.tiers[0]!.usualMs).toEqual({ least: 60_000, most: 300_000 });
    await call(api, 'planThaw', 403, { ...snapshot(), key: 'viewer' });
  });

  it('cannot be downloaded before retrieval, and the error names the route for it', async () => {
    for (const operation of [
      'downloadSnapshot',
      'countSnapshotKeys',
      'listSnapshotLevels',
      'exportObjects',
    ] as const) {
      const key = ['listSnapshotLevels', 'exportObjects'].includes(operation) ? 'reader' : 'operator';
      const { body } = await call(api, operation, 409, { ...snapshot(), key });
      expect(body).toMatchObject({ code: 'snapshot.frozen' });
      expect(body.advice).toContain(`GET /v1/snapshots/${id}/thaw`);
    }
  });

  /** Adds a job without a MAC, as any Redis client or the first release could. */
  const addUnsigned = async (more: Partial<ThawJob> = {}): Promise<void> => {
    const { stores, redis: handle } = api.boot;
    const folder = (await stores.open('main', 'read')).ring.getClusterId('prod');
    const thaws = openQueue(handle, THAWS_QUEUE);
    const wish = { tier: 'expedited', days: 365, requestedAt: new Date().toISOString() } as const;
    await addThaw(thaws, {
      version: 1,
      store: 'main',
      cluster: 'prod',
      folder,
      snapshot: id,
      ...wish,
      ...more,
    });
    await thaws.close();
  };

  it('are not retrieved for an unauthenticated job', async () => {
    for (const asked of [false, true]) {
      await addUnsigned({ asked });
      const { body } = await until(
        () => call(api, 'planThaw', 200, snapshot()),
        ({ body: { job } }) => job?.state === 'failed',
      );
      expect(body.job!.error).toMatchObject({ code: 'thaw.not-authentic' });
      expect(body).toMatchObject({ frozen: { objects: 2 }, thawing: { objects: 0 } });
    }
  });

  it('are retrieved by a job that emits an event when it is done', async () => {
    await call(api, 'thawSnapshot', 403, { ...snapshot(), key: 'viewer', body: { tier: 'bulk' } });
    await call(api, 'thawSnapshot', 422, { ...snapshot(), body: { tier: 'soon' } });
    await moto.setPollsUntilThawed(1);
    const request = { ...snapshot(), key: 'operator', body: { tier: 'expedited', days: 2 } } as const;
    // The job must not finish before the second request.
    const thaws = openQueue(api.boot.redis, THAWS_QUEUE);
    await thaws.pause();
    const slow = await call(api, 'thawSnapshot', 202, { ...request, body: { tier: 'standard', days: 2 } });
    expect(slow.body.job).toMatchObject({ tier: 'standard' });
    // A faster tier replaces the job's tier.
    const { body } = await call(api, 'thawSnapshot', 202, request);
    expect(body.job).toMatchObject({ tier: 'expedited', days: 2, requestedBy: 'operator' });
    // A slower one does not.
    const again = await call(api, 'thawSnapshot', 202, { ...request, body: { tier: 'bulk' } });
    expect(again.body.job).toMatchObject({ tier: 'expedited', requestedAt: body.job!.requestedAt });
    await thaws.resume();
    await thaws.close();
    const { body: done } = await until(
      () => call(api, 'planThaw', 200, snapshot()),
      ({ body: now }) => now.job?.state === 'completed',
    );
    expect(done).toMatchObject({ readable: true, frozen: { objects: 0 }, thawed: { objects: 2 } });
    const reported = (await events()).filter(([type]) => type === 'thaw.completed');
    expect(reported).toEqual([
      [
        'thaw.completed',
        {
          cluster: 'prod',
          clusterLabels: {},
          store: 'main',
          snapshot: id,
          requestedAt: body.job!.requestedAt,
          objects: 2,
          bytes: done.thawed.bytes,
        },
      ],
    ]);
    const answer = await fetch(`${api.url}/v1/snapshots/${id}/download`, {
      headers: { authorization: `Bearer ${api.tokens.operator}` },
    });
    expect(answer.status).toBe(200);
    expect((await answer.arrayBuffer()).byteLength).toBe(Number(answer.headers.get('content-length')));
  });

  it('are reported as retrieved by a job of the first release that has already requested them', async () => {
    const requestedAt = new Date().toISOString();
    await addUnsigned({ asked: true, requestedAt });
    await until(events, (reported) =>
      reported.some(([type, data]) => type === 'thaw.completed' && data['requestedAt'] === requestedAt),
    );
  });

  it('are requested only once, even if a retrieved copy expires before the others arrive', async () => {
    const storage = await openStorage(deepStore.url);
    const chunks: string[] = [];
    for await (const { name, storageClass } of storage.list('clusters/')) {
      if (storageClass === 'DEEP_ARCHIVE') chunks.push(name);
    }
    expect(chunks).toHaveLength(2);
    // The other chunk is still being retrieved during the job's first two polls.
    await moto.setPollsUntilThawed(4);
    await storage.cold!.thaw(chunks[0]!, { tier: 'bulk', days: 1 });
    while ((await storage.cold!.getRetrievalState(chunks[0]!))?.state !== 'thawed');
    await storage.close();

    let asked = 0;
    counted.plan = ({ method, url }) => {
      if (method === 'POST' && /[?&]restore/.test(url)) asked++;
      return undefined;
    };
    await call(api, 'thawSnapshot', 202, {
      params: { snapshot: deep },
      key: 'operator',
      body: { tier: 'bulk', days: 1 },
    });
    await until(events, (reported) =>
      reported.some(([type, { snapshot: which }]) => type === 'thaw.completed' && which === deep),
    );
    expect(asked).toBe(2);
  });

  it('are upgraded to a faster tier that is requested during the request for a slower one', async () => {
    await (await etcd.createClient()).put('more', randomBytes(1000));
    const params = { snapshot: await deepStore.backUp('old', etcd.endpoints) };
    const ask = (tier: 'standard' | 'bulk') =>
      call(api, 'thawSnapshot', 202, { params, key: 'operator', body: { tier, days: 1 } });
    let isAccepted = false;
    let faster: Promise<undefined> | undefined;
    counted.plan = ({ method, url }) => {
      if (method !== 'POST' || !/[?&]restore/.test(url)) return undefined;
      return (faster ??= ask('standard').then(() => void (isAccepted = true)));
    };
    await ask('bulk');
    const { body } = await until(
      () => call(api, 'planThaw', 200, { params }),
      ({ body: { job } }) => isAccepted && job?.state !== 'running',
    );
    expect(body.job).toMatchObject({ tier: 'standard' });
  });
});

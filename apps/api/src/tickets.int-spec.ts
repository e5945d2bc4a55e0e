import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { viewFile } from '@etcd-kloset/inspect';
import { keys } from '@etcd-kloset/jobs/internal';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, type CallOptions, untilScanned } from './spec-support/call.ts';
import { type KeyName, startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'restore plans and tickets', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  /** Snapshots at revision 3. `shop` also has a change log up to revision 5, and `sold` changed its team afterwards. */
  let ids: Record<'shop' | 'bank' | 'sold', string>;

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start(),
      makeTestStore(),
    ]);
    const { endpoints } = etcd;
    for (const key of ['/a/first', '/b/first']) await etcd.etcdctl(['put', key, 'x']);
    ids = {
      shop: await store.backUp('shop', endpoints, { team: 'red' }),
      bank: await store.backUp('bank', endpoints, { team: 'green' }),
      sold: await store.backUp('sold', endpoints, { team: 'green' }),
    };
    for (const key of ['/a/second', '/a/third']) await etcd.etcdctl(['put', key, 'x']);
    await store.follow('shop', endpoints);
    await etcd.etcdctl(['compact', '5']);
    await store.backUp('sold', endpoints, { team: 'red' });
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(api, 'main');
  });
  afterEach(() => void jest.restoreAllMocks());
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  const plan = (
    query: Record<string, string | number>,
    snapshot = 'latest',
    key: KeyName = 'operator',
  ): CallOptions => ({
    key,
    params: { snapshot },
    query: { cluster: 'shop', ...query },
  });
  const issue = async (body: object, key: KeyName = 'operator'): Promise<string> =>
    (await call(api, 'createTicket', 200, { key, params: { snapshot: ids.shop }, body })).body.ticket;
  const download = (ticket: string, query = ''): Promise<Response> =>
    fetch(`${api.url}/v1/ticket/download${query}`, { headers: { 'x-kloset-ticket': ticket } });

  async function listKeys(response: Response): Promise<string[]> {
    expect(response.status).toBe(200);
    const file = path.join(etcd.folder, 'download.db');
    await writeFile(file, await response.bytes());
    const view = await viewFile(file, { warn: (warning) => expect(warning).toBeUndefined() });
    try {
      const found: string[] = [];
      for await (const block of view.entries()) found.push(...block.map(({ latin1Key }) => latin1Key));
      return found;
    } finally {
      await view.close();
    }
  }

  it('plan and download the newest stored write for `latest`, and only the snapshot for its id', async () => {
    const newest = (await call(api, 'readRestorePlan', 200, plan({}))).body;
    expect(newest).toMatchObject({ snapshot: ids.shop, store: 'main', revision: 5, bumpRevision: 1e9 });
    const request = { key: 'operator', params: { snapshot: 'latest' }, body: { cluster: 'shop' } } as const;
    const { ticket } = (await call(api, 'createTicket', 200, request)).body;
    expect((await download(ticket)).headers.get('content-disposition')).toContain('-at-5');

    const { body } = await call(api, 'readRestorePlan', 200, plan({}, ids.shop));
    expect(body).toMatchObject({ revision: 3, newerChanges: { revision: 5 } });
    expect((await (await download(await issue({}))).bytes()).length).toBe(body.bytes);
  });

  it('leave out the leases that have expired at a given age, also after a replay', async () => {
    const client = await etcd.createClient();
    await client.put('/lock/short', 'x', await client.grantLease(600));
    const snapshot = await store.backUp('locks', etcd.endpoints, {});
    const revision = Number(await client.put('/lock/long', 'x', await client.grantLease(3600)));
    await store.follow('locks', etcd.endpoints);
    const listLocks = async (body: object): Promise<string[]> => {
      const request = { key: 'operator', params: { snapshot }, body: { cluster: 'locks', ...body } } as const;
      const { ticket } = (await call(api, 'createTicket', 200, request)).body;
      return (await listKeys(await download(ticket))).filter((key) => key.startsWith('/lock/'));
    };
    expect(await listLocks({ leaseAgeSeconds: 599 })).toEqual(['/lock/short']);
    expect(await listLocks({ leaseAgeSeconds: 600 })).toEqual([]);
    expect(await listLocks({ revision, leaseAgeSeconds: 600 })).toEqual(['/lock/long']);
    expect(await listLocks({ revision })).toEqual(['/lock/long', '/lock/short']);
  });

  it('resolve a time to a revision that can be planned again', async () => {
    const { body } = await call(api, 'readRestorePlan', 200, plan({ time: 'now' }));
    expect(body).toMatchObject({ snapshot: ids.shop, revision: 5, writtenAt: expect.any(String) as string });
    const again = await call(api, 'readRestorePlan', 200, plan({ revision: 5 }, body.snapshot));
    expect(again.body).toMatchObject({ revision: 5, bytes: body.bytes, verification: body.verification });
  });

  it('bump the revision above one that the store does not know', async () => {
    const { body } = await call(api, 'readRestorePlan', 200, plan({ aboveRevision: 1_000_000_003 }));
    expect(body.bumpRevision).toBe(2e9);
  });

  it.each([
    [{ prefix: '/c/' }, 404, 'look.no-such-key'],
    [{ revision: 99 }, 409, 'moment.ahead'],
    [{ revision: 4, time: 'now' }, 400, 'http.bad-parameter'],
  ] as const)('refuse to plan %j, with status %i and the code %s', async (query, status, code) => {
    expect((await call(api, 'readRestorePlan', status, plan(query))).body.code).toBe(code);
  });

  it('refuse `latest` and `now` after etcd has lost its data, and name the request for its last write', async () => {
    const lost = await EtcdCluster.start();
    try {
      await lost.etcdctl(['put', '/a/first', 'x']);
      const snapshot = await store.backUp('lost', lost.endpoints);
      await lost.etcdctl(['put', '/a/last', 'x']);
      await store.follow('lost', lost.endpoints);
      const member = lost.members[0]!;
      await member.stop();
      await member.removeData();
      await member.start();
      await store.backUp('lost', lost.endpoints);
      for (const query of [plan({ cluster: 'lost' }), plan({ cluster: 'lost', time: 'now' })]) {
        const { body } = await call(api, 'readRestorePlan', 409, query);
        expect(body.detail).toContain('etcd lost its data: lost was at revision 3');
        expect(body.restorePoint).toEqual({ snapshot, time: 'now' });
        expect(body.advice).not.toContain('etcd-kloset recover');
      }
      const { body } = await call(
        api,
        'readRestorePlan',
        200,
        plan({ cluster: 'lost', time: 'now' }, snapshot),
      );
      expect(body).toMatchObject({ snapshot, revision: 3 });
    } finally {
      await lost.stop();
    }
  });

  it('give the holder of a ticket only its revision and its prefix', async () => {
    const ticket = await issue({ revision: 4, prefix: '/a/' });
    expect(await listKeys(await download(ticket))).toEqual(['/a/first', '/a/second']);
    expect(await listKeys(await download(await issue({})))).toEqual(['/a/first', '/b/first']);
    expect((await download(ticket, '?prefix=/b/&revision=5')).status).toBe(400);
    const asKey = await fetch(`${api.url}/v1/snapshots`, { headers: { authorization: `Bearer ${ticket}` } });
    expect(asKey.status).toBe(401);
  });

  it('refuse a missing, changed or expired ticket, and an API key in its place', async () => {
    const ticket = await issue({});
    const [shop, narrow] = [ticket, await issue({ prefix: '/a/' })].map((each) => each.split('.'));
    for (const wrong of ['', narrow!.with(3, shop![3]!).join('.'), api.tokens.admin])
      expect((await download(wrong)).status).toBe(401);
    jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 16 * 60_000);
    const expired = await issue({});
    jest.restoreAllMocks();
    const { body } = await call(api, 'downloadWithTicket', 401, { headers: { 'x-kloset-ticket': expired } });
    expect(body.code).toBe('auth.unauthenticated');
  });

  it('record who asked for a ticket and who approved it, but never the ticket', async () => {
    const request = { revision: 4, prefix: '/a/', purpose: 'RestoreRun shop/undo', approvedBy: 'alice' };
    const ticket = await issue(request);
    await (await download(ticket)).bytes();
    const { client, prefix } = api.boot.redis;
    const events = (await client.xrange(keys.events(prefix), '-', '+')).map(([, fields]) => fields);
    const issued = events.findLast((fields) => fields[1] === 'ticket.issued')!;
    expect(JSON.parse(issued[5]!)).toMatchObject({
      data: { ...request, requestedBy: 'operator', cluster: 'shop', snapshot: ids.shop },
    });
    expect(JSON.stringify([events, api.lines])).not.toContain(ticket);
  });

  it('let a team restore its own cluster that is no longer registered', async () => {
    await call(api, 'readRestorePlan', 200, plan({ time: 'now' }, 'latest', 'red-operator'));
    const ticket = await issue({ cluster: 'shop' }, 'red-operator');
    expect(await listKeys(await download(ticket))).toEqual(['/a/first', '/b/first']);
  });

  it('show a team the labels of its own unregistered snapshots only', async () => {
    const read = (cluster: string): CallOptions => plan({ cluster }, 'latest', 'red-operator');
    expect((await call(api, 'readSnapshot', 200, read('shop'))).body.labels).toEqual({ team: 'red' });
    await call(api, 'readSnapshot', 404, read('bank'));
  });

  it('refuse a ticket with the users of another team’s snapshot', async () => {
    const body = { cluster: 'shop', usersFrom: { cluster: 'bank', snapshot: ids.bank } };
    await call(api, 'createTicket', 404, { key: 'red-operator', params: { snapshot: ids.shop }, body });
  });

  it('hide the snapshots of another team, also under the name of an own cluster', async () => {
    const key = 'red-operator';
    for (const [snapshot, cluster] of [
      ['latest', 'bank'],
      [ids.bank, 'bank'],
      [ids.bank, 'shop'],
      [ids.sold, 'sold'],
    ] as const) {
      const planned = await call(api, 'readRestorePlan', 404, plan({ cluster }, snapshot, key));
      const issued = await call(api, 'createTicket', 404, { key, params: { snapshot }, body: { cluster } });
      expect([planned.body.code, issued.body.code]).toEqual(['snapshot.not-found', 'snapshot.not-found']);
    }
  });

  it('hide an earlier owner’s snapshot that a revision resolves to', async () => {
    const query = { cluster: 'sold', revision: 3 };
    expect((await call(api, 'readRestorePlan', 200, plan(query))).body.snapshot).toBe(ids.sold);
    await call(api, 'readRestorePlan', 404, plan(query, 'latest', 'red-operator'));
    await call(api, 'createTicket', 404, {
      key: 'red-operator',
      params: { snapshot: 'latest' },
      body: query,
    });
  });
});

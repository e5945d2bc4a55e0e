import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { readFileAuthState } from '@etcd-kloset/restore';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { type RestorePlanView } from './contract/routes/restore-tickets.ts';
import { call, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const AUTH = { user: 'root', password: 'secret' };

// The tests build on each other, as the life of one shared etcd.
await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'a plan for a live cluster', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  /** Taken before authentication was enabled. */
  let first: string;
  /** Taken with the users `root` and `alpha`. */
  let second: string;
  let third: string;

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ flags: ['--bcrypt-cost=4'] }),
      makeTestStore(),
    ]);
    for (const key of ['/a/changed', '/a/deleted', '/a/same', '/b/other'])
      await etcd.etcdctl(['put', key, 'old']);
    first = await backUp();
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(api, 'main');
    const credentials = { password: AUTH.password };
    const body = { store: 'main', endpoints: etcd.endpoints, auth: { user: 'root' }, credentials };
    await call(api, 'putCluster', 201, { key: 'admin', params: { cluster: 'shared' }, body });
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  const backUp = (): Promise<string> => store.backUp('shared', etcd.endpoints, {}, AUTH);
  const asRoot = (line: string): Promise<unknown> => etcd.etcdctl(['--user=root:secret', ...line.split(' ')]);
  const plan = async (snapshot: string, query: Record<string, string>): Promise<RestorePlanView> => {
    const options = { params: { snapshot }, query: { cluster: 'shared', into: 'shared', ...query } };
    return (await call(api, 'readRestorePlan', 200, { key: 'operator', ...options })).body;
  };
  const planUsers = async (
    snapshot: string,
    users: string,
  ): Promise<NonNullable<RestorePlanView['authentication']>> =>
    (await plan(snapshot, { users })).authentication!;

  /** Returns the setting and the users of the file that a ticket for this plan downloads. */
  async function download(snapshot: string, users: string): Promise<unknown[]> {
    const { usersFrom } = await planUsers(snapshot, users);
    const options = { params: { snapshot }, body: { usersFrom } };
    const { ticket } = (await call(api, 'createTicket', 200, { key: 'operator', ...options })).body;
    const response = await fetch(`${api.url}/v1/ticket/download`, { headers: { 'x-kloset-ticket': ticket } });
    const file = path.join(etcd.folder, 'download.db');
    await writeFile(file, await response.bytes());
    const state = await readFileAuthState(file);
    return [state.enabled, ...state.users.map(({ name }) => name)];
  }

  it('counts the keys that a tenant’s restore would change', async () => {
    for (const key of ['/a/changed', '/a/added', '/a/added-too', '/b/other'])
      await etcd.etcdctl(['put', key, 'new']);
    await etcd.etcdctl(['del', '/a/deleted']);
    expect((await plan(first, { prefix: '/a/' })).changes).toEqual({
      created: 1,
      overwritten: 1,
      deleted: 2,
    });
  });

  it('has nothing to warn about if the cluster never had users', async () => {
    expect(await planUsers(first, 'current')).toEqual({
      enabled: false,
      live: 'disabled',
      needsBackup: false,
      summary: 'authentication is off',
      warnings: [],
    });
  });

  it('needs a backup after authentication was enabled, and refuses the snapshot’s setting', async () => {
    for (const line of [
      'user add root:secret',
      'user grant-role root root',
      'user add alpha:a',
      'auth enable',
    ])
      await etcd.etcdctl(line.split(' '));
    expect(await planUsers(first, 'current')).toMatchObject({
      enabled: true,
      live: 'enabled',
      needsBackup: true,
    });
    expect((await planUsers(first, 'snapshot')).refusal).toContain('would turn it off');
  });

  it('restores an old snapshot with the live users once they are backed up', async () => {
    second = await backUp();
    expect(await planUsers(first, 'current')).toMatchObject({
      needsBackup: false,
      usersFrom: { snapshot: second },
    });
    expect(await download(first, 'current')).toEqual([true, 'alpha', 'root']);
  });

  it('names the users that differ from the snapshot', async () => {
    for (const line of ['user delete alpha', 'user add beta:b']) await asRoot(line);
    expect(await planUsers(second, 'current')).toMatchObject({
      needsBackup: true,
      warnings: [expect.stringMatching(/are not restored: "alpha"$/)],
    });
    expect((await planUsers(second, 'snapshot')).warnings).toContainEqual(
      expect.stringMatching(/removed: "beta"$/),
    );
    third = await backUp();
    expect(await download(second, 'current')).toEqual([true, 'beta', 'root']);
    expect(await download(second, 'snapshot')).toEqual([true, 'alpha', 'root']);
  });

  it('turns authentication off on request, with a warning', async () => {
    expect((await planUsers(second, 'none')).warnings).toEqual([expect.stringContaining('turned off')]);
    expect(await download(second, 'none')).toEqual([false]);
  });

  it('takes the users of the newest backup while etcd is down, and says so', async () => {
    await etcd.members[0]!.kill();
    expect(await planUsers(first, 'current')).toMatchObject({
      enabled: true,
      live: 'unknown',
      usersFrom: { snapshot: third },
      warnings: [
        expect.stringContaining(`come from the later snapshot ${third}`),
        expect.stringContaining(`after the snapshot ${third} may be lost`),
      ],
    });
    expect((await planUsers(first, 'snapshot')).refusal).toContain('would turn it off');
    const { changes, warnings } = await plan(first, { prefix: '/a/' });
    expect([changes, warnings]).toEqual([undefined, [expect.stringContaining('cannot be compared')]]);
  });

  it('keeps authentication on after etcd has restarted empty and was backed up', async () => {
    await etcd.members[0]!.removeData();
    await etcd.members[0]!.start();
    await etcd.etcdctl(['put', '/new', 'x']);
    await backUp();
    expect(await download(first, 'current')).toEqual([true, 'beta', 'root']);
    expect((await planUsers(first, 'current')).warnings).toEqual([
      expect.stringContaining(`come from the later snapshot ${third}`),
      expect.stringContaining('turns it on'),
    ]);
  });
});

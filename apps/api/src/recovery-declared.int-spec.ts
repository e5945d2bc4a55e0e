import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);
const CLUSTER = 'berlin.payments.prod-1';

await describeWith(tools, 'the recovery commands of a StatefulSet', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  let snapshot: string;
  let undeclared: string;

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start(),
      makeTestStore(),
    ]);
    const [id] = (await etcd.etcdctl(['member', 'list'])).stdout.split(',');
    await etcd.etcdctl([
      'member',
      'update',
      id!,
      '--peer-urls=https://etcd-0.etcd-discovery.payments.svc:2380',
    ]);
    for (const value of ['one', 'two']) await etcd.etcdctl(['put', 'app/config', value]);
    snapshot = await store.backUp(CLUSTER, etcd.endpoints, { 'etcd-kloset.io/declared-by': 'controller' });
    undeclared = await store.backUp('payments.other', etcd.endpoints);
    api = await startTestApi({ redisUrl: redis.url, stores: { main: { ...store, withOwner: false } } });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  async function readFirstProcedure(reference: string, query: Record<string, string | number> = {}) {
    const { body } = await call(api, 'readRecovery', 200, {
      key: 'viewer',
      params: { snapshot: reference },
      query,
    });
    return body.ways[0]!;
  }

  it('begin with a filled-in RestoreRun if the controller declared the cluster', async () => {
    const { name, steps } = await readFirstProcedure(snapshot, { revision: 2 });
    expect(name).toBe('restore-run');
    expect(steps[0]).toMatchObject({ on: 'elsewhere', hosts: [] });
    expect(steps[0]!.next).toContain('management cluster berlin');
    expect(steps[0]!.command).toContain(
      [
        '  namespace: "payments"',
        'spec:',
        '  from:',
        `    cluster: "${CLUSTER}"`,
        '    store: "main"',
        `    snapshot: "${snapshot}"`,
        '    revision: 2',
        '  into:',
        '    statefulSet: "etcd"',
      ].join('\n'),
    );
  });

  it('pass on a time that the API cannot resolve', async () => {
    const { steps } = await readFirstProcedure('latest', {
      cluster: CLUSTER,
      time: '2026-11-24T15:05+01:00',
    });
    expect(steps[0]!.command).toContain('snapshot: "latest"\n    time: "2026-11-24T14:05:00.000Z"\n');
  });

  it('have no RestoreRun if the controller did not declare the cluster', async () => {
    expect((await readFirstProcedure(undeclared)).name).toBe('ssh');
  });
});

import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { call } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

await describeWith(requireRedis(), 'a request with an unknown field', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  const params = { cluster: 'shop' };
  const definition = { store: 'main', endpoints: ['127.0.0.1:1'] };

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  it.each([
    [{ rpo: '2h' }, '"rpo" is unknown (use objectiveSeconds, a number of seconds)'],
    [{ follow: '1m' }, '(use followSeconds'],
    [{ fullEvery: '24h' }, '(use fullEverySeconds'],
    [
      { schedule: { cron: '17 * * * *', jitter: '10m' } },
      'body.schedule: "jitter" is unknown (use jitterSeconds',
    ],
    [{ lables: {} }, '(use labels)'],
    [{ colour: 'red' }, 'the known names are '],
  ])('is told the right name for %j in a cluster', async (fields, detail) => {
    const { body } = await call(api, 'putCluster', 422, { params, body: { ...definition, ...fields } });
    expect(body.detail).toContain(detail);
  });

  it('is told the right name in a patch, in a backup request and in a query', async () => {
    const patch = await call(api, 'patchCluster', 422, { params, body: { rpo: '2h' } });
    expect(patch.body.detail).toContain('use objectiveSeconds');
    const backup = await call(api, 'requestBackup', 422, { params, body: { keepFor: '7d' } });
    expect(backup.body.detail).toContain('use keepForSeconds');
    const query = await call(api, 'requestBackup', 400, { params, query: { waitSeconds: 5 } });
    expect(query.body.detail).toContain('(use wait)');
  });
});

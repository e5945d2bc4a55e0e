import { type ConfigurationInput } from '@etcd-kloset/platform';
import {
  ACCESS_DENIED,
  describeWith,
  HttpFaults,
  MinioServer,
  RedisServer,
  requireMinio,
  requireRedis,
} from '@etcd-kloset/testing';
import { call, until, untilScanned } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireMinio()]);

await describeWith(
  tools,
  "if the bucket refuses one cluster's definition",
  ([redisProgram, minioProgram]) => {
    const environment = { ...process.env };
    let redis: RedisServer;
    let minio: MinioServer;
    let http: HttpFaults;
    let store: TestStore;
    let api: TestApi;
    let refusedFolder: string;

    const start = async (config?: ConfigurationInput): Promise<void> => {
      api = await startTestApi({ redisUrl: redis.url, stores: { main: store }, storeScanMs: 500, config });
      await untilScanned(api, 'main');
    };
    const listNames = async (): Promise<string[]> =>
      (await call(api, 'listClusters', 200)).body.items.map(({ name }) => name);
    const untilProblem = async (code: string) => {
      const { body } = await until(
        () => call(api, 'listOpenProblems', 200),
        (answer) => answer.body.items.some((each) => each.code === code),
      );
      return body.items.filter(({ severity }) => severity === 'critical').flatMap(({ clusters }) => clusters);
    };

    beforeAll(async () => {
      [redis, minio] = await Promise.all([RedisServer.start(redisProgram), MinioServer.start(minioProgram)]);
      Object.assign(process.env, minio.credentials);
      await minio.makeBucket('backups');
      http = await HttpFaults.start(minio.endpoint);
      store = await makeTestStore(
        `s3://backups?region=us-east-1&endpoint=${encodeURIComponent(http.endpoint)}`,
      );
      await start();
      for (const cluster of ['unlucky', 'other']) {
        const body = { store: 'main', endpoints: ['http://127.0.0.1:1'], suspended: true };
        await call(api, 'putCluster', 201, { params: { cluster }, body });
        await putRecords(store, cluster, [{ time: new Date() }]);
      }
      await api.close();
      await store.asOwner('unlucky', ({ id }) => Promise.resolve((refusedFolder = `/${id}/config/`)));
      http.plan = ({ method, url }) =>
        method === 'GET' && url.includes(refusedFolder) ? ACCESS_DENIED : undefined;
    });
    afterEach(() => api.close());
    afterAll(async () => {
      await http.close();
      await Promise.all([redis.stop(), minio.stop()]);
      store.remove();
      for (const name of Object.keys(minio.credentials))
        if (environment[name] === undefined) Reflect.deleteProperty(process.env, name);
        else process.env[name] = environment[name];
    });

    it('the cluster stays listed, and only it has a problem', async () => {
      await start();
      await api.boot.registry.rebuildCache();
      expect(await listNames()).toEqual(['other', 'unlucky']);
      expect(new Set(await untilProblem('cluster.left-out'))).toEqual(new Set(['unlucky']));
      const change = await call(api, 'patchCluster', 503, { params: { cluster: 'unlucky' }, body: {} });
      expect(change.body.code).toBe('cluster.unreadable');
    });

    it('the other clusters work after Redis has lost its data, and the cluster returns with its object', async () => {
      await redis.stop();
      redis = await RedisServer.start(redisProgram);
      await start();
      expect(new Set(await untilProblem('cluster.left-out'))).toEqual(new Set(['unlucky']));
      expect(await listNames()).toEqual(['other']);
      await call(api, 'requestBackup', 202, { params: { cluster: 'other' } });
      http.plan = () => undefined;
      await api.boot.registry.rebuildCache();
      expect(await listNames()).toEqual(['other', 'unlucky']);
    });

    it('a cluster whose state cannot be read has a problem, and the store stays available', async () => {
      await redis.stop();
      redis = await RedisServer.start(redisProgram);
      await putRecords(store, 'from-file', [{ time: new Date() }]);
      await store.asOwner('from-file', ({ id }) => Promise.resolve((refusedFolder = `${id}/`)));
      http.plan = ({ url }) => (decodeURIComponent(url).includes(refusedFolder) ? ACCESS_DENIED : undefined);
      await start({ clusters: { 'from-file': { store: 'main', endpoints: ['http://127.0.0.1:1'] } } });
      expect(new Set(await untilProblem('store.damaged'))).toEqual(new Set(['from-file']));
    });
  },
);

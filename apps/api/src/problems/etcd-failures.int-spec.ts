import { randomUUID } from 'node:crypto';
import { mock } from 'node:test';
import { recordFailedBackup } from '@etcd-kloset/jobs/internal';
import { listJournal } from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, until, untilScanned } from '../spec-support/call.ts';
import { putRecords } from '../spec-support/put-records.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';

const SCHEDULE = { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *` };

await describeWith(
  Promise.all([requireRedis(), requireEtcd()]),
  'an API that has just started',
  ([program]) => {
    let redis: RedisServer;
    let store: TestStore;
    let api: TestApi;

    beforeAll(async () => {
      [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
      api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
      await untilScanned(api, 'main');
    });
    afterEach(() => mock.timers.reset());
    afterAll(async () => {
      await api.close();
      await redis.stop();
      store.remove();
    });

    async function addBackedUpCluster(cluster: string, settings: object): Promise<void> {
      const body = { store: 'main', endpoints: [], schedule: SCHEDULE, ...settings };
      await call(api, 'putCluster', 201, { params: { cluster }, body });
      const [snapshot] = await putRecords(store, cluster, [{ time: new Date() }]);
      await call(api, 'readSnapshot', 200, { params: { snapshot: snapshot! }, query: { cluster } });
    }

    const listTitles = async (cluster: string): Promise<string[]> =>
      (await call(api, 'listOpenProblems', 200)).body.items.flatMap(({ title, clusters, severity }) =>
        severity === 'critical' && clusters.includes(cluster) ? title : [],
      );

    it('reports a scheduled backup only if it still fails after 90 seconds, and stores its last cause', async () => {
      const etcd = await EtcdCluster.start();
      try {
        const names = ['restarted', 'broken'];
        for (const name of names) await addBackedUpCluster(name, { endpoints: etcd.endpoints });
        const startMs = Date.now();
        const fail = (cluster: string, second: number, code: string): Promise<void> => {
          const at = new Date(startMs + second * 1000).toISOString();
          const error = { code, message: 'It failed.' };
          return recordFailedBackup(api.boot.redis, 'main', {
            cluster,
            backup: randomUUID(),
            at,
            error,
            failingSince: at,
          });
        };
        for (const second of [1, 45, 90])
          for (const name of names) await fail(name, second, 'etcd.unreachable');
        await fail('broken', 91, 'etcd.unreachable');
        await until(
          () => listTitles('broken'),
          (titles) => titles.includes('Backup failed: etcd does not answer'),
        );
        expect(await listTitles('restarted')).toEqual([]);

        const countStored = async (cluster: string): Promise<number> => {
          let count = 0;
          await store.asOwner(cluster, async (opened) => {
            count = (await listJournal(opened)).filter(({ type }) => type === 'failure').length;
          });
          return count;
        };
        await until(
          () => countStored('broken'),
          (count) => count === 1,
        );
        await fail('broken', 92, 'etcd.auth');
        await until(
          () => countStored('broken'),
          (count) => count === 2,
        );
        expect(await countStored('restarted')).toBe(0);
      } finally {
        await etcd.stop();
      }
    });

    it('warns of a dead member, but not of one that only the API cannot reach', async () => {
      const etcd = await EtcdCluster.start({ members: 3 });
      try {
        await etcd.members[2]!.stop();
        await addBackedUpCluster('degraded', { endpoints: etcd.endpoints.slice(0, 1), onlyEndpoints: true });
        mock.timers.enable({ apis: ['Date'], now: Date.now() });
        const causes = await until(
          async () => {
            mock.timers.tick(2000);
            const { items } = (await call(api, 'listOpenProblems', 200)).body;
            return items.flatMap(({ code, cause }) => (code === 'etcd.member-down' ? cause : []));
          },
          ({ length }) => length > 0,
          { maxExtraPauseMs: 0 },
        );
        expect(causes).toEqual([`The etcd member ${etcd.members[2]!.name} does not answer.`]);
      } finally {
        await etcd.stop();
      }
    });

    it('reports an etcd that it has never reached, and one that rejects the password', async () => {
      const [stopped, locked] = await Promise.all([EtcdCluster.start(), EtcdCluster.start({ auth: true })]);
      try {
        await stopped.members[0]!.stop();
        await addBackedUpCluster('stopped', { endpoints: stopped.endpoints });
        const login = { auth: { user: 'root' }, credentials: { password: 'outdated' } };
        await addBackedUpCluster('locked', { endpoints: locked.endpoints, ...login });
        mock.timers.enable({ apis: ['Date'], now: Date.now() });
        const titles = await until(
          async () => {
            mock.timers.tick(2000);
            return [...(await listTitles('stopped')), ...(await listTitles('locked'))];
          },
          ({ length }) => length >= 2,
          { maxExtraPauseMs: 0 },
        );
        expect(titles).toEqual([
          'etcd unavailable: no member answers',
          'Next backup would fail: etcd rejects the credentials',
        ]);
      } finally {
        await Promise.all([stopped.stop(), locked.stop()]);
      }
    });
  },
);

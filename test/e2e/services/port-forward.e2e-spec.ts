import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  EtcdCluster,
  type ForwardedControlPlane,
  requireKubeApiserver,
  requireRedis,
  startForwardedControlPlane,
} from '@etcd-kloset/testing';
import { runJson } from '../support/command.ts';
import { eventually } from '../support/eventually.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

await describeWith(
  Promise.all([requireRedis(), requireKubeApiserver()]),
  'a Kubernetes cluster that the services reach through its API server',
  ([redisServer, apiserverProgram]) => {
    let etcd: EtcdCluster;
    let controlPlane: ForwardedControlPlane;
    let system: TestSystem;
    let api: ReturnType<typeof clientOf>;

    beforeAll(async () => {
      [etcd, system] = await Promise.all([
        EtcdCluster.start({ members: 3, tls: 'mutual' }),
        TestSystem.start({ redisServer, stores: ['main'] }),
      ]);
      [controlPlane] = await Promise.all([
        startForwardedControlPlane(apiserverProgram, etcd),
        system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower']),
      ]);
      api = clientOf(system);
    });
    afterAll(async () => {
      await system.stop();
      await controlPlane.stop();
      await etcd.stop();
    });

    /** `allowedEndpoints` rules out every direct connection. */
    const connection = () => ({
      endpoints: etcd.endpoints,
      allowedEndpoints: [new URL(controlPlane.portForward.server).host],
      portForward: controlPlane.portForward,
      credentials: controlPlane.credentials,
    });

    const waitUntilFollowed = (cluster: string, revision: number): Promise<void> =>
      eventually(`the follower has stored revision ${revision}`, 120_000, async () => {
        const { status } = await bodyOf(api.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } }));
        return (status.followed?.revision ?? 0) >= revision ? undefined : JSON.stringify(status);
      });

    /** Creates, updates and deletes objects, and compacts some of that history, as the API server does every five minutes. */
    async function changeAndCompact(prefix: string, followedCluster: string | undefined): Promise<number> {
      const { client } = controlPlane.apiserver;
      for (const name of ['a', 'b', 'c'])
        await client.create(CONFIG_MAPS, { metadata: { name: prefix + name } });
      await client.delete(`${CONFIG_MAPS}/${prefix}a`);
      const { metadata } = await client.mergePatch(`${CONFIG_MAPS}/${prefix}b`, { data: { version: '2' } });
      const last = await client.mergePatch(`${CONFIG_MAPS}/${prefix}c`, { data: { version: '2' } });
      // A follower that has not yet received the compacted revisions would report a gap.
      if (followedCluster !== undefined)
        await waitUntilFollowed(followedCluster, Number(last.metadata.resourceVersion));
      await (await etcd.createClient()).compact(BigInt(metadata.resourceVersion!), true);
      return Number(last.metadata.resourceVersion);
    }

    it('passes the connection test, which names the field of a wrong token', async () => {
      const body = { ...connection(), followSeconds: 1 };
      const result = await bodyOf(api.POST('/v1/connection-tests', { body }));
      expect(result).toMatchObject({ reachable: true, quorum: true, members: { length: 3 } });
      expect(result.diagnosis).toBeUndefined();
      const credentials = { ...body.credentials, apiServerToken: 'wrong' };
      expect(
        await bodyOf(api.POST('/v1/connection-tests', { body: { ...body, credentials } })),
      ).toMatchObject({
        diagnosis: { code: 'etcd.api-server-denied', field: 'credentials.apiServerToken' },
      });
    });

    it.each([
      { cluster: 'without-change-log', followSeconds: undefined },
      { cluster: 'with-change-log', followSeconds: 1 },
    ])(
      'gets verified incremental snapshots across compactions: $cluster',
      async ({ cluster, followSeconds }) => {
        const params = { path: { cluster } };
        const body = { ...connection(), store: 'main', fullEverySeconds: 86_400, followSeconds };
        await bodyOf(api.PUT('/v1/clusters/{cluster}', { params, body }));
        const { folder, identityFile } = system.stores['main']!;
        const store = ['--cluster', cluster, '--store', folder, '--key-file', identityFile];
        const full = await backupThroughApi(system, cluster);
        expect(full).toMatchObject({ proof: 'proven', warnings: [] });
        for (const round of ['first', 'second']) {
          const revision = await changeAndCompact(
            `${cluster}-${round}`,
            followSeconds === undefined ? undefined : cluster,
          );
          const incremental = await backupThroughApi(system, cluster);
          expect(incremental).toMatchObject({ proof: 'proven', warnings: [] });
          expect(incremental.revision).toBeGreaterThanOrEqual(revision);
          expect(await runJson(['show', incremental.snapshot, ...store])).toMatchObject({
            full: full.snapshot,
          });
        }
      },
    );
  },
);

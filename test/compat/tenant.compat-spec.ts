import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  type ApiObject,
  describeWith,
  type EtcdClient,
  EtcdCluster,
  KubeApiserver,
  requireEtcd,
  requireKubeApiserver,
  RestoredEtcd,
} from '@etcd-kloset/testing';
import { runCommand, runJson } from '../e2e/support/command.ts';
import { allObjects } from './support/all-objects.ts';
import { Informer } from './support/informer.ts';
import { BUILT_IN, CONFIG_MAPS, DEPLOYMENTS } from './support/kube-objects.ts';

const TENANT = '/tenant-a/';
const EVENT = 'events/shop/web';
/** More keys than etcd accepts in one transaction. */
const MANY = 200;

await describeWith(
  Promise.all([requireEtcd('3.5'), requireKubeApiserver()]),
  'a kube-apiserver that shares its etcd with other tenants',
  ([tools, program]) => {
    let folder: string;
    let shared: EtcdCluster;
    let etcd: EtcdClient;
    let kube: KubeApiserver;
    let owner: string[];
    /**
     * The tenant's objects before the bad writes. `state` holds the CLI arguments that select that revision.
     */
    let past: Record<string, ApiObject>;
    let state: string[];

    const start = (endpoint: string): Promise<KubeApiserver> =>
      KubeApiserver.start(program, { etcd: [endpoint], etcdPrefix: TENANT });

    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-tenant-'));
      shared = await EtcdCluster.start({ fsync: false });
      etcd = await shared.createClient();
      kube = await start(shared.endpoints[0]!);
      const { client } = kube;
      for (const [place, object] of BUILT_IN) await client.create(place, object);
      for (let at = 0; at < MANY; at++)
        await client.create(CONFIG_MAPS, { metadata: { name: `many-${at}` } });
      const { kvs } = await etcd.range(`${TENANT}namespaces/shop`);
      await etcd.put('/tenant-b/namespaces/shop', kvs[0]!.value);
      past = await allObjects(client);
      state = ['latest', '--prefix', TENANT, '--revision', String((await etcd.range(TENANT)).revision)];

      await client.create(DEPLOYMENTS.replace('deployments', 'statefulsets'), {
        metadata: { name: 'unwanted' },
        spec: past[`/apis/apps/v1/deployments shop/web`]!['spec'],
      });
      await client.delete(`${DEPLOYMENTS}/web`);
      await client.delete(CONFIG_MAPS);
      await etcd.delete(`${TENANT}${EVENT}`);
      const [store, identity] = [path.join(folder, 'store'), path.join(folder, 'identity')];
      await runJson(['init', store, '--generate-identity', identity]);
      owner = ['--store', store, '--key-file', identity, '--cluster', 'shared'];
      await runJson(['backup', ...owner, '--endpoints', shared.endpoints[0]!]);
    });
    afterAll(async () => {
      await kube.stop();
      await shared.stop();
      await rm(folder, { recursive: true, force: true });
    });

    it('has its objects exported only if its prefix is given', async () => {
      const exportTo = (name: string, ...words: readonly string[]) =>
        runCommand(['export', 'latest', ...words, ...owner, '--output', path.join(folder, name), '--json']);
      expect(await exportTo('all', '-n', 'shop')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('/tenant-a/, /tenant-b/') as string,
      });
      expect((await exportTo('own', TENANT, '-n', 'shop')).code).toBe(0);
    });

    it('serves every object again after a write-back while it was stopped, and clients relist', async () => {
      const informer = new Informer(CONFIG_MAPS);
      await informer.list(kube.client);
      await kube.stop();
      const all = ['--overwrite', '--delete-extra', '--bypass-api-server', '--yes'];
      await runJson(['write-back', ...state, ...all, ...owner, '--endpoints', shared.endpoints[0]!]);
      // The event must have a lease, or it would never expire.
      expect((await etcd.range(`${TENANT}${EVENT}`)).kvs[0]!.lease).not.toBe(0n);

      kube = await start(shared.endpoints[0]!);
      expect(withoutResourceVersions(await allObjects(kube.client))).toEqual(withoutResourceVersions(past));
      await expect(informer.watch(kube.client)).rejects.toMatchObject({ code: 410 });
    });

    it('serves every object after its keys are restored to a separate etcd', async () => {
      const file = path.join(folder, 'tenant-a.db');
      await runJson(['restore', ...state, ...owner, '--output', file]);
      const own = await RestoredEtcd.fromFile(tools, file, [
        '--bump-revision=1000000000',
        '--mark-compacted',
      ]);
      const moved = await start(own.member.endpoint);
      try {
        expect(await allObjects(moved.client)).toEqual(past);
        const { metadata } = await moved.client.create(CONFIG_MAPS, { metadata: { name: 'after' } });
        expect(Number(metadata.resourceVersion)).toBeGreaterThan(1_000_000_000);
      } finally {
        await moved.stop();
        await own.stop();
      }
    });
  },
);

/** Blanks each resourceVersion, because written-back objects get a new one. */
function withoutResourceVersions(objects: Record<string, ApiObject>): Record<string, ApiObject> {
  const entries = Object.entries(objects).map(([name, { metadata, ...rest }]): [string, ApiObject] => [
    name,
    { ...rest, metadata: { ...metadata, resourceVersion: '' } },
  ]);
  return Object.fromEntries(entries);
}

import { readdir, rename } from 'node:fs/promises';
import { hostname } from 'node:os';
import path from 'node:path';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call, untilScanned } from './spec-support/call.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'the recovery commands', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let api: TestApi;
  let params: { readonly snapshot: string };

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
    ]);
    await etcd.etcdctl(['put', 'app/config', 'one']);
    params = { snapshot: await store.backUp("it's prod", etcd.endpoints) };
    api = await startTestApi({ redisUrl: redis.url, stores: { main: { ...store, withOwner: false } } });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
  });

  it('name the store, its owner keys, the cluster and the snapshot, even if the API has no owner key', async () => {
    const { body } = await call(api, 'readRecovery', 200, { key: 'operator', params });
    expect(body).toMatchObject({
      snapshot: params.snapshot,
      distribution: 'etcd',
      certain: true,
      store: { name: 'main', kind: 'local', address: store.url, machine: hostname() },
    });
    expect(body.store.keys).toMatchObject([{ opensWith: 'identity' }]);
    const commands = body.ways[0]!.steps.map(({ command }) => command);
    expect(commands).toContainEqual(
      expect.stringMatching(
        `^etcd-kloset recover ${params.snapshot} --ssh \\S+ --store ${store.url} --store-id \\w+ --key-file `,
      ),
    );
    expect(commands.at(-1)).toContain(String.raw`--cluster 'it'\''s prod'`);
    // A single-member cluster has no steps for other hosts.
    expect(body.ways.flatMap(({ steps }) => steps).filter(({ on }) => on === 'others')).toEqual([]);
  });

  it('use the requested distribution and host', async () => {
    const query = { distribution: 'k3s', host: '10.0.0.9' } as const;
    const { body } = await call(api, 'readRecovery', 200, { key: 'operator', params, query });
    expect(body.hosts[0]).toEqual({ name: '10.0.0.9', address: '10.0.0.9' });
    const commands = body.ways[1]!.steps.map(({ command }) => command).join('\n');
    expect(commands).toContain("'server: https://10.0.0.9:6443'");
    expect(commands).toContain(`-${params.snapshot} --etcd-s3=false`);
  });

  it('leave it to the CLI to find the snapshot for a point in time', async () => {
    const query = { time: '2026-11-24T15:05+01:00', cluster: "it's prod", key: 'app/config' };
    const latest = { key: 'operator', params: { snapshot: 'latest' }, query } as const;
    const { commands } = (await call(api, 'readLookCommands', 200, latest)).body;
    const { key: _key, ...ofCluster } = query;
    const { ways } = (await call(api, 'readRecovery', 200, { ...latest, query: ofCluster })).body;
    const recover = ways[0]!.steps.find(({ command }) => command.startsWith('etcd-kloset recover'))!.command;
    expect(recover).toMatch(/^etcd-kloset recover latest .* --time 2026-11-24T14:05:00\.000Z/);
    expect(commands.value).toMatch(/^etcd-kloset get latest app\/config --time 2026-11-24T14:05:00\.000Z /);
  });

  it('come with a warning as soon as the snapshot lacks an object, without a check or a repair', async () => {
    const readWarnings = async () =>
      (await call(api, 'readRecovery', 200, { key: 'viewer', params })).body.warnings;
    const files = await readdir(store.url, { recursive: true, withFileTypes: true });
    const { parentPath, name } = files.find((each) => each.isFile() && each.parentPath.includes('chunks'))!;
    const [chunk, elsewhere] = [path.join(parentPath, name), path.join(store.url, '..', name)];
    await rename(chunk, elsewhere);
    const warnings = await readWarnings();
    await rename(elsewhere, chunk);
    expect(warnings).toEqual([expect.stringContaining(`Snapshot ${params.snapshot} cannot be restored`)]);
    expect(await readWarnings()).toEqual([]);
  });

  it('hide the address of the store from viewers', async () => {
    const recovery = await call(api, 'readRecovery', 200, { key: 'viewer', params });
    const query = { key: 'app/config', beforeRevision: 1 };
    const look = await call(api, 'readLookCommands', 200, { key: 'viewer', params, query });
    for (const { body } of [recovery, look]) {
      expect(body.store).toEqual({ name: 'main', kind: 'local' });
      expect(JSON.stringify(body)).toContain('--store STORE ');
      expect(JSON.stringify(body)).not.toContain(store.url);
    }
    const { manifest, diff } = look.body.commands;
    expect(manifest).toMatch(new RegExp(`^etcd-kloset get ${params.snapshot} app/config --manifest `));
    expect(diff).toMatch(new RegExp(`^etcd-kloset diff ${params.snapshot}@1 ${params.snapshot} app/config `));
  });
});

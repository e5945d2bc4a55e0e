import { existsSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, EtcdCluster, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { runJson } from '../e2e/support/command.ts';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { fillRandom } from '../e2e/support/services/fill-random.ts';
import { storeArguments } from '../e2e/support/services/test-store.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';

const MIB = 1024 * 1024;

await describeWith(requireEtcd('3.5'), 'a storage writer that is killed during replication', () => {
  let folder: string;
  let etcd: EtcdCluster;
  let system: TestSystem;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-copies-'));
    etcd = await EtcdCluster.start();
    await fillRandom(await etcd.createClient(), 120 * MIB);
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      stores: ['main', 'offsite'],
      places: {
        main: { url: path.join(folder, 'main'), configuration: { replicateTo: ['offsite'] } },
        offsite: { url: path.join(folder, 'offsite'), like: 'main' },
      },
      configuration: { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } },
    });
  });
  afterAll(async () => {
    await system.stop();
    await etcd.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const objectsIn = (store: string, kind: string): string[] => {
    const clusters = path.join(folder, store, 'clusters');
    if (!existsSync(clusters)) return [];
    return readdirSync(clusters, { recursive: true, encoding: 'utf8' }).filter((name) =>
      new RegExp(`^[0-9a-f]{32}/${kind}/[^.]`).test(name),
    );
  };

  it('leaves no partial snapshot in the target, and the next writer completes the copy', async () => {
    const services = await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    const writer = services.find(({ service }) => service === 'storage-writer')!;
    const backup = backupThroughApi(system, 'prod');
    while (objectsIn('offsite', 'chunks').length < 2) await sleep(1);
    await writer.kill();
    expect(objectsIn('offsite', 'snapshots')).toEqual([]);
    const { snapshot } = await backup;
    const carried = objectsIn('offsite', 'chunks').length;
    expect(carried).toBeLessThan(objectsIn('main', 'chunks').length);

    await system.run('storage-writer');
    for (;;) {
      const { data } = await clientOf(system).GET('/v1/snapshots', { params: { query: { store: 'main' } } });
      if (data!.items.find(({ id }) => id === snapshot)?.copies[0]?.state === 'copied') break;
      await sleep(100);
    }
    const checkResult = await runJson(['check', '--read-data', ...storeArguments(system.stores['offsite']!)]);
    expect(checkResult).toMatchObject({ sound: true, snapshots: 1 });
  });
});

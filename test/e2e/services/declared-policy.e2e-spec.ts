import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { buildResourcePath, FakeKube, openController } from '@etcd-kloset/controller/testing';
import {
  clusterByName,
  openCredentialFile,
  openStore,
  readPolicy,
  type StoredPolicy,
} from '@etcd-kloset/kloset';
import { buildConfigurationFromObject, createHealthRegistry, createLogger } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { eventually } from '../support/eventually.ts';
import { callApi, getJson } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';

await describeWith(Promise.all([requireRedis(), requireEtcd('3.5')]), 'a BackupTarget', ([redisServer]) => {
  let system: TestSystem;
  let etcd: EtcdCluster;
  let kube: FakeKube;
  let controller: ReturnType<typeof openController>;

  beforeAll(async () => {
    [system, etcd, kube] = await Promise.all([
      TestSystem.start({ redisServer, stores: ['main'] }),
      EtcdCluster.start(),
      FakeKube.start(),
    ]);
    await system.runAll(['api', 'store-keeper']);
    const apiKeyFile = path.join(system.folder, 'api-key');
    const kubeconfigFile = path.join(system.folder, 'kubeconfig');
    writeFileSync(apiKeyFile, system.apiKey);
    const kubeconfig = {
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [{ name: 'test', cluster: { server: kube.url, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'test', user: { token: 'test' } }],
    };
    writeFileSync(kubeconfigFile, JSON.stringify(kubeconfig));
    const rules = [{ namespaces: ['shop'], stores: ['main'], allowedEndpoints: ['127.0.0.1'] }];
    controller = openController({
      config: buildConfigurationFromObject({
        controller: { apiUrl: system.apiUrl, apiKeyFile, kubeconfigFile, rules },
      }),
      log: createLogger({ service: 'controller', destination: { write: () => true } }),
      health: createHealthRegistry(),
    });
  });
  afterAll(async () => {
    await system.stop();
    await etcd.stop();
    await controller.close();
    await kube.stop();
  });

  it('becomes the stored policy of its cluster, and so does each change', async () => {
    const { folder, writerKeyFile } = system.stores['main']!;
    const store = await openStore(await openStorage(folder));
    const ring = await openCredentialFile(store, writerKeyFile, 'writer', () => undefined);
    const target = buildResourcePath('backuptargets', { namespace: 'shop', name: 'web' });
    for (const hours of [2, 6]) {
      const schedule = { cron: `0 */${hours} * * *`, timeZone: 'Asia/Tokyo' };
      kube.put(target, {
        spec: { store: 'main', endpoints: etcd.endpoints, schedule, objectiveSeconds: hours * 7200 },
      });
      let stored: StoredPolicy | undefined;
      await eventually('the policy is stored', 60_000, async () => {
        const { items } = await getJson<{ items: { name: string }[] }>(system, '/v1/clusters');
        await callApi(system, 'POST', '/v1/stores/main/maintenance/prune');
        stored = items[0] && (await readPolicy(clusterByName(store, ring, items[0].name)));
        return stored?.policy?.schedule?.cron === schedule.cron
          ? undefined
          : JSON.stringify(kube.get(target));
      });
      expect(stored).toMatchObject({
        signer: 'keeper',
        policy: {
          managedBy: 'services',
          schedule,
          rpoMs: hours * 7_200_000,
          snapshotIntervalMs: hours * 3_600_000,
        },
      });
    }
    await store.storage.close();
  });
});

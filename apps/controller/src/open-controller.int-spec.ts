import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { once } from 'node:events';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildConfigurationFromObject, createHealthRegistry, createLogger } from '@etcd-kloset/platform';
import { KubeClient } from './kube/kube-client.ts';
import { findKubeconfig } from './kube/kubeconfig.ts';
import { type Controller, openController } from './open-controller.ts';
import { buildResourcePath } from './resources/api-group.ts';
import { FakeKube } from './spec-support/fake-kube.ts';

describe('a controller with several management clusters', () => {
  let folder: string;
  let kube: FakeKube;
  let api: Server;
  let controller: Controller | undefined;
  const at = (name: string): string => path.join(folder, name);

  beforeEach(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-controller-'));
    kube = await FakeKube.start();
    kube.token = 'first';
    api = createServer((_, response) =>
      response.setHeader('content-type', 'application/json').end('{"items":[]}'),
    );
    await once(api.listen(0, '127.0.0.1'), 'listening');
  });
  afterEach(async () => {
    await controller?.close();
    controller = undefined;
    await kube.stop();
    api.close();
    rmSync(folder, { recursive: true });
  });

  function writeKubeconfig(name: string, user: object): string {
    const config = {
      'current-context': 'c',
      contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
      clusters: [{ name: 'c', cluster: { server: kube.url, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'u', user }],
    };
    writeFileSync(at(name), JSON.stringify(config));
    return at(name);
  }

  it('serves the others while one has a failing credential helper or no kubeconfig, and picks up a repaired one', async () => {
    writeFileSync(at('api-key'), 'ek_test');
    const health = createHealthRegistry();
    const config = buildConfigurationFromObject({
      controller: {
        apiUrl: `http://127.0.0.1:${(api.address() as AddressInfo).port}`,
        apiKeyFile: at('api-key'),
        kubeconfigFile: writeKubeconfig('home', { token: 'first' }),
        clusters: {
          helper: { kubeconfigFile: writeKubeconfig('helper', { exec: { command: 'false' } }) },
          missing: { kubeconfigFile: at('missing') },
          home: {},
        },
      },
    });
    const log = createLogger({ service: 'controller', destination: { write: () => true } });
    controller = openController({ config, log, health });
    const untilConnected = async (names: string): Promise<void> => {
      const connected = (): string =>
        controller!.managements
          .flatMap(({ name, isConnected, failure }) => (isConnected && failure === undefined ? [name] : []))
          .join();
      while (connected() !== names) await sleep(20);
    };
    await untilConnected('home');
    expect(await health.checkReadiness()).toMatchObject({ status: 'ok' });
    const target = buildResourcePath('backuptargets', { namespace: 'shop', name: 'web' });
    kube.put(target, { spec: { store: 'main', endpoints: [] } });
    while (kube.get(target)?.status === undefined) await sleep(20);
    kube.remove(target);
    writeKubeconfig('helper', { token: 'first' });
    writeKubeconfig('missing', { token: 'first' });
    await untilConnected('helper,missing,home');
  });

  it.each([
    { apiUrl: 'http://api.invalid' },
    {
      apiUrl: 'https://api.invalid',
      restores: { enabled: true, image: 'etcd-kloset', apiUrl: 'http://api.invalid' },
    },
  ])('does not start if it or its Jobs would send secrets without TLS: %j', (settings) => {
    writeFileSync(at('api-key'), 'ek_test');
    const kubeconfigFile = writeKubeconfig('home', { token: 'first' });
    const config = buildConfigurationFromObject({
      controller: { ...settings, apiKeyFile: at('api-key'), kubeconfigFile },
    });
    const log = createLogger({ service: 'controller', destination: { write: () => true } });
    expect(() => (controller = openController({ config, log, health: createHealthRegistry() }))).toThrow(
      'http://api.invalid does not use TLS',
    );
  });

  it('uses a renewed kubeconfig or token file as soon as the old token is rejected', async () => {
    const client = new KubeClient(findKubeconfig(writeKubeconfig('config', { token: 'first' })));
    const read = (): Promise<unknown> => client.get('/api/v1/namespaces/kube-system');
    await read();
    kube.token = 'second';
    await expect(read()).rejects.toMatchObject({ status: 401 });
    writeKubeconfig('config', { tokenFile: 'token' });
    for (const token of ['second', 'third']) {
      kube.token = token;
      writeFileSync(at('token'), `${token}\n`);
      await expect(read()).resolves.toMatchObject({ metadata: { name: 'kube-system' } });
    }
    await client.close();
  });
});

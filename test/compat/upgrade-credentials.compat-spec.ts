import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { bodyOf, type components } from '@etcd-kloset/client';
import { generateDefinitionKeyPair } from '@etcd-kloset/platform';
import { EtcdCluster, needs, requireRedis } from '@etcd-kloset/testing';
import { runJson } from '../e2e/support/command.ts';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { type ServiceProcess } from '../e2e/support/services/service-process.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { buildEarlierRelease } from './support/earlier-release.ts';

/** The last release without stored credentials. */
const OLD = 'd27b61a4';

const old = await buildEarlierRelease(OLD);
const suite = needs({ description: 'the full Git history', isMet: old !== undefined }).describe;

suite(`stored credentials while a snapshot worker of ${OLD} runs`, () => {
  let folder: string;
  let etcd: EtcdCluster;
  let system: TestSystem;
  let oldWorker: ServiceProcess;
  let stored: Partial<components['schemas']['ClusterChange']>;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-upgrade-'));
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    const [ca, cert, key] = await Promise.all(
      [etcd.certificates!.ca, etcd.clientCertificate!.cert, etcd.clientCertificate!.key].map((file) =>
        readFile(file, 'utf8'),
      ),
    );
    await mkdir(at('secrets'));
    const files = {
      'secrets/ca': ca,
      'secrets/cert': cert,
      'secrets/key': key,
      'secrets/keys': 'as a file',
      ...generateDefinitionKeyPair(),
    };
    for (const [name, text] of Object.entries(files)) await writeFile(at(name), text!, { mode: 0o600 });
    stored = {
      credentials: { ca, cert, key },
      attachments: [{ name: 'keys', content: btoa('as an attachment') }],
      allowedEndpoints: ['127.0.0.1'],
    };
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      stores: ['main'],
      configuration: {
        secrets: { folder: at('secrets') },
        definitions: { signingKeyFile: at('signingKey'), publicKeyFile: at('publicKey') },
      },
    });
    await system.runAll(['api', 'chunk-worker', 'storage-writer']);
    oldWorker = await system.run('snapshot-worker', {}, old);
  });
  afterAll(async () => {
    await system.stop();
    await etcd.stop();
    await rm(folder, { recursive: true });
  });

  async function register(cluster: string, more: typeof stored): Promise<void> {
    const body = { store: 'main', endpoints: [...etcd.endpoints], ...more };
    await bodyOf(clientOf(system).PUT('/v1/clusters/{cluster}', { params: { path: { cluster } }, body }));
  }

  async function backUpAndReadAttachment(cluster: string): Promise<string> {
    const { snapshot } = await backupThroughApi(system, cluster);
    const { folder: store, identityFile } = system.stores['main']!;
    await runJson([
      'restore',
      snapshot,
      '--store',
      store,
      '--key-file',
      identityFile,
      '--attachments',
      at(snapshot),
    ]);
    return readFile(at(`${snapshot}/keys`), 'utf8');
  }

  it('replace the files of a cluster, which the old worker keeps using', async () => {
    await register('moved', { tls: { caFile: 'ca', certFile: 'cert', keyFile: 'key' }, attach: ['keys'] });
    await register('moved', stored);
    expect(await backUpAndReadAttachment('moved')).toBe('as a file');
  });

  it('of a new cluster are used when a new worker retries the backup', async () => {
    await register('new', stored);
    const backup = backUpAndReadAttachment('new');
    await oldWorker.waitForLogLine((line) => JSON.stringify(line).includes('need-a-newer-release'));
    await oldWorker.stop();
    await system.run('snapshot-worker');
    expect(await backup).toBe('as an attachment');
    expect(await backUpAndReadAttachment('moved')).toBe('as an attachment');
  });
});

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ApiObject,
  describeWith,
  EtcdCluster,
  type EtcdTools,
  KubeApiserver,
  type KubeApiserverOptions,
  type KubeClient,
  requireEtcd,
  requireKubeApiserver,
  RestoredEtcd,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { runJson } from '../e2e/support/command.ts';
import { allObjects } from './support/all-objects.ts';
import { Informer } from './support/informer.ts';
import {
  BUILT_IN,
  CONFIG_MAPS,
  DEFINITIONS,
  DEPLOYMENTS,
  SECRETS,
  WIDGET,
  WIDGET_DEFINITION,
  WIDGETS,
} from './support/kube-objects.ts';

type Settings = Omit<KubeApiserverOptions, 'etcd'>;

/** What remains of a failed Kubernetes cluster: a backup and the state of its clients. */
interface Past {
  /** The folder that contains the store. */
  readonly folder: string;
  /** All objects at the time of the backup. */
  readonly objects: Record<string, ApiObject>;
  /** Informers that have also seen the bad writes after the backup. */
  readonly informers: readonly Informer[];
  /** The last resourceVersion that the cluster issued. */
  readonly resourceVersion: number;
}

const secret = Buffer.alloc(32, 'not a secret').toString('base64');
const USUAL: Settings = { encryption: { provider: 'aescbc', secret } };
const OPENSHIFT: Settings = { encryption: { provider: 'secretbox', secret }, etcdPrefix: 'kubernetes.io' };

for (const version of testedEtcdVersions('3.5')) {
  await describeWith(
    Promise.all([requireEtcd(version), requireKubeApiserver()]),
    `a kube-apiserver on etcd ${version}`,
    ([tools, program]: [EtcdTools, string]) => {
      describe.each([
        ['with the default prefix', USUAL],
        ["with OpenShift's prefix", OPENSHIFT],
      ])('that runs %s', (_, settings) => {
        let past: Past;

        beforeAll(async () => {
          past = await backUpAndDamageCluster(tools, program, settings);
        });

        afterAll(() => rm(past.folder, { recursive: true, force: true }));

        describe.each([
          ['restore --data-dir', toDataDir],
          ['a file and etcdutl', throughFile],
        ])('restored by %s', (__, restore) => {
          const servers: { stop(): Promise<void> }[] = [];
          let kube: KubeApiserver;

          beforeAll(async () => {
            const etcd = await restore(tools, past.folder);
            servers.unshift(etcd);
            kube = await KubeApiserver.start(program, { ...settings, etcd: [etcd.member.endpoint] });
            servers.unshift(kube);
            await untilServed(kube.client, WIDGETS);
          });

          afterAll(async () => {
            for (const server of servers) await server.stop();
          });

          it('serves every object as it was at the backup, including encrypted and custom ones', async () => {
            expect(await allObjects(kube.client)).toEqual(past.objects);
          });

          it('makes existing informers relist, after which they see the restored state', async () => {
            for (const { path: place, resourceVersion } of past.informers) {
              const informer = new Informer(place, resourceVersion);
              await expect(informer.watch(kube.client)).rejects.toMatchObject({ code: 410 });
              await informer.list(kube.client);
              expect([...informer.objects.keys()]).toEqual(['web']);
            }
          });

          it('gives new writes a higher resourceVersion than any client has seen, and notifies watchers', async () => {
            const informer = new Informer(CONFIG_MAPS);
            await informer.follow(kube.client);
            const { metadata } = await kube.client.create(CONFIG_MAPS, { metadata: { name: 'after' } });
            expect(Number(metadata.resourceVersion)).toBeGreaterThan(past.resourceVersion);
            await until(() => informer.objects.has('after'));
          });
        });
      });
    },
  );
}

/** Backs up a cluster and then makes destructive changes to it while informers watch. */
async function backUpAndDamageCluster(tools: EtcdTools, program: string, settings: Settings): Promise<Past> {
  const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-kube-'));
  const cluster = await EtcdCluster.start({ version: tools.minor });
  const kube = await KubeApiserver.start(program, { ...settings, etcd: cluster.endpoints });
  const { client } = kube;
  try {
    for (const [place, object] of [...BUILT_IN, WIDGET_DEFINITION]) await client.create(place, object);
    await untilServed(client, WIDGETS);
    await client.create(...WIDGET);
    const informers = [CONFIG_MAPS, SECRETS, DEPLOYMENTS, WIDGETS].map((place) => new Informer(place));
    for (const informer of informers) await informer.follow(client);

    const objects = await allObjects(client);
    await runJson(['init', storePath(folder), '--generate-identity', identityPath(folder)]);
    const backup = [
      'backup',
      ...ownerArguments(folder),
      '--cluster',
      'kube',
      '--endpoints',
      cluster.endpoints[0]!,
    ];
    await runJson([...backup, '--require-proof']);

    await client.mergePatch(`${CONFIG_MAPS}/web`, { data: { greeting: 'wrong' } });
    await client.mergePatch(`${SECRETS}/web`, { stringData: { password: 'lost' } });
    await client.create(CONFIG_MAPS, { metadata: { name: 'unwanted' } });
    await client.delete(`${DEPLOYMENTS}/web`);
    // Deleting the CRD also deletes all objects of its kind.
    await client.delete(`${DEFINITIONS}/widgets.example.com`);
    const [configMaps, , deployments, widgets] = informers as [Informer, Informer, Informer, Informer];
    await until(() => configMaps.objects.has('unwanted'));
    await until(() => deployments.objects.size === 0 && widgets.objects.size === 0);
    const { metadata } = await client.list(CONFIG_MAPS);
    return { folder, objects, informers, resourceVersion: Number(metadata.resourceVersion) };
  } finally {
    await kube.stop();
    await cluster.stop();
  }
}

function toDataDir(tools: EtcdTools, folder: string): Promise<RestoredEtcd> {
  return RestoredEtcd.restoreAndStart(tools, async ({ name, peerUrl, dataDir }) => {
    const restored = await runJson([
      ...['restore', 'latest', ...ownerArguments(folder), '--data-dir', dataDir, '--etcdutl', tools.etcdutl!],
      ...['--name', name, '--initial-cluster', `${name}=${peerUrl}`],
    ]);
    // The restore detects Kubernetes and bumps the revision by default. Otherwise clients would wait for
    // revisions that the restored etcd has not reached.
    expect(restored).toMatchObject({ bumpRevision: 1_000_000_000, markCompacted: true });
  });
}

async function throughFile(tools: EtcdTools, folder: string): Promise<RestoredEtcd> {
  const file = path.join(folder, 'snapshot.db');
  await runJson(['restore', 'latest', ...ownerArguments(folder), '--output', file]);
  return RestoredEtcd.fromFile(tools, file, ['--bump-revision=1000000000', '--mark-compacted']);
}

function storePath(folder: string): string {
  return path.join(folder, 'store');
}

function identityPath(folder: string): string {
  return path.join(folder, 'identity');
}

function ownerArguments(folder: string): string[] {
  return ['--store', storePath(folder), '--key-file', identityPath(folder)];
}

/**
 * Waits until a custom resource is served, which takes a moment after the CRD is created or the server
 * starts.
 */
async function untilServed(client: KubeClient, place: string): Promise<void> {
  await until(() =>
    client.list(place).then(
      () => true,
      () => false,
    ),
  );
}

/** Polls until the condition holds. Jest's test timeout limits the wait. */
async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isSo())) await sleep(50);
}

/* The keys that protect the key of a joined cluster's tunnel are replaced. Each test continues the one before. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bodyOf, type components, type KlosetClient } from '@etcd-kloset/client';
import { generateIdentity } from '@etcd-kloset/kloset';
import { newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  extendedCases,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runJson } from '../support/command.ts';
import { JoinJob, readJoinVariables } from '../support/hosts/join-job.ts';
import { generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);
const joinKey = newApiKey('fleet');
const params = { path: { cluster: 'prod' } };
const SERVICES = ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'] as const;

const writeCredentialsKeys = (...letters: string[]): void =>
  writeFileSync(at('credentials.key'), letters.map((letter) => letter.repeat(32)).join('\n'), {
    mode: 0o600,
  });

await describeWith(requireRedis(), "the key of a joined cluster's tunnel", (redisServer) => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let api: KlosetClient;
  let host: KubeadmHost;
  let job: JoinJob;

  const readJoin = async (): Promise<NonNullable<components['schemas']['Cluster']['join']>> =>
    (await bodyOf(api.GET('/v1/clusters/{cluster}', { params }))).join!;
  const isManifestOutdated = async (): Promise<boolean> =>
    (await bodyOf(api.GET('/v1/problems'))).items.some(
      ({ code, endedAt }) => code === 'join.outdated' && endedAt === undefined,
    );
  const inStore = (): string[] => storeArguments(system.stores['main']!);

  async function applyManifest(): Promise<void> {
    await JoinJob.stopAll();
    job = new JoinJob(host, await readJoinVariables(system.apiUrl, joinKey.token), 'prod');
    await job.completeRound();
  }

  async function expectVerifiedBackup(): Promise<string> {
    const { snapshot, proof } = await backupThroughApi(system, 'prod');
    expect(proof).toBe('proven');
    return snapshot;
  }

  /** The services would find the new file by themselves, but only within a minute. */
  async function renewWriterKey(): Promise<void> {
    await Promise.all(system.services.filter(({ hasEnded }) => !hasEnded).map((service) => service.stop()));
    await runJson(['keys', 'writer', ...inStore(), '--output', at('writer.key')]);
    renameSync(at('writer.key'), system.stores['main']!.writerKeyFile);
    await system.runAll(SERVICES);
    await job.completeRound();
  }

  beforeAll(async () => {
    writeCredentialsKeys('a');
    const settings = { store: 'main', image: 'etcd-kloset', schedule: { cron: '0 0 1 1 *', paused: true } };
    [etcd, system] = await Promise.all([
      EtcdCluster.start({ tls: 'mutual' }),
      TestSystem.start({
        redisServer,
        stores: ['main'],
        configuration: {
          api: {
            publicUrl: 'https://backups.example.net',
            joinKeys: [{ ...settings, name: 'fleet', hash: joinKey.hash }],
          },
          definitions: { credentialsKeyFile: at('credentials.key') },
        },
      }),
    ]);
    await etcd.etcdctl(['put', 'order', 'paid']);
    await system.runAll(SERVICES);
    api = clientOf(system);
    const serviceAccountKey = generateServiceAccountKey();
    host = new KubeadmHost(at('host'), { etcd, member: etcd.members[0]!, serviceAccountKey });
    await applyManifest();
  });
  afterAll(async () => {
    await JoinJob.stopAll();
    await Promise.all([system.stop(), etcd.stop()]);
  });

  it('stays when the credentials key is replaced as the manual describes', async () => {
    const { servicesKey } = await readJoin();
    writeCredentialsKeys('b', 'a');
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: {} }));
    writeCredentialsKeys('b');
    await expectVerifiedBackup();
    expect(await readJoin()).toMatchObject({ servicesKey });
  });

  it('is replaced by the restart that the error recommends, if the credentials key is lost', async () => {
    const { servicesKey } = await readJoin();
    writeCredentialsKeys('c');
    const answer = await api.POST('/v1/clusters/{cluster}/probe', { params });
    expect(JSON.stringify(answer.data ?? answer.error)).toContain(
      'rollout restart daemonset/etcd-kloset-join',
    );
    await applyManifest();
    expect((await readJoin()).servicesKey).not.toBe(servicesKey);
    await expectVerifiedBackup();
  });

  it.each([
    { epoch: 2, command: 'rotate' },
    // The case `rotate` tests the same steps, and apps/cli/src/keys.int-spec.ts tests that `remove` starts an epoch.
    ...extendedCases([{ epoch: 3, command: 'remove' }]),
  ])('outlasts `keys $command`, and is replaced with the manifest', async ({ epoch, command }) => {
    const { servicesKey } = await readJoin();
    if (command === 'remove')
      await runJson(['keys', 'remove', await addOwner(), '--overlap', '0', ...inStore()]);
    else await runJson(['keys', 'rotate', ...inStore()]);
    await renewWriterKey();
    await expectHostFiles(await expectVerifiedBackup());
    expect(await readJoin()).toMatchObject({ servicesKey, keyEpoch: epoch - 1 });
    await pollUntil(isManifestOutdated, { intervalMs: 1000 });

    await applyManifest();
    const join = await readJoin();
    expect(join.keyEpoch).toBe(epoch);
    expect(join.servicesKey).not.toBe(servicesKey);
    await expectHostFiles(await expectVerifiedBackup());
    await pollUntil(async () => !(await isManifestOutdated()), { intervalMs: 1000 });
  });

  async function addOwner(): Promise<string> {
    const { recipient } = await generateIdentity('x25519');
    await runJson(['keys', 'add', ...inStore(), '--recipient', `former=${recipient}`]);
    return 'former';
  }

  async function expectHostFiles(snapshot: string): Promise<void> {
    const output = at(snapshot);
    await runJson(['restore', snapshot, ...inStore(), '--output', `${output}.db`, '--attachments', output]);
    const file = 'etc/kubernetes/pki/sa.key';
    expect(readFileSync(path.join(output, file))).toEqual(readFileSync(path.join(host.root, file)));
  }
});

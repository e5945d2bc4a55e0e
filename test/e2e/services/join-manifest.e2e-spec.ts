/*
 * Applies the join manifest to a real API server with the manual's commands, and runs its container with the Secret and the
 * ConfigMap that the API server has stored. Each test continues the one before.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { createServer, type Server } from 'node:tls';
import { bodyOf } from '@etcd-kloset/client';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  helmTemplate,
  KubeApiserver,
  needs,
  provideTool,
  requireKubeApiserver,
  requireRedis,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { readPrintedValues } from '../../shipping/support/manual-values.ts';
import { listShellBlocks } from '../../shipping/support/repository.ts';
import { runJson } from '../support/command.ts';
import { JoinPod, readPodTemplate } from '../support/hosts/join-pod.ts';
import { CA_KEY_TEXT, generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { expectTranscript } from '../support/transcript.ts';

const PAGE = 'docs/services/add-clusters.md';
const findBlock = (text: string): string => listShellBlocks(PAGE).find((block) => block.includes(text))!;
const JOIN = findBlock('manifest?cluster=prod');
const FETCH_MANIFEST = findBlock('> etcd-kloset-join.yaml');
const NAME_CLUSTER = findBlock('create configmap etcd-kloset-cluster');
const api = readPrintedValues().config.api as Required<ConfigurationInput>['api'];
const [joinKey, otherKey] = [newApiKey('fleet'), newApiKey('other')];
const keyEntry = { ...api.joinKeys![0]!, hash: joinKey.hash };
const folder = temporaryFolder();
const params = { path: { cluster: 'prod' } };
const tools = Promise.all([requireRedis(), requireKubeApiserver(), provideTool('kubectl')]);

/** Files that a recovery needs, besides those of every {@link KubeadmHost}. */
const NEEDED_FILES = [
  '/etc/haproxy/haproxy.cfg',
  '/etc/kube-vip.hosts',
  '/etc/systemd/system/kubelet.service',
  '/var/lib/kubelet/instance-config.yaml',
  '/var/lib/kubelet/kubeadm-flags.env',
  '/var/lib/kubelet/pki/kubelet-client-current.pem',
];
const SECRET_FILES = [
  '/etc/shadow',
  '/etc/ssh/ssh_host_ed25519_key',
  '/var/lib/etcd/member/snap/db',
  '/var/lib/kubelet/pods/1/volumes/token',
  '/var/lib/kubelet/plugins/kubernetes.io/csi/globalmount/data',
];

function formatStaticPod(...hostPaths: string[]): string {
  const volumes = hostPaths.map((each, index) => ({ name: `v${index}`, hostPath: { path: each } }));
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}`, readOnly: true }));
  return JSON.stringify({ spec: { containers: [{ name: 'balancer', volumeMounts }], volumes } });
}

await describeWith(tools, 'the join manifest', ([redisServer, kubeApiserver, { programs }]) => {
  const curl = [{ program: 'curl' }, { program: 'jq' }];
  const withCurl = needs(...curl);
  const withPod = needs(...curl, {
    description: 'the permission to create a mount namespace',
    isMet: spawnSync('unshare', ['--mount', 'true']).status === 0,
  });
  let etcd: EtcdCluster;
  let apiserver: KubeApiserver;
  let system: TestSystem;
  let ingress: Server;
  let publicUrl: string;
  let host: KubeadmHost;
  let pod: JoinPod | undefined;

  const readCluster = () => bodyOf(clientOf(system).GET('/v1/clusters/{cluster}', { params }));
  const startPod = async (): Promise<JoinPod> =>
    (pod = await JoinPod.start(apiserver.client, host.root, folder));
  const awaitReadiness = (): Promise<unknown> => pollUntil(() => pod!.isReady(), { intervalMs: 500 });
  const useKey = ({ token }: typeof joinKey): void =>
    writeFileSync(path.join(folder, 'join-key.json'), JSON.stringify({ key: token }));

  async function sh(script: string): Promise<string> {
    const env = {
      PATH: `${path.dirname(programs['kubectl']!)}:${process.env['PATH']!}`,
      HOME: folder,
      KUBECONFIG: apiserver.kubeconfig,
      CURL_CA_BUNDLE: etcd.certificates!.ca,
    };
    const command = script.replace('https://backups.example.net', publicUrl);
    return (await run('bash', ['-eo', 'pipefail', '-c', command], { cwd: folder, env })).stdout;
  }

  /** Takes a backup, and returns a function that reads its host files. */
  async function backUpHostFiles(): Promise<(file: string) => string> {
    await pollUntil(async () => (await readCluster()).status.running === undefined);
    const { snapshot, proof } = await backupThroughApi(system, 'prod');
    expect(proof).toBe('proven');
    const target = path.join(folder, snapshot);
    const store = storeArguments(system.stores['main']!);
    await runJson(['restore', snapshot, ...store, '--output', `${target}.db`, '--attachments', target]);
    return (file) => readFileSync(path.join(target, file), 'utf8');
  }

  beforeAll(async () => {
    useKey(joinKey);
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    const certificates = etcd.certificates!;
    const { ca, server } = certificates;
    const { cert, key } = etcd.clientCertificate!;
    apiserver = await KubeApiserver.start(kubeApiserver, {
      etcd: etcd.endpoints,
      certificates,
      flags: [`--etcd-cafile=${ca}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`],
    });
    ingress = createServer({ cert: readFileSync(server.cert), key: readFileSync(server.key) }, (socket) => {
      const api = connect(Number(new URL(system.apiUrl).port), '127.0.0.1');
      for (const each of [socket, api])
        each.on('error', () => [socket, api].forEach((other) => other.destroy()));
      socket.pipe(api).pipe(socket);
    });
    await once(ingress.listen(0, '127.0.0.1'), 'listening');
    publicUrl = `https://127.0.0.1:${(ingress.address() as AddressInfo).port}`;
    const entry = {
      ...keyEntry,
      image: 'etcd-kloset',
      ca: readFileSync(ca, 'utf8'),
      // This cluster has neither of the last two, and one of them is below a standard mount.
      hostFolders: ['/etc/haproxy', '/etc/kube-vip.hosts', '/opt/kms', '/etc/kubernetes/audit'],
    };
    const otherEntry = {
      ...entry,
      name: 'other',
      hash: otherKey.hash,
      imagePullSecrets: ['registry'],
      env: {
        HTTPS_PROXY: 'http://join:pa$$word@proxy.example.net:3128',
        ETCD_KLOSET_HOST_FILES_KEY: 'other',
      },
    };
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: { api: { publicUrl, joinKeys: [entry, otherEntry] } },
    });
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    const serviceAccountKey = generateServiceAccountKey();
    host = new KubeadmHost(path.join(folder, 'host'), { etcd, member: etcd.members[0]!, serviceAccountKey });
    for (const file of [...NEEDED_FILES, '/etc/machine-id']) host.write(file, file);
    host.write(
      '/etc/kubernetes/manifests/balancer.yaml',
      formatStaticPod('/etc/haproxy', '/etc/kube-vip.hosts'),
    );
  });
  afterAll(async () => {
    await pod?.stop();
    ingress.close();
    await system.stop();
    await apiserver.stop();
    await etcd.stop();
  });

  withCurl.it('for one cluster has its name, and can be applied twice', async () => {
    await sh(JOIN);
    expect(await sh(JOIN)).toContain('daemonset.apps/etcd-kloset-join unchanged');
    expect(
      await sh("kubectl -n kube-system get configmap etcd-kloset-cluster -o 'jsonpath={.data.name}'"),
    ).toBe('prod');
  });

  withCurl.it("has the key's pull secrets and variables, and replaces the pods for another key", async () => {
    const before = await readPodTemplate(apiserver.client);
    useKey(otherKey);
    await sh(JOIN).finally(() => useKey(joinKey));
    const { metadata, spec } = await readPodTemplate(apiserver.client);
    expect(metadata).not.toEqual(before.metadata);
    expect(spec).toMatchObject({ imagePullSecrets: [{ name: 'registry' }] });
    // Kubernetes reads `$$` as one dollar sign. No variable of the key replaces the pinned key.
    const proxy = { name: 'HTTPS_PROXY', value: 'http://join:pa$$$$word@proxy.example.net:3128' };
    expect(new Set(spec.containers[0].env)).toEqual(new Set([proxy, ...before.spec.containers[0].env]));
  });

  withPod.it(
    'for a fleet starts with a moved kubelet folder, waits while the cluster has the default name, and then joins it',
    async () => {
      await sh('kubectl -n kube-system delete configmap etcd-kloset-cluster');
      await sh(`${FETCH_MANIFEST}kubectl apply -f etcd-kloset-join.yaml`);
      expect(existsSync(path.join(host.root, 'var/lib/kubelet/pods'))).toBe(false);
      const pod = await startPod();
      await pod.waitForLog('create configmap etcd-kloset-cluster');
      expect(await pod.isReady()).toBe(false);
      await sh(NAME_CLUSTER.replace('staging', 'prod'));
      await pod.updateVolumes();
      await awaitReadiness();
      expectTranscript(PAGE, 'joined', pod.log);
      expect(await readCluster()).toMatchObject({
        followSeconds: 60,
        objectiveSeconds: 7200,
        schedule: { cron: '17 * * * *' },
      });
    },
  );

  withPod.it('shows the job every file that a recovery needs, and no other secret of the host', async () => {
    for (const file of SECRET_FILES) host.write(file, file);
    expect(SECRET_FILES.filter((file) => existsSync(pod!.resolve(`/host${file}`)))).toEqual([]);
    expect(readdirSync(pod!.resolve('/host/etc'))).toEqual([
      'haproxy',
      'kube-vip.hosts',
      'kubernetes',
      'machine-id',
      'systemd',
    ]);
    expect(() => writeFileSync(pod!.resolve('/host/etc/kubernetes/manifests/new.yaml'), '')).toThrow('EROFS');
    const readBackedUp = await backUpHostFiles();
    expect(NEEDED_FILES.map(readBackedUp)).toEqual(NEEDED_FILES);
    expect(readBackedUp('/etc/kubernetes/pki/ca.key')).toBe(CA_KEY_TEXT);
  });

  withPod.it('names hostFolders for a folder of a static pod that the job cannot see', async () => {
    host.write('/etc/keepalived/keepalived.conf', 'the virtual address');
    host.write('/etc/kubernetes/manifests/keepalived.yaml', formatStaticPod('/etc/keepalived'));
    await pod!.waitForLog('add /etc/keepalived to `hostFolders` of the join key');
    host.write('/etc/kubernetes/manifests/keepalived.yaml', formatStaticPod('/etc/haproxy'));
    await pod!.waitForLog('was updated.');
  });

  withPod.it('keeps its name if the ConfigMap disappears, and follows a new name', async () => {
    const rename = async (name: string): Promise<void> => {
      await sh(NAME_CLUSTER.replace('staging', name));
      await pod!.updateVolumes();
    };
    const deleteName = async (): Promise<void> => {
      await sh('kubectl -n kube-system delete configmap etcd-kloset-cluster');
      await pod!.updateVolumes();
    };
    await deleteName();
    host.setKubernetesVersion('v1.34.3');
    await pod!.waitForLog('The cluster prod was updated.');
    await rename("' untrimmed'");
    await pod!.waitForLog('is not a valid name');
    expect(await pod!.isReady()).toBe(false);
    await deleteName();
    await rename('prod');
    await awaitReadiness();
  });

  withPod.it(
    "pins a key whose host files are still restored after the store's keys were rotated",
    async () => {
      const store = system.stores['main']!;
      const readPinnedKey = async (): Promise<string> =>
        await sh(`${FETCH_MANIFEST}grep -A1 ETCD_KLOSET_HOST_FILES_KEY etcd-kloset-join.yaml`);
      const pinnedKey = await readPinnedKey();
      await runJson(['keys', 'rotate', ...storeArguments(store), '--overlap', '1d']);
      await runJson(['keys', 'writer', ...storeArguments(store), '--output', `${store.writerKeyFile}.new`]);
      renameSync(`${store.writerKeyFile}.new`, store.writerKeyFile);
      await pollUntil(async () => (await readPinnedKey()) !== pinnedKey, {
        intervalMs: 5000,
      });
      host.write('/etc/kubernetes/pki/ca.key', 'a new key');
      await pod!.waitForLog('was updated.');
      expect((await backUpHostFiles())('/etc/kubernetes/pki/ca.key')).toBe('a new key');
    },
  );

  withPod.it('serves backups while the API server is down, and ends on SIGTERM', async () => {
    await apiserver.stop();
    await backUpHostFiles();
    expect(await pod!.isReady()).toBe(true);
    expect(await pod!.stop()).toBe(0);
  });
});

await describeWith(provideTool('helm'), "the chart with the manual's join key", () => {
  it("gives the job the chart's image", async () => {
    const config = { api: { ...api, joinKeys: [keyEntry] }, stores: { main: { url: 's3://backups/main' } } };
    const rendered = await helmTemplate({ image: { name: 'registry.example.net/kloset', tag: '7' }, config });
    expect(rendered).toMatch(/joinKeys:[^]*?image: registry.example.net\/kloset:7\n/);
  });
});

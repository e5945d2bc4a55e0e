/*
 * Applies the join manifest to a real API server with the manual's commands, and runs the script of its container with the
 * Secret and the ConfigMap that the API server has stored. Each test continues the one before.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { createServer, type Server } from 'node:tls';
import { bodyOf } from '@etcd-kloset/client';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  type ForwardedControlPlane,
  helmTemplate,
  needs,
  provideTool,
  requireKubeApiserver,
  requireRedis,
  run,
  startForwardedControlPlane,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { readPrintedValues } from '../../shipping/support/manual-values.ts';
import { listShellBlocks } from '../../shipping/support/repository.ts';
import { PROGRAM, runCommand } from '../support/command.ts';
import { generateServiceAccountKey, KubeadmHost } from '../support/hosts/kubeadm-host.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { expectTranscript } from '../support/transcript.ts';

interface Container {
  readonly args: readonly [string];
  readonly env: readonly { readonly name: string; readonly value: string }[];
}

const PAGE = 'docs/services/add-clusters.md';
const [JOIN, , FETCH_MANIFEST, NAME_CLUSTER] = listShellBlocks(PAGE);
const api = readPrintedValues().config.api as Required<ConfigurationInput>['api'];
const joinKey = newApiKey('fleet');
const keyEntry = { ...api.joinKeys![0]!, hash: joinKey.hash };
const folder = temporaryFolder();
const IN_NAMESPACE = '/api/v1/namespaces/kube-system';
const params = { path: { cluster: 'prod' } };
const tools = Promise.all([requireRedis(), requireKubeApiserver(), provideTool('kubectl')]);

await describeWith(tools, 'the join manifest', ([redisServer, kubeApiserver, { programs }]) => {
  const withCurl = needs({ program: 'curl' }, { program: 'jq' });
  let etcd: EtcdCluster;
  let controlPlane: ForwardedControlPlane;
  let system: TestSystem;
  let ingress: Server;
  let publicUrl: string;
  let host: KubeadmHost;
  let pod: ChildProcess | undefined;
  let log = '';

  const readCluster = () => bodyOf(clientOf(system).GET('/v1/clusters/{cluster}', { params }));
  const awaitLog = (sentence: string): Promise<unknown> =>
    pollUntil(() => log.includes(sentence), {
      timeoutMs: 120_000,
      onTimeout: () => expect(log).toContain(sentence),
    });
  const runRound = (env: NodeJS.ProcessEnv = { SSL_CERT_FILE: etcd.certificates!.ca }) =>
    runCommand(['join', '--host-root', host.root, '--cluster', 'prod', '--api', publicUrl], {
      ...env,
      ETCD_KLOSET_API_KEY: joinKey.token,
    });

  async function sh(script: string): Promise<string> {
    const env = {
      PATH: `${path.dirname(programs['kubectl']!)}:${process.env['PATH']!}`,
      HOME: folder,
      KUBECONFIG: controlPlane.apiserver.kubeconfig,
      CURL_CA_BUNDLE: etcd.certificates!.ca,
    };
    const command = script.replace('https://backups.example.net', publicUrl);
    return (await run('bash', ['-eo', 'pipefail', '-c', command], { cwd: folder, env })).stdout;
  }

  /** Writes a Secret or a ConfigMap into the folder at which the container has it, as the kubelet does. */
  async function mount(object: string, mountPath: string, encoding: BufferEncoding): Promise<void> {
    const { data } = await controlPlane.apiserver.client.get<{ data: Record<string, string> }>(
      `${IN_NAMESPACE}/${object}`,
    );
    mkdirSync(path.join(folder, mountPath), { recursive: true });
    for (const [name, value] of Object.entries(data))
      writeFileSync(path.join(folder, mountPath, name), Buffer.from(value, encoding), { mode: 0o400 });
  }

  /** Runs the container's script below the test's folder. Its pauses are shorter. */
  async function startPod(): Promise<ChildProcess> {
    const { spec } = await controlPlane.apiserver.client.get<{
      spec: { template: { spec: { containers: [Container] } } };
    }>('/apis/apps/v1/namespaces/kube-system/daemonsets/etcd-kloset-join');
    const [{ args, env }] = spec.template.spec.containers;
    const relocate = (value: string): string =>
      value.replaceAll(/(?<=^| )\/(tmp|cluster|host|join)\b/g, `${folder}/$1`);
    await mount('secrets/etcd-kloset-join', 'join', 'base64');
    mkdirSync(path.join(folder, 'tmp'));
    host.write('../bin/etcd-kloset', `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`);
    await run('chmod', ['+x', path.join(folder, 'bin/etcd-kloset')]);
    const child = spawn(
      'sh',
      ['-c', relocate(args[0]).replace('sleep 10', 'sleep 0.5').replace('pauses=30', 'pauses=3000')],
      {
        env: {
          PATH: `${folder}/bin:${process.env['PATH']!}`,
          HOME: folder,
          ...Object.fromEntries(env.map(({ name, value }) => [name, relocate(value)])),
        },
      },
    );
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data: Buffer) => (log += data.toString()));
    return child;
  }

  beforeAll(async () => {
    writeFileSync(path.join(folder, 'join-key.json'), JSON.stringify({ key: joinKey.token }));
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    const { ca, server } = etcd.certificates!;
    controlPlane = await startForwardedControlPlane(kubeApiserver, etcd);
    // The certificate in admin.conf has this name.
    await sh('kubectl create clusterrolebinding root --clusterrole cluster-admin --user root');
    ingress = createServer({ cert: readFileSync(server.cert), key: readFileSync(server.key) }, (socket) => {
      const api = connect(Number(new URL(system.apiUrl).port), '127.0.0.1');
      for (const each of [socket, api])
        each.on('error', () => [socket, api].forEach((other) => other.destroy()));
      socket.pipe(api).pipe(socket);
    });
    await once(ingress.listen(0, '127.0.0.1'), 'listening');
    publicUrl = `https://127.0.0.1:${(ingress.address() as AddressInfo).port}`;
    const apiServerUrl = controlPlane.apiserver.url;
    // Only the API server's port is allowed, so the services cannot reach etcd directly.
    const entry = {
      ...keyEntry,
      allowedEndpoints: [new URL(apiServerUrl).host],
      image: 'etcd-kloset',
      ca: readFileSync(ca, 'utf8'),
    };
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: { api: { publicUrl, joinKeys: [entry] } },
    });
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    const serviceAccountKey = generateServiceAccountKey();
    host = new KubeadmHost(path.join(folder, 'host'), {
      etcd,
      member: etcd.members[0]!,
      serviceAccountKey,
      apiServerUrl,
    });
  });
  afterAll(async () => {
    pod?.kill('SIGKILL');
    ingress.close();
    await system.stop();
    await controlPlane.stop();
    await etcd.stop();
  });

  withCurl.it(
    'for a fleet waits until a cluster with the default name has another, and then joins it',
    async () => {
      await sh(`${FETCH_MANIFEST!}kubectl apply -f etcd-kloset-join.yaml`);
      pod = await startPod();
      await awaitLog('create configmap etcd-kloset-cluster');
      await expect(sh('test -e tmp/joined')).rejects.toThrow();
      await sh(NAME_CLUSTER!.replace('staging', 'prod'));
      await mount('configmaps/etcd-kloset-cluster', 'cluster', 'utf8');
      await awaitLog('has joined.');
      expectTranscript(PAGE, 'joined', log);
      await pollUntil(() =>
        sh('test -e tmp/joined').then(
          () => true,
          () => false,
        ),
      );
      expect(await readCluster()).toMatchObject({
        portForward: controlPlane.portForward,
        followSeconds: 60,
        objectiveSeconds: 7200,
        schedule: { cron: '17 * * * *' },
      });
      expect(await backupThroughApi(system, 'prod')).toMatchObject({ proof: 'proven' });
      expect(controlPlane.kubelets[0]!.forwardedBytes).toBeGreaterThan(0);
    },
  );

  withCurl.it('runs a round as soon as a manifest of the host changes, and ends on SIGTERM', async () => {
    host.setKubernetesVersion('v1.34.3');
    await awaitLog('was updated.');
    const exited = once(pod!, 'exit');
    pod!.kill('SIGTERM');
    expect(await exited).toEqual([0, null]);
  });

  withCurl.it('for one cluster has its name, and can be applied twice', async () => {
    await sh(`kubectl -n kube-system delete configmap etcd-kloset-cluster\n${JOIN!}`);
    expect(await sh(JOIN!)).toContain('daemonset.apps/etcd-kloset-join unchanged');
    expect(
      await sh("kubectl -n kube-system get configmap etcd-kloset-cluster -o 'jsonpath={.data.name}'"),
    ).toBe('prod');
  });

  withCurl.it('gives the services only the permission to port-forward to the etcd pods', async () => {
    const listPermissions = async (account: string): Promise<string[]> =>
      (await sh(`kubectl -n kube-system auth can-i --list --as system:serviceaccount:kube-system:${account}`))
        .split('\n')
        .map((line) => line.replaceAll(/ +/g, ' '));
    const ofAnyAccount = await listPermissions('any');
    expect(
      (await listPermissions('etcd-kloset-port-forward')).filter((line) => !ofAnyAccount.includes(line)),
    ).toEqual([`pods/portforward [] [etcd-${etcd.members[0]!.name}] [get create]`]);
  });

  withCurl.it(
    'replaces the token when it is due or its account was deleted, and repairs the role',
    async () => {
      expect((await runRound()).stdout).toContain('is up to date');
      const body = { join: { renewAt: new Date().toISOString() } };
      await bodyOf(clientOf(system).PATCH('/v1/clusters/{cluster}', { params, body }));
      expect((await runRound()).stdout).toContain('was updated');
      expect(Date.parse((await readCluster()).join!.renewAt!)).toBeGreaterThan(Date.now() + 40 * 86_400_000);

      await sh(`kubectl -n kube-system delete serviceaccount etcd-kloset-port-forward
      kubectl -n kube-system patch role etcd-kloset-port-forward -p '{"rules":[]}'`);
      expect(await runRound()).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('was updated') as string,
      });
      expect(await backupThroughApi(system, 'prod')).toMatchObject({ proof: 'proven' });
    },
  );

  withCurl.it(
    "sends nothing to an API whose CA the host does not trust, or about an API server outside the key's networks",
    async () => {
      expect(await runRound({})).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('For a private CA') as string,
      });
      const { version } = await readCluster();
      const adminConf = readFileSync(path.join(host.root, 'etc/kubernetes/admin.conf'), 'utf8');
      host.write('/etc/kubernetes/admin.conf', adminConf.replace('127.0.0.1', 'localhost'));
      host.write('/etc/kubernetes/manifests/kube-apiserver.yaml', '');
      const { code, stderr } = await runRound();
      expect({ code, stderr }).toEqual({
        code: 1,
        stderr: expect.stringContaining('portForward.server') as string,
      });
      expect(await readCluster()).toMatchObject({ version });
    },
  );
});

await describeWith(provideTool('helm'), "the chart with the manual's join key", () => {
  it("gives the job the chart's image", async () => {
    const config = { api: { ...api, joinKeys: [keyEntry] } };
    const rendered = await helmTemplate({ image: { name: 'registry.example.net/kloset', tag: '7' }, config });
    expect(rendered).toMatch(/joinKeys:[^]*?image: registry.example.net\/kloset:7\n[^]*?portForward: true/);
  });
});

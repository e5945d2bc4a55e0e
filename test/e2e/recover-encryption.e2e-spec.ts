import { createCipheriv, randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  type Reaper,
  requireEtcd,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();
const environment = installFakeSsh(folder, ['etcd1', 'cp1']);
const CONFIG = '/etc/kubernetes/pki/encryption.yaml';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const KEY = randomBytes(32);

function writeOnApiServer(file: string, content: object): void {
  mkdirSync(path.dirname(path.join(folder, 'cp1', file)), { recursive: true });
  writeFileSync(path.join(folder, 'cp1', file), JSON.stringify(content));
}

function writeConfig(key: Buffer): void {
  const providers = [{ aescbc: { keys: [{ name: 'key1', secret: key.toString('base64') }] } }];
  writeOnApiServer(CONFIG, {
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['secrets'], providers }],
  });
}

function writeManifest(etcdServer: string): void {
  const mountPath = path.dirname(CONFIG);
  const command = [
    'kube-apiserver',
    `--etcd-servers=${etcdServer}`,
    `--encryption-provider-config=${CONFIG}`,
  ];
  writeOnApiServer(MANIFEST, {
    spec: {
      containers: [{ name: 'kube-apiserver', command, volumeMounts: [{ name: 'pki', mountPath }] }],
      volumes: [{ name: 'pki', hostPath: { path: mountPath } }],
    },
  });
}

await describeWith(requireEtcd(), 'recover with encrypted Secrets and an external etcd', (tools) => {
  let reaper: Reaper;
  let host: SimulatedHost;
  const owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
  const recover = (words: string): Promise<CommandResult> =>
    runCommand(
      ['recover', 'latest', ...owner, ...`--ssh etcd1 --host-root . ${words}`.split(' ')],
      environment,
    );

  beforeAll(async () => {
    reaper = startReaper(folder);
    const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
    const member = { name: 'etcd1', clientPort, peerPort };
    host = new SimulatedHost(
      'systemd',
      path.join(folder, 'etcd1'),
      member,
      `etcd1=http://127.0.0.1:${peerPort}`,
      { tools, reaper },
    );
    const iv = randomBytes(16);
    const cipher = createCipheriv('aes-256-cbc', KEY, iv);
    const secret = Buffer.concat([
      Buffer.from('k8s:enc:aescbc:v1:key1:'),
      iv,
      cipher.update('{"kind":"Secret"}'),
      cipher.final(),
    ]);
    await host.put('/registry/namespaces/default', '{}');
    await host.withClient((client) => client.put('/registry/secrets/default/password', secret));
    writeConfig(KEY);
    writeManifest(host.endpoint);
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
    const attach = ['--attach-preset', 'kubeadm', '--attach-root', path.join(folder, 'cp1')];
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint, ...attach]);
    await host.put('later', 'write');
  });
  afterAll(async () => {
    await host.remove();
    reaper.cancelCleanup();
  });

  it('says that the keys are unknown if no API server is named', async () => {
    expect((await recover('--dry-run')).stderr).toContain('it is unknown whether the API servers can read');
  });

  it("refuses if the API server's key has been replaced", async () => {
    writeConfig(randomBytes(32));
    const { code, stderr } = await recover('--api-servers cp1 --yes');
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('has the right name, but another secret (1 Secret)'),
    ]);
    expect(await host.get('later')).toBe('write');
  });

  it("refuses to stop another cluster's API server", async () => {
    writeManifest('https://etcd.staging.example:2379');
    const { code, stderr } = await recover('--api-servers cp1 --yes');
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('nothing shows that it belongs to this cluster'),
    ]);
  });

  it('gives the API server a configuration that it has lost, and restarts it', async () => {
    writeManifest(host.endpoint);
    rmSync(path.join(folder, 'cp1', CONFIG));
    const { code, stderr } = await recover('--api-servers cp1 --yes');
    expect([code, stderr]).toEqual([
      0,
      expect.stringMatching(/: stop the control plane on cp1[^]*: start the control plane on cp1/),
    ]);
    expect(readFileSync(path.join(folder, 'cp1', CONFIG), 'utf8')).toContain(KEY.toString('base64'));
    expect(readFileSync(path.join(folder, 'cp1', MANIFEST), 'utf8')).toContain(host.endpoint);
    expect(await host.get('later')).toBe('');
  });
});

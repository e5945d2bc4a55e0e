import { detectEtcdMember } from '../detect-etcd-member.ts';
import { type FoundHost } from '../host-member.ts';
import { readK3sOrRke2Settings } from './k3s-and-rke2.ts';
import { createTestHost, type TestHostFile } from '../spec-support/test-host.ts';

async function found(files: Readonly<Record<string, TestHostFile>>): Promise<FoundHost> {
  using host = createTestHost(files);
  return await detectEtcdMember(host);
}

/** The configuration that K3s and RKE2 write for their etcd. */
function etcd(server: string): Record<string, string> {
  return {
    [`${server}/db/etcd/config`]: `advertise-client-urls: https://10.0.0.1:2379
client-transport-security:
  cert-file: ${server}/tls/etcd/server-client.crt
  client-cert-auth: true
  key-file: ${server}/tls/etcd/server-client.key
  trusted-ca-file: ${server}/tls/etcd/server-ca.crt
data-dir: ${server}/db/etcd
initial-cluster: ""
listen-client-urls: https://127.0.0.1:2379,https://10.0.0.1:2379
listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
name: server-1-4a2ef2c1
`,
    [`${server}/db/etcd/name`]: 'server-1-4a2ef2c1',
    [`${server}/db/etcd/member/`]: '',
    [`${server}/tls/etcd/server-ca.crt`]: '',
    [`${server}/tls/etcd/client.crt`]: '',
    [`${server}/tls/etcd/client.key`]: '',
    [`${server}/cred/encryption-config.json`]: '{}',
  };
}

const MEMBER = {
  name: 'server-1-4a2ef2c1',
  peerUrls: ['https://10.0.0.1:2380'],
  clientUrls: ['https://127.0.0.1:2379', 'https://10.0.0.1:2379'],
};

describe('detectEtcdMember on a K3s host', () => {
  it('detects the embedded etcd', async () => {
    const server = '/var/lib/rancher/k3s/server';
    expect(await found(etcd(server))).toMatchObject({
      missing: [],
      member: {
        ...MEMBER,
        kind: 'k3s',
        unit: 'k3s.service',
        dataDir: `${server}/db/etcd`,
        tls: { certFile: `${server}/tls/etcd/client.crt` },
        apiServer: { encryptionConfig: `${server}/cred/encryption-config.json` },
      },
    });
  });

  it('uses the configured data directory, and prefers a flag to a file', async () => {
    const file = {
      '/etc/rancher/k3s/config.yaml': 'data-dir: /old\n',
      '/etc/rancher/k3s/config.yaml.d/1.yaml': 'data-dir: /a\n',
    };
    expect((await found({ ...file, ...etcd('/a/server') })).member?.dataDir).toBe('/a/server/db/etcd');
    const unit =
      "[Service]\nExecStart=/usr/local/bin/k3s \\\n    server \\\n\t'--data-dir' \\\n\t'/b' \\\n\n";
    const flag = { ...file, '/etc/systemd/system/k3s.service': unit };
    expect((await found({ ...flag, ...etcd('/b/server') })).member?.dataDir).toBe('/b/server/db/etcd');
  });

  it('uses variables for settings that neither files nor flags give, as K3s does', async () => {
    const unit = `[Service]\nEnvironment=K3S_DATA_DIR=/variable K3S_CONFIG_FILE=/srv/k3s.yaml\nExecStart=/usr/local/bin/k3s server -c /unused.yaml\n`;
    const variables = { '/etc/systemd/system/k3s.service': unit, '/unused.yaml': 'data-dir: /unused\n' };
    using host = createTestHost(variables);
    expect(await readK3sOrRke2Settings(host, 'k3s')).toMatchObject({
      folder: '/variable',
      config: '/srv/k3s.yaml',
    });
    using configured = createTestHost({
      ...variables,
      '/srv/k3s.yaml': 'data-dir: /file/\nkube-apiserver-arg: audit-policy-file=/a\n',
      '/srv/k3s.yaml.d/1.yml': 'kube-apiserver-arg+: [tracing-config-file=/b, v=2]\n',
    });
    expect(await readK3sOrRke2Settings(configured, 'k3s')).toMatchObject({
      folder: '/file',
      apiServerReads: ['/a', '/b'],
    });
  });

  it('reads repeated keys in their order, as the server does', async () => {
    using host = createTestHost({
      '/etc/rancher/k3s/config.yaml': [
        'data-dir: /first',
        'kube-apiserver-arg+: [audit-policy-file=/replaced]',
        'kube-apiserver-arg: [audit-policy-file=/a]',
        'kube-apiserver-arg+: [tracing-config-file=/b]',
        'kube-apiserver-arg+: [encryption-provider-config=/c]',
        'data-dir: /second',
      ].join('\n'),
    });
    const { folder, apiServerReads } = await readK3sOrRke2Settings(host, 'k3s');
    expect([folder, apiServerReads.toSorted()]).toEqual(['/second', ['/a', '/b', '/c']]);
  });

  it("accepts merge keys, and a repeated key in etcd's configuration", async () => {
    const files = { ...etcd('/a/server'), '/etc/rancher/k3s/config.yaml': '<<: { data-dir: /a }' } as Record<
      string,
      string
    >;
    const config = '/a/server/db/etcd/config';
    files[config] = `${files[config]!}data-dir: /moved\n`;
    expect((await found(files)).member?.dataDir).toBe('/moved');
  });

  it('reports SQLite even if etcd has a name file, unless etcd has data', async () => {
    const server = '/var/lib/rancher/k3s/server';
    const sqlite = { [`${server}/db/state.db`]: '', [`${server}/db/etcd/name`]: 'server-1' };
    await expect(found(sqlite)).rejects.toMatchObject({
      code: 'host.no-etcd',
      advice: expect.stringContaining('--cluster-init') as string,
    });
    expect((await found({ ...sqlite, ...etcd(server) })).member?.kind).toBe('k3s');
  });

  it('fails if the datastore is SQLite or external', async () => {
    const server = '/var/lib/rancher/k3s/server';
    await expect(found({ [`${server}/db/state.db`]: '' })).rejects.toMatchObject({
      code: 'host.no-etcd',
      message: expect.stringContaining(`SQLite (${server}/db/state.db)`) as string,
    });
    const configured = {
      '/etc/rancher/k3s/config.yaml': 'datastore-endpoint: postgres://user:secret@db/k3s\n',
    };
    const elsewhere = found({ ...configured, [`${server}/`]: '' });
    await expect(elsewhere).rejects.toMatchObject({ code: 'host.no-etcd' });
    await expect(elsewhere).rejects.not.toThrow(/secret/);
  });
});

describe('detectEtcdMember on an RKE2 host', () => {
  it('detects etcd in its static pod', async () => {
    const folder = '/var/lib/rancher/rke2';
    const manifest = `${folder}/agent/pod-manifests/etcd.yaml`;
    const pod = `apiVersion: v1
kind: Pod
metadata: { name: etcd, namespace: kube-system }
spec:
  containers:
    - name: etcd
      image: index.docker.io/rancher/hardened-etcd:v3.5.16-k3s1-build20241106
      args: [--config-file=${folder}/server/db/etcd/config]
      command: [etcd]
`;
    expect(await found({ ...etcd(`${folder}/server`), [manifest]: pod })).toMatchObject({
      missing: [],
      warnings: [],
      member: {
        ...MEMBER,
        kind: 'rke2',
        unit: 'rke2-server.service',
        version: '3.5.16',
        manifests: [manifest],
      },
    });
  });
});

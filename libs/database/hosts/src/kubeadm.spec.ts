import { detectEtcdMember } from './detect-etcd-member.ts';
import { type FoundHost } from './host-member.ts';
import { KUBEADM_ETCD, KUBEADM_HOST } from './spec-support/kubeadm-files.ts';
import { createTestHost, type TestHostFile } from './spec-support/test-host.ts';

const ETCD = '/etc/kubernetes/manifests/etcd.yaml';

async function found(files: Readonly<Record<string, TestHostFile>>): Promise<FoundHost> {
  using host = createTestHost(files);
  return await detectEtcdMember(host);
}

function withEtcd(manifest: TestHostFile): Record<string, TestHostFile> {
  return { ...KUBEADM_HOST, [ETCD]: manifest };
}

describe('detectEtcdMember on a kubeadm host', () => {
  it('detects everything that a restore needs', async () => {
    const owner = { uid: process.getuid!(), gid: process.getgid!() };
    expect(await found(KUBEADM_HOST)).toMatchObject({
      missing: [],
      warnings: [],
      member: {
        kind: 'kubeadm',
        configuredIn: ETCD,
        name: 'node-1',
        peerUrls: ['https://10.0.0.1:2380'],
        token: undefined,
        clientUrls: ['https://127.0.0.1:2379', 'https://10.0.0.1:2379'],
        tls: {
          caFile: '/etc/kubernetes/pki/etcd/ca.crt',
          certFile: '/etc/kubernetes/pki/etcd/healthcheck-client.crt',
          keyFile: '/etc/kubernetes/pki/etcd/healthcheck-client.key',
        },
        dataDir: '/var/lib/etcd',
        walDir: undefined,
        owner,
        version: '3.5.16',
        manifests: [
          '/etc/kubernetes/manifests/kube-apiserver.yaml',
          '/etc/kubernetes/manifests/kube-controller-manager.yaml',
          '/etc/kubernetes/manifests/kube-scheduler.yaml',
          ETCD,
        ],
        unit: undefined,
        apiServer: { etcdPrefix: undefined, encryptionConfig: '/etc/kubernetes/encryption/enc.yaml' },
        etcdServers: ['https://127.0.0.1:2379'],
      },
    });
  });

  it("resolves the data directory through the manifest's mounts", async () => {
    const moved = KUBEADM_ETCD.replace('path: /var/lib/etcd\n', 'path: /srv/fast/etcd/\n').replace(
      '- --data-dir=/var/lib/etcd',
      '- --data-dir=/var/lib/etcd/data\n    - --wal-dir=/var/lib/etcd/wal',
    );
    const { member } = await found(withEtcd(moved));
    expect(member).toMatchObject({ dataDir: '/srv/fast/etcd/data', walDir: '/srv/fast/etcd/wal' });
  });

  it("follows a link to the data directory, inside the host's root", async () => {
    const { '/var/lib/etcd/member/snap/': _, ...others } = KUBEADM_HOST;
    const linked = {
      ...others,
      '/var/lib/etcd': { link: '/mnt/../../../ssd/etcd' },
      '/ssd/etcd/member/': '',
    };
    const { member } = await found(linked);
    expect(member?.dataDir).toBe('/ssd/etcd');
    expect(member?.owner).toEqual({ uid: process.getuid!(), gid: process.getgid!() });
  });

  it('parses flags with separate values, in args, and in a shell script', async () => {
    const flags = [
      "- --name\n    - node-1\n    - -data-dir\n    - /var/lib/etcd\n    - --initial-advertise-peer-urls\n    - 'https://10.0.0.1:2380'",
      '- |\n      set -e\n      # as root\n      mkdir -p /var/lib/etcd && export ETCD_NAME="${NODE}"\n' +
        '      exec nice -n -5 /usr/local/bin/etcd \\\n        --data-dir=/var/lib/etcd --initial-advertise-peer-urls "https://$IP:2380" 2>&1 | tee /log',
    ];
    const starts = [
      `command: [etcd]\n    args:\n    ${flags[0]!}`,
      `command: [/bin/sh, -ec]\n    args:\n    ${flags[1]!}`,
    ];
    const env = '    env:\n    - { name: NODE, value: node-1 }\n    - { name: IP, value: 10.0.0.1 }\n';
    for (const start of starts) {
      const manifest = KUBEADM_ETCD.replace(/command:[^]*?(?= {4}image:)/, `${start}\n${env}`);
      expect(await found(withEtcd(manifest))).toMatchObject({
        missing: [],
        member: { name: 'node-1', dataDir: '/var/lib/etcd', peerUrls: ['https://10.0.0.1:2380'] },
      });
    }
  });

  it('reads a manifest in UTF-8 or UTF-16, and with any line endings', async () => {
    const windows = KUBEADM_ETCD.replaceAll('\n', '\r\n');
    const saved = {
      'with carriage returns': windows,
      'with a byte-order mark': `\uFEFF${KUBEADM_ETCD}`,
      'in UTF-16': Buffer.from(`\uFEFF${windows}`, 'utf16le'),
      'in big-endian UTF-16': Buffer.from(`\uFEFF${KUBEADM_ETCD}`, 'utf16le').swap16(),
      'after another document': `# ours\n---\nkind: ConfigMap\n---\n${KUBEADM_ETCD}---\n`,
    };
    for (const [how, manifest] of Object.entries(saved)) {
      const { member } = await found(withEtcd(manifest));
      expect([how, member?.name]).toEqual([how, 'node-1']);
    }
  });

  it('skips a manifest in UTF-16 without a byte-order mark, like any file that is not YAML', async () => {
    const { member } = await found(withEtcd(Buffer.from(KUBEADM_ETCD, 'utf16le')));
    expect(member).toBeUndefined();
  });

  it('reads a manifest in JSON', async () => {
    const container = {
      name: 'etcd',
      image: 'quay.io/coreos/etcd:v3.5.9',
      args: ['--name=a', '--data-dir=/d'],
    };
    const volume = { name: 'd', hostPath: { path: '/var/lib/a' } };
    const mounted = { ...container, volumeMounts: [{ name: 'd', mountPath: '/d' }] };
    const pod = { kind: 'Pod', spec: { containers: [mounted], volumes: [volume] } };
    const { member } = await found({ '/etc/kubernetes/manifests/etcd.json': JSON.stringify(pod) });
    expect(member).toMatchObject({ name: 'a', dataDir: '/var/lib/a', version: '3.5.9' });
  });

  it('warns about a setting that is only known at run time', async () => {
    const asked = KUBEADM_ETCD.replace('--name=node-1', '--name=$(NODE_NAME)');
    expect(await found(withEtcd(asked))).toMatchObject({
      missing: ['name'],
      warnings: [`${ETCD} sets --name to $(NODE_NAME), whose value is only known when etcd runs.`],
      member: { name: undefined, dataDir: '/var/lib/etcd' },
    });
  });

  it('warns about a data directory that exists only in the container', async () => {
    const inside = KUBEADM_ETCD.replace('--data-dir=/var/lib/etcd', '--data-dir=/data');
    expect(await found(withEtcd(inside))).toMatchObject({
      missing: ['dataDir'],
      warnings: [`${ETCD} sets --data-dir to /data, which is not a path on the host.`],
    });
  });

  it('uses the manifest folder that the kubelet is configured with', async () => {
    const { [ETCD]: _, ...others } = KUBEADM_HOST;
    const elsewhere = '/srv/pods/etcd.yaml';
    const configured = { '/var/lib/kubelet/config.yaml': 'staticPodPath: /srv/pods/\n' };
    const option = {
      '/var/lib/kubelet/kubeadm-flags.env': 'KUBELET_KUBEADM_ARGS="--pod-manifest-path=/srv/pods"\n',
    };
    for (const extraFiles of [configured, option]) {
      const { member } = await found({ ...others, ...extraFiles, [elsewhere]: KUBEADM_ETCD });
      expect(member).toMatchObject({ configuredIn: elsewhere, manifests: [elsewhere] });
    }
  });
});

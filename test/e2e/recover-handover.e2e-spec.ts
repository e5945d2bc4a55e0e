import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd, RestoredEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();

interface HandedOver {
  readonly file: string;
  readonly bumpRevision: number;
  readonly next: readonly { readonly where: string; readonly command: string }[];
}

function writeServerFiles(root: string, distribution: 'k3s' | 'rke2'): void {
  const server = path.join(root, `var/lib/rancher/${distribution}/server`);
  mkdirSync(path.join(server, 'db/etcd'), { recursive: true });
  writeFileSync(path.join(server, 'token'), 'K10secret::server:secret\n');
  writeFileSync(path.join(server, 'db/etcd/name'), 'node-1-0123abcd');
  writeFileSync(
    path.join(server, 'db/etcd/config'),
    `advertise-client-urls: http://127.0.0.1:1\ndata-dir: /var/lib/rancher/${distribution}/server/db/etcd\ninitial-advertise-peer-urls: http://127.0.0.1:2\n` +
      `initial-cluster: node-1-0123abcd=http://127.0.0.1:2\nlisten-client-urls: http://127.0.0.1:1\nname: node-1-0123abcd\n`,
  );
}

function writeOpenShiftFiles(root: string): void {
  const command = [
    'etcd',
    '--name=master-0',
    '--data-dir=/var/lib/etcd',
    '--listen-client-urls=http://127.0.0.1:1',
    '--advertise-client-urls=http://127.0.0.1:1',
    '--initial-advertise-peer-urls=http://127.0.0.1:2',
  ];
  const files = {
    'etc/kubernetes/manifests/etcd-pod.yaml': JSON.stringify({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'etcd', namespace: 'openshift-etcd' },
      spec: {
        containers: [{ name: 'etcd', command, volumeMounts: [{ name: 'data', mountPath: '/var/lib/etcd' }] }],
        volumes: [{ name: 'data', hostPath: { path: '/var/lib/etcd' } }],
      },
    }),
    'usr/local/bin/cluster-restore.sh': '',
    'usr/local/bin/disable-etcd.sh': '',
    ...Object.fromEntries(
      ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'etcd'].map((pod) => [
        `etc/kubernetes/static-pod-resources/${pod}-pod-1/${pod}-pod.yaml`,
        'kind: Pod',
      ]),
    ),
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), content);
  }
}

await describeWith(requireEtcd(), 'recover on a distribution with its own restore command', (tools) => {
  let owner: string[];
  let revision: number;
  const at = (...names: string[]): string => path.join(folder, ...names);

  beforeAll(async () => {
    owner = ['--store', at('store'), '--key-file', at('identity.txt')];
    await runJson(['init', at('store'), '--generate-identity', at('identity.txt')]);
    writeServerFiles(at('k3s'), 'k3s');
    writeOpenShiftFiles(at('guide-openshift'));
    const cluster = await EtcdCluster.start();
    try {
      await cluster.etcdctl(['put', '/registry/configmaps/default/a', 'x']);
      ({ revision } = await runJson<{ revision: number }>([
        ...['backup', ...owner, '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!],
      ]));
      await runJson(['init', at('openshift-store'), '--copy-keys-from', at('store')]);
      await runJson([
        ...['backup', ...owner.with(1, at('openshift-store')), '--cluster', 'prod'],
        ...[
          '--endpoints',
          cluster.endpoints[0]!,
          '--attach-preset',
          'openshift',
          '--attach-root',
          at('guide-openshift'),
        ],
      ]);
    } finally {
      await cluster.stop();
    }
  });

  it('writes the bumped snapshot to the folder of K3s, and prints the restore command', async () => {
    const words = ['recover', 'latest', ...owner, '--host-root', at('k3s')];
    const asked = await runCommand(words);
    expect(asked).toMatchObject({ code: 1, stdout: '' });
    expect(asked.stderr).toMatch(/k3s server --server= --cluster-reset\n[\s\S]*write the snapshot to/);

    const { file, bumpRevision, next } = await runJson<HandedOver>([...words, '--yes']);
    expect(path.dirname(file)).toBe(at('k3s/var/lib/rancher/k3s/server/db/snapshots'));
    expect(bumpRevision).toBe(1_000_000_000);
    const onHost = `/${path.relative(at('k3s'), file)}`;
    expect(next.map(({ command }) => command).join('\n')).toContain(`--cluster-reset-restore-path=${onHost}`);
    // K3s restores the file without changing it.
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      expect((await restored.client.range('/registry/configmaps/default/a')).revision).toBe(
        BigInt(revision + bumpRevision),
      );
    } finally {
      await restored.stop();
    }
  });

  it('prints the K3s procedure with --ssh, preceded by the commands that copy the snapshot to the host', async () => {
    const words = ['recover', 'latest', ...owner, '--ssh', 'k3s', '--host-root', '.', '--yes'];
    const { next } = await runJson<HandedOver>(words, installFakeSsh(folder, ['k3s']));
    expect(next.map(({ command }) => command).join('\n')).toMatch(
      /^etcd-kloset restore .* --bump-revision 1000000000 --output (\S+)\n +ssh k3s .*snapshots\/\1' < \1[^]*--cluster-reset-restore-path=\S+\/\1 /,
    );
  });

  it.each(['k3s', 'rke2', 'openshift', 'talos'] as const)(
    'prints what the guide for %s shows',
    async (distribution) => {
      const root = at(`guide-${distribution}`);
      mkdirSync(root, { recursive: true });
      if (distribution === 'k3s' || distribution === 'rke2') writeServerFiles(root, distribution);
      const store = distribution === 'openshift' ? owner.with(1, at('openshift-store')) : owner;
      const words = [
        'recover',
        'latest',
        ...store,
        '--distribution',
        distribution,
        '--host-root',
        root,
        '--yes',
      ];
      const { code, stdout, stderr } = await runCommand(words, {}, root);
      expect(code === 0 ? '' : stderr).toBe('');
      expectTranscript(`docs/kubernetes/${distribution}.md`, 'recover', stderr + stdout, {
        [root]: distribution === 'talos' ? '/home/ann' : '',
      });
    },
  );

  it('names MicroK8s as the reason why it finds no etcd', async () => {
    mkdirSync(at('snap/var/snap/microk8s'), { recursive: true });
    const { code, stderr } = await runCommand(['recover', 'latest', ...owner, '--host-root', at('snap')]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/This host runs MicroK8s.*restore --data-dir/)]);
  });

  it("writes a file for Talos on the operator's machine, and never overwrites one", async () => {
    const cwd = at('admin');
    mkdirSync(cwd);
    const words = ['recover', 'latest', ...owner, '--distribution', 'talos', '--host-root', cwd, '--yes'];
    const before = process.cwd();
    process.chdir(cwd);
    try {
      const { file, next } = await runJson<HandedOver>(words);
      expect(existsSync(file)).toBe(true);
      expect(next.at(-1)!.command).toContain(`bootstrap --recover-from=./${path.basename(file)}`);
      const again = await runCommand(words);
      expect(again.code).toBe(1);
      expect(again.stderr).toContain('already exists and was not changed');
    } finally {
      process.chdir(before);
    }
  });
});

import { type HostMember } from '../host-member.ts';
import { type Handover } from './handover.ts';
import { DISTRIBUTIONS, type HostKind } from './table.ts';

const SNAPSHOT = { id: '7f3a9c', time: '2026-01-02T03:04:05.678Z', attachments: [] };

function member(kind: HostKind, configuredIn = '', peerUrls: readonly string[] = []): HostMember {
  return {
    kind,
    configuredIn,
    name: 'a',
    peerUrls,
    token: undefined,
    clientUrls: [],
    tls: undefined,
    dataDir: '/mnt/etcd',
    walDir: undefined,
    owner: undefined,
    version: undefined,
    manifests: [],
    unit: undefined,
    apiServer: undefined,
    etcdServers: [],
  };
}

/** @param scripts the scripts that the host has in /usr/local/bin */
async function handover(
  of: HostMember | 'talos',
  scripts: readonly string[] = ['cluster-restore.sh', 'disable-etcd.sh', 'quorum-restore.sh'],
): Promise<Handover> {
  const isOnHost = (file: string) =>
    Promise.resolve(scripts.some((name) => file === `/usr/local/bin/${name}`));
  const { ownRestore } = DISTRIBUTIONS[of === 'talos' ? of : of.kind];
  return (await ownRestore?.buildProcedure({
    snapshot: SNAPSHOT,
    member: of === 'talos' ? { peerUrls: [] } : of,
    hostHasFile: isOnHost,
  }))!;
}

async function commands(of: HostMember): Promise<[string, string][]> {
  return (await handover(of)).commands.map(({ where, command }) => [where, command]);
}

describe('the restore procedure of a distribution', () => {
  it('uses a server flag for K3s, after which the other servers rejoin with their data moved aside', async () => {
    const k3s = member('k3s', '/var/lib/rancher/k3s/server/db/etcd/config', ['https://10.0.0.2:2380']);
    const way = await handover(k3s);
    const snapshot = '/var/lib/rancher/k3s/server/db/snapshots/etcd-kloset-2026-01-02T03-04-05-7f3a9c';
    expect(`${way.folder}/${way.file}`).toBe(snapshot);
    expect(way.needs.map(({ path }) => path)).toEqual(['/var/lib/rancher/k3s/server/token']);
    const joining = [
      ['this server', 'systemctl start k3s'],
      [
        'every other server',
        'mv /var/lib/rancher/k3s/server/db /var/lib/rancher/k3s/server/db.before-7f3a9c',
      ],
      [
        'every other server',
        "mkdir -p /etc/rancher/k3s/config.yaml.d && printf '%s\\n' 'server: https://10.0.0.2:6443' 'token-file: \"/var/lib/rancher/k3s/server/token\"' > /etc/rancher/k3s/config.yaml.d/zz-restored.yaml",
      ],
      ['every other server', 'systemctl start k3s'],
      ['every other server', 'rm /etc/rancher/k3s/config.yaml.d/zz-restored.yaml'],
    ];
    expect(await commands(k3s)).toEqual([
      ['this server', 'systemctl stop k3s'],
      ['every other server', 'systemctl stop k3s'],
      [
        'this server',
        `k3s server --server= --cluster-reset --cluster-reset-restore-path=${snapshot} --etcd-s3=false`,
      ],
      ...joining,
    ]);
    expect(way.withoutBackup.map(({ where, command }) => [where, command])).toEqual(
      expect.arrayContaining([['this server', 'k3s server --server= --cluster-reset'], ...joining]),
    );
  });

  it('warns that the first K3s or RKE2 server would start an empty cluster, even if the address is unknown', async () => {
    for (const [kind, line] of [
      ['k3s', 'server: https://RESTORED:6443'],
      ['rke2', 'server: https://RESTORED:9345'],
    ] as const) {
      const local = member(kind, `/var/lib/rancher/${kind}/server/db/etcd/config`, ['http://127.0.0.1:2380']);
      const join = (await handover(local)).commands.find(({ command }) => command.includes(line));
      expect(join?.why).toMatch(/first server.*empty cluster/);
      expect(join?.why.includes('--cluster-init')).toBe(kind === 'k3s');
    }
  });

  it('uses the configured data directory for RKE2, and stops the pods that its unit leaves running', async () => {
    const rke2 = await commands(member('rke2', '/srv/rke 2/server/db/etcd/config'));
    expect(rke2).toContainEqual([
      'this server',
      "rke2 server '--data-dir=/srv/rke 2' --server= --cluster-reset " +
        "'--cluster-reset-restore-path=/srv/rke 2/server/db/snapshots/etcd-kloset-2026-01-02T03-04-05-7f3a9c' --etcd-s3=false",
    ]);
    expect(rke2).toContainEqual(['every other server', "env 'RKE2_DATA_DIR=/srv/rke 2' rke2-killall.sh"]);
    expect(rke2).toContainEqual(['this server', 'systemctl start rke2-server']);
    const usual = await commands(member('rke2', '/var/lib/rancher/rke2/server/db/etcd/config'));
    expect(usual).toContainEqual(['every other server', 'rke2-killall.sh']);
  });

  it('uses a script for OpenShift, with a folder of two files under the names that it expects', async () => {
    const way = await handover(member('openshift'));
    expect(way).toMatchObject({
      folder: '/home/core/etcd-kloset-7f3a9c',
      file: 'snapshot_2026-01-02_030405.db',
    });
    expect(way.needs[0]?.path).toBe(`${way.folder}/static_kuberesources_2026-01-02_030405.tar.gz`);
    expect(way.commands.map(({ command }) => command)).toContain(
      `sudo -E /usr/local/bin/cluster-restore.sh ${way.folder}`,
    );
  });

  it('uses only scripts that exist in OpenShift up to 4.17', async () => {
    const older = await handover(member('openshift'), ['cluster-restore.sh']);
    const all = older.commands.map(({ command }) => command);
    expect(all).toContain(`sudo -E /usr/local/bin/cluster-restore.sh ${older.folder}`);
    expect(all.filter((command) => /disable-etcd|wait-for-stable/.test(command))).toEqual([]);
    expect(all[0]).toContain('sudo mv /etc/kubernetes/manifests/etcd-pod.yaml');
    expect(older.commands.at(-1)?.why).toContain("'Restoring to a previous cluster state'");
    expect(older.withoutBackup).toEqual([]);
    expect((await handover(member('openshift'))).commands[0]?.command).toContain('disable-etcd.sh');
  });

  it('uses a bootstrap for Talos, and skips the hash check only for a copied database', async () => {
    const way = await handover('talos');
    expect(way.commands.at(-1)?.command).toBe(
      'talosctl -n ONE_NODE bootstrap --recover-from=./etcd-kloset-2026-01-02T03-04-05-7f3a9c.db',
    );
    expect(way.withoutBackup.at(-1)?.command).toContain('--recover-skip-hash-check');
  });

  it('deletes nothing without copying it first', async () => {
    const ways = [
      await handover('talos'),
      await handover(member('openshift')),
      await handover(member('openshift'), ['cluster-restore.sh']),
      await handover(member('k3s', '/k/server/db/etcd/config')),
    ];
    for (const way of ways) {
      for (const steps of [way.commands, way.withoutBackup]) {
        const all = steps.map(({ command }) => command);
        expect(all.some((command) => /\brm\b(?! \S+\/zz-restored\.yaml$)/.test(command))).toBe(false);
        const wipes = all.findIndex((command) => command.includes('to-wipe'));
        if (wipes >= 0) expect(all.slice(0, wipes).join()).toContain('member/snap/db');
      }
    }
  });

  it('does not exist where etcd is restored in place', async () => {
    expect(await handover(member('kubeadm'))).toBeUndefined();
    expect(await handover(member('systemd'))).toBeUndefined();
  });
});

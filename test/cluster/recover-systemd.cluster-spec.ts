import { cpSync } from 'node:fs';
import path from 'node:path';
import { requireEtcd } from '@etcd-kloset/testing';
import { Backups } from './support/backups.ts';
import { type Host, Hosts } from './support/hosts.ts';
import { listStatuses, type RecoverAnswer } from './support/recovery.ts';
import { installEtcd } from './support/systemd-etcd.ts';
import { waitFor } from './support/wait.ts';

let hosts: Hosts | undefined;
afterEach(() => hosts?.remove());

it('recover --ssh restores etcd under systemd without one host, brings etcdutl, and rejoins that host', async () => {
  const machines = (hosts = await Hosts.create('3.6'));
  const { desk } = machines;
  cpSync(path.dirname((await requireEtcd('3.6')).etcd), path.join(machines.share, 'etcd'), {
    recursive: true,
  });
  const members = ['cp1', 'cp2', 'cp3'].map((name) => machines.host(name));
  const [cp1, , cp3] = members as [Host, Host, Host];
  await desk.bootBlank();
  await Promise.all(members.map((host) => host.bootBlank()));
  await Promise.all(members.map((host) => installEtcd(host, members)));
  const etcdctl = (host: Host, words: string): Promise<string> =>
    desk.sh(`/share/etcd/etcdctl --endpoints ${host.address}:2379 ${words}`);
  const backups = await Backups.create(machines);
  await backups.installTimer(cp1, 'ETCDCTL_ENDPOINTS=127.0.0.1:2379\n');
  await etcdctl(cp1, 'put key good');
  await backups.backUp(cp1);
  await etcdctl(cp1, 'put key bad');

  const running = await backups.run(
    'recover latest --ssh cp1,cp2 --drop-other-members --yes --etcdutl /share/etcd/etcdutl',
  );
  expect([running.code, running.stderr]).toEqual([
    1,
    expect.stringContaining('etcd is running on cp3, which will not be in the new cluster'),
  ]);
  await cp3.powerOff();
  const command = 'recover latest --ssh cp1,admin@cp2,cp3 --drop-other-members --yes';
  const withoutTool = await backups.run(command);
  expect([withoutTool.code, withoutTool.stderr]).toEqual([
    1,
    expect.stringContaining('found no etcdutl for cp1 and admin@cp2'),
  ]);
  await desk.sh('install /share/etcd/etcdutl /usr/local/bin/');
  const answer = await backups.json<RecoverAnswer>(command);
  expect(answer).toMatchObject({ leftBehind: ['cp3'], unreachable: [{ name: 'cp3' }] });
  expect(listStatuses(answer)).toEqual({ etcd: 'passed', 'api-server': 'skipped', backups: 'passed' });

  await cp3.powerOn();
  expect(
    listStatuses(await backups.json<RecoverAnswer>('recover --ssh cp1 --rejoin cp3 --yes')),
  ).toMatchObject({ etcd: 'passed' });
  await cp3.sh('systemctl restart etcd');
  expect(await waitFor('cp3', () => etcdctl(cp3, 'get key --print-value-only'))).toBe('good');
  expect((await etcdctl(cp3, 'member list')).match(/started, cp\d, .*, false/g)).toHaveLength(3);
  expect(await cp3.sh('find /var/lib/etcd/member ! -user etcd')).toBe('');
});

it('recover --ssh sets up etcd with TLS on a host with only its package, and on one with only its program', async () => {
  const machines = (hosts = await Hosts.create('3.5'));
  cpSync(path.dirname((await requireEtcd('3.5')).etcd), path.join(machines.share, 'etcd'), {
    recursive: true,
  });
  const [lost, withPackage, withProgram] = ['cp1', 'cp2', 'cp3'].map((name) => machines.host(name)) as [
    Host,
    Host,
    Host,
  ];
  await machines.desk.bootBlank();
  for (const host of [lost, withPackage, withProgram]) {
    await host.bootBlank();
    await host.sh('systemctl disable --now kubelet containerd; install /share/etcd/etcd{,utl,ctl} /usr/bin/');
  }
  const tls = '/etc/etcd/tls';
  await lost.sh(`printf '{"apiVersion":"kubeadm.k8s.io/v1beta4","kind":"ClusterConfiguration","kubernetesVersion":"%s"}' $(cat /opt/images/version) >c.yaml
    for name in ca peer; do kubeadm init phase certs etcd-$name --config c.yaml; done; mkdir /etc/etcd; mv /etc/kubernetes/pki/etcd ${tls}`);
  const settings = [
    'INITIAL_ADVERTISE_PEER_URLS=https://cp1:2380',
    `LISTEN_PEER_URLS=https://${lost.address}:2380`,
    'ADVERTISE_CLIENT_URLS=https://cp1:2379',
    'LISTEN_CLIENT_URLS=https://0.0.0.0:2379',
    ...['', 'PEER_'].flatMap((prefix) =>
      [`TRUSTED_CA_FILE=${tls}/ca.crt`, `CERT_FILE=${tls}/peer.crt`, `KEY_FILE=${tls}/peer.key`].map(
        (each) => prefix + each,
      ),
    ),
  ];
  for (const host of [lost, withPackage]) {
    await host.writeFile(
      '/etc/default/etcd',
      host === lost ? settings.map((each) => `ETCD_${each}\n`).join('') : '# Defaults\n',
    );
    await host.writeFile(
      '/lib/systemd/system/etcd.service',
      '[Service]\nType=notify\nUser=etcd\nEnvironment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default\nEnvironmentFile=-/etc/default/%p\nExecStart=/usr/bin/etcd\n[Install]\nWantedBy=multi-user.target\n',
    );
    await host.sh(`useradd --system etcd; install -d -o etcd /var/lib/etcd; [ ! -d ${tls} ] || chown -R etcd ${tls}
      systemctl daemon-reload; systemctl enable --now etcd`);
  }
  const connection = [
    'ENDPOINTS=https://127.0.0.1:2379',
    `CACERT=${tls}/ca.crt`,
    `CERT=${tls}/peer.crt`,
    `KEY=${tls}/peer.key`,
  ].map((each) => `ETCDCTL_${each}`);
  const etcdctl = `${connection.join(' ')} etcdctl`;
  const backups = await Backups.create(machines);
  await backups.installTimer(lost, `ETCD_KLOSET_ATTACH_PRESET=systemd\n${connection.join('\n')}\n`);
  await lost.sh(`${etcdctl} put key good`);
  await backups.backUp(lost);
  await lost.powerOff();
  for (const host of [withPackage, withProgram]) await host.sh('rm /usr/bin/kubeadm');

  const command = 'recover latest --ssh cp2,cp3 --drop-other-members --yes';
  expect((await backups.run(command)).stderr).toContain('useradd --system etcd');
  await withProgram.sh('useradd --system etcd');
  await backups.json(command);
  await backups.json('recover --ssh cp2,cp3 --undo --yes');
  expect(await withPackage.sh('cat /etc/default/etcd')).toBe('# Defaults');
  expect(listStatuses(await backups.json<RecoverAnswer>(command))).toMatchObject({ etcd: 'passed' });
  await withProgram.powerOff();
  await withProgram.powerOn();
  expect(await waitFor('the key', () => withProgram.sh(`${etcdctl} get key --print-value-only`))).toBe(
    'good',
  );
});

import { type Host } from './hosts.ts';

/** Only the server is installed, so a host has no etcdutl. */
export async function installEtcd(host: Host, all: readonly Host[]): Promise<void> {
  const peerUrl = ({ address }: Host): string => `http://${address}:2380`;
  const settings = {
    NAME: host.name,
    DATA_DIR: '/var/lib/etcd',
    ELECTION_TIMEOUT: 3000,
    LISTEN_PEER_URLS: peerUrl(host),
    INITIAL_ADVERTISE_PEER_URLS: peerUrl(host),
    LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
    ADVERTISE_CLIENT_URLS: `http://${host.address}:2379`,
    INITIAL_CLUSTER: all.map((each) => `${each.name}=${peerUrl(each)}`).join(','),
  };
  await host.writeFile(
    '/etc/default/etcd',
    Object.entries(settings)
      .map(([name, value]) => `ETCD_${name}=${value}\n`)
      .join(''),
  );
  await host.writeFile(
    '/etc/systemd/system/etcd.service',
    '[Service]\nType=notify\nUser=etcd\nEnvironmentFile=/etc/default/etcd\nExecStart=/usr/local/bin/etcd\nRestart=always\n[Install]\nWantedBy=multi-user.target\n',
  );
  await host.sh(`systemctl disable --now kubelet containerd; useradd --system etcd; install -d -o etcd -g etcd -m 700 /var/lib/etcd
    install /share/etcd/etcd /usr/local/bin/; systemctl daemon-reload; systemctl enable --now etcd`);
}

/* Installs clusters whose etcd is not a static pod of the control plane. Both kinds encrypt their Secrets. */
import { randomBytes } from 'node:crypto';
import { type Host } from './hosts.ts';

const KUBELET_SETTINGS = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'systemd',
  oomScoreAdj: 0,
  failSwapOn: false,
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'nodefs.available': '0%', 'nodefs.inodesFree': '0%', 'imagefs.available': '0%' },
};
const PKI = '/etc/kubernetes/pki';

/** kubeadm's topology with an external etcd. Only the first etcd host keeps the key of etcd's authority. */
export async function installWithExternalEtcd(
  desk: Host,
  etcdHosts: readonly Host[],
  apiServer: Host,
): Promise<void> {
  const first = etcdHosts[0]!;
  const copy = async (to: Host, files: string): Promise<void> => {
    if (to !== first)
      await to.sh(
        `mkdir -p ${PKI}; base64 -d | tar -xC ${PKI}`,
        await first.sh(`tar -cC ${PKI} ${files} | base64`),
      );
  };
  const initialCluster = etcdHosts.map(({ name, address }) => `${name}=https://${address}:2380`).join(',');
  for (const host of etcdHosts) {
    const dropIns = '/etc/systemd/system/kubelet.service.d';
    await host.writeFile(
      `${dropIns}/kubelet.conf`,
      JSON.stringify({
        ...KUBELET_SETTINGS,
        authentication: { anonymous: { enabled: false }, webhook: { enabled: false } },
        authorization: { mode: 'AlwaysAllow' },
        address: '127.0.0.1',
        staticPodPath: '/etc/kubernetes/manifests',
      }),
    );
    await host.writeFile(
      `${dropIns}/20-etcd-service-manager.conf`,
      `[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --config=${dropIns}/kubelet.conf\n`,
    );
    const extraArgs = [
      { name: 'initial-cluster', value: initialCluster },
      { name: 'election-timeout', value: '3000' },
    ];
    await writeConfiguration(host, {
      etcd: { local: { imageTag: `${await host.sh('cat /opt/images/etcd-version')}-0`, extraArgs } },
    });
    await copy(host, 'etcd/ca.crt etcd/ca.key');
    await host.sh(`for name in etcd-{ca,server,peer,healthcheck-client} apiserver-etcd-client; do kubeadm init phase certs $name --config cluster.yaml; done
      kubeadm init phase etcd local --config cluster.yaml; systemctl daemon-reload; systemctl restart kubelet`);
    if (host !== first) await host.sh(`rm ${PKI}/etcd/ca.key`);
  }
  await copy(apiServer, 'etcd/ca.crt apiserver-etcd-client.crt apiserver-etcd-client.key');
  await installControlPlane(desk, apiServer, PKI, {
    endpoints: etcdHosts.map(({ address }) => `https://${address}:2379`),
    caFile: `${PKI}/etcd/ca.crt`,
    certFile: `${PKI}/apiserver-etcd-client.crt`,
    keyFile: `${PKI}/apiserver-etcd-client.key`,
  });
}

/** The files and units that kubespray creates by default, without running Ansible. The host needs /usr/local/bin/etcd. */
export async function installLikeKubespray(desk: Host, host: Host): Promise<void> {
  const { name, address } = host;
  const ssl = '/etc/ssl/etcd/ssl';
  await writeConfiguration(host, { certificatesDir: '/root/certs' });
  await host.sh(`for each in ca peer; do kubeadm init phase certs etcd-$each --config cluster.yaml; done
    mkdir -p ${ssl} /etc/kubernetes/ssl; ln -s /etc/kubernetes/ssl ${PKI}; cd certs/etcd; cp ca.crt ${ssl}/ca.pem; cp ca.key ${ssl}/ca-key.pem
    for role in member admin node; do cp peer.crt ${ssl}/$role-${name}.pem; cp peer.key ${ssl}/$role-${name}-key.pem; done`);
  const variables = [
    'ETCD_NAME=etcd1',
    'ETCD_DATA_DIR=/var/lib/etcd',
    `ETCD_ADVERTISE_CLIENT_URLS=https://${address}:2379`,
    `ETCD_LISTEN_CLIENT_URLS=https://${address}:2379,https://127.0.0.1:2379`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=https://${address}:2380`,
    `ETCD_LISTEN_PEER_URLS=https://${address}:2380`,
    `ETCD_INITIAL_CLUSTER=etcd1=https://${address}:2380`,
    ...['ETCD_', 'ETCD_PEER_'].flatMap((prefix) => [
      `${prefix}TRUSTED_CA_FILE=${ssl}/ca.pem`,
      `${prefix}CERT_FILE=${ssl}/member-${name}.pem`,
      `${prefix}KEY_FILE=${ssl}/member-${name}-key.pem`,
      `${prefix}CLIENT_CERT_AUTH=true`,
    ]),
    `ETCDCTL_CACERT=${ssl}/ca.pem`,
    `ETCDCTL_CERT=${ssl}/admin-${name}.pem`,
    `ETCDCTL_KEY=${ssl}/admin-${name}-key.pem`,
  ];
  const formatUnit = (environmentFile: string, command: string): string =>
    `[Service]\nUser=root\nEnvironmentFile=${environmentFile}\nExecStart=${command}\nRestart=always\nRestartSec=3\n[Install]\nWantedBy=multi-user.target\n`;
  const files = {
    '/etc/etcd.env': `${variables.join('\n')}\n`,
    '/etc/systemd/system/etcd.service': formatUnit('/etc/etcd.env', '/usr/local/bin/etcd'),
    '/etc/systemd/system/kubelet.service': formatUnit(
      '/etc/kubernetes/kubelet.env',
      '/usr/bin/kubelet $KUBELET_ARGS',
    ),
    '/etc/kubernetes/kubelet.env': `KUBELET_ARGS="--node-ip=${address} --hostname-override=${name} --config=/etc/kubernetes/kubelet-config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf"\n`,
    '/etc/kubernetes/kubelet-config.yaml': JSON.stringify({
      ...KUBELET_SETTINGS,
      address,
      rotateCertificates: true,
      authentication: { x509: { clientCAFile: '/etc/kubernetes/ssl/ca.crt' } },
      staticPodPath: '/etc/kubernetes/manifests',
    }),
  };
  for (const [file, text] of Object.entries(files)) await host.writeFile(file, text);
  await host.sh('systemctl daemon-reload; systemctl enable --now etcd');
  await installControlPlane(desk, host, '/etc/kubernetes/ssl', {
    endpoints: [`https://${address}:2379`],
    caFile: `${ssl}/ca.pem`,
    certFile: `${ssl}/node-${name}.pem`,
    keyFile: `${ssl}/node-${name}-key.pem`,
  });
}

/** Also creates the Secret `password` with the value `opensesame`. */
async function installControlPlane(
  desk: Host,
  host: Host,
  certificatesDir: string,
  external: object,
): Promise<void> {
  const encryptionFile = `${certificatesDir}/secrets_encryption.yaml`;
  const providers = [
    { secretbox: { keys: [{ name: 'key', secret: randomBytes(32).toString('base64') }] } },
    { identity: {} },
  ];
  await host.writeFile(
    encryptionFile,
    JSON.stringify({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources: [{ resources: ['secrets'], providers }],
    }),
  );
  await writeConfiguration(host, {
    certificatesDir,
    controlPlaneEndpoint: `${desk.address}:6443`,
    etcd: { external },
    apiServer: { extraArgs: [{ name: 'encryption-provider-config', value: encryptionFile }] },
  });
  await host.sh(
    'kubeadm init --config cluster.yaml --skip-phases addon --ignore-preflight-errors ExternalEtcdVersion',
  );
  await desk.writeFile('/etc/kubernetes/admin.conf', await host.sh('cat /etc/kubernetes/admin.conf'));
  await desk.sh('kubectl create secret generic password --from-literal=value=opensesame');
}

async function writeConfiguration(host: Host, settings: object): Promise<void> {
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const documents = [
    { apiVersion, kind: 'InitConfiguration', localAPIEndpoint: { advertiseAddress: host.address } },
    {
      apiVersion,
      kind: 'ClusterConfiguration',
      kubernetesVersion: await host.sh('cat /opt/images/version'),
      ...settings,
    },
    KUBELET_SETTINGS,
  ];
  await host.writeFile(
    '/root/cluster.yaml',
    documents.map((each) => `---\n${JSON.stringify(each)}\n`).join(''),
  );
}

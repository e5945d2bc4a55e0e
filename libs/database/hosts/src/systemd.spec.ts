import { detectEtcdMember, type GivenHost } from './detect-etcd-member.ts';
import { type FoundHost } from './host-member.ts';
import { KUBEADM_API_SERVER, KUBEADM_HOST } from './spec-support/kubeadm-files.ts';
import { createTestHost, type TestHostFile } from './spec-support/test-host.ts';

type Files = Readonly<Record<string, TestHostFile>>;

async function found(files: Files, given?: GivenHost): Promise<FoundHost> {
  using host = createTestHost(files);
  return await detectEtcdMember(host, given);
}

const ACCOUNTS = {
  '/etc/passwd': 'root:x:0:0:root:/root:/bin/bash\netcd:x:105:112::/var/lib/etcd/:/usr/sbin/nologin\n',
  '/etc/group': 'root:x:0:\netcd:x:112:\n',
};

/** Modelled on the unit of Debian's package, with its /etc/default file filled in. */
const DEBIAN: Files = {
  ...ACCOUNTS,
  '/etc/hostname': 'db-1\n',
  '/lib/systemd/system/etcd.service': `[Unit]
Description=etcd - highly-available key value store
After=network.target

[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
Type=notify
User=etcd
ExecStart=/usr/bin/etcd $DAEMON_ARGS
Restart=on-abnormal

[Install]
WantedBy=multi-user.target
Alias=etcd2.service
`,
  '/etc/default/etcd': `## etcd(1) daemon options
# ETCD_NAME="hostname"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://10.0.0.1:2380"
ETCD_INITIAL_CLUSTER='db-1=http://10.0.0.1:2380,db-2=http://10.0.0.2:2380'
ETCD_INITIAL_CLUSTER_TOKEN=blue
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
DAEMON_ARGS="--wal-dir /srv/wal"
`,
  '/etc/systemd/system/multi-user.target.wants/etcd.service': { link: '/lib/systemd/system/etcd.service' },
  '/etc/systemd/system/etcd2.service': { link: '/lib/systemd/system/etcd.service' },
};

/** Modelled on kubespray, which can run two members on one host. */
function kubespray(name: string, ports: readonly [number, number]): Files {
  const own = name === 'etcd' ? 'etcd1' : 'etcd1-events';
  return {
    [`/etc/systemd/system/${name}.service`]: `[Service]
Type=notify
User=root
EnvironmentFile=/etc/${name}.env
ExecStart=/usr/local/bin/etcd
`,
    [`/etc/${name}.env`]: `# Environment file for etcd
ETCD_DATA_DIR=/var/lib/${name}
ETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.1:${ports[0]}
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:${ports[1]}
ETCD_LISTEN_CLIENT_URLS=https://10.0.0.1:${ports[0]},https://127.0.0.1:${ports[0]}
ETCD_INITIAL_CLUSTER_TOKEN=k8s_${name}
ETCD_NAME=${own}
ETCDCTL_CACERT=/etc/ssl/etcd/ssl/ca.pem
ETCDCTL_KEY=/etc/ssl/etcd/ssl/admin-node1-key.pem
ETCDCTL_CERT=/etc/ssl/etcd/ssl/admin-node1.pem
`,
    [`/var/lib/${name}/member/`]: '',
    '/etc/ssl/etcd/ssl/ca.pem': '',
    '/etc/ssl/etcd/ssl/admin-node1.pem': '',
    '/etc/ssl/etcd/ssl/admin-node1-key.pem': '',
  };
}

function unit(service: string): Files {
  return { '/etc/systemd/system/etcd.service': `[Service]\n${service}\n`, '/srv/etcd/member/': '' };
}

describe('detectEtcdMember with etcd under systemd', () => {
  it("reads a package's unit and its environment file", async () => {
    expect(await found(DEBIAN)).toMatchObject({
      missing: [],
      warnings: [],
      member: {
        kind: 'systemd',
        configuredIn: '/lib/systemd/system/etcd.service',
        unit: 'etcd.service',
        name: 'db-1',
        peerUrls: ['http://10.0.0.1:2380'],
        token: 'blue',
        clientUrls: ['http://127.0.0.1:2379'],
        tls: undefined,
        dataDir: '/var/lib/etcd/default',
        walDir: '/srv/wal',
        owner: { uid: 105, gid: 112 },
        manifests: [],
      },
    });
  });

  it('reads flags on continued lines, and applies drop-ins', async () => {
    const files = {
      ...unit(
        'WorkingDirectory=-/srv\nExecStart=-/opt/etcd/etcd \\\n  --name=a \\\n  # a comment\n  --data-dir etcd \\\n  --initial-advertise-peer-urls=http://a:2380',
      ),
      '/usr/lib/systemd/system/etcd.service': '[Service]\nExecStart=/usr/bin/etcd --name hidden\n',
      '/etc/systemd/system/etcd.service.d/20-name.conf':
        '[Service]\nEnvironment="ETCD_NAME=unused" ETCD_WAL_DIR=/wal\n',
      '/usr/lib/systemd/system/etcd.service.d/10-token.conf':
        '[Service]\nEnvironment=ETCD_INITIAL_CLUSTER_TOKEN=t ETCD_WAL_DIR=/old\n',
    };
    expect((await found(files)).member).toMatchObject({
      name: 'a',
      dataDir: '/srv/etcd',
      token: 't',
      walDir: '/wal',
    });
    const replaced = '[Service]\nExecStart=\nExecStart=/usr/bin/etcd --name=b --data-dir=/srv/etcd\n';
    const { member } = await found({ ...files, '/run/systemd/system/etcd.service.d/30.conf': replaced });
    expect(member).toMatchObject({ name: 'b', peerUrls: ['http://localhost:2380'] });
  });

  it("finds the command inside Red Hat's shell wrapper", async () => {
    const start =
      'ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\\"${ETCD_NAME}\\" --data-dir=\\"${ETCD_DATA_DIR}\\""';
    const files = unit(`EnvironmentFile=-/etc/etcd/etcd.conf\n${start}`);
    const { member } = await found({
      ...files,
      '/etc/etcd/etcd.conf': '#[Member]\nETCD_DATA_DIR="/srv/etcd"\nETCD_NAME="node 1"\n',
    });
    expect(member).toMatchObject({ name: 'node 1', dataDir: '/srv/etcd' });
  });

  it('uses only the configuration file if there is one', async () => {
    const file = `name: from-file
data-dir: /srv/etcd
initial-advertise-peer-urls: https://10.0.0.1:2380
client-transport-security:
  cert-file: /pki/server.crt
  key-file: /pki/server.key
  trusted-ca-file: /pki/ca.crt
`;
    const pki = { '/pki/server.crt': '', '/pki/server.key': '', '/pki/ca.crt': '' };
    for (const start of [
      'ExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf.yml --name flag',
      'Environment=ETCD_CONFIG_FILE=/etc/etcd/etcd.conf.yml ETCD_NAME=variable\nExecStart=etcd',
    ]) {
      const { member } = await found({ ...unit(start), ...pki, '/etc/etcd/etcd.conf.yml': file });
      expect(member).toMatchObject({
        name: 'from-file',
        dataDir: '/srv/etcd',
        tls: { caFile: '/pki/ca.crt', certFile: '/pki/server.crt', keyFile: '/pki/server.key' },
      });
    }
  });

  it('reports all settings as missing if the configuration file does not exist', async () => {
    const files = unit('ExecStart=/usr/bin/etcd --config-file=/gone.yml');
    expect(await found(files)).toMatchObject({ missing: ['name', 'peerUrls', 'dataDir'] });
  });

  it('requires --member when two units run etcd', async () => {
    const both = { ...kubespray('etcd', [2379, 2380]), ...kubespray('etcd-events', [2383, 2382]) };
    await expect(found(both)).rejects.toMatchObject({
      code: 'host.several',
      message: 'Several etcd members run on this host: etcd-events.service, etcd.service.',
    });
    expect(await found(both, { member: 'etcd' })).toMatchObject({
      member: {
        name: 'etcd1',
        clientUrls: ['https://127.0.0.1:2379', 'https://10.0.0.1:2379'],
        tls: { certFile: '/etc/ssl/etcd/ssl/admin-node1.pem' },
      },
    });
    const { member } = await found(both, { member: 'etcd-events.service' });
    expect(member).toMatchObject({ name: 'etcd1-events', dataDir: '/var/lib/etcd-events' });
  });

  it('lists the existing units if --member names another', async () => {
    await expect(found(DEBIAN, { member: 'etcd-events' })).rejects.toMatchObject({
      code: 'host.no-such-member',
      advice: 'This host has etcd.service.',
    });
  });

  it('detects a container that a wrapper starts, as on Flatcar', async () => {
    const { member } = await found({
      '/etc/machine-id': '5f3c\n',
      '/usr/lib/systemd/system/etcd-member.service':
        '[Service]\nEnvironment="ETCD_IMAGE_TAG=v3.5.16"\nEnvironment="ETCD_NAME=%m"\n' +
        'Environment="ETCD_DATA_DIR=/var/lib/etcd"\nExecStart=/usr/lib/flatcar/etcd-wrapper $ETCD_OPTS\n',
    });
    expect(member).toMatchObject({ name: '5f3c', dataDir: '/var/lib/etcd', version: '3.5.16' });
  });

  it('detects an instance of a template unit', async () => {
    const template = '[Service]\nExecStart=/usr/bin/etcd --name %i --data-dir /srv/%i\n';
    const { member } = await found({
      '/etc/systemd/system/etcd@.service': template,
      '/etc/systemd/system/multi-user.target.wants/etcd@blue.service': { link: '../etcd@.service' },
    });
    expect(member).toMatchObject({ unit: 'etcd@blue.service', name: 'blue', dataDir: '/srv/blue' });
  });

  it('lists the manifests of the static pods that use etcd', async () => {
    const apiServer = '/etc/kubernetes/manifests/kube-apiserver.yaml';
    const { member } = await found({ ...kubespray('etcd', [2379, 2380]), [apiServer]: KUBEADM_API_SERVER });
    expect(member).toMatchObject({ manifests: [apiServer], etcdServers: ['https://127.0.0.1:2379'] });
  });

  it("ignores a package's unused unit on a kubeadm host", async () => {
    const left = { '/usr/lib/systemd/system/etcd.service': DEBIAN['/lib/systemd/system/etcd.service']! };
    expect((await found({ ...KUBEADM_HOST, ...left })).member?.kind).toBe('kubeadm');
    await expect(found({ ...KUBEADM_HOST, ...DEBIAN })).rejects.toMatchObject({ code: 'host.several' });
    expect((await found({ ...KUBEADM_HOST, ...DEBIAN }, { kind: 'systemd' })).member?.kind).toBe('systemd');
  });

  it('ignores a masked unit', async () => {
    const masked = { '/etc/systemd/system/etcd.service': { link: '/dev/null' } };
    const files = { ...DEBIAN, ...masked, '/etc/systemd/system/etcd2.service': { link: '/dev/null' } };
    expect((await found(files)).member).toBeUndefined();
  });
});

describe('etcd that a unit starts with docker run', () => {
  const unit = (command: string): Files => ({
    '/etc/systemd/system/etcd.service': `[Service]\nEnvironment=ETCD_NAME=db-1\nExecStart=/usr/bin/docker run ${command}\n`,
    '/etc/etcd.env':
      '# peers\nETCD_INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380\nETCD_PEER_CERT_FILE=/pki/peer.crt\n',
  });

  it('has its settings from flags and variables, and its paths from the mounts', async () => {
    const command =
      '--rm --name etcd --net=host -e ETCD_NAME --env-file /etc/etcd.env -v /srv/etcd:/etcd-data:Z ' +
      '--mount type=bind,src=/etc/etcd/pki,dst=/pki -u 1001:1001 example.net/etcd:v3.5.16 /usr/local/bin/etcd --data-dir /etcd-data/a';
    expect(await found(unit(command))).toMatchObject({
      missing: [],
      member: {
        kind: 'systemd',
        unit: 'etcd.service',
        name: 'db-1',
        version: '3.5.16',
        dataDir: '/srv/etcd/a',
        peerUrls: ['https://10.0.0.1:2380'],
        peerFlags: ['--peer-cert-file=/etc/etcd/pki/peer.crt'],
        owner: { uid: 1001, gid: 1001 },
      },
    });
  });

  it('needs --data-dir if its data is in a named volume', async () => {
    const { missing, warnings } = await found(
      unit('-v data:/data example.net/etcd:v3.5.16 --data-dir=/data'),
    );
    expect(missing).toEqual(['dataDir']);
    expect(warnings).toEqual([expect.stringContaining('/data, which is not a path on the host')]);
  });

  it('is not confused with another container that mentions etcd', async () => {
    expect((await found(unit('--name etcd example.net/exporter --target etcd'))).member).toBeUndefined();
  });
});

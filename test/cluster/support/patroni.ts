/* Patroni and PostgreSQL from Debian's packages. They run from the shared folder, so the hosts' layers stay as they are. */
import path from 'node:path';
import { buildIntoCacheIfMissing, run, unpackDebianPackages } from '@etcd-kloset/testing';
import { CLUSTER_CACHE, type Host, type Hosts } from './hosts.ts';

const PYTHON_MODULES =
  'click dateutil dnspython etcd pkg-resources prettytable psutil psycopg2 six urllib3 wcwidth yaml';
const PACKAGES = [
  ...['postgresql-15', 'postgresql-client-15', 'libpq5', 'libicu72', 'libxml2', 'libreadline8'],
  ...['patroni', 'python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib', 'libyaml-0-2'],
  ...PYTHON_MODULES.split(' ').map((name) => `python3-${name}`),
];
const ROOT = '/share/patroni';
const POSTGRES_BIN = `${ROOT}/usr/lib/postgresql/15/bin`;

/** The shortest TTL that Patroni supports. */
export const LEADER_TTL_SECONDS = 20;

export async function sharePatroni({ share }: Hosts): Promise<void> {
  const unpack = (folder: string): Promise<void> => unpackDebianPackages(folder, 'bookworm', PACKAGES);
  const target = path.join(share, path.basename(ROOT));
  await run('cp', ['-al', await buildIntoCacheIfMissing('patroni-bookworm', unpack, CLUSTER_CACHE), target]);
  await run('chmod', ['755', share, target]);
}

/** The unit requires the host's etcd, as many guides recommend. */
export async function startPatroni(host: Host): Promise<void> {
  const configuration = {
    scope: 'pg',
    name: host.name,
    restapi: { listen: `${host.address}:8008`, connect_address: `${host.address}:8008` },
    etcd3: { host: `${host.address}:2379` },
    watchdog: { mode: 'off' },
    bootstrap: {
      dcs: { ttl: LEADER_TTL_SECONDS, loop_wait: 2, retry_timeout: 9 },
      initdb: ['no-sync', 'no-locale'],
    },
    postgresql: {
      listen: `${host.address}:5432`,
      connect_address: `${host.address}:5432`,
      data_dir: '/home/postgres/data',
      bin_dir: POSTGRES_BIN,
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      pg_hba: ['host all all samenet trust', 'host replication all samenet trust'],
      basebackup: [{ checkpoint: 'fast' }, 'no-sync'],
      parameters: { unix_socket_directories: '/tmp', shared_buffers: '16MB', jit: 'off', fsync: 'off' },
    },
  };
  await host.writeFile('/etc/patroni.yml', JSON.stringify(configuration));
  await host.writeFile(
    '/etc/systemd/system/patroni.service',
    `[Unit]
Requires=etcd.service
After=etcd.service
[Service]
User=postgres
Environment=PYTHONPATH=${ROOT}/usr/lib/python3/dist-packages
ExecStart=${ROOT}/usr/bin/python3.11 ${ROOT}/usr/bin/patroni /etc/patroni.yml
KillMode=process
[Install]
WantedBy=multi-user.target
`,
  );
  await host.sh(`ls -d ${ROOT}/{,usr/}lib/*-linux-gnu >/etc/ld.so.conf.d/patroni.conf; ldconfig
    useradd --system --create-home postgres; systemctl daemon-reload; systemctl enable --now patroni`);
}

export function query(host: Host, sql: string): Promise<string> {
  return host.sh(`${POSTGRES_BIN}/psql -h ${host.address} -U postgres -At -v ON_ERROR_STOP=1`, sql);
}

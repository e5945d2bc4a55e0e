import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { lastArgument, lineage } from './support/dockerfile.ts';
import { inRepository, text } from './support/repository.ts';

/** A service as `docker compose config` prints it, with anchors, short forms and defaults resolved. */
interface ComposeService {
  readonly image: string;
  readonly group_add?: readonly string[];
  readonly build?: { readonly context: string; readonly target?: string };
  readonly profiles?: readonly string[];
  readonly read_only?: boolean;
  readonly cap_drop?: readonly string[];
  readonly cap_add?: readonly string[];
  readonly privileged?: boolean;
  readonly security_opt?: readonly string[];
  readonly restart?: string;
  readonly stop_grace_period?: string;
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>;
  readonly environment?: Readonly<Record<string, string>>;
  readonly healthcheck?: { readonly test: readonly string[] };
  readonly networks?: Readonly<Record<string, unknown>>;
  readonly network_mode?: string;
  readonly ports?: readonly { readonly host_ip?: string; readonly target: number }[];
  readonly volumes?: readonly {
    readonly source?: string;
    readonly target: string;
    readonly read_only?: boolean;
  }[];
  readonly configs?: readonly { readonly source: string; readonly target: string }[];
  readonly command?: readonly string[] | null;
}
interface Compose {
  readonly services: Readonly<Record<string, ComposeService>>;
  readonly configs: Readonly<Record<string, { readonly file: string }>>;
  readonly networks: Readonly<Record<string, { readonly internal?: boolean }>>;
}

const SERVICES = [
  'api',
  'snapshot-worker',
  'chunk-worker',
  'storage-writer',
  'store-keeper',
  'drill-worker',
  'follower',
];

async function readCompose(options = ['--profile', '*']): Promise<Compose> {
  const { programs } = await provideTool('docker-compose');
  const args = [...options, 'config', '--format', 'json'];
  // This also validates the file against the Compose specification, and needs no engine.
  const { stdout } = await run(programs['docker-compose']!, args, { cwd: inRepository() });
  return JSON.parse(stdout) as Compose;
}

const folder = temporaryFolder();

await describeWith(readCompose(), 'docker-compose.yml', ({ services, configs, networks }) => {
  const all = Object.entries(services).map(([name, service]) => ({ name, service }));
  const mounting = (volume: string): string[] =>
    all
      .filter(({ service }) => service.volumes?.some(({ source }) => source === volume))
      .map(({ name }) => name)
      .sort();
  const ours = all.filter(({ service }) => service.image.startsWith('etcd-kloset:'));

  it('has three etcd members, Redis, the services, an S3 server and an SFTP server', () => {
    expect(Object.keys(services).sort()).toEqual(
      [
        ...[...SERVICES, 'store-init', 'cli', 'redis', 'etcd-1', 'etcd-2', 'etcd-3'],
        ...['s3', 'sftp', 'remote-stores-init', 'demo-data'],
      ].sort(),
    );
    // The servers start only with their profiles.
    expect([services['s3']!.profiles, services['sftp']!.profiles]).toEqual([['s3'], ['sftp']]);
    expect(services['remote-stores-init']!.profiles).toEqual(['s3', 'sftp']);
  });

  it.each(['s3', 'sftp'])('lets every store client reach %s and read its credentials', (server) => {
    const { networks: joined, group_add, depends_on } = services[server]!;
    expect(Object.keys(joined!)).toEqual(['stores']);
    const there = [
      'api',
      'cli',
      'drill-worker',
      'follower',
      's3',
      'sftp',
      'snapshot-worker',
      'storage-writer',
      'store-keeper',
    ];
    const reaching = all.filter(({ service }) => 'stores' in (service.networks ?? {}));
    expect(reaching.map(({ name }) => name).sort()).toEqual([...there, 'store-init'].sort());
    expect(mounting('remote-stores')).toEqual([...there, 'remote-stores-init'].sort());
    expect(depends_on).toMatchObject({
      'remote-stores-init': { condition: 'service_completed_successfully' },
    });
    // The credentials belong to the group of the image that remote-stores-init runs.
    expect(group_add).toEqual([lastArgument('cli', 'USER')!.split(':')[1]]);
  });

  it('has the S3 server that tests run against', () => {
    const [, version] = /versity\/versitygw (v\S+)/.exec(text('tools/pinned/versitygw/go.mod'))!;
    expect(services['s3']!.image).toBe(`versity/versitygw:${version!}`);
  });

  it.each(all)('runs $name without privileges on a read-only root', ({ service }) => {
    expect(service).toMatchObject({
      read_only: true,
      cap_drop: ['ALL'],
      security_opt: ['no-new-privileges:true'],
    });
    expect(service.privileged ?? false).toBe(false);
    expect(service.cap_add ?? []).toEqual([]);
  });

  it.each(all)('pins the image of $name to a version', ({ service }) => {
    expect(service.image).toMatch(/:v?\d+\.\d+/);
  });

  it('builds one image, and passes each service its name', () => {
    expect(new Set(ours.map(({ service }) => service.image)).size).toBe(1);
    expect(all.flatMap(({ service }) => (service.build ? [service.build.target] : []))).toEqual([undefined]);
    for (const name of SERVICES) expect(services[name]!.command).toEqual([name]);
  });

  it('lets the clients of etcd and of stores connect to other machines', () => {
    expect(Object.keys(networks).filter((name) => networks[name]!.internal)).toEqual(['queue']);
  });

  it('lets the services that read etcd reach the relay, at the address from which the API reaches Redis', () => {
    expect(Object.keys(services['redis']!.networks!)).toEqual(['queue']);
    for (const name of ['api', 'snapshot-worker', 'follower'])
      expect(services[name]!.networks).toHaveProperty('queue');
  });

  it('has no anonymous volumes, which `down` would leave behind', () => {
    expect(all.filter(({ service }) => service.volumes?.some(({ source }) => source === undefined))).toEqual(
      [],
    );
  });

  it("replaces the demo by the user's cluster with the settings of own-cluster.env", async () => {
    const own = (await readCompose(['--env-file', 'docker/compose/own-cluster.env'])).services;
    const running = SERVICES.filter((name) => name !== 'drill-worker');
    expect(Object.keys(own).sort()).toEqual([...running, 'copy-secrets', 'redis', 'store-init'].sort());
    const used = [...text('docker/compose/own-cluster/etcd-kloset.yaml').matchAll(/\$\{(\w+)\}/g)].map(
      ([, name]) => name!,
    );
    for (const name of running) {
      const variables = Object.keys(own[name]!.environment!).map((each) => each.replace(/_FILE$/, ''));
      expect(variables).toEqual(expect.arrayContaining(used));
      expect(variables.includes('AWS_SECRET_ACCESS_KEY')).toBe(name !== 'chunk-worker');
    }
    expect(own['store-init']!.environment!['STORE']).toMatch(/^s3:/);
  });

  it('gives the proxy and the CA of .env to every container that reaches the store', async () => {
    const file = path.join(folder, 'proxy.env');
    const settings = 'PROXY_URL=http://proxy:3128\nPROXY_EXCEPTIONS=.internal\nTRUSTED_CA=/srv/ca.crt\n';
    writeFileSync(file, text('docker/compose/own-cluster.env') + settings);
    const { services: own } = await readCompose(['--env-file', file, '--profile', '*']);
    const clients = Object.values(own).filter(
      ({ environment }) => environment?.['AWS_ACCESS_KEY_ID'] !== undefined,
    );
    expect(clients).toHaveLength(8);
    for (const { environment, volumes } of clients) {
      expect(environment).toMatchObject({ HTTPS_PROXY: 'http://proxy:3128', NO_PROXY: '.internal' });
      expect(volumes).toContainEqual(
        expect.objectContaining({ source: '/srv/ca.crt', target: environment!['SSL_CERT_FILE'] }),
      );
    }
  });

  it('still reads a .env that has CONFIG_FILE and AWS_SECRET_ACCESS_KEY', async () => {
    const file = path.join(folder, 'earlier.env');
    const earlier = text('docker/compose/own-cluster.env')
      .replace(/^CONFIG_FOLDER=.*/m, 'CONFIG_FILE=./docker/compose/own-cluster-config.yaml')
      .replace('S3_SECRET_ACCESS_KEY=', 'AWS_SECRET_ACCESS_KEY=secret');
    writeFileSync(file, earlier);
    const own = await readCompose(['--env-file', file]);
    expect(own.services['api']!.environment).toMatchObject({
      ETCD_KLOSET_CONFIG: '/etc/etcd-kloset/etcd-kloset.yaml',
      AWS_SECRET_ACCESS_KEY: process.env['AWS_SECRET_ACCESS_KEY'] ?? 'secret',
    });
    expect(readFileSync(own.configs['etcd-kloset']!.file, 'utf8')).toBe(
      text('docker/compose/own-cluster/etcd-kloset.yaml'),
    );
  });

  it.each(SERVICES)(
    'starts %s after Redis and the store are ready, and gives it time to shut down',
    (name) => {
      const { depends_on, stop_grace_period } = services[name]!;
      expect(depends_on).toMatchObject({
        redis: { condition: 'service_healthy' },
        'store-init': { condition: 'service_completed_successfully' },
      });
      expect(stop_grace_period).toBe('1m0s');
    },
  );

  it.each(['redis', 'etcd-1', 'etcd-2', 'etcd-3'])('has a health check for %s', (name) => {
    expect(services[name]!.healthcheck!.test.length).toBeGreaterThan(1);
  });

  it('configures Redis to persist its data and never evict keys', () => {
    const command = services['redis']!.command!.join(' ');
    expect(command).toContain('--maxmemory-policy noeviction');
    expect(command).toContain('--appendonly yes');
  });

  it('mounts each key only where it is needed, and the owner key in no service but the drill worker', () => {
    expect(mounting('owner')).toEqual(['cli', 'drill-worker', 'store-init']);
    expect(services['drill-worker']!.profiles).toEqual(['drill']);
    expect(mounting('keeper')).toEqual(['store-init', 'store-keeper']);
    expect(mounting('keys')).toEqual(['api', 'chunk-worker', 'follower', 'snapshot-worker', 'store-init']);
    expect(mounting('signing')).toEqual(['api', 'store-init']);
    const writable = ours.filter(({ service }) =>
      service.volumes?.some(
        ({ source, read_only }) =>
          ['keys', 'access', 'owner', 'signing', 'remote-stores'].includes(source!) && read_only !== true,
      ),
    );
    expect(writable.map(({ name }) => name).sort()).toEqual(['remote-stores-init', 'store-init']);
  });

  it('publishes only the API, and only on loopback', () => {
    const published = all.flatMap(({ name, service }) =>
      (service.ports ?? []).map(({ host_ip, target }) => ({ name, host_ip, target })),
    );
    expect(published).toEqual([{ name: 'api', host_ip: '127.0.0.1', target: 8080 }]);
  });

  it('passes secrets as files, not as variables', () => {
    const variables = all.flatMap(({ service }) => Object.keys(service.environment ?? {}));
    expect(
      variables.filter((name) => /PASSWORD|SECRET|TOKEN|HASH|KEY/.test(name) && !name.endsWith('_FILE')),
    ).toEqual(
      // These two are paths: a file of SFTPGo and a folder of make-store.sh.
      ['SFTPGO_SFTPD__HOST_KEYS', 'KEYS'],
    );
  });

  it.each(ours)(
    'mounts the volumes of $name on folders that the image creates for its user',
    ({ name, service }) => {
      const made = lineage('runtime')
        .flatMap(({ steps }) => steps)
        .map(({ argument }) => argument)
        .join(' ');
      const targets = (service.volumes ?? []).map(({ target }) => target);
      expect({ name, missing: targets.filter((target) => !made.includes(target)) }).toEqual({
        name,
        missing: [],
      });
    },
  );

  it('refers only to files that exist', () => {
    for (const { file } of Object.values(configs)) {
      expect(text(file.slice(inRepository().length + 1)).length).toBeGreaterThan(0);
    }
  });
});

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  needs,
  requireEtcd,
  requireMinio,
  run,
  temporaryFolder,
  MinioServer,
} from '@etcd-kloset/testing';
import { runJson } from '../e2e/support/command.ts';
import { inRepository, text } from './support/repository.ts';
import { readEnvironmentFile, unitEnvironment, parseUnit, type Unit } from './support/systemd-unit.ts';

const folder = temporaryFolder();

const service = parseUnit(text('apps/cli/archive/systemd/etcd-backup.service'));
const page = text('docs/reference/manual-setup.md');

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  'a backup with the settings of the systemd unit',
  ([, minio]) => {
    let cluster: EtcdCluster;
    let server: MinioServer;
    beforeAll(async () => {
      [cluster, server] = await Promise.all([EtcdCluster.start({ tls: 'mutual' }), MinioServer.start(minio)]);
      await server.makeBucket('etcd-backups');
    });
    afterAll(async () => {
      await Promise.all([cluster.stop(), server.stop()]);
    });

    it('authenticates to S3 with the systemd credentials, and attaches files that only root can read', async () => {
      const program = inRepository('apps/cli/dist/etcd-kloset.js');
      const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = server.credentials;
      const store = `${server.url('etcd-backups', 'prod')}&region=us-east-1`;
      const [credentials, cache, host] = ['credentials', 'cache', 'host'].map((name) =>
        path.join(folder, name),
      );
      for (const each of [credentials!, cache!, path.join(host!, 'etc/kubernetes/pki')])
        mkdirSync(each, { recursive: true });
      const identity = path.join(folder, 'identity.txt');
      const owner = { ...server.credentials, ETCD_KLOSET_CACHE_DIR: path.join(folder, 'owner') };
      const call = (...words: string[]) => runJson(words, owner);
      await call('init', store, '--generate-identity', identity);
      const key = path.join(credentials!, 'writer.key');
      await call(
        'keys',
        'writer',
        '--store',
        store,
        '--key-file',
        identity,
        '--cluster',
        'prod',
        '--output',
        key,
      );
      // The manual creates the credentials file in this format.
      const file = `[default]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n`;
      writeFileSync(path.join(credentials!, 'aws'), file);
      writeFileSync(path.join(host!, 'etc/kubernetes/pki/ca.key'), 'of root', { mode: 0o600 });

      const { cert, key: clientKey } = cluster.clientCertificate!;
      const variables = {
        ...unitEnvironment(service, credentials!, cache!),
        ...readEnvironmentFile(),
        ETCD_KLOSET_STORE: store,
        ETCD_KLOSET_ATTACH_ROOT: host!,
        ETCDCTL_ENDPOINTS: cluster.endpoints[0]!,
        ETCDCTL_CACERT: cluster.certificates!.ca,
        ETCDCTL_CERT: cert,
        ETCDCTL_KEY: clientKey,
        PATH: process.env['PATH']!,
      };
      const words = service['Service']!['ExecStart']![0]!.split(' ').slice(1);
      const command = [process.execPath, program, ...words, '--json'];
      const isRoot = process.getuid?.() === 0;
      if (isRoot) {
        chmodSync(folder, 0o755);
        await run('chown', ['-R', '65534', credentials!, cache!]);
        command.unshift('setpriv', ...setprivOptions(service, 65534));
      }
      const { stdout } = await run(command[0]!, command.slice(1), { env: variables, cwd: '/' });
      expect(JSON.parse(stdout)).toMatchObject({
        cluster: 'prod',
        proof: 'proven',
        attachments: [{ name: 'etc/kubernetes/pki/ca.key', mode: 0o600 }],
      });
    });

    needs('root').it('writes to a folder store only as the user that the manual assigns to it', async () => {
      const [, lines] = /folder\.conf <<'END'\n([\s\S]*?)END\n/.exec(page)!;
      const { Unit: order, Service: given } = parseUnit(lines!);
      const [place] = given!['ReadWritePaths']!;
      expect(order!['RequiresMountsFor']).toEqual([place]);
      for (const expectedText of [
        `chown -R ${given!['User']![0]!}: ${place!} `,
        `ETCD_KLOSET_STORE=${place!}\``,
      ])
        expect(page).toContain(expectedText);

      const program = inRepository('apps/cli/dist/etcd-kloset.js');
      const at = (name: string): string => path.join(folder, `local-${name}`);
      const owner = ['--store', at('store'), '--key-file', at('identity')];
      for (const words of [
        ['init', at('store'), '--generate-identity', at('identity')],
        ['keys', 'writer', ...owner, '--output', at('writer.key')],
      ])
        await runJson(words);
      mkdirSync(at('cache'));
      const { cert, key } = cluster.clientCertificate!;
      const env = {
        ...unitEnvironment(service, folder, at('cache')),
        ETCD_KLOSET_WRITER_KEY_FILE: at('writer.key'),
        ETCD_KLOSET_STORE: at('store'),
        ETCD_KLOSET_CLUSTER: 'prod',
        ETCDCTL_ENDPOINTS: cluster.endpoints[0]!,
        ETCDCTL_CACERT: cluster.certificates!.ca,
        ETCDCTL_CERT: cert,
        ETCDCTL_KEY: key,
        PATH: process.env['PATH']!,
      };
      const words = [process.execPath, program, 'backup', '--require-proof', '--json'];
      const backUpAs = async (user: number): Promise<string> =>
        (await run('setpriv', [...setprivOptions(service, user), ...words], { env, cwd: '/' })).stdout;
      await run('chown', ['-R', '65533', at('store'), at('cache')]);
      await expect(backUpAs(65534)).rejects.toThrow(/storage\.denied/);
      expect(JSON.parse(await backUpAs(65533))).toMatchObject({ cluster: 'prod', proof: 'proven' });
    });
  },
);

/** Returns the setpriv options for running as `user` with only the unit's capabilities. They need root. */
function setprivOptions(unit: Unit, user: number): string[] {
  const capabilities = unit['Service']!['AmbientCapabilities']![0]!.split(' ')
    .map((name) => `+${name.replace(/^CAP_/, '').toLowerCase()}`)
    .join(',');
  return [
    ...['--reuid', String(user), '--regid', String(user), '--clear-groups', '--no-new-privs'],
    ...['--inh-caps', `-all,${capabilities}`, '--ambient-caps', `-all,${capabilities}`],
    ...['--bounding-set', `-all,${capabilities}`],
  ];
}

describe('the cron entry in docs/backup.md', () => {
  it('finds the program of the package or the archive, and sends errors to the journal', () => {
    const [, folders, command] = /^PATH=(.*)\n(?:\S+ ){5}root (.*)$/m.exec(text('docs/backup.md'))!;
    expect(folders!.split(':')).toEqual(expect.arrayContaining(['/usr/bin', '/opt/etcd-kloset']));
    expect(command).toMatch(/^etcd-kloset .* 2>&1 >\/dev\/null \| logger /);
  });
});

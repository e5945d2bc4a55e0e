import { copyFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  requireRedis,
  requireSshd,
  run,
  SshServer,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runJson, type RunningCommand, startCommand } from './support/command.ts';
import { backupThroughApi } from './support/services/api-calls.ts';
import { storeArguments } from './support/services/test-store.ts';
import { TestSystem } from './support/services/test-system.ts';

const folder = temporaryFolder();
const file = (name: string): string => path.join(folder, name);

/** Replaces a file in one step, as an agent or the kubelet does. */
function replaceFile(name: string, contents: string | Buffer): void {
  writeFileSync(file('next'), contents, { mode: 0o600 });
  renameSync(file('next'), file(name));
}

const tools = Promise.all([requireMinio(), requireSshd(), requireRedis(), requireEtcd()]);
await describeWith(
  tools,
  'after all credentials are replaced and the old ones revoked',
  ([minioProgram, sshd, redisServer]) => {
    let etcd: EtcdCluster;
    let minio: MinioServer;
    let ssh: SshServer;
    let system: TestSystem;
    const followers: RunningCommand[] = [];
    const awsEnvironment = { AWS_SHARED_CREDENTIALS_FILE: file('aws'), AWS_EC2_METADATA_DISABLED: 'true' };

    /** Writes the credentials of a generation to the files that all processes read. */
    async function issueCredentials(generation: 'old' | 'new'): Promise<void> {
      const keys = await minio.addUser(`${generation}-writer`);
      replaceFile(
        'aws',
        `[default]\naws_access_key_id = ${keys.AWS_ACCESS_KEY_ID}\naws_secret_access_key = ${keys.AWS_SECRET_ACCESS_KEY}\n`,
      );

      rmSync(file('ssh-key'), { force: true });
      await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file('ssh-key')]);
      copyFileSync(file('ssh-key'), ssh.identityFile);
      copyFileSync(file('ssh-key.pub'), `${ssh.identityFile}.pub`);

      const certificate = await etcd.certificates!.client(`${generation}-client`);
      await etcd.etcdctl(['user', 'add', `${generation}-client`, '--no-password']);
      await etcd.etcdctl(['user', 'grant-role', `${generation}-client`, 'root']);
      replaceFile('client.crt', readFileSync(certificate.cert));
      replaceFile('client.key', readFileSync(certificate.key));

      replaceFile('password', `${generation}-password\n`);
      await etcd.etcdctl(['user', 'passwd', 'backup', '--interactive=false'], {
        input: `${generation}-password\n`,
      });
    }

    /** Writes to etcd, and waits until the change log of every cluster has that write. */
    async function waitForFollowers(): Promise<void> {
      const { stdout } = await etcd.etcdctl(['put', 'key', 'value', '--write-out=json']);
      const { revision } = (JSON.parse(stdout) as { header: { revision: number } }).header;
      for (const store of ['s3', 'sftp']) {
        for (const cluster of [`${store}-command`, `${store}-services`]) {
          const words = ['restore', 'latest', '--revision', String(revision), '--cluster', cluster];
          const restore = [
            ...words,
            ...storeArguments(system.stores[store]!),
            '--output',
            file(`${cluster}-${revision}.db`),
          ];
          await pollUntil(() => runJson(restore, minio.credentials).catch(() => undefined), {
            intervalMs: 2000,
          });
        }
      }
    }

    beforeAll(async () => {
      [etcd, minio, ssh] = await Promise.all([
        EtcdCluster.start({ tls: 'mutual', auth: true }),
        MinioServer.start(minioProgram),
        SshServer.start(sshd),
      ]);
      await minio.makeBucket('backups');
      await etcd.etcdctl(['user', 'add', 'backup:unused']);
      await etcd.etcdctl(['user', 'grant-role', 'backup', 'root']);
      await issueCredentials('old');

      // The S3 clusters sign in to etcd with a password, and the SFTP clusters with their certificate.
      const { endpoints } = etcd;
      const caFile = etcd.certificates!.ca;
      const anonymous = await etcd.certificates!.client('no-such-user');
      const follow = '10s';
      system = await TestSystem.start({
        redisServer,
        stores: ['s3', 'sftp'],
        env: minio.credentials,
        places: { s3: { url: minio.url('backups', 'etcd') }, sftp: { url: ssh.url('store') } },
        configuration: {
          clusters: {
            's3-services': {
              store: 's3',
              endpoints,
              follow,
              tls: { caFile, certFile: anonymous.cert, keyFile: anonymous.key },
              auth: { user: 'backup', passwordFile: file('password') },
            },
            'sftp-services': {
              store: 'sftp',
              endpoints,
              follow,
              tls: { caFile, certFile: file('client.crt'), keyFile: file('client.key') },
            },
          },
        },
      });
      await system.runAll(
        ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower'],
        awsEnvironment,
      );
      for (const [store, signIn] of Object.entries({
        s3: [
          '--cert',
          anonymous.cert,
          '--key',
          anonymous.key,
          '--user',
          'backup',
          '--password-file',
          file('password'),
        ],
        sftp: ['--cert', file('client.crt'), '--key', file('client.key')],
      })) {
        const words = [
          'follow',
          '--cluster',
          `${store}-command`,
          '--interval',
          '10s',
          ...storeArguments(system.stores[store]!),
        ];
        followers.push(
          startCommand(
            [...words, '--endpoints', endpoints.join(), '--cacert', caFile, ...signIn],
            awsEnvironment,
          ),
        );
      }
      await waitForFollowers();

      await issueCredentials('new');
      await minio.removeUser('old-writer');
      await etcd.etcdctl(['user', 'delete', 'old-client']);
      // Established sessions outlive the revocation, so the test ends them.
      ssh.killSessions();
      await etcd.members[0]!.kill();
      await etcd.members[0]!.start();
    }, 240_000);

    afterAll(async () => {
      for (const { process } of followers) process.kill('SIGKILL');
      await system.stop();
      await Promise.all([etcd.stop(), minio.stop(), ssh.stop()]);
    });

    it('the follow command and the follower service go on storing changes', async () => {
      await waitForFollowers();
      expect(followers.map(({ process }) => process.exitCode)).toEqual([null, null]);
    }, 120_000);

    it.each(['s3-services', 'sftp-services'])('the services back up the cluster %s', async (cluster) => {
      expect(await backupThroughApi(system, cluster)).toMatchObject({ proof: 'proven' });
      expect(system.services.filter(({ hasEnded }) => hasEnded)).toEqual([]);
    });
  },
);

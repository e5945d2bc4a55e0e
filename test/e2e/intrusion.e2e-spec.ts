/* Follows "After an intrusion" on a locked bucket. test/cluster/intrusion.cluster-spec.ts runs the steps that need hosts. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { text } from '../shipping/support/repository.ts';
import { type CommandResult, PROGRAM, runCommand, startCommand } from './support/command.ts';
import { eventually } from './support/eventually.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();
const PAGE = 'docs/after-an-intrusion.md';
const BLOCKS = Array.from(text(PAGE).matchAll(/```sh\n([^]*?)```/g), ([, block]) => block!);
const LOCKS_PAGE = 'docs/stores/locks-and-versions.md';
const LOCK = '&lock=compliance:30d';

type Variables = Record<string, string>;

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  'a locked store that two clusters share',
  ([, minioProgram]) => {
    let minio: MinioServer;
    let etcd: EtcdCluster;
    let owner: Variables;
    let reader: Variables;
    let host: Variables;
    let hostStorage: Storage;
    let ownId: string;
    let firstSnapshot: string;
    let before: string;

    const attempt = (line: string, env: Variables): Promise<CommandResult> =>
      runCommand(line.split(' '), env, folder);
    async function succeed(line: string, env: Variables): Promise<string> {
      const { code, stdout, stderr } = await attempt(line, env);
      expect(code === 0 ? '' : `${line}: ${stdout}${stderr}`).toBe('');
      return stdout;
    }
    async function listNames(): Promise<string[]> {
      const names: string[] = [];
      for await (const { name } of hostStorage.list('')) names.push(name);
      return names;
    }

    /**
     * Runs the first shell block of the page that contains `words`, and compares its output with the named transcript.
     *
     * @returns its output, which ends with its exit code
     */
    async function followPage(words: string, transcript: string, env: Variables): Promise<string> {
      const block = BLOCKS.find((each) => each.includes(words))!.replaceAll(
        'region=eu-central-1',
        `endpoint=${minio.endpoint}`,
      );
      const script = `cd ${folder}; etcd-kloset() { ${process.execPath} ${PROGRAM} "$@"; }\n(set -e\n${block}) 2>&1; echo "exit $?"`;
      const { stdout } = await run('bash', ['-c', script], {
        env: { ...env, BEFORE: before, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
      });
      expectOnPage(PAGE, transcript, stdout);
      return stdout;
    }

    function expectOnPage(page: string, name: string, output: string): void {
      expectTranscript(page, name, output, {
        [`endpoint=${minio.endpoint}`]: 'region=eu-central-1',
        [`root@${hostname()}`]: 'root@cp2',
        [folder]: '/home/ann',
      });
    }

    beforeAll(async () => {
      [minio, etcd] = await Promise.all([MinioServer.start(minioProgram), EtcdCluster.start()]);
      await minio.makeBucket('etcd-backups', { objectLock: true });
      const store = minio.url('etcd-backups', 'prod') + LOCK;
      owner = {
        ...minio.credentials,
        USER: 'root',
        AWS_EC2_METADATA_DISABLED: 'true',
        ETCD_KLOSET_STORE: store,
        ETCD_KLOSET_CLUSTER: 'prod',
        ETCD_KLOSET_KEY_FILE: path.join(folder, 'identity.txt'),
        ETCD_KLOSET_CACHE_DIR: path.join(folder, 'cache'),
        ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
      };
      expectOnPage(LOCKS_PAGE, 'init', await succeed('init --generate-identity identity.txt', owner));
      await succeed('keys writer --output writer.key', owner);
      await succeed('keys maintenance --cluster prod --output maintenance.key', owner);
      const policy = await succeed('setup --print-policy', owner);
      ownId = /journal\/(\w+)/.exec(policy)![1]!;
      const keys = await minio.addUser('hosts', JSON.parse(policy) as object);
      host = { ...owner, ...keys, ETCD_KLOSET_KEY_FILE: path.join(folder, 'writer.key') };
      hostStorage = await openStorage(store, {
        s3Credentials: () =>
          Promise.resolve({
            accessKeyId: keys.AWS_ACCESS_KEY_ID,
            secretAccessKey: keys.AWS_SECRET_ACCESS_KEY,
          }),
      });
      const Action = ['s3:ListBucket', 's3:ListBucketVersions', 's3:GetObject', 's3:GetObjectVersion'];
      reader = {
        ...owner,
        ...(await minio.addUser('reader', {
          Version: '2012-10-17',
          Statement: [{ Effect: 'Allow', Action, Resource: 'arn:aws:s3:::etcd-backups*' }],
        })),
      };
      await etcd.etcdctl(['put', '/marker', 'in the snapshot']);
      await succeed('backup --cluster other', owner);
    });
    afterAll(() => Promise.all([hostStorage.close(), minio.stop(), etcd.stop()]));

    it("lets one cluster's keys and policy back it up and maintain it", async () => {
      firstSnapshot = (JSON.parse(await succeed('backup --json', host)) as { snapshot: string }).snapshot;
      await succeed('policy set --keep-last 10 --yes', owner);
      const follower = startCommand(['follow', '--interval', '1s'], host);
      await etcd.etcdctl(['put', '/marker', 'in the change log']);
      await eventually('the write in the change log', 60_000, async () => {
        const { stdout } = await attempt('get latest /marker --time now', reader);
        return stdout === 'in the change log' ? undefined : stdout;
      }).finally(() => follower.process.kill());
      await follower.result;
      expectOnPage(LOCKS_PAGE, 'extend', await succeed('locks extend --key-file maintenance.key', host));
      for (const line of ['forget --prune', 'locks extend --days 60 --yes', 'check', 'status'])
        await succeed(`${line} --key-file maintenance.key`, host);
      before = new Date().toISOString();
    });

    it("lets them change neither the other cluster's objects nor the root files", async () => {
      const foreignNames = (await listNames()).filter((name) => !name.includes(ownId));
      expect(foreignNames).toEqual(
        expect.arrayContaining(['kloset.json', expect.stringContaining('/snapshots/')]),
      );
      const otherId = foreignNames[0]!.split('/')[1]!;
      for (const name of [
        ...foreignNames,
        ...['journal', 'followed', 'monitoring'].map((top) => `${top}/${otherId}/new`),
      ])
        await expect(hostStorage.versions!.putOver!(name, Buffer.from('junk'))).rejects.toMatchObject({
          code: 'storage.denied',
        });
      // Even with the administrator's credentials, the key is of no use for the other cluster.
      expect(
        (await attempt('forget --keep-last 1 --cluster other --key-file maintenance.key', owner)).stderr,
      ).toContain('valid only for the cluster "prod"');
      expect(readFileSync(path.join(folder, 'maintenance.key'), 'utf8')).toContain('cluster "prod" only');
    });

    it('calls a hidden history tampering, and not expiry', async () => {
      const history = (await listNames()).filter(
        (name) => name.startsWith('followed/') || name.endsWith(`snapshots/${firstSnapshot}`),
      );
      await etcd.etcdctl(['put', '/marker', 'forged']);
      await succeed('backup', host);
      await attempt(`forget ${firstSnapshot} --key-file maintenance.key --yes`, host);
      expect(await followPage('policy show', 'violations', reader)).toMatch(/maintenance key[^]*exit 1\n$/);
      for (const name of history) await minio.request('DELETE', `/etcd-backups/prod/${name}`);
      // This also fills the cache with the later snapshot.
      expect(await succeed('get latest /marker', reader)).toBe('forged');
      for (const line of [`restore latest --time ${before} --output out.db`, 'snapshots', 'restore-points'])
        expect(await attempt(line, reader)).toMatchObject({
          code: 1,
          stderr: expect.stringMatching(/tampered with: .* was deleted at 2[^]*--as-of/) as string,
        });
    });

    it('raises one alarm after everything is overwritten', async () => {
      for (const name of await listNames()) {
        if (name.includes(ownId)) await hostStorage.versions!.putOver!(name, Buffer.from('junk'));
        else if (name.startsWith('k')) await minio.request('PUT', `/etcd-backups/prod/${name}`, 'junk');
      }
      await attempt('check --key-file maintenance.key', host);
      const { code, stderr } = await attempt('status', host);
      expect([code, stderr]).toEqual([1, expect.stringMatching(/tampered with[^]*After an intrusion/)]);
      expect(stderr).not.toContain('No verified backup can be restored');
    });

    it('shows read-only credentials what happened, and the last write before it', async () => {
      const report = await followPage('check --quick', 'tampering', reader);
      expect(Date.parse(/TAMPERING: .* at (\S+);/.exec(report)![1]!)).toBeGreaterThan(Date.parse(before));
      expect(await followPage('restore-points', 'before', reader)).toMatch(
        /the store is intact[^]*exit 0\n$/,
      );
      expect(await succeed(`get latest /marker --time now --as-of ${before}`, reader)).toBe(
        'in the change log',
      );
      expect((await attempt('snapshots --as-of 2020-01-01', reader)).stderr).toContain(
        'has no object from before',
      );
    });

    it('is copied into a clean store, with new keys or the same ones', async () => {
      expect(await followPage('NEW_STORE=', 'copy', owner)).toMatch(/exit 0\n$/);
      await succeed(`init same --copy-keys-from ${owner['ETCD_KLOSET_STORE']!} --as-of ${before}`, reader);
      await succeed(`copy --to same --as-of ${before}`, reader);
      for (const store of ['same', `${minio.url('etcd-backups', 'prod-2')} --key-file new-identity.txt`])
        expect(await succeed(`get latest /marker --time now --store ${store}`, owner)).toBe(
          'in the change log',
        );
      expect((await attempt(`snapshots --store same --as-of ${Date.now()}`, owner)).stderr).toContain(
        'without versions',
      );
    });

    it('is repaired in place, although the overwrites are locked', async () => {
      expect(await followPage('check --undelete', 'undelete', owner)).toMatch(/undeleted: [^]*exit 1\n$/);
      expect(await followPage('keys rotate', 'repair', owner)).toMatch(/exit 0\n$/);
      expect(await succeed('snapshots', owner)).toContain(firstSnapshot);
      await succeed('backup', owner);
      await succeed('status', owner);
      expect(await attempt('backup', host)).toMatchObject({ code: 1 });
    });
  },
);

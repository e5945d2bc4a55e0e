import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { runCommand, runJson } from '../support/command.ts';

const folder = temporaryFolder();

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  'a bucket whose cluster has a policy with a lock of 30 days',
  ([, minioProgram]) => {
    const owner = `--key-file=${path.join(folder, 'owner.key')}`;
    const writer = `--key-file=${path.join(folder, 'writer.key')}`;
    let minio: MinioServer;
    let etcd: EtcdCluster;
    let env: NodeJS.ProcessEnv;

    const withLock = (days: number): string => `--store=${minio.url('locked')}&lock=compliance:${days}d`;

    async function backUp(...words: string[]): Promise<{ id: string; stderr: string }> {
      const { code, stdout, stderr } = await runCommand(['backup', writer, '--json', ...words], env);
      expect(code === 0 ? '' : stderr).toBe('');
      return { id: (JSON.parse(stdout) as { snapshot: string }).snapshot, stderr };
    }

    /** Asks the server for how many more days a snapshot's record is locked. */
    async function readLockDays(id: string): Promise<number> {
      const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
      const storage = await openStorage(minio.url('locked'), {
        s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }),
      });
      try {
        const names: string[] = [];
        for await (const { name } of storage.list('clusters/')) names.push(name);
        const record = names.find((name) => name.endsWith(`/snapshots/${id}`))!;
        const { until } = (await storage.lock!.getLock(record)) ?? {};
        return until === undefined ? 0 : Math.round((+until - Date.now()) / DAY_MS);
      } finally {
        await storage.close();
      }
    }

    /** A lock has a margin of up to nine days. */
    async function expectLockPeriod(id: string, days: number): Promise<void> {
      const actualDays = await readLockDays(id);
      expect(actualDays).toBeGreaterThanOrEqual(days);
      expect(actualDays).toBeLessThanOrEqual(days + 9);
    }

    beforeAll(async () => {
      [minio, etcd] = await Promise.all([MinioServer.start(minioProgram), EtcdCluster.start()]);
      await minio.makeBucket('locked', { objectLock: true });
      env = {
        ...minio.credentials,
        ETCD_KLOSET_STORE: minio.url('locked'),
        ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
      };
      await runJson(['init', withLock(30), owner.replace('key-file', 'generate-identity')], env);
      env['ETCD_KLOSET_CLUSTER'] = 'prod';
      await runJson(['keys', 'writer', owner, writer.replace('key-file', 'output')], env);
      await runJson(['policy', 'set', owner, withLock(30), '--keep-last', '5', '--yes'], env);
    });
    afterAll(() => Promise.all([minio.stop(), etcd.stop()]));

    it('locks the backups for that period although the address has no lock=', async () => {
      for (const { id } of [await backUp(), await backUp()]) await expectLockPeriod(id, 30);
      expect(await runJson(['locks', 'extend', owner], env)).toMatchObject({ days: 30 });
    });

    it('advises a lock period only if `locks extend` would find none', async () => {
      await runJson(['backup', owner, '--cluster', 'without-policy'], env);
      const advise = async (...words: string[]): Promise<string> =>
        (await runCommand(['locks', 'list', owner, '--cluster', 'without-policy', ...words], env)).stdout;
      expect(await advise()).toMatch(/etcd-kloset locks extend\nadd --days/);
      expect(await advise(withLock(30))).toMatch(/etcd-kloset locks extend\n$/);
    });

    it.each([
      ['0', 0],
      ['30d', 30 * DAY_MS],
    ])('shows the lifetime of a backup with --keep-for %s', async (text, keepForMs) => {
      const { id } = await backUp('--keep-for', text);
      expect(await runJson(['show', id, writer], env)).toMatchObject({ keepForMs });
    });

    it('keeps a backup that is typed on a host of `setup` for a week, but not a scheduled one', async () => {
      writeFileSync(path.join(folder, 'setup.json'), '{}');
      const onHost = { ...env, ETCD_KLOSET_HOST_CONFIG: folder };
      expect(await runJson(['backup', writer], onHost)).toMatchObject({ keepForMs: 7 * DAY_MS });
      expect(await runJson(['backup', writer, '--scheduled'], onHost)).toMatchObject({ keepForMs: null });
    });

    it('locks for longer only with consent, and later backups get the period of the policy', async () => {
      const { id, stderr } = await backUp(withLock(3650));
      const warning = "asks for a lock of 3650 days, but the policy's 30 days apply";
      expect(stderr.replace('3,650', '3650')).toContain(warning);
      const extend = ['locks', 'extend', owner];
      expect(await runJson([...extend, withLock(3650)], env)).toMatchObject({ days: 30 });
      expect(await runCommand([...extend, '--days', '3650'], env)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('nobody can shorten a compliance lock') as string,
      });
      await expectLockPeriod(id, 30);

      await runJson([...extend, withLock(3650), '--yes'], env);
      await expectLockPeriod(id, 3650);
      await expectLockPeriod((await backUp()).id, 30);
    });
  },
);

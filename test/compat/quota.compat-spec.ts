import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type CommandResult, runCommand, runJson } from '../e2e/support/command.ts';

const folder = temporaryFolder();
const QUOTA_BYTES = 3_000_000;

await describeWith(
  Promise.all([requireMinio(), requireEtcd()]),
  'a MinIO bucket over its quota',
  ([program]) => {
    let etcd: EtcdCluster;
    let minio: MinioServer;
    let storage: Storage;
    beforeAll(async () => {
      [etcd, minio] = await Promise.all([
        EtcdCluster.start(),
        MinioServer.start(program, { MINIO_SCANNER_SPEED: 'fastest' }),
      ]);
      await minio.makeBucket('quota');
      const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
      storage = await openStorage(minio.url('quota'), {
        s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }),
      });
    });
    afterAll(() => Promise.all([etcd.stop(), minio.stop(), storage.close()]));

    async function countBytes(): Promise<number> {
      let bytes = 0;
      for await (const { size } of storage.list('')) bytes += size;
      return bytes;
    }

    /** Uploads every object again with an earlier time, as MinIO's replication does. */
    async function backdateByTwoDays(): Promise<void> {
      for await (const { name, modified } of storage.list('clusters/')) {
        const headers = { 'x-minio-source-mtime': new Date(+modified - 2 * 86_400_000).toISOString() };
        await minio.request('PUT', `/quota/${name}`, new Uint8Array(await storage.get(name)), headers);
      }
    }

    const acceptsOneByte = (): Promise<boolean> =>
      minio.request('PUT', '/quota/.byte', 'x').then(
        () => true,
        () => false,
      );

    it('is freed by forget --prune, and takes backups again', async () => {
      const key = path.join(folder, 'owner.key');
      const env = {
        ...minio.credentials,
        XDG_CACHE_HOME: folder,
        ETCD_KLOSET_STORE: minio.url('quota'),
        ETCD_KLOSET_KEY_FILE: key,
      };
      const backUp = async (): Promise<CommandResult> => {
        const client = await etcd.createClient();
        await client.compact(await client.put('key', randomBytes(900_000)), true);
        return runCommand(
          ['backup', '--json', '--cluster', 'prod', '--endpoints', etcd.endpoints.join()],
          env,
        );
      };
      await runJson(['init', '--generate-identity', key], env);
      for (let count = 0; count < 5; count++) expect((await backUp()).code).toBe(0);
      await backdateByTwoDays();
      await minio.setQuota('quota', QUOTA_BYTES);
      // The quota applies to the usage that MinIO's scanner last measured.
      await pollUntil(async () => !(await acceptsOneByte()), { intervalMs: 1000 });
      expect(await backUp()).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('storage.full') as string,
      });
      expect(await countBytes()).toBeGreaterThan(4_500_000);

      // The changed times are an incident, which holds the snapshots against the retention rules.
      const snapshots = await runJson<{ snapshot: string }[]>(['snapshots'], env);
      await runJson(['forget', ...snapshots.slice(0, -1).map(({ snapshot }) => snapshot), '--prune'], env);
      expect(await countBytes()).toBeLessThan(1_000_000);
      await pollUntil(acceptsOneByte, { intervalMs: 1000 });
      const { code, stderr } = await backUp();
      expect({ code, stderr }).toEqual({
        code: 0,
        stderr: expect.not.stringContaining('a prune is running') as string,
      });
      expect(await runJson(['check', '--read-data'], env)).toMatchObject({ sound: true });
    }, 600_000);
  },
);

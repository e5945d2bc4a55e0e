import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { runJson } from '../support/command.ts';
import { eventually } from '../support/eventually.ts';
import { backupThroughApi } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();

await describeWith(
  Promise.all([requireEtcd(), requireMinio(), requireRedis()]),
  "the services, with an owner's policy that has a lock of 30 days",
  ([, minioProgram, redisServer]) => {
    let minio: MinioServer;
    let etcd: EtcdCluster;
    let system: TestSystem;

    beforeAll(async () => {
      [minio, etcd] = await Promise.all([MinioServer.start(minioProgram), EtcdCluster.start()]);
      await minio.makeBucket('locked', { objectLock: true });
      const writeSecret = (name: string, text: string): string => {
        writeFileSync(path.join(folder, name), text, { mode: 0o600 });
        return path.join(folder, name);
      };
      const s3 = {
        accessKeyIdFile: writeSecret('id', minio.credentials.AWS_ACCESS_KEY_ID),
        secretAccessKeyFile: writeSecret('key', minio.credentials.AWS_SECRET_ACCESS_KEY),
      };
      const placeOf = (name: string, parameters: string) => ({
        url: minio.url('locked', name),
        configuration: { url: minio.url('locked', name) + parameters, s3 },
      });
      const endpoints = [...etcd.endpoints];
      system = await TestSystem.start({
        redisServer,
        stores: ['plain', 'longer'],
        env: minio.credentials,
        places: { plain: placeOf('plain', ''), longer: placeOf('longer', '&lock=compliance:90d') },
        configuration: {
          clusters: {
            plain: { store: 'plain', endpoints, follow: '1s' },
            longer: { store: 'longer', endpoints, follow: '1s' },
            other: { store: 'longer', endpoints, follow: '1s' },
          },
        },
      });
      for (const { name, folder: url, identityFile } of Object.values(system.stores))
        await runJson(
          [
            ...['policy', 'set', '--store', `${url}&lock=compliance:30d`, '--key-file', identityFile],
            ...['--cluster', name, '--keep-last', '5', '--yes'],
          ],
          minio.credentials,
        );
      await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower']);
    });
    afterAll(async () => {
      await system.stop();
      await Promise.all([minio.stop(), etcd.stop()]);
    });

    /** Asks the server for the lock periods of the chunks, tables, records and segments of a snapshot's cluster. */
    async function readLockDays(store: string, snapshot: string): Promise<Record<string, number[]>> {
      const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
      const storage = await openStorage(minio.url('locked', store), {
        s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }),
      });
      try {
        const names: string[] = [];
        for await (const { name } of storage.list('')) names.push(name);
        const clusterId = names.find((name) => name.endsWith(`/snapshots/${snapshot}`))!.split('/')[1]!;
        const daysByKind: Record<string, number[]> = {};
        for (const name of names.filter((each) => each.includes(clusterId))) {
          const kind = /(chunks|tables|snapshots|followed)\//.exec(name)?.[1];
          if (kind === undefined) continue;
          const { until = new Date() } = (await storage.lock!.getLock(name)) ?? {};
          // A new object's lock has a margin of two days.
          const days = Math.round((+until - Date.now()) / DAY_MS) - 2;
          daysByKind[kind] = [...new Set([...(daysByKind[kind] ?? []), days])];
        }
        return daysByKind;
      } finally {
        await storage.close();
      }
    }

    it.each([
      ["use the policy's period if their address has none", 'plain', 'plain', 30],
      ["use the policy's period if their address has a longer one", 'longer', 'longer', 30],
      ['use the period of their address for another cluster of the store', 'longer', 'other', 90],
    ])('%s', async (_name, store, cluster, days) => {
      const client = await etcd.createClient();
      await client.put(`/${cluster}`, 'value');
      const { snapshot } = await backupThroughApi(system, cluster);
      await eventually('the follower has stored a segment', 60_000, async () => {
        await client.put(`/${cluster}`, 'changed');
        return 'followed' in (await readLockDays(store, snapshot)) ? undefined : 'There is none.';
      });
      expect(await readLockDays(store, snapshot)).toEqual({
        chunks: [days],
        tables: [days],
        snapshots: [days],
        followed: [days],
      });
    });
  },
);

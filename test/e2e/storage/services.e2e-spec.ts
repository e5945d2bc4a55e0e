import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type BackupResult, type CloudEvent, keys, parseEvent } from '@etcd-kloset/jobs/internal';
import {
  AzuriteServer,
  describeWith,
  EtcdCluster,
  MinioServer,
  requireAzurite,
  requireEtcd,
  requireMinio,
  requireRedis,
  requireSshd,
  RestoredEtcd,
  SshServer,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommand, runJson } from '../support/command.ts';
import { backupThroughApi, clientOf } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();

/** The polling interval. The awaited conditions take seconds. */
const LOOK_EACH_MS = 250;
const STORES = ['disk', 's3', 'sftp', 'azblob'] as const;
type StoreName = (typeof STORES)[number];

const tools = Promise.all([
  requireEtcd('3.5'),
  requireMinio(),
  requireSshd(),
  requireRedis(),
  requireAzurite(),
]);
await describeWith(tools, 'services with stores on disk, S3, SFTP and Azure', (programs) => {
  const [etcdTools, minioProgram, sshd, redisServer, azuriteProgram] = programs;
  let etcd: EtcdCluster;
  let minio: MinioServer;
  let ssh: SshServer;
  let azurite: AzuriteServer;
  let system: TestSystem;

  beforeAll(async () => {
    [etcd, minio, ssh, azurite] = await Promise.all([
      EtcdCluster.start(),
      MinioServer.start(minioProgram),
      SshServer.start(sshd),
      AzuriteServer.start(azuriteProgram),
    ]);
    await minio.makeBucket('kloset');
    await azurite.makeContainer('kloset');
    const client = await etcd.createClient();
    await client.txn(
      Array.from({ length: 100 }, (_, i) => ({ key: `/registry/pods/${i}`, value: `pod ${i}` })),
    );
    const secret = (name: string, text: string): string => {
      const file = path.join(folder, name);
      writeFileSync(file, `${text}\n`, { mode: 0o600 });
      return file;
    };
    const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: key } = minio.credentials;
    const [address] = ssh.url('store').split('?');
    const accountKeyFile = secret('account-key', azurite.credentials.AZURE_STORAGE_KEY);
    system = await TestSystem.start({
      redisServer,
      stores: STORES,
      env: minio.credentials,
      places: {
        disk: { url: path.join(folder, 'disk'), configuration: { replicateTo: ['s3', 'sftp'] } },
        s3: {
          url: minio.url('kloset', 'etcd'),
          like: 'disk',
          // The services get no variable with credentials: only what the configuration says of this store.
          configuration: {
            s3: {
              accessKeyIdFile: secret('access-key-id', id),
              secretAccessKeyFile: secret('secret-access-key', key),
            },
          },
        },
        sftp: {
          url: ssh.url('store'),
          like: 'disk',
          configuration: {
            url: address!,
            sftp: { identityFile: ssh.identityFile, knownHostsFile: ssh.knownHostsFile },
          },
        },
        azblob: {
          url: `${azurite.url('kloset', 'etcd')}&account-key-file=${accountKeyFile}`,
          like: 'disk',
          configuration: { url: azurite.url('kloset', 'etcd'), azblob: { accountKeyFile } },
        },
      },
      configuration: {
        clusters: Object.fromEntries(
          STORES.map((store) => [`on-${store}`, { store, endpoints: [...etcd.endpoints] }]),
        ),
        api: { storeScan: '10s' },
        limits: { storeGiveUp: '1s' },
        replication: { lagAfter: '6s' },
      },
    });
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
  });
  afterAll(async () => {
    await system.stop();
    await Promise.all([etcd.stop(), minio.stop(), ssh.stop(), azurite.stop()]);
  });

  /** Restores the snapshot with the CLI, starts etcd on it, and returns its HashKV. */
  async function restoredHash(store: StoreName, { snapshot, revision }: BackupResult): Promise<number> {
    const file = path.join(folder, `${store}-${snapshot}.db`);
    await runJson(
      ['restore', snapshot, ...storeArguments(system.stores[store]!), '--output', file],
      minio.credentials,
    );
    const restored = await RestoredEtcd.fromFile(etcdTools, file);
    try {
      return (await restored.client.hashKV(BigInt(revision))).hash;
    } finally {
      await restored.stop();
    }
  }
  const liveHash = async ({ revision }: BackupResult): Promise<number> =>
    (await (await etcd.createClient()).hashKV(BigInt(revision))).hash;

  async function copyStates(snapshot: string): Promise<Record<string, string>> {
    const params = { query: { store: 'disk' } };
    const { data } = await clientOf(system).GET('/v1/snapshots', { params });
    const copies = data?.items.find(({ id }) => id === snapshot)?.copies ?? [];
    return Object.fromEntries(copies.map(({ store, state }) => [store, state]));
  }
  async function untilCopied(snapshot: string, ...to: StoreName[]): Promise<void> {
    for (;;) {
      const states = await copyStates(snapshot);
      if (to.every((store) => states[store] === 'copied')) return;
      await sleep(LOOK_EACH_MS);
    }
  }
  async function copyEvents(store: StoreName): Promise<CloudEvent[]> {
    const entries = await system.redis.client.xrange(keys.events(system.redis.prefix), '-', '+');
    return entries
      .map(([, fields]) => parseEvent(JSON.parse(fields[fields.indexOf('event') + 1]!)))
      .filter(({ type, data }) => type.startsWith('copy.') && 'store' in data && data.store === store);
  }
  /** Waits for a copy event of this type, ignoring the store's first `after` copy events. */
  async function waitForCopyEvent(
    store: StoreName,
    type: CloudEvent['type'],
    after = 0,
  ): Promise<CloudEvent> {
    for (;;) {
      const reported = (await copyEvents(store)).slice(after).find((event) => event.type === type);
      if (reported !== undefined) return reported;
      await sleep(LOOK_EACH_MS);
    }
  }

  it.each(['s3', 'sftp', 'azblob'] as const)(
    'store a verified backup in %s that is restored with the same HashKV',
    async (store) => {
      const result = await backupThroughApi(system, `on-${store}`);
      expect(result).toMatchObject({ store, proof: 'proven' });
      expect(await restoredHash(store, result)).toBe(await liveHash(result));
      const view = async () =>
        (await clientOf(system).GET('/v1/stores')).data!.items.find(({ name }) => name === store);
      expect(await view()).toMatchObject({ kind: store });
      // A scan that exceeded `storeGiveUp` is repeated, so wait for a successful one.
      while ((await view())?.state !== 'reachable') await sleep(LOOK_EACH_MS);
    },
  );

  it('replicate a snapshot from disk to S3 and SFTP, and both copies can be restored', async () => {
    const result = await backupThroughApi(system, 'on-disk');
    await untilCopied(result.snapshot, 's3', 'sftp');
    const live = await liveHash(result);
    for (const store of ['s3', 'sftp'] as const) {
      expect(await restoredHash(store, result)).toBe(live);
      expect(await waitForCopyEvent(store, 'copy.completed')).toMatchObject({
        subject: 'on-disk',
        data: { from: 'disk', snapshot: result.snapshot },
      });
    }
  });

  it('report an unavailable target as lagging and catch up when it returns, even if Redis lost its data', async () => {
    const before = (await copyEvents('sftp')).length;
    await ssh.kill();
    const result = await backupThroughApi(system, 'on-disk');
    await untilCopied(result.snapshot, 's3');
    expect(await waitForCopyEvent('sftp', 'copy.lagging', before)).toMatchObject({
      data: { from: 'disk', snapshots: 1 },
    });
    expect((await copyStates(result.snapshot))['sftp']).not.toBe('copied');
    await system.redis.client.flushall();
    // A copy that started before the flush would finish without an event. Wait until the API has started
    // over.
    await waitForCopyEvent('sftp', 'copy.lagging');
    await ssh.restart();
    await untilCopied(result.snapshot, 'sftp');
    await waitForCopyEvent('sftp', 'copy.recovered');
    expect((await copyEvents('s3')).map(({ type }) => type)).not.toContain('copy.lagging');
  });

  it('leave all stores intact', async () => {
    for (const store of STORES) {
      const { code, stderr } = await runCommand(
        ['check', '--read-data', ...storeArguments(system.stores[store]!)],
        minio.credentials,
      );
      expect({ store, code, stderr }).toMatchObject({ code: 0 });
    }
  });
});

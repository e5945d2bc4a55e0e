import { hash, randomBytes } from 'node:crypto';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import {
  type ClusterTask,
  lastRuns,
  type MaintenanceJob,
  MaintenanceRound,
} from '@etcd-kloset/jobs/internal';
import {
  chunkName,
  clusterByName,
  encodeCredential,
  encryptRecord,
  issueMaintenanceCredential,
  listClusterObjects,
  newTimestampedId,
  recordTaskResult,
  renewRootCopyAndIdleFlags,
  snapshotRecordName,
  createCredentialRing,
} from '@etcd-kloset/kloset';
import { newStore, type NewStore, sampleSummary } from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  buildConfigurationFromObject,
  createLogger,
  createServiceInfrastructure,
  FullStores,
  generateDefinitionKeyPair,
  parseDefinitionKeys,
  signMaintenanceOrder,
} from '@etcd-kloset/platform';
import { openStorage, StorageError } from '@etcd-kloset/storage';
import {
  buildPolicyAllowingAllExcept,
  describeWith,
  MinioServer,
  RedisServer,
  requireMinio,
  requireRedis,
  S3_PERMISSIONS,
  type S3Keys,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { mapConcurrently, pollUntil } from '@etcd-kloset/timing';
import { pinSnapshot } from '@etcd-kloset/retention';
import { ClusterTaskRunner } from './cluster-task-runner.ts';
import { executePinOrAcceptOrder } from './execute-pin-or-accept-order.ts';
import { MaintenanceProcessor } from './maintenance.processor.ts';
import { recordTotals } from './record-totals.ts';

const folder = temporaryFolder();
const file = (name: string): string => path.join(folder, name);
const DAY_MS = 86_400_000;
const TODAY_MS = Math.floor(Date.now() / DAY_MS) * DAY_MS;
const signing = generateDefinitionKeyPair();

/** The snapshots of the store, with their age in days. Only `expired` has a chunk. */
const AGES = { expired: 4, pinned: 3, newest: 2 } as const;
type Snapshot = keyof typeof AGES;

interface Row {
  /** The snapshot of an order. */
  readonly snapshot?: Snapshot;
  /** Whether the job has done its work, given the bucket's listing. */
  readonly isDone: (listing: string, ids: Readonly<Record<Snapshot, string>>) => boolean;
}

/** The compiler demands a row for every job. */
const JOBS: Readonly<Record<MaintenanceJob['task'], Row>> = {
  prune: { isDone: (listing, ids) => !listing.includes(`snapshots/${ids.expired}`) },
  check: { isDone: (listing) => listing.includes('/reports/') },
  locks: { isDone: (listing) => listing.includes('-locks-') },
  pin: { snapshot: 'expired', isDone: (listing, ids) => listing.includes(`pinned/${ids.expired}`) },
  unpin: {
    snapshot: 'pinned',
    isDone: (listing) => !listing.includes('/pinned/') || listing.includes('-pin-'),
  },
  accept: { snapshot: 'newest', isDone: (listing) => listing.includes('-confirmation-') },
};
const TASKS = Object.keys(JOBS) as MaintenanceJob['task'][];

await describeWith(
  Promise.all([requireRedis(), requireMinio()]),
  'on MinIO, the maintenance',
  ([redisProgram, minioProgram]) => {
    const { env } = process;
    const ids = {} as Record<Snapshot, string>;
    const users = new Map<string, S3Keys>();
    let redis: RedisServer;
    let minio: MinioServer;
    let made: NewStore;
    let buckets = 0;

    beforeAll(async () => {
      [redis, minio] = await Promise.all([RedisServer.start(redisProgram), MinioServer.start(minioProgram)]);
      for (const permission of S3_PERMISSIONS)
        users.set(
          permission,
          await minio.addUser(`no-${permission.slice(3)}`, buildPolicyAllowingAllExcept(permission)),
        );
      const storage = await openStorage(file('store'), { create: true });
      made = await newStore(storage);
      const cluster = clusterByName(made.store, made.ring, 'prod');
      await renewRootCopyAndIdleFlags(cluster, await listClusterObjects(cluster));
      const chunk = randomBytes(1000);
      const need = { kind: 'chunk', digest: hash('sha256', chunk, 'hex'), size: chunk.length } as const;
      await storage.put(chunkName(cluster.id, need.digest), chunk);
      for (const [snapshot, days] of Object.entries(AGES)) {
        const time = new Date(TODAY_MS - days * DAY_MS);
        const id = (ids[snapshot as Snapshot] = newTimestampedId(time));
        const summary = sampleSummary({
          id,
          cluster: 'prod',
          time: time.toISOString(),
          rows: { total: 0, new: 0 },
          buckets: [],
          chunks: { new: 0, total: 0 },
        });
        const map = { rowChunks: [], tables: [], bucketChunks: [] };
        await storage.put(
          snapshotRecordName(cluster.id, id),
          encryptRecord(made.ring, cluster.id, summary, map, snapshot === 'expired' ? [need] : []),
        );
      }
      // The order `accept` needs an incident, which would hold the snapshots of `prod`.
      const wiped = made.ring.getClusterId('wiped');
      for (const [snapshot, total] of [
        ['pinned', 1000],
        ['newest', 3],
      ] as const) {
        const summary = sampleSummary({
          id: ids[snapshot],
          cluster: 'wiped',
          time: new Date(TODAY_MS - AGES[snapshot] * DAY_MS).toISOString(),
          rows: { total, new: 0 },
          buckets: [],
          chunks: { new: 0, total: 0 },
        });
        const map = { rowChunks: [], tables: [], bucketChunks: [] };
        await storage.put(
          snapshotRecordName(wiped, summary.id),
          encryptRecord(made.ring, wiped, summary, map, []),
        );
      }
      await pinSnapshot(
        { ...cluster, ring: createCredentialRing(issueMaintenanceCredential(made.bundle)) },
        ids.pinned,
      );
      await storage.close();
      writeFileSync(file('keeper'), encodeCredential(issueMaintenanceCredential(made.bundle)), {
        mode: 0o600,
      });
      writeFileSync(file('api.pub'), signing.publicKey);
    });
    afterEach(() => (process.env = env));
    afterAll(() => Promise.all([redis.stop(), minio.stop()]));

    /** Uploads the store to a new bucket, with earlier times as MinIO's replication sets them. */
    async function makeBucket(): Promise<string> {
      const bucket = `store-${++buckets}`;
      await minio.makeBucket(bucket, { objectLock: true });
      await mapConcurrently(
        globSync(['kloset.json', 'keys/*', 'clusters/*/*/*'], { cwd: file('store') }),
        8,
        (name) => {
          const [, days = 5] =
            Object.entries(AGES).find(([each]) => name.endsWith(ids[each as Snapshot])) ?? [];
          const headers = {
            'x-minio-source-mtime': new Date(TODAY_MS - days * DAY_MS).toISOString(),
          };
          return minio.request(
            'PUT',
            `/${bucket}/${name}`,
            new Uint8Array(readFileSync(file(`store/${name}`))),
            headers,
          );
        },
      );
      return bucket;
    }

    const list = (bucket: string): Promise<string> => minio.request('GET', `/${bucket}?list-type=2`);

    async function withWorker<Result>(
      bucket: string,
      keys: S3Keys,
      use: (worker: MaintenanceProcessor, boot: Boot) => Promise<Result>,
      urlParameters = '',
    ): Promise<Result> {
      process.env = { ...env, ...keys };
      const config = buildConfigurationFromObject({
        redis: { url: redis.url, allowNoPersistence: true },
        clusters: { prod: { store: 'main' } },
        stores: {
          main: {
            url: minio.url(bucket) + urlParameters,
            maintenanceKeyFile: file('keeper'),
            retention: { keepLast: 1 },
          },
        },
        definitions: { publicKeyFile: file('api.pub') },
      });
      const log = createLogger({
        service: 'store-keeper',
        level: 'error',
        destination: { write: () => true },
      });
      const boot = await createServiceInfrastructure({ service: 'store-keeper', config, log });
      const worker = new MaintenanceProcessor(boot);
      try {
        return await use(worker, boot);
      } finally {
        boot.shutdownController.requestShutdown();
        await Promise.all(worker.workers.map((each) => each.close()));
        await worker.beforeApplicationShutdown();
        await boot.redis.client.flushdb();
        await boot.close();
      }
    }

    /** @returns why the prune has stopped, or '' */
    async function runTask(boot: Boot, task: ClusterTask): Promise<string> {
      const folder = made.ring.getClusterId('prod');
      const round = new MaintenanceRound(boot.redis, 'main', task);
      await round.setClusters(new Set([folder]));
      await round.requestAll('test');
      await new ClusterTaskRunner(boot, 'main').run(
        {
          data: { version: 1, store: 'main', task, folder, cluster: 'prod' },
          updateData: () => Promise.resolve(),
        },
        new AbortController().signal,
      );
      const { totals } = await recordTotals(boot, 'main', task, (await round.close(Date.now()))!);
      return totals && 'stopped' in totals && totals.stopped.length > 0 ? JSON.stringify(totals.stopped) : '';
    }

    /** @returns the failure that the job reports, or '' */
    function runJob(
      bucket: string,
      keys: S3Keys,
      task: MaintenanceJob['task'],
      snapshot?: string,
    ): Promise<string> {
      const cluster = task === 'accept' ? 'wiped' : 'prod';
      const about = {
        folder: made.ring.getClusterId(cluster),
        snapshot: snapshot ?? '',
        ...(task === 'accept' && { incidents: [`key-loss/${snapshot!}`] }),
        requestedAt: new Date().toISOString(),
      };
      const api = parseDefinitionKeys(signing.signingKey, signing.publicKey);
      const order =
        task === 'prune' || task === 'check' || task === 'locks'
          ? undefined
          : {
              cluster,
              ...about,
              signature: signMaintenanceOrder(api, { ...about, store: made.bundle.store, task }),
            };
      const { signal } = new AbortController();
      return withWorker(
        bucket,
        keys,
        async (_worker, boot) => {
          try {
            if (task === 'prune' || task === 'check' || task === 'locks') return await runTask(boot, task);
            await executePinOrAcceptOrder(boot, 'main', task, order!, signal);
            return '';
          } catch (error) {
            return describeError(error);
          }
        },
        task === 'locks' ? '&lock=governance:1d' : '',
      );
    }

    it.each(TASKS)(
      'job %s does its work, or fails and names the missing permission or the lack of space',
      async (task) => {
        const { snapshot, isDone } = JOBS[task];
        const faults = [undefined, ...S3_PERMISSIONS, 'quota is used up'];
        const falseReports: string[] = [];
        for (const fault of faults) {
          const bucket = await makeBucket();
          if (fault === 'quota is used up') await minio.setQuota(bucket, 1);
          const failure = await runJob(
            bucket,
            users.get(fault ?? '') ?? minio.credentials,
            task,
            snapshot && ids[snapshot],
          );
          const isHonest =
            failure === '' ? isDone(await list(bucket), ids) : fault !== undefined && failure.includes(fault);
          if (!isHonest) falseReports.push(`With ${fault}: ${failure || 'success'}`);
        }
        expect(falseReports).toEqual([]);
      },
    );

    it.each(['pin', 'unpin'] as const)('job %s fails, and names an unknown snapshot', async (task) => {
      const unknown = newTimestampedId(new Date());
      expect(await runJob(await makeBucket(), minio.credentials, task, unknown)).toContain(unknown);
    });

    it('worker frees a full store without waiting for its next daily prune', async () => {
      const bucket = await makeBucket();
      const run = await withWorker(bucket, minio.credentials, async (worker, { redis: handle, stores }) => {
        const { store, ring } = await stores.open('main', 'keep');
        for (const task of ['retention', 'prune'] as const)
          await recordTaskResult(clusterByName(store, ring, 'prod'), task, {});
        await minio.setQuota(bucket, 1);
        await new FullStores(handle).markFull('main', new StorageError('storage.full', 'The store is full.'));
        worker.onApplicationBootstrap();
        return pollUntil(async () => {
          const { prune } = await lastRuns(handle, 'main');
          return prune?.removed === 1 && prune;
        });
      });
      expect(run).toMatchObject({ removed: 1, freed: { objects: 2 }, stopped: [] });
      expect(await list(bucket)).not.toContain('/chunks/');
    });
  },
);

import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { cp, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  addUniqueJob,
  type CloudEvent,
  maintenanceQueue,
  keys,
  lastRuns,
  recordForgottenSnapshots,
  openQueue,
  type Order,
  type OrderKind,
} from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  encodeCredential,
  issueMaintenanceCredential,
  listJournal,
  listSegments,
  readTaskResults,
  markerName,
  newTimestampedId,
  putSegment,
  encryptRecord,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { newStore, type NewStore, sampleSummary } from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  type ConfigurationInput,
  buildConfigurationFromObject,
  createServiceInfrastructure,
  createLogger,
  parseDefinitionKeys,
  generateDefinitionKeyPair,
  signMaintenanceOrder,
} from '@etcd-kloset/platform';
import { openStorage, type Storage, StorageError } from '@etcd-kloset/storage';
import { readLastResult } from '@etcd-kloset/tasks';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { ClusterMaintainer } from './maintain-cluster.ts';
import { MaintenanceProcessor } from './maintenance.processor.ts';

const folder = temporaryFolder();

const HOUR_MS = 3_600_000;
const signing = generateDefinitionKeyPair();
const api = parseDefinitionKeys(signing.signingKey, signing.publicKey);

await describeWith(requireRedis(), 'the maintenance worker', (program) => {
  let server: RedisServer;
  let storage: Storage;
  let made: NewStore;
  const clusters: Record<string, { store: string }> = {};
  let boot: Boot;
  let processor: MaintenanceProcessor;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    server = await RedisServer.start(program);
    storage = await openStorage(at('main'), { create: true });
    made = await newStore(storage);
    for (const part of ['kloset.json', 'keys'])
      await cp(path.join(at('main'), part), path.join(at('offsite'), part), { recursive: true });
    await writeFile(at('keeper'), encodeCredential(issueMaintenanceCredential(made.bundle)), { mode: 0o600 });
    await writeFile(at('api.pub'), signing.publicKey);
  });
  afterAll(async () => {
    await storage.close();
    await server.stop();
  });
  const afterRun = async (): Promise<void> => {
    boot.shutdownController.requestShutdown();
    await Promise.all(processor.workers.map((worker) => worker.close()));
    await processor.beforeApplicationShutdown();
    await boot.redis.client.flushdb();
    await boot.close();
  };
  afterEach(afterRun);

  type StoreInput = Partial<NonNullable<ConfigurationInput['stores']>[string]>;
  /** @param before runs before the worker starts */
  async function start(
    main: StoreInput,
    offsite: StoreInput = {},
    before?: () => Promise<void>,
  ): Promise<void> {
    const config = buildConfigurationFromObject({
      redis: { url: server.url, allowNoPersistence: true },
      stores: {
        main: { url: at('main'), maintenanceKeyFile: at('keeper'), ...main },
        offsite: {
          url: at('offsite'),
          maintenanceKeyFile: at('keeper'),
          maintenance: { paused: true },
          ...offsite,
        },
      },
      clusters,
      definitions: { publicKeyFile: at('api.pub') },
    });
    const log = createLogger({ service: 'store-keeper', level: 'error', destination: { write: () => true } });
    boot = await createServiceInfrastructure({ service: 'store-keeper', config, log });
    await before?.();
    processor = new MaintenanceProcessor(boot);
    processor.onApplicationBootstrap();
  }

  /** Writes hourly snapshots that end just now. @returns their ids */
  async function backUp(
    cluster: string,
    count: number,
    changes: (at: number) => Partial<SnapshotSummary> = () => ({}),
  ): Promise<string[]> {
    const ids: string[] = [];
    clusters[cluster] = { store: 'main' };
    const id = made.ring.getClusterId(cluster);
    for (let ago = count - 1; ago >= 0; ago--) {
      const time = new Date(Date.now() - ago * HOUR_MS - 60_000);
      const summary = sampleSummary({
        id: newTimestampedId(time),
        cluster,
        time: time.toISOString(),
        parent: ids.at(-1),
        // The snapshot references no objects.
        rows: { total: 0, new: 0 },
        buckets: [],
        chunks: { new: 0, total: 0 },
        ...changes(count - 1 - ago),
      });
      const name = snapshotRecordName(id, summary.id);
      await storage.put(
        name,
        encryptRecord(made.ring, id, summary, { rowChunks: [], tables: [], bucketChunks: [] }, []),
      );
      await utimes(path.join(at('main'), name), time, time);
      ids.push(summary.id);
    }
    return ids;
  }

  const held = (cluster: string): string[] =>
    readdirSync(path.join(at('main'), 'clusters', made.ring.getClusterId(cluster), 'snapshots')).sort();
  const events = async (): Promise<CloudEvent[]> =>
    (await boot.redis.client.xrange(keys.events(boot.redis.prefix), '-', '+')).map(
      ([, fields]) => JSON.parse(fields[5]!) as CloudEvent,
    );
  async function until<Result>(
    look: () => Promise<Result>,
    holds: (found: Result) => boolean,
  ): Promise<Result> {
    for (;;) {
      const found = await look();
      if (holds(found)) return found;
      await new Promise((resolve) => setTimeout(resolve, 25));
    }
  }
  const pruned = () =>
    until(
      () => lastRuns(boot.redis, 'main'),
      ({ prune }) => prune !== undefined,
    );
  async function order(
    task: OrderKind,
    cluster: string,
    snapshot: string,
    by = api,
  ): Promise<string | undefined> {
    const about = {
      folder: made.ring.getClusterId(cluster),
      snapshot,
      ...(task === 'accept' && { incidents: [`key-loss/${snapshot}`] }),
      requestedAt: new Date().toISOString(),
    };
    const signature = signMaintenanceOrder(by, { ...about, store: made.bundle.store, task });
    const job: Order = { cluster, ...about, signature };
    const queue = openQueue(boot.redis, maintenanceQueue('main'));
    await addUniqueJob(queue, `order-${task}`, { version: 1, store: 'main', task, order: job });
    const ended = await until(
      () => queue.getJob(`order-${task}`),
      (found) => found?.finishedOn !== undefined,
    );
    await queue.close();
    return ended!.failedReason;
  }

  it('applies retention, prunes, checks, and emits the events', async () => {
    const ids = await backUp('prod', 12);
    await start({ retention: { keepLast: 3 } });
    const { prune } = await pruned();
    expect(held('prod')).toEqual(ids.slice(-3));
    expect(prune).toMatchObject({ forgotten: 9, removed: 9, stopped: [] });
    const reported = await until(events, (all) => all.some(({ type }) => type === 'store.checked'));
    // The API derives `snapshots.forgotten` from this result.
    const cluster = clusterByName(made.store, made.ring, 'prod');
    expect(await readTaskResults(cluster, await listJournal(cluster))).toMatchObject({
      retention: { body: { forgotten: ids.slice(0, 9) } },
    });
    expect(reported.find(({ type }) => type === 'store.checked')?.data).toMatchObject({
      clusters: 1,
      problems: 0,
    });
  });

  it('keeps snapshots that are not replicated yet, even if Redis claims that the target removed them', async () => {
    const ids = await backUp('copied', 6);
    await start({ retention: { keepLast: 1 }, replicateTo: ['offsite'] }, {}, () =>
      recordForgottenSnapshots(boot.redis, 'offsite', made.ring.getClusterId('copied'), ids),
    );
    await pruned();
    expect(held('copied')).toEqual(ids);
  });

  it('does not wait for a target whose own retention would remove the snapshot', async () => {
    const ids = await backUp('offsite', 6);
    const snapshots = `clusters/${made.ring.getClusterId('offsite')}/snapshots`;
    mkdirSync(path.join(at('offsite'), snapshots), { recursive: true });
    renameSync(path.join(at('main'), snapshots, ids[4]!), path.join(at('offsite'), snapshots, ids[4]!));
    await start({ retention: { keepLast: 1 }, replicateTo: ['offsite'] }, { retention: { keepLast: 3 } });
    await pruned();
    expect(held('offsite')).toEqual([ids[3], ids[5]]);
  });

  it('holds the snapshots from before most keys were lost, until a signed accept order', async () => {
    const ids = await backUp('wiped', 6, (index) => ({ rows: { total: index === 5 ? 3 : 1000, new: 0 } }));
    await start({ retention: { keepLast: 1 } });
    const { prune } = await pruned();
    expect(prune?.stopped).toMatchObject([
      { cluster: 'wiped', what: 'forget', error: { code: 'retention.collapse' } },
    ]);
    expect(held('wiped')).toEqual(ids);

    const thief = generateDefinitionKeyPair();
    const false_ = parseDefinitionKeys(thief.signingKey, thief.publicKey);
    expect(await order('accept', 'wiped', ids[5]!, false_)).toContain('order.not-authentic');
    expect(await order('pin', 'wiped', ids[0]!)).toBeUndefined();
    expect(await storage.stat(markerName(made.ring.getClusterId('wiped'), 'pinned', ids[0]!))).toBeDefined();
    expect(await order('accept', 'wiped', ids[5]!)).toBeUndefined();
    await until(
      () => lastRuns(boot.redis, 'main'),
      (runs) => runs.prune?.stopped.length === 0,
    );
    expect(held('wiped')).toEqual([ids[0], ids[5]]);
  });

  it('stores the failure of a job that cannot start its task, until a run succeeds', async () => {
    await backUp('undone', 1);
    const open = (name: string) => clusterByName(made.store, made.ring, name);
    const readResults = async (name: string) => readTaskResults(open(name), await listJournal(open(name)));
    const failure = { code: 'storage.unsupported', message: 'The server rejects the request.' } as const;
    const failingJobs = jest
      .spyOn(ClusterMaintainer.prototype, 'maintain')
      .mockImplementation(({ cluster = '' }) =>
        cluster === 'undone'
          ? Promise.reject(new StorageError(failure.code, failure.message))
          : Promise.resolve({ name: cluster, run: undefined, nextDelayMs: HOUR_MS }),
      );
    await start({});
    const { failed } = await until(
      () => lastRuns(boot.redis, 'main'),
      ({ failed }) => failed.prune !== undefined && failed.check !== undefined,
    ).finally(() => failingJobs.mockRestore());
    expect(failed).toMatchObject({ prune: { isStored: true }, check: { isStored: true } });
    await afterRun();
    expect(await readResults('undone')).toMatchObject({
      prune: { body: { failure } },
      check: { body: { failure } },
    });
    expect((await readResults('prod')).check).toBeUndefined();
    await start({});
    for (const task of ['prune', 'check'] as const)
      await until(
        async () => readLastResult(open('undone'), await listJournal(open('undone')), task),
        (last) => last?.hasFailed === false,
      );
  });

  it('maintains the other clusters if one fails, and stores that failure', async () => {
    const [brokenIds, ids] = [await backUp('broken', 3), await backUp('beside', 3)];
    const broken = clusterByName(made.store, made.ring, 'broken');
    await start({ retention: { keepLast: 1 } }, {}, async () => {
      const { store } = await boot.stores.open('main', 'keep');
      const put = store.storage.put.bind(store.storage);
      jest
        .spyOn(store.storage, 'put')
        .mockImplementation((name, ...rest) =>
          name.startsWith(markerName(broken.id, 'forgotten', ''))
            ? Promise.reject(new StorageError('storage.unsupported', 'The server rejects the marker.'))
            : put(name, ...rest),
        );
    });
    const { failed } = await until(
      () => lastRuns(boot.redis, 'main'),
      (runs) => (runs.failed.prune ?? runs.prune) !== undefined,
    );
    expect(failed.prune).toMatchObject({ error: { code: 'storage.unsupported' }, isStored: true });
    await until(
      () => Promise.resolve(held('beside')),
      ({ length }) => length === 1,
    );
    expect([held('broken'), held('beside')]).toEqual([brokenIds, ids.slice(-1)]);
    expect(await readTaskResults(broken, await listJournal(broken))).toMatchObject({
      retention: { body: { failure: { code: 'storage.unsupported' } } },
    });
  });

  it('prunes the change log according to its own setting', async () => {
    await backUp('followed', 1);
    const cluster = clusterByName(made.store, made.ring, 'followed');
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    const segment = { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] };
    await putSegment(cluster, segment, noRows, new Date());
    await start({});
    expect((await pruned()).prune).toMatchObject({ freed: { objects: 0 }, stopped: [] });
    expect(await listSegments(cluster)).toHaveLength(1);
    await afterRun();
    await start({ maintenance: { recoveryWindow: '0s' } });
    expect((await pruned()).prune).toMatchObject({ freed: { objects: 1 }, stopped: [] });
    expect(await listSegments(cluster)).toEqual([]);
  });
});

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupCluster } from '@etcd-kloset/backup';
import {
  type CloudEvent,
  emitOnce,
  emitOutcome,
  type FollowedCluster,
  keys,
  lastRuns,
  listChangedClusters,
  openQueue,
  openWorker,
  REQUESTS_QUEUE,
  writeRequestState,
} from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  generateIdentity,
  isExtraBaseSnapshot,
  listSegments,
  listSnapshots,
  writeIdentityFile,
  readMassDeletions,
  readSegmentOutlines,
} from '@etcd-kloset/kloset';
import { newStore, type NewStore } from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  type Configuration,
  buildConfigurationFromObject,
  createServiceInfrastructure,
  createLogger,
} from '@etcd-kloset/platform';
import { openStorage, type Storage, StorageError } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  type EtcdClient,
  RedisServer,
  requireEtcd,
  requireRedis,
  simulateHourOfKubeActivity,
  fillEtcdWithKubeObjects,
} from '@etcd-kloset/testing';
import { FollowerService } from './follower.service.ts';

const LOOK_EACH_MS = 100;

await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'the follower', ([program]) => {
  let server: RedisServer;
  let etcd: EtcdCluster;
  let writer: EtcdClient;
  let folder: string;
  let storage: Storage;
  let made: NewStore;
  let config: Configuration;
  let boot: Boot;
  let requests: { close: () => Promise<void> };
  const running: FollowerService[] = [];

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'kloset-follower-'));
    const at = (name: string): string => path.join(folder, name);
    const identity = await generateIdentity('x25519');
    await writeIdentityFile(at('identity'), identity);
    storage = await openStorage(at('store'), { create: true });
    [made, etcd, server] = await Promise.all([
      newStore(storage, { recipient: identity.recipient }),
      EtcdCluster.start(),
      RedisServer.start(program),
    ]);
    cpSync(at('store'), at('offsite'), { recursive: true });
    writer = await etcd.createClient();
    config = buildConfigurationFromObject({
      redis: { url: server.url, allowNoPersistence: true },
      stores: {
        main: { url: at('store'), identityFile: at('identity'), replicateTo: ['offsite'] },
        offsite: { url: at('offsite'), identityFile: at('identity') },
      },
      clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } },
    });
    const log = createLogger({ service: 'follower', level: 'error', destination: { write: () => true } });
    boot = await createServiceInfrastructure({ service: 'follower', config, log });
    requests = takeRequests();
  });
  afterEach(async () => {
    await Promise.all(running.splice(0).map((each) => each.beforeApplicationShutdown()));
  });
  afterAll(async () => {
    await requests.close();
    await boot.close();
    await Promise.all([storage.close(), etcd.stop(), server.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Stands in for the API and the snapshot worker. */
  function takeRequests(): typeof requests {
    return openWorker(boot.redis, REQUESTS_QUEUE, async ({ data: { request, cluster, labels } }) => {
      const place = { cluster, store: 'main', backup: request };
      // A request whose backup has no job counts as lost after some seconds.
      const backups = openQueue(boot.redis, 'backups.main');
      const job = {
        ...place,
        version: 1,
        trigger: 'queue',
        step: 'read',
        requestedAt: new Date().toISOString(),
      } as const;
      await backups.add('backup', job, { jobId: request }).finally(() => backups.close());
      await writeRequestState(boot.redis, {
        ...place,
        request,
        state: 'accepted',
        at: new Date().toISOString(),
        joined: false,
      });
      await emitOnce(boot.redis, 'backup.requested', { ...place, request, trigger: 'queue', joined: false });
      const begun = Date.now();
      const { id, revision, proof, rows, bytes } = await backupCluster({
        store: made.store,
        ring: made.ring,
        cluster,
        labels,
        connection: { endpoints: etcd.endpoints },
      });
      await emitOutcome(boot.redis, request, {
        cluster,
        store: 'main',
        snapshot: id,
        revision,
        proof,
        rows,
        warnings: [],
        bytes: { stream: bytes.stream, added: 0 },
        chunks: { new: 0, total: 0 },
        durationMs: Date.now() - begun,
      });
    });
  }

  /** Sets an interval that may be shorter than the configuration allows. */
  function follow(followSeconds: number | undefined, suspended?: boolean): void {
    const clusters = config.clusters as Record<string, Configuration['clusters'][string]>;
    clusters['prod'] = { ...clusters['prod']!, followSeconds, suspended };
  }

  function start(): FollowerService {
    const started = new FollowerService(boot, LOOK_EACH_MS);
    started.onApplicationBootstrap();
    running.push(started);
    return started;
  }

  async function until<T>(look: () => Promise<T | undefined | false>): Promise<T> {
    for (;;) {
      const found = await look();
      if (found !== undefined && found !== false) return found;
      await sleep(50);
    }
  }

  const readPosition = async (): Promise<FollowedCluster | undefined> =>
    (await lastRuns(boot.redis, 'main')).followed.get('prod');

  const reached = (revision: bigint): Promise<FollowedCluster> =>
    until(async () => {
      const found = await readPosition();
      return found !== undefined && found.revision >= Number(revision) && found;
    });

  const snapshots = async (): Promise<number> =>
    (await listSnapshots([clusterByName(made.store, made.ring, 'prod')])).snapshots.length;

  async function events(type: string): Promise<CloudEvent['data'][]> {
    const all = await boot.redis.client.xrange(keys.events(boot.redis.prefix), '-', '+');
    return all
      .map(([, fields]) => JSON.parse(fields[5]!) as CloudEvent)
      .filter((event) => event.type === type)
      .map(({ data }) => data);
  }

  it('starts with a backup, records its position, and stops when the definition changes', async () => {
    follow(undefined);
    start();
    await writer.put('a', '1');
    await sleep(3 * LOOK_EACH_MS);
    expect(await snapshots()).toBe(0);
    follow(0.2);
    const begun = new Date().toISOString();
    const { until: time } = await reached(await writer.put('a', '2'));
    expect(time > begun).toBe(true);
    expect(await snapshots()).toBe(1);
    expect(await events('cluster.gap')).toEqual([]);
    follow(undefined);
    await until(async () => (await readPosition()) === undefined);
  });

  it('stops while the cluster is suspended, and resumes without a new backup', async () => {
    follow(0.2);
    start();
    await reached(await writer.put('a', 'evening'));
    follow(0.2, true);
    await until(async () => (await readPosition()) === undefined);
    const revision = await writer.put('a', 'night');
    follow(0.2);
    await reached(revision);
    expect(await snapshots()).toBe(1);
  });

  it('is replaced by another replica that resumes at its position', async () => {
    follow(0.2);
    const first = start();
    await reached(await writer.put('a', '3'));
    start();
    await first.beforeApplicationShutdown();
    await reached(await writer.put('a', '4'));
    expect(await snapshots()).toBe(1);
  });

  it('copies each segment to the replication targets', async () => {
    const offsite = {
      store: await boot.stores.openWithoutKey('offsite'),
      id: made.ring.getClusterId('prod'),
    };
    const before = (await listSegments(offsite)).length;
    start();
    await reached(await writer.put('a', 'everywhere'));
    await until(async () => (await listSegments(offsite)).length > before);
  });

  it('reports a gap and requests a full backup', async () => {
    const { revision: after } = (await readPosition())!;
    await writer.put('a', '5');
    await writer.compact(await writer.put('a', '6'), true);
    start();
    await reached(await writer.put('a', '7'));
    expect(await snapshots()).toBe(2);
    expect(await events('cluster.gap')).toEqual([
      {
        cluster: 'prod',
        clusterLabels: {},
        store: 'main',
        after,
        reason: expect.stringContaining('compacted') as string,
      },
    ]);
  });

  it('asks the API to read a cluster after a mass deletion, but not after the routine churn of Kubernetes', async () => {
    follow(0.2);
    start();
    await reached(await writer.put('a', 'before the load'));
    const kube = await fillEtcdWithKubeObjects(writer, { targetBytes: 3_000_000 });
    const churn = await simulateHourOfKubeActivity(writer, kube);
    await reached(churn.revision);
    const cluster = clusterByName(made.store, made.ring, 'prod');
    const activity = (await readSegmentOutlines(cluster, new Date(0))).flatMap((each) => each.activity ?? []);
    expect(activity.reduce((sum, { deleted }) => sum + deleted, 0)).toBeGreaterThan(20);
    expect(await readMassDeletions(cluster, { minKeys: 20, minPercent: 0 }, new Date(0))).toEqual([]);
    expect((await listChangedClusters(boot.redis, 'main')).size).toBe(0);

    const secrets = Array.from({ length: 200 }, (_, index) => `/registry/secrets/doomed/s-${index}`);
    let revisionBefore = 0n;
    for (const key of secrets) revisionBefore = await writer.put(key, 'x');
    for (const key of secrets) await writer.delete(key);
    await reached(await writer.put('a', 'after the deletion'));
    await until(async () => (await listChangedClusters(boot.redis, 'main')).has('prod'));
    expect(
      await readMassDeletions(cluster, boot.stores.config('main').massDeletion, new Date(0)),
    ).toMatchObject([{ revisionBefore: Number(revisionBefore) }]);
  });

  it('requests an extra base snapshot when the change log has grown', async () => {
    start();
    const hasExtraBase = async (): Promise<boolean> =>
      (await listSnapshots([clusterByName(made.store, made.ring, 'prod')])).snapshots.some(({ summary }) =>
        isExtraBaseSnapshot(summary),
      );
    expect(await hasExtraBase()).toBe(false);
    for (let megabytes = 0; megabytes < 20; megabytes++) await writer.put('large', 'x'.repeat(1e6));
    await until(hasExtraBase);
  });

  it('records why the store has interrupted it, and deletes that with its position', async () => {
    const readError = async () => (await lastRuns(boot.redis, 'main')).followerErrors?.get('prod')?.error;
    follow(0.2);
    start();
    await reached(await writer.put('a', 'before the outage'));
    const { storage: followerStorage } = (await boot.stores.open('main', 'backup')).store;
    const denied = new StorageError('storage.denied', 'Denied.', { advice: 'Allow the write.' });
    const put = jest.spyOn(followerStorage, 'put').mockRejectedValue(denied);
    const revision = await writer.put('a', 'during the outage');
    expect(await until(readError)).toMatchObject({ code: 'storage.denied', advice: 'Allow the write.' });
    put.mockRestore();
    await reached(revision);
    follow(undefined);
    await until(async () => (await readError()) === undefined);
  });

  it('stores the point before a revision that is too large, reports a gap, and continues from a snapshot', async () => {
    follow(0.2);
    const first = start();
    await reached(await writer.put('a', 'before the keys'));
    for (let at = 0; at <= 50_000; at += 125)
      await writer.txn(
        Array.from({ length: 125 }, (_, index) => ({ key: `/many/${at + index}`, value: 'x' })),
      );
    const [earlierGaps, earlierSnapshots] = [await events('cluster.gap'), await snapshots()];
    const before = Number(await writer.put('a', 'before the large deletion'));
    await writer.delete('/many/', '/many0');
    await until(async () => (await snapshots()) > earlierSnapshots);
    await reached(await writer.put('a', 'after the large deletion'));
    const gaps = [
      ...earlierGaps,
      { after: before, reason: expect.stringContaining('50,000 keys') as string },
    ];
    expect(await events('cluster.gap')).toMatchObject(gaps);
    const segments = await readSegmentOutlines(clusterByName(made.store, made.ring, 'prod'), new Date(0));
    expect(segments.filter(({ after, to }) => after < to && to >= before).map(({ to }) => to)).toEqual([
      before,
      before + 2,
    ]);

    // Another replica compares the last revisions with etcd, and must skip the large one.
    await first.beforeApplicationShutdown();
    const snapshotsBeforeRestart = await snapshots();
    start();
    await reached(await writer.put('a', 'after the restart'));
    expect(await snapshots()).toBe(snapshotsBeforeRestart);
    expect(await events('cluster.gap')).toMatchObject(gaps);
  });
});

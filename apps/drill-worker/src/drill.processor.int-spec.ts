import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { backupCluster } from '@etcd-kloset/backup';
import {
  addUniqueJob,
  type CloudEvent,
  ClusterSchedule,
  drillsQueue,
  keys,
  lastRuns,
  listChangedClusters,
  openQueue,
} from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  listClusterObjects,
  readValidMarkers,
  generateIdentity,
  newTimestampedId,
  snapshotRecordName,
  type SnapshotSummary,
  writeIdentityFile,
} from '@etcd-kloset/kloset';
import { findDrillTools, listDrillReports } from '@etcd-kloset/drill';
import { newStore, type NewStore } from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  buildConfigurationFromObject,
  createServiceInfrastructure,
  createLogger,
} from '@etcd-kloset/platform';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { HOUR_MS, pollUntil } from '@etcd-kloset/timing';
import { DrillProcessor } from './drill.processor.ts';
import { drillCluster } from './run-drill.ts';
import { DrillScheduler } from './schedule-drills.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'the drill worker', ([program, { etcd, etcdutl }]) => {
  let server: RedisServer;
  let folder: string;
  let storage: Storage;
  let made: NewStore;
  let backup: SnapshotSummary;
  let boot: Boot;
  let drilling: DrillProcessor;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'kloset-drills-'));
    const identity = await generateIdentity('x25519');
    await writeIdentityFile(at('identity'), identity);
    storage = await openStorage(at('store'), { create: true });
    made = await newStore(storage, { recipient: identity.recipient });
    const cluster = await EtcdCluster.start({ version: '3.5' });
    try {
      const client = await cluster.createClient();
      await client.put('/a', 'before');
      await client.put('/a', 'b');
      backup = await backupCluster({
        store: made.store,
        ring: made.ring,
        cluster: 'prod',
        connection: { endpoints: cluster.endpoints },
      });
    } finally {
      await cluster.stop();
    }
    server = await RedisServer.start(program);
    const config = buildConfigurationFromObject({
      redis: { url: server.url, allowNoPersistence: true },
      stores: { main: { url: at('store'), identityFile: at('identity') } },
      clusters: { prod: { store: 'main', endpoints: ['127.0.0.1:1'] } },
      limits: { spoolFolder: folder },
      workers: { drill: { etcd, etcdutl } },
    });
    const log = createLogger({ service: 'drill-worker', level: 'error', destination: { write: () => true } });
    boot = await createServiceInfrastructure({ service: 'drill-worker', config, log });
    drilling = new DrillProcessor(boot);
    drilling.onApplicationBootstrap();
  });
  afterAll(async () => {
    boot.shutdownController.requestShutdown();
    await Promise.all(drilling.workers.map((worker) => worker.close()));
    await drilling.beforeApplicationShutdown();
    await boot.close();
    await storage.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function reported(type: string, revision?: number): Promise<CloudEvent['data']> {
    for (;;) {
      const events = (await boot.redis.client.xrange(keys.events(boot.redis.prefix), '-', '+')).map(
        ([, fields]) => JSON.parse(fields[5]!) as CloudEvent,
      );
      const found = events.find(
        (event) => event.type === type && (event.data as { revision?: number }).revision === revision,
      );
      if (found !== undefined) return found.data;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** Waits for the result of a drill, and returns the stored reports, from which the API derives the events. */
  async function awaitReports(passed: boolean): Promise<unknown[]> {
    const cluster = clusterByName(made.store, made.ring, 'prod');
    await pollUntil(
      async () => (await lastRuns(boot.redis, 'main')).drills.get(cluster.id)?.passed === passed,
    );
    const ids = (await listClusterObjects(cluster)).markers.report.toSorted();
    const reports = await readValidMarkers(cluster, 'report', ids);
    return ids.map((id) => reports.get(id));
  }

  it('restores the latest snapshot on its own, and reports the recovery time', async () => {
    expect(await awaitReports(true)).toMatchObject([
      { type: 'drill', passed: true, snapshot: backup.id, recoveryMs: expect.any(Number) as number },
    ]);
    expect([...(await listChangedClusters(boot.redis, 'main')).keys()]).toEqual(['prod']);
  });

  it('does not repeat a stored drill after Redis loses its result', async () => {
    const id = made.ring.getClusterId('prod');
    const queue = openQueue(boot.redis, drillsQueue('main'));
    while ((await queue.getJobState(id)) !== 'completed')
      await new Promise((resolve) => setTimeout(resolve, 50));
    await boot.redis.client.del(keys.kept(boot.redis.prefix, 'main'));
    await queue.remove(id);
    const schedule = new ClusterSchedule(boot.redis, 'main', 'drill');
    await boot.redis.client.del(schedule.key);
    await new DrillScheduler(boot, 'main', queue).queueDueClusters(() => Promise.resolve(true));
    // The job that has found the report sets the next look, which is later than the lease of a queued job.
    await pollUntil(
      async () => Number(await boot.redis.client.zscore(schedule.key, id)) > Date.now() + HOUR_MS,
    );
    expect(await queue.getJobState(id)).toBe('unknown');
    await queue.close();
  });

  it('drills a requested restore point without counting it as a drill of the latest snapshot', async () => {
    const id = made.ring.getClusterId('prod');
    const reports = (): string[] => readdirSync(path.join(at('store'), 'clusters', id, 'reports'));
    const before = [reports(), (await lastRuns(boot.redis, 'main')).drills];
    const restorePoint = { snapshot: backup.id, revision: backup.revision - 1 };
    const queue = openQueue(boot.redis, drillsQueue('main'));
    const [worker] = drilling.workers;
    const ended = new Promise((resolve) =>
      worker!.on('completed', (job) => job.id === 'asked' && resolve(job)),
    );
    const failed = new Promise((resolve) => worker!.once('failed', (_job, error) => resolve(error)));
    const job = { version: 1, store: 'main', cluster: 'prod', folder: id } as const;
    await addUniqueJob(queue, 'asked', { ...job, moment: restorePoint });
    await addUniqueJob(queue, 'ahead', { ...job, moment: { ...restorePoint, revision: 99 } });
    await queue.close();
    expect(await reported('drill.passed', restorePoint.revision)).toMatchObject({
      cluster: 'prod',
      ...restorePoint,
    });
    await ended;
    expect(String(await failed)).toContain('holds revision 99');
    expect([reports(), (await lastRuns(boot.redis, 'main')).drills]).toEqual(before);
  });

  it('fails the drill if a recovery would refuse `latest`', async () => {
    const id = made.ring.getClusterId('prod');
    const unreadableRecord = snapshotRecordName(id, newTimestampedId(new Date()));
    await storage.put(unreadableRecord, Buffer.alloc(4096, 1));
    const cluster = clusterByName(made.store, made.ring, 'prod');
    const job = { version: 1, store: 'main', cluster: 'prod', folder: id } as const;
    const drillTools = await findDrillTools({ etcd, etcdutl });
    expect(await drillCluster(boot, drillTools, job, new AbortController().signal)).toMatchObject({
      passed: false,
    });
    expect(await listDrillReports(cluster, 1)).toMatchObject([{ passed: false, code: 'moment.doubtful' }]);
    await storage.delete(unreadableRecord);
    expect(await drillCluster(boot, drillTools, job, new AbortController().signal)).toMatchObject({
      passed: true,
    });
  });

  it('reports a snapshot that cannot be restored', async () => {
    const id = made.ring.getClusterId('prod');
    rmSync(path.join(at('store'), 'clusters', id, 'chunks'), { recursive: true });
    const queue = openQueue(boot.redis, drillsQueue('main'));
    for (;;) {
      if (await addUniqueJob(queue, id, { version: 1, store: 'main', cluster: 'prod', folder: id })) break;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await queue.close();
    expect((await awaitReports(false)).at(-1)).toMatchObject({
      passed: false,
      snapshot: backup.id,
      code: 'object.missing',
    });
    expect((await lastRuns(boot.redis, 'main')).drills.get(id)).toMatchObject({
      cluster: 'prod',
      passed: false,
    });
  });
});

/* Maintenance of many clusters, on a model of a bucket and with a clock that the tests move. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { mock } from 'node:test';
import {
  addUniqueJob,
  type CloudEvent,
  ClusterSchedule,
  clusterTasksQueue,
  keys,
  lastRuns,
  type MaintenanceJob,
  maintenanceQueue,
  openQueue,
} from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  encodeCredential,
  encryptRecord,
  encryptTable,
  issueMaintenanceCredential,
  newTimestampedId,
  putSegment,
  snapshotRecordName,
  type SnapshotSummary,
  tableName,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  encodeRawRows,
  type MemoryStorage,
  newStore,
  type NewStore,
  sampleRows,
  sampleSummary,
} from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  buildConfigurationFromObject,
  createLogger,
  createServiceInfrastructure,
} from '@etcd-kloset/platform';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { DAY_MS, HOUR_MS, MINUTE_MS, pollUntil } from '@etcd-kloset/timing';
import { MaintenanceScheduler } from './maintenance-scheduler.ts';
import { MaintenanceProcessor } from './maintenance.processor.ts';

const keyFile = path.join(temporaryFolder(), 'maintenance.key');

await describeWith(requireRedis(), 'the maintenance of a fleet', (program) => {
  let server: RedisServer;
  let bucket: MemoryStorage;
  let made: NewStore;
  let names: string[];
  let workers: { boot: Boot; processor: MaintenanceProcessor }[] = [];
  let getLastScheduler: () => MaintenanceScheduler;
  /** Requests for these folders get no answer until the promise resolves. */
  let hanging: { folders: string[]; until: PromiseWithResolvers<void> };
  let maintenance: { paused?: boolean };

  const getRedis = (): Boot['redis'] => workers[0]!.boot.redis;
  const getFolder = (name: string): string => made.ring.getClusterId(name);
  const countObjects = (name: string, part: string): number =>
    [...bucket.objects.keys()].filter((each) => each.includes(getFolder(name)) && each.includes(part)).length;
  const waitFor = <Result>(
    probe: () => Promise<Result | false | undefined> | Result | false,
  ): Promise<Result> =>
    pollUntil<Result>(
      () => {
        mock.timers.tick(10);
        return probe();
      },
      { intervalMs: 10, signal: AbortSignal.timeout(20_000) },
    );

  beforeAll(async () => void (server = await RedisServer.start(program)));
  afterAll(() => server.stop());
  beforeEach(async () => {
    mock.timers.enable({ apis: ['Date'], now: Date.now() - DAY_MS });
    maintenance = {};
    hanging = { folders: [], until: Promise.withResolvers() };
    bucket = createMemoryStorage({
      isVersioned: false,
      async send(handle) {
        const request = bucket.requests.at(-1)!;
        if (hanging.folders.some((folder) => request.includes(folder))) await hanging.until.promise;
        return handle();
      },
      onPut: () => mock.timers.tick(1),
    });
    jest.spyOn(STORAGE_BACKENDS.s3, 'open').mockImplementation(() => Promise.resolve(bucket));
    made = await newStore(bucket);
    writeFileSync(keyFile, encodeCredential(issueMaintenanceCredential(made.bundle)), { mode: 0o600 });
  });
  afterEach(async () => {
    hanging.until.resolve();
    await stopWorkers({ flush: true });
    mock.timers.reset();
    jest.restoreAllMocks();
  });

  /** Gives each cluster two snapshots with a table each. Retention keeps the newer one. */
  async function createClusters(count: number): Promise<void> {
    names = Array.from({ length: count }, (_, index) => `cluster-${index}`);
    for (let round = 0; round < 2; round++) {
      for (const name of names) await backUp(name);
      mock.timers.tick(2 * HOUR_MS);
    }
  }

  async function backUp(cluster: string, changes: Partial<SnapshotSummary> = {}): Promise<void> {
    const folder = getFolder(cluster);
    const { digest, size, parts } = encryptTable(clusterByName(made.store, made.ring, cluster), []);
    await bucket.put(tableName(folder, digest), parts);
    const summary = sampleSummary({
      id: newTimestampedId(new Date()),
      cluster,
      time: new Date().toISOString(),
      rows: { total: 0, new: 0 },
      buckets: [],
      chunks: { new: 0, total: 0 },
      ...changes,
    });
    const map = { rowChunks: [], tables: [], bucketChunks: [] };
    const needs = [{ kind: 'table', digest, size }] as const;
    await bucket.put(
      snapshotRecordName(folder, summary.id),
      encryptRecord(made.ring, folder, summary, map, needs),
    );
  }

  async function startWorker(): Promise<MaintenanceProcessor> {
    const config = buildConfigurationFromObject({
      redis: { url: server.url, allowNoPersistence: true },
      stores: {
        main: {
          url: 's3://memory?region=us-east-1&endpoint=http://127.0.0.1:1',
          maintenanceKeyFile: keyFile,
          retention: { keepLast: 1 },
          maintenance,
        },
      },
      clusters: Object.fromEntries(names.map((name) => [name, { store: 'main' }])),
    });
    const log = createLogger({ service: 'store-keeper', level: 'error', destination: { write: () => true } });
    const boot = await createServiceInfrastructure({ service: 'store-keeper', config, log });
    const { contexts } = jest.spyOn(MaintenanceScheduler.prototype, 'advance').mock;
    getLastScheduler = () => contexts.at(-1) as MaintenanceScheduler;
    const processor = new MaintenanceProcessor(boot);
    workers.push({ boot, processor });
    processor.onApplicationBootstrap();
    return processor;
  }

  async function stopWorkers({ flush }: { readonly flush: boolean }): Promise<void> {
    for (const { boot, processor } of workers) {
      boot.shutdownController.requestShutdown();
      await processor.beforeApplicationShutdown();
    }
    if (flush) await getRedis().client.flushdb();
    for (const { boot } of workers) await boot.close();
    workers = [];
  }

  /** Adds a job for the whole store, as the API and other programs do. @returns the finished job */
  async function runStoreJob(data: Pick<MaintenanceJob, 'task'>, id: string = data.task) {
    const queue = openQueue(getRedis(), maintenanceQueue('main'));
    await addUniqueJob(queue, id, { version: 1, store: 'main', ...data });
    const job = await waitFor(async () => {
      const found = await queue.getJob(id);
      return found?.finishedOn !== undefined && found;
    });
    await queue.close();
    return job;
  }

  async function readNextTimesMs(task: string): Promise<number[]> {
    const { key } = new ClusterSchedule(getRedis(), 'main', task);
    return (await getRedis().client.zmscore(key, ...names.map(getFolder))).map((score) =>
      score === 'inf' ? Infinity : Number(score),
    );
  }

  /** Runs a round of the schedule without waiting for the worker's interval. */
  async function wakeSchedule(): Promise<void> {
    const scheduler = getLastScheduler();
    await scheduler.survey();
    await scheduler.advance();
  }

  /** Moves the clock, and waits until nothing is due. */
  async function advance(ms: number): Promise<void> {
    mock.timers.tick(ms);
    await wakeSchedule();
    const queue = openQueue(getRedis(), clusterTasksQueue('main'));
    await waitFor(async () => {
      const timesMs = [...(await readNextTimesMs('prune')), ...(await readNextTimesMs('check'))];
      return Math.min(...timesMs) > Date.now() && (await queue.getJobCountByTypes('waiting', 'active')) === 0;
    });
    await queue.close();
  }

  async function listEvents(type: string): Promise<CloudEvent['data'][]> {
    return (await getRedis().client.xrange(keys.events(getRedis().prefix), '-', '+'))
      .map(([, fields]) => JSON.parse(fields[5]!) as CloudEvent)
      .flatMap((event) => (event.type === type ? event.data : []));
  }

  const awaitTotals = () =>
    waitFor(async () => {
      const runs = await lastRuns(getRedis(), 'main');
      return runs.prune !== undefined && runs.check !== undefined && runs;
    });

  it('is shared by two workers, and has one event with the totals of each task', async () => {
    await createClusters(30);
    maintenance = { paused: true };
    const jobIds = (await Promise.all([startWorker(), startWorker()])).map((processor) => {
      const ids: string[] = [];
      processor.workers.at(-1)!.on('completed', ({ id }) => ids.push(id!));
      return ids;
    });
    await advance(0);
    expect(names.map((name) => countObjects(name, '/snapshots/'))).toEqual(names.map(() => 2));
    for (const ids of jobIds) ids.length = 0;

    const prune = await runStoreJob({ task: 'prune' }, 'from-another-program');
    expect(prune.returnvalue).toMatchObject({ forgotten: 30, removed: 30, stopped: [] });
    await runStoreJob({ task: 'check' });
    expect(await listEvents('store.pruned')).toMatchObject([{ snapshots: 30, objects: 30 }]);
    expect(await listEvents('store.checked')).toMatchObject([{ clusters: 30, problems: 0 }]);
    expect(jobIds.map((ids) => ids.length > 0)).toEqual([true, true]);
    expect(new Set(jobIds.flat().filter((id) => id.startsWith('prune-'))).size).toBe(30);
  });

  it('runs each task daily at different times, and deletes data when its grace period ends', async () => {
    await createClusters(8);
    await startWorker();
    await awaitTotals();
    await advance(0);
    const firstTimesMs = await readNextTimesMs('prune');
    expect(new Set(firstTimesMs.map((ms) => Math.floor(ms / HOUR_MS))).size).toBeGreaterThan(2);
    expect(Math.min(...firstTimesMs) - Date.now()).toBeGreaterThan(11 * HOUR_MS);

    const sinceMs = Date.now();
    while (Date.now() - sinceMs < 73 * HOUR_MS) await advance(HOUR_MS);
    for (const name of names) {
      expect(countObjects(name, '/tables/')).toBe(1);
      expect(countObjects(name, '/reports/')).toBeGreaterThanOrEqual(4);
      expect(countObjects(name, '/reports/')).toBeLessThanOrEqual(6);
    }
    const checks = await listEvents('store.checked');
    expect(checks.length).toBeGreaterThanOrEqual(3);
    expect(checks).toMatchObject(checks.map(() => ({ clusters: 8, problems: 0 })));
    expect((await lastRuns(getRedis(), 'main')).failed).toEqual({});
  });

  it('does not miss the end of a grace period by the time that a prune takes', async () => {
    await createClusters(1);
    await startWorker();
    await awaitTotals();
    const advanceToPrune = async (lateMs: number): Promise<void> =>
      advance(Math.max(0, (await readNextTimesMs('prune'))[0]! - Date.now()) + lateMs);
    await advance(0);
    // The prune reaches its time of day, and deletes the first table.
    for (let run = 0; run < 5; run++) await advanceToPrune(0);
    const orphan = encryptTable(clusterByName(made.store, made.ring, names[0]!), []);
    // The next prune leaves the object alone, because it is less than a day old.
    mock.timers.tick(HOUR_MS);
    await bucket.put(tableName(getFolder(names[0]!), orphan.digest), orphan.parts);
    await advanceToPrune(0);
    await advanceToPrune(MINUTE_MS);
    const listedAtMs = Date.now();
    await advanceToPrune(0);
    expect(countObjects(names[0]!, orphan.digest)).toBe(1);
    await advanceToPrune(0);
    expect([countObjects(names[0]!, orphan.digest), Math.round((Date.now() - listedAtMs) / HOUR_MS)]).toEqual(
      [0, 48],
    );
  });

  describe('on a locked bucket', () => {
    const advanceTo = async (task: string): Promise<void> => {
      await advance(Math.max(0, (await readNextTimesMs(task))[0]! - Date.now()));
      await waitFor(async () => (await readNextTimesMs('locks'))[0]! > Date.now() + HOUR_MS / 2);
      // A job that was queued in the same round may not have ended yet.
      await advance(0);
    };
    const countRequests = (pattern: RegExp): number =>
      bucket.requests.filter((request) => pattern.test(request)).length;
    const countResults = (): number[] =>
      [/^put .*z-locks-/, /^put .*z-prune-/, /^put .*\/reports\//].map(countRequests);

    /** Ends at the last of a day's jobs, after the tasks have reached their time of day. */
    beforeEach(async () => {
      bucket = createMemoryStorage({ lockDays: 30, onPut: () => mock.timers.tick(1) });
      made = await newStore(bucket);
      writeFileSync(keyFile, encodeCredential(issueMaintenanceCredential(made.bundle)), { mode: 0o600 });
      await createClusters(1);
      await startWorker();
      await awaitTotals();
      await advance(0);
      for (let day = 0; day < 4; day++) for (const task of ['prune', 'check']) await advanceTo(task);
    });

    it('reads each record and each new segment once for lock extension, prune and check', async () => {
      const cluster = clusterByName(made.store, made.ring, names[0]!);
      const [oldestRecord] = [...bucket.objects.keys()].filter((name) => name.includes('/snapshots/'));
      await backUp(names[0]!);
      const segmentIds: string[] = [];
      for (let revision = 1; revision < 5; revision++) {
        const description = { etcdCluster: 'c1', after: revision, to: revision + 1, times: [] };
        const rows = encodeRawRows(sampleRows(revision + 1, 1));
        const hourMs = Math.floor(Date.now() / HOUR_MS) * HOUR_MS;
        segmentIds.push(await putSegment(cluster, description, rows, new Date(hourMs + revision)));
      }
      const eventCount = (await listEvents('store.checked')).length;
      bucket.requests.length = 0;
      await advanceTo('prune');
      expect(countResults()).toEqual([1, 1, 1]);
      expect(countRequests(new RegExp(`^get ${oldestRecord!}`))).toBe(1);
      expect(countRequests(new RegExp(`^get .*${segmentIds[1]!}`))).toBe(1);

      await advanceTo('check');
      expect(countResults()).toEqual([1, 1, 1]);
      await wakeSchedule();
      const events = await waitFor(async () => {
        const all = await listEvents('store.checked');
        return all.length > eventCount && all;
      });
      expect(events.at(-1)).toMatchObject({ clusters: 1, problems: 0 });
    });

    it('extends the locks even if the prune is paused', async () => {
      await stopWorkers({ flush: false });
      maintenance = { paused: true };
      await startWorker();
      bucket.requests.length = 0;
      await advanceTo('locks');
      expect(countResults()).toEqual([1, 0, 0]);
    });
  });

  it('loses no due task with the data of Redis, and repeats none', async () => {
    await createClusters(3);
    await startWorker();
    await awaitTotals();
    await advance(0);
    const countReports = (): number[] => names.map((name) => countObjects(name, '/reports/'));
    await getRedis().client.flushdb();
    await advance(MINUTE_MS);
    expect(countReports()).toEqual([1, 1, 1]);
    await getRedis().client.flushdb();
    await advance(DAY_MS);
    expect(countReports()).toEqual([2, 2, 2]);
  });

  it('continues while some clusters hang, and reports them when their round is overdue', async () => {
    await createClusters(10);
    const hangingNames = names.toSorted((a, b) => (getFolder(a) < getFolder(b) ? -1 : 1)).slice(0, 2);
    const otherNames = names.filter((name) => !hangingNames.includes(name));
    // The registry reads every folder unless Redis has its definitions.
    maintenance = { paused: true };
    await startWorker();
    await advance(0);
    await stopWorkers({ flush: false });
    hanging.folders = hangingNames.map(getFolder);
    maintenance = {};
    await startWorker();
    await waitFor(() => otherNames.every((name) => countObjects(name, '/reports/') === 1));
    const queue = openQueue(getRedis(), clusterTasksQueue('main'));
    await waitFor(
      async () => (await queue.getJobCountByTypes('waiting', 'active')) === 2 * hangingNames.length,
    );
    await queue.close();
    expect(otherNames.map((name) => countObjects(name, '/snapshots/'))).toEqual(otherNames.map(() => 1));
    expect(await listEvents('store.checked')).toEqual([]);

    mock.timers.tick(2 * DAY_MS);
    await wakeSchedule();
    const failure = await waitFor(async () => (await lastRuns(getRedis(), 'main')).failed.check);
    expect(failure.error).toMatchObject({
      code: 'job.overdue',
      message: expect.stringContaining('2 of 10') as string,
    });
    hanging.until.resolve();
    await advance(0);
    // If the clock jumped while the worker was queueing jobs, those jobs ended before the next round began. That round
    // then waits for their clusters' next turn.
    const lastTurnMs = Math.max(...(await readNextTimesMs('check')));
    while (Date.now() < lastTurnMs && (await lastRuns(getRedis(), 'main')).check === undefined)
      await advance(HOUR_MS);
    await waitFor(async () => (await lastRuns(getRedis(), 'main')).check);
    expect((await lastRuns(getRedis(), 'main')).failed.check).toBeUndefined();
  });

  describe('in which nothing changes', () => {
    const listRequests = (): string[] => bucket.requests.filter((request) => request !== 'list clusters/');

    /** Runs the daily tasks until the first snapshot and all that it needed are gone. */
    async function settle(): Promise<void> {
      await startWorker();
      await awaitTotals();
      for (let day = 0; day < 6; day++) await advance(DAY_MS);
    }

    it('needs few requests for each cluster, and lists the clusters once', async () => {
      await createClusters(3);
      await settle();
      await stopWorkers({ flush: false });
      maintenance = { paused: true };
      await startWorker();
      await advance(DAY_MS);
      await runStoreJob({ task: 'prune' });
      const countsByTask: Record<string, number> = {};
      for (const task of ['prune', 'check'] as const) {
        bucket.requests.length = 0;
        await runStoreJob({ task });
        countsByTask[task] = listRequests().length / names.length;
        expect(bucket.requests.length - listRequests().length).toBe(1);
      }
      expect(countsByTask['prune']).toBeLessThanOrEqual(8);
      expect(countsByTask['check']).toBeLessThanOrEqual(20);
    });

    it('forgets a snapshot when its lifetime ends', async () => {
      names = ['requested'];
      await backUp('requested', { keepForMs: 4.5 * DAY_MS });
      mock.timers.tick(2 * HOUR_MS);
      await backUp('requested');
      await startWorker();
      await awaitTotals();
      const counts: number[] = [];
      for (let day = 0; day < 5; day++) {
        await advance(DAY_MS);
        counts.push(countObjects('requested', '/snapshots/'));
      }
      expect(counts).toEqual([2, 2, 2, 2, 1]);
    });

    it('deletes the data of a failed backup once no backup can own it', async () => {
      await createClusters(1);
      await settle();
      const orphan = encryptTable(clusterByName(made.store, made.ring, names[0]!), []);
      await bucket.put(tableName(getFolder(names[0]!), orphan.digest), orphan.parts);
      mock.timers.tick(13 * HOUR_MS);
      await runStoreJob({ task: 'prune' });
      const counts: number[] = [];
      for (let day = 0; day < 3; day++) {
        await advance(DAY_MS + 2 * HOUR_MS);
        counts.push(countObjects(names[0]!, orphan.digest));
      }
      expect(counts).toEqual([1, 1, 0]);
    });
  });
});

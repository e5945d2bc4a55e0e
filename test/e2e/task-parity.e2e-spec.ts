/* Runs the real maintenance unit and the real maintenance worker on a locked bucket in memory, with a movable clock. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Writable } from 'node:stream';
import { mock } from 'node:test';
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import {
  type Cluster,
  clusterByName,
  DEFAULT_SETUP_POLICY,
  encodeCredential,
  encryptRecord,
  issueMaintenanceCredential,
  issueWriterCredential,
  listJournal,
  listSnapshots,
  newTimestampedId,
  readTaskResults,
  recordPolicy,
  recordTaskResult,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  type MemoryStorage,
  newStore,
  sampleSummary,
} from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  buildConfigurationFromObject,
  createLogger,
  createServiceInfrastructure,
} from '@etcd-kloset/platform';
import { createStoreWithCopiedKeys } from '@etcd-kloset/replication';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { findDueCopyResult, listDueSnapshots, readTaskSchedule, readUnservedSince } from '@etcd-kloset/tasks';
import {
  describeWith,
  EtcdCluster,
  RedisServer,
  requireEtcd,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommandLine } from '@etcd-kloset/cli/run';
import { ClusterTaskRunner } from '@etcd-kloset/store-keeper';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const START_MS = Math.ceil(Date.now() / DAY_MS) * DAY_MS;
const STORE_URL = 's3://memory?region=us-east-1&endpoint=http://127.0.0.1:1';
const HOSTS = ['cp1', 'cp2', 'cp3'];
const POLICY = {
  ...DEFAULT_SETUP_POLICY,
  snapshotIntervalMs: DAY_MS,
  retention: { daily: 5, weekly: 3, monthly: 6 },
  lock: { mode: 'compliance', days: 30 },
} as const;
const KILLED = new Error('The worker was killed.');
const folder = temporaryFolder();

await describeWith(Promise.all([requireRedis(), requireEtcd('3.5')]), 'the recurring tasks', ([program]) => {
  let redis: RedisServer;
  let storage: MemoryStorage;
  let storeUrl: string;
  let cluster: Cluster;
  let boot: Boot | undefined;
  /** Once this returns true, no request reaches the storage any more, as if the caller had been killed. */
  let kills = (): boolean => false;
  const file = (...names: string[]): string => path.join(folder, cluster.id, ...names);
  const setTime = (day: number, hour = 0): void =>
    mock.timers.setTime(START_MS + day * DAY_MS + hour * HOUR_MS);

  beforeAll(async () => void (redis = await RedisServer.start(program)));
  afterAll(() => redis.stop());
  beforeEach(() => {
    mock.timers.enable({ apis: ['Date'] });
    jest.spyOn(STORAGE_BACKENDS.s3, 'open').mockImplementation(() => Promise.resolve(storage));
  });
  afterEach(async () => {
    mock.timers.reset();
    jest.restoreAllMocks();
    await boot?.close();
    boot = undefined;
  });

  async function createBucket(lockDays = 30): Promise<void> {
    storeUrl = `${STORE_URL}&lock=compliance:${lockDays}d`;
    setTime(0);
    await boot?.close();
    storage = createMemoryStorage({
      lockDays,
      send: (handle) => (kills() ? Promise.reject(KILLED) : Promise.resolve().then(handle)),
    });
    const { store, ring, bundle } = await newStore(storage);
    cluster = clusterByName(store, ring, 'prod');
    await recordPolicy(cluster, { ...POLICY, lock: { ...POLICY.lock, days: lockDays } });
    for (const name of HOSTS) {
      mkdirSync(file(name), { recursive: true });
      const settings = {
        role: 'member',
        name,
        retention: ['--keep-last', '1'],
        prunes: true,
        extendsLocks: true,
        channels: [],
      };
      writeFileSync(file(name, CONFIG_FILES.settings), JSON.stringify(settings));
    }
    writeFileSync(file('key'), encodeCredential(issueMaintenanceCredential(bundle)), { mode: 0o600 });
    writeFileSync(file('writer'), encodeCredential(issueWriterCredential(bundle)), { mode: 0o600 });
    boot = await createServiceInfrastructure({
      service: 'store-keeper',
      config: buildConfigurationFromObject({
        redis: { url: redis.url, allowNoPersistence: true },
        stores: { main: { url: storeUrl, maintenanceKeyFile: file('key') } },
      }),
      log: createLogger({ service: 'store-keeper', level: 'error', destination: { write: () => true } }),
    });
  }

  async function backUp(day: number): Promise<void> {
    setTime(day, 1);
    const summary = sampleSummary({
      id: `${newTimestampedId(new Date()).slice(0, -8)}00000000`,
      cluster: 'prod',
      time: new Date().toISOString(),
      rows: { total: 0, new: 0 },
      buckets: [],
      chunks: { new: 0, total: 0 },
    });
    const map = { rowChunks: [], tables: [], bucketChunks: [] };
    await storage.put(
      snapshotRecordName(cluster.id, summary.id),
      encryptRecord(cluster.ring, cluster.id, summary, map, []),
    );
  }

  /** @returns the unit's output */
  async function runUnit(host: string, variables = {}, exitCode = 0, unit = 'maintenance'): Promise<string> {
    let output = '';
    const stream = new Writable({
      write(text, _encoding, done) {
        output += String(text);
        done();
      },
    });
    const environment = {
      ETCD_KLOSET_STORE: storeUrl,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: file('key'),
      ETCD_KLOSET_CACHE: 'false',
      ETCD_KLOSET_HOST_CONFIG: file(host),
      STATE_DIRECTORY: file(host),
      HOME: file(host),
      ...variables,
    };
    const { signal } = new AbortController();
    const code = await runCommandLine(['run-unit', unit], {
      stdout: stream,
      stderr: stream,
      environment,
      signal,
    });
    expect(code === exitCode ? code : output).toBe(exitCode);
    return output;
  }

  async function runJobs(worker: ClusterTaskRunner): Promise<void> {
    for (const task of ['locks', 'prune', 'check'] as const) {
      const data = { version: 1, store: 'main', task, folder: cluster.id } as const;
      await worker.run({ data, updateData: () => Promise.resolve() }, new AbortController().signal);
    }
  }

  /** Stores the due result of the services' replication to a target that lacks these snapshots. */
  async function replicate(missingIds: readonly string[]): Promise<void> {
    const pending = missingIds.map((snapshot) => ({ target: 'offsite', snapshot }));
    const newestId = (await describeBucket()).kept.at(-1)!;
    const { copies } = await readTaskResults(cluster, await listJournal(cluster), ['copies']);
    const result = findDueCopyResult({ targets: ['offsite'], newestId, pending }, copies, new Date());
    if (result !== undefined) await recordTaskResult(cluster, 'copies', result);
  }

  /** The kept snapshots, and the day on which the lock of each stored record ends. */
  async function describeBucket(): Promise<{ kept: string[]; lockDays: Record<string, number> }> {
    const records = [...storage.objects.values()].filter(({ name }) => name.includes('/snapshots/'));
    return {
      kept: (await listSnapshots([cluster])).snapshots.map(({ summary }) => summary.id),
      lockDays: Object.fromEntries(
        records.map(({ name, lockedUntil }) => [
          path.basename(name),
          Math.floor((+lockedUntil! - START_MS) / DAY_MS),
        ]),
      ),
    };
  }

  it('leave the same snapshots and locks after a quarter, under setup and under the services', async () => {
    await createBucket();
    // Only every third day is simulated, which keeps the test short.
    const outputsOfOtherHosts: string[] = [];
    for (let day = 0; day < 91; day += 3) {
      await backUp(day);
      await replicate([]);
      for (const [index, host] of HOSTS.entries()) {
        setTime(day, 2 + index / 60);
        const output = await runUnit(host);
        if (index > 0) outputsOfOtherHosts.push(output);
      }
    }
    const underSetup = await describeBucket();
    // The other two hosts only extend the locks once a week.
    expect(
      outputsOfOtherHosts.filter((each) => !each.includes('no maintenance is due')).length,
    ).toBeLessThanOrEqual(2 * 13);
    expect((await listJournal(cluster)).length).toBeLessThan(31 * 8);

    await createBucket();
    const worker = new ClusterTaskRunner(boot!, 'main');
    for (let day = 0; day < 91; day += 3) {
      await backUp(day);
      await replicate([]);
      setTime(day, 2);
      await runJobs(worker);
      if (day % 10 === 0) await boot!.redis.client.flushdb();
    }
    expect(await describeBucket()).toEqual(underSetup);
    const { kept, lockDays } = underSetup;
    expect(kept.length).toBeGreaterThan(5);
    expect(kept.length).toBeLessThan(14);
    expect(Object.keys(lockDays).length).toBeLessThan(31);
    expect(Math.min(...kept.map((id) => lockDays[id]!))).toBeGreaterThan(91 + 7);
  });

  it('are due again after their worker was killed before any one of its writes', async () => {
    const prepare = async (): Promise<void> => {
      await createBucket();
      for (let day = 0; day < 9; day++) await backUp(day);
      await replicate((await describeBucket()).kept.slice(1, 2));
      setTime(25);
    };
    await prepare();
    await runJobs(new ClusterTaskRunner(boot!, 'main'));
    const undisturbed = await describeBucket();
    expect(undisturbed.kept.length).toBeLessThan(9);

    let allowedWrites = 0;
    for (let wasKilled = true; wasKilled; allowedWrites++) {
      await prepare();
      let writes = 0;
      kills = () => {
        if (/^(put|delete|lock) /.test(storage.requests.at(-1)!)) writes++;
        return writes > allowedWrites;
      };
      await runJobs(new ClusterTaskRunner(boot!, 'main')).catch((error: unknown) =>
        expect(String(error)).toContain(KILLED.message),
      );
      wasKilled = writes > allowedWrites;
      const isChecked = [...storage.objects.keys()].some((name) => name.includes('/reports/'));
      kills = () => false;
      const { isDue } = await readTaskSchedule(cluster, { looksEveryMs: DAY_MS });
      expect(await isDue('check')).toBe(!isChecked);
      await runUnit('cp1');
      expect((await describeBucket()).kept).toEqual(undisturbed.kept);
    }
    expect(allowedWrites).toBeGreaterThan(5);
  });

  it('extend the locks although another host keeps claiming to have done so', async () => {
    await createBucket();
    await backUp(0);
    for (let day = 0; day < 50; day += 2) {
      setTime(day, 2);
      await recordTaskResult(cluster, 'locks', {});
      await runUnit('cp2');
    }
    expect(Object.values((await describeBucket()).lockDays)[0]).toBeGreaterThan(50);
  });

  const EXECUTORS: [string, () => () => Promise<unknown>][] = [
    ['setup', () => () => runUnit('cp1')],
    ['the services', () => runJobs.bind(undefined, new ClusterTaskRunner(boot!, 'main'))],
  ];

  it.each(EXECUTORS)('keep a lock period of one day despite false results, under %s', async (_, start) => {
    await createBucket(1);
    await backUp(0);
    const maintain = start();
    for (let day = 0; day < 6; day++) {
      setTime(day, 2);
      await recordTaskResult(cluster, 'locks', {});
      await maintain();
      // A backup just before the next run must still get the whole period.
      expect(Object.values((await describeBucket()).lockDays)[0]).toBeGreaterThanOrEqual(day + 2);
    }
  });

  it.each(EXECUTORS)('keep the snapshots that a central replication awaits, under %s', async (_, start) => {
    await createBucket();
    await recordPolicy(cluster, { ...POLICY, retention: { last: 1 } });
    const maintain = start();
    const listKeptOn = async (day: number): Promise<string[]> => {
      setTime(day, 2);
      await maintain();
      return (await describeBucket()).kept;
    };
    await backUp(0);
    await replicate([]);
    for (let day = 1; day < 6; day++) await backUp(day);
    const ids = await listKeptOn(5);
    expect(ids).toHaveLength(6);
    await replicate([ids[2]!]);
    expect(await listKeptOn(6)).toEqual([ids[2], ids[5]]);
    expect(await listKeptOn(36)).toEqual([ids[5]]);
  });

  it('take one snapshot in an interval of six hours on the hosts, when the services would', async () => {
    await createBucket();
    await recordPolicy(cluster, { ...POLICY, snapshotIntervalMs: 6 * HOUR_MS });
    const schedule = { cron: '0 */6 * * *', timeZone: 'UTC', paused: false };
    const etcd = await EtcdCluster.start();
    const dueHours = { setup: [] as number[], services: [] as number[] };
    try {
      await etcd.etcdctl(['put', 'key', 'value']);
      for (const [index, hour] of [0, 1, 5, 6, 7, 14, 17].entries()) {
        setTime(0, hour + 1 / 60);
        const since = await readUnservedSince(cluster, schedule, new Date(START_MS), new Date());
        if (listDueSnapshots({ schedule }, since, new Date()).length > 0) dueHours.services.push(hour);
        const output = await runUnit(
          HOSTS[index % 3]!,
          { ETCD_KLOSET_ENDPOINTS: etcd.endpoints.join(), ETCD_KLOSET_KEY_FILE: file('writer') },
          0,
          'backup',
        );
        if (!output.includes('no backup is due')) dueHours.setup.push(hour);
      }
    } finally {
      await etcd.stop();
    }
    expect(dueHours).toEqual({ setup: [0, 6, 14], services: [0, 6, 14] });
    expect((await describeBucket()).kept).toHaveLength(3);
  });

  it('check the second store on a host, and report its damage until it is gone', async () => {
    await createBucket();
    const secondStorage = createMemoryStorage({ isVersioned: false });
    await createStoreWithCopiedKeys(secondStorage, cluster.store, () => undefined);
    jest
      .spyOn(STORAGE_BACKENDS.s3, 'open')
      .mockImplementation((url) => Promise.resolve(url.includes('second') ? secondStorage : storage));
    const second = { ETCD_KLOSET_TO: STORE_URL.replace('memory', 'second') };
    const readFailure = async () =>
      (await readTaskResults(cluster, await listJournal(cluster))).replication?.body.failure?.code;
    await backUp(0);
    await runUnit('cp1', second);
    expect(await readFailure()).toBeUndefined();
    const record = secondStorage.objects.get(
      snapshotRecordName(cluster.id, (await describeBucket()).kept[0]!),
    )!;
    record.bytes[100]! ^= 1;
    await backUp(1);
    expect(await runUnit('cp2', second, 1)).toContain('the check of the second store');
    // This host's copy succeeds, and the next check is not due yet.
    setTime(1, 2);
    await runUnit('cp3', second, 1);
    expect(await readFailure()).toBe('copy.check-failed');
    record.bytes[100]! ^= 1;
    await backUp(2);
    await runUnit('cp1', second);
    expect(await readFailure()).toBeUndefined();
  });

  it('forget nothing on a host while its replication fails', async () => {
    await createBucket();
    for (let day = 0; day < 9; day++) await backUp(day);
    expect(await runUnit('cp1', { ETCD_KLOSET_TO: file('missing') }, 1)).toContain('retention is skipped');
    expect((await describeBucket()).kept).toHaveLength(9);
  });
});

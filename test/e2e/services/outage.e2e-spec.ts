import { execFileSync } from 'node:child_process';
import { globSync, rmSync, writeFileSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { keys, Staging } from '@etcd-kloset/jobs/internal';
import {
  describeWith,
  EtcdCluster,
  mountSmallDisk,
  needs,
  requireEtcd,
  requireRedis,
  type SmallDisk,
} from '@etcd-kloset/testing';
import { runJson } from '../support/command.ts';
import { fillRandom } from '../support/services/fill-random.ts';
import { getJson } from '../support/services/api-calls.ts';
import { QueuedBackup } from '../support/services/queued-backup.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const MIB = 1024 * 1024;
/** The smallest staging limits that the configuration accepts. */
const OF_BACKUP = 32 * MIB;
const OF_STORE = 48 * MIB;
const IN_TOTAL = 144 * MIB;
/**
 * The memory limit for any service. The largest is a snapshot worker with two concurrent backups, at 400 MiB
 * each as in the CLI.
 */
const MOST_RSS = 800 * MIB;

await describeWith(requireEtcd('3.5'), 'a store with a temporary outage', () => {
  let etcd: EtcdCluster;
  let small: EtcdCluster;
  let system: TestSystem;
  let staging: Staging;
  let disk: SmallDisk | undefined;

  beforeAll(async () => {
    [etcd, small] = (await Promise.all([1, 2].map(() => EtcdCluster.start()))) as [EtcdCluster, EtcdCluster];
    // The first cluster exceeds the staging limit per backup. The second exceeds the free space on the full
    // disk.
    await Promise.all([
      fillRandom(await etcd.createClient(), 36 * MIB),
      fillRandom(await small.createClient(), 4 * MIB),
    ]);
    disk = mountSmallDisk(16);
    const definition = (store: string, { endpoints } = small) => ({ store, endpoints: [...endpoints] });
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      stores: ['bad', 'good', 'full'],
      storeFolders: disk === undefined ? {} : { full: path.join(disk.folder, 'store') },
      configuration: {
        clusters: {
          'bad-1': definition('bad', etcd),
          'bad-2': definition('bad'),
          good: definition('good'),
          full: definition('full'),
        },
        limits: { storeGiveUp: '1s', stagingBytes: '144MiB', stagingBytesPerBackup: '32MiB' },
        // The worker has fewer slots than there are backups to the failing store.
        workers: { snapshot: { concurrency: 1 }, chunk: { concurrency: 2 } },
      },
    });
    staging = new Staging(system.redis, {
      totalBytes: IN_TOTAL,
      perStoreBytes: OF_STORE,
      perBackupBytes: OF_BACKUP,
      expiryMs: 3_600_000,
    });
    await system.runAll(['snapshot-worker', 'chunk-worker']);
  });
  afterAll(async () => {
    staging.close();
    await system.stop();
    await Promise.all([etcd.stop(), small.stop()]);
    disk?.remove();
  });

  it('delays only its own backups, while staging and memory stay within their limits', async () => {
    const [writer] = await system.runAll(['storage-writer']);
    const folder = system.stores['bad']!.folder;
    // Simulate a slow store: nothing is written, so the backups fill staging up to the limit.
    writer!.pause();
    // Queue the backups in order, so that the worker reads the first one.
    const first = await QueuedBackup.add(system, 'bad-1', 'bad');
    const bad = [first, await QueuedBackup.add(system, 'bad-2', 'bad')];
    await first.waitUntil(async () => (await staging.usage()).total > OF_BACKUP / 2);
    await sleep(1000);
    const { total, byBackup } = await staging.usage();
    expect(Math.max(...Object.values(byBackup))).toBeLessThanOrEqual(OF_BACKUP);
    expect(total).toBeLessThanOrEqual(OF_STORE);
    // The slow store did not block etcd: the whole snapshot stream is already in the spool file.
    await first.waitUntil(async () => {
      const progress = await first.progress();
      return progress?.expectedBytes !== undefined && progress.streamBytes === progress.expectedBytes;
    });

    // Simulate an unavailable store by moving its folder.
    await rename(folder, `${folder}-away`);
    writer!.resume();
    const good = await QueuedBackup.add(system, 'good', 'good');
    expect(await good.result()).toMatchObject({ proof: 'proven' });
    for (const backup of bad) expect((await backup.job()).finishedOn).toBeUndefined();
    expect((await staging.usage()).total).toBeLessThanOrEqual(OF_STORE);
    // In addition to the staged data, Redis needs memory for connection buffers and the append-only file.
    const memory = await system.redis.client.info('memory');
    expect(Number(/used_memory_peak:(\d+)/.exec(memory)![1])).toBeLessThan(2 * IN_TOTAL);
    for (const service of system.services) expect(service.peakRss()).toBeLessThan(MOST_RSS);

    await rename(`${folder}-away`, folder);
    for (const backup of bad) expect(await backup.result()).toMatchObject({ proof: 'proven' });
    // A store outage does not use up a job attempt.
    for (const backup of bad) expect((await backup.job()).attemptsMade).toBe(1);
    await Promise.all([...bad, good].map((backup) => backup.close()));
    while ((await staging.usage()).total > 0) await sleep(50);
    expect(await runJson(['check', '--read-data', ...storeArguments(system.stores['bad']!)])).toMatchObject({
      sound: true,
      snapshots: 2,
    });
  });

  needs('mount').it('delays only its own backups while it is full', async () => {
    const writer = system.services.find(({ service }) => service === 'storage-writer')!;
    const filler = path.join(disk!.folder, 'filler');
    writeFileSync(filler, Buffer.alloc(14 * MIB));
    const full = await QueuedBackup.add(system, 'full', 'full');
    await writer.waitForLogLine(
      ({ store, error }) =>
        store === 'full' && (error as { code?: string } | undefined)?.code === 'storage.full',
    );
    const good = await QueuedBackup.add(system, 'good', 'good');
    expect(await good.result()).toMatchObject({ proof: 'proven' });
    expect((await full.job()).finishedOn).toBeUndefined();

    rmSync(filler);
    expect(await full.result()).toMatchObject({ proof: 'proven' });
    expect((await full.job()).attemptsMade).toBe(1);
    await Promise.all([full, good].map((backup) => backup.close()));
    expect(await runJson(['check', '--read-data', ...storeArguments(system.stores['full']!)])).toMatchObject({
      sound: true,
      snapshots: 1,
    });
  });

  async function snapshotStreams(): Promise<number> {
    const metrics = await (await fetch(`${small.endpoints[0]!}/metrics`)).text();
    return Number(/^grpc_server_started_total.*"Snapshot".* (\d+)$/m.exec(metrics)![1]);
  }

  /** Lets a delayed backup try again several times, and counts how often etcd was read meanwhile. */
  async function readsDuringRetries(backup: QueuedBackup): Promise<number> {
    await backup.waitUntil((_job, state) => state === 'delayed');
    const before = await snapshotStreams();
    for (let retry = 0; retry < 3; retry++) {
      const job = await backup.job();
      // Its delay may have ended just now.
      await job.promote().catch(() => undefined);
      await backup.waitUntil(
        ({ attemptsStarted }, state) => attemptsStarted > job.attemptsStarted && state === 'delayed',
      );
    }
    return (await snapshotStreams()) - before;
  }

  needs('mount').it(
    'is reported as full when no byte is free, and retries do not read etcd again',
    async () => {
      await system.run('api');
      const state = async (): Promise<string> =>
        (await getJson<{ state: string }>(system, '/v1/stores/full')).state;
      const listStoreEvents = async (): Promise<string[]> =>
        (await system.redis.client.xrange(keys.events(system.redis.prefix), '-', '+'))
          .flatMap(([, fields]) => (fields[3] === 'full' ? fields[1]! : []))
          .filter((type) => type.startsWith('store.'));
      const filler = path.join(disk!.folder, 'filler');
      expect(() => writeFileSync(filler, Buffer.alloc(16 * MIB))).toThrow(/ENOSPC/);
      const backup = await QueuedBackup.add(system, 'full', 'full');
      while ((await state()) !== 'full') await sleep(500);
      // The API derives both events in a round of monitoring.
      while ((await listStoreEvents()).at(-1) !== 'store.full') await sleep(200);
      expect(await readsDuringRetries(backup)).toBe(0);

      rmSync(filler);
      while ((await state()) !== 'reachable') await sleep(500);
      await (await backup.job()).promote().catch(() => undefined);
      expect(await backup.result()).toMatchObject({ proof: 'proven' });
      await backup.close();
      while ((await listStoreEvents()).at(-1) === 'store.full') await sleep(200);
      expect((await listStoreEvents()).slice(-2)).toEqual(['store.full', 'store.writable']);
      expect(globSync('**/write-probe-*', { cwd: disk!.folder })).toEqual([]);
    },
  );

  needs('mount').it('does not make retries read etcd again while it is read-only', async () => {
    execFileSync('mount', ['-o', 'remount,ro', disk!.folder]);
    const backup = await QueuedBackup.add(system, 'full', 'full');
    expect(await readsDuringRetries(backup)).toBe(0);
    execFileSync('mount', ['-o', 'remount,rw', disk!.folder]);
    await (await backup.job()).promote().catch(() => undefined);
    expect(await backup.result()).toMatchObject({ proof: 'proven' });
    await backup.close();
  });
});

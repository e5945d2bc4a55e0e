import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type CloudEvent,
  CHUNKS_QUEUE,
  openQueue,
  putsQueue,
  readEvents,
  requestCancel,
} from '@etcd-kloset/jobs/internal';
import { openStore, readCredentialRing } from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import { type ServiceName } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  requireEtcd,
  requireRedis,
  TcpProxy,
} from '@etcd-kloset/testing';
import { runJson } from '../support/command.ts';
import { putMismatchingSegment } from '../support/damage.ts';
import { fillRandom } from '../support/services/fill-random.ts';
import {
  openFakeStorageWriter,
  type FakeStorageWriterOptions,
} from '../support/services/fake-storage-writer.ts';
import { QueuedBackup } from '../support/services/queued-backup.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const MIB = 1024 * 1024;
/** Enough data for two chunks. Only the tests that act between two chunks need this much. */
const TWO_CHUNKS = 9 * MIB;
/**
 * Names for the same etcd, each a separate cluster in the store. A worker runs two backups at a time, so the
 * third waits.
 */
const NAMES = ['one', 'two', 'three'];
const HANDED_OVER = ['four', 'five', 'six'];
const LIMIT_MS = 600_000;
/** An outage long enough for a job's lock to expire. */
const LONG_MS = 33_000;

await describeWith(requireEtcd('3.5'), 'a backup by workers', () => {
  let large: EtcdCluster;
  let small: EtcdCluster;
  let pair: EtcdCluster;
  let proxy: TcpProxy;
  let system: TestSystem;
  const workers: Partial<Record<ServiceProcess['service'], ServiceProcess>> = {};
  const backups: QueuedBackup[] = [];

  beforeAll(async () => {
    [large, small, pair] = await Promise.all([
      EtcdCluster.start(),
      EtcdCluster.start(),
      EtcdCluster.start({ members: 2 }),
    ]);
    await fillRandom(await large.createClient(), TWO_CHUNKS);
    await fillRandom(await small.createClient(), MIB);
    proxy = await TcpProxy.start(Number(new URL(large.endpoints[0]!).port));
    const definition = ({ endpoints }: EtcdCluster) => ({ store: 'main', endpoints: [...endpoints] });
    const slow = { store: 'main', endpoints: [`127.0.0.1:${proxy.port}`], onlyEndpoints: true };
    const [closedPort] = await reserveFreePorts(1);
    const named = (names: readonly string[], as: typeof slow | ReturnType<typeof definition>) =>
      Object.fromEntries(names.map((name) => [name, as]));
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      stores: ['main', 'other'],
      configuration: {
        clusters: {
          ...named(['swapped', 'cancelled'], definition(large)),
          ...named(['unsigned', 'damaged', 'lost', ...NAMES], definition(small)),
          ...named(HANDED_OVER, slow),
          away: { store: 'main', endpoints: [`127.0.0.1:${closedPort!}`] },
          followed: { ...definition(small), store: 'other', follow: '1m' },
          pair: definition(pair),
        },
        limits: { drain: '1s' },
      },
    });
    await run('chunk-worker', 'snapshot-worker');
  });
  afterAll(async () => {
    await Promise.all(backups.map((backup) => backup.close()));
    await system.stop();
    await Promise.all([large.stop(), small.stop(), pair.stop(), proxy.close()]);
  });

  async function run(...names: ServiceName[]): Promise<void> {
    for (const service of await system.runAll(names)) workers[service.service] = service;
  }
  const add = async (cluster: string, store = 'main'): Promise<QueuedBackup> => {
    const backup = await QueuedBackup.add(system, cluster, store);
    backups.push(backup);
    return backup;
  };

  describe('with a Redis that an attacker can write to', () => {
    /** Backs up a cluster and asserts that the snapshot is verified and can be restored. */
    async function backUp(
      cluster: string,
      together: number,
      tell: FakeStorageWriterOptions['tell'],
    ): Promise<void> {
      const writer = await openFakeStorageWriter(system, 'main', { together, tell });
      try {
        const { snapshot, proof } = await (await add(cluster)).result();
        expect(proof).toBe('proven');
        const output = path.join(system.folder, `${snapshot}.db`);
        const main = storeArguments(system.stores['main']!);
        await runJson(['restore', snapshot, '--cluster', cluster, ...main, '--output', output]);
      } finally {
        await writer.close();
      }
    }

    it('does not trust what Redis says about which object holds which chunk', async () => {
      await backUp('swapped', 2, async (staging, [first, second]) => {
        await staging.stored(first!.chunk, second!);
        await staging.stored(second!.chunk, first!);
      });
    });

    it('is rejected if the job names a store other than that of its cluster', async () => {
      const backup = await add('swapped', 'other');
      await expect(backup.result()).rejects.toThrow('[cluster.other-store]');
      const other = storeArguments(system.stores['other']!);
      expect(await runJson(['snapshots', ...other])).toEqual([]);
    });

    it('succeeds with older chunk workers that do not authenticate their results', async () => {
      await backUp('unsigned', 1, async (staging, put) => {
        const { backup, attempt } = put[0]!.chunk;
        await system.redis.client.del(`${system.redis.prefix}:staging:macs:${backup}:${attempt}`);
        for (const { chunk, ...stored } of put) await staging.stored(chunk, stored);
      });
    });
  });

  describe('with all workers running', () => {
    beforeAll(() => run('storage-writer'));

    /** Waits until the backup's first chunk is in staging, not yet processed, and returns its Redis key. */
    const stagedKey = async ({ id }: QueuedBackup): Promise<string> => {
      const staging = `${system.redis.prefix}:staging`;
      for (;;) {
        const leases = Object.entries(await system.redis.client.hgetall(`${staging}:leases`));
        const found = leases.find(
          ([lease, state]) => lease.startsWith(`${id}/`) && lease.endsWith('/0') && state.includes('|plain|'),
        );
        if (found !== undefined) return `${staging}:data:${found[0]}`;
        await sleep(20);
      }
    };
    const waitForEvent = async (fits: (event: CloudEvent) => boolean): Promise<CloudEvent> => {
      const stop = new AbortController();
      for await (const { event } of readEvents(system.redis, { from: '0', signal: stop.signal })) {
        if (fits(event)) return event;
      }
      throw new Error('The event stream ended unexpectedly.');
    };
    const untilStagingIsEmpty = async (): Promise<void> => {
      const of = `${system.redis.prefix}:staging`;
      while ((await system.redis.client.keys(`${of}:data:*`)).length > 0) await sleep(50);
      expect(await system.redis.client.hlen(`${of}:leases`)).toBe(0);
    };

    it('stops when it is cancelled while reading, and leaves staging and the spool folder empty', async () => {
      workers['chunk-worker']!.pause();
      const backup = await add('cancelled');
      await stagedKey(backup);
      await requestCancel(system.redis, backup.id);
      workers['chunk-worker']!.resume();
      await expect(backup.result()).rejects.toThrow('[backup.cancelled]');
      await untilStagingIsEmpty();
      expect(readdirSync(path.join(system.folder, 'spool'))).toEqual([]);
    });

    it('fails promptly with the error of a failed chunk job', async () => {
      workers['chunk-worker']!.pause();
      const backup = await add('damaged');
      const key = await stagedKey(backup);
      // An attacker with access to Redis can corrupt a staged chunk, but the worker detects it.
      await system.redis.client.set(key, randomBytes(await system.redis.client.strlen(key)), 'KEEPTTL');
      workers['chunk-worker']!.resume();
      await expect(backup.result()).rejects.toThrow('[staging.does-not-open]');
      await untilStagingIsEmpty();
    });

    it('reads the cluster again if a chunk is lost from staging', async () => {
      workers['chunk-worker']!.pause();
      const backup = await add('lost');
      await system.redis.client.del(await stagedKey(backup));
      const { attempt } = (await backup.job()).data;
      workers['chunk-worker']!.resume();
      expect(await backup.result()).toMatchObject({ proof: 'proven' });
      expect((await backup.job()).data.attempt).not.toBe(attempt);
      await untilStagingIsEmpty();
    });

    it('emits cluster.unreachable and is retried if the cluster is unavailable', async () => {
      const backup = await add('away');
      const event = await waitForEvent(
        ({ type, subject }) => type === 'cluster.unreachable' && subject === 'away',
      );
      expect(event.data).toMatchObject({ store: 'main', error: { code: 'etcd.unreachable' } });
      await backup.waitUntil((job, state) => state === 'delayed' && job.attemptsMade >= 1);
      await requestCancel(system.redis, backup.id);
    });

    it('emits cluster.gap if the change log differs from the data in etcd', async () => {
      const { folder, writerKeyFile } = system.stores['other']!;
      const { snapshot, revision } = await (await add('followed', 'other')).result();
      const storage = await openStorage(folder);
      const ring = await readCredentialRing(writerKeyFile, 'writer', () => undefined);
      await putMismatchingSegment(await openSnapshot(await openStore(storage), ring, snapshot, 'followed'));
      await storage.close();
      await (await add('followed', 'other')).result();
      const { data } = await waitForEvent(({ type }) => type === 'cluster.gap');
      expect(data).toMatchObject({ cluster: 'followed', store: 'other', after: revision - 1 });
    });

    it('fails if the members cannot verify it, but still stores the snapshot and emits backup.unproven', async () => {
      await pair.members[1]!.stop();
      const backup = await add('pair');
      await expect(backup.result()).rejects.toThrow('[backup.not-proven]');
      const types: string[] = [];
      const stored = await waitForEvent(({ type, subject }) => {
        if (subject === 'pair') types.push(type);
        return subject === 'pair' && type === 'backup.unproven';
      });
      // The final event must be the failure.
      expect(types).not.toContain('backup.committed');
      const { snapshot } = stored.data as { snapshot: string };
      const main = storeArguments(system.stores['main']!);
      expect(await runJson(['show', snapshot, ...main])).toMatchObject({ proof: 'unproven' });
    });
  });

  it.each([
    ['restarted', () => system.redisServer.restart()],
    [
      'killed and unavailable until the job locks expire',
      async () => {
        await system.redisServer.kill();
        await sleep(LONG_MS);
        await system.redisServer.restart();
      },
    ],
    [
      'paused for a few seconds',
      async () => {
        system.redisServer.pause();
        await sleep(4000);
        system.redisServer.resume();
      },
    ],
  ] as const)(
    'succeeds although Redis is %s',
    async (how, injectFault) => {
      // Write new data in each case, so that chunks are in flight during the fault.
      await fillRandom(await small.createClient(), MIB, how);
      const some = await Promise.all(NAMES.map((name) => add(name)));
      await some[0]!.waitUntil((job) => job.data.attempt !== undefined);
      await injectFault();
      for (const backup of some) expect(await backup.result()).toMatchObject({ proof: 'proven' });
      expect(system.services.map(({ hasEnded }) => hasEnded)).toEqual([false, false, false]);
    },
    LIMIT_MS,
  );

  it('is finished or requeued by workers that shut down, without using up an attempt', async () => {
    // Slow the stream down enough for a replacement worker to start.
    proxy.setLinkSpeed({ bytesPerSecond: 3 * MIB });
    const some = await Promise.all(HANDED_OVER.map((name) => add(name)));
    await some[0]!.waitUntil((job) => job.data.attempt !== undefined);
    const exits: (number | null)[] = [];
    for (const [kind, queue] of [
      ['snapshot-worker', undefined],
      ['chunk-worker', CHUNKS_QUEUE],
      ['storage-writer', putsQueue({ kind: 'local', store: 'main' })],
    ] as const) {
      const before = workers[kind]!;
      // Start the new worker before stopping the old one, as in a rolling update.
      await run(kind);
      if (queue !== undefined) await untilBusy(queue, some);
      exits.push(await before.stop());
    }
    expect(exits).toEqual([0, 0, 0]);
    const results = await Promise.all(some.map((backup) => backup.result()));
    expect(results.map(({ proof }) => proof)).toEqual(HANDED_OVER.map(() => 'proven'));
    const jobs = await Promise.all(some.map((backup) => backup.job()));
    // Only the attempt that completed the backup is counted.
    expect(jobs.map(({ attemptsMade }) => attemptsMade)).toEqual(HANDED_OVER.map(() => 1));
  });

  /** Waits until the queue has an active job or all the backups have finished. */
  async function untilBusy(
    name: Parameters<typeof openQueue>[1],
    some: readonly QueuedBackup[],
  ): Promise<void> {
    const queue = openQueue(system.redis, name);
    while ((await queue.getActiveCount()) === 0) {
      const ends = await Promise.all(some.map(async (backup) => (await backup.job()).finishedOn));
      if (!ends.includes(undefined)) break;
      await sleep(5);
    }
    await queue.close();
  }

  it('leaves an intact store with every reported snapshot, and idle workers exit cleanly', async () => {
    const idle = Object.values(workers);
    expect(await Promise.all(idle.map((service) => service.stop()))).toEqual([0, 0, 0]);
    const main = storeArguments(system.stores['main']!);
    const snapshots = await runJson<{ cluster: string }[]>(['snapshots', ...main]);
    const expected = ['swapped', 'unsigned', 'lost', 'pair', ...NAMES, ...NAMES, ...NAMES, ...HANDED_OVER];
    expect(snapshots.map(({ cluster }) => cluster).sort()).toEqual(expected.sort());
    expect(await runJson(['check', '--read-data', ...main])).toMatchObject({ sound: true });
  });
});

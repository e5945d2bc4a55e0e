import { rename } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CloudEvent, type EventData, keys, lastRuns } from '@etcd-kloset/jobs/internal';
import { clusterByName, listSnapshots, type SnapshotSummary, readTimelines } from '@etcd-kloset/kloset';
import { listRestoreRanges } from '@etcd-kloset/catalog';
import { deriveSnapshotAtRevision, openSnapshot, computeExpectedHashKV } from '@etcd-kloset/restore';
import { createStorePool, loadConfiguration, type OpenedStore, type StorePool } from '@etcd-kloset/platform';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  type HashKV,
  requireEtcd,
  requireRedis,
  TcpProxy,
} from '@etcd-kloset/testing';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { ChaosService } from './support/chaos-service.ts';
import { eventually } from '../e2e/support/eventually.ts';
import { createSeededRandom } from '../e2e/support/random.ts';

const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 30);
const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? Math.floor(Math.random() * 2 ** 32));
/** Generous, because a required snapshot may be retried several times. */
const CATCHES_UP_WITHIN_MS = 300_000;

const FOR_MINUTES = ['all are cut off from etcd', 'the store is unavailable', 'all are paused'];
const MINUTES_MS = 125_000;

const say = (sentence: string): void => console.log(sentence);

await describeWith(
  Promise.all([requireRedis(), requireEtcd('3.5')]),
  'followers that are killed, paused and disconnected',
  ([redisServer]) => {
    const random = createSeededRandom(SEED);
    let etcd: EtcdCluster;
    let toEtcd: TcpProxy;
    let system: TestSystem;
    let followers: ChaosService[];
    let writer: EtcdClient;
    let pool: StorePool;
    let opened: OpenedStore;
    /** HashKV results from the live member at random revisions. */
    const seen: HashKV[] = [];

    beforeAll(async () => {
      say(`seed ${SEED}, ${ROUNDS} rounds`);
      etcd = await EtcdCluster.start();
      writer = await etcd.createClient();
      toEtcd = await TcpProxy.start(Number(etcd.members[0]!.address.split(':')[1]));
      system = await TestSystem.start({
        redisServer,
        stores: ['main'],
        redisOptions: { args: ['--appendfsync', 'everysec'] },
        configuration: {
          clusters: {
            prod: {
              store: 'main',
              endpoints: [`http://127.0.0.1:${toEtcd.port}`],
              onlyEndpoints: true,
              follow: '10s',
            },
          },
          limits: { drain: '2s', storeGiveUp: '5s' },
        },
      });
      await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
      followers = await Promise.all(
        [1, 2].map(async (replica) => {
          const proxy = await TcpProxy.start(system.redisServer.port);
          const { configFile } = system;
          return new ChaosService({ name: `follower-${replica}`, service: 'follower', configFile, proxy });
        }),
      );
      for (const follower of followers) follower.start();
      pool = createStorePool({ stores: loadConfiguration(system.configFile, {}).stores });
      opened = await pool.open('main', 'decrypt');
    }, 120_000);
    afterAll(async () => {
      await Promise.all(followers.map((follower) => follower.kill()));
      await pool.close();
      await system.stop();
      await Promise.all([toEtcd, ...followers.map(({ proxy }) => proxy)].map((proxy) => proxy.close()));
      await etcd.stop();
    });

    /** Each function starts a fault and returns a function that ends it. */
    const faults: Readonly<Record<string, () => Promise<() => unknown>>> = {
      async 'a follower is killed'() {
        const follower = random.pick(followers);
        await follower.kill();
        return () => follower.start();
      },
      'a follower is paused'() {
        const follower = random.pick(followers);
        follower.pause();
        return Promise.resolve(() => follower.resume());
      },
      'all are paused'() {
        for (const follower of followers) follower.pause();
        return Promise.resolve(() => followers.forEach((follower) => follower.resume()));
      },
      'a follower is cut off from Redis'() {
        const { proxy } = random.pick(followers);
        proxy.interruptNetwork(random.pick(['drop', 'blackhole']));
        return Promise.resolve(() => proxy.endNetworkInterruption());
      },
      'all are cut off from etcd'() {
        toEtcd.interruptNetwork(random.pick(['drop', 'blackhole']));
        return Promise.resolve(() => toEtcd.endNetworkInterruption());
      },
      async 'the store is unavailable'() {
        const { folder } = system.stores['main']!;
        await rename(folder, `${folder}-away`);
        return () => rename(`${folder}-away`, folder);
      },
    };

    /**
     * Writes to a small set of keys, so that many are deleted and recreated. Compacts more often than
     * Kubernetes does.
     */
    async function write(signal: AbortSignal): Promise<void> {
      const chance = createSeededRandom(SEED + 1);
      const key = (): string => `key-${Math.floor(chance.between(0, 50))}`;
      while (!signal.aborted) {
        const changes = new Map(
          Array.from({ length: Math.ceil(chance.between(0, 5)) }, () => [key(), chance.chance(0.3)]),
        );
        await writer.txn(
          [...changes].map(([name, isGone]) =>
            isGone ? { delete: name } : { key: name, value: 'x'.repeat(chance.between(0, 2000)) },
          ),
        );
        if (chance.chance(0.02)) seen.push(await writer.hashKV());
        if (chance.chance(0.002)) {
          const { revision, compactRevision } = await writer.hashKV();
          const wanted = revision - BigInt(Math.floor(chance.between(0, 300)));
          // The test may have compacted further meanwhile.
          if (wanted > compactRevision) await writer.compact(wanted, true).catch(() => undefined);
        }
        await sleep(20);
      }
    }

    async function gaps(): Promise<EventData<'cluster.gap'>[]> {
      const entries = await system.redis.client.xrange(keys.events(system.redis.prefix), '-', '+');
      return entries.flatMap(([, fields]) => {
        const event = JSON.parse(fields[5]!) as CloudEvent;
        return event.type === 'cluster.gap' ? [event.data as EventData<'cluster.gap'>] : [];
      });
    }

    it(
      'store every revision, except in gaps that they report',
      async () => {
        const stopping = new AbortController();
        const writing = write(stopping.signal);
        for (let round = 1; round <= ROUNDS; round++) {
          const what = random.pick(Object.keys(faults));
          const forMs = random.chance(0.2) ? random.between(20_000, 45_000) : random.between(500, 8000);
          say(`${round}: ${what} for ${(forMs / 1000).toFixed(1)} s`);
          const heal = await faults[what]!();
          await sleep(forMs);
          await heal();
          await sleep(random.between(0, 8000));
        }
        for (const what of FOR_MINUTES) {
          say(`${what} for two minutes, while etcd compacts its history`);
          const heal = await faults[what]!();
          await sleep(MINUTES_MS);
          await writer.compact((await writer.status()).revision - 1n, true).catch(() => undefined);
          await heal();
          await sleep(30_000);
        }
        stopping.abort();
        await writing;
        const last = await writer.hashKV();
        seen.push(last);
        await eventually('all revisions are stored', CATCHES_UP_WITHIN_MS, async () => {
          const position = (await lastRuns(system.redis, 'main')).followed.get('prod');
          return (position?.revision ?? 0) >= Number(last.revision) ? undefined : JSON.stringify(position);
        });
        const cluster = clusterByName(opened.store, opened.ring, 'prod');
        const summaries = (await listSnapshots([cluster])).snapshots.map(({ summary }) => summary);
        const missing = await expectGapsReported(cluster, summaries, Number(last.revision));
        // There must be a gap, because etcd compacted revisions while no follower was connected.
        expect(missing).not.toEqual([]);
        const compared = await expectSameHashes(summaries, missing);
        say(
          `${last.revision} revisions, ${summaries.length} backups, ${missing.length} gaps, ${compared} states compared`,
        );
      },
      45 * 60_000,
    );

    interface Missing {
      readonly after: number;
      readonly before: number;
    }

    async function expectGapsReported(
      cluster: Parameters<typeof readTimelines>[0],
      summaries: readonly SnapshotSummary[],
      last: number,
    ): Promise<readonly Missing[]> {
      const held = (await readTimelines(cluster, summaries)).flatMap(listRestoreRanges);
      expect(held.at(-1)!.to).toBeGreaterThanOrEqual(last);
      const missing = held.slice(1).map(({ from }, at) => ({ after: held[at]!.to, before: from }));
      const reported = await gaps();
      for (const { after, before } of missing) {
        // A paused follower can store its last revisions after its successor has reported the gap, which shortens that gap.
        const base = summaries.findLast(({ revision }) => revision <= after)!.revision;
        const report = reported.find((gap) => base <= gap.after && gap.after <= after);
        expect({ base, after, before, reported, report }).toMatchObject({
          report: expect.anything() as unknown,
        });
        say(`the gap after ${after} was reported after ${report!.after}`);
      }
      return missing;
    }

    /** Compares the recorded hashes with the restored states, and returns how many it compared. */
    async function expectSameHashes(
      summaries: readonly SnapshotSummary[],
      missing: readonly Missing[],
    ): Promise<number> {
      let compared = 0;
      for (const { hash, revision, compactRevision } of seen) {
        const at = Number(revision);
        const before = summaries.findLast((summary) => summary.revision <= at);
        // Skip revisions between the start of a gap and the next snapshot, which cannot be restored.
        const isApart = missing.some(({ after }) => after < at && (before?.revision ?? 0) <= after);
        if (before === undefined || isApart) continue;
        const snapshot = await openSnapshot(opened.store, opened.ring, before.id, 'prod');
        const restorePoint = await deriveSnapshotAtRevision(snapshot, at);
        const compacted = Math.max(0, Number(compactRevision));
        const summary = { ...restorePoint.summary, compactRevision: compacted };
        expect({ at, hash: (await computeExpectedHashKV({ ...restorePoint, summary }, 0)).hash }).toEqual({
          at,
          hash,
        });
        compared++;
      }
      expect(compared).toBeGreaterThan(seen.length / 4);
      return compared;
    }
  },
);

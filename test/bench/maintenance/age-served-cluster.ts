/*
 * Ages one cluster of the services, with the manual's values for production, and counts every store request of its last day.
 * The backups read a real etcd. The services' timers cannot run on a clock that jumps, so this code calls the steps that
 * reach the store.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { mock } from 'node:test';
import { backupCluster } from '@etcd-kloset/backup';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type ClusterReading, updateReading } from '@etcd-kloset/health';
import { CLUSTER_TASKS, type ClusterTask, MaintenanceRound } from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterByName, type SnapshotSummary } from '@etcd-kloset/kloset';
import { EtcdCluster } from '@etcd-kloset/testing';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { Followers, KEY_COUNT, writeKey } from '../ageing/followers.ts';
import { Meter, type Usage } from '../ageing/meter.ts';
import { memoizeDecoding } from './memoize-decoding.ts';
import { CLUSTER, type ModelServices, STORE, withModelServices } from './model-services.ts';

export interface AgeOptions {
  readonly days: number;
  readonly hostFiles: number;
  readonly hasCache: boolean;
  /** Receives the usage of each day, by the kind of work. The API's is counted only on the last two days. */
  readonly onDay: (day: number, usageByWork: ReadonlyMap<string, Usage>) => void;
}

const LOCK_DAYS = 30;

export async function ageServedCluster(options: AgeOptions): Promise<void> {
  memoizeDecoding();
  const etcd = await EtcdCluster.start({ flags: ['--unsafe-no-fsync'] });
  const connection = { endpoints: [etcd.members[0]!.address] };
  const [client, watchClient] = [await etcd.createClient(), await connectEtcd(connection)];
  const clusterSettings = { ...connection, rpo: '2h', follow: '1m' };
  try {
    await Promise.all(Array.from({ length: KEY_COUNT }, (_, number) => writeKey(client, number)));
    await withModelServices({ ...options, lockDays: LOCK_DAYS, clusterSettings }, async (services) => {
      const { bucket, startMs } = services;
      const meter = new Meter(bucket);
      const attach = [writeHostFiles(services.folder, options.hostFiles)];
      const backUp = (): Promise<SnapshotSummary> =>
        meter.charge('backups', async () => {
          const { store, ring } = await openCluster(services, 'backup');
          return backupCluster({ store, ring, cluster: CLUSTER, connection, attach, verifyChangeLog: true });
        });
      const base = await backUp();
      const writer = await openCluster(services, 'backup');
      const follower = new Followers({ meter, bucket, writer, startMs }, client, watchClient, base);
      const listDueJobs = await scheduleJobs(services);
      let reading: ClusterReading | undefined;
      for (let day = 1; day <= options.days; day++) {
        // In a large fleet, the API reads a cluster only when a worker reports a change.
        const readAsApi = async (readsAll: boolean): Promise<void> => {
          if (day < options.days - 1) return;
          reading = await meter.charge('API', async () =>
            updateReading(await openCluster(services, 'read'), reading, {
              readsAll,
              now: new Date(),
              resultsSince: new Date(Date.now() - HOUR_MS),
            }),
          );
        };
        for (let minute = 0; minute < DAY_MS / MINUTE_MS; minute++) {
          const minuteMs = startMs + (day - 1) * DAY_MS + minute * MINUTE_MS;
          mock.timers.setTime(minuteMs + 10_000);
          if (minute % 60 === 0 && minuteMs > startMs) {
            await follower.compact();
            await backUp();
            await readAsApi(false);
          }
          for await (const task of listDueJobs()) {
            await meter.charge('maintenance', () => services.runTask(task));
            if (task !== 'locks') await readAsApi(true);
          }
          mock.timers.setTime(minuteMs + 50_000);
          await follower.runMinute();
        }
        options.onDay(day, meter.usageByUnit);
        meter.usageByUnit.clear();
      }
    });
  } finally {
    client.close();
    watchClient.close();
    await etcd.stop();
  }
}

/** @returns a function that yields the maintenance jobs whose time in Redis has come. Each must run before the next. */
async function scheduleJobs({
  boot: { redis },
  owner,
}: ModelServices): Promise<() => AsyncGenerator<ClusterTask>> {
  const rounds = CLUSTER_TASKS.map((task) => ({ task, round: new MaintenanceRound(redis, STORE, task) }));
  for (const { round } of rounds) await round.setClusters(new Set([owner.id]));
  const readTimeMs = async ({ schedule }: MaintenanceRound): Promise<number> =>
    Number(await redis.client.zscore(schedule.key, owner.id));
  let nextTimeMs = 0;
  return async function* () {
    if (Date.now() < nextTimeMs) return;
    for (const { task, round } of rounds) if ((await readTimeMs(round)) <= Date.now()) yield task;
    nextTimeMs = Math.min(...(await Promise.all(rounds.map(({ round }) => readTimeMs(round)))));
  };
}

async function openCluster(
  { boot: { stores } }: ModelServices,
  purpose: 'backup' | 'read',
): Promise<Cluster> {
  const { store, ring } = await (purpose === 'read'
    ? stores.open(STORE, purpose)
    : stores.openForCluster(STORE, purpose, { name: CLUSTER }));
  return clusterByName(store, ring, CLUSTER);
}

/** @returns their folder */
function writeHostFiles(parent: string, count: number): string {
  const folder = path.join(parent, 'pki');
  mkdirSync(folder);
  for (let index = 0; index < count; index++)
    writeFileSync(path.join(folder, `${index}.crt`), randomBytes(900).toString('base64'));
  return folder;
}

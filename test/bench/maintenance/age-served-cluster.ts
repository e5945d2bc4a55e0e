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
import { CLUSTER_TASKS, type ClusterTask } from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterByName, type SnapshotSummary } from '@etcd-kloset/kloset';
import { EtcdCluster } from '@etcd-kloset/testing';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { Followers, KEY_COUNT, writeKey } from '../ageing/followers.ts';
import { Meter, type Usage } from '../ageing/meter.ts';
import { CLUSTER, type ModelServices, STORE, withModelServices } from './model-services.ts';

export interface AgeOptions {
  readonly days: number;
  readonly hostFiles: number;
  readonly hasCache: boolean;
  /** Receives the usage of each day, by the kind of work. The API's is counted only on the last two days. */
  readonly onDay: (day: number, usageByWork: ReadonlyMap<string, Usage>) => void;
}

const LOCK_DAYS = 30;
/** The minute of the day for each job. The workers spread them, so a check finds half a day of unmerged segments on average. */
const TASK_MINUTES: Readonly<Record<ClusterTask, number>> = { locks: 160, prune: 160, check: 160 + 720 };

export async function ageServedCluster(options: AgeOptions): Promise<void> {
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
          for (const task of CLUSTER_TASKS.filter((each) => TASK_MINUTES[each] === minute)) {
            await meter.charge(task, () => services.runTask(task));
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

import { cp, mkdtemp, rm, utimes } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { forEachConcurrently, HOUR_MS } from '@etcd-kloset/timing';
import {
  clusterByName,
  openStore,
  createOwnerRing,
  readSummary,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import { drillSnapshot, findDrillTools } from '@etcd-kloset/drill';
import { type Configuration } from '@etcd-kloset/platform';
import { type ObjectInfo, openStorage, type Storage, wrapStorage } from '@etcd-kloset/storage';
import { openMasterKeys, type OwnStore } from '../configure/default-store.ts';
import { type DemoCluster, type DemoFleet, MINUTE, BACKUP_HOURS } from './clusters.ts';
import { SimulatedKubernetes } from './simulated-kubernetes.ts';
import { writeChangesAndCompact } from './demo-etcd.ts';
import { type DailySizes } from '@etcd-kloset/jobs/internal';
import { recordEarlierHistory } from './earlier-history.ts';
import { simulateChangeLog } from './simulate-change-log.ts';

/** The archive store received its last copies of a lagging cluster this many hours ago. */
const LAGGING_HOURS = 100;
/** The drills ran this many hours ago. */
const DRILL_HOURS = 8;
/** The change log of a cluster with continuous backup starts this many hours ago. */
const CHANGE_LOG_HOURS = 11;
const CONCURRENCY = 3;

/** A clock that starts at a time in the past. */
type Clock = () => Date;

function createClockStartingAt(start: number): Clock {
  const startedAt = performance.now();
  return () => new Date(start + performance.now() - startedAt);
}

/**
 * Simulates the last month. Each backup is a real one, written to a store whose clock is set back to the
 * simulated time.
 * @param findEndpoint returns the etcd endpoint of a cluster
 * @returns the size of the store on each day that has a backup
 */
export async function simulateBackupHistory(
  config: Configuration,
  fleet: DemoFleet,
  { folder, identityFile }: OwnStore,
  findEndpoint: (cluster: string) => string,
  note: (sentence: string) => void,
): Promise<DailySizes[]> {
  const backups: Backup[] = [];
  const storage = await openStorage(folder);
  try {
    const ring = createOwnerRing(await openMasterKeys(storage, identityFile));
    const drillTools = await findDrillTools();
    const scheduleOffsetMs = MINUTE * 60_000;
    const startedAt = Date.now();
    const newestBackupTimeMs =
      Math.floor((startedAt - scheduleOffsetMs) / HOUR_MS) * HOUR_MS + scheduleOffsetMs;
    const [oldestBackupHoursAgo] = BACKUP_HOURS;
    const simulatedClusters = fleet.map(([name, cluster]) => ({
      name,
      cluster,
      kubernetes: new SimulatedKubernetes(
        name,
        cluster.apps,
        new Date(newestBackupTimeMs - (oldestBackupHoursAgo! + 1) * HOUR_MS),
      ),
    }));
    const simulateBackups = async ({ areInArchive }: { readonly areInArchive: boolean }): Promise<void> =>
      forEachConcurrently(
        simulatedClusters,
        { atOnce: CONCURRENCY },
        async ({ name, cluster, kubernetes }) => {
          const endpoint = findEndpoint(name);
          const { lastBackupHoursAgo = 0, labels, deletedNamespace, lagsInArchive = false } = cluster;
          const hours = BACKUP_HOURS.filter(
            (hoursAgo) => (!lagsInArchive || hoursAgo >= LAGGING_HOURS) === areInArchive,
          );
          for (const hoursAgo of hours.filter((each) => each >= lastBackupHoursAgo)) {
            const backupTimeMs = newestBackupTimeMs - hoursAgo * HOUR_MS;
            const simulatedClock = createClockStartingAt(backupTimeMs);
            const hasChangeLog = deletedNamespace !== undefined && hoursAgo <= CHANGE_LOG_HOURS;
            // Within the change log, all writes are made minute by minute, after the previous snapshot.
            if (!hasChangeLog || hoursAgo === CHANGE_LOG_HOURS) {
              kubernetes.advanceTo(simulatedClock());
              for (const { apply: applyIncident } of listIncidentsAtHour(cluster, hoursAgo))
                applyIncident(kubernetes);
              await writeChangesAndCompact(endpoint, [kubernetes.takeChanges()]);
            }
            const store = await openStore(backdateStorage(storage, folder, simulatedClock));
            if (hoursAgo === oldestBackupHoursAgo)
              await recordEarlierHistory(config, clusterByName(store, ring, name), name, {
                startMs: backupTimeMs,
                prunedHours: Array.from({ length: hoursAgo }, (_, hours) => hours).flatMap((each) =>
                  each < lastBackupHoursAgo || BACKUP_HOURS.includes(each) ? [] : hoursAgo - each,
                ),
              });
            const connection = { endpoints: [endpoint] };
            const { id } = await backupCluster({
              store,
              ring,
              cluster: name,
              labels,
              connection,
              fullEveryMs: config.clusters[name]!.fullEverySeconds! * 1000,
              now: simulatedClock,
            });
            const baseSnapshot = await readSummary(clusterByName(store, ring, name), id);
            backups.push(baseSnapshot);
            if (hasChangeLog) {
              await simulateChangeLog({
                endpoint,
                baseSnapshot,
                kubernetes,
                endTimeMs: Math.min(backupTimeMs + HOUR_MS, startedAt - 60_000),
                deletion: { namespace: deletedNamespace, at: startedAt - 3 * 60_000 },
                openClusterAtSimulatedTime: async (at) =>
                  clusterByName(
                    await openStore(backdateStorage(storage, folder, createClockStartingAt(at))),
                    ring,
                    name,
                  ),
              });
            }
            if (hoursAgo !== Math.max(DRILL_HOURS, lastBackupHoursAgo)) continue;
            const { probe: probeCommand } = cluster;
            // Concurrent drills in one folder would warn about each other's files.
            const temporaryFolder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-demo-'));
            await drillSnapshot(clusterByName(store, ring, name), id, {
              tools: drillTools,
              now: simulatedClock,
              temporaryFolder,
              ...(probeCommand !== undefined && { probe: { command: probeCommand } }),
            }).finally(() => rm(temporaryFolder, { recursive: true, force: true }));
          }
          if (hours.length > 0) note(`${name}: ${hours.length} backups`);
        },
      );
    // Copying the folder has the same result as replicating every snapshot. Replication does not copy reports.
    const copyMainStoreTo = (name: string): Promise<void> =>
      cp(folder, config.stores[name]!.url, {
        recursive: true,
        preserveTimestamps: true,
        filter: (file) => !file.endsWith('/reports'),
      });
    await simulateBackups({ areInArchive: true });
    if ('archive' in config.stores) await copyMainStoreTo('archive');
    await simulateBackups({ areInArchive: false });
    await copyMainStoreTo('second-site');
    return await measureDailySizes(storage, backups);
  } finally {
    await storage.close();
  }
}

type Backup = Pick<SnapshotSummary, 'time' | 'stream'>;

async function measureDailySizes(storage: Storage, backups: readonly Backup[]): Promise<DailySizes[]> {
  const objects: ObjectInfo[] = [];
  for await (const object of storage.list('')) objects.push(object);
  return [...new Set(backups.map(({ time }) => time.slice(0, 10)))].map((day) => {
    const backupsSoFar = backups.filter(({ time }) => time.slice(0, 10) <= day);
    const objectsSoFar = objects.filter(({ modified }) => modified.toISOString().slice(0, 10) <= day);
    return {
      day,
      snapshots: backupsSoFar.length,
      objects: objectsSoFar.length,
      streamed: backupsSoFar.reduce((sum, { stream }) => sum + stream.bytes, 0),
      kept: objectsSoFar.reduce((sum, { size }) => sum + size, 0),
    };
  });
}

function listIncidentsAtHour(
  { incidents = [] }: DemoCluster,
  hours: number,
): NonNullable<DemoCluster['incidents']> {
  return incidents.filter(({ hoursAgo }) => hoursAgo === hours);
}

/**
 * Wraps a storage so that its clock, and the modification time of each new object, show the simulated time.
 */
function backdateStorage(storage: Storage, folder: string, now: Clock): Storage {
  return {
    ...wrapStorage(
      () => storage,
      (_, options, send) => send(storage, options),
      {
        list: (prefix, options) => storage.list(prefix, options),
        close: () => storage.close(),
        async put(name, parts, options) {
          const outcome = await storage.put(name, parts, options);
          if (outcome === 'created') await utimes(path.join(folder, name), now(), now());
          return outcome;
        },
      },
    ),
    now: () => Promise.resolve(now()),
  };
}

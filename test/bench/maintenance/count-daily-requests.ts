/*
 * Runs the maintenance worker's jobs daily on a model of a bucket, with a clock that only this code moves. The backups and
 * segments have no rows, but as many objects as real ones.
 */
/* eslint-disable @nx/enforce-module-boundaries -- The benchmark writes the store's format directly. */
import { hash, randomBytes } from 'node:crypto';
import { mock } from 'node:test';
import { CLUSTER_TASKS } from '@etcd-kloset/jobs/internal';
import {
  announceChange,
  chunkName,
  type Cluster,
  encryptRecord,
  encryptTable,
  newTimestampedId,
  snapshotRecordName,
  tableName,
} from '@etcd-kloset/kloset';
import { sampleSummary } from '@etcd-kloset/kloset/testing';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import {
  encodeSegmentObject,
  encryptSegmentRows,
  NO_ROWS,
} from '../../../libs/store/kloset/src/change-log/segment.ts';
import { changeLogObjectName } from '../../../libs/store/kloset/src/format/object-names.ts';
import { type ModelOptions, withModelServices } from './model-services.ts';

export interface Scenario extends ModelOptions {
  readonly days: number;
  /** The further days without backups. */
  readonly idleDays?: number;
  /** Adds a segment every minute. */
  readonly hasChangeLog?: boolean;
}

interface TaskUsage {
  readonly task: string;
  readonly requests: readonly string[];
  readonly cpuMs: number;
}

const ETCD_CLUSTER_ID = 'cdf818194e3a8c32';
const REVISION = 120;
const CHUNKS_PER_BACKUP = 3;

/** @returns the usage of each task on the last day */
export async function countDailyRequests(scenario: Scenario): Promise<TaskUsage[]> {
  const { days, idleDays = 0, hasChangeLog = false } = scenario;
  return withModelServices(scenario, async ({ startMs, bucket, owner, runTask }) => {
    const chunk = encryptSegmentRows(owner, NO_ROWS);
    let usages: TaskUsage[] = [];
    for (let day = 0; day < days + idleDays; day++) {
      for (let hour = 0; hour < 24 && day < days; hour++) {
        const hourMs = startMs + day * DAY_MS + hour * HOUR_MS;
        mock.timers.setTime(hourMs + MINUTE_MS / 2);
        await writeSnapshot(owner, chunk);
        for (let minute = 0; minute < 60 && hasChangeLog; minute++) {
          mock.timers.setTime(hourMs + (minute + 0.75) * MINUTE_MS);
          await writeSegment(owner, chunk);
        }
      }
      mock.timers.setTime(startMs + (day + 1) * DAY_MS);
      usages = [];
      for (const task of CLUSTER_TASKS) {
        bucket.requests.length = 0;
        const before = process.cpuUsage();
        await runTask(task);
        const { user, system } = process.cpuUsage(before);
        usages.push({ task, requests: [...bucket.requests], cpuMs: (user + system) / 1000 });
      }
    }
    return usages;
  });
}

async function writeSnapshot(cluster: Cluster, chunk: Uint8Array): Promise<void> {
  const { store, ring, id } = cluster;
  const table = encryptTable(cluster, []);
  await store.storage.put(tableName(id, table.digest), table.parts);
  const needs: Parameters<typeof encryptRecord>[4][number][] = [
    { kind: 'table', digest: table.digest, size: table.size },
  ];
  for (let count = 0; count < CHUNKS_PER_BACKUP; count++) {
    const bytes = Buffer.concat([chunk.subarray(0, -16), randomBytes(16)]);
    const digest = hash('sha256', bytes, 'hex');
    await store.storage.put(chunkName(id, digest), bytes);
    needs.push({ kind: 'chunk', digest, size: bytes.length });
  }
  const summary = sampleSummary({
    id: newTimestampedId(new Date()),
    time: new Date().toISOString(),
    etcd: { clusterId: ETCD_CLUSTER_ID, members: [], alarms: [] },
    revision: REVISION,
    rows: { total: 0, new: 0 },
    buckets: [],
    chunks: { new: 0, total: 0 },
  });
  const map = { rowChunks: [], tables: [], bucketChunks: [] };
  await store.storage.put(snapshotRecordName(id, summary.id), encryptRecord(ring, id, summary, map, needs));
  await announceChange(cluster, 'stored');
}

async function writeSegment(cluster: Cluster, chunk: Uint8Array): Promise<void> {
  const id = newTimestampedId(new Date());
  const description = { etcdCluster: ETCD_CLUSTER_ID, after: REVISION, to: REVISION, times: [] };
  await cluster.store.storage.put(
    changeLogObjectName(cluster.id, id),
    encodeSegmentObject(cluster, id, description, NO_ROWS, chunk),
  );
}

/* Records a few hours of a Kubernetes-like load with a real etcd, follower and backups. Time is compressed. */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupCluster } from '@etcd-kloset/backup';
import {
  simulateHourOfKubeActivity,
  type EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  RestoredEtcd,
} from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '../e2e/support/test-store.ts';
import { followDuring } from './follow-during.ts';

export const CLUSTER = 'bench';
/** Leaves revision numbers for the week before the recording. */
const FIRST_REVISION = 100_000_000;

export interface Recording {
  readonly databaseBytes: number;
  /** The revision before each hour, and the last revision. */
  readonly hourStarts: readonly number[];
}

/**
 * Creates the store `recorded`, and the store `baseline` with nothing but one backup of the same database.
 *
 * @param hours for each hour, whether a scheduled backup precedes it. The first one needs one.
 */
export async function recordHistory(
  folder: string,
  megabytes: number,
  hours: readonly boolean[],
): Promise<Recording> {
  const [recorded, baseline] = await Promise.all([makeTestStore(), makeTestStore()]);
  const etcd = await startAtFirstRevision(path.join(recorded.folder, 'empty.db'));
  const [{ client }, endpoints] = [etcd, [etcd.member.address]];
  const minuteMs = Math.min(1500, Math.max(200, megabytes));
  const backUp = ({ store, owner: ring }: TestStore) =>
    backupCluster({ store, ring, cluster: CLUSTER, connection: { endpoints }, verifyChangeLog: true });
  try {
    const state = await fillEtcdWithKubeObjects(client, { targetBytes: megabytes * 1e6 });
    const hourStarts = [(await backUp(recorded)).revision];
    const write = async () => {
      for (let hour = 1; ; hour++) {
        const report = await simulateHourOfKubeActivity(paceByMinute(client, minuteMs), state);
        hourStarts.push(Number(report.revision));
        if (hour === hours.length) return report;
        if (hours[hour]!) await backUp(recorded);
      }
    };
    await followDuring(recorded, CLUSTER, endpoints, write, { everyMs: minuteMs, takesExtraBases: true });
    await backUp(baseline);
    for (const [name, { storeFolder }] of Object.entries({ recorded, baseline }))
      cpSync(storeFolder, path.join(folder, name), { recursive: true, preserveTimestamps: true });
    return { databaseBytes: (await client.status()).dbSize, hourStarts };
  } finally {
    await Promise.all([etcd.stop(), recorded.remove(), baseline.remove()]);
  }
}

async function startAtFirstRevision(file: string): Promise<RestoredEtcd> {
  const empty = await EtcdCluster.start();
  try {
    await empty.etcdctl(['snapshot', 'save', file]);
  } finally {
    await empty.stop();
  }
  const flags = [`--bump-revision=${FIRST_REVISION}`, '--mark-compacted'];
  return RestoredEtcd.fromFile(await requireEtcd('3.5', console.log), file, flags, [
    '--quota-backend-bytes=8000000000',
  ]);
}

/** Slows the load down to one segment per simulated minute. The load grants one lease in each minute. */
function paceByMinute(client: EtcdClient, minuteMs: number): EtcdClient {
  let dueAt = performance.now();
  const grantLease: EtcdClient['grantLease'] = async (...lease) => {
    await sleep(Math.max(0, dueAt - performance.now()));
    dueAt += minuteMs;
    return client.grantLease(...lease);
  };
  return new Proxy(client, {
    get(target, name) {
      const value: unknown = name === 'grantLease' ? grantLease : Reflect.get(target, name);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

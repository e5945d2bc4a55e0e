/* Builds the stores of the point-in-time benchmark from a Kubernetes-like load. */
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupCluster } from '@etcd-kloset/backup';
import { readSnapshotCatalog } from '@etcd-kloset/catalog';
import { applyForgetPlan, clusterByName, isExtraBase, planForget, prune } from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { churnKubeHour, type EtcdClient, EtcdCluster, fillKube } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '../e2e/support/test-store.ts';
import { followDuring } from './follow-during.ts';

export const CLUSTER = 'bench';
export const DESCRIPTION_FILE = 'stores.json';

export interface StoresDescription {
  readonly databaseBytes: number;
  readonly hours: number;
  readonly segments: number;
  readonly changeLogBytes: number;
  readonly snapshots: readonly {
    readonly revision: number;
    readonly compactRevision: number;
    readonly addedBytes: number;
    readonly isExtra: boolean;
    readonly isIncremental: boolean;
  }[];
}

interface Load {
  readonly megabytes: number;
  readonly hours: number;
  /** A backup is scheduled after each of the first hours. After those, only the follower takes snapshots. */
  readonly scheduledHours: number;
  /** The real time that a simulated minute takes. */
  readonly minuteMs: number;
}

/**
 * Creates three stores in a folder: `followed` with a change log, `pruned` after `forget --keep-last 1` and `prune`, and `baseline`
 * with nothing but one backup of the same database.
 */
export async function buildStores(
  folder: string,
  { megabytes, hours, scheduledHours, minuteMs }: Load,
): Promise<void> {
  const [followed, baseline] = await Promise.all([makeTestStore(), makeTestStore()]);
  const etcd = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
  const { endpoints } = etcd;
  const backUp = ({ store, owner: ring }: TestStore) =>
    backupCluster({ store, ring, cluster: CLUSTER, connection: { endpoints }, isFollowed: true });
  const save = ({ storeFolder }: TestStore, name: string): void =>
    cpSync(storeFolder, path.join(folder, name), { recursive: true, preserveTimestamps: true });
  try {
    const client = await etcd.client();
    const state = await fillKube(client, { targetBytes: megabytes * 1e6 });
    await churnKubeHour(client, state);
    await backUp(followed);
    const write = async () => {
      for (let hour = 1; ; hour++) {
        const report = await churnKubeHour(paceByMinute(client, minuteMs), state);
        if (hour <= scheduledHours) await backUp(followed);
        if (hour === hours) return report;
      }
    };
    const log = await followDuring(followed, CLUSTER, endpoints, write, {
      everyMs: minuteMs,
      takesExtraBases: true,
    });
    await backUp(baseline);
    save(baseline, 'baseline');
    save(followed, 'followed');
    const cluster = clusterByName(followed.store, followed.owner, CLUSTER);
    const description: StoresDescription = {
      databaseBytes: (await client.status()).dbSize,
      hours,
      segments: log.objects,
      changeLogBytes: log.sent,
      snapshots: (await readSnapshotCatalog(cluster)).intact.map((summary) => ({
        revision: summary.revision,
        compactRevision: summary.compactRevision,
        addedBytes: summary.bytes.added,
        isExtra: isExtraBase(summary),
        isIncremental: summary.basis?.full !== undefined,
      })),
    };
    await applyForgetPlan(await planForget(cluster, { rules: { last: 1 } }));
    await prune(followed.store, followed.owner);
    // `prune` merges only segments that are more than an hour old.
    await joinSegmentsNow(cluster);
    save(followed, 'pruned');
    writeFileSync(path.join(folder, DESCRIPTION_FILE), JSON.stringify(description));
  } finally {
    await Promise.all([etcd.stop(), followed.remove(), baseline.remove()]);
  }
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

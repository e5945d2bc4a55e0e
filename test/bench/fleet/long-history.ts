import { utimes } from 'node:fs/promises';
import path from 'node:path';
import {
  clusterByName,
  encryptRecord,
  listClusterObjects,
  newTimestampedId,
  readSnapshot,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { HOUR_MS, mapConcurrently } from '@etcd-kloset/timing';
import { openAsOwner } from '../../e2e/support/open-as-owner.ts';
import { type ServicesStore } from '../../e2e/support/services/test-store.ts';

/** Gives each cluster earlier hourly snapshots, which have the chunks and tables of its first one, until it has `count`. */
export async function addEarlierSnapshots(
  servicesStore: ServicesStore,
  names: readonly string[],
  count: number,
): Promise<void> {
  const { store, ring } = await openAsOwner(servicesStore);
  for (const name of names) {
    const cluster = clusterByName(store, ring, name);
    const { snapshots } = await listClusterObjects(cluster);
    const { summary, snapshotMap, record } = await readSnapshot(cluster, snapshots[0]!);
    const times = Array.from(
      { length: count - snapshots.length },
      (_, index) => new Date(Date.parse(summary.time) - (index + 1) * HOUR_MS),
    );
    await mapConcurrently(times, 16, async (time) => {
      const earlier = { ...summary, id: newTimestampedId(time), time: time.toISOString() };
      const object = snapshotRecordName(cluster.id, earlier.id);
      await store.storage.put(
        object,
        encryptRecord(ring, cluster.id, earlier, snapshotMap, record.neededObjects),
      );
      await utimes(path.join(servicesStore.folder, object), time, time);
    });
  }
  await store.storage.close();
}

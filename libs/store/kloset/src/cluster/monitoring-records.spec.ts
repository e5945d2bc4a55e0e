import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage, StorageError } from '@etcd-kloset/storage';
import {
  checkStore,
  type Cluster,
  clusterByName,
  createMasterBundle,
  createStore,
  createOwnerRing,
} from '../index.ts';

import {
  createMonitoringRecordPoller,
  readMonitoringRecord,
  writeMonitoringRecord,
  updateMonitoringRecord,
} from './monitoring-records.ts';

let folder: string;
let cluster: Cluster;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-monitoring-'));
  const ring = createOwnerRing(createMasterBundle());
  cluster = clusterByName(await createStore(await openStorage(folder), ring.store, []), ring, 'prod');
});
afterEach(async () => {
  await cluster.store.storage.close();
  await rm(folder, { recursive: true });
});

const listNames = async (): Promise<string[]> =>
  (await readdir(path.join(folder, 'monitoring', cluster.id))).map((id) => `monitoring/${cluster.id}/${id}`);

describe('a monitoring record', () => {
  it('replaces the earlier ones of its topic, which are deleted', async () => {
    expect(await readMonitoringRecord(cluster, 'notified')).toBeUndefined();
    await writeMonitoringRecord(cluster, 'acknowledged', { tokens: [] });
    for (let round = 1; round <= 6; round++) await writeMonitoringRecord(cluster, 'notified', { round });
    expect(await readMonitoringRecord(cluster, 'notified')).toEqual({ round: 6 });
    expect(await readMonitoringRecord(cluster, 'acknowledged')).toEqual({ tokens: [] });
    expect(await listNames()).toHaveLength(4);
  });

  it('reaches a poller that has missed records which are deleted by now', async () => {
    const poll = createMonitoringRecordPoller('notified');
    expect(await poll(cluster)).toBeUndefined();
    for (let round = 1; round <= 6; round++) await writeMonitoringRecord(cluster, 'notified', { round });
    expect(await poll(cluster)).toEqual({ round: 6 });
  });

  it('loses no update of concurrent writers', async () => {
    await Promise.all(
      ['a', 'b', 'c'].map((item) =>
        updateMonitoringRecord(cluster, 'configured', (record) => [...((record ?? []) as string[]), item]),
      ),
    );
    expect(((await readMonitoringRecord(cluster, 'configured')) as string[]).sort()).toEqual(['a', 'b', 'c']);
  });

  it('can be written without the permission to delete', async () => {
    jest.spyOn(cluster.store.storage, 'delete').mockRejectedValue(new StorageError('storage.denied', 'No.'));
    for (let round = 1; round <= 4; round++) await writeMonitoringRecord(cluster, 'notified', { round });
    expect(await readMonitoringRecord(cluster, 'notified')).toEqual({ round: 4 });
  });

  it('is skipped if it is corrupt, and is not an unknown object to a check', async () => {
    await writeMonitoringRecord(cluster, 'notified', { round: 1 });
    await cluster.store.storage.put((await listNames())[0]!.replace(/1$/, '2'), Buffer.from('corrupt'));
    expect(await readMonitoringRecord(cluster, 'notified')).toEqual({ round: 1 });
    const { problems, warnings, clusters } = await checkStore(cluster.store);
    expect(JSON.stringify([problems, warnings])).not.toContain('monitoring/');
    expect(clusters).toBe(0);
  });
});

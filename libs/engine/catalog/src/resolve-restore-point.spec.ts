import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  chunkName,
  type Cluster,
  clusterByName,
  encryptRecord,
  ensureClusterConfigObject,
  newTimestampedId,
  putDamageNote,
  putSegment,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { newStore, sampleSummary } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { findKnownDamagedIds } from './known-damage.ts';
import { resolveRestorePoint, type RestorePointRequest } from './resolve-restore-point.ts';
import { readRestorePoints } from './restore-point-catalog.ts';

const NO_ROWS = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };

let folder: string;
let storage: Storage;
let cluster: Cluster;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-resolve-'));
  storage = await openStorage(folder);
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
  await ensureClusterConfigObject(cluster, 'prod', [], new Date());
});
afterEach(async () => {
  await storage.close();
  await rm(folder, { recursive: true });
});

/** Stores a snapshot that needs one chunk of its own. */
async function putSnapshot(
  hoursAgo: number,
  changes: Partial<SnapshotSummary> = {},
): Promise<{ id: string; digest: string }> {
  const time = new Date(Date.now() - hoursAgo * 3_600_000);
  const summary = sampleSummary({ id: newTimestampedId(time), time: time.toISOString(), ...changes });
  const digest = String(hoursAgo).padStart(64, '0');
  await storage.put(chunkName(cluster.id, digest), Buffer.alloc(10));
  const map = { tables: [], rowChunks: [], bucketChunks: [] };
  const record = encryptRecord(cluster.ring, cluster.id, summary, map, [{ kind: 'chunk', digest, size: 10 }]);
  await storage.put(snapshotRecordName(cluster.id, summary.id), record);
  return { id: summary.id, digest };
}

const resolve = (request: Omit<RestorePointRequest, 'cluster'>) =>
  resolveRestorePoint(cluster, { ...request, cluster: 'prod' });

describe('`latest`', () => {
  it('is refused if it may be from another cluster, and the snapshot can still be named', async () => {
    const { id } = await putSnapshot(1, { lastUnambiguousId: (await putSnapshot(2)).id });
    await expect(resolve({ reference: 'latest' })).rejects.toMatchObject({ code: 'snapshot.ambiguous' });
    expect((await resolve({ reference: id })).snapshot).toBe(id);
  });

  it('is refused for a revision that exists only in the history before a rollback', async () => {
    const etcd = { clusterId: 'c1', members: [], alarms: [] };
    const { id } = await putSnapshot(2, { revision: 150, etcd: { ...etcd, timeline: 1 } });
    await putSnapshot(1, { revision: 120, etcd: { ...etcd, timeline: 2 } });
    await expect(resolve({ reference: 'latest', revision: 150 })).rejects.toMatchObject({
      code: 'moment.ambiguous',
      advice: expect.stringContaining(id) as string,
    });
  });
});

it('a data loss is dated by the last contact with etcd if a paused follower received the last write later', async () => {
  const etcd = { clusterId: 'cdf818194e3a8c32', members: [], alarms: [] };
  const { id } = await putSnapshot(3, { etcd: { ...etcd, timeline: 1 } });
  const seenAt = Date.now() - 2 * 3_600_000;
  const header = {
    etcdCluster: etcd.clusterId,
    timeline: 1,
    after: 120,
    to: 121,
    times: [],
    writeTimes: '',
    seenAt,
  };
  await putSegment(cluster, header, NO_ROWS, new Date());
  await putSnapshot(1, {
    revision: 1,
    compactRevision: 0,
    lastUnambiguousId: id,
    etcd: { ...etcd, timeline: 2 },
  });
  await expect(resolve({ reference: 'latest' })).rejects.toThrow(
    `prod was at revision 121 at ${new Date(seenAt).toISOString()}`,
  );
});

describe('an imported file that is the only snapshot left', () => {
  it('is refused as `latest` if newer segments have lost their snapshot, but serves its revision', async () => {
    const { id } = await putSnapshot(1, { source: 'file', etcd: { members: [], alarms: [] } });
    const header = { etcdCluster: 'cdf818194e3a8c32', timeline: 1, after: 200, to: 210, times: [] };
    await putSegment(cluster, header, NO_ROWS, new Date(Date.now() - 2 * 3_600_000));
    await expect(resolve({ reference: 'latest' })).rejects.toThrow('a timeline that has no snapshot');
    const { snapshot, warnings } = await resolve({ reference: 'latest', revision: 120 });
    expect(snapshot).toBe(id);
    expect(warnings).toContainEqual(expect.stringContaining('a timeline that has no snapshot'));
  });
});

describe('a snapshot with a corrupt record', () => {
  let olderId: string;
  let corruptId: string;
  beforeEach(async () => {
    olderId = (await putSnapshot(2)).id;
    corruptId = newTimestampedId(new Date(Date.now() - 60_000));
    await storage.put(snapshotRecordName(cluster.id, corruptId), Buffer.from('corrupt'));
  });

  it('is refused if the user names it, although an older snapshot is intact', async () => {
    await expect(resolve({ reference: corruptId })).rejects.toThrow(corruptId);
    await expect(resolve({ reference: corruptId, time: 'now' })).rejects.toThrow(corruptId);
  });

  it('is replaced by an older one, with a warning, for a revision of `latest`', async () => {
    const { snapshot, warnings } = await resolve({ reference: 'latest', revision: 120 });
    expect(snapshot).toBe(olderId);
    expect(warnings).toContainEqual(expect.stringContaining(corruptId));
  });
});

it('the catalog finds the recorded damage of an older snapshot while the newest one is intact', async () => {
  const older = await putSnapshot(2);
  await putSnapshot(1, { revision: 130, parent: older.id });
  const { timelines } = (await readRestorePoints(cluster)).history;
  expect([...(await findKnownDamagedIds(cluster, timelines, undefined))]).toEqual([]);
  await putDamageNote(cluster, { type: 'damaged', objects: [older.digest] }, new Date());
  expect([...(await findKnownDamagedIds(cluster, timelines, undefined))]).toEqual([older.id]);
});

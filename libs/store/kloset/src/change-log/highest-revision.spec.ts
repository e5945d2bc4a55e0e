import { newTimestampedId, snapshotRecordName } from '../format/object-names.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { putSegment } from './segment.ts';
import { findHighestRevision } from './highest-revision.ts';
import { putMarkerUnlessValidExists } from '../markers/markers.ts';

let test: TestStore;
let cluster: Cluster;
let minute = 0;
const nextTime = (): Date => new Date(Date.UTC(2026, 0, 1, 0, minute++));

beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

async function putSnapshot(revision: number, clusterId = 'a1'): Promise<string> {
  const id = newTimestampedId(nextTime());
  const summary = sampleSummary({ id, revision, etcd: { ...sampleSummary().etcd, clusterId } });
  const map = { rowChunks: [], tables: [], bucketChunks: [] };
  await test.storage.put(
    snapshotRecordName(cluster.id, id),
    encryptRecord(test.ring, cluster.id, summary, map, []),
  );
  return id;
}

async function addSegment(to: number, etcdCluster = 'a1'): Promise<void> {
  await putSegment(
    cluster,
    { etcdCluster, after: to - 1, to, times: [] },
    encodeRawRows(sampleRows(to, 1)),
    nextTime(),
  );
}

describe('the highest stored revision', () => {
  it('is 0 without backups', async () => {
    expect(await findHighestRevision(cluster)).toBe(0);
  });

  it('can be that of an old, forgotten snapshot', async () => {
    await putMarkerUnlessValidExists(cluster, 'forgotten', await putSnapshot(900), {}, nextTime());
    await putSnapshot(20);
    expect(await findHighestRevision(cluster)).toBe(900);
  });

  it('can be that of a change-log segment from before a rollback', async () => {
    await addSegment(700);
    await putSnapshot(20);
    await addSegment(21);
    expect(await findHighestRevision(cluster)).toBe(700);
  });

  it('skips corrupt records, implausible revisions and the excluded etcd cluster', async () => {
    await putSnapshot(20);
    await test.storage.put(snapshotRecordName(cluster.id, newTimestampedId(nextTime())), [
      Buffer.from('corrupt'),
    ]);
    await putSnapshot(Number.MAX_SAFE_INTEGER);
    await putSnapshot(800, 'b2');
    await addSegment(801, 'b2');
    expect(await findHighestRevision(cluster, { exceptEtcdCluster: 'b2' })).toBe(20);
  });
});

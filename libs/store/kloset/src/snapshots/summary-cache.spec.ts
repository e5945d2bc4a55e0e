import { readdirSync, rmSync, truncateSync, utimesSync } from 'node:fs';
import path from 'node:path';
import { withRequestCounts, type CountingStorage } from '@etcd-kloset/storage';
import { createDiskCache } from '../cache/disk-cache.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { snapshotRecordName } from '../format/object-names.ts';
import { putRecord } from '../spec-support/forged-objects.ts';
import { clusterByName, type Cluster } from '../cluster/cluster-folder.ts';
import { listSnapshots } from './snapshots.ts';

const IDS = ['20261124t190000000z-aaaa0001', '20261124t200000000z-bbbb0001'];

let test: TestStore & { readonly storage: CountingStorage };
let cluster: Cluster;
let cache: string;
beforeEach(async () => {
  test = await makeTestStore(withRequestCounts);
  cache = path.join(test.folder, '../', `${path.basename(test.folder)}-cache`);
  const kept = createDiskCache(test.store.id, { folder: cache, isBesideStore: true, warn: fail });
  cluster = { ...clusterByName(test.store, test.ring, 'prod'), store: { ...test.store, cache: kept } };
  for (const id of IDS) await putRecord(cluster, { id, cluster: 'prod', labels: { id } });
});
afterEach(async () => {
  await test.remove();
  rmSync(cache, { recursive: true, force: true });
});

function fail(sentence: string): never {
  throw new Error(sentence);
}
/** Lists the snapshots and returns how many objects were read from the store. */
async function countReads(): Promise<number> {
  const before = test.storage.counts.get;
  const { snapshots } = await listSnapshots([cluster]);
  expect(snapshots.map(({ summary }) => summary.labels['id'])).toEqual(IDS);
  return test.storage.counts.get - before;
}

describe('cached summaries', () => {
  it('are read from a single cache file on the next listing', async () => {
    expect([await countReads(), await countReads()]).toEqual([2, 0]);
    expect(
      readdirSync(cache, { recursive: true, encoding: 'utf8' }).filter((name) => /summaries$/.test(name)),
    ).toHaveLength(1);
  });

  it('are read from the store again if the record has changed', async () => {
    await countReads();
    utimesSync(path.join(test.folder, snapshotRecordName(cluster.id, IDS[0]!)), 1, 1);
    expect([await countReads(), await countReads()]).toEqual([1, 0]);
  });

  it('are read from the store again if the cache file is truncated', async () => {
    await countReads();
    truncateSync(path.join(cache, test.store.id, 'clusters', cluster.id, 'summaries'), 500);
    expect([await countReads(), await countReads()]).toEqual([2, 0]);
  });
});

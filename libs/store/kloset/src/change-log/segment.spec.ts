import { damageObject, flipBit } from '../check/testing/damage.ts';
import { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { clusterByName, listClusterObjects, type Cluster } from '../cluster/cluster-folder.ts';
import { decodeAndVerifySegment, putSegment } from './segment.ts';
import { listSegments } from './segment-objects.ts';
import { readSegment } from './segment-rows.ts';
import { type SegmentDescription } from './segment-schema.ts';

let test: TestStore;
let cluster: Cluster;
beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const now = new Date('2026-11-24T19:31:45.123Z');
const segment: SegmentDescription = {
  etcdCluster: 'cdf818194e3a8c32',
  after: 100,
  to: 110,
  times: [[110, 1_795_548_700]],
};
const put = (from = 101): Promise<string> =>
  putSegment(cluster, segment, encodeRawRows(sampleRows(from, 10)), now);

describe('a change-log segment', () => {
  it('is read back with its rows, and is stored outside the prefix that backups list', async () => {
    const id = await put();
    expect(id).toMatch(/^20261124t193145123z-/);
    const found = await readSegment(cluster, id);
    expect(found).toMatchObject({ ...segment, id, epoch: 1 });
    const place = { store: test.ring.store, cluster: cluster.id };
    const chunk = openChunk(found.chunk, (epoch) => test.ring.dataPrivateKey(epoch), place, 'the chunk');
    const rows = decodeRowsPayload(chunk.decryptIndex(), chunk.decryptValues());
    expect(Array.from({ length: rows.count }, (_, row) => rows.mainRevision(row)).sort()).toEqual(
      sampleRows(101, 10).map(({ main }) => main),
    );
    expect((await listClusterObjects(cluster)).bytes).toBe(0);
  });

  it('is listed with the other segments of its cluster, oldest first', async () => {
    const later = await putSegment(
      cluster,
      { ...segment, after: 110, to: 111 },
      encodeRawRows(sampleRows(111, 1)),
      new Date(now.getTime() + 60_000),
    );
    const first = await put();
    await test.storage.put(`followed/${cluster.id}/of-a-newer-release`, [Buffer.from('x')]);
    expect((await listSegments(cluster)).map(({ id }) => id)).toEqual([first, later]);
    expect(await listSegments(clusterByName(test.store, test.ring, 'other'))).toEqual([]);
  });

  it('is refused when it is corrupt, renamed, or moved to another cluster', async () => {
    const id = await put();
    const name = changeLogObjectName(cluster.id, id);
    const bytes = await test.storage.get(name);
    const other = '20261124t193145123z-00000000';
    expect(await captureErrorCode(() => decodeAndVerifySegment(cluster, other, bytes))).toBe(
      'seal.does-not-open',
    );
    const elsewhere = clusterByName(test.store, test.ring, 'other');
    expect(await captureErrorCode(() => decodeAndVerifySegment(elsewhere, id, bytes))).toBe(
      'seal.does-not-open',
    );
    expect(await captureErrorCode(() => decodeAndVerifySegment(cluster, id, bytes.subarray(0, 200)))).toBe(
      'object.rotten',
    );
    await damageObject(test.folder, name, (all) => flipBit(all, all.length - 50));
    await expect(readSegment(cluster, id)).rejects.toMatchObject({ code: 'object.rotten' });
  });
});

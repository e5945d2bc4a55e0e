import { crc32c } from '@etcd-kloset/mvcc';
import { encodeRawRows, encodeRow, type PlainRow } from '../check/testing/plain-rows.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { putSegment } from './segment.ts';
import { readTimelines } from './timelines.ts';

const FIRST_ROW: PlainRow = { main: 2, key: 'first', value: 'row' };
const BASE = sampleSummary({
  revision: FIRST_ROW.main,
  compactRevision: 0,
  lastRowCrc: crc32c(encodeRow(FIRST_ROW)),
  etcd: { ...sampleSummary().etcd, clusterId: 'a1', timeline: 1, linkedRevision: 0 },
});

let test: TestStore;
let cluster: Cluster;

beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

/** Stores revision 3, which deletes one key and writes another. @param seenAfterMs the time since the snapshot */
function putTransaction(value: string, seenAfterMs: number, deletedKey = 'a'): Promise<string> {
  const seenAt = Date.parse(BASE.time) + seenAfterMs;
  return putSegment(
    cluster,
    {
      etcdCluster: 'a1',
      timeline: 1,
      after: 2,
      to: 3,
      times: [],
      before: BASE.lastRowCrc,
      connectedAt: seenAt,
      seenAt,
    },
    encodeRawRows([
      { main: 3, key: deletedKey, value: undefined },
      { main: 3, key: 'b', value },
    ]),
    new Date(seenAt),
  );
}

async function readRestorableSegments(): Promise<string[]> {
  return (await readTimelines(cluster, [BASE])).flatMap(({ segments }) => segments.map(({ id }) => id));
}

describe('two segments with the same timeline number and revision', () => {
  it('are both kept if they have the same rows', async () => {
    const ids = [await putTransaction('same', 1000), await putTransaction('same', 2000)];
    expect(await readRestorableSegments()).toEqual(ids);
  });

  it('are separated if only the second row of a transaction differs', async () => {
    await putTransaction('undone', 1000);
    const current = await putTransaction('current', 2000);
    expect(await readRestorableSegments()).toEqual([current]);
  });

  it('are both dropped if a later segment continues other rows', async () => {
    await putTransaction('undone', 1000);
    await putTransaction('undone', 2000);
    const seenAt = Date.parse(BASE.time) + 3000;
    const current = await putSegment(
      cluster,
      { etcdCluster: 'a1', timeline: 1, after: 3, to: 4, times: [], before: 1, connectedAt: seenAt, seenAt },
      encodeRawRows([{ main: 4, key: 'c', value: 'current' }]),
      new Date(seenAt),
    );
    expect(await readRestorableSegments()).toEqual([current]);
  });

  it('are separated if the base snapshot was observed between them', async () => {
    await putTransaction('undone', -1000, 'other');
    const current = await putTransaction('current', 1000);
    expect(await readRestorableSegments()).toEqual([current]);
  });
});

it("a segment stays with its base snapshot if the store's clock was set back before the next one arrived", async () => {
  const baseMs = Date.now() + 8 * 3_600_000;
  const base = { ...BASE, time: new Date(baseMs).toISOString() };
  const chain = { etcdCluster: 'a1', timeline: 1, to: 3, times: [], connectedAt: baseMs };
  const first = await putSegment(
    cluster,
    { ...chain, after: 2, before: BASE.lastRowCrc, seenAt: baseMs + 1000 },
    encodeRawRows([{ main: 3, key: 'a', value: 'a' }]),
    new Date(baseMs + 1000),
  );
  const second = await putSegment(
    cluster,
    { ...chain, after: 3, previous: first, seenAt: Date.now() },
    encodeRawRows([]),
    new Date(baseMs + 2000),
  );
  // When the store is read, its clock is right again, so the snapshot is not dated in the future.
  const clock = jest.spyOn(Date, 'now').mockReturnValue(baseMs + 60_000);
  const timelines = await readTimelines(cluster, [base]).finally(() => clock.mockRestore());
  expect(timelines.map(({ segments }) => segments.map(({ id }) => id))).toEqual([[first, second]]);
});

import { damageObject, flipBit } from '../check/testing/damage.ts';
import { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { withReadMemo } from '../store/read-memo.ts';
import { putHeaderIndex, toIndexEntry } from './header-index.ts';
import { listSegmentObjects } from './list-change-log.ts';
import { readSegmentOutlines } from './segment-header-summaries.ts';
import { readHeadersOfObject } from './object-headers.ts';
import { SegmentWriter } from './segment-writer.ts';
import { encodeWriteTimes } from './write-times.ts';

const BEGIN_MS = Date.parse('2026-06-01T00:00:00Z');
let test: TestStore;
let cluster: Cluster;
beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

/** Stores one revision every 20 seconds, from revision 2 on, and leaves the last batch open. */
async function follow(count: number, rollsUp = true): Promise<void> {
  const writer = new SegmentWriter({ rollsUp });
  let previous: string | undefined;
  for (let to = 2; to < 2 + count; to++) {
    const atMs = BEGIN_MS + (to - 2) * 20_000;
    const link = { etcdCluster: 'cdf818194e3a8c32', after: to - 1, to, previous, connectedAt: BEGIN_MS };
    const description = { ...link, times: [], writeTimes: encodeWriteTimes([[to, atMs]]) };
    previous = await writer.put(
      cluster,
      { description, rows: encodeRawRows(sampleRows(to, 1)) },
      new Date(atMs),
    );
  }
  await writer.settle();
}

const readSpans = async (reader = cluster): Promise<string> =>
  (await readSegmentOutlines(reader, new Date(0))).map(({ after, to }) => `${after}-${to}`).join(' ');

describe('roll-ups', () => {
  it('replace the recent segments of each full minute', async () => {
    await follow(8);
    expect(await readSpans()).toBe('1-4 4-7 7-8 8-9');
  });

  it.each([
    ['lost', (name: string) => test.storage.delete(name)],
    [
      'corrupt in its header',
      (name: string) => damageObject(test.folder, name, (bytes) => flipBit(bytes, 40)),
    ],
  ])('give way to the recent segments if one is %s', async (_state, damage) => {
    await follow(8);
    await damage(changeLogObjectName(cluster.id, (await listSegmentObjects(cluster))[0]!.id));
    expect(await readSpans()).toBe('1-2 2-3 3-4 4-7 7-8 8-9');
  });
});

describe('header indexes', () => {
  it('are not used by a handle without a memo, so a forged one cannot mislead maintenance commands', async () => {
    await follow(12, false);
    const expected = await readSpans();
    const [object] = await listSegmentObjects(cluster);
    const [header] = await readHeadersOfObject(cluster, object!);
    const forged = toIndexEntry(object!, 1, [{ ...header!, to: 99 }]);
    await putHeaderIndex(cluster, { fromMs: BEGIN_MS, untilMs: BEGIN_MS + 900_000 }, [forged], [], undefined);
    expect(await readSpans({ ...cluster, store: withReadMemo(cluster.store) })).toContain('1-99');
    expect(await readSpans()).toBe(expected);
  });
});

import {
  chunkName,
  clusterConfigObjectName,
  snapshotRecordName,
  STORE_FILE,
  tableName,
} from '../format/object-names.ts';
import { putSegment } from '../change-log/segment.ts';
import { putMarkerUnlessValidExists } from '../markers/markers.ts';
import { readDamageNote } from '../damage/damage-notes.ts';
import { listClusterObjects } from '../cluster/cluster-folder.ts';
import { createMemoryStorage, type MemoryStorage } from '../testing/memory-storage.ts';
import { checkStore } from './check-store.ts';
import { type CheckResult } from './check-types.ts';
import { flipBit } from './testing/damage.ts';
import { encodeRawRows, sampleRows } from './testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

let test: TestStore & { readonly storage: MemoryStorage };
let first: SnapshotParts;
let second: SnapshotParts;
beforeEach(async () => {
  test = await makeTestStore(() => createMemoryStorage());
  const time = (hour: number): Date => new Date(Date.UTC(2026, 0, 1, hour));
  first = await putSnapshot(test, { cluster: 'one', chunks: [sampleRows(2, 20)], time: time(0) });
  second = await putSnapshot(test, {
    cluster: 'one',
    chunks: [sampleRows(22, 5)],
    kept: first,
    time: time(1),
  });
});
afterEach(() => test.remove());

const record = ({ cluster, summary }: SnapshotParts): string => snapshotRecordName(cluster.id, summary.id);
const needed = (kind: 'chunk' | 'table', { cluster, needs }: SnapshotParts = first): string => {
  const { digest } = needs.find((each) => each.kind === kind)!;
  return (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest);
};
const corrupt = async (name: string): Promise<void> =>
  void test.storage.overwrite(name, flipBit(await test.storage.get(name), 60));
const check = (options: Parameters<typeof checkStore>[1] = {}): Promise<CheckResult> =>
  checkStore(test, { ring: test.ring, readData: true, note: false, ...options });
const found = ({ problems }: CheckResult): string[] =>
  problems.map(({ problem, object }) => `${problem} ${object}`);
const all = async (): Promise<string[]> => {
  const names: string[] = [];
  for await (const { name } of test.storage.list('')) names.push(name);
  return names;
};

describe('a check of a versioned bucket', () => {
  it('reports overwritten and deleted objects, and continues with their intact versions', async () => {
    const overwritten = [needed('chunk'), record(first), clusterConfigObjectName(first.cluster.id, 1)];
    const intact = test.storage.objects.get(needed('chunk'))!;
    for (const name of overwritten) await corrupt(name);
    test.storage.hide(needed('table'));
    const result = await check();
    expect(result.sound).toBe(false);
    expect(found(result)).toEqual(
      [...overwritten.map((name) => `overwritten ${name}`), `deleted ${needed('table')}`].sort((a, b) =>
        a.split(' ')[1]! < b.split(' ')[1]! ? -1 : 1,
      ),
    );
    expect(result.problems.find(({ object }) => object === needed('chunk'))).toMatchObject({
      neededBy: [first.summary.id, second.summary.id],
      message: expect.stringMatching(
        `version ${intact.version} of ${intact.modified.toISOString()} is intact, `,
      ) as string,
    });
    expect(result).toMatchObject({ snapshots: 2, orphans: { count: 0 } });
  });

  it('reports them without a key too, using digests and checksums', async () => {
    await corrupt(needed('chunk'));
    await corrupt(record(first));
    test.storage.hide(needed('table'));
    expect(found(await checkStore(test)).map((each) => each.split(' ')[0])).toEqual([
      'overwritten',
      'overwritten',
      'deleted',
    ]);
  });

  it('reports a deleted snapshot, which no listing shows', async () => {
    test.storage.hide(record(first));
    const result = await check();
    expect(found(result)).toEqual([`deleted ${record(first)}`]);
    expect(result.problems[0]).toMatchObject({ kind: 'snapshot', neededBy: [first.summary.id] });
    expect(result.snapshots).toBe(2);
  });

  it('reports objects that were overwritten with unreadable versions', async () => {
    const overwritten = [
      needed('chunk'),
      needed('table'),
      record(first),
      clusterConfigObjectName(first.cluster.id, 1),
    ];
    for (const name of overwritten) test.storage.overwrite(name, Buffer.from('x'), 'storage.io');
    test.storage.overwrite(STORE_FILE, Buffer.from('x'), 'storage.frozen');
    // A frozen chunk is normal, but one with the wrong size is not.
    const own = chunkName(second.cluster.id, second.map.rowChunks.at(-1)!.digest);
    test.storage.overwrite(own, Buffer.from('x'), 'storage.frozen');
    const result = await check();
    expect(found(result).sort()).toEqual(
      [...overwritten, STORE_FILE, own].map((name) => `overwritten ${name}`).sort(),
    );
    expect(result.frozen.objects).toBe(0);
  });

  it('gives thaw advice if the older version of a missing object is frozen', async () => {
    test.storage.objects.get(needed('chunk'))!.readError = 'storage.frozen';
    test.storage.hide(needed('chunk'));
    const { problems } = await check();
    expect(problems).toMatchObject([{ problem: 'missing', object: needed('chunk') }]);
    expect(problems[0]!.message).toMatch(/ exists, but is in cold storage\. Thaw v\d+\.$/);
  });

  it('detects a record that was overwritten with a valid record of another snapshot', async () => {
    test.storage.overwrite(record(first), await test.storage.get(record(second)));
    expect(found(await check())).toEqual([`overwritten ${record(first)}`]);
  });

  it('writes a damage note for an overwritten chunk, so that the next backup stores it again', async () => {
    await corrupt(needed('chunk'));
    const result = await check({ note: true });
    const { notes } = await listClusterObjects(first.cluster);
    expect((await readDamageNote(first.cluster, notes[0]!)).objects).toEqual(result.noted);
    expect(result.noted).toEqual([needed('chunk').split('/').at(-1)]);
  });

  it.each([
    ['all clusters', {}],
    ['one cluster', { cluster: 'one' }],
    ['one cluster, and reads no data', { cluster: 'one', readData: false, reads: 'none' }],
  ] as const)('finds and restores a completely deleted store when it checks %s', async (_, options) => {
    const { cluster, summary } = second;
    const segment = { etcdCluster: 'cdf818194e3a8c32', after: 26, to: 28, times: [] };
    await putSegment(cluster, segment, encodeRawRows(sampleRows(27, 2)), new Date(summary.time));
    await putMarkerUnlessValidExists(cluster, 'pinned', summary.id, {}, new Date());
    const before = await all();
    for (const name of before) test.storage.hide(name);
    const result = await check(options);
    expect(found(result)).toEqual(before.map((name) => `deleted ${name}`));
    expect(result.putBack).toEqual([]);
    expect(await all()).toEqual([]);

    expect([...(await check({ ...options, putBack: true })).putBack].sort()).toEqual(before);
    expect(await all()).toEqual(before);
    expect((await check()).problems).toEqual([]);
  });

  it('does not report an object as restored if the storage rejected the write', async () => {
    test.storage.hide(record(first));
    const storage = { ...test.storage, put: () => Promise.resolve('exists' as const) };
    const result = await checkStore({ storage }, { ring: test.ring, note: false, putBack: true });
    expect(result.putBack).toEqual([]);
    expect(result.problems.map(({ message }) => message).join()).toContain('It was not restored');
  });

  it('restores overwritten objects, and records no damage for them', async () => {
    await corrupt(needed('chunk'));
    test.storage.overwrite(STORE_FILE, Buffer.from('{}'));
    const result = await check({ putBack: true, note: true });
    expect([result.putBack.toSorted(), result.noted]).toEqual([[needed('chunk'), STORE_FILE], []]);
    expect(found(await check())).toEqual([]);
  });

  it('reports overwrites without a key and without reading data, even by a well-formed record', async () => {
    await corrupt(needed('chunk'));
    test.storage.overwrite(record(first), await test.storage.get(record(second)));
    expect(found(await checkStore(test, { reads: 'none' }))).toEqual([
      `overwritten ${needed('chunk')}`,
      `overwritten ${record(first)}`,
    ]);
  });

  it('keeps an intact version that was copied over a corrupt one', async () => {
    const stored = test.storage.objects.get(needed('chunk'))!;
    test.storage.overwrite(stored.name, stored.bytes);
    stored.bytes = Buffer.from(flipBit(stored.bytes, 60));
    expect(await check({ putBack: true })).toMatchObject({ problems: [], putBack: [] });
  });

  it('reports an object without an intact version as lost', async () => {
    const name = needed('chunk');
    await test.storage.delete(name);
    expect(found(await check())).toEqual([`missing ${name}`]);
    await test.storage.put(name, Buffer.from('rot'));
    test.storage.overwrite(name, Buffer.from('rot again'));
    expect(found(await check())).toEqual([`wrong-size ${name}`]);
  });

  it('ignores a deleted key file only if it was not intact', async () => {
    const [key] = (await all()).filter((name) => name.startsWith('keys/'));
    await test.storage.put('keys/other-0123456789abcdef.age', Buffer.from('x'));
    test.storage.hide('keys/other-0123456789abcdef.age');
    expect(found(await check())).toEqual([]);
    test.storage.hide(key!);
    expect(found(await check())).toEqual([`deleted ${key!}`]);
  });
});

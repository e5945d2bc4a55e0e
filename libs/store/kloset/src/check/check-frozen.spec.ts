import { StorageError, type Storage } from '@etcd-kloset/storage';
import { chunkName, snapshotRecordName, tableName } from '../format/object-names.ts';
import { checkStore } from './check-store.ts';
import { type CheckResult } from './check-types.ts';
import { damageObject } from './testing/damage.ts';
import { sampleRows } from './testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

describe('a check of a store with objects in cold storage', () => {
  let test: TestStore;
  let first: SnapshotParts;
  let second: SnapshotParts;
  let frozen: Set<string>;

  beforeEach(async () => {
    test = await makeTestStore();
    const put = (chunk: number, hour: number, kept?: SnapshotParts) =>
      putSnapshot(test, {
        cluster: 'one',
        chunks: [sampleRows(chunk, 20)],
        kept,
        time: new Date(`2026-01-01T0${hour}:00:00Z`),
        attachment: 'a: b',
      });
    first = await put(2, 0);
    second = await put(22, 1, first);
    frozen = new Set();
  });
  afterEach(() => test.remove());

  const name = (snapshot: SnapshotParts, chunk: number): string =>
    chunkName(snapshot.cluster.id, snapshot.map.rowChunks[chunk]!.digest);
  const check = (readData: boolean): Promise<CheckResult> => {
    const { storage } = test;
    const cold = Object.assign(Object.create(storage) as Storage, {
      get: async (object: string, ...rest: []) => {
        if (frozen.has(object)) throw new StorageError('storage.frozen', `${object} is frozen`);
        return storage.get(object, ...rest);
      },
    });
    return checkStore({ storage: cold }, { ring: test.ring, readData });
  };

  it('counts frozen objects without reporting them as problems', async () => {
    const whole = await check(false);
    expect(whole.frozen).toEqual({ objects: 0, bytes: 0, snapshots: 0 });
    frozen.add(name(second, 1));
    const { objectSize } = second.map.rowChunks[1]!;
    for (const readData of [false, true]) {
      expect(await check(readData)).toMatchObject({
        sound: true,
        problems: [],
        noted: [],
        objects: whole.objects - 1,
        bytes: whole.bytes - objectSize,
        frozen: { objects: 1, bytes: objectSize, snapshots: readData ? 1 : 0 },
      });
    }
  });

  it('still verifies the snapshots that have no frozen objects', async () => {
    const forgery = await putSnapshot(test, {
      cluster: 'two',
      chunks: [sampleRows(2, 9)],
      time: new Date('2026-01-01T03:00:00Z'),
      change: (parts) => ({ ...parts, summary: { ...parts.summary, statusHash: 7 } }),
    });
    frozen.add(name(first, 0));
    const { sound, problems, frozen: left } = await check(true);
    expect(sound).toBe(false);
    expect(problems).toMatchObject([
      { object: snapshotRecordName(forgery.cluster.id, forgery.summary.id), problem: 'not-equal' },
    ]);
    expect(left.snapshots).toBe(2);
  });

  it('finds a frozen object of the wrong size, without reading it', async () => {
    frozen.add(name(first, 0));
    await damageObject(test.folder, name(first, 0), (bytes) => bytes.subarray(1));
    const { problems, frozen: left } = await check(false);
    expect(problems).toMatchObject([{ object: name(first, 0), problem: 'wrong-size' }]);
    expect(left.objects).toBe(0);
  });

  it('warns about frozen tables', async () => {
    frozen.add(tableName(first.cluster.id, first.map.tables[0]!.digest));
    const { sound, warnings, frozen: left } = await check(false);
    expect({ sound, objects: left.objects }).toEqual({ sound: true, objects: 1 });
    expect(warnings.join()).toContain('lifecycle rules');
  });

  it('reports a frozen record as a problem', async () => {
    const record = snapshotRecordName(second.cluster.id, second.summary.id);
    frozen.add(record);
    const { problems } = await check(false);
    expect(problems).toMatchObject([{ object: record, problem: 'unreadable' }]);
    expect(problems[0]!.message).toContain('frozen');
  });
});

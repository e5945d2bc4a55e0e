import { withRequestCounts, type CountingStorage, StorageError } from '@etcd-kloset/storage';
import { chunkName, markerName, tableName } from '../format/object-names.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putReport } from '../markers/markers.ts';
import { computeDigestRangeToRead, isDigestInReadRange, readLastCheckReport } from './check-reports.ts';
import { checkStore } from './check-store.ts';
import { type CheckOptions } from './check-types.ts';
import { damageObject, flipBit } from './testing/damage.ts';
import { sampleRows } from './testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

const DAY = 86_400_000;
const TEN_DAYS = { allWithinMs: 10 * DAY };

let test: TestStore & { readonly storage: CountingStorage };
let keeper: KeyRing;
let one: Cluster;
let two: Cluster;
const snapshots: SnapshotParts[] = [];
const undo: (() => Promise<void>)[] = [];

beforeAll(async () => {
  test = await makeTestStore(withRequestCounts);
  keeper = createCredentialRing(issueMaintenanceCredential(test.bundle));
  for (let hour = 0; hour < 6; hour++) {
    const kept = snapshots.at(-1);
    const chunks = [sampleRows(2 + hour * 20, 20)];
    snapshots.push(
      await putSnapshot(test, { cluster: 'one', chunks, kept, time: new Date(Date.UTC(2026, 0, 1, hour)) }),
    );
  }
  ({ cluster: two } = await putSnapshot(test, {
    cluster: 'two',
    chunks: [sampleRows(2, 9)],
    time: new Date('2026-01-01T00:00:00Z'),
  }));
  one = snapshots[0]!.cluster;
});
afterEach(async () => {
  for (const each of undo.splice(0).reverse()) await each();
  for await (const { name } of test.storage.list('')) {
    if (name.includes('/reports/') || name.includes('/notes/')) await test.storage.delete(name);
  }
});
afterAll(() => test.remove());

const corrupt = async (name: string, change: (bytes: Buffer) => Buffer | undefined): Promise<void> => {
  undo.push(await damageObject(test.folder, name, change));
};
const check = (options: CheckOptions) => checkStore(test, { note: false, ...options });
const day = (number: number) => () => new Date(Date.UTC(2026, 1, 1) + number * DAY);
const reports = async (): Promise<readonly string[]> => (await listClusterObjects(one)).markers.report;

describe('a check that reads no data', () => {
  it('lists the store and each journal once, and reads only the records and root files', async () => {
    const before = { ...test.storage.counts };
    const result = await check({ ring: keeper, reads: 'none' });
    expect(result).toMatchObject({ sound: true, snapshots: 7 });
    const { list, get, stat } = test.storage.counts;
    expect([list - before.list, stat - before.stat]).toEqual([3, 0]);
    // The other four are kloset.json, a key file and two configurations.
    expect(get - before.get).toBe(7 + 4);
    // Each snapshot has a row chunk, a bucket chunk and a table.
    expect(result.listed.objects).toBe(7 * 3);
  });

  it('finds missing objects and wrong sizes', async () => {
    const chunk = chunkName(one.id, snapshots[2]!.map.rowChunks.at(-1)!.digest);
    const table = tableName(one.id, snapshots[5]!.map.tables.at(-1)!.digest);
    await corrupt(chunk, () => undefined);
    await corrupt(table, (bytes) => bytes.subarray(1));
    for (const ring of [undefined, keeper]) {
      expect((await check({ ring, reads: 'none' })).problems).toMatchObject([
        { object: chunk, problem: 'missing', neededBy: snapshots.slice(2).map(({ summary }) => summary.id) },
        { object: table, problem: 'wrong-size', neededBy: [snapshots[5]!.summary.id] },
      ]);
    }
  });
});

describe('a check that reads a share of the data', () => {
  const daysUntilFound = async (ring: KeyRing | undefined, readData = false): Promise<number> => {
    for (let at = 0; at < 20; at++) {
      const { sound } = await check({ ring, readData, reads: TEN_DAYS, report: true, now: day(at) });
      if (!sound) return at;
    }
    return Infinity;
  };
  /** Counts the objects that a day's check must read. It covers a ninth of the digest range, and digests are random. */
  const countObjectsOfDay = async (number: number): Promise<number> => {
    const share = computeDigestRangeToRead(TEN_DAYS.allWithinMs, day(number)(), undefined);
    expect(share.width).toBe(Math.ceil(2 ** 32 / 9));
    const listings = await Promise.all([one, two].map((cluster) => listClusterObjects(cluster)));
    return listings
      .flatMap(({ chunks, tables }) => [...chunks.keys(), ...tables.keys()])
      .filter((digest) => isDigestInReadRange(share, digest)).length;
  };

  it.each(['without a key', 'with a maintenance key', 'with all rows'])(
    'finds a flipped bit within the configured period, %s',
    async (how) => {
      await corrupt(chunkName(one.id, snapshots[3]!.map.rowChunks.at(-1)!.digest), (bytes) =>
        flipBit(bytes, 1200),
      );
      const ring = how === 'without a key' ? undefined : how === 'with all rows' ? test.ring : keeper;
      expect(await daysUntilFound(ring, how === 'with all rows')).toBeLessThanOrEqual(10);
    },
  );

  it('reads one day’s share if it cannot write reports, regardless of earlier reports', async () => {
    await check({ ring: keeper, reads: TEN_DAYS, report: true, now: day(0) });
    const writer = createCredentialRing(issueWriterCredential(test.bundle));
    const { listed } = await check({ ring: writer, reads: TEN_DAYS, report: true, now: day(8) });
    expect(7 * 3 - listed.objects).toBe(await countObjectsOfDay(8));
  });

  it('reads every object within the period, and only a small share each day', async () => {
    let read = 0;
    for (let at = 0; at < 9; at++) {
      const { listed } = await check({ ring: keeper, reads: TEN_DAYS, report: true, now: day(at) });
      const today = 7 * 3 - listed.objects;
      expect(today).toBe(await countObjectsOfDay(at));
      read += today;
    }
    expect(read).toBe(7 * 3);
    expect((await readLastCheckReport(one, await reports()))?.allReadSince).toBe(day(0)().toISOString());
  });
});

describe('a partial check after one that found a corrupt chunk', () => {
  it.each([['none'], [TEN_DAYS]] as const)(
    'reports the chunk until it is intact again, although it reads only %j',
    async (reads) => {
      const chunk = chunkName(one.id, snapshots[0]!.map.rowChunks[0]!.digest);
      const checkOnDay = (number: number, options: CheckOptions) =>
        check({ ring: keeper, note: true, report: true, now: day(number), ...options });
      await corrupt(chunk, (bytes) => flipBit(bytes, 1200));
      await checkOnDay(0, {});
      for (const number of [1, 2]) {
        expect((await checkOnDay(number, { reads })).problems).toMatchObject([{ object: chunk }]);
        expect(await readLastCheckReport(one, await reports())).toMatchObject({ sound: false });
      }
      await undo.pop()!();
      expect((await checkOnDay(3, { reads })).sound).toBe(true);
    },
  );
});

describe('the report of a check', () => {
  it('records what was found and read, unless the check uses a writer key', async () => {
    const chunk = chunkName(one.id, snapshots[0]!.map.rowChunks[0]!.digest);
    await corrupt(chunk, (bytes) => flipBit(bytes, 1200));
    await check({ ring: createCredentialRing(issueWriterCredential(test.bundle)), report: true });
    expect(await reports()).toEqual([]);
    await check({ ring: test.ring, readData: true, report: true, now: day(0) });
    expect(await readLastCheckReport(one, await reports())).toMatchObject({
      time: day(0)().toISOString(),
      sound: false,
      problems: 1,
      found: [{ object: chunk, problem: 'rotten', snapshots: 6 }],
      snapshots: 6,
      rows: true,
      allReadSince: day(0)().toISOString(),
    });
  });

  it('is deleted when it is old, but reports of other kinds are kept', async () => {
    const drill = await putReport(one, { type: 'drill' }, day(2)());
    for (let at = 0; at < 64; at++) {
      await check({ ring: keeper, cluster: 'one', reads: 'none', report: true, now: day(at) });
    }
    const left = await reports();
    expect(left).toContain(drill);
    expect(left).toHaveLength(62);
    expect((await readLastCheckReport(one, left))?.earlier).toHaveLength(60);
  });

  it('only causes a warning if it cannot be written', async () => {
    const full = new StorageError('storage.full', 'there is no room');
    const storage = { ...test.storage, put: () => Promise.reject(full) };
    const { sound, warnings } = await checkStore({ storage }, { ring: keeper, report: true });
    expect([sound, warnings]).toEqual([true, [expect.stringContaining('no room')]]);
  });
});

it('a marker with an invalid signature is reported and does not stop the check', async () => {
  await putReport(one, { type: 'drill' }, day(1)());
  const [id] = await reports();
  const bytes = await test.storage.get(markerName(one.id, 'report', id!));
  const name = markerName(one.id, 'report', '20260101t000000000z-00000000');
  await test.storage.put(name, bytes);
  const { problems } = await check({ ring: keeper });
  expect(problems).toMatchObject([{ object: name, kind: 'report', problem: 'does-not-open' }]);
});

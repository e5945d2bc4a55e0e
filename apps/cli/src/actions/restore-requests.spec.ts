import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { importFile } from '@etcd-kloset/backup';
import { readRestorePoints } from '@etcd-kloset/catalog';
import { readStoreStatus } from '@etcd-kloset/health';
import {
  checkStore,
  type Cluster,
  clusterByName,
  encodeWriteTimes,
  encryptRecord,
  listSegmentObjects,
  changeLogObjectName,
  putRetraction,
  readSnapshot,
  type SegmentDescription,
  SegmentWriter,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { type MemoryStorage, createMemoryStorage, forgeIndexes, newStore } from '@etcd-kloset/kloset/testing';
import { streamOpenedSnapshot } from '@etcd-kloset/restore';
import { planRestore, type RestoreRequest, selectRestorePoint } from '@etcd-kloset/restore-plan';
import { buildEtcdFile, encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { prune } from '@etcd-kloset/retention';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const ETCD = 'cdf818194e3a8c32';
/** A week takes a minute to write, so it is only measured on request. */
const HOURS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 26);
/** Of the 300 requests of a restore, these are left for the chunks and tables of a base snapshot of 400 MB. */
const MAX_REQUESTS = 300 - 60;

const clock = { now: new Date() };
let storage: MemoryStorage;
let cluster: Cluster;
/** The time of each write, by revision. */
let writeTimesMs: number[];
let snapshotIds: string[];

/**
 * Writes what a follower with an interval of one second leaves, with a snapshot in each hour. A minute is rolled up however many
 * segments it has, so only the last one gets all sixty. The change log ends just before its next index is due.
 */
async function writeHistory(hours: number): Promise<void> {
  const endMs = Math.floor(Date.now() / (15 * MINUTE_MS)) * 15 * MINUTE_MS - MINUTE_MS;
  const beginMs = endMs - hours * HOUR_MS + MINUTE_MS;
  clock.now = new Date();
  storage = createMemoryStorage({ clock, isVersioned: false });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
  const input = Readable.from([buildEtcdFile([{ main: 2, key: '/first', value: '1' }])]);
  const file = await importFile({
    store,
    ring,
    cluster: 'prod',
    file: 'first.db',
    input,
    time: clock.now,
    skipHashCheck: true,
  });
  const { summary, snapshotMap, record } = await readSnapshot(cluster, file.id);
  await storage.delete(snapshotRecordName(cluster.id, file.id));
  [writeTimesMs, snapshotIds] = [[0, 0, beginMs - MINUTE_MS], []];
  // The snapshots have only the first row, like those of a cluster whose revision was bumped.
  const putSnapshot = async (revision: number): Promise<void> => {
    const time = clock.now.toISOString();
    const id = `${time.replace(/[-:.]/g, '').toLowerCase()}-0000000a`;
    const etcd = { ...summary.etcd, clusterId: ETCD, timeline: 1, linkedRevision: revision };
    const changes = {
      id,
      time,
      revision,
      compactRevision: revision,
      etcd,
      parent: snapshotIds.at(-1),
      lastRowCrc: undefined,
      laterRowsCrc: undefined,
    };
    await storage.put(
      snapshotRecordName(cluster.id, id),
      encryptRecord(
        ring,
        cluster.id,
        { ...summary, ...changes, source: 'cluster', proof: 'proven' },
        snapshotMap,
        record.neededObjects,
      ),
    );
    snapshotIds.push(id);
  };
  const writer = new SegmentWriter({ rollsUp: true, warn: (sentence) => expect(sentence).toBeUndefined() });
  let previous: string | undefined;
  for (let atMs = beginMs; atMs < endMs + MINUTE_MS; atMs += atMs < endMs ? MINUTE_MS : 1000) {
    clock.now = new Date(atMs - 500);
    if ((atMs - beginMs) % HOUR_MS === 0) await putSnapshot(writeTimesMs.length - 1);
    clock.now = new Date(atMs);
    const to = writeTimesMs.push(atMs) - 1;
    const bytes = Buffer.concat(encodeRow({ main: to, key: '/key', value: `value ${to};` }));
    const liveness = { connectedAt: beginMs - MINUTE_MS, seenAt: atMs, upToDateAt: atMs };
    const description: SegmentDescription = {
      etcdCluster: ETCD,
      timeline: 1,
      after: to - 1,
      to,
      previous,
      ...liveness,
      times: [],
      writeTimes: encodeWriteTimes([[to, atMs]]),
    };
    previous = await writer.put(
      cluster,
      { description, rows: { bytes, lengths: Uint32Array.of(bytes.length), tombstones: Uint8Array.of(0) } },
      clock.now,
    );
    await writer.waitForBackgroundUploads();
  }
}

/** @returns the revision of the last value in the restored file, and the number of requests */
async function restore(request: Partial<RestoreRequest>): Promise<{ revision: number; requests: number }> {
  storage.requests.length = 0;
  const plan = await planRestore(
    await selectRestorePoint(cluster, { reference: 'latest', cluster: 'prod', ...request }),
    // A bump makes the plan search the whole store for the highest revision.
    { bumpRevision: 1_000_000 },
  );
  const file = await buffer((await streamOpenedSnapshot(() => Promise.resolve(plan.snapshot))).parts);
  const values = Array.from(file.toString('latin1').matchAll(/value (\d+);/g), ([, number]) =>
    Number(number),
  );
  return { revision: Math.max(0, ...values), requests: storage.requests.length };
}

const timeOf = (revision: number): Date => new Date(writeTimesMs[revision]! + 100);

describe('the requests for a change log with an interval of one second', () => {
  beforeAll(() => writeHistory(HOURS), 300_000);

  async function expectFewRequests(): Promise<void> {
    const newest = writeTimesMs.length - 1;
    // Revision 61 ends the longest replay of the oldest hour.
    const cases: [Partial<RestoreRequest>, number][] = [
      [{ time: timeOf(61) }, 61],
      [{ revision: 61 }, 61],
      [{ reference: snapshotIds[0]!, revision: 61 }, 61],
      [{ time: timeOf(newest - 70) }, newest - 70],
      [{ time: 'now' }, newest],
      [{}, newest],
      [{ reference: snapshotIds.at(-1)! }, 0],
    ];
    for (const [request, revision] of cases) {
      const restored = await restore(request);
      expect(restored.revision).toBe(revision);
      expect(restored.requests).toBeLessThanOrEqual(MAX_REQUESTS);
    }
  }

  it('are few for a restore before a prune', expectFewRequests);

  it('are few for the list of restore points and for the status', async () => {
    for (const read of [
      () => readRestorePoints(cluster),
      () =>
        readStoreStatus(cluster.store, cluster.ring, {
          now: clock.now,
          overrides: { option: { rpoMs: HOUR_MS } },
        }),
    ]) {
      storage.requests.length = 0;
      await read();
      expect(storage.requests.filter((each) => each.includes(' followed/')).length).toBeLessThan(130);
    }
  });

  it('are few for a restore after the segments were merged', async () => {
    for (const _round of [1, 2]) {
      await prune(cluster.store, cluster.ring, {
        now: () => clock.now,
        overrides: { option: { recoveryWindowMs: 30 * 24 * HOUR_MS } },
      });
      clock.now = new Date(+clock.now + HOUR_MS);
    }
    expect((await listSegmentObjects(cluster)).length).toBeLessThan(HOURS + 200);
    await expectFewRequests();
  }, 300_000);
});

describe('a restore from a change log with indexes and roll-ups', () => {
  let resetStorage: () => void;
  beforeAll(async () => {
    await writeHistory(2);
    resetStorage = storage.saveState();
  });
  beforeEach(() => resetStorage());

  const flipByte = (id: string, position: number): void => {
    const { bytes } = storage.objects.get(changeLogObjectName(cluster.id, id))!;
    bytes[(bytes.length + position) % bytes.length]! ^= 1;
  };

  it('ignores the write times of a forged index', async () => {
    await forgeIndexes(cluster, (header) => [
      { ...header, writeTimes: encodeWriteTimes([[header.to, writeTimesMs[header.to]! - 5 * MINUTE_MS]]) },
    ]);
    expect(await restore({ time: timeOf(30) })).toMatchObject({ revision: 30 });
  });

  it.each([{ revision: 30 }, { isNamed: true, revision: 30 }])(
    'finds a segment that a forged index omits (%j)',
    async ({ isNamed, revision }) => {
      await forgeIndexes(cluster, (header) => (header.to === 20 ? [] : [header]));
      expect(await restore({ reference: isNamed ? snapshotIds[0]! : 'latest', revision })).toMatchObject({
        revision,
      });
    },
  );

  it('obeys a retraction that a forged index omits', async () => {
    await putRetraction(cluster, { etcdCluster: ETCD, timeline: 1 }, [20, 40]);
    // The newest objects are never taken from an index.
    const writer = new SegmentWriter({ rollsUp: false });
    const to = writeTimesMs.length - 1;
    const rows = { bytes: new Uint8Array(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    for (const laterMs of [1000, 2000, 3000])
      await writer.put(
        cluster,
        { description: { etcdCluster: ETCD, timeline: 1, after: to, to, times: [] }, rows },
        new Date(Date.now() + laterMs),
      );
    await forgeIndexes(cluster, (header) => (header.missed === undefined ? [header] : []));
    await expect(restore({ revision: 30 })).rejects.toMatchObject({
      code: expect.stringMatching(/^moment\./) as string,
    });
  });

  it('does not need corrupt indexes', async () => {
    const indexes = [...storage.objects.values()].filter(({ name }) => name.includes('/0-index/'));
    expect(indexes.length).toBeGreaterThan(0);
    for (const { bytes } of indexes) bytes[60]! ^= 1;
    expect(await restore({ time: timeOf(30) })).toMatchObject({ revision: 30 });
  });

  it.each([
    ['header', 40],
    ['rows', -50],
  ])('uses the recent segments of a roll-up with damage in its %s', async (_part, position) => {
    const objects = await listSegmentObjects(cluster);
    for (const { id } of [objects[10]!, objects[100]!]) flipByte(id, position);
    expect(await restore({ time: timeOf(30) })).toMatchObject({ revision: 30 });
    expect(await restore({ time: 'now' })).toMatchObject({ revision: writeTimesMs.length - 1 });
  });

  it('is not listed as possible after a check has found a corrupt header that an index repeats', async () => {
    const { id } = (await listSegmentObjects(cluster))[10]!;
    for (const name of storage.objects.keys())
      if (name.includes(`/0010-${id.slice(0, -8)}`)) storage.lose(name);
    flipByte(id, 40);
    await checkStore(cluster.store, { ring: cluster.ring, report: true });
    const { ranges } = await readRestorePoints(cluster);
    expect(ranges[0]!.to).toBe(12);
  });
});

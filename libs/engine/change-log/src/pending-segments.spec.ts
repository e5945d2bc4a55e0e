import { type WatchedRevision } from '@etcd-kloset/etcd';
import { decodeKeyGroups, type SegmentDescription } from '@etcd-kloset/kloset';
import { crc32c, RevisionRowsBuilder, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { SharedMemoryBudget } from './memory-budget.ts';
import { type Arrival, type PendingSegment } from './pending-segment.ts';
import { PendingSegments } from './pending-segments.ts';

const never = new AbortController().signal;
const from = { etcdCluster: 'c', revision: 10 };

function toRevision(main: number, rowKey: Uint8Array, value: Uint8Array): WatchedRevision {
  const rows = new RevisionRowsBuilder().add(value, rowKey.length === TOMBSTONE_KEY_SIZE).build(main);
  return { revision: BigInt(main), rows };
}

function revision(main: number, value = 'value'): WatchedRevision {
  return toRevision(main, ...encodeRow({ main, key: 'a', value }));
}

const at = (second: number, isLate = false): Arrival => ({ atMs: second * 1000 + 500, isLate });

let pending: PendingSegments;
beforeEach(() => {
  pending = new PendingSegments();
  pending.startChain(from, Promise.resolve(1));
});

function take(): PendingSegment | undefined {
  const first = pending.oldestReadySegment();
  if (first !== undefined) pending.remove(first);
  return first;
}

describe('pending segments', () => {
  it('record one time for each second, and none for revisions that were received late', async () => {
    pending.addRevision(revision(11), at(100, true));
    pending.addRevision(revision(12), at(101));
    pending.addRevision(revision(13), at(101));
    pending.addRevision(revision(14), at(103));
    // The clock was set back.
    pending.addRevision(revision(15), at(90));
    pending.closeOpenSegment();
    expect(await take()!.buildHeader()).toMatchObject({ etcdCluster: 'c', after: 10, to: 11, times: [] });
    expect(await take()!.buildHeader()).toMatchObject({
      etcdCluster: 'c',
      after: 11,
      to: 15,
      before: crc32c(Buffer.concat(encodeRow({ main: 11, key: 'a', value: 'value' }))),
      times: [
        [13, 101],
        [15, 103],
      ],
    });
  });

  it('date the start of a watch no later than the present, after a clock that was ahead has been corrected', async () => {
    const nextYearMs = Date.now() + 365 * 86_400_000;
    pending.recordWatchStart(nextYearMs, 10, nextYearMs);
    const starts: (number | undefined)[] = [];
    for (const main of [11, 12]) {
      pending.addRevision(revision(main), at(100));
      pending.closeOpenSegment();
      starts.push((await take()!.buildHeader()).connectedAt);
    }
    expect(starts[0]).toBeLessThanOrEqual(Date.now());
    expect(starts[1]).toBe(starts[0]);
  });

  describe('with an interval of a minute', () => {
    afterEach(() => jest.restoreAllMocks());

    /** Receives one revision a second, and returns the segments that lateness has closed, followed by the open one. */
    async function receive(
      seconds: number,
      isLate: (second: number) => boolean,
    ): Promise<SegmentDescription[]> {
      const clock = jest.spyOn(performance, 'now');
      pending = new PendingSegments(undefined, undefined, 60_000);
      pending.startChain({ ...from, revision: 0 }, Promise.resolve(1));
      for (let second = 1; second <= seconds; second++) {
        clock.mockImplementation(() => second * 1000);
        pending.addRevision(revision(second), { ...at(second, isLate(second)), notBeforeMs: second * 1000 });
      }
      pending.closeOpenSegment();
      const headers: SegmentDescription[] = [];
      for (let segment = take(); segment !== undefined; segment = take())
        headers.push(await segment.buildHeader());
      return headers;
    }

    it.each([2, 7, 59, 61, 119, 120, 121])(
      'close at most one segment for each interval if every %dth second is late',
      async (period) => {
        const headers = await receive(3600, (second) => second % period === 0);
        expect(headers.length - 1).toBeLessThanOrEqual(60);
      },
    );

    it('separate an isolated late revision, and give up the write times around a repeated one', async () => {
      const headers = await receive(300, (second) => [10, 20, 200].includes(second));
      expect(
        headers.map(({ to, times, writeTimes, notBefore }) => [
          to,
          times.length,
          writeTimes !== '',
          notBefore,
        ]),
      ).toEqual([
        [9, 9, true, undefined],
        [10, 0, false, 10_000],
        [139, 0, false, 11_000],
        [199, 60, true, undefined],
        [200, 0, false, 200_000],
        [300, 100, true, undefined],
      ]);
    });
  });

  it('count every key of a revision whose groups are reduced on the way', async () => {
    const keys = Array.from({ length: 2500 }, (_, index) => `/app/users/${index}/profile`);
    const rows = new RevisionRowsBuilder();
    for (const key of keys) rows.add(encodeRow({ main: 11, key, value: undefined })[1], true);
    pending.addRevision({ revision: 11n, rows: rows.build(11) }, at(100));
    pending.closeOpenSegment();
    const { activity } = await take()!.buildHeader();
    const lowestChecksums = keys
      .map((key) => crc32c(Buffer.from(key)) | 0)
      .sort((a, b) => a - b)
      .slice(0, 32);
    expect(activity!.flatMap(decodeKeyGroups)).toMatchObject([
      {
        name: '/app/users/',
        changes: [[11, -2500]],
        deleted: lowestChecksums.map((checksum) => [11, checksum]),
      },
    ]);
  });

  it('keep no more memory alive than their rows need', () => {
    pending.addRevision(revision(11), at(100));
    pending.addRevision(revision(12), at(101));
    pending.closeOpenSegment();
    const { revisions, rows } = take()!;
    const excessBytes = [...revisions.map((each) => each.rows), rows].map(
      ({ bytes }) => bytes.buffer.byteLength - bytes.length,
    );
    expect(excessBytes).toEqual([0, 0, 0]);
  });

  it('count writes by minute and resource kind, without naming other keys', async () => {
    const keys = [
      '/registry/pods/a/b',
      '/registry/pods/a/c',
      '/registry/example.com/widgets/a',
      '/private/name',
    ];
    for (const [index, key] of keys.entries()) {
      const [rowKey, value] = encodeRow({ main: 11 + index, key, value: index === 1 ? undefined : 'v' });
      pending.addRevision(toRevision(11 + index, rowKey, value), at(61));
    }
    pending.closeOpenSegment();
    expect((await take()!.buildHeader()).activity).toEqual([
      { minute: 1, kind: 'pods', written: 1, deleted: 1, firstDeletion: 12 },
      { minute: 1, kind: 'example.com/widgets', written: 1, deleted: 0, groups: [expect.anything()] },
      { minute: 1, kind: '', written: 1, deleted: 0, groups: [expect.anything()] },
    ]);
  });

  it("count deletions as kubectl names them, with their namespaces, also under a tenant's prefix", async () => {
    const deleted = [
      'services/specs/shop/web',
      'services/endpoints/shop/web',
      'minions/node-1',
      'namespaces/shop',
    ];
    const keys = [...deleted.map((key) => `/tenant-a/${key}`), '/tenant-b/secrets/shop/key', '/locks/1'];
    for (const [index, key] of keys.entries()) {
      const [rowKey, value] = encodeRow({ main: 11 + index, key, value: undefined });
      const rows = toRevision(11 + index, rowKey, value);
      pending.addRevision(rows, at(61), [], Promise.resolve({ isLeaseEnd: key === '/locks/1' }));
    }
    pending.closeOpenSegment();
    const { activity } = await take()!.buildHeader(['/tenant-a/']);
    expect(activity!.map(({ kind, deleted, namespaces }) => [kind, deleted, namespaces])).toEqual([
      ['services', 1, [['shop', 1]]],
      ['endpoints', 1, undefined],
      ['nodes', 1, undefined],
      ['namespaces', 1, [['shop', 1]]],
      ['', 1, undefined],
      ['leased keys', 1, undefined],
    ]);
  });

  it('can be discarded from a gap on', async () => {
    for (const main of [11, 12, 13]) pending.addRevision(revision(main), at(main));
    pending.closeOpenSegment();
    pending.addRevision(revision(14), at(14));
    pending.discardAfter(12);
    expect(await take()!.buildHeader()).toMatchObject({
      after: 10,
      to: 12,
      times: [
        [11, 11],
        [12, 12],
      ],
    });
    expect(take()).toBeUndefined();
  });

  it('are due at once when they are large, and are limited in size', async () => {
    const large = 'x'.repeat(1024 * 1024);
    let main = 10;
    while (!pending.isFull) pending.addRevision(revision(++main, large), at(main));
    expect(main).toBeLessThan(80);
    await pending.waitUntilDueAndCloseSegment(3_600_000, never);
    let isThere = false;
    const budget = pending.waitForSpace(never).then(() => (isThere = true));
    await new Promise(setImmediate);
    expect(isThere).toBe(false);
    const first = take()!;
    await budget;
    expect(first.rows.lengths).toHaveLength(8);
    expect(await pending.oldestReadySegment()!.buildHeader()).toMatchObject({ after: 18, to: 26 });
  });

  it('share a memory budget in which each cluster can use an even share', async () => {
    const large = 'x'.repeat(1000);
    const budget = new SharedMemoryBudget(100_000);
    const [busy, calm] = [new PendingSegments(budget), new PendingSegments(budget)];
    for (const each of [busy, calm]) each.startChain(from, Promise.resolve(1));
    let main = 10;
    const fill = (rows: PendingSegments): number => {
      const before = main;
      while (!rows.isFull) rows.addRevision(revision(++main, large), at(main));
      return main - before;
    };
    expect(fill(busy)).toBeGreaterThan(50);
    expect(fill(calm)).toBeGreaterThan(25);
    busy.closeOpenSegment();
    const isThere = calm.waitForSpace(never);
    busy.remove(busy.oldestReadySegment()!);
    await isThere;
    expect(fill(calm)).toBeGreaterThan(25);
    expect(fill(busy)).toBeGreaterThan(25);
    calm.releaseBudget();
    expect(fill(busy)).toBeGreaterThan(0);
    busy.releaseBudget();
  });
});

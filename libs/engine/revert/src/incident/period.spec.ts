import { clusterByName, encodeKeyGroups, type SegmentOutline } from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore } from '@etcd-kloset/kloset/testing';
import { at, buildCatalog, segment, snapshot } from '../spec-support/build-catalog.ts';
import { mayOutlastBackup, resolveDeletionIncident, resolvePeriod } from './period.ts';

/** A snapshot at revision 10 an hour before noon, and a segment with one write at each of these seconds after noon. */
const withWrites = (...seconds: number[]) => buildCatalog([snapshot(10, -3600)], [segment(10, seconds)]);
/** Revisions 11 and 12 have no times of their own. */
const withLateWrites = () =>
  buildCatalog([snapshot(10, -3600)], [segment(10, [5, 9], { writeTimes: '' }), segment(12, [100, 200])]);

describe('a period with --since', () => {
  it('begins with its first write, however long the cluster was idle before', () => {
    expect(resolvePeriod(withWrites(5, 9), { since: at(0) })).toMatchObject({
      from: 10,
      to: 12,
      start: at(5),
      startsEarly: false,
      warnings: [],
    });
  });

  it('starts early if the times of the writes are unknown', () => {
    expect(resolvePeriod(withLateWrites(), { since: at(0) })).toMatchObject({
      from: 10,
      start: at(-3600),
      startsEarly: true,
      warnings: [expect.stringContaining('begins at 2027-01-01 11:00:00Z')],
    });
  });

  it('does not count a minute, or a period without writes, as early', () => {
    expect(
      [-3540, -3539].map((second) => resolvePeriod(withLateWrites(), { since: at(second) }).startsEarly),
    ).toEqual([false, true]);
    expect(resolvePeriod(withWrites(5), { since: at(900) })).toMatchObject({
      from: 11,
      to: 11,
      startsEarly: false,
      warnings: [],
    });
  });

  it('excludes a write at its start, and includes one at its end', () => {
    expect(resolvePeriod(withWrites(1, 2, 3, 4, 5), { since: at(2), until: at(4) })).toMatchObject({
      from: 12,
      to: 14,
      warnings: [],
    });
  });

  it('ends late if the times of the writes are unknown', () => {
    expect(resolvePeriod(withLateWrites(), { since: at(-3600), until: at(6) })).toMatchObject({
      to: 12,
      warnings: [
        'the times of the writes around 2027-01-01 12:00:06Z are unknown, so the period ends at 2027-01-01 12:00:09Z',
      ],
    });
  });

  it('begins at the first snapshot if the backup is younger', () => {
    const catalog = buildCatalog([snapshot(10, 0, { compactRevision: 3 })], [segment(10, [5])]);
    expect(resolvePeriod(catalog, { since: at(-1) })).toMatchObject({
      from: 10,
      warnings: [
        'the backup does not reach back to 2027-01-01 11:59:59Z, so the period begins at revision 10',
      ],
    });
    expect(resolvePeriod(catalog, {})).toMatchObject({ from: 10, warnings: [] });
  });
});

it('a mistake may outlast the backup unless its period ends within it', () => {
  const requests = [
    { since: at(0) },
    { since: at(0), until: at(10) },
    { since: at(0), until: at(9) },
    { from: 10, to: 12 },
  ];
  expect(requests.map((request) => mayOutlastBackup(resolvePeriod(withWrites(5, 9), request)))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

it('the default period is the last hour that the backup has, without a warning about its start', () => {
  expect(resolvePeriod(withWrites(0, 1, 3600), {})).toMatchObject({ from: 11, to: 13 });
  expect(resolvePeriod(withLateWrites(), {})).toMatchObject({ from: 10, startsEarly: false, warnings: [] });
});

describe('a range of revisions', () => {
  it('may have continued if the backup ends within 30 seconds', () => {
    expect([31, 32].map((last) => resolvePeriod(withWrites(1, last), { from: 10, to: 11 }))).toMatchObject([
      { endOfBackup: at(31), warnings: [] },
      { endOfBackup: undefined },
    ]);
  });

  it.each([
    [9, 11, 9, 'restore-points'],
    [10, 15, 15, 'restore-points'],
    [10, 21, 21, 'It ends at revision 20'],
  ])('%i..%i is refused, because the backup lacks revision %i', (from, to, missing, advice) => {
    const catalog = buildCatalog([snapshot(10, 0), snapshot(20, 60)], [segment(10, [5])]);
    expect(resolvePeriod(catalog, { from: 11, to: 20 })).toMatchObject({ start: at(5) });
    expect(() => resolvePeriod(catalog, { from, to })).toThrow(
      expect.objectContaining({
        code: 'revert.not-stored',
        message: `the backup does not have revision ${missing}`,
        advice: expect.stringContaining(advice) as string,
      }) as Error,
    );
  });

  it('is never taken from an earlier timeline', () => {
    const catalog = withWrites(5);
    const ranges = catalog.ranges.map((range) => ({ ...range, isCurrentTimeline: false }));
    expect(() => resolvePeriod({ ...catalog, ranges }, { from: 10, to: 11 })).toThrow(
      expect.objectContaining({
        code: 'moment.none',
        message: 'the cluster has no restorable snapshot',
      }) as Error,
    );
  });
});

describe("an alert's incident", () => {
  const activity = [
    { minute: +at(0) / 60_000, kind: 'secrets', written: 0, deleted: 30, firstDeletion: 11, keysLeft: 70 },
  ];

  async function resolve(segments: SegmentOutline[], id = 'deletion/2027-01-01T12:00/10/1#1', minKeys = 20) {
    const { store, ring } = await newStore(createMemoryStorage());
    const policy = { minKeys, minPercent: 2, hold: 0, ignoreNamespaces: ['ci-*'] };
    return resolveDeletionIncident(
      clusterByName(store, ring, 'prod'),
      buildCatalog([snapshot(10, -3600)], segments),
      id,
      policy,
    );
  }

  it('ends before the minute after its deletions, and leaves out ignored namespaces', async () => {
    const { from, to, deletions, warnings } = await resolve([
      segment(10, [1, 59.999], { activity }),
      segment(12, [60, 70]),
    ]);
    expect([from, to, deletions!.uidsDeletedByReverts, warnings]).toEqual([10, 12, new Set(), []]);
    expect(['shop', 'ci-7'].map(deletions!.includesNamespace)).toEqual([true, false]);
  });

  it('has the id of all stored deletions, also if its alert has counted fewer', async () => {
    const { deletions } = await resolve([segment(10, [1, 2], { activity })]);
    expect(deletions!.id).toBe('deletion/2027-01-01T12:00/10/0#30');
  });

  it('lasts five minutes if the policy or the revision does not explain it', async () => {
    const segments = [segment(10, [1, 2], { activity }), segment(12, [299.999, 300])];
    expect((await resolve(segments, undefined, 31)).to).toBe(13);
    expect(await resolve(segments, 'deletion/2027-01-01T12:00/11/1#1')).toMatchObject({
      to: 13,
      warnings: [expect.stringContaining('Check the id')],
    });
  });

  it('includes deletions that the follower received after their minute', async () => {
    const groups = encodeKeyGroups([
      { name: 'shop', changes: [[11, -30]], leased: [], created: [], deleted: [] },
    ]);
    const late = segment(10, [500], { activity: [{ ...activity[0]!, groups }], writeTimes: '' });
    expect((await resolve([late])).to).toBe(11);
  });

  it.each(['deletion/2027-01-01T12:00/12/1#1', 'deletion/2027-01-01T13:00/10/1#1'])(
    'is refused if no write matches %s',
    async (id) => {
      await expect(resolve([segment(10, [1, 2])], id)).rejects.toMatchObject({
        code: 'revert.not-stored',
        message: expect.stringContaining(`has no mass deletion ${id}`) as string,
        advice: expect.stringContaining('Check --cluster') as string,
      });
    },
  );
});

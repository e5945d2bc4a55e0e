import { putDamageNote, recordForgetting } from '@etcd-kloset/kloset';
import { listIntactAndRequestedSnapshots } from './resolve-newest-write.ts';
import { resolveRestorePoint } from './resolve-restore-point.ts';
import {
  at,
  CENTURY,
  IMPORTED,
  segment,
  snapshot,
  type SnapshotChanges,
  timeline,
  toMs,
} from './spec-support/outlines.ts';
import { StoredCluster, toDigest } from './spec-support/stored-cluster.ts';
import { measureTimeUncertainty } from './time-uncertainty.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const BACK_UP =
  'If the cluster still runs, `etcd-kloset backup` stores every revision that etcd has not compacted yet.';
const nameInstead = (name: string, second: number): string =>
  `The last snapshot before that time is ${name} of @${second}, with revision 10: name it instead, without a time.`;

const resolveAt = (second: number) =>
  resolveRestorePoint(prod.cluster, { reference: 'latest', cluster: 'prod', time: at(second) });
const listUncertainties = (...seconds: number[]): Promise<(number | undefined)[]> =>
  Promise.all(seconds.map(async (second) => (await resolveAt(second)).at!.uncertaintyMs));

describe('a time that the change log covers', () => {
  it('has no warning, and names the times of its write and the next', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10, 20, 30]);
    const point = await resolveRestorePoint(prod.cluster, {
      reference: 'latest',
      cluster: 'prod',
      time: at(25),
    });
    expect(point).toMatchObject({
      revision: 12,
      at: { revision: 12, written: at(20), next: at(30) },
      warnings: [],
    });
  });

  it('uses the nearest snapshot for `latest`, and otherwise the named one', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [1000]);
    await prod.backUp('B', 11, 2000);
    await prod.follow(11, [3000, 4000]);
    await prod.backUp('C', 13, 5000);
    expect(await prod.resolve({ second: 3500 })).toEqual(['B 12']);
    expect(await prod.resolve({ second: 3500, name: 'A' })).toEqual(['A 12']);
    expect(await prod.resolve({ second: 500 })).toEqual(['A 10']);
  });

  it('can be restored from a forgotten snapshot that is named', async () => {
    await prod.backUp('A', 10, 0);
    const id = await prod.backUp('B', 10, 5);
    await prod.follow(10, [10, 20]);
    await prod.backUp('C', 5, 30, { etcd: { timeline: 2 } });
    await recordForgetting(prod.cluster, [id], 'retention', at(40));
    expect([await prod.resolve({ second: 15, name: 'B' }), await prod.resolve({ second: 15 })]).toEqual([
      ['B 11'],
      ['A 11'],
    ]);
    for (const summary of Object.values(prod.snapshots)) {
      const summaries = await listIntactAndRequestedSnapshots({
        cluster: prod.cluster,
        summary,
        isLatest: false,
      });
      expect(prod.shorten(summaries.map((each) => each.id).join(''))).toBe(summary.id === id ? 'ABC' : 'AC');
    }
  });

  it('belongs to the timeline that was seen last before it, even if that began first', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 5, 20, { etcd: { timeline: 2 } });
    await prod.follow(10, [40, 50], { connectedAt: toMs(30) });
    expect(await prod.resolve({ second: 45 })).toEqual(['A 11']);
  });

  it('reads the change log only from the last backup before it', async () => {
    await prod.backUp('A', 10, 0);
    const oldId = await prod.follow(10, [10]);
    await prod.backUp('B', 11, 9000);
    await prod.follow(11, [9010, 30_000]);
    await prod.backUp('I', 3, 20_000, IMPORTED);
    await prod.backUp('C', 13, 40_000);
    for (const second of [9000, 25_000]) expect((await prod.resolve({ second })).length).toBe(1);
    expect(
      prod.storage.requests.filter((request) => request.startsWith('get') && request.endsWith(oldId)),
    ).toEqual([]);
  });

  it('is dated by the change log from long before the only snapshot that holds its revision', async () => {
    await prod.follow(10, [10, 20]);
    await prod.backUp('A', 12, 9000, { compactRevision: 5 });
    expect(await prod.resolve({ second: 15 })).toEqual(['A 11']);
  });

  it('replays from an older snapshot if the nearest is damaged, and keeps the damaged one if there is no other', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [1000]);
    await prod.backUp('B', 11, 9000);
    await prod.follow(11, [9010, 9020]);
    prod.loseChunk('B');
    expect(await prod.resolve({ second: 9015 })).toEqual(['A 12']);
    prod.loseChunk('A');
    expect(await prod.resolve({ second: 9015 })).toEqual(['B 12']);
  });

  it('warns if the follower was not connected for more than a second', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [100], { connectedAt: toMs(50) });
    expect(await prod.resolve({ second: 1 })).toEqual(['A 10']);
    expect(await prod.resolve({ second: 1.001 })).toEqual([
      'A 10',
      containing('does not show that a follower was watching at @1.001. The cluster was at revision 10'),
    ]);
    expect(await prod.resolve({ second: 50 })).toEqual(['A 10']);
  });

  it('warns if only a later snapshot of the same revision rules out writes without times', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 10, 60);
    await prod.follow(10, [70, 71], { writeTimes: '', seenAt: toMs(0), upToDateAt: undefined });
    expect(await prod.resolve({ second: 30 })).toEqual(['A 10', containing('a restore in between')]);
  });

  it('says how long before the time the next write can have been made', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10, 100], { maxDelay: 2000 });
    await prod.idle(12, 150);
    // A segment of an earlier release has no measured delay.
    await prod.follow(12, [200]);
    expect(await listUncertainties(50, 99, 140, 180, 199)).toEqual([0, 1000, 0, 0, 12_000]);
  });

  it('is refused with both revisions if later writes were received over five seconds late', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [90, 100], { writeTimes: '', notBefore: toMs(20) });
    expect(await listUncertainties(20, 25)).toEqual([0, 5000]);
    expect(await prod.resolve({ second: 25.001 })).toEqual([
      'moment.doubtful',
      'the state at @25.001 is not known: the writes after revision 10 have no exact times',
      'Revision 10 of snapshot A has no later write, but can be up to 5.0 s older. Revision 12 of snapshot A can have later writes.',
    ]);
    await expect(resolveAt(30)).rejects.toMatchObject({
      context: { offeredRevision: 10, laterRevision: 12 },
    });
  });

  it('accepts an uncertain time as the start of a range, and names the revision that it uses', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [90, 100], { writeTimes: '' });
    const request = { reference: 'latest', cluster: 'prod', time: at(30), isStartOfRange: true };
    await expect(resolveAt(30)).rejects.toMatchObject({ code: 'moment.doubtful' });
    expect((await resolveRestorePoint(prod.cluster, request)).warnings).toEqual([
      containing('Revision 10 is used'),
    ]);
  });

  it('offers no damaged snapshot for an uncertain time', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 20, 10);
    await prod.follow(20, [90, 100], { writeTimes: '' });
    prod.loseChunk('B');
    await expect(resolveAt(30)).rejects.toMatchObject({
      context: { offeredSnapshot: prod.snapshots['A']!.id, offeredRevision: 10 },
    });
  });

  it('has no doubt between two observations of the same revision', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 10, 9000);
    expect(await listUncertainties(5000)).toEqual([0]);
  });

  it('is refused while the endpoints may already have led to another etcd', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10, 35]);
    await prod.idle(12, 40, { movedAfter: toMs(20) });
    await prod.backUp('B', 15, 42, { etcd: { clusterId: 'c2', timeline: 2 } });
    expect(await prod.resolve({ second: 19 })).toEqual(['A 11']);
    expect(await prod.resolve({ second: 30 })).toEqual([
      'moment.doubtful',
      containing('the endpoints were moved to another etcd at some time after @20'),
      expect.stringMatching(/^Revision 11 of snapshot A .* Revision 15 of snapshot B/),
    ]);
  });
});

describe('a snapshot of the right revision that was taken after the time', () => {
  const withRows = (name: string, rows: number): SnapshotChanges => ({
    buckets: ['key', name].map((each) => ({
      name: each,
      rows: each === 'key' ? 9 : rows,
      bytes: 0,
      sequence: '0',
    })),
  });
  const attached = (sha256: string): SnapshotChanges => ({
    attachments: [{ name: 'ca.crt', size: 1, mode: 0, sha256, chunks: [] }],
  });

  async function resolveBetween(
    earlier: SnapshotChanges,
    later: SnapshotChanges,
    second = 50,
  ): Promise<string[]> {
    await prod.backUp('A', 10, 0, earlier);
    await prod.follow(10, [10]);
    await prod.backUp('B', 11, 100, later);
    await prod.idle(11, 200);
    return prod.resolve({ second });
  }

  it.each<[string, SnapshotChanges, SnapshotChanges, string]>([
    ['is used without users', withRows('authUsers', 0), {}, 'B'],
    ['is used with the same files', attached('a'), attached('a'), 'B'],
    ['is not used if it has users', {}, withRows('authUsers', 1), 'A'],
    ['is not used if there were roles', withRows('authRoles', 1), {}, 'A'],
    ['is not used with an alarm', {}, { etcd: { alarms: [{ memberId: '1', alarm: 'NOSPACE' }] } }, 'A'],
    ['is not used with another file', attached('a'), attached('b'), 'A'],
    ['is not used with a new file', {}, attached('b'), 'A'],
    ['is used if the earlier one cannot be replayed', { encoding: 'opaque' }, attached('b'), 'B'],
  ])('%s', async (_, earlier, later, base) => {
    expect(await resolveBetween(earlier, later)).toEqual([`${base} 11`]);
  });

  it('gives way to a later one from before the time, which has newer users', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 10, 20, withRows('authUsers', 1));
    await prod.backUp('C', 10, 40, withRows('authUsers', 2));
    await prod.idle(10, 60);
    const points = await Promise.all([10, 30, 50, 'now' as const].map((second) => prod.resolve({ second })));
    expect(points.flat()).toEqual(['A 10', 'B 10', 'C 10', 'C itself']);
    expect(await prod.resolve({ second: 50, name: 'A' })).toEqual(['A 10']);
  });

  it('is used from its own time on', async () => {
    expect(await resolveBetween({}, attached('b'), 100)).toEqual(['B 11']);
  });

  it('is used for an earlier revision that it holds', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10, 90]);
    await prod.backUp('B', 12, 100, { ...attached('b'), compactRevision: 11 });
    expect(await prod.resolve({ second: 50 })).toEqual(['B 11']);
  });
});

describe('a time after the last stored write', () => {
  beforeEach(() => prod.backUp('A', 10, 0));

  it("has a warning until the follower's next segment is due, and is refused afterwards", async () => {
    await prod.follow(10, [10], { nextRecordBy: toMs(70) });
    expect(await prod.resolve({ second: 70 })).toEqual([
      'A 11',
      'the cluster was last seen at revision 11 at @10. If it was written to since, the follower has not stored that yet',
    ]);
    expect(await prod.resolve({ second: 71 })).toEqual([
      'moment.none',
      'no snapshot or change was stored since @71',
      `The last restore point that is known to precede that time is revision 11, written @10. Later writes up to the requested time may be missing. Snapshot A with --revision 11 restores that state. ${BACK_UP}`,
    ]);
  });

  it('says how old the state can be while the follower is on time, and is refused once it is overdue', async () => {
    await prod.idle(10, 20, { nextRecordBy: toMs(300) });
    expect(await listUncertainties(20, 200)).toEqual([0, 180_000]);
    await prod.backUp('B', 12, 250);
    expect(await listUncertainties(200)).toEqual([180_000]);
    prod.clock.now = at(301);
    expect((await prod.resolve({ second: 200 }))[0]).toBe('moment.no-times');
  });

  it('is refused if the follower has died before it', async () => {
    await prod.follow(10, [10], { nextRecordBy: toMs(100) });
    prod.clock.now = at(101);
    expect((await prod.resolve({ second: 15 }))[0]).toBe('A 11');
    expect(await prod.resolve({ second: 50 })).toEqual([
      'moment.doubtful',
      containing('The follower has stored nothing since'),
      containing('Revision 11 of snapshot A'),
    ]);
  });

  it('is refused without a follower, also for a named snapshot', async () => {
    const advice = `${nameInstead('A', 0)} ${BACK_UP}`;
    expect(await prod.resolve({ second: 0 })).toEqual(['A 10']);
    expect(await prod.resolve({ second: 5 })).toEqual([
      'moment.none',
      'no snapshot or change was stored since @5',
      advice,
    ]);
    expect(await prod.resolve({ second: 5, name: 'A' })).toEqual([
      'moment.ahead',
      'snapshot A was taken before that time, at @0, and the change log does not cover the time',
      advice,
    ]);
    await expect(
      resolveRestorePoint(prod.cluster, { reference: 'latest', cluster: 'prod', time: at(5) }),
    ).rejects.toMatchObject({
      context: { snapshot: prod.snapshots['A']!.id, time: at(5).toISOString() },
    });
  });

  it('is refused if later changes have no snapshot', async () => {
    await prod.follow(20, [100], { timeline: 2 });
    expect(await prod.resolve({ second: 50 })).toEqual([
      'moment.ahead',
      '@50 cannot be restored: later changes are stored, but no snapshot leads to them',
      containing(BACK_UP),
    ]);
    expect((await prod.resolve({ second: 100 }))[0]).toBe('moment.none');
  });

  it('of a timeline has a warning for five seconds, and is then refused until the next timeline begins', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    await prod.follow(5, [110, 120], { timeline: 2, connectedAt: toMs(100) });
    const warning =
      'the cluster was last seen at revision 11 at @10, and had another history by @100. Writes in between are not stored';
    expect(await prod.resolve({ second: 15 })).toEqual(['A 11', warning]);
    const refusal = (second: number): string[] => [
      'moment.doubtful',
      `the state at @${second} is not known: ${warning}`,
      expect.stringMatching(/^Revision 11 of snapshot A .* Revision 5 of snapshot B/) as string,
    ];
    expect(await prod.resolve({ second: 16 })).toEqual(refusal(16));
    expect(await prod.resolve({ second: 115 })).toEqual(['B 6']);
    expect(await prod.resolve({ second: 99, name: 'A' })).toEqual(refusal(99));
    expect((await prod.resolve({ second: 100, name: 'A' }))[0]).toBe('moment.ahead');
  });

  it('of a timeline lasts until the first sign of another one, which an import is not', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('I', 3, 20, IMPORTED);
    await prod.follow(4, [80], { timeline: 2, connectedAt: toMs(70) });
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    expect(await prod.resolve({ second: 12 })).toEqual(['A 11', containing('had another history by @80.')]);
  });

  it('is accepted although an earlier timeline has a segment that is dated in the future', async () => {
    await prod.idle(10, CENTURY, { connectedAt: toMs(CENTURY) });
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    await prod.follow(5, [110], { timeline: 2, connectedAt: toMs(100), nextRecordBy: toMs(300) });
    expect(await prod.resolve({ second: 150 })).toEqual(['B 6', containing('has not stored that yet')]);
  });

  it('of a timeline without a change log is refused', async () => {
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    expect((await prod.resolve({ second: 50 }))[0]).toBe('moment.no-times');
  });

  it.each([
    ['c1', 'had another history', []],
    ['c2', 'another cluster had its name', [containing('prod may refer to two clusters')]],
  ])(
    'before the doubtful backup of etcd %s has a warning, and a time after it is refused',
    async (clusterId, change, warnings) => {
      await prod.backUp('B', 1, 100, {
        lastUnambiguousId: prod.snapshots['A']!.id,
        etcd: { clusterId, timeline: 2 },
      });
      expect((await prod.resolve({ second: 50 }))[2]).toBe(
        'Revision 10 of snapshot A has no later write, but can be up to 50.0 s older.',
      );
      expect(await prod.resolve({ second: 5 })).toEqual([
        'A 10',
        ...warnings,
        containing(`at @0, and ${change} by @100.`),
      ]);
      expect((await prod.resolve({ second: 100 }))[0]).toBe('snapshot.ambiguous');
      expect((await prod.resolve({ second: 100, name: 'B' }))[0]).toBe('B 1');
    },
  );
});

it('a time before all snapshots is refused with the oldest intact one', async () => {
  for (const [index, name] of ['A', 'B', 'C'].entries())
    await prod.backUp(name, 10 * (index + 1), 10 * (index + 1));
  await putDamageNote(prod.cluster, { type: 'damaged', objects: [toDigest('A')] }, at(40));
  expect(await prod.resolve({ second: 5 })).toEqual([
    'moment.no-times',
    '@5 is before the oldest restore point of prod with a known time',
    expect.stringMatching(
      /^The oldest snapshot is B of @20: name it instead, without a time\. If it holds earlier revisions/,
    ),
  ]);
});

describe('a time between two snapshots', () => {
  const refusal = (cause: string) => [
    'moment.no-times',
    'the change log does not cover that time, and snapshot B holds no write times',
    expect.stringMatching(new RegExp(`${cause}.* Use --revision N`)) as string,
  ];

  it('is refused with the reason why the change log lacks it', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('I', 15, 60, IMPORTED);
    await prod.backUp('B', 20, 100);
    expect(await prod.resolve({ second: 70 })).toEqual(
      refusal(
        `^${nameInstead('A', 0)} Revision 20 of snapshot B can have later writes. The store has no change log`,
      ),
    );
    expect(await prod.resolve({ second: 70, name: 'B' })).toEqual(refusal('The store has no change log'));
    expect((await prod.resolve({ second: 50 }))[1]).toContain('snapshot I holds no write times');
    await prod.follow(1, [-9000]);
    expect(await prod.resolve({ second: 70 })).toEqual(refusal('The follower was not running then'));
  });

  it('is refused if the clocks disagreed about the later one', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 20, 100, { clockOffsetMs: -40_000 });
    expect(await prod.resolve({ second: 60 })).toEqual([
      'moment.no-times',
      "@60 cannot be restored, because the clocks disagreed: snapshot B was taken at @60 by the store's clock, but at @100 by its host's clock",
      `${nameInstead('A', 0)} If the store's clock was right, name snapshot B without a time.`,
    ]);
    expect((await prod.resolve({ second: 59 }))[1]).toContain('snapshot B holds no write times');
    expect((await prod.resolve({ second: 100 }))[2]).toContain(
      'Revision 20 of snapshot B has no later write, but can be up to 40.0 s older',
    );
  });
});

describe('a time in a damaged part of the change log', () => {
  it('is refused with the damage and the last restore point before it', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10]);
    prod.loseSegment(await prod.follow(11, [20, 30]));
    await prod.follow(13, [40, 50]);
    const refusal = (second: number, written: string): string[] => [
      'moment.ahead',
      `@${second} cannot be restored: the part of the change log with revisions 12 to 13 is missing`,
      expect.stringMatching(
        `is revision 11${written}\\. .* Snapshot A with --revision 11 .* shows how to repair the change log\\.$`,
      ) as string,
    ];
    expect(await prod.resolve({ second: 25 })).toEqual(refusal(25, ', written @10'));
    expect(await prod.resolve({ second: 45 })).toEqual(refusal(45, ''));
    expect(await prod.resolve({ second: 5 })).toEqual(['A 10']);
    await prod.backUp('B', 15, 60);
    expect((await prod.resolve({ second: 70 }))[0]).toBe('moment.none');
  });
});

describe('an imported file', () => {
  it('serves its own time, but never displaces the running cluster', async () => {
    await prod.backUp('I', 99, -50, IMPORTED);
    await prod.backUp('A', 10, 0);
    await prod.backUp('J', 98, 50, IMPORTED);
    await prod.follow(10, [100], { connectedAt: toMs(60) });
    expect(await prod.resolve({ second: -50 })).toEqual(['I 99']);
    expect((await prod.resolve({ second: -20 }))[0]).toBe('moment.no-times');
    expect((await prod.resolve({ second: 50 }))[0]).toBe('A 10');
    expect(await prod.resolve({ second: 50, name: 'J' })).toEqual(['J 98']);
  });

  it('that may be from another cluster must be named', async () => {
    await prod.backUp('J', 5, 50, {
      ...IMPORTED,
      lastUnambiguousId: await prod.backUp('I', 99, 0, IMPORTED),
    });
    expect((await prod.resolve({ second: 50 })).slice(0, 2)).toEqual([
      'moment.none',
      'no snapshot or change was stored since @50',
    ]);
    expect((await prod.resolve({ second: 20 }))[0]).toBe('moment.none');
    expect((await prod.resolve({ second: 50, name: 'J' }))[0]).toBe('J 5');
  });
});

it('a snapshot of an earlier revision that is dated after a time does not make that time certain', () => {
  const stored = timeline([snapshot(10, 0), snapshot(11, 300)], [segment(10, [10, 20])]);
  expect(measureTimeUncertainty(stored, 12, at(100)).unobservedMs).toBe(80_000);
});

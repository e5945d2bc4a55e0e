import { putDamageNote, recordForgetting } from '@etcd-kloset/kloset';
import { listIntactAndRequestedSnapshots } from './resolve-newest-write.ts';
import { resolveRestorePoint } from './resolve-restore-point.ts';
import { at, IMPORTED, type SnapshotChanges, toMs } from './spec-support/outlines.ts';
import { StoredCluster, toDigest } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const BACK_UP =
  'If the cluster still runs, `etcd-kloset backup` stores every revision that etcd has not compacted yet.';
const nameInstead = (name: string, second: number): string =>
  `The last snapshot before that time is ${name} of @${second}: name it instead, without a time.`;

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

  it('warns about writes that were received late, also if a rollback may have happened by then', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [90, 100], { writeTimes: '', seenAt: toMs(20), upToDateAt: undefined });
    await prod.backUp('I', 5, 110, IMPORTED);
    const warning = (second: number, states: string): string[] => [
      'A 10',
      `the write times around @${second} are uncertain: the cluster was ${states}. Revision 10 is used, because it includes no later write`,
    ];
    expect(await prod.resolve({ second: 30 })).toEqual(warning(30, 'between revisions 10 and 12 then'));
    await prod.backUp('B', 8, 200, { etcd: { timeline: 2 } });
    expect(await prod.resolve({ second: 20 })).toEqual(warning(20, 'between revisions 10 and 12 then'));
    expect(await prod.resolve({ second: 30 })).toEqual(
      warning(30, 'at revision 10 or a later one then, or already on timeline 3'),
    );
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
      `The last restore point that is known to precede that time is revision 11, written @10. Later writes up to the requested time may be missing. Snapshot A with --time now restores that state. ${BACK_UP}`,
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

  it('of a timeline has a warning until the next timeline begins', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    await prod.follow(5, [110, 120], { timeline: 2, connectedAt: toMs(100) });
    const warning =
      'the cluster was last seen at revision 11 at @10, and had another history by @100. Writes in between are not stored';
    expect(await prod.resolve({ second: 50 })).toEqual(['A 11', warning]);
    expect(await prod.resolve({ second: 115 })).toEqual(['B 6']);
    expect(await prod.resolve({ second: 99, name: 'A' })).toEqual(['A 11', warning]);
    expect((await prod.resolve({ second: 100, name: 'A' }))[0]).toBe('moment.ahead');
  });

  it('of a timeline lasts until the first sign of another one, which an import is not', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('I', 3, 20, IMPORTED);
    await prod.follow(4, [80], { timeline: 2, connectedAt: toMs(70) });
    await prod.backUp('B', 5, 100, { etcd: { timeline: 2 } });
    expect(await prod.resolve({ second: 50 })).toEqual(['A 11', containing('had another history by @80.')]);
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
      expect(await prod.resolve({ second: 50 })).toEqual([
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
      refusal(`^${nameInstead('A', 0)} The store has no change log`),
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
    expect((await prod.resolve({ second: 100 }))[0]).toBe('B 20');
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
        `is revision 11${written}\\. .* Snapshot A with --time now .* shows how to repair the change log\\.$`,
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

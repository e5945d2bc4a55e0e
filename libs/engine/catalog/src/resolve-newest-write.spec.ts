import { ACCESS_ENTRY, appendJournalEntry } from '@etcd-kloset/kloset';
import { requireRevisionInSnapshot } from '@etcd-kloset/restore';
import { findNewestWriteAfterSnapshot, readChangeLogState } from './change-log-state.ts';
import { findKnownDamagedIds } from './known-damage.ts';
import { findNamedSnapshot, resolveRestorePoint } from './resolve-restore-point.ts';
import { readRestorePoints } from './restore-point-catalog.ts';
import { at, IMPORTED, snapshot, toMs } from './spec-support/outlines.ts';
import { StoredCluster } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
let firstId: string;
beforeEach(async () => {
  prod = await StoredCluster.create();
  firstId = await prod.backUp('A', 10, 0);
});

const containing = (text: string): string => expect.stringContaining(text) as string;
/** Without a name, it also tests that `latest` means the same with and without the time `now`. */
async function resolveNow(name?: string): Promise<string[]> {
  const result = await prod.resolve({ second: 'now', ...(name !== undefined && { name }) });
  if (name === undefined) expect(await prod.resolve({})).toEqual(result);
  return result;
}
const refusal = (revision: number, reason: string, offer: string): string[] => [
  'moment.doubtful',
  `the writes after revision ${revision} cannot be restored: ${reason}`,
  containing(`name snapshot ${offer}.`),
];
const findNewestWrite = (name: string) =>
  findNewestWriteAfterSnapshot({ cluster: prod.cluster, summary: prod.snapshots[name]! });
const readState = (name: string) => readChangeLogState(prod.cluster, prod.snapshots[name]!);
const resolveTime = async () =>
  (await resolveRestorePoint(prod.cluster, { reference: 'latest', cluster: 'prod', time: 'now' })).at;

describe('the newest write', () => {
  it('is the latest snapshot itself if nothing follows it', async () => {
    expect([await resolveNow(), await findNewestWrite('A')]).toEqual([['A itself'], undefined]);
    expect(await readState('A')).toEqual({ revision: 10, time: at(0), damage: [] });
  });

  it('is the end of the change log, from any snapshot of the timeline', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 11, 20);
    await prod.follow(11, [30]);
    await prod.follow(12, [40]);
    expect([await resolveNow(), await resolveNow('A')]).toEqual([['B 13'], ['A 13']]);
    expect(await resolveTime()).toEqual({ revision: 13, written: at(40), followerSeenAt: at(40) });
    for (const name of ['A', 'B'])
      expect(await findNewestWrite(name)).toEqual({ revision: 13, time: at(40) });
  });

  it('is found after snapshots that a wrong clock has dated later than it', async () => {
    await prod.backUp('B', 10, 230);
    await prod.backUp('C', 10, 240);
    await prod.backUp('D', 10, 20);
    await prod.follow(10, [30]);
    await prod.idle(11, 300);
    expect((await resolveNow())[0]).toMatch(/ 11$/);
  });

  it('has the time of the last of many segments', async () => {
    for (const index of [0, 1, 2]) await prod.follow(10 + index, [10 + index]);
    expect(await readState('A')).toMatchObject({ revision: 13, time: at(12) });
  });

  it('keeps its own time in a later snapshot and after heartbeats', async () => {
    await prod.follow(10, [5]);
    await prod.follow(11, [10]);
    await prod.backUp('B', 12, 20);
    await prod.idle(12, 30);
    expect([await resolveNow(), await resolveTime()]).toEqual([
      ['B itself'],
      { revision: 12, written: at(10), followerSeenAt: at(30) },
    ]);
    expect(await findNewestWrite('B')).toBeUndefined();
  });

  it('belongs to the timeline of a named snapshot, without a warning about later timelines', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 5, 20, { etcd: { timeline: 2 } });
    await prod.follow(5, [30], { timeline: 2 });
    await prod.follow(1, [40], { timeline: 3 });
    expect([await resolveNow('A'), await findNewestWrite('A')]).toEqual([
      ['A 11'],
      { revision: 11, time: at(10) },
    ]);
    expect(await resolveNow('B')).toEqual(
      refusal(6, 'the newest changes belong to a timeline that has no snapshot', 'B with revision 6'),
    );
  });

  it('is refused after a data loss, also behind a later import', async () => {
    await prod.backUp('B', 1, 20, { lastUnambiguousId: firstId, etcd: { timeline: 2 } });
    expect((await resolveNow())[0]).toBe('snapshot.ambiguous');
    await prod.backUp('I', 50, 30, IMPORTED);
    expect((await resolveNow())[0]).toBe('snapshot.ambiguous');
    expect(await resolveNow('B')).toEqual(['B itself', containing('etcd lost its data')]);
  });

  it('may have been undone if etcd was last seen before it', async () => {
    await prod.follow(10, [10, 20], { upToDateAt: undefined, seenAt: toMs(-5), connectedAt: toMs(-10) });
    expect(await resolveNow()).toEqual([
      'A 12',
      'etcd was last seen at revision 10. The later revisions up to 12 may have been undone since',
    ]);
  });
});

describe('stored changes that cannot be restored', () => {
  it.each<[string, () => Promise<unknown>, number, number]>([
    ['the change log has a gap after revision 11', () => prod.follow(13, [40]), 14, 40],
    [
      'the newest changes belong to a timeline that has no snapshot',
      () => prod.follow(3, [40], { timeline: 2 }),
      4,
      40,
    ],
    [
      "the change log after revision 11 differs from etcd's data",
      async () => [await prod.follow(11, [20, 30]), await prod.idle(13, 40, { missed: [11, 14] })],
      13,
      30,
    ],
    [
      'the part of the change log with revision 12 is missing',
      async () => {
        prod.loseSegment(await prod.follow(11, [20]));
        await prod.follow(12, [40]);
      },
      13,
      40,
    ],
    [
      'the part of the change log with revision 12 is corrupt',
      async () => {
        prod.corruptSegment(await prod.follow(11, [20]), 'header');
        await prod.follow(12, [40]);
      },
      13,
      40,
    ],
    [
      'the part of the change log after revision 11 is corrupt',
      async () => prod.corruptSegment(await prod.follow(11, [20]), 'header'),
      11,
      10,
    ],
    [
      'a follower whose clock had stopped has stored changes of another history, so etcd may have been reverted to that history',
      () => prod.follow(3, [-5], { timeline: 2, connectedAt: toMs(50) }),
      11,
      10,
    ],
  ])('are reported everywhere: %s', async (unusable, damage, revision, second) => {
    await prod.follow(10, [10]);
    await damage();
    expect(await resolveNow()).toEqual(refusal(11, unusable, 'A with revision 11'));
    expect(await prod.resolve({ name: 'A', revision: 11 })).toEqual(['A 11']);
    expect(await readState('A')).toMatchObject({ revision: 11, time: at(10), unusable });
    expect(await findNewestWrite('A')).toEqual({ revision, time: at(second), unusable });
  });

  it('are reported for a snapshot that is the newest restore point, and for no snapshot after the damage', async () => {
    prod.corruptSegment(await prod.follow(10, [10]), 'header');
    expect(await findNewestWrite('A')).toEqual({
      revision: 10,
      time: at(0),
      unusable: containing('after revision 10 is corrupt'),
    });
    await prod.follow(11, [20]);
    await prod.backUp('B', 12, 30);
    expect([await resolveNow(), await findNewestWrite('A'), (await readState('B')).damage]).toEqual([
      ['B itself'],
      undefined,
      [],
    ]);
  });

  it('include corrupt rows, unless another follower has stored the same revisions', async () => {
    await prod.follow(10, [10]);
    prod.corruptSegment(await prod.follow(11, [20]), 'rows');
    expect(await resolveNow()).toEqual(
      refusal(11, 'the part of the change log with revision 12 is corrupt', 'A with revision 11'),
    );
    await prod.follow(11, [21]);
    expect(await resolveNow()).toEqual(['A 12']);
  });
});

describe('a damaged latest snapshot', () => {
  it('is bypassed through the change log without a warning', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 11, 9000);
    prod.loseChunk('B');
    expect(await resolveNow()).toEqual(['A 11']);
    prod.loseChunk('A');
    expect(await resolveNow()).toEqual(['B itself']);
  });

  it('causes a refusal if it has newer writes', async () => {
    await prod.backUp('B', 11, 20);
    prod.loseChunk('B');
    expect(await resolveNow()).toEqual(
      refusal(10, 'snapshot B has revision 11, but an object that it needs is missing or corrupt', 'A'),
    );
  });

  it('with an unreadable record causes a refusal, until the change log has passed it', async () => {
    await prod.backUp('B', 11, 20);
    await prod.backUp('C', 12, 30);
    prod.corruptRecord('C');
    expect(await resolveNow()).toEqual(refusal(11, 'the record of snapshot C cannot be read', 'B'));
    await prod.follow(11, [25, 40]);
    expect(await resolveNow()).toEqual(['B 13', 'the record of the latest snapshot, C, cannot be read']);
  });

  it('causes a refusal behind a later import too', async () => {
    await prod.backUp('B', 11, 20);
    await prod.backUp('C', 12, 30);
    await prod.backUp('I', 11, 40, IMPORTED);
    for (const name of ['A', 'C']) prod.corruptRecord(name);
    expect(await resolveNow()).toEqual(refusal(11, 'the record of snapshot C cannot be read', 'B'));
  });
});

describe('a snapshot of a member that was cut off', () => {
  it('does not hide a higher revision of its timeline, however often it is taken', async () => {
    await prod.backUp('B', 30, 20, { compactRevision: 0, etcd: { linkedRevision: 10 } });
    for (const [name, second] of [
      ['C', 4000],
      ['D', 8000],
    ] as const) {
      await prod.backUp(name, 10, second, { proof: 'unproven', etcd: { linkedRevision: 10 } });
      expect(await resolveNow()).toEqual(['B itself', containing('etcd was last seen at revision 10')]);
    }
    expect(await prod.resolve({ name: 'D' })).toEqual(['D itself']);
  });

  it('does not hide a change log that had ended long before it', async () => {
    await prod.follow(10, [10, 20, 30]);
    for (const [name, second] of [
      ['B', 40_000],
      ['C', 80_000],
    ] as const) {
      await prod.backUp(name, 11, second, { proof: 'unproven', etcd: { linkedRevision: 11 } });
      expect((await resolveNow())[0]).toBe('A 13');
    }
  });
});

it('the follower was last seen no earlier than the newest write that it has stored', async () => {
  await prod.follow(10, [10], { upToDateAt: undefined });
  expect(await resolveTime()).toEqual({ revision: 11, written: at(10), followerSeenAt: at(10) });
});

it('revision 0 is refused without a claim of a compaction', () => {
  expect(() => requireRevisionInSnapshot(prod.snapshots['A']!, 0)).toThrow("etcd's revisions begin at 1");
});

describe('a snapshot whose members disagreed', () => {
  const disagreement = (...answers: boolean[]) => ({
    proof: 'mismatch' as const,
    proofReason: 'the members differ',
    hashKV: answers.map((equal, index) => ({
      member: `m${index}`,
      memberId: `${index}`,
      revision: 12,
      compactRevision: 0,
      hash: Number(equal),
      equal,
      source: index === 0,
    })),
  });

  it('is `latest` if a majority has confirmed it', async () => {
    await prod.backUp('B', 12, 20, disagreement(true, true, false));
    expect(await resolveNow()).toEqual(['B itself']);
  });

  it.each([[[true, false, false]], [[true, false]]])(
    'must be named after the answers %j',
    async (answers) => {
      await prod.backUp('B', 12, 20, disagreement(...answers));
      expect(await resolveNow()).toEqual(
        refusal(10, 'snapshot B has revision 12, but the members differ', 'A'),
      );
      expect(await prod.resolve({ revision: 12 })).toEqual([
        'moment.doubtful',
        'only snapshot B has revision 12, and the members differ',
        'To use that data anyway, name snapshot B with revision 12.',
      ]);
      expect(await prod.resolve({ name: 'B' })).toEqual(['B itself']);
    },
  );

  it('is bypassed through the change log, for a revision and a time too', async () => {
    await prod.follow(10, [5, 10]);
    await prod.backUp('B', 12, 20, disagreement(true, false, false));
    await prod.follow(12, [30, 40]);
    expect([
      await resolveNow(),
      await prod.resolve({ revision: 12 }),
      await prod.resolve({ second: 35 }),
    ]).toEqual([['A 14'], ['A 12'], ['A 13']]);
  });

  it('is in no restore range, from which `revert` takes its states', async () => {
    await prod.follow(10, [5]);
    await prod.backUp('B', 12, 20, { ...disagreement(true, false, false), compactRevision: 10 });
    const { ranges } = await readRestorePoints(prod.cluster);
    expect(ranges).toMatchObject([{ from: 10, to: 11, snapshots: [{ id: firstId }] }]);
  });

  it('is offered if it is the only one', async () => {
    prod = await StoredCluster.create();
    await prod.backUp('B', 12, 20, disagreement(true, false, false));
    expect((await resolveNow())[2]).toBe('To use that data anyway, name snapshot B.');
  });
});

describe('the data of an undone recovery', () => {
  const undo = async (second: number): Promise<void> => {
    prod.clock.now = at(second);
    await appendJournalEntry(prod.cluster, ACCESS_ENTRY, {
      action: 'recover',
      detail: 'undo',
      undoneEtcdCluster: 'c2',
    });
  };
  const recovered = { etcd: { clusterId: 'c2', timeline: 2 } };

  it('is passed over, with its change log, until the next backup', async () => {
    await prod.follow(10, [10]);
    await prod.backUp('B', 1010, 1000, recovered);
    await prod.follow(1010, [1010], { etcdCluster: 'c2', timeline: 2, connectedAt: toMs(1001) });
    expect(await resolveNow()).toEqual(['B 1011']);
    await undo(2000);
    expect(await resolveNow()).toEqual(['A 11', containing('B, is not used, because the recovery')]);
    expect(await resolveNow('B')).toEqual(['B 1011']);
    await prod.backUp('C', 2011, 2010, { etcd: { clusterId: 'c3', timeline: 3 } });
    expect(await resolveNow()).toEqual(['C itself']);
  });

  it('is offered if the store has nothing else', async () => {
    prod = await StoredCluster.create();
    await prod.backUp('B', 1010, 1000, recovered);
    await undo(2000);
    expect((await resolveNow())[2]).toBe('To use that data anyway, name snapshot B.');
  });
});

describe('an imported file that is the latest snapshot', () => {
  it('is not `latest` if its revision is lower, but can be named', async () => {
    await prod.backUp('I', 5, 20, IMPORTED);
    await prod.backUp('J', 6, 30, IMPORTED);
    expect(await prod.resolve({})).toEqual(['A itself', containing('the imported file J has a later time')]);
    expect(await prod.resolve({ name: 'J' })).toEqual(['J itself']);
  });

  it('is refused without a backup of the cluster, if an earlier file has a higher revision', async () => {
    prod = await StoredCluster.create();
    await prod.backUp('I', 81, 20, IMPORTED);
    await prod.backUp('J', 61, 30, IMPORTED);
    expect(await resolveNow()).toEqual([
      'moment.doubtful',
      containing('J has the latest time'),
      'To use the higher revision, name snapshot I.',
    ]);
    await prod.backUp('K', 81, 40, IMPORTED);
    expect(await resolveNow()).toEqual(['K itself']);
  });

  it('has the newest write if its revision is higher too', async () => {
    await prod.backUp('I', 11, 20, IMPORTED);
    expect(await resolveNow()).toEqual([
      'I itself',
      'the newest stored write is in the imported file I. The last backup of the running cluster is A',
    ]);
    expect([await resolveTime(), await findNewestWrite('I')]).toEqual([
      { revision: 11, written: at(20) },
      undefined,
    ]);
  });

  it('is passed over if it may be from another cluster, and refused if there is no backup', async () => {
    await prod.backUp('I', 10, 20, { ...IMPORTED, lastUnambiguousId: firstId });
    expect(await resolveNow()).toEqual(['A itself']);
    prod = await StoredCluster.create();
    await prod.backUp('J', 5, 30, {
      ...IMPORTED,
      lastUnambiguousId: await prod.backUp('I', 9, 20, IMPORTED),
    });
    expect([(await resolveNow())[0], (await prod.resolve({ revision: 5 }))[0]]).toEqual([
      'snapshot.ambiguous',
      'snapshot.ambiguous',
    ]);
  });

  it('is only mentioned if its revision is lower, and not once the cluster was seen later', async () => {
    await prod.backUp('I', 9, 20, IMPORTED);
    expect(await resolveNow()).toEqual([
      'A itself',
      'the imported file I has a later time, but nothing shows that it has newer writes. Name it to restore it',
    ]);
    expect(await findNewestWrite('I')).toEqual({ revision: 10, time: at(0) });
    await prod.follow(10, [20]);
    expect([await resolveNow(), await findNewestWrite('I')]).toEqual([
      ['A 11'],
      { revision: 11, time: at(20) },
    ]);
  });

  it.each([
    [7, undefined],
    [8, { revision: 11, time: at(10) }],
  ])(
    'leaves out no write if its last row has the checksum of the last backup: %i',
    async (lastRowCrc, newestWrite) => {
      await prod.backUp('B', 11, 10, { lastRowCrc: 7 });
      await prod.backUp('I', 11, 20, { ...IMPORTED, lastRowCrc });
      expect([await resolveNow(), await findNewestWrite('I')]).toEqual([['B itself'], newestWrite]);
    },
  );

  it('leaves out nothing if there is no other snapshot, except changes that have lost theirs', async () => {
    prod = await StoredCluster.create();
    expect(await readChangeLogState(prod.cluster, snapshot(7, 5, IMPORTED))).toEqual({
      revision: 7,
      time: at(5),
      damage: [],
    });
    await prod.backUp('I', 9, 20, IMPORTED);
    expect([await prod.resolve({}), await resolveNow(), await findNewestWrite('I')]).toEqual([
      ['I itself'],
      ['I itself'],
      undefined,
    ]);
    await prod.follow(10, [5]);
    await prod.follow(11, [10]);
    expect(await findNewestWrite('I')).toEqual({
      revision: 12,
      time: at(10),
      unusable: containing('no snapshot'),
    });
  });
});

describe('a name that another cluster has used too', () => {
  it('is a warning for every restore point of `latest`', async () => {
    await prod.backUp('B', 11, 20, { contestedBy: firstId });
    const warning = containing(
      'another cluster was also backed up as prod, last in snapshot A. Make sure that you mean the cluster of snapshot B (',
    );
    expect([await prod.resolve({}), await resolveNow(), await prod.resolve({ name: 'B' })]).toEqual([
      ['B itself', warning],
      ['B itself', warning],
      ['B itself'],
    ]);
    await prod.backUp('I', 11, 30, IMPORTED);
    expect(await resolveNow()).toEqual(['B itself', warning]);
  });
});

it('an unknown cluster is refused with the names that exist', async () => {
  const { store, ring } = prod.cluster;
  await expect(findNamedSnapshot(store, ring, 'latest', 'prd')).rejects.toMatchObject({
    advice: containing('prod'),
  });
  await expect(findNamedSnapshot(store, ring, '2001', 'prod')).rejects.toThrow('2001');
});

it('the catalog finds a lost chunk of the newest of many snapshots, although no check has recorded it', async () => {
  await prod.backUp('B', 11, 10);
  const newestId = await prod.backUp('C', 12, 20);
  prod.loseChunk('C');
  const { timelines } = (await readRestorePoints(prod.cluster)).history;
  expect([...(await findKnownDamagedIds(prod.cluster, timelines, undefined))]).toEqual([newestId]);
});

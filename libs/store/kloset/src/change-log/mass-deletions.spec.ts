import { findMassDeletions } from './mass-deletions.ts';
import { type SegmentActivity } from './segment-schema.ts';

const POLICY = { minKeys: 20, minPercent: 2 };
const cluster = (rows: number) => [
  { time: new Date(0).toISOString(), rows: { total: rows, new: 0 }, etcd: {} },
];

/** One segment per minute. Minute N holds the revisions from 1000 × N + 1, and its deletions start at 1000 × N + 500. */
function changeLog(
  minutes: readonly Readonly<Record<string, number>>[],
  extra: readonly SegmentActivity[] = [],
) {
  return minutes.map((deletions, minute) => ({
    etcdCluster: 'a',
    timeline: 1,
    after: 1000 * minute,
    to: 1000 * (minute + 1),
    activity: [
      { minute, kind: 'leases', written: 100, deleted: 0 },
      ...Object.entries(deletions).map(([kind, deleted]) => ({
        minute,
        kind,
        written: 0,
        deleted,
        firstDeletion: 1000 * minute + 500,
      })),
      ...extra.filter((entry) => entry.minute === minute),
    ],
  }));
}
const repeat = (count: number, deletions = {}) => Array.from({ length: count }, () => deletions);

describe('findMassDeletions', () => {
  it('reports one incident across minutes, with its counts by kind and the revision before it', () => {
    const log = changeLog([
      ...repeat(20),
      { secrets: 2, pods: 90 },
      { secrets: 60, '': 5 },
      { namespaces: 1 },
      ...repeat(5),
    ]);
    expect(findMassDeletions(log, cluster(1000), POLICY)).toEqual([
      {
        since: new Date(20 * 60_000),
        until: new Date(23 * 60_000),
        revisionBefore: 20_499,
        deleted: 68,
        kinds: { secrets: 62, 'other keys': 5, namespaces: 1 },
      },
    ]);
  });

  it.each([
    [true, 'the revision before it', 3, { timeline: 2, revision: 20_499 }, undefined],
    [false, 'its first revision', 3, { timeline: 2, revision: 20_500 }, undefined],
    [true, 'an earlier timeline', 3, { timeline: 1, revision: 90_000 }, undefined],
    [false, 'a later timeline', 4, { timeline: 3, revision: 5 }, undefined],
    [true, 'an older imported file', 3, { revision: 5 }, undefined],
    [false, 'the start of its own timeline', 2, { timeline: 1, revision: 5 }, undefined],
    [false, 'the revision before it, in another cluster', 3, { timeline: 2, revision: 20_499 }, 'earlier'],
  ])(
    'counts a deletion as restored (%s) by a restore to %s',
    (isRestored, _, timeline, restoredTo, lastUnambiguousId) => {
      const log = changeLog([...repeat(20), { secrets: 60 }]).map((segment) => ({ ...segment, timeline: 2 }));
      const snapshots = cluster(1000).map((each) => ({
        ...each,
        etcd: { timeline },
        restoredTo,
        lastUnambiguousId,
      }));
      expect(findMassDeletions(log, snapshots, POLICY).map((each) => each.isRestored === true)).toEqual([
        isRestored,
      ]);
    },
  );

  it('puts the restore point before the update that marked the namespace for deletion', () => {
    const marked = { minute: 19, kind: 'namespaces', written: 1, deleted: 0, firstUpdate: 19_990 };
    const log = changeLog([...repeat(20), { secrets: 60 }], [marked]);
    expect(findMassDeletions(log, cluster(1000), POLICY)).toMatchObject([{ revisionBefore: 19_989 }]);
  });

  it('does not move the restore point back to an unrelated deletion', () => {
    const log = changeLog([...repeat(17), { configmaps: 1 }, {}, {}, { secrets: 60 }]);
    expect(findMassDeletions(log, cluster(1000), POLICY)).toMatchObject([
      { deleted: 60, revisionBefore: 20_499 },
    ]);
  });

  it('ignores routine kinds, small numbers and small shares', () => {
    const find = (deletions: Record<string, number>, rows: number) =>
      findMassDeletions(changeLog([deletions]), cluster(rows), POLICY);
    expect(find({ events: 5000, pods: 800, leases: 100, jobs: 300 }, 10_000)).toEqual([]);
    expect([find({ secrets: 19 }, 30), find({ secrets: 20 }, 30)].map(({ length }) => length)).toEqual([
      0, 1,
    ]);
    expect(
      [find({ secrets: 199 }, 10_000), find({ secrets: 200 }, 10_000)].map(({ length }) => length),
    ).toEqual([0, 1]);
  });

  it('discounts a steady deletion rate, such as that of locks, and still sees a spike above it', () => {
    const find = (log: ReturnType<typeof changeLog>) => findMassDeletions(log, cluster(1000), POLICY);
    expect(find(changeLog(repeat(60, { '': 5 })))).toEqual([]);
    expect(find(changeLog([...repeat(40, { '': 5 }), { '': 400 }, ...repeat(9, { '': 5 })]))).toMatchObject([
      { deleted: 400 },
    ]);
  });

  it('counts revisions once that two followers have stored', () => {
    const log = changeLog([{ secrets: 15 }]);
    expect(findMassDeletions([...log, ...log], cluster(100), POLICY)).toEqual([]);
  });
});

describe('a deleted namespace', () => {
  const marked = (minute: number, name: string): SegmentActivity => ({
    minute,
    kind: 'namespaces',
    written: 1,
    deleted: 0,
    firstUpdate: 1000 * minute + 100,
    terminating: [name],
  });
  const deleted = (minute: number, kind: string, name: string, count = 1): SegmentActivity => ({
    minute,
    kind,
    written: 0,
    deleted: count,
    firstDeletion: 1000 * minute + 500,
    namespaces: [[name, count]],
  });
  const find = (entries: SegmentActivity[], ignoreNamespaces: string[] = []) =>
    findMassDeletions(changeLog(repeat(60), entries), cluster(100_000), { ...POLICY, ignoreNamespaces });

  it('is one incident whatever its size, with the same restore point from its marker to its removal', () => {
    const steps = [marked(10, 'shop'), deleted(11, 'secrets', 'shop', 2), deleted(14, 'namespaces', 'shop')];
    for (const count of [1, 2, 3])
      expect(find(steps.slice(0, count))).toMatchObject([
        { deletedNamespaces: ['shop'], revisionBefore: 10_099 },
      ]);
    expect(find(steps)).toMatchObject([{ kinds: { secrets: 2, namespaces: 1 }, namespaces: ['shop'] }]);
  });

  it('is not reported again when a finalizer lets it go, but when its successor is deleted', () => {
    const log = [
      marked(10, 'shop'),
      marked(30, 'shop'),
      deleted(40, 'namespaces', 'shop'),
      marked(50, 'shop'),
    ];
    expect(find(log).map(({ revisionBefore }) => revisionBefore)).toEqual([10_099, 50_099]);
  });

  it('has its own restore point in the minute after another one', () => {
    expect(find([marked(10, 'shop'), marked(11, 'blog')])).toMatchObject([
      { deletedNamespaces: ['shop'], revisionBefore: 10_099 },
      { deletedNamespaces: ['blog'], revisionBefore: 11_099 },
    ]);
  });

  it('begins with its first deleted object if the marker is encrypted', () => {
    const hidden = { ...marked(9, 'shop'), terminating: undefined };
    const log = [hidden, deleted(10, 'secrets', 'shop'), deleted(11, 'namespaces', 'shop')];
    expect(find(log)).toMatchObject([{ deletedNamespaces: ['shop'], deleted: 2, revisionBefore: 9099 }]);
  });

  it('is ignored with all its objects if it matches a pattern', () => {
    const log = [marked(10, 'ci-7'), deleted(10, 'secrets', 'ci-7', 5000), deleted(11, 'namespaces', 'ci-7')];
    expect([find(log, ['ci-*']).length, find(log, ['ci']).length]).toEqual([0, 1]);
  });
});

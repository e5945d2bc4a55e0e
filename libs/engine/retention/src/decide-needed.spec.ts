import {
  DEFAULT_MAX_KEEP_FOR_MS,
  DEFAULT_POLICY,
  EXTRA_BASE_LABELS,
  KlosetStoreError,
  MASS_DELETION_LOOKBACK_MS,
  newBackdatedId,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { createIntervalLookup } from './applied-policy.ts';
import { decideNeeded, type Needed } from './decide-needed.ts';
import { listDueCopies } from './due-copies.ts';
import { type Decisions, type History, type HistorySnapshot, type RetentionPolicy } from './history.ts';
import {
  at,
  census,
  decisions,
  entry,
  history,
  idAt,
  segment,
  snapshot,
  type SnapshotChanges,
  storedPolicy,
  TICK,
  toHour,
  toMs,
} from './spec-support/build-history.ts';

const EXPIRED = { state: 'expired' } as const;
const RELEASED = { state: 'released' } as const;
const UNVERIFIED = { proof: 'unproven' } as const;

/** By default, it is hour 100, and the rules keep nothing. */
function decide(
  of: History | HistorySnapshot[],
  policy: Partial<RetentionPolicy> = {},
  changes: Partial<Decisions> = {},
  hour = 100,
): Needed {
  return decideNeeded(
    Array.isArray(of) ? history(of) : of,
    { ...DEFAULT_POLICY, retention: {}, ...policy },
    decisions(changes),
    at(hour),
  );
}

/** The reasons by the hour of each kept snapshot. */
function listReasons(...args: Parameters<typeof decide>): Record<number, string> {
  return Object.fromEntries(
    [...decide(...args).snapshots].map(([id, reasons]) => [toHour(id), reasons.join()]),
  );
}

const NEWEST = 'newest,newest-proven';

describe('whatever the rules say, retention keeps', () => {
  it.each<[string, SnapshotChanges, Record<number, string>]>([
    ['unverified', UNVERIFIED, { 2: 'newest-proven', 3: 'newest' }],
    ['incomplete', { isIncomplete: true }, { 2: NEWEST, 3: 'newest' }],
    ['unreadable', { isUnreadable: true }, { 2: NEWEST, 3: 'newest,unreadable' }],
    ['from a retired key', { hasRetiredKey: true }, { 2: NEWEST, 3: 'newest,ended-keys' }],
    ['forgotten', EXPIRED, { 2: NEWEST, 3: 'newest' }],
    ['an extra base', { labels: EXTRA_BASE_LABELS }, { 2: 'newest-proven', 3: NEWEST }],
  ])('the newest usable snapshots beside one that is %s', (_, changes, expected) => {
    expect(listReasons([snapshot(1), snapshot(2), snapshot(3, changes)])).toEqual(expected);
  });

  it.each<SnapshotChanges>([{ isUnreadable: true }, { hasRetiredKey: true }])(
    'the snapshot that the next backup builds on, even if it is incomplete, beside one with %j',
    (changes) => {
      const snapshots = [snapshot(1), snapshot(2, { isIncomplete: true }), snapshot(3, changes)];
      expect(listReasons(snapshots)[2]).toBe('newest');
    },
  );

  it('the highest revision of the timeline beside the snapshot of a member that was cut off', () => {
    const snapshots = [1, 9, 5].map((revision, index) => snapshot(index + 1, { ...UNVERIFIED, revision }));
    expect(listReasons(snapshots)).toEqual({ 2: 'newest', 3: 'newest' });
  });

  it('the snapshot that `latest` means, and never a backdated one as the newest', () => {
    expect(listReasons(history([snapshot(1), snapshot(2)], undefined, { latestId: idAt(1) }))).toEqual({
      1: 'newest',
      2: NEWEST,
    });
    expect(decide([snapshot(1, { id: newBackdatedId(at(1)), isIncomplete: true })]).snapshots.size).toBe(0);
    expect(listReasons([snapshot(2, UNVERIFIED), snapshot(1, UNVERIFIED)])).toEqual({ 2: 'newest' });
  });

  it('the last verified snapshot even if it was released, and the last one that is not known to be damaged', () => {
    expect(listReasons([snapshot(1, RELEASED), snapshot(2, UNVERIFIED)])).toEqual({
      1: 'newest-proven',
      2: 'newest',
    });
    const damaged = history([snapshot(1), snapshot(2, UNVERIFIED), snapshot(3)], undefined, {
      damagedIds: new Set([idAt(3)]),
    });
    expect([listReasons(damaged), [...decide(damaged).trustedIds]]).toEqual([
      { 1: 'newest-proven', 3: NEWEST },
      [idAt(1)],
    ]);
    expect(decide([snapshot(1, UNVERIFIED)]).trustedIds.size).toBe(0);
  });

  it('a listed snapshot until its last pin ends, and while a copy is awaited', () => {
    const pins = new Map(
      [1, 2, 3].map((hour) => [
        idAt(hour),
        [50, hour === 1 ? 100 : 100 + TICK].map((until) => ({
          signer: 'owner' as const,
          untilMs: toMs(until),
        })),
      ]),
    );
    const snapshots = [snapshot(1), snapshot(2), snapshot(3, EXPIRED), snapshot(4), snapshot(5)];
    expect(listReasons(snapshots, {}, { pins, awaitedIds: new Set([idAt(3), idAt(4)]) })).toEqual({
      2: 'pinned',
      4: 'not-copied',
      5: NEWEST,
    });
  });

  it('a snapshot that is dated more than ten minutes ahead, which displaces no other', () => {
    const listAt = (hour: number): string[] =>
      Object.values(
        listReasons([snapshot(1), snapshot(2), snapshot(3)], { retention: { last: 1 } }, {}, hour),
      );
    expect([listAt(3 - 1 / 6), listAt(3 - 1 / 6 - TICK)]).toEqual([
      [`${NEWEST},last`],
      ['last', `${NEWEST},future`],
    ]);
  });

  it.each([
    [undefined, 5 * HOUR_MS, 5],
    [3 * HOUR_MS, 5 * HOUR_MS, 3],
    [9 * HOUR_MS, 5 * HOUR_MS, 5],
    [undefined, 2 * DEFAULT_MAX_KEEP_FOR_MS, DEFAULT_MAX_KEEP_FOR_MS / HOUR_MS],
  ])(
    "a requested backup for its lifetime, up to the policy's limit of %s ms: %i ms",
    (maxKeepForMs, keepForMs, hours) => {
      const snapshots = [snapshot(1, { ...EXPIRED, keepForMs }), snapshot(2)];
      expect(
        [hours - TICK, hours].map((age) => listReasons(snapshots, { maxKeepForMs }, {}, 1 + age)[1]),
      ).toEqual(['requested', undefined]);
    },
  );
});

describe('the rules', () => {
  it.each<[string, SnapshotChanges, number]>([
    ['an expired snapshot', EXPIRED, 2],
    ['an expired snapshot whose record is unreadable', { ...EXPIRED, isUnreadable: true }, 2],
    ['no released snapshot', RELEASED, 1],
    ['no listed snapshot whose record is unreadable', { isUnreadable: true }, 1],
    ['no snapshot from a retired key', { hasRetiredKey: true }, 1],
    ['no snapshot that was dated in the future', { arrived: at(1.5) }, 1],
  ])('count %s', (_, changes, hour) => {
    const reasons = listReasons([snapshot(1), snapshot(2, changes), snapshot(3)], { retention: { last: 2 } });
    expect([1, 2].filter((each) => reasons[each]?.includes('last'))).toEqual([hour]);
  });

  it('apply only to the snapshots with all given labels, and keep the other listed ones', () => {
    const labels = { team: 'a', env: 'b' };
    const snapshots = [
      snapshot(1, { labels }),
      snapshot(2, { labels }),
      snapshot(3, { labels: { team: 'a' } }),
      snapshot(4, EXPIRED),
      snapshot(5),
    ];
    expect(listReasons(snapshots, { retention: { last: 1 }, labels })).toEqual({
      2: 'last',
      3: 'policy',
      5: NEWEST,
    });
    expect(listReasons(snapshots, { retention: undefined })).toEqual({
      1: 'policy',
      2: 'policy',
      3: 'policy',
      5: NEWEST,
    });
  });

  it("keep an incomplete snapshot only under the owner's signature", () => {
    const snapshots = [snapshot(1), snapshot(1.5, { isIncomplete: true }), snapshot(2)];
    const keeps = (signer: 'owner' | 'keeper'): boolean =>
      1.5 in listReasons(snapshots, { retention: { hourly: 2 } }, { stored: storedPolicy([0, {}, signer]) });
    expect([keeps('owner'), keeps('keeper')]).toEqual([true, false]);
  });

  it('judge each snapshot by the interval that the policy had at its time', () => {
    const stored = storedPolicy([1, { snapshotIntervalMs: 1 }], [2, {}], [3, { snapshotIntervalMs: 3 }]);
    const getIntervalMs = createIntervalLookup(stored, { ...DEFAULT_POLICY, snapshotIntervalMs: 9 });
    expect([1 - TICK, 1, 2 - TICK, 2, 3].map((hour) => getIntervalMs(at(hour)))).toEqual([9, 1, 1, 9, 9]);
  });
});

describe('a doubt about the policy keeps more', () => {
  const snapshots = [
    snapshot(1, RELEASED),
    snapshot(2, EXPIRED),
    snapshot(3, EXPIRED),
    snapshot(4),
    snapshot(20),
  ];

  it('if an entry is unreadable, with the whole change log', () => {
    const rejected = [{ ...entry(0, 'owner', {}), error: new KlosetStoreError('object.missing', 'missing') }];
    const changes = { stored: { ...storedPolicy(), rejected } };
    expect(listReasons(snapshots, {}, changes)).toEqual({
      2: 'policy',
      3: 'policy',
      4: 'policy',
      20: NEWEST,
    });
    expect(decide(snapshots, {}, changes).changeLog).toMatchObject({
      sinceMs: -Infinity,
      arrivedSinceMs: -Infinity,
    });
  });

  it('if it is the first one, except for what was forgotten before it', () => {
    const forgottenAt = new Map([
      [idAt(2), at(10 - 1 / 3600)],
      [idAt(3), at(10 - 1 / 3600 + TICK)],
    ]);
    const first = (hour: number): Partial<RetentionPolicy> => ({
      recoveryWindowMs: HOUR_MS,
      beforeFirstPolicy: { until: at(hour), recoveryWindowMs: 5 * HOUR_MS },
    });
    expect(listReasons(snapshots, first(10), { forgottenAt })).toEqual({
      3: 'policy',
      4: 'policy',
      20: NEWEST,
    });
    expect(listReasons(snapshots, first(2))).toEqual({ 20: NEWEST });
    expect([10, 2].map((hour) => decide(snapshots, first(hour)).windowStartMs)).toEqual([95, 99].map(toMs));
  });
});

describe('an incident', () => {
  const snapshots = [
    snapshot(1, EXPIRED),
    snapshot(2, census(100)),
    snapshot(3, { ...EXPIRED, ...census(100) }),
    snapshot(4, census(100)),
    snapshot(5, census(1)),
    ...[6, 7, 8, 9].map((hour) => snapshot(hour, census(1))),
  ];

  it('holds what was listed or promised at its time, and nothing later', () => {
    expect(listReasons(snapshots, { retention: { last: 3 } })).toMatchObject({
      2: 'held',
      3: 'held',
      4: 'held',
      5: 'held',
      7: 'last',
    });
    expect(Object.keys(listReasons(snapshots, { retention: { last: 1 } }))).toEqual(['2', '4', '5', '9']);
    expect(listReasons(snapshots, { retention: undefined })).toMatchObject({
      1: 'held',
      3: 'held',
      6: 'policy',
    });
  });

  it('holds its evidence, unless that was released or is gone', () => {
    const overrides = [entry(1, 'keeper', { kind: 'forgotten' as const, snapshots: [2, 3, 4].map(idAt) })];
    expect(
      listReasons(
        [snapshot(2, EXPIRED), snapshot(3, RELEASED), snapshot(5)],
        {},
        { overrides, stored: storedPolicy([0, {}]) },
      ),
    ).toEqual({ 2: 'held', 5: NEWEST });
  });

  it.each([
    ['the hour of the segment that continues the last write before it', segment(6.5, 40, 60), 7],
    ['its own hour if the next segment follows a gap', segment(6.5, 41, 60), 6],
    ['its own hour if only a retraction follows', segment(6.5, 40, 40, { missed: [30, 40] }), 6],
  ])('holds the change log of its own window up to %s', (_, next, endHour) => {
    const { changeLog, windowStartMs } = decide(
      history([...snapshots, snapshot(90, census(1))], [segment(2.5, 20, 30), next]),
      { recoveryWindowMs: 2 * HOUR_MS },
    );
    expect([windowStartMs, changeLog]).toMatchObject([
      toMs(3 - TICK),
      {
        sinceMs: toMs(2 - 1 / 12),
        arrivedSinceMs: toMs(98),
        gaps: [{ afterMs: toMs(endHour), beforeMs: toMs(90 - 1 / 12) }],
      },
    ]);
  });

  it('leaves no gap before a window that its own overlaps', () => {
    expect(decide(history(snapshots, []), { recoveryWindowMs: 2 * HOUR_MS }, {}, 8).changeLog.gaps).toEqual(
      [],
    );
  });
});

describe('the change log', () => {
  it.each([2, 30])(
    'is needed for a window of %i hours, from five minutes before its base snapshot',
    (hours) => {
      const snapshots = [snapshot(100 - hours - 1), snapshot(100 - hours), snapshot(100 - hours + TICK)];
      expect(decide(snapshots, { recoveryWindowMs: hours * HOUR_MS }).changeLog).toMatchObject({
        sinceMs: toMs(100 - hours - 1 / 12),
        arrivedSinceMs: toMs(100 - hours),
      });
    },
  );

  it("is needed from before a mass deletion until the policy's hold ends, and not at all with a window of zero", () => {
    const deleted = history([snapshot(1)], undefined, { massDeletionTimes: [at(50)] });
    const policy = {
      recoveryWindowMs: HOUR_MS,
      massDeletion: { ...DEFAULT_POLICY.massDeletion, hold: 20 * HOUR_MS },
    };
    const end = 70 + MASS_DELETION_LOOKBACK_MS / HOUR_MS;
    expect([end, end + TICK].map((hour) => decide(deleted, policy, {}, hour).windowStartMs)).toEqual([
      toMs(50) - MASS_DELETION_LOOKBACK_MS,
      toMs(end + TICK - 1),
    ]);
    expect(decide(deleted, { ...policy, recoveryWindowMs: 0 }, {}, 60).changeLog).toMatchObject({
      sinceMs: Infinity,
      arrivedSinceMs: Infinity,
    });
  });

  it.each<[string, HistorySnapshot[], number]>([
    ['the oldest listed snapshot', [snapshot(30, EXPIRED), snapshot(40), snapshot(50)], toMs(16)],
    ['a needed snapshot that is hidden', [snapshot(30, EXPIRED), snapshot(50, UNVERIFIED)], toMs(6)],
    [
      'the arrival of a snapshot from a clock that was ahead',
      [snapshot(50, { arrived: at(49.9) })],
      toMs(25.9),
    ],
    ['all time, if a record is unreadable', [snapshot(40, { isUnreadable: true }), snapshot(50)], -Infinity],
    ['all time, if there is no snapshot', [], -Infinity],
  ])('has no base snapshot a day before %s', (_, snapshots, orphanedBeforeMs) => {
    expect(decide(snapshots).changeLog.orphanedBeforeMs).toBe(orphanedBeforeMs);
  });

  it('promises the revisions that the needed snapshots and segments reach', () => {
    const stored = history(
      [snapshot(1), snapshot(2, { revision: 20 }), snapshot(3, { revision: 25 })],
      [segment(1.5, 10, 20), segment(2.5, 20, 25), segment(3.5, 25, 40)],
    );
    const list = (policy: Partial<RetentionPolicy>): string[] =>
      decide(stored, { recoveryWindowMs: 2 * HOUR_MS, ...policy }, {}, 4)
        .listRestorePoints()
        .map(({ from, to }) => `${from}..${to}`);
    expect([list({}), list({ retention: undefined })]).toEqual([['20..40'], ['10..10', '20..40']]);
    expect(decide([snapshot(1)]).listRestorePoints()).toEqual([]);
  });
});

describe('the copies that are due', () => {
  const list = (
    targetHours: number[],
    policy: Partial<RetentionPolicy>,
    options: Parameters<typeof listDueCopies>[4] = {},
  ): number[] =>
    [
      ...listDueCopies(
        [1, 2, 3, 4].map(idAt),
        targetHours.map(idAt),
        { ...DEFAULT_POLICY, ...policy },
        (id) => snapshot(toHour(id), id === idAt(4) ? UNVERIFIED : {}).summary,
        { now: at(5), ...options },
      ),
    ].map(toHour);

  it("are the missing ones that the target's rules would keep among its own", () => {
    expect([
      list([2], {}),
      list([], { retention: { last: 1 } }),
      list([3, 4.5], { retention: { last: 1 } }),
    ]).toEqual([[1, 3, 4], [3, 4], []]);
  });

  it("include the snapshots of the target's window and its base, if there is a change log", () => {
    const policy = { retention: { last: 1 }, recoveryWindowMs: 2.5 * HOUR_MS };
    expect([list([], policy, { hasChangeLog: true }), list([], policy)]).toEqual([
      [2, 3, 4],
      [3, 4],
    ]);
  });
});

import {
  type Confirmation,
  findKeyLosses,
  type KeyRole,
  MASS_DELETION_LOOKBACK_MS,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type Decisions, type HistorySnapshot } from './history.ts';
import { type Incident } from './incident.ts';
import { findIncidents, getConfirmationEffect } from './incidents.ts';
import { findAnomaly } from './review.ts';
import { isDeletionConfirmedAsKeyLoss, isKeyLossConfirmed } from './same-incident.ts';
import {
  at,
  census,
  decisions,
  entry,
  ETCD,
  history,
  idAt,
  snapshot,
  type SnapshotChanges,
  storedPolicy,
  TICK,
} from './spec-support/build-history.ts';

const find = (snapshots: HistorySnapshot[], changes: Partial<Decisions> = {}): Incident[] =>
  findIncidents(history(snapshots, undefined, { latestId: snapshots.at(-1)?.id }), decisions(changes), {});
const listKinds = (...args: Parameters<typeof find>): string[] => find(...args).map(({ kind }) => kind);

const ORDINARY = { isViolation: false, needsOwner: false, isSilenced: false };
const OWNED = { stored: storedPolicy([0, {}]) };
const LOSS = [snapshot(1, census(100)), snapshot(2, census(10))];
const FUTURE = [snapshot(5, { arrived: at(1) })];
const onTimeline = (timeline: number): SnapshotChanges => ({ etcd: { ...ETCD, timeline } });

describe('a loss of most keys', () => {
  it('names the snapshots on both sides', () => {
    const message = `${idAt(2)} has 10 keys; ${idAt(1)}, the one before it, had 100`;
    expect(find(LOSS)).toEqual([
      {
        id: `key-loss/${idAt(2)}`,
        kind: 'key-loss',
        time: at(2),
        message,
        snapshots: [],
        evidenceIds: [idAt(1), idAt(2)],
        ...ORDINARY,
      },
    ]);
    const restored = {
      revision: 5,
      live: 100,
      durable: 100,
      namespaces: [['shop', 100]] as [string, number][],
      folders: [],
    };
    expect(find([snapshot(2, { keys: { ...census(10).keys!, restored } })])[0]!.message).toContain(
      '; the restored cluster had 100',
    );
  });

  it.each<[string, SnapshotChanges, SnapshotChanges, string[]]>([
    ['is forgotten', {}, { state: 'expired' }, []],
    ['has a retired key', {}, { hasRetiredKey: true }, []],
    ['is from a restored cluster', {}, { ...onTimeline(2), restoredFrom: 'x' }, []],
    ['is from a cluster that was restored earlier', {}, { restoredFrom: 'x' }, ['key-loss']],
    ['is from a rolled-back cluster', {}, onTimeline(2), ['key-loss']],
    ['is from another cluster', {}, { lastUnambiguousId: idAt(1) }, ['new-cluster']],
    ['is from a declared new cluster', {}, { newClusterAfter: idAt(1) }, ['new-cluster']],
    ['follows one of another cluster', { lastUnambiguousId: idAt(0) }, {}, []],
  ])('in a snapshot that %s', (_, before, after, kinds) => {
    expect(
      listKinds([snapshot(1, { ...census(100), ...before }), snapshot(2, { ...census(10), ...after })]),
    ).toEqual(kinds);
  });

  it.each<[string, number, SnapshotChanges, boolean]>([
    ['has half of the keys on a later timeline', 3, { ...onTimeline(2), ...census(50) }, true],
    ['has fewer', 3, { ...onTimeline(2), ...census(49) }, false],
    ['has them on the same timeline', 3, census(100), false],
    ['has no timeline', 3, { ...census(100), etcd: { members: [], alarms: [] } }, false],
    ['has no census', 3, onTimeline(2), false],
    [
      'has them, but may be another cluster',
      3,
      { ...onTimeline(2), ...census(100), lastUnambiguousId: idAt(2) },
      false,
    ],
    ['had them before', 0, { ...onTimeline(2), ...census(100) }, false],
    [
      'records a restore to before the loss',
      3,
      { ...onTimeline(2), ...census(10), restoredTo: { timeline: 1, revision: 10 } },
      true,
    ],
    [
      'records a restore to after it',
      3,
      { ...onTimeline(2), ...census(10), restoredTo: { timeline: 1, revision: 11 } },
      false,
    ],
  ])('is over or not if a snapshot %s', (_, hour, changes, isOver) => {
    expect(
      listKinds([...LOSS, snapshot(hour, changes)].sort((a, b) => +a.time - +b.time)).includes('key-loss'),
    ).toBe(!isOver);
  });
});

it('a loss after a snapshot without a census is not ended by the number of keys', () => {
  const lost = snapshot(2, { keys: { ...census(10).keys!, parentLive: 100 } });
  expect(listKinds([snapshot(1), lost, snapshot(3, { ...onTimeline(2), ...census(100) })])).toEqual([
    'key-loss',
  ]);
});

describe('a change of cluster', () => {
  const doubtful = (hour: number): HistorySnapshot =>
    snapshot(hour, { lastUnambiguousId: idAt(1), ...onTimeline(2) });
  const incident = {
    id: `new-cluster/${idAt(1)}`,
    kind: 'new-cluster',
    time: at(2),
    message: `${idAt(2)} does not continue the cluster of ${idAt(1)}`,
    ...ORDINARY,
  };

  it('begins with the first doubtful snapshot, and ends when the cluster has its data again', () => {
    expect(find([snapshot(1), doubtful(2), doubtful(3)])).toEqual([
      { ...incident, snapshots: [], evidenceIds: [idAt(1), idAt(2)] },
    ]);
    expect(find([snapshot(1), doubtful(2), snapshot(3)])).toEqual([]);
  });

  it("that was declared names the new cluster's snapshots, until its first one is released", () => {
    const declared = snapshot(3, { newClusterAfter: idAt(1), ...onTimeline(2) });
    const others = [
      doubtful(5),
      snapshot(6),
      snapshot(7, { etcd: { ...ETCD, clusterId: 'c2', timeline: 2 } }),
    ];
    expect(
      find([snapshot(1, onTimeline(2)), doubtful(2), declared, snapshot(4, onTimeline(2)), ...others]),
    ).toEqual([{ ...incident, snapshots: [idAt(3), idAt(4)], evidenceIds: [idAt(1), idAt(3)] }]);
    expect([
      find([{ ...declared, state: 'expired' }]),
      find([{ ...declared, state: 'released' }]),
    ]).toMatchObject([[{ time: at(3) }], []]);
  });
});

it("a snapshot from the future is a violation only under the owner's policy, until it is released", () => {
  const incident = {
    id: `wrong-time/${idAt(5)}`,
    kind: 'wrong-time',
    time: at(1),
    snapshots: [idAt(5)],
    evidenceIds: [idAt(5)],
  };
  expect(find(FUTURE)).toEqual([
    {
      ...incident,
      ...ORDINARY,
      message: `${idAt(5)} is dated in the future: it was stored at 2026-01-01T01:00:00.000Z`,
    },
  ]);
  expect(find(FUTURE, OWNED)).toMatchObject([
    {
      ...incident,
      isViolation: true,
      message: `At 2026-01-01T01:00:00.000Z, a writer key stored ${idAt(5)}, which is dated in the future.`,
    },
  ]);
  expect(find([{ ...FUTURE[0]!, state: 'released' }])).toEqual([]);
});

it('incidents are listed oldest first, and the first unconfirmed one about snapshots is the anomaly', () => {
  const overrides = [entry(0.5, 'keeper', { kind: 'recovery-window' as const })];
  const incidents = find([...LOSS, snapshot(5, { ...census(10), arrived: at(1) })], { ...OWNED, overrides });
  expect(incidents.map(({ kind }) => kind)).toEqual(['recovery-window', 'wrong-time', 'key-loss']);
  expect([
    findAnomaly(incidents),
    findAnomaly(incidents.toSpliced(1, 1)),
    findAnomaly([{ ...incidents[2]!, isSilenced: true }]),
  ]).toEqual([
    { code: 'retention.wrong-time', message: incidents[1]!.message, snapshot: idAt(5) },
    { code: 'retention.collapse', message: incidents[2]!.message, snapshot: idAt(2) },
    undefined,
  ]);
});

describe('a confirmation', () => {
  const describeState = (incidents: Incident[]): string =>
    incidents.map(({ isSilenced }) => (isSilenced ? 'silenced' : 'open')).join() || 'closed';
  const confirm = (
    signer: KeyRole,
    changes: Partial<Confirmation> = {},
  ): Pick<Decisions, 'confirmations'> => ({
    confirmations: [{ signer, incidents: [`key-loss/${idAt(2)}`, `wrong-time/${idAt(5)}`], ...changes }],
  });

  it.each<[string, Decisions['stored'], string]>([
    ['no policy', storedPolicy(), 'closed'],
    ["a maintenance key's policy", storedPolicy([0, {}, 'keeper']), 'closed'],
    ["the owner's policy", storedPolicy([2 - TICK, {}]), 'silenced'],
    [
      'a policy that the owner signed only at the incident',
      storedPolicy([0, {}, 'keeper'], [2, {}]),
      'closed',
    ],
    ['a policy that the owner has delegated again', storedPolicy([0, {}], [3, {}, 'keeper']), 'closed'],
    [
      'a policy that was only delegated then',
      {
        ...OWNED.stored,
        history: [{ ...entry(0, 'owner', {}), policy: undefined }, ...storedPolicy([3, {}]).history],
      },
      'closed',
    ],
  ])('by a maintenance key under %s', (_, stored, state) => {
    const roles: KeyRole[] = ['owner', 'keeper', 'writer'];
    expect(roles.map((signer) => describeState(find(LOSS, { stored, ...confirm(signer) })))).toEqual([
      'closed',
      state,
      'silenced',
    ]);
    expect(roles.map((role) => getConfirmationEffect(role, find(LOSS, { stored })[0]!))).toEqual([
      'close',
      state === 'closed' ? 'close' : 'silence',
      'silence',
    ]);
  });

  it('by a weaker key has no effect on a violation, or a second time', () => {
    const [violation] = find(FUTURE, { ...OWNED, ...confirm('keeper') });
    expect(describeState([violation!])).toBe('open');
    const incidents = [
      violation!,
      { ...violation!, needsOwner: false },
      find(LOSS, { ...OWNED, ...confirm('keeper') })[0]!,
    ];
    expect(incidents.map((each) => getConfirmationEffect('keeper', each))).toEqual(['none', 'none', 'none']);
  });

  it('from release 0.4 covers the incidents up to its time, or only those about snapshots', () => {
    const overrides = [entry(0.5, 'keeper', { kind: 'recovery-window' as const })];
    const list = (hour: number, onlySnapshots?: boolean): string[] =>
      listKinds([...LOSS, snapshot(5, { ...census(10), arrived: at(1) })], {
        ...OWNED,
        overrides,
        confirmations: [
          { signer: 'owner', incidents: [] },
          { signer: 'owner', incidents: [], until: at(hour), onlySnapshots },
        ],
      });
    expect([list(2), list(2 - TICK), list(2, true)]).toEqual([[], ['key-loss'], ['recovery-window']]);
  });
});

describe('a loss of keys and a mass deletion', () => {
  const [loss] = findKeyLosses(
    [snapshot(10, census(100)), snapshot(20, census(10))].map(({ summary }) => summary!),
  );
  const earliest = 10 - MASS_DELETION_LOOKBACK_MS / HOUR_MS;
  const deletion = (hour: number, revision: number, extent = '1#80'): string =>
    `deletion/${at(hour).toISOString().slice(0, 16)}/${revision}/${extent}`;

  it.each<[string, string[], boolean]>([
    ['the loss, at a snapshot in between', [`key-loss/${idAt(15)}`], true],
    ['losses at other snapshots', [`key-loss/${idAt(10)}`, `key-loss/${idAt(21)}`], false],
    ['a new cluster after its first snapshot', [`new-cluster/${idAt(10)}`], true],
    ['other new clusters', [`new-cluster/${idAt(9)}`, `new-cluster/${idAt(20)}`], false],
    [
      'other kinds of incident',
      [`wrong-time/${idAt(15)}`, deletion(15, 150).replace('deletion', 'other')],
      false,
    ],
    ['a deletion that leaves no loss of most keys', [deletion(20, 199)], true],
    ['a deletion that began just before the first snapshot', [deletion(earliest, 99)], true],
    [
      'deletions at other times or revisions',
      [deletion(earliest - 1 / 60, 98), deletion(20 + 1 / 60, 199), deletion(15, 200)],
      false,
    ],
    ['a smaller deletion, even twice', [deletion(15, 150, '1#79'), deletion(15, 150, '1#40')], false],
    ['a deletion that has grown', [deletion(15, 150), deletion(15, 150, '1#40')], true],
    ['two deletions that add up', [deletion(15, 150, '1#40'), deletion(16, 160, '1#40')], true],
    ['a deletion from before its size was recorded', [deletion(15, 150, '1')], true],
  ])('the loss is confirmed or not by %s', (_, ids, isConfirmed) => {
    expect(isKeyLossConfirmed(loss!, ids)).toBe(isConfirmed);
    expect(
      listKinds([snapshot(10, census(100)), snapshot(20, census(10))], {
        confirmations: [{ signer: 'owner', incidents: ids }],
      }),
    ).toHaveLength(isConfirmed ? 0 : 1);
  });

  it.each([
    [5, earliest, true],
    [5, earliest - TICK, false],
    [20, 20 + 1 / 60, true],
    [20, 20 + 1 / 60 + TICK, false],
    [20 + TICK, undefined, false],
    [15, undefined, true],
  ])('a deletion from hour %f to %f is part of the confirmed loss: %s', (since, until, isPart) => {
    const period = {
      since: at(since).toISOString(),
      until: until === undefined ? undefined : at(until).toISOString(),
    };
    expect(isDeletionConfirmedAsKeyLoss(period, ['other', `key-loss/${idAt(20)}`], [loss!])).toBe(isPart);
  });

  it('every earlier deletion is part of a confirmed loss whose start retention has removed', () => {
    const period = { since: at(1).toISOString() };
    expect(
      [[`key-loss/${idAt(20)}`], [`new-cluster/${idAt(20)}`], undefined].map((ids) =>
        isDeletionConfirmedAsKeyLoss(period, ids),
      ),
    ).toEqual([true, false, false]);
  });
});

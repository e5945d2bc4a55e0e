import { type JournalEntry, type KeyRole, KlosetStoreError, REPLICA_POLICY_ENTRY } from '@etcd-kloset/kloset';
import { type Decisions, type HistorySnapshot } from './history.ts';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';
import { type Override } from './overrides.ts';
import {
  at,
  decisions,
  entry,
  history,
  idAt,
  snapshot,
  storedPolicy,
  TICK,
} from './spec-support/build-history.ts';

type Decision = NonNullable<ReturnType<Decisions['entriesBySnapshot']['get']>>[number]['body'];

const OWNED = storedPolicy([0, { retention: { last: 3 } }]);
const AT_NINE = 'At 2026-01-01T09:00:00.000Z, a maintenance key of epoch 1, used as "ann",';

const find = (changes: Partial<Decisions>, snapshots: HistorySnapshot[] = []): Incident[] =>
  findIncidents(history(snapshots), decisions({ stored: OWNED, ...changes }), {});
const decision = (hour: number, signer: KeyRole, body: Omit<Decision, 'snapshots'>): JournalEntry<Decision> =>
  entry(hour, signer, { ...body, snapshots: [idAt(1)] });

describe('a recorded violation', () => {
  const snapshots = [snapshot(1), snapshot(2), snapshot(3), snapshot(4, { isUnreadable: true })];

  it.each<[Override, string, number[]]>([
    [{ kind: 'recovery-window' }, `${AT_NINE} tried to prune the change log within the recovery window.`, []],
    [
      { kind: 'forgotten', snapshots: [idAt(1), idAt(2)] },
      `${AT_NINE} forgot 2 snapshots that the policy keeps.`,
      [1, 2],
    ],
    [{ kind: 'forgotten', message: 'Another key did.' }, 'Another key did.', []],
    [
      { kind: 'new-cluster', snapshotTime: at(2).toISOString() },
      `${AT_NINE} declared that the name now belongs to a new cluster.`,
      [2, 3],
    ],
    [{ kind: 'new-cluster' }, `${AT_NINE} declared that the name now belongs to a new cluster.`, []],
  ])('names the key, the time and the snapshots: %j', (body, message, hours) => {
    const ids = hours.map(idAt);
    expect(find({ overrides: [entry(9, 'keeper', body)] }, snapshots)).toEqual([
      {
        id: 'violation/entry-9',
        kind: body.kind,
        time: at(9),
        message,
        snapshots: ids,
        evidenceIds: ids,
        isViolation: true,
        needsOwner: true,
        isSilenced: false,
      },
    ]);
  });

  it('quotes at most 100 characters of the actor, and does not count before the owner has signed', () => {
    const overrides = [
      entry<Override>(9, 'owner', { kind: 'recovery-window' }, { actor: `"${'x'.repeat(100)}` }),
    ];
    expect(find({ overrides })[0]!.message).toContain(
      `the owner key of epoch 1, used as "\\"${'x'.repeat(99)}", tried`,
    );
    expect(find({ overrides, stored: storedPolicy([9, {}]) })).toEqual([]);
  });
});

describe('a policy entry', () => {
  it.each([
    ['object.missing', 'The policy entry entry-9 is missing.'],
    [
      'object.malformed',
      'The policy entry entry-9, stored at 2026-01-01T09:00:00.000Z, is damaged or forged.',
    ],
  ] as const)('that cannot be read (%s) is a violation that no confirmation ends', (code, message) => {
    const stored = {
      ...storedPolicy(),
      rejected: [{ ...entry(9, 'owner', {}), error: new KlosetStoreError(code, 'unreadable') }],
    };
    expect(
      find({ stored, confirmations: [{ signer: 'owner', incidents: ['unreadable/entry-9'] }] }),
    ).toMatchObject([
      {
        id: 'unreadable/entry-9',
        kind: 'unreadable',
        message,
        snapshots: [],
        evidenceIds: [],
        isViolation: true,
      },
    ]);
  });

  it.each<[string, string, Parameters<typeof storedPolicy>[0], boolean]>([
    ["after the owner's had arrived", REPLICA_POLICY_ENTRY.name, [1, {}, 'owner', 9 + 1 / 12], true],
    ["before the owner's arrived", REPLICA_POLICY_ENTRY.name, [1, {}, 'owner', 9 + 1 / 12 + TICK], false],
    ['before a later one of the owner', REPLICA_POLICY_ENTRY.name, [10, {}], true],
    ["before another key's arrived", REPLICA_POLICY_ENTRY.name, [1, {}, 'keeper', 20], true],
    ['at the source', 'policy', [1, {}, 'owner', 20], true],
  ])('that was refused in a replica %s', (_, type, other, isViolation) => {
    const refused = [
      { ...entry(9, 'keeper', {}, { type }), changes: [{ setting: 'retention', from: 'a', to: 'b' }] },
    ];
    const stored = { ...storedPolicy([0, {}], other), signer: 'owner' as const, refused };
    expect(find({ stored })).toMatchObject(
      isViolation
        ? [
            {
              id: 'violation/entry-9',
              kind: 'weakened',
              snapshots: [],
              message: `${AT_NINE} tried to change the policy: retention from "a" to "b".`,
            },
          ]
        : [],
    );
  });
});

describe("a forgotten snapshot that the owner's rules keep", () => {
  const forgotten = (changes: Parameters<typeof snapshot>[1] = {}): HistorySnapshot[] => [
    snapshot(1, { state: 'expired', ...changes }),
    snapshot(2),
    snapshot(3),
  ];
  const forgottenAt = (hour: number): Partial<Decisions> => ({ forgottenAt: new Map([[idAt(1), at(hour)]]) });

  it('is a violation from its first marker on, which no confirmation ends', () => {
    const markers = {
      forgottenAt: new Map([
        [idAt(1), at(10)],
        [idAt(2), at(9)],
      ]),
      forgottenMarkers: new Map([[idAt(2), { epoch: 4 }]]) as unknown as Decisions['forgottenMarkers'],
      confirmations: [{ signer: 'owner' as const, incidents: [`forgotten/${idAt(1)}`] }],
    };
    expect(
      find(markers, [snapshot(1, { state: 'expired' }), snapshot(2, { state: 'expired' }), snapshot(3)]),
    ).toMatchObject([
      {
        id: `forgotten/${idAt(1)}`,
        kind: 'forgotten',
        snapshots: [idAt(1), idAt(2)],
        message:
          'At 2026-01-01T09:00:00.000Z, a maintenance key of epoch 4 forgot 2 snapshots that the policy keeps.',
      },
    ]);
  });

  it('has the author of its last entry, and the later of both storage times', () => {
    const entriesBySnapshot = new Map([
      [idAt(1), [decision(9, 'keeper', { action: 'forget' }), decision(12, 'owner', { action: 'unpin' })]],
    ]);
    expect(find({ ...forgottenAt(5), entriesBySnapshot }, forgotten())[0]!.message).toBe(
      `${AT_NINE} forgot 1 snapshot that the policy keeps.`,
    );
    expect(find({ ...forgottenAt(10), entriesBySnapshot }, forgotten())[0]!.time).toEqual(at(10));
  });

  it('is reported once if it was recorded, and not if it was released or has a retired key', () => {
    const overrides = [entry<Override>(9, 'keeper', { kind: 'forgotten', snapshots: [idAt(1)] })];
    expect(find({ ...forgottenAt(9), overrides }, forgotten()).map(({ id }) => id)).toEqual([
      'violation/entry-9',
    ]);
    expect([
      find(forgottenAt(9), forgotten({ state: 'released' })),
      find(forgottenAt(9), forgotten({ hasRetiredKey: true })),
    ]).toEqual([[], []]);
  });

  it.each([{ state: 'released' as const }, { arrived: at(2) }])(
    'is not displaced by a snapshot with %j',
    (changes) => {
      expect(find(forgottenAt(9), [...forgotten(), snapshot(4, changes)]).map(({ kind }) => kind)).toContain(
        'forgotten',
      );
    },
  );

  it.each([
    [20 - TICK, 0],
    [20, 0],
    [21 - TICK, 0],
    [21, 1],
  ])('is none until an hour after these rules have reached the store: hour %f', (hour, count) => {
    const stored = storedPolicy(
      [0, { retention: { last: 1 } }],
      [5, { retention: { last: 3 } }, 'owner', 20],
    );
    expect(find({ ...forgottenAt(hour), stored }, forgotten())).toHaveLength(count);
  });

  it("is judged by the rules at each marker's own time, and an owner's policy without rules keeps all", () => {
    const snapshots = [snapshot(1, { state: 'expired' }), snapshot(2, { state: 'expired' }), snapshot(3)];
    const stored = storedPolicy([0, { retention: { last: 1 } }], [20, {}]);
    expect(
      find(
        {
          stored,
          forgottenAt: new Map([
            [idAt(1), at(9)],
            [idAt(2), at(30)],
          ]),
        },
        snapshots,
      ),
    ).toMatchObject([{ snapshots: [idAt(2)] }]);
  });
});

it.each<[string, JournalEntry<Decision>[], boolean]>([
  [
    "the owner's pin",
    [decision(5, 'owner', { action: 'pin' }), decision(6, 'owner', { action: 'unforget' })],
    true,
  ],
  [
    'a pin that was about to expire',
    [decision(5, 'owner', { action: 'pin', until: at(9 + TICK).toISOString() })],
    true,
  ],
  ['a pin that had expired', [decision(5, 'owner', { action: 'pin', until: at(9).toISOString() })], false],
  ["another key's pin", [decision(5, 'keeper', { action: 'pin' })], false],
  [
    'a pin that the owner had removed',
    [decision(5, 'owner', { action: 'pin' }), decision(6, 'owner', { action: 'unpin' })],
    false,
  ],
  ['a pin that the owner has set since', [decision(10, 'owner', { action: 'pin' })], false],
  ['a pin that it did not know', [{ ...decision(5, 'owner', { action: 'pin' }), id: 'copied later' }], false],
])("a maintenance key's removal of %s", (_, others, isViolation) => {
  const entries = [
    ...others,
    decision(9, 'keeper', { action: 'unpin', ends: ['entry-5', 'entry-6', 'entry-10'] }),
    decision(11, 'keeper', { action: 'forget' }),
  ];
  expect(
    find({ entriesBySnapshot: new Map([[idAt(1), entries.sort((a, b) => +a.time - +b.time)]]) }),
  ).toMatchObject(
    isViolation
      ? [
          {
            id: 'violation/entry-9',
            kind: 'unpinned',
            snapshots: [idAt(1)],
            message: `${AT_NINE} tried to remove the owner's pin of ${idAt(1)}.`,
          },
        ]
      : [],
  );
});

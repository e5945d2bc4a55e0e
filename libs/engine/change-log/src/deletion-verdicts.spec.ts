import {
  DEFAULT_MASS_DELETION_THRESHOLDS,
  findMassDeletions,
  isPrefixPattern,
  type MassDeletion,
  type RoutineDeletions,
} from '@etcd-kloset/kloset';
import { ActivityCounter } from './write-activity-counter.ts';

const PREFIXES = ['/registry/'];
const keysIn = (prefix: string, count: number, suffix = ''): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}${suffix}`);
const OTHERS = keysIn('/app/settings/', 600);
const NODES = keysIn('/registry/minions/node-', 3);
const ROUTES = keysIn('/apisix/routes/', 50);

type Step = readonly [minute: number, action: 'put' | 'delete' | 'expire', keys: readonly string[]];

/** Returns the segments that followers store. Each cuts the revisions of its share of the history at its own length. */
function record(
  initial: readonly string[],
  steps: readonly Step[],
  isTransactional: boolean,
  followers: readonly (readonly [length: number, share: number])[],
) {
  const live = new Set(initial);
  const revisions = steps.flatMap(([minute, action, keys]) =>
    (isTransactional ? [keys] : keys.map((key) => [key])).map((batch) => {
      const rows = batch.map((key) => ({ key: Buffer.from(key), isUpdate: live.has(key) }));
      for (const key of batch) live[action === 'put' ? 'add' : 'delete'](key);
      const liveNodes = NODES.filter((key) => live.has(key)).length;
      return { action, rows, atMs: minute * 60_000, liveKeys: live.size, liveNodes };
    }),
  );
  return followers.flatMap(([length, share]) =>
    Array.from({ length: Math.ceil((revisions.length * share) / length) }, (_, index) => {
      const counter = new ActivityCounter();
      const after = 1000 + index * length;
      let revision = after;
      for (const { action, rows, ...facts } of revisions.slice(index * length, (index + 1) * length)) {
        revision++;
        for (const { key, isUpdate } of rows)
          if (action === 'put')
            counter.addWrite({ key, revision, ...facts }, PREFIXES, isUpdate ? key : undefined);
          else
            counter.addDeletion(
              { key, revision, ...facts, hadLease: key.includes('leased') },
              PREFIXES,
              action === 'expire',
            );
      }
      return { etcdCluster: 'a', timeline: 1, after, to: revision, activity: counter.entries };
    }),
  );
}

describe.each([
  ['one key in each revision', false, [[100_000, 1]]],
  ['transactions', true, [[1, 1]]],
  [
    'three followers, of which two stop',
    false,
    [
      [11, 0.3],
      [7, 0.6],
      [5, 1],
    ],
  ],
] as const)('mass deletions with %s', (_, isTransactional, followers) => {
  const judge = (
    initial: readonly string[],
    steps: readonly Step[],
    routine: RoutineDeletions = {},
  ): MassDeletion[] =>
    findMassDeletions(
      record(initial, steps, isTransactional, followers),
      [{ time: new Date(0).toISOString(), rows: { total: 1e6, new: 0 }, etcd: {} }],
      { ...DEFAULT_MASS_DELETION_THRESHOLDS, ...routine },
    );

  it('compare a deleted folder with the live keys, however many rows the cluster has', () => {
    expect(judge([...OTHERS, ...ROUTES], [[1, 'delete', ROUTES]])).toMatchObject([
      { deleted: 50, prefixes: ['/apisix/routes/'], revisionBefore: 1000, isMostKeys: undefined },
    ]);
    expect(judge([...keysIn('/app/', 3000), ...ROUTES], [[1, 'delete', ROUTES]])).toEqual([]);
    expect(judge([...OTHERS, ...ROUTES], [[1, 'delete', ROUTES.slice(0, 19)]])).toEqual([]);
  });

  it('include a deleted definition only if it had resources', () => {
    const definition = '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com';
    const widgets = keysIn('/registry/example.com/widgets/shop/', 2);
    const initial = [...OTHERS, definition, ...widgets];
    expect(
      judge(initial, [
        [1, 'delete', widgets],
        [2, 'delete', [definition]],
      ]),
    ).toMatchObject([{ deleted: 3, emptiedKinds: ['example.com/widgets'], revisionBefore: 1000 }]);
    expect(
      judge(initial, [
        [1, 'delete', widgets],
        [20, 'delete', [definition]],
      ]),
    ).toEqual([]);
  });

  it('include the deletion of all Nodes, but not of some', () => {
    expect(judge([...OTHERS, ...NODES], [[1, 'delete', NODES]])).toMatchObject([
      { deleted: 3, emptiedKinds: ['nodes'], revisionBefore: 1000 },
    ]);
    expect(judge([...OTHERS, ...NODES], [[1, 'delete', NODES.slice(1)]])).toEqual([]);
  });

  it('include the loss of most of six keys, and of keys that were just created', () => {
    const six = keysIn('/service/pg/', 6);
    expect(judge(six, [[1, 'delete', six.slice(0, 3)]])).toEqual([]);
    expect(
      judge(six, [
        [1, 'delete', six.slice(0, 2)],
        [3, 'delete', six.slice(2, 4)],
      ]),
    ).toMatchObject([{ deleted: 4, isMostKeys: true, revisionBefore: 1000 }]);
    expect(
      judge(
        [],
        [
          [1, 'put', six],
          [1, 'delete', six],
        ],
      ),
    ).toMatchObject([{ deleted: 6 }]);
    expect(
      judge(six, [
        [1, 'put', ROUTES],
        [2, 'delete', ROUTES],
      ]),
    ).toMatchObject([{ deleted: 50 }]);
  });

  it('exclude tokens that come and go, expired leases and a Patroni failover', () => {
    for (const tokens of [keysIn('/tokens/', 24), keysIn('/tokens/', 300, '/owner')])
      expect(
        judge(OTHERS, [
          [1, 'put', tokens],
          [70, 'delete', tokens],
        ]),
      ).toEqual([]);
    const leased = ['leader', 'members/a', 'members/b', 'members/c'].map((name) => `/service/pg/${name}`);
    const request = ['/service/pg/failover'];
    expect(
      judge(
        [...leased, '/service/pg/config', '/service/pg/initialize'],
        [
          [1, 'put', request],
          [1, 'expire', leased],
          [1, 'delete', request],
          [2, 'put', leased],
        ],
      ),
    ).toEqual([]);
  });

  it.each(['/vault/sys/token/id/', 'by-dev/meta/datacoord-meta/binlog/'])(
    'exclude garbage collection in %s, unless it removes most keys',
    (folder) => {
      const keys = keysIn(folder, 2000);
      expect(judge([...OTHERS, ...keys], [[1, 'delete', keys.slice(0, 400)]])).toEqual([]);
      expect(judge([...OTHERS, ...keys], [[1, 'delete', keys]])).toMatchObject([{ deleted: 2000 }]);
    },
  );

  it('exclude a varying number of sessions, but not the loss of all sessions or of another folder', () => {
    const sessions = keysIn('/sessions/', 2500, '/state');
    const steps = Array.from({ length: 30 }, (_, minute): Step[] => [
      [minute, 'put', sessions.slice(1500 + 30 * minute, 1530 + 30 * minute)],
      [minute, 'delete', sessions.slice(30 * minute, 30 * minute + 30)],
    ]).flat();
    const countAfter = (keys: string[]): number =>
      judge([...ROUTES, ...sessions.slice(0, 1500)], [...steps, [30, 'delete', keys]]).filter(
        ({ until }) => +until > 30 * 60_000,
      ).length;
    expect([sessions.slice(900, 985), sessions.slice(900, 2400), ROUTES].map(countAfter)).toEqual([0, 1, 1]);
  });

  it('are not hidden by churn in the same folder or by growth in another', () => {
    const recent = keysIn('/apisix/routes/new-', 30);
    expect(
      judge(
        [...OTHERS, ...ROUTES],
        [
          [1, 'put', [...recent, ...keysIn('/tokens/', 99)]],
          [9, 'delete', [...recent, ...ROUTES]],
        ],
      ),
    ).toMatchObject([{ deleted: 80, revisionBefore: isTransactional ? 1001 : 1129 }]);
    expect(
      judge(OTHERS, [
        [1, 'put', ROUTES],
        [130, 'delete', ROUTES],
      ]),
    ).toHaveLength(1);
  });

  it('exclude the folders that the policy names', () => {
    const run = keysIn('/ci/run-7/a/b/', 900);
    const count = (pattern: string): number =>
      judge([...OTHERS, ...run], [[1, 'delete', run]], { ignorePrefixes: [pattern] }).length;
    expect(['/ci/', '/ci/run-*/', '/*/run-7/', '/ci/run/', '/c./', '/run-7/'].map(count)).toEqual([
      0, 0, 0, 1, 1, 1,
    ]);
  });

  it('stay open when keys of the same names exist again, and can then happen again', () => {
    const deletions = judge(
      [...OTHERS, ...ROUTES],
      [
        [1, 'delete', ROUTES],
        [9, 'put', ROUTES],
        [20, 'delete', ROUTES],
      ],
    );
    expect(deletions.map(({ isRestored = false }) => isRestored)).toEqual([false, false]);
  });

  it('count keys that are deleted again, which an earlier acknowledgement does not cover', () => {
    for (const keys of [ROUTES, keysIn('/new/', 50)])
      expect(
        judge(ROUTES, [
          [1, 'delete', ROUTES],
          [1, 'put', keys],
          [1, 'delete', keys],
        ]),
      ).toMatchObject([{ deleted: 50, deletedAgain: 50, lastRevision: isTransactional ? 1003 : 1150 }]);
  });

  it('of a namespace that was created in the same minute, after an unrelated deletion, stay open', () => {
    const [unrelated, objects] = [['/registry/configmaps/blog/old'], ['/registry/namespaces/shop']];
    expect(
      judge(
        [...OTHERS, ...unrelated],
        [
          [1, 'delete', unrelated],
          [1, 'put', objects],
          [1, 'delete', objects],
        ],
      ),
    ).toMatchObject([{ deletedNamespaces: ['shop'] }]);
  });
});

describe.each([1, 100])(
  'a deleted prefix after an earlier deletion, with %i revisions in a segment',
  (length) => {
    const added = keysIn('/apisix/routes/new-', 2);
    const judge = (early: string[], late: string[], restored: string[]): MassDeletion[] => {
      const steps: Step[] = [
        [1, 'delete', early],
        [1, 'put', added],
        [1, 'delete', [...late, ...added]],
        [9, 'put', restored],
      ];
      return findMassDeletions(
        record([...early, ...late], steps, true, [[length, 1]]),
        [],
        DEFAULT_MASS_DELETION_THRESHOLDS,
      );
    };

    it('is restored from after a single deletion in the same folder', () => {
      expect(judge(ROUTES.slice(0, 1), ROUTES.slice(1), ROUTES)).toMatchObject([
        { revisionBefore: 1002, deleted: 51 },
      ]);
      expect(judge(['/other/key'], ROUTES, [])).toMatchObject([{ revisionBefore: 1000 }]);
    });

    it('is restored from before the first of two steps', () => {
      expect(judge(ROUTES.slice(0, 3), ROUTES.slice(3, 6), [])).toMatchObject([{ revisionBefore: 1000 }]);
    });
  },
);

it('a long run of single deletions begins with the first, even if other writes follow it', () => {
  const keys = keysIn('/app/', 5000);
  const steps: Step[] = [
    [1, 'delete', keys.slice(0, 1)],
    [1, 'put', ['/app/new']],
    [1, 'delete', keys.slice(1)],
  ];
  expect(
    findMassDeletions(record(keys, steps, false, [[100_000, 1]]), [], DEFAULT_MASS_DELETION_THRESHOLDS),
  ).toMatchObject([{ revisionBefore: 1000 }]);
});

describe('the folders in a segment header', () => {
  it('stay small, and never include the last part of a key', () => {
    const keys = [...keysIn('/jobs/', 20_000, '/state/secret'), '/app/secret', 'secret'];
    const [{ activity }] = record(
      [],
      [
        [1, 'put', keys],
        [1, 'delete', keys],
      ],
      false,
      [[100_000, 1]],
    ) as [ReturnType<typeof record>[number]];
    expect(activity[0]!.groups!.map(({ name }) => name)).toEqual(['/jobs/', '/app/', '']);
    expect(JSON.stringify(activity).length).toBeLessThan(8000);
  });

  it('limit the patterns that a policy accepts', () => {
    expect(['/a/*/c/', 'a/', '', '/ci', '/a/b/c/d/', '/a b/'].filter(isPrefixPattern)).toEqual([
      '/a/*/c/',
      'a/',
    ]);
  });
});

import { type JsonObject } from '@etcd-kloset/kubernetes';
import { buildHistory, type TestWrite } from '../spec-support/build-history.ts';
import { getMetadata } from '../objects/object-fields.ts';
import { type History } from './history.ts';
import { readObjectChanges, type Selection } from './object-changes.ts';

const put = (object: string, size = 1, metadata: JsonObject = {}, fields: JsonObject = {}): TestWrite => ({
  second: 1,
  object,
  spec: { size },
  metadata,
  fields,
});
const by = (manager: string, second: number, write: TestWrite): TestWrite => ({ ...write, manager, second });
const remove = (object: string): TestWrite => ({ second: 1, object });
const encrypted = (object: string): TestWrite => ({ second: 1, object, spec: 'encrypted' });
const ownedBy = (uid: string, more: JsonObject = {}): JsonObject => ({
  ownerReferences: [{ uid, name: uid, ...more }],
});
const pod = (object: string, apiVersion = 'apps/v1', kind = 'ReplicaSet', uid = 'set'): TestWrite =>
  put(object, 1, ownedBy(uid, { apiVersion, kind, controller: true }), { kind: 'Pod' });
const MARKED = { deletionTimestamp: '2027-01-01T12:00:00Z' };
const ALERT = {
  deletions: {
    includesNamespace: (name: string) => name !== 'ci',
    uidsDeletedByReverts: new Set<string>(),
    minKeys: 20,
  },
};

/** Lists each change with the sizes before and after it, and then all that is only reported. */
async function read(
  existing: TestWrite[],
  writes: TestWrite[],
  selection: Partial<Selection> = {},
  period: Partial<History['period']> = {},
): Promise<string[]> {
  const history = buildHistory(existing, writes);
  const { changes, unreadable, routineCount, excluded } = await readObjectChanges(
    { ...history, period: { ...history.period, ...period } },
    { prefixes: ['/'], namespaces: [], kinds: [], names: [], labels: [], authors: [], ...selection },
  );
  const formatSize = (object: JsonObject | undefined): string =>
    object === undefined
      ? '-'
      : `${(object['spec'] as { size: number }).size}${getMetadata(object, 'deletionTimestamp') === '' ? '' : ' marked'}`;
  return [
    ...changes.map(({ type, key, before, after, unknownFields }) =>
      [type, key, formatSize(before), formatSize(after), ...unknownFields].join(' '),
    ),
    ...unreadable.map(({ key }) => `unreadable ${key}`),
    ...excluded!.map(({ key }) => `excluded ${key}`),
    ...(routineCount === 0 ? [] : [`${routineCount} routine`]),
  ];
}

describe('the changes of a period', () => {
  it('compare its two ends', async () => {
    const writes = [
      put('apps/a/x', 2),
      put('apps/a/x', 3),
      put('apps/a/same', 2),
      put('apps/a/same'),
      put('apps/a/new'),
      put('apps/a/x', 4),
      put('apps/a/late'),
    ];
    expect(await read([put('apps/a/x'), put('apps/a/same')], writes, {}, { from: 2, to: 6 })).toEqual([
      'changed apps/a/x 2 3',
      'created apps/a/new - 1',
    ]);
  });

  it('take an object with a new UID for a deletion, without its dependents', async () => {
    const existing = [put('apps/a/x'), put('apps/a/child', 1, ownedBy('apps/a/x'))];
    expect(await read(existing, [remove('apps/a/x'), put('apps/a/x', 2, { uid: 'new' })])).toEqual([
      'deleted apps/a/x 1 2',
    ]);
  });

  it('report an object that cannot be read at either end, and count the routine ones', async () => {
    const writes = [put('apps/a/x'), encrypted('apps/a/y'), pod('pods/a/x')];
    expect(await read([encrypted('apps/a/x'), put('apps/a/y')], writes)).toEqual([
      'unreadable apps/a/x',
      'unreadable apps/a/y',
      '1 routine',
    ]);
    expect(await read([encrypted('apps/a/x')], writes, { names: ['z'] })).toEqual([]);
  });

  it.each<[string, TestWrite[], TestWrite[], string[]]>([
    [
      'restore the version before the deletion began',
      [put('apps/a/x')],
      [put('apps/a/x', 2, MARKED), put('apps/a/x', 3, MARKED), remove('apps/a/x')],
      ['deleted apps/a/x 1 -'],
    ],
    [
      'omit an object that is terminating throughout',
      [put('apps/a/x')],
      [put('apps/a/x', 2, MARKED), put('apps/a/x', 3, MARKED), put('apps/a/x', 4, MARKED)],
      [],
    ],
    [
      'restore a terminating version if no other is known',
      [],
      [put('apps/a/y'), put('apps/a/x', 2, MARKED), remove('apps/a/x')],
      ['deleted apps/a/x 2 marked -'],
    ],
    [
      'do not go back to a predecessor',
      [put('apps/a/x')],
      [remove('apps/a/x'), put('apps/a/x', 2, MARKED), remove('apps/a/x')],
      ['deleted apps/a/x 2 marked -'],
    ],
    [
      'see a successor of a terminating object as new',
      [put('apps/a/x')],
      [put('apps/a/x', 2, MARKED), put('apps/a/x', 3, MARKED), put('apps/a/x', 4)],
      ['created apps/a/x 3 marked 4'],
    ],
  ])('%s', async (_, existing, writes, expected) => {
    expect(await read(existing, writes, {}, { from: 3 })).toEqual(expected);
  });

  it.each<[string, JsonObject, string]>([
    ['Secret', { owner: 'helm' }, 'changed secrets/a/x 1 3'],
    ['ConfigMap', { owner: 'helm' }, 'changed secrets/a/x 1 3'],
    ['Secret', { owner: 'other' }, 'changed secrets/a/x 2 3'],
    ['Thing', { owner: 'helm' }, 'changed secrets/a/x 2 3'],
  ])(
    'go back before the start of an uninstallation only for a record of Helm: %s %j',
    async (kind, labels, change) => {
      const [first, ...writes] = ['deployed', 'uninstalling', 'uninstalled'].map((status, index) =>
        put('secrets/a/x', index + 1, { labels: { ...labels, name: 'web', status } }, { kind }),
      );
      expect(await read([first!], writes, {}, { from: 2 })).toEqual([change]);
    },
  );
});

describe('a selection', () => {
  const objects = ['namespaces/a', 'configmaps/a/x', 'secrets/a/y', 'secrets/b/x', 'roles/x'];
  const select = async (selection: Partial<Selection>): Promise<string[]> =>
    (
      await read(
        objects.map((key) => put(key, 1, { labels: { key } })),
        objects.slice(1).map((key) => put(key, 2, { labels: { later: key } })),
        selection,
      )
    ).map((line) => line.split(' ')[1]!);

  it.each<[Partial<Selection>, string[]]>([
    [{ namespaces: ['a'] }, ['configmaps/a/x', 'secrets/a/y']],
    [{ names: ['y'] }, ['secrets/a/y']],
    [{ labels: [['key', 'roles/x']] }, ['roles/x']],
    [{ labels: [['later', 'roles/x']] }, ['roles/x']],
    [{ keysInScope: new Set(['secrets/b/x']) }, ['secrets/b/x']],
    [{ prefixes: ['/other/'] }, []],
  ])('of %j has only the matching objects', async (selection, keys) => {
    expect(await select(selection)).toEqual(keys);
  });

  it('includes the deleted namespace and volume that a deleted claim needs', async () => {
    const spec = { size: 1, volumeName: 'disk' };
    const existing = [
      put('namespaces/a'),
      put('persistentvolumes/disk'),
      put('persistentvolumes/other'),
      put('claims/a/data', 1, {}, { kind: 'PersistentVolumeClaim', spec }),
      put('apps/a/thing', 1, {}, { spec }),
    ];
    const all = existing.map(({ object }) => remove(object));
    expect(await read(existing, all, { names: ['data'] })).toEqual(
      ['namespaces/a', 'persistentvolumes/disk', 'claims/a/data'].map((key) => `deleted ${key} 1 -`),
    );
    expect(await read(existing, all.slice(1), { names: ['thing'] })).toEqual(['deleted apps/a/thing 1 -']);
    expect(await read(existing, [put('namespaces/a', 2), all[3]!], { names: ['data'] })).toEqual([
      'deleted claims/a/data 1 -',
    ]);
    expect(
      await read(existing, [all[1]!, { ...existing[3]!, metadata: { labels: { a: 'b' } } }], {
        names: ['data'],
      }),
    ).toEqual(['changed claims/a/data 1 1']);
  });

  it('knows the kind of a definition that the incident deleted', async () => {
    const spec = {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'pools', kind: 'Pool' },
      versions: [],
    };
    const definition = put(
      'customresourcedefinitions/pools.example.com',
      1,
      {},
      { apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition', spec },
    );
    const existing = [definition, put('/example.com/pools/a/x'), put('apps/a/x')];
    const deletions = existing.map(({ object }) => remove(object));
    expect(await read(existing, deletions, { kinds: ['pool'] })).toEqual([
      'deleted /example.com/pools/a/x 1 -',
    ]);
    await expect(read(existing, deletions.slice(1), { kinds: ['pool'] })).rejects.toThrow('not a kind');
  });
});

describe("an alert's incident", () => {
  it('restores the version before the first deletion, whatever was created in its place', async () => {
    const writes = [
      put('apps/a/x', 2),
      remove('apps/a/x'),
      put('apps/a/x', 3, { uid: 'new' }),
      remove('apps/a/x'),
      put('apps/a/x', 4, { uid: 'third' }),
    ];
    expect(await read([put('apps/a/x')], writes, {}, ALERT)).toEqual(['deleted apps/a/x 2 -']);
    expect(await read([put('apps/a/x')], writes, {}, { ...ALERT, from: 4, to: 5 })).toEqual([
      'deleted apps/a/x 3 -',
    ]);
    for (const [from, to] of [
      [1, 2],
      [3, 4],
    ])
      expect(await read([put('apps/a/x')], writes, {}, { ...ALERT, from: from!, to: to! })).toEqual([]);
  });

  it('has terminating objects, but no ignored namespace and no other change', async () => {
    const existing = ['apps/a/x', 'apps/ci/x', 'apps/a/edited', 'apps/a/unreadable'].map((key) => put(key));
    const writes = [
      put('apps/a/x', 1, MARKED),
      remove('apps/ci/x'),
      put('apps/a/edited', 2),
      encrypted('apps/a/unreadable'),
      put('apps/a/new'),
      remove('apps/a/new'),
    ];
    expect(await read(existing, writes, { names: ['x', 'edited', 'unreadable'] }, ALERT)).toEqual([
      'deleted apps/a/x 1 1 marked',
    ]);
  });
});

describe('a deleted namespace', () => {
  const deletion = put('namespaces/a', 1, MARKED);

  it("returns with an operator's pods, without routine and terminating objects, and reports unreadable ones", async () => {
    const existing = [
      ...[
        put('namespaces/a'),
        pod('pods/a/routine'),
        pod('pods/a/operated', 'example.com/v1', 'Pool'),
        put('leases/a/x'),
      ],
      ...[put('apps/a/leaving', 1, MARKED), encrypted('secrets/a/x'), put('apps/b/x')],
    ];
    const expected = [
      'deleted namespaces/a 1 1 marked',
      'deleted pods/a/operated 1 -',
      'unreadable secrets/a/x',
      '1 routine',
    ];
    expect(await read(existing, [deletion])).toEqual(expected);
    expect(await read(existing, [deletion, remove('pods/a/operated'), remove('pods/a/routine')])).toEqual(
      expected,
    );
  });

  it('has its objects as they were at the start of the period, or of the deletion for an alert or an author', async () => {
    const scene = [
      [put('namespaces/a'), put('apps/a/x')],
      [put('apps/a/x', 2), deletion, put('apps/a/x', 3)],
    ] as [TestWrite[], TestWrite[]];
    const results = [
      await read(...scene),
      await read(...scene, {}, ALERT),
      await read(...scene, { authors: ['deletions'] }),
    ];
    expect(results.map((lines) => lines.slice(1))).toEqual(
      [1, 2, 2].map((size) => [`deleted apps/a/x ${size} -`]),
    );
  });

  it('has its objects as they were before its deletion began, also if the alert has seen them go', async () => {
    const writes = [deletion, put('apps/a/x', 2), remove('apps/a/x')];
    expect((await read([put('namespaces/a'), put('apps/a/x')], writes, {}, ALERT))[1]).toBe(
      'deleted apps/a/x 1 -',
    );
  });

  it('keeps the state of an object that is terminating now', async () => {
    expect(
      (await read([put('namespaces/a'), put('apps/a/x')], [deletion, put('apps/a/x', 2, MARKED)]))[1],
    ).toBe('deleted apps/a/x 1 2 marked');
  });
});

describe('a deleted owner', () => {
  it('returns with its direct and indirect dependents, as they were before the first deletion', async () => {
    const existing = [
      put('pools/a/x'),
      put('apps/a/child', 1, ownedBy('pools/a/x')),
      put('apps/a/sibling', 1, ownedBy('pools/a/x')),
      put('apps/a/grandchild', 1, ownedBy('apps/a/child')),
      put('apps/a/y'),
    ];
    const writes = [remove('pools/a/x'), put('apps/a/child', 2, ownedBy('pools/a/x')), remove('apps/a/y')];
    const expected = ['pools/a/x', 'apps/a/y', 'apps/a/child', 'apps/a/sibling', 'apps/a/grandchild']
      .map((key) => `deleted ${key} 1 -`)
      .sort();
    for (const period of [{}, ALERT])
      expect((await read(existing, writes, {}, period)).sort()).toEqual(expected);
  });

  it('does not take the dependents of a changed or replaced object with it', async () => {
    const existing = [
      put('apps/a/gone'),
      ...['changed', 'replaced'].flatMap((name) => [
        put(`pools/a/${name}`),
        put(`apps/a/of-${name}`, 1, ownedBy(`pools/a/${name}`)),
      ]),
    ];
    const writes = [
      remove('apps/a/gone'),
      put('pools/a/changed', 2),
      put('pools/a/replaced', 2, { uid: 'new' }),
    ];
    expect(await read(existing, writes)).toEqual([
      'deleted apps/a/gone 1 -',
      'changed pools/a/changed 1 2',
      'deleted pools/a/replaced 1 2',
    ]);
  });

  it('has its pods only if it is a custom resource', async () => {
    const readPods = async (apiVersion: string, kind: string): Promise<string[]> =>
      (
        await read(
          [
            put('pools/a/x', 1, {}, { apiVersion, kind }),
            put('apps/a/y', 1, {}, { kind: 'Service' }),
            pod('pods/a/x', apiVersion, kind, 'pools/a/x'),
          ],
          [remove('pools/a/x'), remove('apps/a/y')],
        )
      ).slice(2);
    expect(await readPods('example.com/v1', 'Pool')).toEqual(['deleted pods/a/x 1 -']);
    expect(await readPods('apps/v1', 'StatefulSet')).toEqual([]);
  });

  it('leaves out the dependents that the selection excludes', async () => {
    const existing = [
      put('pools/x'),
      put('apps/ci/x', 1, ownedBy('pools/x')),
      put('apps/a/x', 1, ownedBy('pools/x')),
    ];
    expect(await read(existing, [remove('pools/x')], {}, ALERT)).toEqual([
      'deleted pools/x 1 -',
      'deleted apps/a/x 1 -',
    ]);
  });
});

describe('the writes of selected authors', () => {
  const existing = [put('apps/a/x')];
  const authors = (...names: string[]): Partial<Selection> => ({ authors: names });

  it('belong to the newest object of a name, unless its deletion is selected too', async () => {
    const writes = [
      by('ci', 10, put('apps/a/x', 2)),
      remove('apps/a/x'),
      by('human', 30, put('apps/a/x', 3, { uid: 'new' })),
      by('ci', 40, put('apps/a/x', 4, { uid: 'new' })),
    ];
    expect(await read(existing, writes, authors('ci'))).toEqual(['changed apps/a/x 3 4']);
    expect(await read(existing, writes, authors('ci', 'deletions'))).toEqual(['deleted apps/a/x 1 4']);
    expect(await read(existing, writes.slice(0, 3), authors('human'))).toEqual(['created apps/a/x - 3']);
  });

  it('count although another author has undone them within the period', async () => {
    expect(
      await read(
        existing,
        [by('ci', 10, put('apps/a/x', 2)), by('human', 20, put('apps/a/x'))],
        authors('ci'),
      ),
    ).toEqual(['changed apps/a/x 1 2']);
  });

  it('are only those in the period', async () => {
    const writes = [2, 3, 4].map((size) => by('ci', 10 * size, put('apps/a/x', size)));
    expect(await read(existing, writes, authors('ci'), { from: 2, to: 3 })).toEqual(['changed apps/a/x 2 3']);
  });

  it.each([
    ['ci', 13, 3],
    ['ci', 14, 2],
  ])(
    'include a write without a manager only within three seconds: %s at second %i',
    async (manager, second, size) => {
      const writes = [by(manager, 10, put('apps/a/x', 2)), { ...put('apps/a/x', 3), second }];
      expect(await read(existing, writes, authors(manager))).toEqual([`changed apps/a/x 1 ${size}`]);
    },
  );

  it("include neither another manager's write nor a creation that follows at once", async () => {
    const first = by('ci', 10, put('apps/a/x', 2));
    expect(await read(existing, [first, by('human', 10, put('apps/a/x', 3))], authors('ci'))).toEqual([
      'changed apps/a/x 1 2',
    ]);
    const marked = { ...first, metadata: MARKED };
    expect(
      await read(
        existing,
        [first, marked, { ...put('apps/a/x', 3, { uid: 'new' }), second: 10 }],
        authors('unknown'),
      ),
    ).toEqual(['created apps/a/x - 3']);
  });

  it('report the deletion of an unreadable object only for the author `deletions`', async () => {
    const scene = [[encrypted('secrets/a/x')], [remove('secrets/a/x')]] as [TestWrite[], TestWrite[]];
    expect([await read(...scene, authors('deletions')), await read(...scene, authors('ci'))]).toEqual([
      ['unreadable secrets/a/x'],
      [],
    ]);
    expect(await read(existing, [encrypted('apps/a/x')], authors('deletions', 'ci'))).toEqual([
      'unreadable apps/a/x',
    ]);
  });
});

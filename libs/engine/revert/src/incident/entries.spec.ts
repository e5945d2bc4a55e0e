import { type JsonObject } from '@etcd-kloset/kubernetes';
import { selectAlertEntries, selectScopes } from '../plan/select-scopes.ts';
import { buildHistory, type TestWrite } from '../spec-support/build-history.ts';
import { createApi } from '../spec-support/plan-in-cluster.ts';
import { listBursts } from './list-bursts.ts';
import { readObjectChanges } from './object-changes.ts';

const write = (second: number, object: string, manager = 'kubectl', spec: JsonObject = {}): TestWrite => ({
  second,
  object,
  spec: { writtenAt: second, ...spec },
  manager,
});
const remove = (second: number, object: string): TestWrite => ({ second, object });
const listExisting = (writes: readonly TestWrite[]): TestWrite[] =>
  [...new Set(writes.map(({ object }) => object))].map((object) =>
    write(-1, object, 'kubectl', object === 'bindings/of-a' ? { subjects: [{ namespace: 'a' }] } : {}),
  );
const toHistory = (writes: readonly TestWrite[]) => buildHistory(listExisting(writes), writes);

it.each<[string, TestWrite[], string[]]>([
  [
    'one manager writes together',
    [write(1, 'roles/x'), write(2, 'bindings/x')],
    ['1..3 --scope cluster/roles --scope cluster/bindings'],
  ],
  [
    'one manager had, and that are deleted together',
    [remove(1, 'roles/x'), remove(2, 'bindings/x')],
    ['1..3 --scope cluster/roles --scope cluster/bindings'],
  ],
  [
    'two managers write',
    [write(1, 'roles/x'), write(2, 'bindings/x', 'other')],
    ['1..2 --scope cluster/roles', '2..3 --scope cluster/bindings'],
  ],
  [
    'are written far apart',
    [write(1, 'roles/x'), write(12, 'bindings/x')],
    ['1..2 --scope cluster/roles', '2..3 --scope cluster/bindings'],
  ],
  [
    'another action writes in between',
    [write(1, 'roles/x'), write(2, 'roles/x', 'other'), write(3, 'bindings/x')],
    ['1..2 --scope cluster/roles', '2..3 --scope cluster/roles', '3..4 --scope cluster/bindings'],
  ],
  [
    'refer to a deleted namespace',
    [remove(1, 'namespaces/a'), remove(1, 'bindings/of-a')],
    ['1..3 --scope namespace/a --scope cluster/bindings'],
  ],
  [
    'do not refer to it',
    [remove(1, 'namespaces/a'), remove(1, 'bindings/x')],
    ['1..2 --scope namespace/a', '2..3 --scope cluster/bindings'],
  ],
])('the list has exact commands for cluster-wide kinds that %s', async (_, writes, commands) => {
  expect((await listBursts(toHistory(writes), {})).bursts.map(({ command }) => command)).toEqual(
    commands.map((command) => `etcd-kloset revert ${command}`),
  );
});

it.each([
  ['cert-manager-issuing', 1],
  ['kubectl', 2],
])(
  "a write of %s to the Secret that an application's resource names gives %i entries",
  async (manager, total) => {
    const metadata = { labels: { 'argocd.argoproj.io/instance': 'shop' } };
    const certificate = { ...write(1, 'certificates/a/web', 'argocd', { secretName: 'tls' }), metadata };
    expect(await listBursts(toHistory([certificate, write(2, 'secrets/a/tls', manager)]), {})).toMatchObject({
      total,
    });
  },
);

it('a selection names the entries that its manager wrote at the same time, with one command for all', async () => {
  const writes = [
    write(1, 'apps/a/x'),
    write(2, 'apps/b/x'),
    write(3, 'apps/c/x', 'other'),
    write(20, 'apps/d/x'),
  ];
  expect(await selectScopes(toHistory(writes), createApi([]), ['namespace/a'])).toMatchObject({
    otherEntries: [{ scope: 'namespace/b' }],
    commandForAll: 'etcd-kloset revert 1..3 --scope namespace/a --scope namespace/b',
  });
});

it('a deletion names its whole series, and the command for all restores only deletions', async () => {
  const writes = [
    write(0, 'configs/c/settings'),
    ...['a', 'b', 'c', 'd'].map((namespace, index) => remove(1 + 3 * index, `apps/${namespace}/x`)),
    write(11, 'configs/e/settings'),
  ];
  const existing = listExisting(writes).map((each) => ({ ...each, manager: each.object }));
  expect(await selectScopes(buildHistory(existing, writes), createApi([]), ['namespace/a'])).toMatchObject({
    otherEntries: ['c', 'b', 'd'].map((namespace) => ({ scope: `namespace/${namespace}` })),
    commandForAll:
      'etcd-kloset revert 2..6 --scope namespace/a --scope namespace/b --scope namespace/c --scope namespace/d --by deletions',
  });
});

describe('an alert', () => {
  const select = (writes: readonly TestWrite[], hasLostAllNodes = false) => {
    const history = toHistory(writes);
    const deletions = {
      includesNamespace: () => true,
      uidsDeletedByReverts: new Set<string>(),
      minKeys: 3,
      hasLostAllNodes,
    };
    return selectAlertEntries({ ...history, period: { ...history.period, deletions } }, {});
  };
  const revoked = remove(5, 'rolebindings/other/contractor');

  it.each([
    ['a namespace', ['namespaces/a', 'apps/a/x']],
    ['many objects', ['apps/a/x', 'apps/a/y', 'apps/a/z']],
    ['one kind in many namespaces', ['apps/a/x', 'apps/b/x', 'apps/c/x']],
    ['all Nodes', ['nodes/x']],
  ])('about %s only names the deletion of another team', async (_, keys) => {
    expect(await select([...keys.map((key) => remove(1, key)), revoked], true)).toMatchObject({
      keys: new Set(keys),
      beyondPeriod: [],
      otherEntries: [{ scope: 'namespace/other' }],
    });
  });

  it("does not take other teams' routine deletions for a series", async () => {
    const routine = ['b', 'c', 'd'].map((namespace, index) => remove(1 + 4 * index, `apps/${namespace}/x`));
    expect((await select([...routine, remove(10, 'namespaces/a')])).keys).toEqual(new Set(['namespaces/a']));
  });

  it("does not take another team's many changes for a cause", async () => {
    const changes = ['x', 'y', 'z'].map((name) => write(1, `apps/b/${name}`));
    expect(await select([...changes, remove(30, 'namespaces/a')])).toMatchObject({
      keys: new Set(['namespaces/a']),
      otherEntries: [],
    });
  });

  it('restores an object that is newer than an unrelated deletion at its start', async () => {
    const names = ['x', 'y', 'new'];
    const writes = [revoked, write(10, 'apps/a/new'), ...names.map((name) => remove(25, `apps/a/${name}`))];
    const built = buildHistory(
      listExisting(writes).filter(({ object }) => object !== 'apps/a/new'),
      writes,
    );
    const deletions = { includesNamespace: () => true, uidsDeletedByReverts: new Set<string>(), minKeys: 3 };
    const history = { ...built, period: { ...built.period, deletions } };
    const { keys, startsByKey } = await selectAlertEntries(history, {});
    const everything = { prefixes: ['/'], namespaces: [], kinds: [], names: [], labels: [], authors: [] };
    const { changes, excluded } = await readObjectChanges(history, {
      ...everything,
      keysInScope: keys,
      startsByKey,
    });
    expect([changes.map(({ place }) => place.name), excluded]).toEqual([names, []]);
  });

  it('has all deletions if none stands out', async () => {
    expect(await select([remove(1, 'nodes/x'), revoked])).toMatchObject({
      keys: undefined,
      otherEntries: [],
    });
  });

  it('reports what the same action changed before its deletions', async () => {
    const writes = [
      write(1, 'apps/a/web'),
      ...['x', 'y', 'z'].map((name) => remove(2, `apps/a/${name}`)),
      write(3, 'apps/a/later'),
    ];
    expect((await select(writes)).beyondPeriod).toMatchObject([
      {
        key: 'apps/a/web',
        problem: expect.stringMatching(/run: etcd-kloset revert 1\.\.6 --scope namespace\/a$/) as string,
      },
    ]);
  });
});

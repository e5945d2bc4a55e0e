import { type JsonObject } from '@etcd-kloset/kubernetes';
import { buildHistory, type TestWrite } from '../spec-support/build-history.ts';
import { groupWrites } from './bursts.ts';
import { type History } from './history.ts';
import { type BurstDocument, listBursts } from './list-bursts.ts';
import { assignScopes, readWrites, type ScopedWrite } from './scoped-writes.ts';

/**
 * Parses writes such as `5 +a`: the second, and the name after `+` for a creation, `-` for a deletion or `~` for a change.
 * A name such as `v2:deployed` is a Helm record with its status. A last word is the manager, `follows` or a changed field.
 */
function parseWrite(text: string, revision: number, scope: string): ScopedWrite {
  const [, second, sign, name = '', status = '', remark = 'spec.size'] =
    /^(\S+) (.)([^: ]+):?(\S*) ?(.+)?$/.exec(text)!;
  const resource = name === 'namespace' ? 'namespaces' : 'apps';
  const place = {
    prefix: '/',
    resource,
    namespace: name === 'namespace' ? undefined : 'a',
    name: status === '' ? name : `sh.helm.release.v1.web.${name}`,
  };
  const write: Partial<ScopedWrite> = {
    key: name,
    place,
    revision,
    scope,
    atMs: Number(second) * 1000,
    type: sign === '+' ? 'created' : sign === '-' ? 'deleted' : 'changed',
    labels: { status },
    fields: sign === '~' ? remark.split(',') : [],
    managers: [remark],
    isConsequence: remark === 'follows',
  };
  return write as ScopedWrite;
}

describe('the writes of one scope are divided at each |', () => {
  it.each([
    ['after a pause of more than ten seconds', 'namespace/a', '0 +a; 10 +b | 20.001 +c'],
    ['after 30 seconds in an application', 'argocd/a', '0 +a; 30 +b | 60.001 +c'],
    ['after ten minutes while Helm runs', 'helm/a/web', '0 +v1:pending-install; 600 +a | 1200.001 +b'],
    [
      'when Helm has finished',
      'helm/a/web',
      '0 +v2:pending-upgrade; 1 ~a; 2 ~a; 3 ~v1:superseded; 4 ~v2:deployed | 5 ~b',
    ],
    ['when Helm has failed', 'helm/a/web', '0 +v2:pending-upgrade; 4 ~v2:failed | 5 ~b'],
    [
      'when a second Helm starts after a killed one',
      'helm/a/web',
      '0 +v2:pending-upgrade; 1 -v1:superseded | 2 +v3:pending-upgrade',
    ],
    [
      'before Helm removes its oldest records',
      'helm/a/web',
      '0 ~v3:deployed; 0 -a | 1 -v1:superseded; 1 -v2:superseded; 2 +v4:pending-upgrade',
    ],
    [
      'when an uninstallation starts',
      'helm/a/web',
      '0 ~a | 1 ~v1:uninstalling; 100 -a; 101 ~v1:uninstalling; 102 -v1:uninstalling',
    ],
    [
      'without waiting for a Helm whose record was deleted',
      'helm/a/web',
      '0 ~a; 1 -v1:uninstalling | 100 ~b',
    ],
    [
      'not for the records that Helm writes outside a run',
      'helm/a/web',
      '0 ~v1:deployed; 1 ~v1:superseded; 2 ~a',
    ],
    ['not for a consequence, however late', 'namespace/a', '0 ~a; 900 ~a follows'],
    [
      'around a revert and its deletions',
      'namespace/a',
      '0 ~a | 1 ~b etcd-kloset-revert; 2 ~b etcd-kloset; 3 -c | 4 ~d',
    ],
    ['between two reverts', 'namespace/a', '0 ~b etcd-kloset-revert | 11 ~b etcd-kloset-revert'],
    [
      "without taking a revert's records for Helm",
      'helm/a/web',
      '0 +v1:pending-install etcd-kloset-revert | 100 -a',
    ],
    [
      'before the deletion of a namespace that follows other work',
      'namespace/a',
      '0 -a; 1 ~b | 2 -namespace',
    ],
    [
      'not before a namespace that is emptied first, or only changed',
      'namespace/a',
      '0 -a; 1 -namespace | 20 ~a; 21 ~namespace',
    ],
    ['not for an object that is created again', 'namespace/a', '0 -a; 1 +a'],
    [
      "not for a controller's bookkeeping",
      'namespace/a',
      '0 +a; 1 ~a metadata.annotations.x,metadata.finalizers; 2 ~a metadata.ownerReferences',
    ],
    [
      'when more than bookkeeping is written again',
      'namespace/a',
      '0 +a | 1 ~a metadata.finalizers,spec.metadata.annotations | 2 -a',
    ],
    [
      'at the longest pause since the first write of a repeated object',
      'namespace/a',
      '0 ~x; 9 ~a; 10 ~b | 13 ~c; 14 ~d; 15 ~a',
    ],
    [
      "not for a controller's write to the same object",
      'namespace/a',
      '0 ~a; 5 ~a kube-controller-manager; 6 ~b; 30 ~b keda-operator',
    ],
    [
      'after a pause that only a controller fills',
      'namespace/a',
      '0 ~a; 9 ~a kube-controller-manager | 15 ~b',
    ],
    ['when a controller writes much later', 'namespace/a', '0 ~a | 31 ~a kube-controller-manager | 32 ~b'],
    ['when Argo CD writes an object again', 'namespace/a', '0 ~a argocd-controller | 1 ~a argocd-controller'],
    ['at the last of equal pauses', 'namespace/a', '0 ~a; 1 ~b | 2 ~a'],
  ])('%s', (_, scope, expected) => {
    const texts = expected.split(/; | \| /);
    const bursts = groupWrites(texts.map((text, revision) => parseWrite(text, revision, scope)));
    expect(bursts.map((burst) => burst.map(({ revision }) => texts[revision]).join('; ')).join(' | ')).toBe(
      expected,
    );
  });
});

it('an old burst does not take the objects that are deleted in one revision with their namespace', () => {
  const writes = [
    parseWrite('0 ~a', 1, 'namespace/a'),
    ...['900 -a follows', '900 -namespace', '900 -b follows'].map((text) =>
      parseWrite(text, 2, 'namespace/a'),
    ),
  ];
  expect(groupWrites(writes).map(({ length }) => length)).toEqual([1, 3]);
});

it('a gap is one burst, and clusters that share an etcd have their own bursts', () => {
  const gap = { from: 1, to: 3 };
  const writes = ['0 ~a', '1 ~b', '900 ~b', '901 ~c', '902 ~d'].map((text, revision) =>
    parseWrite(text, revision, 'namespace/a'),
  );
  const placed = writes.map((write, index) => ({
    ...write,
    gap: [1, 2].includes(index) ? gap : undefined,
    place: { ...write.place, prefix: index === 4 ? '/other/' : '/' },
  }));
  expect(groupWrites(placed).map((burst) => burst.map(({ revision }) => revision))).toEqual([
    [0],
    [1, 2],
    [3],
    [4],
  ]);
});

const write = (second: number, object: string, metadata: JsonObject = {}, manager = 'tool'): TestWrite => ({
  second,
  object,
  spec: { writtenAt: second },
  manager,
  metadata,
});
const remove = (second: number, object: string): TestWrite => ({ second, object });
const ARGO = { labels: { 'argocd.argoproj.io/instance': 'shop' } };
const OWNED = { ownerReferences: [{ uid: 'pools/a/x' }] };
const readScoped = async (history: History): Promise<ScopedWrite[]> =>
  assignScopes(await readWrites(history), history);

describe("a write has its owner's scope", () => {
  const existing = [write(-1, 'pools/a/x', ARGO), write(-1, 'apps/a/x', OWNED), write(-1, 'apps/a/y')];
  const claimed = { ...write(2, 'disks/x'), spec: { claimRef: { uid: 'pools/a/x' } } };

  it.each<[string, TestWrite[], string]>([
    ['within 30 seconds', [write(1, 'pools/a/x', ARGO), write(31, 'apps/a/x', OWNED)], 'argocd/shop'],
    ['not later', [write(1, 'pools/a/x', ARGO), write(32, 'apps/a/x', OWNED)], 'namespace/a'],
    [
      "counted from the owner's last write",
      [write(1, 'pools/a/x', ARGO), write(90, 'pools/a/x', ARGO), write(99, 'apps/a/x', OWNED)],
      'argocd/shop',
    ],
    ['if both are deleted, however slowly', [remove(1, 'pools/a/x'), remove(900, 'apps/a/x')], 'argocd/shop'],
    [
      'not if only the dependent is deleted',
      [write(1, 'pools/a/x', ARGO), remove(900, 'apps/a/x')],
      'namespace/a',
    ],
    [
      'not if only the owner is deleted',
      [remove(1, 'pools/a/x'), write(900, 'apps/a/x', OWNED)],
      'namespace/a',
    ],
    ['if it orphans the object', [remove(1, 'pools/a/x'), write(2, 'apps/a/x')], 'argocd/shop'],
    ['if it adopts the object', [write(1, 'pools/a/x', ARGO), write(2, 'apps/a/y', OWNED)], 'argocd/shop'],
    ['if it is the volume of a claim', [write(1, 'pools/a/x', ARGO), claimed], 'argocd/shop'],
    [
      'not because its namespace was edited',
      [write(1, 'namespaces/a', ARGO), write(2, 'apps/a/y')],
      'namespace/a',
    ],
  ])('%s', async (_, writes, scope) => {
    expect((await readScoped(buildHistory(existing, writes))).at(-1)).toMatchObject({
      scope,
      isConsequence: scope === 'argocd/shop',
    });
  });

  it("before the owner's write only in a gap, where the order is unknown", async () => {
    const history = buildHistory(existing, [write(1, 'apps/a/x', OWNED), write(2, 'pools/a/x', ARGO)]);
    const findScope = async (...gaps: History['gaps']): Promise<string> =>
      (await readScoped({ ...history, gaps }))[0]!.scope;
    expect([
      await findScope(),
      await findScope({ from: 1, to: 3 }),
      await findScope({ from: 2, to: 3 }),
    ]).toEqual(['namespace/a', 'argocd/shop', 'namespace/a']);
  });
});

it('a write that no follower saw is dated by its object, or else between the known times', async () => {
  const time = new Date(200_000).toISOString();
  const history = buildHistory(
    ['apps/a/x', 'apps/a/y', 'apps/a/z'].map((object) => write(-1, object)),
    [
      remove(0, 'apps/a/x'),
      {
        second: 0,
        object: 'apps/a/new',
        spec: {},
        metadata: { creationTimestamp: new Date(100_000).toISOString() },
      },
      write(0, 'apps/a/y', { managedFields: [{ manager: 'kubelet', subresource: 'status', time }] }),
      remove(0, 'apps/a/z'),
      write(400, 'apps/a/y'),
      { ...write(400, 'apps/a/y'), spec: {} },
      remove(0, 'apps/a/y'),
    ],
  );
  const findWriteTime = (revision: number): Date => new Date(revision === 1 ? 999 : 500_999);
  const writes = await readScoped({
    ...history,
    period: { ...history.period, isTimeExact: () => false, findWriteTime },
  });
  expect(writes.map(({ atMs }) => (atMs - 999) / 1000)).toEqual([50, 100, 200, 300, 400, 450, 500]);
});

it('of the routine kinds, only the objects without a controller are listed', async () => {
  const pod = (name: string, metadata: JsonObject): TestWrite => ({
    ...write(1, `pods/a/${name}`, metadata),
    fields: { kind: 'Pod' },
  });
  const owned = {
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'x', controller: true }],
  };
  const history = buildHistory(
    [pod('deleted', owned)],
    [
      pod('bare', {}),
      pod('owned', owned),
      remove(1, 'pods/a/deleted'),
      { second: 1, object: 'pods/a/unreadable', spec: 'encrypted' },
      { second: 1, object: 'leases/a/x', spec: 'encrypted' },
    ],
  );
  expect((await readWrites(history)).map(({ key, type }) => `${type} ${key}`)).toEqual([
    'created pods/a/bare',
    'created pods/a/unreadable',
  ]);
});

describe('an entry of the list', () => {
  const list = async (existing: string[], writes: TestWrite[]): Promise<BurstDocument[]> =>
    (
      await listBursts(
        buildHistory(
          existing.map((object) => write(-1, object)),
          writes,
        ),
        { store: 'S' },
      )
    ).bursts;

  it('compares each object at both ends of its burst', async () => {
    const writes = [
      write(1, 'apps/a/changed', {}, 'Tool'),
      write(2, 'apps/a/changed', { annotations: { a: 'b' } }),
      remove(2, 'apps/a/deleted'),
      remove(3, 'apps/a/replaced'),
      write(3, 'apps/a/replaced', {}, 'other'),
      write(4, 'deployments/a/created'),
    ];
    writes[1] = { ...writes[1]!, spec: writes[0]!.spec };
    expect(await list(['apps/a/changed', 'apps/a/deleted', 'apps/a/replaced'], writes)).toEqual([
      {
        time: '1970-01-01T00:00:01.000Z',
        from: 1,
        to: 7,
        scope: 'namespace/a',
        scopes: ['namespace/a'],
        namespaces: ['a'],
        manager: 'Tool',
        managers: ['Tool', 'other'],
        summary: 'thing created created, and 3 more',
        command: 'etcd-kloset revert 1..7 --scope namespace/a --delete-created --store S',
        objects: 4,
        changes: [
          {
            object: 'apps a/changed',
            change: 'changed',
            fields: ['spec.writtenAt', 'metadata.annotations.a'],
          },
          ...['deleted', 'replaced'].map((change) => ({ object: `apps a/${change}`, change, fields: [] })),
          { object: 'deployments a/created', change: 'created', fields: [] },
        ],
      },
    ]);
  });

  const record = 'secrets/a/sh.helm.release.v1.web.v1';
  const HELM = { annotations: { 'meta.helm.sh/release-name': 'web', 'meta.helm.sh/release-namespace': 'a' } };

  it.each<[string, TestWrite[], string]>([
    ...['statefulsets', 'daemonsets', 'cronjobs'].map((resource): [string, TestWrite[], string] => [
      `one of the ${resource}`,
      [write(1, 'namespaces/a'), write(1, `${resource}/a/main`)],
      'thing main created, and 1 more',
    ]),
    [
      'a deleted namespace',
      [remove(1, 'deployments/a/old'), remove(2, 'namespaces/a')],
      'thing a deleted, and 1 more',
    ],
    [
      'the owner, and not its workload',
      [write(1, 'pools/a/x'), write(2, 'deployments/a/new', OWNED)],
      'thing x created, and 1 more',
    ],
    [
      "an object, and not Helm's record",
      [write(1, record), write(2, 'apps/a/main', HELM)],
      'thing main created, and 1 more',
    ],
    [
      'the resource of an unreadable object',
      [{ second: 1, object: 'secrets/a/x', spec: 'encrypted' }],
      'secrets x created',
    ],
  ])('is named after %s', async (_, writes, summary) => {
    expect(await list(['namespaces/a', 'deployments/a/old'], writes)).toMatchObject([{ summary }]);
  });

  it('names its namespaces, and no manager that only followed', async () => {
    const writes = [
      write(1, 'apps/b/x', ARGO),
      write(1, 'roles/x', ARGO),
      write(1, 'pools/a/x', ARGO),
      write(2, 'apps/a/x', OWNED, 'operator'),
    ];
    expect(await list([], writes)).toMatchObject([
      { namespaces: ['a', 'b'], managers: ['tool'], changes: [{}, { object: 'roles x' }, {}, {}] },
    ]);
  });

  it('deletes an object with a predecessor only if Helm has deployed it', async () => {
    const listLast = async (...writes: TestWrite[]): Promise<string> =>
      (await list(['apps/a/x'], [remove(1, 'apps/a/x'), ...writes])).at(-1)!.command;
    expect(await listLast(write(60, 'apps/a/new'), write(60, 'apps/a/x'))).not.toContain('--delete-created');
    expect(await listLast(write(60, record), write(60, 'apps/a/x', HELM))).toContain('--delete-created');
  });

  it('has the kind of each write to an unreadable object, but neither fields nor a manager', async () => {
    const encrypted = (object: string): TestWrite => ({ second: 1, object, spec: 'encrypted' });
    const history = buildHistory(['secrets/a/x', 'secrets/a/y'].map(encrypted), [
      encrypted('secrets/a/x'),
      remove(1, 'secrets/a/y'),
    ]);
    expect((await listBursts(history, {})).bursts).toMatchObject([
      { managers: [], changes: ['changed', 'deleted'].map((change) => ({ change, fields: [] })) },
    ]);
  });

  it('is omitted if its objects came and went', async () => {
    expect(
      await list([], [write(1, record, { labels: { status: 'pending-install' } }), remove(2, record)]),
    ).toEqual([]);
  });
});

it('the list has only the bursts with a selected write in the period', async () => {
  const history = buildHistory(
    [],
    ['w', 'x', 'y', 'z'].map((name) => write(1, `apps/${name}/${name}`, { labels: { name } }, name)),
  );
  const select = async (selection: Parameters<typeof listBursts>[2]): Promise<string> =>
    (await listBursts({ ...history, period: { ...history.period, from: 2, to: 4 } }, {}, selection)).bursts
      .map(({ manager }) => manager)
      .join();
  expect(await select({})).toBe('x,y');
  for (const selection of [
    { scopes: ['namespace/y'] },
    { names: ['y'] },
    { authors: ['Y', 'nobody'] },
    { labels: [['name', 'y'] as const] },
  ])
    expect(await select(selection)).toBe('y');
});

it('the list has a burst of which only one write is selected', async () => {
  const history = buildHistory([], [write(1, 'apps/a/x'), write(1, 'apps/a/y')]);
  expect((await listBursts(history, {}, { names: ['y'] })).total).toBe(1);
});

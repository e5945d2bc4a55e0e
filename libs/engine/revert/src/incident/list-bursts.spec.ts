import { type JsonObject } from '@etcd-kloset/kubernetes';
import { buildHistory, type TestWrite } from '../spec-support/build-history.ts';
import { type History } from './history.ts';
import { listBursts } from './list-bursts.ts';

const write = (second: number, object: string, metadata: JsonObject = {}, manager = 'tool'): TestWrite => ({
  second,
  object,
  spec: { writtenAt: second },
  manager,
  metadata,
});
const remove = (second: number, object: string): TestWrite => ({ second, object });
const existing = (object: string, metadata: JsonObject = {}): TestWrite => write(-1, object, metadata);

const HELM = { annotations: { 'meta.helm.sh/release-name': 'web', 'meta.helm.sh/release-namespace': 'a' } };
const ARGO = { annotations: { 'argocd.argoproj.io/tracking-id': 'shop:apps/Deployment:a/x' } };
const FLUX = {
  labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps', 'kustomize.toolkit.fluxcd.io/namespace': 'flux' },
};
const OWNED = { ownerReferences: [{ uid: 'pools/a/x' }] };
const recordName = (number: number): string => `secrets/a/sh.helm.release.v1.web.v${number}`;
const record = (second: number, number: number, status: string): TestWrite =>
  write(second, recordName(number), { labels: { status } });

async function listCommands(history: History): Promise<string[]> {
  return (await listBursts(history, {})).bursts.map(({ command }) =>
    command.replace('etcd-kloset revert ', ''),
  );
}

it.each<[string, TestWrite[], TestWrite[], string[]]>([
  [
    'a deployment with its deletions, even with different field managers',
    [existing('apps/a/x'), existing('apps/a/y')],
    [write(1, 'apps/a/x', {}, 'one'), remove(2, 'apps/a/y'), write(3, 'apps/a/z', {}, 'two')],
    ['1..4 --scope namespace/a --delete-created'],
  ],
  [
    'namespaces, applications and cluster-wide kinds separately',
    [],
    [
      write(1, 'apps/a/x', ARGO),
      write(1, 'apps/a/y', FLUX),
      write(1, 'apps/a/z'),
      write(1, 'apps/b/z'),
      write(1, 'roles/r'),
      write(2, 'roles/s', ARGO),
    ],
    [
      '1..7 --scope argocd/shop',
      '2..3 --scope flux/flux/apps',
      '3..4 --scope namespace/a',
      '4..5 --scope namespace/b',
      '5..6 --scope cluster/roles',
    ].map((command) => `${command} --delete-created`),
  ],
  [
    'a second deployment from its first write, although only a later write repeats an object',
    [],
    [write(1, 'apps/a/x'), write(5, 'apps/a/y'), write(6, 'apps/a/x')],
    ['1..2 --scope namespace/a --delete-created', '2..4 --scope namespace/a --delete-created'],
  ],
  [
    'a Helm upgrade that waits for its pods, apart from the upgrade that follows at once',
    [record(-1, 1, 'superseded'), record(-1, 2, 'deployed'), existing('apps/a/x', HELM)],
    [
      ...[remove(1, recordName(1)), record(1, 3, 'pending-upgrade'), write(2, 'apps/a/x', HELM)],
      ...[record(200, 2, 'superseded'), record(200, 3, 'deployed'), record(201, 4, 'pending-upgrade')],
    ],
    ['1..6 --scope helm/a/web --delete-created', '6..7 --scope helm/a/web --delete-created'],
  ],
  [
    'a deleted namespace with the releases in it, however slowly it empties',
    [existing('namespaces/a'), existing('apps/a/x', HELM), existing('apps/a/y')],
    [
      write(1, 'apps/a/y'),
      write(2, 'namespaces/a', { deletionTimestamp: 'now' }),
      remove(7, 'apps/a/y'),
      remove(300, 'apps/a/x'),
    ],
    ['1..2 --scope namespace/a', '2..5 --scope namespace/a'],
  ],
  [
    "an operator's writes with the change of its resource",
    [existing('pools/a/x', ARGO), existing('apps/a/x', OWNED)],
    [write(1, 'pools/a/x', ARGO), write(20, 'apps/a/x', OWNED)],
    ['1..3 --scope argocd/shop'],
  ],
  [
    'a revert apart from the mistake',
    [existing('apps/a/x')],
    [remove(1, 'apps/a/x'), write(2, 'apps/a/x', {}, 'etcd-kloset-revert')],
    ['1..2 --scope namespace/a', '2..3 --scope namespace/a'],
  ],
  [
    'a slow replacement without a command that deletes the object',
    [existing('apps/a/x')],
    [remove(1, 'apps/a/x'), write(60, 'apps/a/x')],
    ['1..2 --scope namespace/a', '2..3 --scope namespace/a'],
  ],
])('lists %s', async (_, objects, writes, commands) => {
  expect(await listCommands(buildHistory(objects, writes))).toEqual(commands);
});

it('prints no command that deletes what only two snapshots show to be new', async () => {
  const history = buildHistory([], [write(1, 'apps/a/x'), write(900, 'apps/a/y')]);
  expect(await listCommands({ ...history, gaps: [history.extent] })).toEqual(['1..3 --scope namespace/a']);
});

it('takes the times from the objects if no follower saw the writes', async () => {
  const history = buildHistory([], [write(1, 'apps/a/x'), write(200, 'apps/a/y')]);
  const period = { ...history.period, isTimeExact: () => false, findWriteTime: () => new Date(300_000) };
  expect(await listCommands({ ...history, period })).toHaveLength(2);
});

it('lists the newest bursts, however small, and lets a selector find an older one', async () => {
  const writes = Array.from({ length: 60 }, (_, index) => write(index, `apps/team-${index}/x`));
  const history = buildHistory([], writes);
  const { bursts, total } = await listBursts(history, {});
  expect([total, bursts.length, bursts.at(-1)!.scope]).toEqual([60, 50, 'namespace/team-59']);
  expect((await listBursts(history, {}, { namespaces: ['team-0'] })).bursts).toMatchObject([
    { summary: 'thing x created', namespaces: ['team-0'], manager: 'tool' },
  ]);
});

it('names and finds each manager that changed an object between two snapshots', async () => {
  const managedFields = ['one', 'two'].map((manager) => ({ manager, time: '1970-01-01T00:00:01Z' }));
  const history = buildHistory([existing('apps/a/x')], [write(1, 'apps/a/x', { managedFields })]);
  expect(
    (await listBursts({ ...history, gaps: [history.extent] }, {}, { authors: ['two'] })).bursts,
  ).toMatchObject([{ manager: 'one', managers: ['one', 'two'] }]);
});

import { type JsonObject } from '@etcd-kloset/kubernetes';
import { build, toChange } from '../spec-support/plan-in-cluster.ts';
import { type ChangeType, classifyChange, isRoutineChange } from './classify-change.ts';
import { findScope, findScopeNamespace, isApplicationScope } from './scopes.ts';
import { buildUndoCommand } from './undo-command.ts';

const widget = (metadata: JsonObject = {}): JsonObject => build('Widget', 'a', metadata);
const TERMINATING = { deletionTimestamp: '2027-01-01T12:00:00Z' };
const ownedBy = (...names: string[]): JsonObject => ({
  ownerReferences: names.map((name, uid) => ({
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    name,
    uid,
    controller: true,
  })),
});

it.each<[string, JsonObject | undefined, JsonObject | undefined, string[]]>([
  ['a new UID with the same content is a deletion', widget(), widget({ uid: 'new' }), ['deleted']],
  ['the start of a deletion is one', widget(), widget(TERMINATING), ['deleted']],
  ['the end of a deletion is none', widget(TERMINATING), undefined, []],
  ['an object after a terminating one is new', widget(TERMINATING), widget({ uid: 'new' }), ['created']],
  [
    'a lost finalizer is a change',
    widget({ finalizers: ['a'] }),
    widget(),
    ['changed', 'metadata.finalizers'],
  ],
  ['an added finalizer is none', widget(), widget({ finalizers: ['a'] }), []],
  [
    'another owner is a change',
    widget(ownedBy('a', 'b')),
    widget(ownedBy('a', 'c')),
    ['changed', 'metadata.ownerReferences'],
  ],
  ["the owners' order and UIDs are none", widget(ownedBy('a', 'b')), widget(ownedBy('b', 'a')), []],
])('between two versions, %s', (_, before, after, expected) => {
  const change = classifyChange(before, after);
  expect(change === undefined ? [] : [change.type, ...change.fields]).toEqual(expected);
});

describe('a change is left to Kubernetes', () => {
  const job = (type: string, spec: JsonObject, kind = 'Job'): JsonObject => ({
    ...build(kind, 'a', {}, spec),
    status: { conditions: [{ type, status: 'True' }] },
  });
  const TTL = { ttlSecondsAfterFinished: 0 };
  const inGroup = (kind: string, apiVersion: string, metadata: JsonObject = {}): JsonObject => ({
    ...build(kind, 'a', metadata),
    apiVersion,
  });

  it.each<[string, JsonObject, ChangeType[]]>([
    [
      'an automatic APIService',
      widget({ labels: { 'kube-aggregator.kubernetes.io/automanaged': 'true' } }),
      ['changed', 'deleted'],
    ],
    ['a finished Job that expires', job('Complete', TTL), ['changed', 'deleted']],
    ['a finished Job that stays', job('Complete', {}), []],
    ['a running Job that will expire', job('Suspended', TTL), []],
    ['another kind that expires', job('Complete', TTL, 'Widget'), []],
    ["a controller's Pod", build('Pod', 'a', ownedBy('x')), ['changed', 'deleted']],
    ['a bare Pod', build('Pod', 'a'), []],
    ['a bare ReplicaSet', inGroup('ReplicaSet', 'apps/v1'), []],
    ['a bare ControllerRevision', inGroup('ControllerRevision', 'apps/v1'), ['changed', 'deleted']],
    ['a manual EndpointSlice', inGroup('EndpointSlice', 'discovery.k8s.io/v1'), []],
    ['manual Endpoints', { ...build('Endpoint', 'a'), subsets: [] }, []],
    ["Cilium's endpoint", inGroup('CiliumEndpoint', 'cilium.io/v2'), ['changed', 'deleted']],
    ['a Service with an owner', build('Service', 'a', ownedBy('x')), []],
    ["a Pod's ResourceClaim", inGroup('ResourceClaim', 'resource.k8s.io/v1', ownedBy('x')), ['deleted']],
    ['a default ServiceAccount', build('ServiceAccount', 'default'), ['deleted']],
    ['a Node', build('Node', 'a'), []],
    ['a default of the API server', build('Namespace', 'kube-system'), []],
  ])('as far as it can repair %s', (_, object, routineTypes) => {
    const { place } = toChange('deleted', object);
    expect((['changed', 'deleted'] as const).filter((type) => isRoutineChange(type, place, object))).toEqual(
      routineTypes,
    );
  });
});

it.each<[JsonObject, string]>([
  [widget({ labels: { 'argocd.argoproj.io/instance': 'x' } }), 'argocd/x'],
  [
    widget({
      labels: { 'app.kubernetes.io/instance': 'x' },
      managedFields: [{ manager: 'argocd-controller' }],
    }),
    'argocd/x',
  ],
  [
    widget({ labels: { 'app.kubernetes.io/instance': 'x' }, managedFields: [{ manager: 'helm' }] }),
    'namespace/shop',
  ],
  [build('Secret', 'sh.helm.release.v1.web.v12'), 'helm/shop/web'],
  [build('Secret', 'sh.helm.release.v1.web.v1-copy'), 'namespace/shop'],
  [build('Secret', 'old-sh.helm.release.v1.web.v1'), 'namespace/shop'],
  [build('Node', 'sh.helm.release.v1.web.v1'), 'cluster/nodes'],
  [build('Namespace', 'shop'), 'namespace/shop'],
  [{ ...build('Namespace', 'shop'), apiVersion: 'example.com/v1' }, 'cluster/namespaces.example.com'],
])('the scope of %j is %s', (object, scope) => {
  expect(findScope(toChange('deleted', object).place, [undefined, object])).toBe(scope);
});

it('the name of a scope shows its namespace, and whether it is an application', () => {
  const scopes = ['helm/shop/web', 'namespace/shop', 'flux/namespace/apps', 'cluster/nodes'];
  expect(scopes.map(findScopeNamespace)).toEqual(['shop', 'shop', undefined, undefined]);
  expect(scopes.map(isApplicationScope)).toEqual([true, false, true, false]);
});

describe('the command that undoes a revert', () => {
  function buildOptions(names: string[], firstType: ChangeType = 'changed'): string {
    const changes = names.map((name, index) => ({
      place: {
        prefix: '/',
        resource: 'apps',
        namespace: name.split('/').at(-2),
        name: name.split('/').at(-1),
      },
      type: index === 0 ? firstType : 'changed',
    }));
    return buildUndoCommand({ from: 1, to: 9, changes }, {})
      .replace('etcd-kloset revert 1..9 ', '')
      .replace(' --by etcd-kloset-revert', '');
  }
  const letters = (count: number): string[] =>
    Array.from({ length: count }, (_, index) => String.fromCodePoint(97 + index));

  it('names up to three objects, if each name can be given', () => {
    expect(buildOptions(['y/c', 'x/b', 'x/a'], 'created')).toBe(
      '--namespace x,y --kind apps --name a,b,c --delete-created',
    );
    for (const name of ['a b', 'a,b']) expect(buildOptions(['x/c', name])).toBe('--kind apps');
  });

  it('names up to twelve namespaces, or all after a deletion', () => {
    const inNamespaces = (count: number): string[] => letters(count).map((name) => `${name}/x`);
    expect(buildOptions(inNamespaces(12))).toBe(`--namespace ${letters(12).join()} --kind apps`);
    expect(buildOptions(inNamespaces(13))).toBe('--kind apps');
    expect(buildOptions(inNamespaces(13), 'deleted')).toBe(
      `--namespace ${letters(13).join()} --kind apps --name x --by deletions`,
    );
  });
});

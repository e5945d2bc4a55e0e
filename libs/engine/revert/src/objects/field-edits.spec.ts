import { type Json, type JsonObject } from '@etcd-kloset/kubernetes';
import { build } from '../spec-support/plan-in-cluster.ts';
import { applyFieldEdits, listFieldEdits } from './field-edits.ts';
import { toContent } from './object-fields.ts';

/** Returns the reverted object, or `conflict`. */
function revert(
  before: JsonObject,
  after: JsonObject | undefined,
  live: JsonObject,
): JsonObject | 'conflict' {
  const edits = listFieldEdits(before, after, live);
  return edits.some(({ isConflict }) => isConflict) ? 'conflict' : applyFieldEdits(live, edits);
}

describe.each(['labels', 'annotations', 'data', 'binaryData', 'nodeSelector'])('the map %s', (name) => {
  it('is compared by its keys even where it is absent', () => {
    expect(revert({ [name]: { a: 1 } }, {}, { [name]: { b: 1 } })).toEqual({ [name]: { a: 1, b: 1 } });
    expect(revert({}, { [name]: { a: 1 } }, { [name]: { a: 1, b: 1 } })).toEqual({ [name]: { b: 1 } });
  });

  it('is removed with its last key', () => {
    expect(revert({}, { [name]: { a: 1 } }, { [name]: { a: 1 } })).toEqual({});
  });
});

it('another object stays when it loses its last field, and an old value stays empty', () => {
  expect(revert({ emptyDir: {} }, { emptyDir: { a: 1 } }, { emptyDir: { a: 1 } })).toEqual({ emptyDir: {} });
  expect(revert({ data: {} }, { data: 1 }, { data: 1 })).toEqual({ data: {} });
});

const named = (...names: string[]): JsonObject[] =>
  names.map(([name, value = '']) => ({ name: name!, value }));

it.each<[string, Json | undefined, Json | undefined, Json | undefined, Json | undefined]>([
  ['removes a list with its last named item', undefined, named('a'), named('a'), undefined],
  ['creates a list for a named item', named('a'), undefined, undefined, named('a')],
  [
    'edits the first named item in place',
    named('a1', 'b1'),
    named('a2', 'b1'),
    named('a2', 'b2'),
    named('a1', 'b2'),
  ],
  ['edits a named item that has moved', named('a1'), named('a2'), named('b', 'a2'), named('b', 'a1')],
  [
    'does not match items by a name that occurs twice',
    named('a1', 'a2'),
    named('a1', 'a3'),
    named('a1', 'a3'),
    named('a1', 'a2'),
  ],
  [
    'does not match items if one has no name',
    [...named('a'), 1],
    [...named('a'), 2],
    [...named('a'), 2],
    [...named('a'), 1],
  ],
  ['inserts a removed item at its old position', [1, 2, 3], [1, 3], [1, 3, 4], [1, 2, 3, 4]],
  ['removes a list with its last unnamed item', [1], [1, 2], [2], undefined],
  ['replaces an item beside a later one', [1], [2], [2, 3], [1, 3]],
  ['restores an item if the added one was only removed', [1, 5], [2, 5], [5], [1, 5]],
  ['accepts a list that was reverted by hand and extended', [1], [2], [1, 3], [1, 3]],
  ['accepts a list that was removed with the added item', [1], [1, 2], undefined, undefined],
  ['reports a later change to a reordered list', [1, 2], [2, 1], [2, 1, 3], 'conflict'],
  ['reports an added item that may have been edited', [], [1, 2], [1, 3], 'conflict'],
  ['reports a list that has become a value', [1], [2], 'text', 'conflict'],
])('a revert %s', (_, before, after, live, expected) => {
  const wrap = (list: Json | undefined): JsonObject => (list === undefined ? {} : { list });
  expect(revert(wrap(before), wrap(after), wrap(live))).toEqual(
    expected === 'conflict' ? expected : wrap(expected),
  );
});

it('a list that already has the reverted items needs no edit', () => {
  expect(listFieldEdits({ list: [1] }, { list: [2] }, { list: [1, 3] })).toEqual([]);
  expect(listFieldEdits({ list: [1] }, { list: [1, 2] }, {})).toEqual([]);
});

it("the items of a command, and of a controller's default, are not merged", () => {
  expect(revert({ command: ['a'] }, {}, { command: ['b'] })).toBe('conflict');
  expect(revert({ list: [1] }, undefined, { list: [2] })).toBe('conflict');
});

describe("a Node's taints", () => {
  const conditions = [
    'not-ready',
    'unreachable',
    'unschedulable',
    'network-unavailable',
    'disk-pressure',
  ].map((name) => ({ key: `node.kubernetes.io/${name}` }));
  const custom = ['x.node.kubernetes.io/not-ready', 'node.kubernetes.io/not-ready-yet'].map((key) => ({
    key,
  }));
  const node = (...taints: JsonObject[]): JsonObject => build('Node', 'a', {}, { taints, podCIDR: 'x' });
  const edit = (field: string) => ({
    path: ['spec', field],
    oldValue: custom,
    liveValue: undefined,
    isConflict: false,
  });

  it('are compared without those of its conditions', () => {
    expect(toContent(node(...conditions, ...custom))['spec']).toEqual({ taints: custom, podCIDR: 'x' });
    expect(toContent(node(...conditions))['spec']).toEqual({ podCIDR: 'x' });
    expect(toContent({ ...node(...conditions), kind: 'Pod' })['spec']).toMatchObject({ taints: conditions });
  });

  it('keep those of its conditions when the others are reverted', () => {
    const live = node(...conditions, { key: 'mistake' });
    expect(applyFieldEdits(live, [edit('other'), edit('taints')])['spec']).toMatchObject({
      taints: [...custom, ...conditions],
    });
    expect(applyFieldEdits(live, [edit('other')])['spec']).toMatchObject(live['spec']!);
    expect(applyFieldEdits({ ...live, kind: 'Pod' }, [edit('taints')])['spec']).toMatchObject({
      taints: custom,
    });
  });
});

it.each<[string, JsonObject, JsonObject]>([
  ['PersistentVolume', { claimRef: { name: 'data' }, size: 1 }, { size: 1 }],
  ['PersistentVolumeClaim', { volumeName: 'disk', size: 1 }, { size: 1 }],
  [
    'StatefulSet',
    { volumeClaimTemplates: [{ apiVersion: 'v1', kind: 'X', size: 1 }], size: 1 },
    { volumeClaimTemplates: [{ size: 1 }], size: 1 },
  ],
  ['StatefulSet', { size: 1 }, { size: 1 }],
  ['Service', { clusterIP: '10.96.0.7' }, { clusterIP: '10.96.0.7' }],
  [
    'Widget',
    { claimRef: 1, volumeClaimTemplates: [{ kind: 'X' }] },
    { claimRef: 1, volumeClaimTemplates: [{ kind: 'X' }] },
  ],
])('the compared content of a %s with %j omits what Kubernetes sets', (kind, spec, expected) => {
  const metadata = { labels: { a: '1' }, annotations: { b: '2' } };
  const object = { ...build(kind, 'a', { ...metadata, finalizers: ['x'] }, spec), status: { ready: true } };
  expect(toContent(object)).toEqual({ metadata, spec: expected });
});

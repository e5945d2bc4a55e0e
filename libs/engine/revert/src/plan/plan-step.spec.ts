import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type ChangeType } from '../incident/classify-change.ts';
import { applyFieldEdits } from '../objects/field-edits.ts';
import { planStep, type Step, type StepOptions } from './plan-step.ts';

const build = (kind: string, spec: JsonObject, metadata: JsonObject = {}): JsonObject => ({
  apiVersion: { StatefulSet: 'apps/v1', Job: 'batch/v1', Widget: 'example.com/v1' }[kind] ?? 'v1',
  kind,
  metadata: { name: 'a', uid: 'old', ...metadata },
  spec,
});

function plan(
  type: ChangeType,
  [before, after, live]: readonly (JsonObject | undefined)[],
  options: Partial<StepOptions> = {},
): Step {
  const change = {
    key: 'a',
    place: { prefix: '/registry/', resource: 'any', name: 'a' },
    type,
    before,
    after,
    unknownFields: [],
  };
  return planStep(change, live, {
    overwriteConflicts: false,
    deleteCreated: false,
    recreate: [],
    ...options,
  });
}

const env = (...pairs: string[]): JsonObject => ({
  env: pairs.map(([name = '', value = '']) => ({ name, value })),
});

describe('a changed object', () => {
  it.each<[string, JsonObject, JsonObject, JsonObject, JsonObject, number]>([
    ['keeps a later field', { a: 1 }, { a: 2 }, { a: 2, b: 1 }, { a: 1, b: 1 }, 0],
    ['loses a field that the incident added', {}, { a: 2 }, { a: 2, b: 1 }, { b: 1 }, 0],
    [
      'keeps a field that was changed again',
      { a: 1, b: 1 },
      { a: 2, b: 2 },
      { a: 3, b: 2 },
      { a: 3, b: 1 },
      1,
    ],
    [
      'gets a list item back at its place',
      env('a1', 'b1', 'c1'),
      env('a1', 'c1'),
      env('a1', 'c2', 'd1'),
      env('a1', 'b1', 'c2', 'd1'),
      0,
    ],
    ['gets the order of a list back', env('a1', 'b1'), env('b1', 'a1'), env('b1', 'a1'), env('a1', 'b1'), 0],
    [
      'keeps an added item whole if it was changed since',
      env('a1'),
      env('a1', 'b1'),
      env('a1', 'b2'),
      env('a1', 'b2'),
      1,
    ],
    [
      'does not get part of something that was removed since',
      { p: { a: 1, b: 1 } },
      { p: { b: 1 } },
      {},
      {},
      1,
    ],
    [
      'keeps an item that was added to a list without names',
      { l: [1, 2] },
      {},
      { l: [3] },
      { l: [1, 2, 3] },
      0,
    ],
    ['loses only the item that the incident added', { l: [1] }, { l: [1, 2] }, { l: [2, 3] }, { l: [3] }, 0],
    ['keeps a list whose item was edited again', { l: [1] }, { l: [2] }, { l: [3] }, { l: [3] }, 1],
    ['keeps arguments that were changed again', { args: ['a'] }, {}, { args: ['b'] }, { args: ['b'] }, 1],
  ])('%s', (_, before, after, live, expected, problemCount) => {
    const versions = [before, after, live].map((spec) => build('Widget', spec));
    const { edits, problems } = plan('changed', versions);
    expect([applyFieldEdits(versions[2]!, edits)['spec'], problems.length]).toEqual([expected, problemCount]);
  });

  it('gets a lost finalizer back, and loses none', () => {
    const versions = [['old'], ['new'], ['new', 'later']].map((finalizers) =>
      build('Widget', {}, { finalizers }),
    );
    expect(applyFieldEdits(versions[2]!, plan('changed', versions).edits)).toMatchObject({
      metadata: { finalizers: ['new', 'later', 'old'] },
    });
  });
});

describe('no option makes a step', () => {
  const all = { overwriteConflicts: true, deleteCreated: true };
  const policy = (persistentVolumeReclaimPolicy: string): JsonObject =>
    build('PersistentVolume', { persistentVolumeReclaimPolicy });
  const scaled = (replicas: number): JsonObject =>
    build('StatefulSet', { replicas, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } });
  const claim = build('PersistentVolumeClaim', {});
  const terminating = build('Widget', { a: 2 }, { deletionTimestamp: '2026-12-20T10:00:00Z' });

  it.each<[string, ChangeType, (JsonObject | undefined)[]]>([
    [
      'write to a terminating object',
      'changed',
      [build('Widget', { a: 1 }), build('Widget', { a: 2 }), terminating],
    ],
    ['set a volume to be erased', 'changed', [policy('Delete'), policy('Retain'), policy('Retain')]],
    ['scale down a StatefulSet that would delete its claims', 'changed', [scaled(1), scaled(3), scaled(3)]],
    ['delete a claim', 'created', [undefined, claim, claim]],
    ['run a Pod again', 'deleted', [build('Pod', { restartPolicy: 'Never' })]],
  ])('%s', (_, type, versions) => {
    expect(plan(type, versions, all)).toMatchObject({ action: 'none', problems: [expect.any(String)] });
  });
});

it('an object that a user has created in place of a deleted one is a conflict, even if it only lacks fields', () => {
  const versions = [build('Widget', { a: 1, b: 1 }), undefined, build('Widget', { a: 1 }, { uid: 'new' })];
  expect(plan('deleted', versions)).toMatchObject({
    action: 'none',
    problems: [expect.stringContaining('spec.b')],
  });
  expect(plan('deleted', versions, { overwriteConflicts: true })).toMatchObject({
    action: 'update',
    problems: [],
  });
});

it.each([false, true])(
  'a Job that was restored as suspended stays so, with overwriteConflicts %s',
  (overwriteConflicts) => {
    const versions = [
      build('Job', { suspend: false }),
      undefined,
      build('Job', { suspend: true }, { uid: 'new' }),
    ];
    expect(plan('deleted', versions, { overwriteConflicts })).toMatchObject({ action: 'none', problems: [] });
  },
);

it('an immutable Secret that replaced a deleted one must be deleted first', () => {
  const before = { ...build('Secret', {}), data: { a: 'MQ==', b: 'MQ==' } };
  const live = { ...build('Secret', {}, { uid: 'new' }), data: { a: 'Mg==' }, immutable: true };
  expect(plan('deleted', [before, undefined, live])).toMatchObject({
    action: 'none',
    problems: [expect.stringContaining('Delete it, and run this command again')],
  });
});

it('an object that a user has created in place of a deleted one is a conflict if it has additional fields', () => {
  const versions = [build('Widget', { a: 1 }), undefined, build('Widget', { a: 1, b: 1 }, { uid: 'new' })];
  expect(plan('deleted', versions).conflicts).toEqual(['spec.b']);
});

it('a replaced claim is never deleted to restore its immutable fields', () => {
  const planReplacement = (kind: string): Step => {
    const replacement = build(kind, { a: 2 }, { uid: 'new' });
    return plan('deleted', [build(kind, { a: 1 }), replacement, replacement]);
  };
  expect(['Widget', 'PersistentVolumeClaim'].map((kind) => planReplacement(kind).mayRecreate)).toEqual([
    true,
    false,
  ]);
});

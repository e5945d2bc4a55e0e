import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type ObjectChange } from '../incident/object-changes.ts';
import { withFields } from '../objects/object-fields.ts';
import { build, listSteps, plan, toChange, toEdit } from '../spec-support/plan-in-cluster.ts';

const MIXED = { replicas: 3, updatedReplicas: 1 };
const workload = (kind: string, spec: JsonObject, status: JsonObject = MIXED): JsonObject => ({
  ...build(kind, 'db', {}, { replicas: 3, template: { tag: 1 }, ...spec }),
  apiVersion: 'apps/v1',
  status,
});

describe('a deleted workload with an unfinished rollout', () => {
  const [set, pod] = [workload('StatefulSet', {}), build('Pod', 'db-0')];
  const changes: ObjectChange[] = [toChange('deleted', set), { ...toChange('deleted', pod), partOf: 'db' }];
  const replace = (object: JsonObject): JsonObject => withFields(object, 'metadata', { uid: 'new' });

  it('returns after its parts', async () => {
    expect(listSteps(await plan(changes, []))).toEqual(['create db-0', 'create db']);
  });

  it('waits until an old pod is gone', async () => {
    const terminating = withFields(pod, 'metadata', { deletionTimestamp: '2027-01-01T12:00:00Z' });
    expect(listSteps(await plan(changes, [terminating]))[1]).toMatch(
      /^none db: .* db-0 must be restored first/,
    );
  });

  it('is named if it exists again without its parts, which are then left alone', async () => {
    expect(listSteps(await plan(changes, [replace(set)]))).toEqual([
      expect.stringMatching(/^none db: It exists again without the pods/),
    ]);
    const changedPod = withFields(replace(pod), 'spec', { hostname: 'other' });
    expect(listSteps(await plan(changes, [replace(set), changedPod]))).toEqual(['none db-0', 'none db']);
  });
});

it.each<[string, JsonObject, JsonObject, JsonObject, string]>([
  ['Deployment', {}, { replicas: 0 }, MIXED, 'Its rollout had not finished'],
  ['Deployment', {}, { replicas: 0 }, { replicas: 3, updatedReplicas: 3 }, ''],
  ['Deployment', {}, { replicas: 1 }, MIXED, ''],
  ['Deployment', { replicas: 0 }, { minReadySeconds: 9 }, MIXED, ''],
  ['Deployment', {}, { template: { tag: 2 } }, MIXED, ''],
  ['Deployment', { paused: true }, { template: { tag: 2 } }, MIXED, 'It is paused'],
  ['Deployment', { paused: true }, { template: { tag: 2 } }, { replicas: 3 }, ''],
  [
    'DaemonSet',
    { updateStrategy: { type: 'OnDelete' } },
    { template: { tag: 2 } },
    MIXED,
    'Its update strategy',
  ],
])(
  'a %s with %j is named after the mistake %j only if its pods stay wrong: %j',
  async (kind, spec, mistake, status, problem) => {
    const before = workload(kind, spec, status);
    const after = withFields(before, 'spec', mistake);
    const { steps } = await plan([toEdit(before, after)], [after]);
    expect(steps[0]).toMatchObject({
      action: 'update',
      problems: problem === '' ? [] : [expect.stringContaining(problem)],
    });
  },
);

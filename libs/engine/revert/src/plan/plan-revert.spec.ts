import { type JsonObject } from '@etcd-kloset/kubernetes';
import { withFields } from '../objects/object-fields.ts';
import { build, listActions, plan, toChange } from '../spec-support/plan-in-cluster.ts';
import { compareStep } from './compare-step.ts';
import { describeStep, type RevertPlan } from './plan-revert.ts';

describe('the warning that a change will be repeated', () => {
  it.each(['kustomize', 'helm'])('names Flux for an object of its %s controller', async (controller) => {
    const labels = { [`${controller}.toolkit.fluxcd.io/name`]: 'apps' };
    const objects = [build('ConfigMap', 'a', { labels }), build('ConfigMap', 'unmanaged')];
    const { warnings } = await plan(
      objects.map((object) => toChange('deleted', object)),
      [],
    );
    expect(warnings).toEqual([expect.stringMatching(/^Flux manages configmaps shop\/a, and will repeat/)]);
  });

  it('is not given for an object that needs no write', async () => {
    const object = build('ConfigMap', 'a', { labels: { 'helm.toolkit.fluxcd.io/name': 'apps' } });
    expect((await plan([toChange('deleted', object)], [object])).warnings).toEqual([]);
  });
});

it('deletes neither the direct nor the indirect owner of a claim', async () => {
  const ownedBy = (name: string): JsonObject => ({
    ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid: name }],
  });
  const created = [
    build('ConfigMap', 'indirect'),
    build('ConfigMap', 'direct', ownedBy('indirect')),
    build('ConfigMap', 'other', ownedBy('indirect')),
  ];
  const result = await plan(
    created.map((object) => toChange('created', object)),
    [...created, build('PersistentVolumeClaim', 'data', ownedBy('direct'))],
    { deleteCreated: true, overwriteConflicts: true },
  );
  const refusal = [expect.stringContaining('would delete a volume claim')];
  expect(listActions(result)).toEqual(['none indirect', 'none direct', 'delete other']);
  expect(result.steps.map(({ problems }) => problems)).toEqual([refusal, refusal, []]);
});

describe('a deleted claim', () => {
  const claimRef = { namespace: 'shop', name: 'data' };
  const volume = build('PersistentVolume', 'disk', {}, { claimRef, persistentVolumeReclaimPolicy: 'Retain' });
  const claim = build('PersistentVolumeClaim', 'data', {}, { volumeName: 'disk' });
  const both = [toChange('deleted', volume), toChange('deleted', claim)];
  const recreate = ['volumes'] as const;

  it('returns with its deleted volume, and the plan offers an empty one', async () => {
    const result = await plan(both, []);
    expect(listActions(result)).toEqual(['create disk', 'create data']);
    expect(describeStep(result.steps[1]!, result)).toEqual([expect.stringContaining('--recreate volumes')]);
  });

  it('returns without its deleted volume with --recreate volumes', async () => {
    const result = await plan(both, [], { recreate });
    expect(listActions(result)).toEqual(['create data']);
    expect(describeStep(result.steps[0]!, result)).toEqual(['with a new, empty volume']);
  });

  it('does not get its deleted volume in a second run with --recreate volumes', async () => {
    const restored = build('PersistentVolumeClaim', 'data', { uid: 'new' });
    expect(listActions(await plan(both, [restored], { recreate }))).toEqual(['none data']);
  });

  it('says how to get an empty volume once an earlier run has restored the old one', async () => {
    const { steps } = await plan(both, [volume, claim], { recreate });
    expect(steps[1]!.problems).toEqual([
      expect.stringContaining('delete the claim, its pods and its PersistentVolume'),
    ]);
  });

  it('comes with a reminder if an earlier run has retained its volume', async () => {
    const fieldsV1 = { 'f:spec': { 'f:persistentVolumeReclaimPolicy': {} } };
    const listWarnings = async (manager: string): Promise<readonly string[]> => {
      const retained = withFields(volume, 'metadata', { managedFields: [{ manager, fieldsV1 }] });
      return (await plan([toChange('deleted', claim)], [retained])).warnings;
    };
    expect(await listWarnings('etcd-kloset')).toEqual([expect.stringContaining('Set it back')]);
    expect(await listWarnings('kubectl')).toEqual([]);
  });

  it('keeps a volume that still exists, even with --recreate volumes', async () => {
    const result = await plan([toChange('deleted', claim)], [volume], { recreate });
    expect(describeStep(result.steps[0]!, result)).toEqual(['bound to its volume disk']);
  });
});

it('needs to list the claims only for objects that can affect one', async () => {
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  const deleted = [
    build('Pod', 'stateless'),
    build('Pod', 'db', {}, { volumes }),
    build('PersistentVolumeClaim', 'data'),
  ];
  const result = await plan(
    deleted.map((object) => toChange('deleted', object)),
    [],
    {},
    /persistentvolumeclaims\?/,
  );
  expect(listActions(result).sort()).toEqual(['create stateless', 'none data', 'none db']);
});

it('restores nothing in a namespace that is still terminating', async () => {
  const { steps } = await plan(
    [toChange('deleted', build('Namespace', 'shop')), toChange('deleted', build('ConfigMap', 'a'))],
    [build('Namespace', 'shop', { deletionTimestamp: '2027-01-01T12:00:00Z' })],
  );
  expect(steps[1]).toMatchObject({
    action: 'none',
    problems: [expect.stringContaining('Its Namespace shop is terminating')],
  });
});

it('warns if it restores objects beside those of a deleted namespace', async () => {
  const listWarnings = async (name: string): Promise<readonly string[]> =>
    (
      await plan(
        [toChange('deleted', build('Namespace', name)), toChange('deleted', build('ConfigMap', 'a'))],
        [],
      )
    ).warnings;
  expect(await listWarnings('gone')).toEqual([
    expect.stringMatching(/were not deleted: shop\. .* add -n gone$/),
  ]);
  expect(await listWarnings('shop')).toEqual([]);
});

describe("Helm's records after a later upgrade", () => {
  const record = (number: number, status: string): JsonObject =>
    build('ConfigMap', `v${number}`, {
      resourceVersion: '9',
      labels: { owner: 'helm', name: 'api', status },
    });
  const live = [record(1, 'superseded'), record(2, 'superseded'), record(3, 'deployed')];
  const created = toChange('created', record(2, 'deployed'));
  const superseded = {
    ...toChange('deleted', record(1, 'deployed')),
    type: 'changed' as const,
    after: live[0],
  };

  it.each([{}, { deleteCreated: true }, { deleteCreated: true, overwriteConflicts: true }])(
    'stay without the advice to give another option: %j',
    async (options) => {
      for (const changes of [[superseded, created], [created]])
        expect((await plan(changes, live, options)).steps).toMatchObject(
          changes.map(() => ({ action: 'none', problems: [expect.stringContaining("Helm's records stay")] })),
        );
    },
  );
});

it('announces that a Service gets a new address', async () => {
  const buildService = (name: string, ip: string): JsonObject =>
    build('Service', name, {}, { clusterIPs: [ip] });
  const changes = [buildService('a', '10.96.0.7'), buildService('b', '10.96.0.8')].map((each) =>
    toChange('deleted', each),
  );
  const describeAll = async (forbidden?: RegExp): Promise<string[][]> => {
    const result = await plan(changes, [buildService('other', '10.96.0.7')], {}, forbidden);
    return result.steps.map((step) => describeStep(step, result));
  };
  expect(await describeAll()).toEqual([
    [expect.stringContaining('another Service has the cluster IP 10.96.0.7')],
    [],
  ]);
  expect((await describeAll(/services\?/))[1]).toEqual(['with a new address if its old one is taken']);
});

describe('the description of a changed field', () => {
  function planChange(oldSpec: JsonObject, spec: JsonObject): Promise<RevertPlan> {
    const after = build('Pod', 'a', {}, spec);
    const change = {
      ...toChange('deleted', build('Pod', 'a', {}, oldSpec)),
      type: 'changed' as const,
      after,
    };
    return plan([change], [after]);
  }

  async function describeChange(oldSpec: JsonObject, spec: JsonObject): Promise<string[]> {
    const result = await planChange(oldSpec, spec);
    return describeStep(result.steps[0]!, result);
  }

  it('shows where long values differ', async () => {
    const [start, end] = ['a'.repeat(100), 'z'.repeat(100)];
    expect(await describeChange({ text: `${start}old${end}` }, { text: `${start}new${end}` })).toEqual([
      expect.stringMatching(/^spec\.text: …a+newz+… -> …a+oldz+…$/),
    ]);
  });

  it.each<[string, (value: string) => JsonObject]>([
    ['a list of names and values', (value) => ({ settings: [{ name: 'A', value }] })],
    ['a map of variables', (value) => ({ worker: { extraEnvVars: { A: value } } })],
    ['a list of assignments', (value) => ({ environment: [`A=${value}`] })],
    ['a Secret in a list', (a) => ({ manifests: [{ apiVersion: 'v1', kind: 'Secret', stringData: { a } }] })],
    ['a Secret in a field', (a) => ({ template: { kind: 'Secret', data: { a } } })],
    ['a field for a credential', (value) => ({ database: { adminPassword: value } })],
    ['a copy of the object', (value) => ({ annotations: { 'kapp.k14s.io/original': value } })],
  ])('has no values from %s, and neither has the diff', async (_, buildSpec) => {
    const [old, changed] = [buildSpec('secret-one'), buildSpec('secret-two')];
    for (const [oldSpec, spec] of [
      [old, changed],
      [old, {}],
      [{}, changed],
    ] as const) {
      const result = await planChange({ ...oldSpec, size: 1 }, { ...spec, size: 2 });
      const [lines, diff] = [describeStep(result.steps[0]!, result), compareStep(result.steps[0]!)];
      expect(lines).toHaveLength(2);
      expect(lines).toContain('spec.size: 2 -> 1');
      expect(diff[0]!['spec']).not.toEqual({ ...(diff[1]!['spec'] as JsonObject), size: 2 });
      expect(JSON.stringify([lines, diff])).not.toContain('secret-');
    }
  });

  it('has the values of a label that is named env', async () => {
    expect(await describeChange({ labels: { env: 'prod' } }, { labels: { env: 'test' } })).toEqual([
      'spec.labels.env: "test" -> "prod"',
    ]);
  });

  it('has no values of environment variables', async () => {
    const container = (name: string, value: string): JsonObject => ({
      name,
      env: [{ name: 'PASSWORD', value }],
    });
    expect(
      await describeChange(
        { containers: [container('a', 'old')] },
        { containers: [container('a', 'new'), container('b', 'new')] },
      ),
    ).toEqual(['spec.containers[a].env[PASSWORD].value', 'spec.containers[b]']);
  });
});

import { type JsonObject } from '@etcd-kloset/kubernetes';
import { buildHistory, type TestWrite } from '../spec-support/build-history.ts';
import { readObjectChanges } from './object-changes.ts';

const OWNER = 'workloads/a/x';
const part = (kind: string, name: string, fields: JsonObject = {}, uid = OWNER): TestWrite => ({
  second: 1,
  object: `${kind.toLowerCase()}s/a/${name}`,
  spec: {},
  metadata: { ownerReferences: [{ uid, apiVersion: 'apps/v1', kind: 'Deployment', controller: true }] },
  fields: { apiVersion: kind === 'Pod' ? 'v1' : 'apps/v1', kind, ...fields },
});
const PARTS = [
  part('ReplicaSet', 'active', { spec: { replicas: 1 } }),
  part('ReplicaSet', 'idle', { spec: { replicas: 0 } }),
  part('Pod', 'running'),
  part('Pod', 'evicted', { status: { phase: 'Failed' } }),
  part('Pod', 'foreign', {}, 'other'),
  ...['current', 'newest'].map((name) => part('ControllerRevision', name)),
];
const MIXED = { replicas: 2, updatedReplicas: 1, currentRevision: 'controllerrevisions/a/current' };
const FINISHED = { ...MIXED, updatedReplicas: 2 };

it.each<[string, JsonObject, JsonObject, string[]]>([
  ['Deployment', {}, FINISHED, ['x']],
  ['Deployment', {}, MIXED, ['x', 'active']],
  ['Deployment', { paused: true }, FINISHED, ['x', 'active']],
  ['StatefulSet', {}, FINISHED, ['x']],
  ['StatefulSet', {}, MIXED, ['x', 'running', 'current']],
  ['DaemonSet', { updateStrategy: { type: 'OnDelete' } }, { currentNumberScheduled: 1 }, ['x', 'running']],
  ['DaemonSet', {}, { currentNumberScheduled: 1 }, ['x with a caveat']],
  ['DaemonSet', {}, { currentNumberScheduled: 1, updatedNumberScheduled: 1 }, ['x']],
])('a deleted %s with the spec %j and the status %j returns as %j', async (kind, spec, status, expected) => {
  const workload = { second: 1, object: OWNER, spec, fields: { apiVersion: 'apps/v1', kind, status } };
  const existing = [workload, ...PARTS];
  const { changes } = await readObjectChanges(
    buildHistory(
      existing,
      existing.map(({ object }) => ({ second: 1, object })),
    ),
    { prefixes: ['/'], namespaces: [], kinds: [], names: ['x'], labels: [], authors: [] },
  );
  expect(
    changes.map(({ place, caveat }) => place.name! + (caveat === undefined ? '' : ' with a caveat')),
  ).toEqual(expected);
});

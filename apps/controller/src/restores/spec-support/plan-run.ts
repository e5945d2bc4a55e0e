import { type ControllerConfig } from '@etcd-kloset/platform';
import { buildResourcePath } from '../../resources/api-group.ts';
import { type Plan, type RestoreRun, type RestoreSpec } from '../../resources/restore-run.ts';
import { planRestore } from '../plan/plan-restore.ts';
import { toPermanentFailure } from '../../restore-failure.ts';
import { NAMESPACE } from './control-planes.ts';
import { buildConfig } from './management-cluster.ts';
import { runControllers } from './memory-controllers.ts';
import { type Interceptor, MemoryKube } from './memory-kube.ts';
import { FakeRestoreApi } from './restore-api.ts';

export interface PlanCase {
  /** Changes the cluster after its pods have started. */
  readonly change?: (kube: MemoryKube) => unknown;
  readonly from?: Partial<RestoreSpec['from']>;
  readonly into?: RestoreSpec['into'];
  readonly rule?: Partial<ControllerConfig['rules'][number]>;
  readonly management?: string;
  readonly api?: FakeRestoreApi;
  readonly intercept?: Interceptor;
}

/** Plans a run in a new cluster that `add` has filled, and asserts that planning changes nothing. */
export async function planRun(add: (kube: MemoryKube) => void, given: PlanCase = {}): Promise<Plan> {
  const { into = { statefulSet: 'etcd' }, api = new FakeRestoreApi(), management } = given;
  const kube = new MemoryKube();
  add(kube);
  for (let round = 0; round < 3; round++) runControllers(kube, () => undefined);
  given.change?.(kube);
  const from = { cluster: `${NAMESPACE}.etcd`, snapshot: 'latest', ...given.from };
  const path = buildResourcePath('restoreruns', { namespace: NAMESPACE, name: 'undo' });
  const run = kube.apply<RestoreRun>(path, { spec: { from, into } });
  const { version } = kube;
  const config = buildConfig(given.rule);
  const plan = await planRestore({ config, api, management, kube: kube.connect(given.intercept) }, run);
  expect(kube.version).toBe(version);
  return plan;
}

/** Returns the code and the message with which planning ends a run. */
export function findRefusal(...[add, given]: Parameters<typeof planRun>): Promise<string> {
  return planRun(add, given).then(
    () => 'The run was planned.',
    (error: unknown) => Object.values(toPermanentFailure(error) ?? ['retried', String(error)]).join(': '),
  );
}

import { createKlosetApi } from '../../api/kloset-api.ts';
import { buildNamespacePath } from '../../kube/workloads.ts';
import { type Plan, type RestoreSpec } from '../../resources/restore-run.ts';
import { addEtcd, NAMESPACE } from './control-planes.ts';
import { planRun } from './plan-run.ts';
import { FakeRestoreApi } from './restore-api.ts';

export { NAMESPACE };

/** Plans a RestoreRun into a simulated StatefulSet, with the restore plan of a real API. */
export function planRunWithApi(url: string, key: string, from: RestoreSpec['from']): Promise<Plan> {
  const api = new FakeRestoreApi();
  const realApi = createKlosetApi(url, key);
  api.planRestore = (snapshot, query) => realApi.planRestore(snapshot, query);
  return planRun(addEtcd, {
    from,
    into: { statefulSet: 'etcd', target: 'etcd' },
    api,
    // A snapshot that is older than its namespace belongs to another owner.
    change: (kube) =>
      kube.apply(buildNamespacePath(NAMESPACE), { metadata: { creationTimestamp: '2020-01-01T00:00:00Z' } }),
  });
}

export { NAMESPACE, planRunWithApi } from '../restores/spec-support/plan-run-with-api.ts';
export { buildResourcePath } from '../resources/api-group.ts';
export { openController } from '../open-controller.ts';
export { toPermanentFailure } from '../restore-failure.ts';
export { FakeKube } from './fake-kube.ts';
export { KubeClient } from '../kube/kube-client.ts';
export { findKubeconfig } from '../kube/kubeconfig.ts';
export { runBackupWithApi } from './run-backup-with-api.ts';

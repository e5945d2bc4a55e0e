export { createMaintenanceModule } from './store-keeper.module.ts';
export { ClusterTaskRunner } from './cluster-task-runner.ts';

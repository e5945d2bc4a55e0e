export { createMaintenanceModule } from './store-keeper.module.ts';
export { MaintenanceProcessor } from './maintenance.processor.ts';
export { ClusterTaskRunner } from './cluster-task-runner.ts';

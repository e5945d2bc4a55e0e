export { createMaintenanceModule } from './store-keeper.module.ts';
export { MaintenanceProcessor } from './maintenance.processor.ts';

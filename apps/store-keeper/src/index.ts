export { createMaintenanceModule } from './store-keeper.module.ts';

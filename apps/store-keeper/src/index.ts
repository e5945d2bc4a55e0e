export { maintenanceModule } from './store-keeper.module.ts';

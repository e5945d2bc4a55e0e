import { runWorkers } from '@etcd-kloset/platform';
import { createMaintenanceModule } from './index.ts';

await runWorkers('store-keeper', createMaintenanceModule);

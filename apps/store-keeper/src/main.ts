import { runWorkerService } from '@etcd-kloset/platform';
import { createMaintenanceModule } from './index.ts';

await runWorkerService('store-keeper', createMaintenanceModule);

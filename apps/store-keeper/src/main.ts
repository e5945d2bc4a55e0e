import { runWorkers } from '@etcd-kloset/platform';
import { maintenanceModule } from './index.ts';

await runWorkers('store-keeper', maintenanceModule);

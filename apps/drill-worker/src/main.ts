import { runWorkerService } from '@etcd-kloset/platform';
import { createDrillWorkerModule } from './index.ts';

await runWorkerService('drill-worker', createDrillWorkerModule);

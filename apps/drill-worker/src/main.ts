import { runWorkers } from '@etcd-kloset/platform';
import { createDrillWorkerModule } from './index.ts';

await runWorkers('drill-worker', createDrillWorkerModule);

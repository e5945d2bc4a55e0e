import { runWorkers } from '@etcd-kloset/platform';
import { createChunkWorkerModule } from './index.ts';

await runWorkers('chunk-worker', createChunkWorkerModule);

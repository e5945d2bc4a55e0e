import { runWorkerService } from '@etcd-kloset/platform';
import { createChunkWorkerModule } from './index.ts';

await runWorkerService('chunk-worker', createChunkWorkerModule);

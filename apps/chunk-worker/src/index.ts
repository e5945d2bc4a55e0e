export { createChunkWorkerModule } from './chunk-worker.module.ts';

export { createDrillWorkerModule } from './drill-worker.module.ts';

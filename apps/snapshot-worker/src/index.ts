export { createSnapshotWorkerModule } from './snapshot-worker.module.ts';

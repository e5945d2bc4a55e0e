import { runWorkers } from '@etcd-kloset/platform';
import { createSnapshotWorkerModule } from './index.ts';

await runWorkers('snapshot-worker', createSnapshotWorkerModule);

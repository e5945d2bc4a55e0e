import { runWorkerService } from '@etcd-kloset/platform';
import { createSnapshotWorkerModule } from './index.ts';

await runWorkerService('snapshot-worker', createSnapshotWorkerModule);

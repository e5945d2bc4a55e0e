import { runWorkerService } from '@etcd-kloset/platform';
import { createStorageWriterModule } from './index.ts';

await runWorkerService('storage-writer', createStorageWriterModule);

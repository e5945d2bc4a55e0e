import { runWorkers } from '@etcd-kloset/platform';
import { createStorageWriterModule } from './index.ts';

await runWorkers('storage-writer', createStorageWriterModule);

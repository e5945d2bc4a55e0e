import { runWorkers } from '@etcd-kloset/platform';
import { createFollowerModule } from './index.ts';

await runWorkers('follower', createFollowerModule);

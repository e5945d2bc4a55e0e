import { runWorkerService } from '@etcd-kloset/platform';
import { createFollowerModule } from './index.ts';

await runWorkerService('follower', createFollowerModule);

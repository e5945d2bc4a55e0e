import 'reflect-metadata';
import { runService } from '@etcd-kloset/platform';
import { createApiModule, startApi } from './index.ts';

await runService('api', createApiModule, { createApplication: startApi });

import * as z from 'zod';
import { count, store } from '../common.ts';
import { defineRoute } from '../route.ts';

const workerCountSchema = z
  .object({
    kind: z.enum([
      'snapshot-worker',
      'chunk-worker',
      'storage-writer',
      'follower',
      'store-keeper',
      'drill-worker',
    ]),
    store: store.optional().meta({ description: 'Missing for a kind of worker that serves all stores.' }),
    live: count.optional().meta({
      description:
        'The number of processes that are connected to Redis. Missing if Redis does not allow `CLIENT LIST`.',
    }),
  })
  .meta({ id: 'WorkerCount' });
export type WorkerCount = z.infer<typeof workerCountSchema>;

export const countWorkers = defineRoute({
  method: 'get',
  path: '/v1/workers',
  tag: 'Backups',
  summary: 'Count the live workers of each kind',
  role: 'viewer',
  answers: {
    200: {
      description: 'The kinds of workers, in the order of the pipeline.',
      schema: z.object({ workers: z.array(workerCountSchema) }).meta({ id: 'Workers' }),
    },
  },
  problems: ['redis.unreachable'],
});

import * as z from 'zod';
import {
  cluster,
  count,
  failure,
  inCluster,
  ofSnapshot,
  pageOf,
  pageQuery,
  proof,
  revision,
  snapshotId,
  store,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const number = z.number().int().min(-1).optional();

const retentionRulesSchema = z
  .object({
    keepLast: number,
    keepHourly: number,
    keepDaily: number,
    keepWeekly: number,
    keepMonthly: number,
    keepYearly: number,
    keepWithin: z.string().optional(),
    timeZone: z.string().optional(),
  })
  .meta({ id: 'RetentionRules' });

const decisionSchema = z
  .object({
    id: snapshotId,
    time,
    revision,
    proof,
    keep: z.boolean().meta({ description: 'False: it is forgotten the next time.' }),
    reasons: z.array(z.string()).meta({
      description:
        'Why it stays: the rules `last`, `hourly`, `daily`, `weekly`, `monthly`, `yearly`, `within`; `newest` and `newest-proven`, which always stay; `pinned`; `not-copied`: another store is still to get it; `followed`: what was followed goes on from it; `close-together`: it came closer to another one than backups are scheduled. Others may come.',
    }),
  })
  .meta({ id: 'RetentionDecision' });

const retentionPage = pageOf('RetentionPage', decisionSchema, {
  cluster,
  store,
  rules: retentionRulesSchema.optional().meta({ description: 'Missing where everything is kept.' }),
  stays: count,
  goes: count,
  stopped: failure
    .extend({ snapshot: snapshotId.meta({ description: 'Which gave rise to it.' }) })
    .meta({ id: 'RetentionStop' })
    .optional()
    .meta({
      description: 'Nothing of the cluster is forgotten until somebody accepts its snapshots as they are.',
    }),
  newest: snapshotId.optional().meta({ description: 'What to accept, when all is well: see `accept`.' }),
});
export type RetentionPage = z.infer<typeof retentionPage>;

const acceptRequestSchema = z
  .strictObject({
    snapshot: snapshotId.meta({
      description: 'The `newest` one of the preview: what came since is not accepted.',
    }),
  })
  .meta({ id: 'AcceptRequest' });

const pinRequestSchema = z
  .strictObject({ until: time.optional().meta({ description: 'Default: until it is unpinned.' }) })
  .meta({ id: 'PinRequest' });

const orderSchema = z
  .object({
    state: z.enum(['done', 'waiting']).meta({
      description: '`waiting`: no `store-keeper` has taken it yet. It is dropped after an hour.',
    }),
  })
  .meta({ id: 'KeeperOrder' });
export type OrderView = z.infer<typeof orderSchema>;

const tag = 'Retention';
const inStore = store.optional().meta({ description: 'Default: the one that the cluster is backed up to.' });
const orders = {
  200: { description: 'It is done.', schema: orderSchema },
  202: { description: 'It waits for a `store-keeper`.', schema: orderSchema },
};
const ORDER_PROBLEMS = [
  'definitions.no-key',
  'order.not-authentic',
  'key.needs-keeper',
  'snapshot.not-found',
  'redis.unreachable',
  'redis.full',
  'storage.unreachable',
] as const;

export const previewRetention = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/retention',
  tag,
  summary: 'Which snapshots of a cluster stay, and why',
  description:
    'By the rules of retention in the configuration, newest first. Nothing is changed by it: `store-keeper` forgets the others the next time.',
  role: 'viewer',
  params: inCluster,
  query: z.strictObject({ ...pageQuery, store: inStore }),
  answers: { 200: { description: 'One page of its snapshots.', schema: retentionPage } },
  problems: ['cluster.unknown', 'store.unknown', 'redis.unreachable', 'storage.unreachable', 'store.hangs'],
});

export const acceptRetention = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/retention/accept',
  tag,
  summary: 'Say that the snapshots of a cluster are in order',
  description:
    'Where most keys are gone, or more snapshots came than are scheduled, nothing is forgotten any more: the good ones of before must not go for it. With this it goes on.',
  role: 'admin',
  params: inCluster,
  query: z.strictObject({ store: inStore }),
  body: { schema: acceptRequestSchema, example: { snapshot: '20261124t193145123z-9f86d081' } },
  answers: orders,
  problems: ['cluster.unknown', 'store.unknown', ...ORDER_PROBLEMS],
});

const which = { cluster: cluster.optional(), store: store.optional() };

export const pinSnapshot = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/pin',
  tag,
  summary: 'Keep a snapshot, whatever the rules of retention say',
  role: 'operator',
  params: ofSnapshot,
  query: z.strictObject(which),
  body: { schema: pinRequestSchema, optional: true, example: { until: '2027-12-31T00:00:00Z' } },
  answers: orders,
  problems: ORDER_PROBLEMS,
});

export const unpinSnapshot = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/unpin',
  tag,
  summary: 'Let the rules of retention decide over a snapshot again',
  role: 'admin',
  params: ofSnapshot,
  query: z.strictObject(which),
  answers: orders,
  problems: ORDER_PROBLEMS,
});

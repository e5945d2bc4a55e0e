import * as z from 'zod';
import {
  cluster,
  count,
  failure,
  clusterParams,
  snapshotParams,
  buildPageSchema,
  pageQuery,
  proof,
  revision,
  snapshotId,
  store,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';
import { COUNT_RULES, mapKeepNames } from '@etcd-kloset/kloset/policy-settings';

const keepCountSchema = z.number().int().min(-1).optional();

export const retentionRulesSchema = z
  .object({
    ...mapKeepNames(COUNT_RULES, () => keepCountSchema),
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
    keep: z.boolean().meta({ description: 'False if the next prune removes the snapshot.' }),
    reasons: z.array(z.string()).meta({
      description:
        'Why the snapshot is kept. `last`, `hourly`, `daily`, `weekly`, `monthly`, `yearly` and `within` are rules of the policy. `newest` and `newest-proven` are always kept. `pinned`: it is pinned. `not-copied`: replication is pending. `followed`: it is a base for the change log. `host-files`: it has the newest copy of the host files. `requested`: its own lifetime has not ended. `held`: an incident has not been confirmed. More reasons may be added.',
    }),
  })
  .meta({ id: 'RetentionDecision' });

const retentionPage = buildPageSchema('RetentionPage', decisionSchema, {
  cluster,
  store,
  rules: retentionRulesSchema
    .optional()
    .meta({ description: 'The retention policy. Missing if all snapshots are kept.' }),
  stays: count,
  goes: count,
  lostPeriods: z.array(z.object({ from: time, until: time }).meta({ id: 'LostPeriod' })).meta({
    description:
      'The periods that point-in-time recovery no longer reaches after the next prune, oldest first.',
  }),
  stopped: failure
    .extend({ snapshot: snapshotId.meta({ description: 'The snapshot that triggered the safety check.' }) })
    .meta({ id: 'RetentionStop' })
    .optional()
    .meta({
      description: 'An incident holds restore points of this cluster until an administrator confirms it.',
    }),
  newest: snapshotId.optional().meta({ description: 'The id of the newest snapshot.' }),
});
export type RetentionPage = z.infer<typeof retentionPage>;

const pinRequestSchema = z
  .strictObject({ until: time.optional().meta({ description: 'When the pin expires. Default: never.' }) })
  .meta({ id: 'PinRequest' });

const orderSchema = z
  .object({
    state: z.enum(['done', 'waiting']).meta({
      description:
        '`waiting`: the maintenance worker has not applied the change yet. The request expires after an hour.',
    }),
  })
  .meta({ id: 'KeeperOrder' });
export type OrderView = z.infer<typeof orderSchema>;

const tag = 'Retention';
const storeParameter = store.optional().meta({ description: 'Default: the cluster’s own store.' });
export const orderResponses = {
  200: { description: 'The change was applied.', schema: orderSchema },
  202: { description: 'The change is queued for the `store-keeper` service.', schema: orderSchema },
};
export const ORDER_PROBLEMS = [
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
  summary: 'Preview which snapshots the retention policy keeps, and why',
  description:
    'Evaluates the cluster’s retention policy without changing anything, and lists the snapshots newest first. The `store-keeper` removes the other snapshots in its next prune.',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({ ...pageQuery, store: storeParameter }),
  answers: { 200: { description: 'One page of its snapshots.', schema: retentionPage } },
  problems: ['cluster.unknown', 'store.unknown', 'redis.unreachable', 'storage.unreachable', 'store.hangs'],
});

const scopeFields = { cluster: cluster.optional(), store: store.optional() };

export const pinSnapshot = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/pin',
  tag,
  summary: 'Pin a snapshot, so that retention keeps it',
  role: 'operator',
  audit: { exempt: 'The entry of the pin names the caller.' },
  params: snapshotParams,
  query: z.strictObject(scopeFields),
  body: { schema: pinRequestSchema, optional: true, example: { until: '2027-12-31T00:00:00Z' } },
  hasQuota: true,
  answers: orderResponses,
  problems: ORDER_PROBLEMS,
});

export const unpinSnapshot = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/unpin',
  tag,
  summary: 'Unpin a snapshot',
  role: 'admin',
  audit: { exempt: 'The entry of the pin names the caller.' },
  params: snapshotParams,
  query: z.strictObject(scopeFields),
  hasQuota: true,
  answers: orderResponses,
  problems: ORDER_PROBLEMS,
});

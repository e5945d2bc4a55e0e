import { THAW_TIERS } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import { bytes, cluster, count, failure, snapshotParams, snapshotId, store, time } from '../common.ts';
import { defineRoute } from '../route.ts';

const amount = { objects: count, bytes };
const days = z.number().int().min(1).max(365);
const tier = z.enum(THAW_TIERS);

const thawDays = days
  .default(7)
  .meta({ description: 'The number of days for which the retrieved copies stay readable.' });

const cost = z
  .object({
    currency: z.string(),
    requests: z.number(),
    retrieval: z.number(),
    copies: z.number().meta({ description: 'The cost of storing the retrieved copies.' }),
    reading: z
      .number()
      .meta({ description: 'The cost of reading objects in storage classes that charge for reads.' }),
    total: z.number(),
    prices: z.object({ source: z.string(), asOf: z.string() }),
  })
  .meta({ id: 'ThawCost' });

export const THAW_STATES = ['queued', 'running', 'waiting', 'completed', 'failed'] as const;

const thawJob = z
  .object({
    state: z.enum(THAW_STATES).meta({
      description: '`waiting`: all chunks were requested, and the job polls until they are readable.',
    }),
    tier,
    days,
    requestedAt: time,
    requestedBy: z.string().optional(),
    finishedAt: time.optional(),
    error: failure.optional(),
  })
  .meta({ id: 'ThawJob' });

const thawSchema = z
  .object({
    snapshot: snapshotId,
    cluster,
    store,
    readable: z.boolean().meta({ description: 'Whether all chunks can be read now.' }),
    hot: z.object(amount).meta({ description: 'Chunks that can be read without retrieval.' }),
    frozen: z.object(amount),
    thawing: z.object(amount),
    thawed: z.object({
      ...amount,
      until: time.optional().meta({ description: 'When the first retrieved copy expires.' }),
    }),
    absent: count.meta({ description: 'Chunks that are missing from the store or do not match the record.' }),
    days,
    tiers: z
      .array(
        z.object({
          tier,
          possible: z
            .boolean()
            .meta({ description: 'False if a storage class of the chunks does not offer this tier.' }),
          requests: count.meta({ description: 'The number of retrieval requests.' }),
          bytes: bytes.meta({ description: 'The bytes to retrieve.' }),
          usualMs: z.object({ least: count, most: count }).optional().meta({
            description: 'The usual duration according to the provider. Missing if unknown.',
          }),
          cost: cost.optional().meta({
            description:
              'An estimate from the price list in `prices`. Missing if the provider’s prices are unknown.',
          }),
        }),
      )
      .meta({
        description: 'For each retrieval tier, an estimate for the chunks that are not requested yet.',
      }),
    job: thawJob
      .optional()
      .meta({ description: 'The most recent retrieval that was started through the API.' }),
  })
  .meta({ id: 'Thaw' });
export type ThawView = z.infer<typeof thawSchema>;

const thawRequestSchema = z.strictObject({ tier, days: thawDays }).meta({ id: 'ThawRequest' });

const tag = 'Snapshots';
const scopeFields = { cluster: cluster.optional(), store: store.optional() };

export const planThaw = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/thaw',
  tag,
  summary: 'Estimate the retrieval of a snapshot from cold storage',
  description:
    'Covers all chunks of the snapshot, including attachments. Each chunk in cold storage costs one small request to the store.',
  role: 'operator',
  audit: { exempt: 'It reveals no keys.' },
  params: snapshotParams,
  query: z.strictObject({ ...scopeFields, days: z.coerce.number().multipleOf(1).min(1).max(365).default(7) }),
  answers: { 200: { description: 'The storage state of the chunks, with estimates.', schema: thawSchema } },
  problems: ['snapshot.not-found', 'redis.unreachable', 'storage.unreachable'],
});

export const thawSnapshot = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/thaw',
  tag,
  summary: 'Retrieve a snapshot from cold storage',
  description:
    'Queues a job that requests all archived chunks and polls until they are readable. It then emits `thaw.completed`. A retrieval that is already running is not started again. No owner key is needed. The storage provider charges for retrieval.',
  role: 'operator',
  audit: [{ action: 'task', detail: 'requested a retrieval from cold storage' }],
  params: snapshotParams,
  query: z.strictObject(scopeFields),
  body: { schema: thawRequestSchema, example: { tier: 'standard', days: 7 } },
  answers: { 202: { description: 'The current state of the retrieval.', schema: thawSchema } },
  problems: [
    'snapshot.not-found',
    'thaw.absent',
    'thaw.no-such-tier',
    'redis.unreachable',
    'redis.full',
    'storage.unreachable',
  ],
});

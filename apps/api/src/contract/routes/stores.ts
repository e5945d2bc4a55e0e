import { DESTINATION_KINDS } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import {
  bytes,
  cluster,
  count,
  STORE_UNAVAILABLE,
  failure,
  storeParams,
  buildPageSchema,
  pageQuery,
  store,
  time,
  labels,
} from '../common.ts';
import { defineRoute } from '../route.ts';
import { retentionRulesSchema } from './retention.ts';

const storeSizesSchema = z
  .object({
    snapshots: count,
    streamed: bytes.meta({ description: 'The total size of the databases in all snapshots.' }),
    kept: bytes.meta({ description: 'The total size of the stored objects.' }),
    objects: count,
    asOf: time.meta({ description: 'When the store was measured.' }),
  })
  .meta({ id: 'StoreSizes' });

const storeCopiesSchema = z
  .object({
    store: store.meta({ description: 'The store that gets the copies.' }),
    copied: count,
    waiting: count,
    running: count,
    failed: count,
    skipped: count.meta({ description: 'Snapshots that the target’s retention policy would not keep.' }),
    lagging: z.boolean().meta({
      description: 'True if the target lacks snapshots that are older than `replication.lagAfter`.',
    }),
    oldestMissing: time
      .optional()
      .meta({ description: 'The time of the oldest snapshot that is not copied yet.' }),
  })
  .meta({ id: 'StoreCopies' });

const storeSchema = z
  .object({
    name: store,
    kind: z.enum(DESTINATION_KINDS),
    id: z
      .string()
      .optional()
      .meta({ description: '32 hex digits. Missing until the store has been opened once.' }),
    state: z.enum(['unknown', 'reachable', 'unreachable', 'full']).meta({
      description:
        '`unknown` until the first scan, shortly after startup. `full`: the store can be read, but rejects writes for lack of space.',
    }),
    error: failure.optional().meta({ description: 'Why it is unreachable or full.' }),
    checkedAt: time.optional().meta({ description: 'The time of the last scan attempt.' }),
    scannedAt: time.optional().meta({ description: 'The time of the last successful scan.' }),
    ownerKey: z.boolean().meta({ description: 'Whether the API has the owner key, which downloads need.' }),
    clusters: count.meta({ description: 'The number of clusters that your API key may see.' }),
    snapshots: count.meta({ description: 'The number of snapshots of those clusters.' }),
    unreadable: count.meta({ description: 'The number of snapshot records that cannot be read.' }),
    lock: z
      .object({ mode: z.enum(['governance', 'compliance']), days: count })
      .optional()
      .meta({
        description:
          'The object lock that protects new objects from deletion, as requested in the store’s URL.',
      }),
    retention: retentionRulesSchema
      .optional()
      .meta({ description: 'The default rules. Without them, all snapshots are kept.' }),
    retentionFor: z
      .array(z.object({ labels, rules: retentionRulesSchema }).meta({ id: 'RetentionPolicy' }))
      .meta({ description: 'Rules for the clusters that have certain labels. The first match applies.' }),
    endangeredBy: z
      .array(z.string())
      .optional()
      .meta({ description: 'Bucket lifecycle rules that delete or archive objects that the store needs.' }),
    copies: z.array(storeCopiesSchema).optional().meta({
      description:
        'The replication state of each target. Missing for an API key that is limited to some clusters.',
    }),
    sizes: storeSizesSchema.optional().meta({
      description:
        'The sizes for the clusters that your API key may see. They are measured hourly, less often above 100,000 objects, and after each new snapshot in stores of up to 10,000 objects.',
    }),
  })
  .meta({ id: 'Store' });
export type StoreView = z.infer<typeof storeSchema>;

const storePage = buildPageSchema('StorePage', storeSchema);

export const listStores = defineRoute({
  method: 'get',
  path: '/v1/stores',
  tag: 'Stores',
  summary: 'The stores, their health and sizes',
  role: 'viewer',
  query: z.strictObject(pageQuery),
  answers: { 200: { description: 'One page of stores.', schema: storePage } },
  problems: ['redis.unreachable'],
});

export const readStore = defineRoute({
  method: 'get',
  path: '/v1/stores/{store}',
  tag: 'Stores',
  summary: 'One store',
  role: 'viewer',
  params: storeParams,
  answers: { 200: { description: 'The store.', schema: storeSchema } },
  problems: ['store.unknown', 'redis.unreachable'],
});

const growthSchema = z
  .object({
    store,
    days: z
      .array(storeSizesSchema.omit({ asOf: true }).extend({ day: z.iso.date() }).meta({ id: 'StoreDay' }))
      .meta({
        description: 'Up to two years, oldest first. Days without a measurement are missing.',
      }),
  })
  .meta({ id: 'StoreGrowth' });
export type GrowthView = z.infer<typeof growthSchema>;

export const readGrowth = defineRoute({
  method: 'get',
  path: '/v1/stores/{store}/growth',
  tag: 'Stores',
  summary: 'Get the daily sizes of a store',
  role: 'viewer',
  unlimited: true,
  params: storeParams,
  answers: { 200: { description: 'Its sizes.', schema: growthSchema } },
  problems: ['store.unknown', 'redis.unreachable'],
});

const clusterKeySchema = z
  .object({
    key: z
      .string()
      .meta({ description: 'The content of a writer key file for this cluster alone. Keep it secret.' }),
    keyFile: z.string().meta({ description: 'The name under which the command expects that file.' }),
    command: z
      .string()
      .meta({ description: 'The `setup` command, with placeholders for the hosts and their credentials.' }),
    policy: z
      .string()
      .optional()
      .meta({ description: "For an S3 store, the IAM policy of the hosts' credentials, as JSON." }),
  })
  .meta({ id: 'ClusterKey' });
export type ClusterKeyView = z.infer<typeof clusterKeySchema>;

export const createClusterKey = defineRoute({
  method: 'post',
  path: '/v1/stores/{store}/cluster-keys',
  tag: 'Stores',
  summary: 'Get the key and the command for a cluster that backs itself up',
  description: 'The cluster must be new, or its last backup must have used the key from before a rotation.',
  role: 'admin',
  audit: [{ action: 'keys', detail: 'issued a writer key' }],
  unlimited: true,
  params: storeParams,
  body: {
    schema: z.strictObject({ cluster }).meta({ id: 'ClusterKeyRequest' }),
    example: { cluster: 'edge-1' },
  },
  answers: {
    200: {
      description: 'The cluster is listed after the command has made its first backup.',
      schema: clusterKeySchema,
    },
  },
  problems: [
    'store.unknown',
    'store.no-key',
    'key.wrong-cluster',
    'cluster.exists',
    'redis.unreachable',
    ...STORE_UNAVAILABLE,
  ],
});

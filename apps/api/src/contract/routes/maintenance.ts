import { STORE_TASKS, backupResultSchema } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import {
  bytes,
  cluster,
  count,
  failure,
  clusterParams,
  storeParams,
  restorePointHeaders,
  RESTORE_POINT_ERRORS,
  optionalIntegerSchema,
  optionalTimeSchema,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const amount = { objects: count, bytes };
const times = { startedAt: time, finishedAt: time };

export const TASK_STATES = ['idle', 'waiting', 'running'] as const;

const task = {
  everySeconds: count,
  state: z
    .enum(TASK_STATES)
    .meta({ description: 'The state of a requested run. Scheduled tasks do not change it.' }),
  failed: failure
    .extend({ at: time })
    .meta({ id: 'FailedTask' })
    .optional()
    .meta({ description: 'The error of the last run, if it failed.' }),
};

const pruneSchema = z
  .object({
    ...times,
    forgotten: count.meta({
      description: 'The number of snapshots that the retention policy no longer keeps.',
    }),
    removed: count.meta({ description: 'Forgotten snapshots whose records were removed.' }),
    freed: z.object(amount),
    waiting: z
      .array(z.object({ why: z.string(), ...amount, from: time.optional() }))
      .meta({ description: 'Objects that cannot be deleted yet, with the reason and the earliest time.' }),
    stopped: z
      .array(z.object({ cluster, what: z.enum(['forget', 'prune']), error: failure }))
      .meta({ description: 'Clusters for which retention or pruning is stopped, with the reason.' }),
  })
  .meta({ id: 'PruneRun' });

const checkSchema = z
  .object({
    ...times,
    read: z.object(amount),
    frozen: z.object(amount).meta({ description: 'Objects in cold storage, which were not read.' }),
    clusters: count,
    damaged: z.array(z.object({ cluster, problems: count, snapshots: count })).meta({
      description: 'Clusters with corrupt or missing objects, and the number of affected snapshots.',
    }),
  })
  .meta({ id: 'CheckRun' });

const maintenanceSchema = z
  .object({
    store,
    paused: z.boolean(),
    prune: z.object({ ...task, last: pruneSchema.optional() }),
    check: z.object({ ...task, last: checkSchema.optional() }),
  })
  .meta({ id: 'Maintenance' });
export type MaintenanceView = z.infer<typeof maintenanceSchema>;

export const drillSchema = z
  .object({
    snapshot: snapshotId,
    at: time,
    passed: z.boolean(),
    recoverySeconds: z
      .number()
      .optional()
      .meta({ description: 'The time until the restored etcd served requests.' }),
    error: failure.optional(),
  })
  .meta({ id: 'Drill' });

export const queuedDrillSchema = z
  .object({ state: z.enum(['queued', 'running']) })
  .meta({ id: 'QueuedDrill' });

const drillReportSchema = z
  .object({
    id: z.string(),
    time,
    snapshot: snapshotId,
    passed: z.boolean(),
    afterDataLoss: backupResultSchema.shape.afterDataLoss,
    error: failure.optional(),
    recoverySeconds: z
      .number()
      .optional()
      .meta({ description: 'The time until the restored etcd served requests.' }),
    revision: count.optional(),
    keys: count.optional(),
    etcdVersion: z.string().optional(),
    stages: z
      .array(z.object({ name: z.string(), seconds: z.number() }))
      .meta({ description: 'The completed stages, in order.' }),
    warnings: z.array(z.string()),
    hasOutput: z.boolean().meta({ description: 'Whether the output of a failed probe is stored.' }),
    output: z.string().optional().meta({
      description:
        'That output. It is returned only to a reader with `showSecrets` and without `keyPrefixes`.',
    }),
  })
  .meta({ id: 'DrillReport' });

const drillsSchema = z
  .object({
    state: z
      .enum(['idle', 'queued', 'running'])
      .meta({ description: 'The state of the drill of the newest stored write.' }),
    error: failure.optional().meta({ description: 'Why the last drill could not run at all.' }),
    items: z.array(drillReportSchema).meta({ description: 'The newest 20 reports, newest first.' }),
  })
  .meta({ id: 'Drills' });
export type DrillsView = z.infer<typeof drillsSchema>;

const tag = 'Maintenance';

export const readMaintenance = defineRoute({
  method: 'get',
  path: '/v1/stores/{store}/maintenance',
  tag,
  summary: 'Get the last prune and check of a store',
  role: 'viewer',
  unlimited: true,
  params: storeParams,
  answers: { 200: { description: 'The last runs.', schema: maintenanceSchema } },
  problems: ['store.unknown', 'redis.unreachable'],
});

export const runMaintenance = defineRoute({
  method: 'post',
  path: '/v1/stores/{store}/maintenance/{task}',
  tag,
  summary: 'Prune or check a store now',
  description:
    'The `store-keeper` service does the work. A task that is already queued or running is not queued again.',
  role: 'admin',
  audit: [{ action: 'task', detail: 'requested maintenance' }],
  unlimited: true,
  params: z.object({ store, task: z.enum(STORE_TASKS) }),
  answers: { 202: { description: 'The task is queued or running.', schema: maintenanceSchema } },
  problems: ['store.unknown', 'redis.unreachable', 'redis.full'],
});

export const drillCluster = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/drill',
  tag,
  summary: 'Test-restore the newest stored write of a cluster, or a restore point',
  description:
    'A `drill-worker` restores the snapshot, starts a local etcd on it, and verifies its contents. It then emits `drill.passed` or `drill.failed` and updates the cluster’s `status.drill`. A drill of a restore point only emits the event, which includes the `revision`.',
  role: 'operator',
  audit: [{ action: 'task', detail: 'requested a drill' }],
  hasQuota: true,
  params: clusterParams,
  query: z.strictObject({
    store: store.optional().meta({ description: 'Default: the cluster’s own store.' }),
    revision: optionalIntegerSchema().meta({
      description: 'Any revision that the cluster’s `/moments` lists.',
    }),
    time: optionalTimeSchema().meta({
      description:
        'A point in time, instead of `revision`. If the change log does not cover it, the API needs the owner key.',
    }),
  }),
  answers: {
    202: {
      description: 'The drill is queued or running.',
      schema: queuedDrillSchema,
      headers: restorePointHeaders,
    },
  },
  problems: [
    'cluster.unknown',
    'store.unknown',
    'snapshot.not-found',
    'snapshot.ambiguous',
    'snapshot.frozen',
    'key.needs-owner',
    ...RESTORE_POINT_ERRORS,
    'download.too-many',
    'redis.unreachable',
    'redis.full',
    ...STORE_UNAVAILABLE,
  ],
});

export const readDrills = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/drills',
  tag,
  summary: 'List the reports of a cluster’s drills (test restores)',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({
    store: store.optional().meta({ description: 'Default: the cluster’s own store.' }),
  }),
  answers: { 200: { description: 'The reports.', schema: drillsSchema } },
  problems: ['cluster.unknown', 'store.unknown', 'redis.unreachable', ...STORE_UNAVAILABLE],
});

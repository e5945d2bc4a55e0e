import { backupProgressSchema, backupResultSchema, TRIGGERS } from '@etcd-kloset/jobs/internal';
import { labelsSchema } from '@etcd-kloset/platform';
import * as z from 'zod';
import {
  cluster,
  count,
  failure,
  clusterParams,
  optionalIntegerQuerySchema,
  jobId,
  labels,
  location,
  jobParams,
  buildPageSchema,
  pageQuery,
  repeatableQuerySchema,
  store,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';

export const JOB_STATES = ['delayed', 'queued', 'running', 'committed', 'failed', 'cancelled'] as const;

export const jobSchema = z
  .object({
    id: jobId,
    cluster,
    store,
    state: z.enum(JOB_STATES).meta({
      description:
        '`delayed`: waiting for the schedule’s jitter or for a retry. `committed`: the snapshot and all its objects are in the store.',
    }),
    step: z.enum(['read', 'commit']).meta({
      description:
        'The current step: `read` takes the snapshot, and `commit` follows once all chunks are stored.',
    }),
    trigger: z.enum(TRIGGERS),
    labels,
    requestedBy: z.string().optional(),
    alsoRequestedBy: z
      .array(z.string())
      .optional()
      .meta({ description: 'The callers whose requests were merged into this backup.' }),
    after: jobId.optional().meta({
      description:
        'While this backup is `queued`: the earlier backup of the same cluster that must finish first.',
    }),
    waitingFor: z
      .enum(['schedule', 'earlier-backup', 'worker', 'large-slot', 'uploads', 'retry', 'store', 'cluster'])
      .optional()
      .meta({
        description:
          'Why no snapshot worker is working on an unfinished job. It waits for its schedule’s jitter, an earlier backup of the cluster, a free snapshot worker, a slot for a large database, the upload of its chunks, its next attempt, an unavailable store, or a cluster that backs itself up.',
      }),
    retryOf: jobId.optional().meta({ description: 'The failed backup that this one repeats.' }),
    attempts: z.object({ made: count, most: count }).meta({
      description:
        '`made` counts all attempts, including the running one and those whose worker died. Attempts whose worker died do not count towards the limit `most`.',
    }),
    progress: backupProgressSchema.optional(),
    result: backupResultSchema.optional().meta({
      description: 'The stored snapshot. A `failed` job has one if its snapshot is stored, but doubtful.',
    }),
    error: failure.optional().meta({ description: 'The error of the job, or of its last attempt.' }),
    cancelRequested: z.boolean(),
    requestedAt: time,
    dueAt: time.optional().meta({ description: 'When a `delayed` job continues.' }),
    startedAt: time.optional().meta({ description: 'When the first attempt started.' }),
    finishedAt: time.optional(),
  })
  .meta({ id: 'Job' });
export type JobView = z.infer<typeof jobSchema>;

const jobPage = buildPageSchema('JobPage', jobSchema);

const backupRequestSchema = z
  .strictObject({
    labels: labelsSchema.optional().meta({ description: 'Labels to store with the snapshot.' }),
    keepForSeconds: z
      .number()
      .int()
      .min(0)
      .max(36_500 * 86_400)
      .optional()
      .meta({
        description:
          'How long retention keeps the snapshot, within the limit of the cluster’s policy. Default: a week.',
      }),
  })
  .meta({ id: 'BackupRequest' });

const acceptedBackupSchema = z
  .object({
    job: jobSchema,
    joined: z.boolean().meta({
      description: 'True if the request joined a backup that had not started yet: `job` is that backup.',
    }),
  })
  .meta({ id: 'AcceptedBackup' });

const state = repeatableQuerySchema(z.enum(JOB_STATES), JOB_STATES.length)
  .optional()
  .meta({ description: 'Only in this state; may be given several times.' });

const waitQuery = z.strictObject({
  // Zero is refused, because a caller that waits would take the status 202 for a verified backup.
  wait: optionalIntegerQuerySchema(1, 3600).meta({
    description:
      'Waits up to this many seconds for the result. The status is then 200 only if the store confirms that the backup has succeeded.',
  }),
});

const WAIT_PROBLEMS = [
  'job.failed',
  'job.unverified',
  'job.after-data-loss',
  'job.unfinished',
  'job.lost',
  'job.not-found',
] as const;

export const requestBackup = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/backups',
  tag: 'Backups',
  summary: 'Back up a cluster',
  description:
    'The snapshot contains everything that was written before the request. The request joins a backup that has not started yet (`joined` is true) and adds its labels to it. Otherwise a new backup is queued behind the running one. Repeating a request with the same `Idempotency-Key` within 24 hours returns the first response, or with `wait` waits for the same backup.',
  role: 'requester',
  acceptsTemporaryKey: true,
  audit: { exempt: 'The snapshot records its requesters, and the audit report lists them.' },
  params: clusterParams,
  query: waitQuery,
  headers: z.object({
    'idempotency-key': z
      .string()
      .regex(/^[\x21-\x7e]{1,200}$/)
      .optional()
      .meta({ description: 'A new random value for each backup, such as a UUID.' }),
  }),
  body: { schema: backupRequestSchema, optional: true, example: { labels: { reason: 'before-upgrade' } } },
  hasQuota: true,
  answers: {
    200: {
      description:
        'With `wait`: the snapshot is stored, follows no data loss, and is verified unless the cluster has `proof: none`.',
      schema: acceptedBackupSchema,
      headers: location,
    },
    202: {
      description: 'The backup that was queued or joined.',
      schema: acceptedBackupSchema,
      headers: location,
    },
  },
  problems: [
    'cluster.unknown',
    'job.too-large',
    'idempotency.other-request',
    'idempotency.under-way',
    ...WAIT_PROBLEMS,
    'job.too-many',
    'redis.unreachable',
    'redis.full',
    'storage.unreachable',
  ],
});

export const listBackups = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/backups',
  tag: 'Backups',
  summary: 'List the backup jobs of a cluster',
  description:
    'Unfinished jobs come first, then finished ones, newest first. Finished jobs expire. `GET /v1/snapshots` lists what is stored.',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({ ...pageQuery, state }),
  answers: { 200: { description: 'One page of jobs.', schema: jobPage } },
  problems: ['cluster.unknown', 'redis.unreachable'],
});

export const listJobs = defineRoute({
  method: 'get',
  path: '/v1/jobs',
  tag: 'Backups',
  summary: 'List all backup jobs',
  description: 'Unfinished jobs come first, then finished ones, newest first.',
  role: 'viewer',
  query: z.strictObject({ ...pageQuery, state, cluster: cluster.optional() }),
  answers: { 200: { description: 'One page of jobs.', schema: jobPage } },
  problems: ['redis.unreachable'],
});

export const readJob = defineRoute({
  method: 'get',
  path: '/v1/jobs/{job}',
  tag: 'Backups',
  summary: 'Get the progress and result of a backup job',
  description: 'Accepts the id of the backup, or the id of a request that joined it.',
  role: 'viewer',
  params: jobParams,
  query: waitQuery,
  answers: { 200: { description: 'The job.', schema: jobSchema } },
  problems: [...WAIT_PROBLEMS, 'redis.unreachable'],
});

export const cancelJob = defineRoute({
  method: 'post',
  path: '/v1/jobs/{job}/cancel',
  tag: 'Backups',
  summary: 'Cancel a backup',
  description: 'The workers stop within seconds, and the job’s state becomes `cancelled`.',
  role: 'operator',
  audit: [{ action: 'task', detail: 'cancelled a backup' }],
  params: jobParams,
  answers: { 202: { description: 'Cancellation was requested.', schema: jobSchema } },
  problems: ['job.not-found', 'job.finished', 'redis.unreachable', 'redis.full'],
});

export const retryJob = defineRoute({
  method: 'post',
  path: '/v1/jobs/{job}/retry',
  tag: 'Backups',
  summary: 'Repeat a backup that failed or was cancelled',
  description: 'Queues a new backup whose `retryOf` names this job.',
  role: 'operator',
  audit: { exempt: 'The snapshot records its requesters, and the audit report lists them.' },
  params: jobParams,
  hasQuota: true,
  answers: {
    202: {
      description: 'The backup that was queued or joined.',
      schema: acceptedBackupSchema,
      headers: location,
    },
  },
  problems: [
    'job.not-found',
    'job.not-failed',
    'job.lost',
    'job.too-many',
    'cluster.unknown',
    'redis.unreachable',
    'redis.full',
  ],
});

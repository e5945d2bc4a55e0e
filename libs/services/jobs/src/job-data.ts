import { type z } from 'zod';
import { type BackupJob, backupJobSchema, type RequestJob, requestJobSchema } from './backup/backup-job.ts';
import { type PutJob, putJobSchema, type SealJob, sealJobSchema } from './backup/chunk-job.ts';
import { JobsError } from './errors.ts';
import { explainUnknownFields } from './explain-unknown-fields.ts';
import {
  type ClusterTaskJob,
  clusterTaskJobSchema,
  type CopyJob,
  copyJobSchema,
  type DrillJob,
  drillJobSchema,
  type MaintenanceJob,
  maintenanceJobSchema,
  type ThawJob,
  thawJobSchema,
} from './stores/store-jobs.ts';
import { type QueueKind } from './queues/queue-names.ts';
import { type WebhookJob, webhookJobSchema } from './webhooks/webhook-job.ts';

/** The type of the job data for each kind of queue. */
export interface JobData {
  readonly requests: RequestJob;
  readonly backups: BackupJob;
  readonly chunks: SealJob;
  readonly puts: PutJob;
  readonly copies: CopyJob;
  readonly thaws: ThawJob;
  readonly keeping: MaintenanceJob;
  readonly tasks: ClusterTaskJob;
  readonly drills: DrillJob;
  readonly webhooks: WebhookJob;
}

/** The job name used in each kind of queue. */
export const JOB_NAMES = {
  requests: 'request',
  backups: 'backup',
  chunks: 'seal',
  puts: 'put',
  copies: 'copy',
  thaws: 'thaw',
  keeping: 'keep',
  tasks: 'task',
  drills: 'drill',
  webhooks: 'deliver',
} as const satisfies Record<QueueKind, string>;

/** The maximum size of job data as JSON. Jobs carry references; large data goes into the staging area. */
export const MAX_JOB_BYTES = 64 * 1024;

const SCHEMAS: { readonly [Kind in QueueKind]: z.ZodType<JobData[Kind]> } = {
  requests: requestJobSchema,
  backups: backupJobSchema,
  chunks: sealJobSchema,
  puts: putJobSchema,
  copies: copyJobSchema,
  thaws: thawJobSchema,
  keeping: maintenanceJobSchema,
  tasks: clusterTaskJobSchema,
  drills: drillJobSchema,
  webhooks: webhookJobSchema,
};

/**
 * Validates the schema and size of job data. Throws `job.invalid` or `job.too-large`, without quoting any
 * values.
 */
export function checkJobData<Kind extends QueueKind>(kind: Kind, data: unknown): JobData[Kind] {
  const sizeBytes = Buffer.byteLength(JSON.stringify(data ?? null));
  if (sizeBytes > MAX_JOB_BYTES) {
    throw new JobsError('job.too-large', `A job of ${sizeBytes} bytes is too large for the queue ${kind}.`, {
      advice: `Keep it below ${MAX_JOB_BYTES} bytes by using fewer or shorter labels.`,
      context: { bytes: sizeBytes },
    });
  }
  const parseResult = SCHEMAS[kind].safeParse(data, { error: explainUnknownFields });
  if (parseResult.success) return parseResult.data;
  const issueMessages = parseResult.error.issues.slice(0, 5).map(({ path, message }) => {
    return path.length === 0 ? message : `${path.join('.')}: ${message}`;
  });
  throw new JobsError(
    'job.invalid',
    `A job of the queue ${kind} is not valid: ${issueMessages.join('; ')}.`,
    {
      advice: 'Add jobs with the functions of @etcd-kloset/jobs, in the same version as the services.',
    },
  );
}

/**
 * Validates job data in a worker. Fields added by a newer version are dropped, so that old workers keep
 * running during a rolling upgrade. Backup requests are validated strictly, because an unknown field from
 * another team is probably a typo.
 */
export function validateReceivedJobData<Kind extends QueueKind>(kind: Kind, data: unknown): JobData[Kind] {
  const issues = kind === 'requests' ? [] : (SCHEMAS[kind].safeParse(data).error?.issues ?? []);
  const dataWithoutUnknownFields = structuredClone(data);
  for (const issue of issues) {
    if (issue.code !== 'unrecognized_keys') continue;
    const parentObject = issue.path.reduce(
      (at, key) => (at as Record<PropertyKey, unknown>)[key],
      dataWithoutUnknownFields,
    );
    for (const key of issue.keys) Reflect.deleteProperty(parentObject as object, key);
  }
  return checkJobData(kind, dataWithoutUnknownFields);
}

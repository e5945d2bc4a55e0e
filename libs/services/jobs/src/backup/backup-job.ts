import * as z from 'zod';

export const clusterName = z.string().min(1).max(200);
export const storeName = z.string().regex(/^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/);
/** The id of a backup (which is also its job id), of an attempt or of a request. */
export const uuid = z.uuid();
/** When the job first found its store unavailable (RFC 3339). The outage timeout counts from this time. */
export const outageSince = z.iso.datetime({ offset: true }).optional();
const labels = z.record(z.string().max(100), z.string().max(500));

/** What caused a backup to be requested. */
export const TRIGGERS = ['api', 'queue', 'schedule', 'catch-up', 'retry'] as const;

/** A job in the `requests` queue. The API service validates it and creates a job in `backups.<store>`. */
export const requestJobSchema = z.strictObject({
  version: z.literal(1),
  /** Becomes the backup's id unless the request joins a backup that has not started. */
  request: uuid,
  cluster: clusterName,
  trigger: z.enum(TRIGGERS),
  labels: labels.optional(),
  /** How long retention keeps a requested backup, within the limit of the cluster's policy. */
  keepForSeconds: z.number().int().nonnegative().optional(),
  /** The name of the requesting API key or team. It must not contain a secret. */
  requestedBy: z.string().max(100).optional(),
  /** When the scheduled backup was due (RFC 3339). */
  due: z.iso.datetime({ offset: true }).optional(),
  /** The failed backup that this request retries. */
  retryOf: uuid.optional(),
});
export type RequestJob = z.infer<typeof requestJobSchema>;

export const afterDataLoss = z.literal(true).optional().meta({
  description:
    'The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.',
});

/**
 * The snapshot that a backup job has stored, and the return value of a completed job. It may only contain what every
 * viewer of the cluster is allowed to see.
 */
export const backupResultSchema = z.object({
  snapshot: z.string(),
  cluster: clusterName,
  store: storeName,
  revision: z.number(),
  proof: z.enum(['proven', 'mismatch', 'unproven']),
  proofReason: z.string().optional(),
  afterDataLoss,
  corruptMembers: z.array(z.string()).optional().meta({
    description: 'The members whose data differs from that of the majority, which has verified the snapshot.',
  }),
  rows: z.object({ total: z.number(), new: z.number() }),
  bytes: z.object({ stream: z.number(), added: z.number() }),
  chunks: z.object({ new: z.number(), total: z.number() }),
  warnings: z.array(z.string()),
  durationMs: z.number(),
});
export type BackupResult = z.infer<typeof backupResultSchema>;

/**
 * A job in the `backups.<store>` queue. It represents one backup and is the parent of that backup's chunk
 * jobs. Its job id equals `backup`.
 * The job contains no secrets: connection details come from the configuration, from files, or from the
 * encrypted cluster definition in the store.
 */
export const backupJobSchema = z.strictObject({
  version: z.literal(1),
  backup: uuid,
  cluster: clusterName,
  store: storeName,
  trigger: z.enum(TRIGGERS),
  labels: labels.optional(),
  /** How long retention keeps a requested backup, within the limit of the cluster's policy. */
  keepForSeconds: z.number().int().nonnegative().optional(),
  requestedBy: z.string().max(100).optional(),
  /** The requesters of the other requests that joined this backup. */
  alsoRequestedBy: z.array(z.string().max(100)).optional(),
  retryOf: uuid.optional(),
  /** The backup of the same cluster that must end before this one starts. */
  after: uuid.optional(),
  /** The earliest time at which the backup may start, after the schedule's jitter (RFC 3339). */
  notBefore: z.iso.datetime({ offset: true }).optional(),
  /** RFC 3339. */
  requestedAt: z.iso.datetime({ offset: true }),
  /**
   * Where the job resumes when a worker picks it up: `read` starts over, `commit` follows once all chunks are
   * stored.
   */
  step: z.enum(['read', 'commit']),
  /**
   * The id of the current attempt. A new attempt reads a new stream and ignores the chunks of earlier
   * attempts.
   */
  attempt: uuid.optional(),
  /** When a worker first started the job (RFC 3339). BullMQ's `processedOn` only has the latest start. */
  startedAt: z.iso.datetime({ offset: true }).optional(),
  /**
   * Set when chunk results from other workers failed authentication. The snapshot worker then encrypts and
   * stores the chunks itself.
   */
  sealsItself: z.boolean().optional(),
  /** The key epoch in which the cluster was read. The worker that commits may have another one. */
  epoch: z.number().int().positive().optional(),
  /** Set once a worker has found the database large, and had no slot for it. */
  isLarge: z.boolean().optional(),
  /** Set if the cluster backs itself up. The worker then stores a request in its journal, and waits for the answer. */
  throughStore: z.boolean().optional(),
  /** The id of that journal entry. */
  storeRequest: z
    .string()
    .regex(/^\d{8}t\d{9}z-request-[0-9a-f]{32}$/)
    .optional(),
  /** Set if the job fails because its snapshot is stored, but doubtful. */
  doubtfulResult: backupResultSchema.optional(),
  outageSince,
  /** When the backup began to wait for the cluster's join jobs. */
  joinWaitSince: outageSince,
});
export type BackupJob = z.infer<typeof backupJobSchema>;

/** The progress that a backup job reports about once a second (BullMQ's `progress`). */
export const backupProgressSchema = z.object({
  stage: z.enum(['connect', 'stream', 'store', 'wait', 'commit']),
  /** Bytes of the snapshot stream received so far. `expectedBytes` is the total, if known. */
  streamBytes: z.number(),
  expectedBytes: z.number().optional(),
  rows: z.object({ new: z.number(), known: z.number() }).optional(),
  /** How many chunks were created so far, and how many of those are in the store. */
  chunks: z.object({ cut: z.number(), stored: z.number() }),
  /** The total size of the chunk objects stored so far. */
  storedBytes: z.number(),
});
export type BackupProgress = z.infer<typeof backupProgressSchema>;

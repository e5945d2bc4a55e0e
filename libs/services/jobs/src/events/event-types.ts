import * as z from 'zod';
import {
  backupProgressSchema,
  backupResultSchema,
  clusterName,
  storeName,
  TRIGGERS,
  uuid,
  afterDataLoss,
} from '../backup/backup-job.ts';

const labels = z.record(z.string(), z.string());
const clusterLabels = labels.optional().meta({ description: 'The labels of the cluster.' });
const clusterFields = { cluster: clusterName, clusterLabels };
/** These fields are optional, because the events of older services lack them. */
const backupOriginFields = {
  labels: labels.optional().meta({ description: 'The labels of all requests for the backup.' }),
  trigger: z.enum(TRIGGERS).optional(),
  requesters: z
    .array(z.string())
    .optional()
    .meta({ description: 'The names of all requesters, including those of joined requests.' }),
};
const backupFields = { backup: uuid, ...clusterFields, store: storeName, ...backupOriginFields };
/** `store` is the replication target and `from` is the source. */
const copyFields = { ...clusterFields, store: storeName, from: storeName, snapshot: z.string() };
const drillFields = {
  ...clusterFields,
  store: storeName,
  snapshot: z.string(),
  /** Set when the drill restored a requested point in time instead of the latest snapshot. */
  revision: z.number().optional(),
};
const thawFields = {
  ...clusterFields,
  store: storeName,
  snapshot: z.string(),
  /** When the retrieval was requested (RFC 3339). */
  requestedAt: z.string(),
};
const failure = z.object({
  /** A stable error code, such as `etcd.unreachable`. */
  code: z.string(),
  message: z.string(),
  advice: z.string().optional(),
});

const clusterChange = z.object({
  ...clusterFields,
  store: storeName,
  /** The name of the API key or of the person who signed in, or `the configuration file`. */
  requestedBy: z.string().optional(),
});

const incident = z.object({
  /** The id of the problem in `GET /v1/problems`. Together with `since`, it identifies the incident. */
  problem: z.string(),
  code: z.string(),
  title: z.string(),
  severity: z.enum(['critical', 'error', 'warning', 'info']),
  store: z.string().optional(),
  clusters: z.array(z.string()),
  clusterLabels: labels.optional().meta({ description: 'The labels that all of `clusters` have in common.' }),
  since: z.string(),
  cause: z.string(),
  /** The titles of the problems that this one has caused. */
  consequences: z.array(z.string()),
  remedy: z.string(),
  incident: z.string().optional().meta({ description: 'The id that a confirmation of this problem names.' }),
  /** Lines of text with the commands that restore only the deleted keys, and that confirm the incident. */
  instructions: z.string().optional(),
  /** The command that restores the state before a loss of data. */
  command: z.string().optional(),
  /** Introduces `command`, and says who runs it. */
  commandNote: z.string().optional(),
});

export const massDeletionSchema = z.object({
  since: z.string().meta({ description: 'The start of the first minute of the deletion (RFC 3339).' }),
  until: z.string().meta({ description: 'The end of the last minute of the deletion (RFC 3339).' }),
  deleted: z.number().meta({
    description: 'The number of deleted keys, without routine kinds such as events, leases and pods.',
  }),
  kinds: z
    .record(z.string(), z.number())
    .meta({ description: 'The number of deleted keys by resource kind.' }),
  namespaces: z
    .array(z.string())
    .optional()
    .meta({ description: 'The namespaces that lost objects, the most affected one first.' }),
  deletedNamespaces: z
    .array(z.string())
    .optional()
    .meta({ description: 'The namespaces that were deleted.' }),
  emptiedKinds: z.array(z.string()).optional().meta({
    description:
      'The kinds that lost all their objects: `nodes`, or custom resources whose definition was deleted.',
  }),
  prefixes: z.array(z.string()).optional().meta({
    description:
      'Prefixes that cover the deleted keys outside Kubernetes. An event names only their first folder. An empty one stands for all keys.',
  }),
  isOnlyNamespaces: z
    .boolean()
    .optional()
    .meta({ description: 'Apart from the deleted namespaces, too few keys were deleted to be reported.' }),
  isMostKeys: z.boolean().optional().meta({ description: 'More keys were lost than the cluster had left.' }),
  isRestored: z.boolean().optional().meta({
    description: 'The cluster was restored to a point before the deletion.',
  }),
  deletedAgain: z
    .number()
    .optional()
    .meta({ description: 'Further deletions of keys that were created or restored during the period.' }),
  revisionBefore: z.number().meta({ description: 'The last revision before the deletion.' }),
  lastRevision: z
    .number()
    .optional()
    .meta({ description: 'The last revision of the period that is known to have deleted a key.' }),
  heldUntil: z
    .string()
    .meta({ description: 'Retention keeps that revision at least until this time (RFC 3339).' }),
  command: z.string().meta({ description: 'The command that restores the whole cluster to that revision.' }),
});

/**
 * The schema of each event's data, keyed by CloudEvents type. An event keeps its id when it is sent again, so
 * consumers can discard duplicates.
 */
export const eventSchemas = {
  'backup.requested': z.object({
    ...backupFields,
    trigger: z.enum(TRIGGERS),
    /** The request id. It differs from `backup` when the request joined a backup that had not started. */
    request: uuid,
    joined: z.boolean(),
    requestedBy: z.string().optional(),
  }),
  'backup.started': z.object({ ...backupFields, attempt: uuid }),
  'backup.progress': z.object({ ...backupFields, progress: backupProgressSchema }),
  /**
   * The snapshot is in the store, and all objects it needs were found there. `result.proof` says whether it
   * is verified.
   */
  'backup.committed': z.object({ ...backupFields, result: backupResultSchema }),
  'backup.failed': z.object({
    ...backupFields,
    error: failure,
    snapshot: z.string().optional().meta({ description: 'Set if the snapshot is stored, but doubtful.' }),
  }),
  /** Precedes the final event if the stored snapshot could not be verified. */
  'backup.unproven': z.object({ ...backupFields, snapshot: z.string(), reason: z.string() }),
  'backup.mismatch': z.object({ ...backupFields, snapshot: z.string(), reason: z.string() }),
  /** A request was rejected, for example because the cluster is unknown. */
  'request.refused': z.object({
    request: uuid,
    ...clusterFields,
    error: failure,
    /** The id of the request's job in the `requests` queue. */
    job: z.string().optional(),
  }),
  'cluster.unreachable': z.object({ ...clusterFields, store: storeName, error: failure }),
  'cluster.registered': clusterChange,
  'cluster.changed': clusterChange.extend({
    change: z
      .enum(['suspended', 'resumed', 'schedule-paused', 'schedule-resumed'])
      .optional()
      .meta({ description: 'Set if the change stops or continues the backups.' }),
  }),
  'cluster.removed': clusterChange,
  /** An expected verified backup has not arrived. The cluster will miss its RPO at `missedAt` (RFC 3339). */
  'cluster.due': z.object({
    ...clusterFields,
    store: storeName,
    ageMs: z.number().optional(),
    objectiveMs: z.number(),
    missedAt: z.string(),
  }),
  /** The cluster has no verified backup within its RPO. */
  'cluster.overdue': z.object({
    ...clusterFields,
    store: storeName,
    ageMs: z.number().optional(),
    objectiveMs: z.number(),
  }),
  /** The cluster has a verified backup within its RPO again, after `cluster.due` or `cluster.overdue`. */
  'cluster.recovered': z.object({
    ...clusterFields,
    store: storeName,
    ageMs: z.number().optional(),
    objectiveMs: z.number(),
    /** False if the backup arrived before the RPO was missed. */
    wasOverdue: z.boolean(),
  }),
  /**
   * The change log after revision `after` is incomplete or differs from etcd, as explained in `reason`. A full snapshot
   * is taken as a result. Changes that the snapshot does not contain are lost.
   */
  'cluster.gap': z.object({
    ...clusterFields,
    store: storeName,
    after: z.number(),
    reason: z.string(),
  }),
  /**
   * A namespace was deleted, or an unusually large share of the cluster's keys was deleted within minutes. The counts
   * are those at the time of detection.
   */
  'cluster.mass-deletion': massDeletionSchema.extend({ ...clusterFields, store: storeName }),
  /**
   * Continuous backup is lagging. `until` (RFC 3339) is the time up to which changes are stored, and is
   * absent if none are.
   */
  'cluster.behind': z.object({
    ...clusterFields,
    store: storeName,
    behindMs: z.number(),
    until: z.string().optional(),
  }),
  /** Continuous backup has caught up: all changes up to `until` are stored. */
  'cluster.caught-up': z.object({ ...clusterFields, store: storeName, until: z.string() }),
  'schedule.missed': z.object({
    ...clusterFields,
    store: storeName,
    due: z.string(),
    reason: z.string(),
  }),
  'snapshot.found': z.object({
    ...clusterFields,
    store: storeName,
    snapshot: z.string(),
    proof: z.enum(['proven', 'mismatch', 'unproven']),
    /** When the snapshot was taken (RFC 3339). Another program wrote it to the store. */
    time: z.string(),
    /**
     * The snapshot was written with a replaced key. It does not count as a backup, and the key may be stolen.
     */
    endedKeys: z.literal(true).optional(),
    afterDataLoss,
  }),
  /**
   * Retention removed these snapshots, and a later prune deletes their objects. `snapshots` lists the first
   * 1,000.
   */
  'snapshots.forgotten': z.object({
    ...clusterFields,
    store: storeName,
    count: z.number(),
    snapshots: z.array(z.string()),
  }),
  /**
   * Retention is paused for the cluster until an operator has reviewed and accepted its snapshots. `error`
   * has the reason.
   */
  'retention.stopped': z.object({ ...clusterFields, store: storeName, error: failure }),
  'retention.resumed': z.object({ ...clusterFields, store: storeName }),
  /** A test restore succeeded: an etcd started on the restored snapshot and served the expected data. */
  'drill.passed': z.object({
    ...drillFields,
    /** The time until the restored etcd served requests. */
    recoveryMs: z.number(),
    afterDataLoss,
  }),
  /** A test restore failed. `error` has the reason. */
  'drill.failed': z.object({ ...drillFields, error: failure }),
  /** A snapshot and all its objects were replicated from `from` to `store`. */
  'copy.completed': z.object({ ...copyFields, objects: z.number(), bytes: z.number() }),
  /** Replication failed permanently or was retried for a day. `error` has the reason. */
  'copy.failed': z.object({ ...copyFields, error: failure }),
  /**
   * Emitted once when `store` starts to lack snapshots of `from` that are older than `replication.lagAfter`.
   */
  'copy.lagging': z.object({
    store: storeName,
    from: storeName,
    /** The number of missing snapshots. `ageMs` is the age of the oldest one. */
    snapshots: z.number(),
    ageMs: z.number(),
    lagAfterMs: z.number(),
  }),
  /** Replication has caught up after `copy.lagging`. */
  'copy.recovered': z.object({ store: storeName, from: storeName }),
  /** All chunks of a snapshot were retrieved from cold storage and can be read. */
  'thaw.completed': z.object({ ...thawFields, objects: z.number(), bytes: z.number() }),
  /** Retrieval from cold storage failed permanently or timed out. `error` has the reason. */
  'thaw.failed': z.object({ ...thawFields, error: failure }),
  /**
   * Values from a snapshot were read through the API. The event is emitted before the values are sent. Long
   * key lists are split over several events.
   */
  'values.read': z.object({
    ...clusterFields,
    store: storeName,
    snapshot: z.string(),
    /** The name of the API key, or of the person who signed in. */
    requestedBy: z.string(),
    /** The etcd keys as UTF-8, with `\xNN` for each unprintable byte. Very long keys are truncated. */
    keys: z.array(z.string()),
    /** False if the values of Secrets were included. */
    masked: z.boolean(),
  }),
  /** An audit event: the API issued a ticket for downloading a restore point, for example to the Jobs of a RestoreRun. */
  'ticket.issued': z.object({
    ...clusterFields,
    store: storeName,
    snapshot: z.string(),
    revision: z.number().optional(),
    prefix: z.string().optional(),
    /** The name of the API key, or of the person who signed in. */
    requestedBy: z.string(),
    /** The purpose of the ticket, as stated by the requester. */
    purpose: z.string().optional(),
    /** Who approved the restore, as the requester stated it. */
    approvedBy: z.string().optional(),
  }),
  /** An audit event: the API began to send a snapshot as a database file. */
  'snapshot.downloaded': z.object({
    ...clusterFields,
    store: storeName,
    snapshot: z.string(),
    revision: z.number().optional(),
    requestedBy: z.string(),
  }),
  /** An audit event: the cluster's journal shows that a restore or a recovery began, for example on the command line. */
  'restore.started': z.object({
    ...clusterFields,
    store: storeName,
    snapshot: z.string().optional(),
    revision: z.number().optional(),
    requestedBy: z.string(),
    detail: z.string(),
  }),
  /** An audit event: a caller of the API confirmed that an incident was intended. `code` and `title` are its problem's. */
  'incident.confirmed': z.object({
    ...clusterFields,
    store: storeName,
    incident: z.string(),
    code: z.string(),
    title: z.string(),
    requestedBy: z.string(),
  }),
  'store.unreachable': z.object({ store: storeName, error: failure }),
  'store.reachable': z.object({ store: storeName }),
  /** The store rejected a write for lack of space. Its backups wait, and do not read etcd, until `store.writable`. */
  'store.full': z.object({ store: storeName, error: failure }),
  'store.writable': z.object({ store: storeName }),
  /** A prune deleted the records of `snapshots` forgotten snapshots and the objects that only they used. */
  'store.pruned': z.object({
    store: storeName,
    snapshots: z.number(),
    objects: z.number(),
    bytes: z.number(),
  }),
  /**
   * A check has finished. If `problems` is 0, all required objects exist and those that were read are intact.
   */
  'store.checked': z.object({
    store: storeName,
    clusters: z.number(),
    problems: z.number(),
    objects: z.number(),
    bytes: z.number(),
  }),
  /**
   * A check found corrupt or missing objects. `snapshots` is the number of the cluster's snapshots that need
   * them.
   */
  'store.damaged': z.object({
    ...clusterFields,
    store: storeName,
    problems: z.number(),
    snapshots: z.number(),
  }),
  /**
   * The bucket has lifecycle rules that will delete or archive required objects. Emitted when such rules are
   * found or change.
   */
  'store.endangered': z.object({
    store: storeName,
    rules: z.array(
      z.object({
        /** The rule's name in the bucket. */
        rule: z.string(),
        does: z.enum(['delete', 'freeze']),
        afterDays: z.number(),
        message: z.string(),
      }),
    ),
  }),
  /**
   * A problem has opened, or its severity has risen. A webhook that lists this type gets it directly, so that
   * delivery does not depend on Redis. An incident with more clusters than one event can name is split over several events.
   */
  'problem.opened': incident,
  /** The problem of an earlier `problem.opened` is no longer open. */
  'problem.resolved': incident,
  'webhook.dead': z.object({ webhook: z.string(), event: z.string(), error: failure }),
  /** Sent on request to one webhook. It is never in the stream. */
  'webhook.test': z.object({ webhook: z.string(), requestedBy: z.string() }),
} as const;

export type EventType = keyof typeof eventSchemas;
export type EventData<Type extends EventType> = z.infer<(typeof eventSchemas)[Type]>;

/** A CloudEvents 1.0 event in its JSON form. */
export interface CloudEvent<Type extends EventType = EventType> {
  readonly specversion: '1.0';
  readonly id: string;
  readonly source: string;
  readonly type: Type;
  /** The name of the cluster, store or webhook that the event is about. */
  readonly subject: string;
  /** RFC 3339. */
  readonly time: string;
  readonly datacontenttype: 'application/json';
  readonly data: EventData<Type>;
  /** One sentence of plain text for people. Its wording may change. Events from older services have none. */
  readonly summary?: string;
  /** The W3C trace context, if there is one. */
  readonly traceparent?: string;
}

import * as z from 'zod';
import {
  bytes,
  cluster,
  count,
  failure,
  clusterParams,
  labelFilter,
  labels,
  restorePointHeaders,
  RESTORE_POINT_ERRORS,
  snapshotParams,
  optionalIntegerSchema,
  optionalTimeSchema,
  buildPageSchema,
  pageQuery,
  proof,
  revision,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
  snapshotScope,
} from '../common.ts';
import { defineRoute, READS_KEYS } from '../route.ts';
import { prefixFields } from './inspection.ts';

export const COPY_STATES = ['copied', 'waiting', 'running', 'failed', 'skipped'] as const;

const copySchema = z
  .object({
    store: store.meta({ description: 'The target store.' }),
    state: z.enum(COPY_STATES).meta({
      description:
        '`copied`: the target has the complete snapshot. `waiting`: queued, or waiting for a retry. `running`: being copied. `failed`: the error is permanent or lasted a day, and the copy is retried after an hour. `skipped`: the target’s retention policy would not keep it.',
    }),
    at: time.optional().meta({ description: 'When the copy entered this state, if known.' }),
    error: failure.optional().meta({ description: 'The error of the copy, or of its last attempt.' }),
  })
  .meta({ id: 'Copy' });
export type CopyView = z.infer<typeof copySchema>;

const sharedFields = {
  id: snapshotId,
  cluster,
  store,
  time: time.meta({ description: 'When the revision was read.' }),
  revision,
  proof,
  proofReason: z.string().optional(),
  endedKeys: z.literal(true).optional().meta({
    description:
      'The snapshot was made with a key that had already been rotated, so it does not count as a backup.',
  }),
  rows: z.object({ total: count, new: count }),
  bytes: z.object({
    database: bytes.meta({ description: 'The size of the database.' }),
    stream: bytes.meta({
      description:
        'The bytes that were read from etcd. For an incremental snapshot, these are only the changes.',
    }),
    added: bytes.meta({ description: 'The bytes that the snapshot added to the store.' }),
  }),
  labels,
  warnings: z.array(z.string()),
  encoding: z.enum(['rows', 'opaque']),
};

const copies = z.array(copySchema).meta({
  description:
    'One entry for each direct or indirect replication target (`replicateTo`) of the snapshot’s store.',
});

export const alarms = z.array(z.string()).optional().meta({
  description:
    'The etcd alarms at the time of the snapshot, such as `NOSPACE` and `CORRUPT`. Missing if there were none.',
});

const insteadOf = snapshotId.optional().meta({
  description:
    'Present if the snapshot was taken after etcd lost its data, or if two clusters seem to share this name. It is the id of the last snapshot with the earlier data. A restore of `latest` is then refused.',
});

export const snapshotSchema = z
  .object({ ...sharedFields, alarms, insteadOf, copies })
  .meta({ id: 'Snapshot' });
type CopiedSnapshotView = z.infer<typeof snapshotSchema>;
/** A snapshot as its own store describes it, without the state of its copies. */
export type SnapshotView = Omit<CopiedSnapshotView, 'copies'>;
/** Identifies a snapshot in a store. */
export type FoundSnapshot = Pick<SnapshotView, 'id' | 'cluster' | 'store'>;

const snapshotPage = buildPageSchema('SnapshotPage', snapshotSchema, {
  unreachable: z
    .array(failure.extend({ store }).meta({ id: 'UnreachableStore' }))
    .optional()
    .meta({
      description:
        'Stores that have not been scanned since startup. Their snapshots are missing from the list. If all requested snapshots may be in such a store, the status is 503.',
    }),
});
export type SnapshotPage = z.infer<typeof snapshotPage>;

/** The complete summary from the snapshot's record. */
export const snapshotDetailSchema = z
  .object({
    ...sharedFields,
    insteadOf,
    copies,
    compactRevision: revision,
    source: z.enum(['cluster', 'file']),
    opaqueReason: z.string().optional(),
    statusHash: count.meta({ description: 'The hash that `etcdutl snapshot status` prints, as a number.' }),
    chunks: z.object({ new: count, total: count }),
    durationMs: count,
    job: z.string().optional().meta({ description: 'The backup job, if the services took the snapshot.' }),
    parent: z.string().optional(),
    basis: z.object({ full: z.string().optional() }).optional().meta({
      description: 'Present for an incremental snapshot. `full` is the last full snapshot before it.',
    }),
    copiedFrom: z.object({ store: z.string(), snapshot: z.string() }).optional().meta({
      description: 'The original location of a snapshot that was copied and re-encrypted with other keys.',
    }),
    etcd: z.object({
      clusterId: z.string().optional(),
      member: z.string().optional(),
      memberId: z.string().optional(),
      endpoint: z.string().optional(),
      version: z.string().optional(),
      storageVersion: z.string().optional(),
      members: z.array(
        z.object({ id: z.string(), name: z.string(), learner: z.boolean(), peerUrls: z.array(z.string()) }),
      ),
      alarms: z.array(z.object({ memberId: z.string(), alarm: z.string() })),
    }),
    hashKV: z
      .array(
        z.object({
          member: z.string(),
          memberId: z.string(),
          revision,
          compactRevision: revision,
          hash: count,
          equal: z.boolean(),
          source: z.boolean(),
        }),
      )
      .meta({ description: 'The HashKV of each voting member, compared with the snapshot’s rows.' }),
    buckets: z.array(z.object({ name: z.string(), rows: count, bytes, sequence: z.string() })),
    attachments: z.array(z.object({ name: z.string(), size: bytes, sha256: z.string() })),
    kubernetes: z
      .object({
        keys: count,
        version: z
          .string()
          .optional()
          .meta({ description: 'The version of the API servers, if their mirror pods show it.' }),
        prefixes: z.array(z.string()).optional().meta({
          description:
            'The key prefixes of the API servers, such as `/registry`. Missing in older snapshots.',
        }),
        encrypted: z.array(
          z.object({
            provider: z.string(),
            key: z.string(),
            resources: z.array(z.string()),
            values: count.meta({
              description: 'The number of encrypted values, or 0 if they were not counted.',
            }),
          }),
        ),
      })
      .optional(),
    tool: z.object({ name: z.string(), version: z.string() }),
  })
  .meta({ id: 'SnapshotDetail' });
export type SnapshotDetail = z.infer<typeof snapshotDetailSchema>;

const keyPrefixSchema = z
  .object({
    prefix: z.string(),
    keys: count.meta({ description: 'Keys that exist at the snapshot’s revision.' }),
    rows: count.meta({ description: 'The number of key versions, including deletions.' }),
    bytes,
  })
  .meta({ id: 'KeyPrefix' });

export const keysPage = z
  .object({
    snapshot: snapshotId,
    cluster,
    keys: count,
    rows: count,
    bytes,
    items: z.array(keyPrefixSchema).meta({ description: 'Most bytes first.' }),
    next: z.string().optional(),
  })
  .meta({ id: 'KeyPrefixPage' });

const revisionRangeSchema = z
  .object({
    timeline: count.meta({
      description: 'Each rollback starts a new timeline, in which etcd reuses revisions for different data.',
    }),
    currentTimeline: z.boolean(),
    from: revision,
    to: revision,
    verifiedUpTo: revision
      .optional()
      .meta({ description: "The newest revision in the range that was verified against etcd's hashes." }),
    beginsAfter: time.optional().meta({ description: 'Revision `from` was written after this time.' }),
    ends: time.meta({ description: 'A time at which the cluster was at revision `to`.' }),
    snapshots: z.array(snapshotId).meta({
      description: 'The snapshots that cover the range together with the change log, oldest first.',
    }),
  })
  .meta({ id: 'HeldRevisions' });

export const restorePointsPage = buildPageSchema('MomentsPage', revisionRangeSchema, {
  cluster,
  store,
  warnings: z.array(z.string()),
});

const tag = 'Snapshots';

export const listSnapshots = defineRoute({
  method: 'get',
  path: '/v1/snapshots',
  tag,
  summary: 'List snapshots, newest first',
  description:
    'Lists all snapshots in the stores. Snapshots from workers appear immediately, and those from the CLI or a CronJob after the next scan. A replicated snapshot is listed once, with its `copies`. Use `store` to list one store. Stores that have not been scanned since startup are named in `unreachable`. The status is 503 if all requested snapshots may be in such a store, or if older records must be read from an unavailable store. A filter that rejects hundreds of older snapshots can produce a short or empty page that still has `next`.',
  role: 'viewer',
  query: z.strictObject({
    ...pageQuery,
    cluster: cluster.optional(),
    store: store.optional(),
    proof: proof.optional(),
    since: time.optional().meta({ description: 'Only snapshots taken at or after this time.' }),
    until: time.optional().meta({ description: 'Only snapshots taken before this time.' }),
    label: labelFilter.optional(),
  }),
  answers: { 200: { description: 'One page of snapshots.', schema: snapshotPage } },
  problems: ['redis.unreachable', ...STORE_UNAVAILABLE],
});

export const listMoments = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/moments',
  tag,
  summary: 'List the restore points of a cluster',
  description:
    'Lists the gapless revision ranges that snapshots and the change log cover, newest first, like `etcd-kloset restore-points`. After a restore of the cluster, two ranges can contain the same revisions.',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({ ...pageQuery, store: snapshotScope.store }),
  answers: { 200: { description: 'One page of revision ranges.', schema: restorePointsPage } },
  problems: ['snapshot.not-found', 'download.too-many', 'redis.unreachable', ...STORE_UNAVAILABLE],
});

export const readSnapshot = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}',
  tag,
  summary: 'Get the details of a snapshot',
  role: 'viewer',
  params: snapshotParams,
  query: z.strictObject(snapshotScope),
  answers: { 200: { description: 'The snapshot.', schema: snapshotDetailSchema } },
  problems: ['snapshot.not-found', 'redis.unreachable', ...STORE_UNAVAILABLE],
});

export const retryCopy = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/copies/{store}/retry',
  tag,
  summary: 'Retry a failed or delayed copy of a snapshot now',
  description:
    'A failed copy is queued again with a full set of attempts. A copy that waits for a retry runs immediately.',
  role: 'operator',
  audit: [{ action: 'task', detail: 'retried a copy' }],
  params: z.object({ ...snapshotParams.shape, store }),
  query: z.strictObject({ cluster: snapshotScope.cluster }),
  answers: { 202: { description: 'The current state of the copy.', schema: copySchema } },
  problems: ['snapshot.not-found', 'copy.none', 'copy.not-waiting', 'redis.unreachable', 'redis.full'],
});

const contentDisposition = {
  description: 'The name of the file.',
  schema: z.string(),
};

export const downloadSnapshot = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/download',
  tag,
  summary: 'Download a snapshot as a file for `etcdutl snapshot restore`',
  description:
    'Like etcd’s own snapshots, the file ends with a SHA-256 that `etcdutl` verifies. The hash is sent only if the contents matched the backup. Otherwise the connection is closed, and the file is shorter than `Content-Length`. The API needs the store’s owner key. A snapshot in cold storage must be retrieved first: see `/thaw`.',
  role: 'operator',
  audit: [{ action: 'download', detail: 'whole database' }],
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    revision: optionalIntegerSchema().meta({
      description:
        'The revision to restore, from the snapshot or the change log after it. Users, roles and alarms have no history and come from the snapshot. A lease that has expired since is recreated for an hour. Default: the snapshot’s last revision, or for `latest` the newest stored write.',
    }),
    time: optionalTimeSchema().meta({
      description: 'The point in time to restore, instead of `revision`.',
    }),
    prefix: prefixFields.prefix.meta({
      description:
        'Only keys with this prefix, such as `/tenant-a/`, for a separate etcd. Users and roles are omitted. Default: all keys.',
    }),
    base64: prefixFields.base64,
    bumpRevision: optionalIntegerSchema().meta({
      description:
        'Raises the revision in the file by this amount, and marks all earlier revisions as compacted. Use it for k3s, RKE2 and Talos, whose own restore does not bump the revision. Kubernetes needs 1000000000. By default the file is not bumped, and the command in `X-Kloset-Restore-Command` bumps it if needed.',
    }),
  }),
  answers: {
    200: {
      description: 'The file.',
      type: 'application/octet-stream',
      headers: {
        'Content-Length': { description: 'Bytes of the file.', schema: z.string() },
        'Content-Disposition': contentDisposition,
        ...restorePointHeaders,
        'X-Kloset-Verification': {
          description:
            'Whether etcd’s own hashes confirm the data. `latest` is refused if they contradict it, but a named snapshot is sent.',
          schema: z.enum(['verified', 'unverified', 'mismatch']),
        },
        'X-Kloset-Status-Hash': {
          description: 'The hash that `etcdutl snapshot status` must print for the file, in hex.',
          schema: z.string().regex(/^[0-9a-f]{1,8}$/),
        },
        'X-Kloset-Restore-Command': {
          description:
            'The complete `etcdutl snapshot restore` command, in UTF-8. Every member of the new cluster needs the same file, token and bump, and its own name and peer URLs. For several members, `NAME` and `HOST` are placeholders. Each response has a new token, so use one response’s command for all members.',
          schema: z.string(),
        },
      },
    },
  },
  problems: [
    'snapshot.not-found',
    'snapshot.ambiguous',
    'snapshot.incomplete',
    'key.needs-owner',
    'snapshot.frozen',
    'restore.opaque',
    'restore.not-equal',
    'restore.bad-bump',
    ...RESTORE_POINT_ERRORS,
    'look.no-such-key',
    'download.too-many',
    'redis.unreachable',
    ...STORE_UNAVAILABLE,
  ],
});

export const countSnapshotKeys = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/keys',
  tag,
  summary: 'Count the keys, rows and bytes of a snapshot by prefix',
  description: 'The API needs the store’s owner key. No values are decrypted.',
  role: 'operator',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({ ...pageQuery, ...snapshotScope }),
  answers: { 200: { description: 'One page of prefixes.', schema: keysPage } },
  problems: [
    'snapshot.not-found',
    'snapshot.incomplete',
    'key.needs-owner',
    'snapshot.frozen',
    'download.too-many',
    'redis.unreachable',
    ...STORE_UNAVAILABLE,
  ],
});

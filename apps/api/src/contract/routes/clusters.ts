import {
  clusterRequestSchema,
  STORED_CREDENTIAL_FIELDS,
  editableDefinitionSchema,
  MAX_ATTACHMENT_BYTES,
} from '@etcd-kloset/platform';
import * as z from 'zod';
import {
  bytes,
  cluster,
  count,
  etag,
  failure,
  ifMatch,
  ifNoneMatch,
  clusterParams,
  jobId,
  labelFilter,
  labels,
  location,
  MAX_CLUSTER_PAGE_SIZE,
  buildPageSchema,
  pageQuery,
  proof,
  integerQuerySchema,
  revision,
  snapshotId,
  store,
  time,
} from '../common.ts';
import { deriveResponseFields } from '../response-fields.ts';
import { defineRoute } from '../route.ts';
import { jobSchema } from './backups.ts';
import { drillSchema } from './maintenance.ts';
import { alarms } from './snapshots.ts';
import { HEALTH_STATUSES, PROBLEM_CODES } from '@etcd-kloset/health';
import { massDeletionView } from './incidents.ts';

/** The results of an hour's backups, from best to worst. */
export const HOUR_STATES = ['none', 'stored', 'proven', 'unproven', 'failed', 'mismatch'] as const;

const ALARMS = ['NOSPACE', 'CORRUPT', 'UNKNOWN'] as const;

const newClusterSchema = clusterRequestSchema.meta({ id: 'NewCluster' });
const connectionTestSchema = clusterRequestSchema
  .partial({ name: true, store: true })
  .extend({
    endpoints: clusterRequestSchema.shape.endpoints.unwrap().min(1),
    credentialsFrom: cluster.optional().meta({
      description:
        'The name of a registered cluster. Credentials that this request omits are taken from that cluster, as they are when a definition is saved.',
    }),
  })
  .meta({ id: 'ConnectionTest' });

const lastSnapshotSchema = z
  .object({ id: snapshotId, time, revision, proof, alarms, ageSeconds: count })
  .meta({ id: 'LastSnapshot' });

const healthProblemSchema = z.object({
  code: z.enum(PROBLEM_CODES),
  message: z.string(),
  advice: z.string(),
  incident: z.string().optional().meta({ description: 'The id that a confirmation of this problem names.' }),
});

const healthSchema = z
  .object({
    status: z.enum(HEALTH_STATUSES).meta({
      description:
        '`starting`: the cluster was just added or resumed. `suspended`: its definition says so, and there is no critical problem. `unknown`: evidence is missing, and `summary` says why. `retired`: only in the list of retired clusters.',
    }),
    summary: z.string(),
    problems: z
      .array(healthProblemSchema)
      .readonly()
      .meta({ description: 'Why the cluster is unhealthy, the most serious reason first.' }),
    warnings: z.array(healthProblemSchema).readonly(),
  })
  .meta({ id: 'ClusterHealth' });

const clusterStatusSchema = z
  .object({
    health: healthSchema,
    rpoSeconds: count.optional().meta({
      description:
        'The RPO that applies: `objectiveSeconds`, or two intervals of the schedule plus its jitter, or that of the stored policy, or else the default of 50 hours.',
    }),
    policy: z
      .array(z.object({ setting: z.string(), value: z.string() }))
      .optional()
      .meta({ description: 'The policy in the store, as `etcd-kloset policy show` prints it.' }),
    keepRetiredForSeconds: count.optional().meta({
      description: 'How long after its retirement the backups of the cluster expire. Absent if they stay.',
    }),
    backupsExpireAt: time.optional().meta({
      description:
        'When the backups of a retired cluster expire, unless they are pinned or held. Absent if they stay.',
    }),
    verifiedUpTo: revision
      .optional()
      .meta({ description: "The newest revision that was verified against etcd's hashes." }),
    protectedUntil: time.nullish().meta({
      description:
        'Until when Object Lock protects every kept restore point. It is null if that is unknown, and absent if the store uses no locks.',
    }),
    newest: lastSnapshotSchema.optional(),
    newestProven: lastSnapshotSchema.optional(),
    objective: z.enum(['none', 'met', 'missed', 'unknown']).meta({
      description:
        'Whether the newest verified snapshot is within the recovery point objective (RPO), `objectiveSeconds`. It is `unknown` until the store has been scanned, and during the first RPO period of a new cluster without a snapshot.',
    }),
    missedAt: time.optional().meta({
      description: 'The deadline for the next verified snapshot. After this time, the RPO is missed.',
    }),
    atRisk: z.boolean().optional().meta({
      description: 'True if the RPO is still met, but the next verified snapshot is late.',
    }),
    drill: drillSchema.optional().meta({
      description: 'The last drill (test restore) in the cluster’s store.',
    }),
    followed: z
      .object({
        revision,
        until: time.meta({ description: 'All changes up to this time are stored.' }),
        behindSeconds: count,
        late: z.boolean().meta({
          description: 'True if the lag exceeds both five intervals and five minutes.',
        }),
      })
      .meta({ id: 'FollowedUntil' })
      .optional()
      .meta({
        description: 'The progress of continuous backup, by the services or by the cluster’s own hosts.',
      }),
    failed: failure
      .extend({ job: jobId, at: time })
      .meta({ id: 'FailedBackup' })
      .optional()
      .meta({ description: 'The last failed backup. Missing once there is a newer snapshot.' }),
    snapshots: count
      .optional()
      .meta({ description: 'The number of snapshots. Missing until the store has been scanned.' }),
    massDeletion: massDeletionView
      .optional()
      .meta({ description: 'The last mass deletion, for 24 hours after it happened.' }),
    recentHours: z.array(z.enum(HOUR_STATES)).optional().meta({
      description:
        'The worst backup result in each of the last 24 hours, oldest first. `stored` is a snapshot whose proof was not read.',
    }),
    running: jobSchema.optional(),
    nextRun: time.optional(),
  })
  .meta({ id: 'ClusterStatus' });

const definitionFields = deriveResponseFields(editableDefinitionSchema);

const clusterSchema = z
  .object({
    ...definitionFields,
    name: cluster,
    store,
    endpoints: definitionFields.endpoints.meta({ description: 'Empty for a cluster that backs itself up.' }),
    tls: definitionFields.tls.meta({ description: 'File paths are shown only to administrators.' }),
    labels,
    attach: definitionFields.attach.meta({
      description: 'Files that are attached to each snapshot. Shown only to administrators.',
    }),
    storedCredentials: z
      .object({ fields: z.array(z.enum(STORED_CREDENTIAL_FIELDS)), certificateExpiresAt: time.optional() })
      .optional()
      .meta({ description: 'Which `credentials` are stored. Their values are never returned.' }),
    storedAttachments: z
      .array(z.object({ name: z.string(), size: bytes }))
      .optional()
      .meta({
        description: 'The stored `attachments`. Shown only to administrators.',
      }),
    credentialsTag: definitionFields.credentialsTag.meta({
      description: 'The `credentialsTag` that the client sent. Shown only to administrators.',
    }),
    origin: z.enum(['configuration', 'store', 'discovered']).meta({
      description:
        'Where the cluster is defined. The API cannot change a cluster from the configuration file. A `discovered` cluster has backups in a store, but no definition.',
    }),
    version: count.meta({
      description: 'The version of the definition, which increases with each change. It is also the ETag.',
    }),
    status: clusterStatusSchema,
    warnings: z
      .array(z.string())
      .optional()
      .meta({ description: 'Likely mistakes in the definition. Only in the answer to a change.' }),
  })
  .meta({ id: 'Cluster' });
export type ClusterView = z.infer<typeof clusterSchema>;

/** The fields that occur only in responses. A request may repeat them, so that a cluster can be read, edited and sent back. */
const READ_ONLY = Object.keys(clusterSchema.shape).filter((key) => !(key in clusterRequestSchema.shape));
const ignoredField = z.unknown().optional().meta({ readOnly: true, description: 'Ignored.' });

const definitionSchema = clusterRequestSchema.extend({
  name: cluster.optional().meta({ description: 'If present, it must be the name in the path.' }),
});
const clusterChangeSchema = definitionSchema
  .extend(Object.fromEntries(READ_ONLY.map((key) => [key, ignoredField])))
  .meta({ id: 'ClusterChange' }) as unknown as typeof definitionSchema;

export function withoutReadOnlyFields<Body extends object>(body: Body): Body {
  return Object.fromEntries(Object.entries(body).filter(([key]) => !READ_ONLY.includes(key))) as Body;
}

const clusterPatchSchema = z
  .strictObject(
    Object.fromEntries(Object.keys(clusterRequestSchema.shape).map((key) => [key, z.unknown().optional()])),
  )
  .meta({
    id: 'ClusterPatch',
    description:
      'A JSON merge patch (RFC 7396) of a `ClusterChange`: `null` removes a field, and omitted fields stay.',
  });

const clusterPage = buildPageSchema('ClusterPage', clusterSchema);

const memberProbeSchema = z
  .object({
    id: z.string(),
    name: z.string(),
    learner: z.boolean(),
    clientUrls: z.array(z.string()),
    peerUrls: z.array(z.string()),
    status: z
      .object({
        endpoint: z.string(),
        version: z.string(),
        storageVersion: z.string().optional(),
        dbSize: bytes,
        dbSizeInUse: bytes,
        leads: z.boolean(),
        leader: z.string().optional(),
        raftTerm: count,
        raftIndex: count,
        raftAppliedIndex: count,
        revision,
        errors: z.array(z.string()),
      })
      .optional()
      .meta({ description: 'The member’s status. Missing if it did not answer.' }),
    error: failure.optional(),
    alarms: z.array(z.enum(ALARMS)),
  })
  .meta({ id: 'MemberProbe' });

const probeSchema = z
  .object({
    reachable: z.boolean(),
    error: failure.optional().meta({ description: 'Why no member could be reached.' }),
    diagnosis: failure
      .extend({
        severity: z.enum(['error', 'warning']).meta({
          description:
            'With `error` a backup would fail. With `warning` it would be stored, but not fully verified, or continuous backup or one of the endpoints would fail.',
        }),
        field: z.string().optional().meta({ description: 'The field to correct, such as `credentials.ca`.' }),
      })
      .meta({ id: 'ProbeDiagnosis' })
      .optional()
      .meta({ description: 'The first problem that affects backups. Missing when there is none.' }),
    clusterId: z.string().optional(),
    quorum: z.boolean().optional(),
    revision: revision.optional(),
    leader: z.string().optional(),
    members: z.array(memberProbeSchema),
    alarms: z.array(z.object({ memberId: z.string(), type: z.enum(ALARMS) })).optional(),
    errors: z
      .array(failure)
      .meta({ description: 'Errors from cluster-wide queries, as opposed to queries of a single member.' }),
  })
  .meta({ id: 'ClusterProbe' });
export type ProbeView = z.infer<typeof probeSchema>;

const example = {
  store: 'main',
  endpoints: ['https://etcd-0.prod-1.example.net:2379', 'https://etcd-1.prod-1.example.net:2379'],
  tls: { caFile: 'prod-1/ca.pem', certFile: 'prod-1/client.pem', keyFile: 'prod-1/client.key' },
  schedule: { cron: '17 * * * *', timeZone: 'Europe/Berlin', jitterSeconds: 600 },
  objectiveSeconds: 7200,
  labels: { team: 'payments' },
};
const tag = 'Clusters';

export const listClusters = defineRoute({
  method: 'get',
  path: '/v1/clusters',
  tag,
  summary: 'List clusters, sorted by name',
  role: 'viewer',
  query: z.strictObject({
    ...pageQuery,
    limit: integerQuerySchema(1, MAX_CLUSTER_PAGE_SIZE, 50),
    store: store.optional(),
    label: labelFilter.optional(),
    retired: z
      .enum(['true', 'false'])
      .optional()
      .meta({ description: 'Lists the retired clusters instead of the others.' }),
  }),
  answers: { 200: { description: 'One page of clusters.', schema: clusterPage } },
  problems: ['redis.unreachable'],
});

export const createCluster = defineRoute({
  method: 'post',
  path: '/v1/clusters',
  tag,
  summary: 'Register a cluster',
  description:
    'The definition is encrypted and written to the cluster’s store before the response is sent. Send certificates and passwords in `credentials`, or name files in the secrets folder. An API key that is limited to some clusters can register only clusters that it would see.',
  role: 'admin',
  audit: [{ action: 'cluster', detail: 'registered' }],
  body: { schema: newClusterSchema, example: { name: 'prod-1', ...example } },
  hasQuota: true,
  answers: {
    201: { description: 'The registered cluster.', schema: clusterSchema, headers: { ...location, ...etag } },
  },
  problems: [
    'cluster.exists',
    'cluster.invalid',
    'store.bad-definition',
    'auth.limited',
    'redis.unreachable',
    'storage.unreachable',
  ],
});

export const readCluster = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}',
  tag,
  summary: 'Get a cluster and the status of its backups',
  role: 'viewer',
  params: clusterParams,
  answers: { 200: { description: 'The cluster.', schema: clusterSchema, headers: etag } },
  problems: ['cluster.unknown', 'redis.unreachable'],
});

export const putCluster = defineRoute({
  method: 'put',
  path: '/v1/clusters/{cluster}',
  tag,
  summary: 'Register a cluster, or replace its definition',
  description: 'For `attachments`, the body may be 2 MiB larger than `api.bodyLimit`.',
  role: 'admin',
  audit: [{ action: 'cluster', detail: 'changed' }],
  params: clusterParams,
  headers: z.object({ 'if-match': ifMatch, 'if-none-match': ifNoneMatch }),
  body: { schema: clusterChangeSchema, example, extraBytes: 2 * MAX_ATTACHMENT_BYTES },
  hasQuota: true,
  answers: {
    200: { description: 'The updated cluster.', schema: clusterSchema, headers: etag },
    201: { description: 'The registered cluster.', schema: clusterSchema, headers: { ...location, ...etag } },
  },
  problems: [
    'cluster.unknown',
    'cluster.in-configuration',
    'cluster.other-store',
    'cluster.exists',
    'cluster.invalid',
    'cluster.credentials-required',
    'credentials.unreadable',
    'store.bad-definition',
    'cluster.conflict',
    'http.precondition-failed',
    'auth.limited',
    'redis.unreachable',
    'storage.unreachable',
  ],
});

export const patchCluster = defineRoute({
  method: 'patch',
  path: '/v1/clusters/{cluster}',
  tag,
  summary: 'Change some fields of a cluster',
  role: 'admin',
  audit: [{ action: 'cluster', detail: 'changed' }],
  params: clusterParams,
  headers: z.object({ 'if-match': ifMatch }),
  body: {
    schema: clusterPatchSchema,
    example: { schedule: { cron: '47 * * * *' } },
    extraBytes: 2 * MAX_ATTACHMENT_BYTES,
  },
  hasQuota: true,
  answers: { 200: { description: 'The updated cluster.', schema: clusterSchema, headers: etag } },
  problems: putCluster.problems,
});

export const deleteCluster = defineRoute({
  method: 'delete',
  path: '/v1/clusters/{cluster}',
  tag,
  summary: 'Retire a cluster',
  description:
    'This removes its definition and ends its alerts. Its backups can be listed and restored. They stay, unless the store has `maintenance.keepRetiredFor`. If the cluster is backed up again, it is listed again.',
  role: 'admin',
  audit: [{ action: 'cluster', detail: 'removed' }],
  params: clusterParams,
  headers: z.object({ 'if-match': ifMatch }),
  answers: {
    204: {
      description: 'The cluster was retired.',
      headers: {
        'Backups-Expire-At': {
          description: 'When its backups expire (RFC 3339), or `never`.',
          schema: z.string(),
        },
      },
    },
  },
  problems: [
    'cluster.unknown',
    'cluster.in-configuration',
    'cluster.conflict',
    'redis.unreachable',
    'storage.unreachable',
  ],
});

export const probeCluster = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/probe',
  tag,
  summary: 'Test the connection to a cluster and its members',
  description: 'An unreachable cluster also returns 200: `reachable` is false, and `error` gives the reason.',
  role: 'operator',
  audit: { exempt: 'It changes nothing, and reveals no keys.' },
  params: clusterParams,
  answers: { 200: { description: 'The status of the members.', schema: probeSchema } },
  problems: ['cluster.unknown', 'redis.unreachable'],
});

export const testConnection = defineRoute({
  method: 'post',
  path: '/v1/connection-tests',
  tag,
  summary: 'Test a definition and credentials that are not saved yet',
  description:
    'Connects as a backup would, and stores nothing. A failed connection is a result too: `diagnosis` says what is wrong, and in which field.',
  role: 'admin',
  audit: { exempt: 'It changes nothing, and reveals no keys.' },
  body: { schema: connectionTestSchema, example },
  answers: { 200: { description: 'The result of the test.', schema: probeSchema } },
  problems: [
    'cluster.invalid',
    'cluster.credentials-required',
    'credentials.unreadable',
    'cluster.unknown',
    'redis.unreachable',
    'storage.unreachable',
  ],
});

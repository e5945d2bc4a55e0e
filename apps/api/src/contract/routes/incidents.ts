import * as z from 'zod';
import {
  clusterParams,
  RESTORE_POINT_ERRORS,
  revision,
  snapshotId,
  STORE_UNAVAILABLE,
  snapshotScope,
  cluster,
  count,
  LATEST,
  optionalIntegerSchema,
  optionalTimeSchema,
  booleanQuerySchema,
  store,
  time,
  snapshotParams,
  uncertaintyFields,
} from '../common.ts';
import { defineRoute, READS_KEYS } from '../route.ts';
import { massDeletionSchema } from '@etcd-kloset/jobs/internal';

const tag = 'Incidents';

const READ_PROBLEMS = [
  'snapshot.not-found',
  'snapshot.ambiguous',
  'snapshot.incomplete',
  'snapshot.frozen',
  'key.needs-owner',
  'look.opaque',
  ...RESTORE_POINT_ERRORS,
  'download.too-many',
  'redis.unreachable',
  ...STORE_UNAVAILABLE,
] as const;

/** These fields are present only for a Kubernetes object. */
const objectName = {
  group: z.string().optional(),
  resource: z.string().optional(),
  namespace: z.string().optional(),
  name: z.string().optional(),
};

const manifestRequestSchema = z
  .strictObject({
    store: snapshotScope.store,
    sources: z
      .array(
        z.strictObject({
          snapshot: snapshotId,
          revision: revision.optional().meta({ description: 'Default: the revision of the snapshot.' }),
          keys: z.array(z.string().min(1).max(1000)).min(1).max(20_000).meta({
            description:
              'etcd keys. Without `deleted`, a key that ends with a slash selects all keys below it.',
          }),
          deleted: z.boolean().optional().meta({
            description:
              'Set this if the keys were deleted at or before that revision. Their last state before the deletion is used.',
          }),
          lost: z.boolean().optional().meta({
            description:
              'Set this for the objects of an incident, at their `revision`. Owned ones are then included too.',
          }),
        }),
      )
      .min(1)
      .max(200),
    all: z.boolean().optional().meta({
      description: 'Include owned objects that controllers recreate, such as the Pods of a Deployment.',
    }),
    recreate: z
      .array(z.enum(['volumes', 'addresses']))
      .max(2)
      .optional()
      .meta({
        description:
          'Give claims new, empty volumes, or Services new cluster IPs. By default, both keep the old ones.',
      }),
    showSecrets: z
      .boolean()
      .optional()
      .meta({ description: 'Include Secrets. The API key must have `showSecrets`.' }),
  })
  .meta({ id: 'RestoreManifestRequest' });

const restoreManifestSchema = z
  .object({
    yaml: z.string().meta({ description: 'The objects, in an order that `kubectl apply -f` accepts.' }),
    revision: revision.meta({ description: 'The highest revision that was read.' }),
    included: z.array(z.object({ key: z.string(), ...objectName }).meta({ id: 'IncludedObject' })),
    leftOut: z.array(
      z
        .object({ key: z.string(), ...objectName, reason: z.enum(['secret', 'owned', 'not-an-object']) })
        .meta({ id: 'OmittedObject' }),
    ),
    remarks: z
      .array(z.object({ text: z.string(), keys: z.array(z.string()) }).meta({ id: 'ManifestRemark' }))
      .meta({ description: 'What to know before the objects with these keys are applied.' }),
    file: z.string().meta({ description: 'The name of the file that `commands` read.' }),
    writeBack: z.array(z.string()).meta({
      description: 'The commands that restore the selected keys that are not Kubernetes objects.',
    }),
    commands: z
      .object({
        freeVolumes: z.array(z.string()).meta({
          description: 'Free the volumes that are still reserved for the deleted claims.',
        }),
        apply: z.array(z.string()),
      })
      .meta({ id: 'ManifestCommands' }),
  })
  .meta({ id: 'RestoreManifest' });
export type RestoreManifestView = z.infer<typeof restoreManifestSchema>;

export const buildRestoreManifest = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/manifests',
  tag,
  summary: 'Build a manifest that restores selected objects, and list what it omits',
  description:
    'Every selected key appears in either `included` or `leftOut`. The request changes nothing, and is audited by a `values.read` event. The objects may have 32 MiB in total.',
  role: 'reader',
  audit: READS_KEYS,
  params: clusterParams,
  body: {
    schema: manifestRequestSchema,
    example: {
      sources: [{ snapshot: '20261124t193145123z-9f86d081', keys: ['/registry/configmaps/shop/'] }],
    },
    extraBytes: 2 * 1024 * 1024,
  },
  answers: { 200: { description: 'The manifest.', schema: restoreManifestSchema } },
  problems: [...READ_PROBLEMS, 'redis.full', 'look.no-such-key', 'auth.no-secrets'],
});

export const massDeletionView = massDeletionSchema.meta({ id: 'MassDeletion' });

const period = { begins: time, ends: time };

const timelineSchema = z
  .object({
    cluster,
    store,
    since: time,
    until: time,
    bucketSeconds: count.meta({ description: 'The period that one entry of `activity` covers.' }),
    activity: z
      .array(
        z.object({ time, writes: count, deletions: count, routineDeletions: count }).meta({ id: 'Activity' }),
      )
      .meta({
        description:
          'Counts from the change log. `deletions` includes the routine ones, such as events, leases and pods.',
      }),
    ranges: z
      .array(
        z
          .object({
            ...period,
            timeline: count,
            from: revision,
            to: revision,
            verifiedUntil: time.optional(),
          })
          .meta({ id: 'CoveredPeriod' }),
      )
      .meta({
        description:
          'The periods in which every time can be restored. Without a change log, each is only the time of a snapshot.',
      }),
    gaps: z
      .array(z.object(period).meta({ id: 'Gap' }))
      .meta({ description: 'The periods in which the change log was interrupted.' }),
    rollbacks: z
      .array(z.object({ time, timeline: count }).meta({ id: 'Rollback' }))
      .meta({ description: 'When a new timeline got its first snapshot.' }),
    massDeletions: z.array(massDeletionView),
  })
  .meta({ id: 'Timeline' });
export type TimelineView = z.infer<typeof timelineSchema>;

const since = optionalTimeSchema().meta({ description: 'The start of the period. Default: `24h ago`.' });

export const readTimeline = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/timeline',
  tag,
  summary: 'Get the write activity, restorable periods, gaps, rollbacks and mass deletions of a cluster',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({ store: snapshotScope.store, since }),
  answers: { 200: { description: 'The timeline up to now.', schema: timelineSchema } },
  problems: ['snapshot.not-found', 'download.too-many', 'redis.unreachable', ...STORE_UNAVAILABLE],
});

const restorePointSchema = z
  .object({
    cluster,
    store,
    revision,
    snapshot: snapshotId.meta({
      description: 'The base snapshot. Together with `revision`, it identifies the restore point.',
    }),
    time: time.meta({ description: 'The revision had been written by this time.' }),
    ...uncertaintyFields,
    isSnapshot: z.boolean().meta({ description: 'Whether the revision is that of the snapshot itself.' }),
    verified: z
      .boolean()
      .meta({ description: 'Whether the data up to this revision was verified against etcd’s hashes.' }),
    warnings: z.array(z.string()),
  })
  .meta({ id: 'RestorePoint' });
export type RestorePointView = z.infer<typeof restorePointSchema>;

export const resolveRestorePoint = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/restore-point',
  tag,
  summary: 'Resolve a time, a revision or a snapshot to a fixed restore point',
  role: 'viewer',
  params: clusterParams,
  query: z.strictObject({
    store: snapshotScope.store,
    snapshot: snapshotParams.shape.snapshot
      .optional()
      .meta({ description: `A snapshot id. Default: \`${LATEST}\`.` }),
    revision: optionalIntegerSchema().meta({ description: 'Default: the revision of the snapshot.' }),
    time: optionalTimeSchema().meta({
      description: 'An alternative to `revision`. `now` is the newest stored write.',
    }),
  }),
  answers: { 200: { description: 'The restore point.', schema: restorePointSchema } },
  problems: READ_PROBLEMS,
});

const deletedSchema = z
  .object({
    cluster,
    store,
    items: z
      .array(
        z
          .object({
            key: z.string().optional(),
            keyBase64: z.string().optional().meta({ description: 'Replaces `key` if that is not UTF-8.' }),
            ...objectName,
            incident: count.optional().meta({
              description: 'An index into `incidents`. Absent for a key that `revert` does not restore.',
            }),
            snapshot: snapshotId.meta({
              description:
                'The key can be read from this snapshot at `revision`, or else at the revision before `deletedRevision`.',
            }),
            revision: revision.optional().meta({
              description: 'A revision at which the object has the version that `revert` restores.',
            }),
            caveat: z
              .string()
              .optional()
              .meta({ description: 'Why the restored object may not be as it was.' }),
            recreated: z
              .boolean()
              .meta({ description: 'Whether the key exists again, possibly with other content.' }),
            deletedRevision: revision,
            deletedAt: time,
            timeIsExact: z.boolean().meta({
              description:
                'False if the exact time is unknown. The key was then deleted at or before `deletedAt`.',
            }),
          })
          .meta({ id: 'DeletedObject' }),
      )
      .meta({ description: 'The newest deletions first, at most 10,000.' }),
    incidents: z
      .array(
        z
          .object({
            time,
            summary: z
              .string()
              .optional()
              .meta({ description: 'That of its burst. Absent for a mass deletion.' }),
          })
          .meta({ id: 'DeletionIncident' }),
      )
      .meta({ description: 'The actions that deleted the Kubernetes objects, the newest first.' }),
    truncated: z.boolean().meta({
      description: 'Whether older deletions in the period may be missing. Narrow the period or the search.',
    }),
    recreatedCount: count.meta({
      description: 'How many of the deleted keys exist again, whether listed or not.',
    }),
    newestWriteAt: time.optional().meta({
      description: 'The time of the newest stored write. Later deletions are not in the store yet.',
    }),
  })
  .meta({ id: 'DeletedObjects' });
export type DeletedView = z.infer<typeof deletedSchema>;

export const searchDeleted = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/deleted',
  tag,
  summary: 'Search for keys that were deleted',
  description:
    'The Kubernetes objects are those that `revert` restores, and the result has no values. Without continuous backup, it has only those other keys whose deletion etcd had not compacted when a snapshot was taken.',
  role: 'reader',
  audit: READS_KEYS,
  params: clusterParams,
  query: z.strictObject({
    store: snapshotScope.store,
    incident: z
      .string()
      .regex(/^deletion\/\d{4}-\d\d-\d\dT\d\d:\d\d\/\d{1,15}(\/[\d#a-z]{1,50})?$/)
      .optional()
      .meta({
        description: 'The id of a mass deletion, as its problem has it. It replaces `since` and `until`.',
      }),
    since,
    until: optionalTimeSchema().meta({ description: 'The end of the period. Default: now.' }),
    search: z
      .string()
      .max(1000)
      .optional()
      .meta({ description: 'Words that must all occur in the key: a name, a namespace or a kind.' }),
    routine: booleanQuerySchema().meta({
      description:
        'Also include the objects that `revert` does not restore, such as events, leases and the pods of a Deployment.',
    }),
    recreated: booleanQuerySchema().meta({ description: 'Include the keys that exist again.' }),
  }),
  answers: { 200: { description: 'The deleted keys.', schema: deletedSchema } },
  problems: [...READ_PROBLEMS, 'revert.not-stored'],
});

const burstSchema = z
  .object({
    time,
    from: revision.meta({ description: 'The last revision before the burst.' }),
    to: revision,
    scope: z.string().meta({
      description: 'The application, namespace or cluster-wide kind, as `revert --scope` takes it.',
    }),
    scopes: z.array(z.string()).meta({
      description:
        'All scopes, beginning with `scope`. Cluster-wide kinds that were written together share a burst.',
    }),
    namespaces: z.array(z.string()),
    manager: z
      .string()
      .optional()
      .meta({ description: 'The first field manager. Kubernetes does not record who deleted an object.' }),
    managers: z.array(z.string()).meta({ description: 'All field managers that wrote in the burst.' }),
    summary: z.string(),
    command: z.string().meta({ description: 'The command that reverts the burst.' }),
    objects: count,
    changes: z
      .array(
        z
          .object({
            object: z.string(),
            change: z.enum(['created', 'changed', 'replaced', 'deleted']),
            fields: z.array(z.string()),
          })
          .meta({ id: 'BurstChange' }),
      )
      .meta({ description: 'One for each object, at most 500.' }),
  })
  .meta({ id: 'Burst' });

const burstsSchema = z
  .object({
    cluster,
    store,
    until: time.meta({ description: 'The time of the newest stored write.' }),
    items: z.array(burstSchema).meta({ description: 'The 50 newest bursts, oldest first.' }),
    total: count,
  })
  .meta({ id: 'Bursts' });
export type BurstsView = z.infer<typeof burstsSchema>;

export const searchBursts = defineRoute({
  method: 'get',
  path: '/v1/clusters/{cluster}/bursts',
  tag,
  summary: 'List the bursts of changes to Kubernetes objects, with the commands that revert them',
  description:
    'A burst is one action in one application or namespace, such as a deployment. The result names objects and fields, but has no values. Status updates and routine kinds are left out.',
  role: 'reader',
  audit: READS_KEYS,
  params: clusterParams,
  query: z.strictObject({
    store: snapshotScope.store,
    since: optionalTimeSchema().meta({
      description: 'The start of the period. Default: an hour before the newest stored write.',
    }),
    namespace: z
      .string()
      .min(1)
      .max(253)
      .optional()
      .meta({ description: 'Only the bursts that wrote to this namespace.' }),
  }),
  answers: { 200: { description: 'The bursts.', schema: burstsSchema } },
  problems: READ_PROBLEMS,
});

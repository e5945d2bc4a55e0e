import * as z from 'zod';
import {
  bytes,
  cluster,
  count,
  restorePointHeaders,
  RESTORE_POINT_ERRORS,
  snapshotParams,
  optionalIntegerSchema,
  optionalTimeSchema,
  pageQuery,
  repeatableQuerySchema,
  booleanQuerySchema,
  revision,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
  snapshotScope,
} from '../common.ts';
import { defineRoute, READS_KEYS } from '../route.ts';

const keyFields = {
  key: z.string().optional(),
  keyBase64: z.string().optional().meta({ description: 'Replaces `key` if the key is not valid UTF-8.' }),
  revision: revision.meta({ description: 'The revision at which the key was last written.' }),
  createRevision: revision,
  version: count.meta({ description: 'The number of writes to the key since it was created.' }),
  size: bytes.meta({ description: 'The size of the value.' }),
  lease: z
    .string()
    .nullable()
    .meta({ description: 'The lease id in hex, as `etcdctl lease list` prints it.' }),
};

const ofView = {
  snapshot: snapshotId,
  cluster,
  store,
};

const next = z.string().optional().meta({ description: 'The cursor of the next page.' });

const levelSchema = z
  .union([
    z
      .object({
        prefix: z.string().optional(),
        prefixBase64: z.string().optional(),
        keys: count,
        size: bytes.meta({ description: 'The total size of the values.' }),
      })
      .meta({ id: 'KeyFolder', description: 'A summary of all keys under a prefix.' }),
    z.object(keyFields).meta({ id: 'Key' }),
  ])
  .meta({ id: 'KeyLevel' });

const levelsPage = z
  .object({
    ...ofView,
    revision: revision.meta({ description: 'The revision that is listed.' }),
    compactRevision: revision.meta({
      description: 'The revision of the last compaction. Earlier revisions cannot be listed.',
    }),
    items: z.array(levelSchema).meta({ description: 'Sorted by bytes.' }),
    next,
  })
  .meta({ id: 'KeyLevelPage' });

const versionsPage = z
  .object({
    ...ofView,
    items: z
      .array(
        z
          .object({ ...keyFields, deleted: z.literal(true).optional() })
          .meta({ id: 'KeyVersion', description: 'One version of a key, or its deletion.' }),
      )
      .meta({ description: 'Oldest first.' }),
    next,
  })
  .meta({ id: 'KeyVersionPage' });

const historySchema = z
  .object({
    ...ofView,
    items: z
      .array(
        z
          .object({
            snapshot: snapshotId.meta({ description: 'A snapshot from which this `revision` can be read.' }),
            time: time.meta({
              description:
                'The version was written at or before this time. It is exact to the second with continuous backup. Otherwise it is the time of the first snapshot that has the version.',
            }),
            after: time.optional().meta({
              description:
                'The time of the previous snapshot, after which the version was written. Missing if unknown.',
            }),
            revision: revision.optional().meta({
              description:
                'The revision of the change. Missing if a deletion was compacted before the snapshot.',
            }),
            size: bytes.optional(),
            deleted: z.literal(true).optional(),
            back: z
              .literal(true)
              .optional()
              .meta({ description: 'The version existed earlier and reappeared through a restore.' }),
          })
          .meta({ id: 'KeyMoment' }),
      )
      .meta({ description: 'Newest first, up to 1,000.' }),
    omissions: z.array(z.string()).optional().meta({
      description:
        'Present if versions may be missing. Each entry names a snapshot or a change-log segment that could not be used.',
    }),
  })
  .meta({ id: 'KeyHistory' });
export type KeyHistoryView = z.infer<typeof historySchema>;

const valueSchema = z
  .object({
    ...ofView,
    ...keyFields,
    object: z
      .record(z.string(), z.unknown())
      .optional()
      .meta({ description: 'The Kubernetes object, as `kubectl get -o json` shows it.' }),
    yaml: z.string().optional().meta({
      description: 'Replaces `object` with `as=yaml`. The format is that of `kubectl get -o yaml`.',
    }),
    value: z
      .string()
      .optional()
      .meta({ description: 'The raw value, if it is not a Kubernetes object or with `as=value`.' }),
    valueBase64: z
      .string()
      .optional()
      .meta({ description: 'Replaces `value` if the value is not valid UTF-8.' }),
    masked: z.boolean().meta({
      description:
        'Whether secrets are masked. `showSecrets=true` reveals them to API keys with that permission.',
    }),
    unknownFields: z
      .array(z.string())
      .optional()
      .meta({ description: 'Fields of the object that this version cannot decode and has omitted.' }),
    remark: z
      .string()
      .optional()
      .meta({ description: 'Why an expected Kubernetes object could not be decoded.' }),
  })
  .meta({ id: 'KeyValue' });

const tag = 'Contents of snapshots';

const LOOK = [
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
const READ_PROBLEMS = [...LOOK, 'redis.full'] as const;

const atRevision = optionalIntegerSchema().meta({
  description:
    'The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`.',
});
const atTime = optionalTimeSchema().meta({
  description:
    'The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is.',
});
const includeRecreated = booleanQuerySchema().meta({
  description: 'Includes objects that controllers recreate, such as the ReplicaSets and Pods of Deployments.',
});
const showSecrets = booleanQuerySchema().meta({
  description: 'Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`.',
});
const cursor = z
  .string()
  .max(4000)
  .regex(/^[A-Za-z0-9_-]*$/)
  .optional()
  .meta({ description: 'The `next` value of the previous page.' });
/** A percent-encoded key must fit into the request's header limit. No Kubernetes key is longer. */
const LONGEST_KEY = 1000;
const MOST_CHOSEN = 500;
const base64 = booleanQuerySchema().meta({
  description: 'The key or prefix is base64-encoded, for bytes that are not valid UTF-8.',
});
const oneKey = {
  key: z
    .string()
    .min(1)
    .max(LONGEST_KEY)
    .meta({
      description: 'An etcd key, or a Kubernetes object named as in kubectl.',
      examples: ['/registry/deployments/shop/web', 'deployment/web'],
    }),
  namespace: z
    .string()
    .min(1)
    .max(63)
    .optional()
    .meta({ description: 'The namespace of an object named as in kubectl. Default: `default`.' }),
  base64,
};
export const prefixFields = {
  prefix: z.string().max(LONGEST_KEY).optional().meta({
    description: 'Only keys with this prefix, such as `/registry/deployments/shop/`. Default: all keys.',
  }),
  base64,
};

const namespace = z
  .string()
  .min(1)
  .max(63)
  .optional()
  .meta({ description: 'Only the objects in this Kubernetes namespace, and the Namespace itself.' });

export const listSnapshotLevels = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/levels',
  tag,
  summary: 'List the keys directly under a prefix, like a directory',
  description: 'No values are read. The API needs the store’s owner key.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...pageQuery,
    cursor,
    ...snapshotScope,
    ...prefixFields,
    recursive: booleanQuerySchema().meta({ description: 'Lists every key instead of one level.' }),
    contains: z
      .string()
      .min(1)
      .max(LONGEST_KEY)
      .optional()
      .meta({ description: 'Only keys that contain this text, ignoring case.' }),
    revision: atRevision,
    time: atTime,
  }),
  answers: {
    200: {
      description: 'One page of keys and prefixes.',
      schema: levelsPage,
      headers: restorePointHeaders,
    },
  },
  problems: LOOK,
});

const namespaceSchema = z
  .object({
    namespace: z.string().meta({ description: 'Empty for the objects without a namespace.' }),
    key: z.string().optional().meta({ description: 'The key of the Namespace object.' }),
    kinds: z.array(
      z.object({
        kind: z.string().meta({ description: 'The kind, or the plural and group of a custom resource.' }),
        prefix: z.string().meta({ description: 'Pass it to `/levels` to list the objects.' }),
        keys: count,
        size: bytes.meta({ description: 'The total size of the values.' }),
      }),
    ),
  })
  .meta({ id: 'NamespaceSummary' });

export const listSnapshotNamespaces = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/namespaces',
  tag,
  summary: 'Count the Kubernetes objects by namespace and kind',
  description:
    'No values are read. The list is empty without Kubernetes. The API needs the store’s owner key.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({ ...pageQuery, ...snapshotScope, revision: atRevision }),
  answers: {
    200: {
      description: 'One page of namespaces, sorted by name.',
      schema: z.object({ ...ofView, items: z.array(namespaceSchema), next }).meta({ id: 'NamespacePage' }),
    },
  },
  problems: LOOK,
});

export const listKeyVersions = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/versions',
  tag,
  summary: 'List the versions of a key within one snapshot',
  description:
    'For `latest`, the list includes the change log. No values are read. Use `/value` with `revision` to read a version.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({ ...pageQuery, cursor, ...snapshotScope, ...oneKey }),
  answers: { 200: { description: 'One page of versions.', schema: versionsPage } },
  problems: [...LOOK, 'look.no-such-key'],
});

export const readKeyHistory = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/history',
  tag,
  summary: 'List the versions of a key across all snapshots of the cluster',
  description:
    'Covers older and newer snapshots in the same store. With continuous backup it also includes versions that were written and compacted between two snapshots. To read a version, use `/value` with its `snapshot` and `revision`.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    key: oneKey.key.meta({ description: 'The etcd key.' }),
    base64,
  }),
  answers: { 200: { description: 'The history of the key.', schema: historySchema } },
  problems: [
    ...['snapshot.not-found', 'key.needs-owner', 'storage.frozen', 'look.no-such-key'],
    ...['download.too-many', 'redis.unreachable', ...STORE_UNAVAILABLE],
  ] as const,
});

export const readKeyValue = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/value',
  tag,
  summary: 'Read one value from a snapshot',
  description:
    'A Kubernetes object is decoded, and decrypted with the EncryptionConfiguration that is attached to the snapshot. Each read emits the audit event `values.read`.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    ...oneKey,
    revision: atRevision,
    time: atTime,
    as: z.enum(['object', 'yaml', 'value']).default('object').meta({
      description:
        '`yaml` returns an object as YAML text. `value` returns the raw value, even for an object.',
    }),
    showSecrets,
  }),
  answers: { 200: { description: 'The value.', schema: valueSchema, headers: restorePointHeaders } },
  problems: [...READ_PROBLEMS, 'look.no-such-key', 'auth.no-secrets'],
});

export const readManifest = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/manifest',
  tag,
  summary: 'Get one Kubernetes object as a manifest for `kubectl apply`',
  description:
    'Server-set fields are removed. So are `ownerReferences`, because Kubernetes deletes an object whose owner no longer exists. Comments at the top list what was removed. A Secret needs `showSecrets=true`.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({ ...snapshotScope, ...oneKey, revision: atRevision, time: atTime, showSecrets }),
  answers: { 200: { description: 'The manifest.', type: 'application/yaml', headers: restorePointHeaders } },
  problems: [...READ_PROBLEMS, 'look.no-such-key', 'auth.no-secrets', 'look.no-object', 'look.masked'],
});

export const readManifests = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/manifests',
  tag,
  summary: 'Get selected Kubernetes objects as one manifest for `kubectl apply`',
  description:
    'The objects can be from any namespace. Each is prepared as in `/manifest`, and they are ordered so that they can be applied. Comments list what was omitted, such as Secrets without `showSecrets=true`. For more than 32 MiB, use `/export`.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    key: repeatableQuerySchema(z.string().min(1).max(LONGEST_KEY), MOST_CHOSEN)
      .min(1)
      .meta({
        description: 'An etcd key. A key that ends with a slash selects all keys under it.',
        examples: [['/registry/configmaps/shop/web', '/registry/deployments/shop/']],
      }),
    revision: atRevision,
    time: atTime,
    all: includeRecreated,
    showSecrets,
  }),
  answers: { 200: { description: 'The manifests.', type: 'application/yaml', headers: restorePointHeaders } },
  problems: [...READ_PROBLEMS, 'look.no-such-key', 'auth.no-secrets', 'look.no-object'],
});

export const exportObjects = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/export',
  tag,
  summary: 'Export Kubernetes objects as files for `kubectl apply -R -f`',
  description:
    'Returns a tar archive with one YAML file per object, prepared as in `/manifest` and arranged by namespace and kind in an order that can be applied. Other keys are exported as raw values. `NOTES.txt` lists omissions and warnings. Secrets need `showSecrets=true`. After an error the connection is closed, and `tar` reports a truncated archive.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    ...prefixFields,
    namespace,
    revision: atRevision,
    time: atTime,
    all: includeRecreated,
    showSecrets,
  }),
  answers: {
    200: {
      description: 'The archive.',
      type: 'application/x-tar',
      headers: {
        'Content-Disposition': { description: 'The name of the file.', schema: z.string() },
        ...restorePointHeaders,
      },
    },
  },
  problems: [...READ_PROBLEMS, 'look.no-such-key', 'look.several-clusters', 'auth.no-secrets'],
});

export const diffSnapshots = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/diff',
  tag,
  summary: 'Compare a snapshot with another snapshot or an earlier revision',
  description:
    'Returns JSON Lines, sorted by key. Each line has `change` (`added`, `removed` or `changed`), the key, its Kubernetes name, and the values `before` and `after` in the format of `/value`. The last line has `change: null` and the number of changes in `differ`. Without that line the response is incomplete. Secrets, environment variables and fields with names such as `password` are masked. Within one line, identical values get the same mask.',
  role: 'reader',
  audit: READS_KEYS,
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    before: snapshotId.optional().meta({
      description:
        'The snapshot with the old state, from any cluster that the API key may see. Default: the same snapshot.',
    }),
    beforeRevision: optionalIntegerSchema().meta({
      description:
        'The revision with the old state. Default: the last revision of another snapshot, or the first revision of the same one.',
    }),
    beforeTime: optionalTimeSchema().meta({
      description: 'The time of the old state, instead of `beforeRevision`.',
    }),
    revision: atRevision,
    time: atTime,
    ...prefixFields,
    namespace,
    noise: booleanQuerySchema().meta({
      description: 'Includes events, leases, heartbeats and similar constant changes.',
    }),
    as: z
      .enum(['object', 'yaml'])
      .default('object')
      .meta({ description: '`yaml` returns objects as YAML text, without fields that change constantly.' }),
    keysOnly: booleanQuerySchema().meta({
      description: 'Omits `before` and `after`. No values are returned, so no audit event is emitted.',
    }),
    showSecrets,
  }),
  answers: { 200: { description: 'The changes.', type: 'application/jsonl', headers: restorePointHeaders } },
  problems: [...READ_PROBLEMS, 'auth.no-secrets'],
});

import { THAW_TIERS } from '@etcd-kloset/restore';
import * as z from 'zod';
import {
  bytes,
  cluster,
  clusterParams,
  count,
  revision,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const tag = 'Store sessions';

/** One request derives the keys of at most this many chunks, which takes a few milliseconds. */
const MAX_CHUNKS = 32;

const key = z.base64();
const epoch = z.number().int().min(0).max(0xff_ff_ff_ff);
/** No segment starts with a dot, so a name cannot leave its folder. */
const SEGMENT = '[a-z0-9](?:[a-z0-9._-]{0,126}[a-z0-9_-])?';
const objectName = z
  .string()
  .max(512)
  .regex(new RegExp(`^${SEGMENT}(?:/${SEGMENT})*$`), 'is not the name of an object');
const folder = z
  .string()
  .max(512)
  .regex(new RegExp(`^(?:${SEGMENT}/)*$`), 'is not the name of a folder');
const namePart = z
  .string()
  .max(512)
  .regex(new RegExp(`^(?:${SEGMENT}/)*(?:[a-z0-9][a-z0-9._-]*)?$`), 'is not the beginning of a name');
const version = z.string().regex(/^[\x21-\x7e]{0,1024}$/);

const sessionSchema = z
  .object({
    token: z.string().meta({ description: 'Send it in `X-Kloset-Session`, together with the API key.' }),
    store,
    isReplica: z.boolean().meta({ description: 'True if the store is not the cluster’s own.' }),
    keys: z
      .object({
        store: z.string(),
        cluster: z.object({ id: z.string(), name: cluster }),
        epoch,
        keyListKey: key,
        epochs: z
          .array(
            z.object({
              epoch,
              created: z.string(),
              copiedUntilMs: z.number().optional(),
              metadataKey: key,
              maintenancePublicKey: key,
              ownerPublicKey: key,
            }),
          )
          .readonly(),
      })
      .meta({ description: 'Public keys, and keys that open only this cluster’s metadata.' }),
    cold: z.object({ chunkClass: z.string().optional(), staysThawed: z.boolean().optional() }).optional(),
    lock: z
      .object({
        requestedTerms: z.object({ mode: z.enum(['governance', 'compliance']), days: z.number() }).optional(),
      })
      .optional(),
    hasVersions: z.boolean(),
  })
  .meta({ id: 'StoreSession' });
export type StoreSessionView = z.infer<typeof sessionSchema>;

const PROBLEMS = ['cluster.unknown', 'key.needs-owner', 'redis.unreachable', ...STORE_UNAVAILABLE] as const;

export const openStoreSession = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/store-sessions',
  tag,
  summary: 'Begin to read a cluster’s objects, as a command with `--api` does',
  description:
    'The API needs the store’s owner key. A session lasts for an hour, and is valid on every replica of the API.',
  role: 'operator',
  acceptsTemporaryKey: true,
  audit: [{ action: 'read', detail: 'store session' }],
  params: clusterParams,
  body: {
    schema: z
      .strictObject({
        command: z
          .string()
          .regex(/^[a-z][a-z -]{0,39}$/)
          .meta({ description: 'The name of the command, for the audit trail.' }),
        store: store
          .optional()
          .meta({ description: 'Default: the cluster’s own store, or a replica while that is unavailable.' }),
      })
      .meta({ id: 'StoreSessionRequest' }),
    example: { command: 'restore' },
  },
  answers: { 200: { description: 'The session.', schema: sessionSchema } },
  problems: [...PROBLEMS, 'store.unknown'],
});

const inSession = {
  method: 'post',
  tag,
  role: 'operator',
  acceptsTemporaryKey: true,
  params: clusterParams,
  headers: z.object({
    'x-kloset-session': z.string().max(1000).optional().meta({ description: 'The session’s token.' }),
  }),
} as const;
const SESSION_PROBLEMS = [...PROBLEMS, 'auth.session-expired'] as const;
/** A restore makes thousands of these requests, so a share of a pool limits them instead of a rate. */
const readInSession = {
  ...inSession,
  uncounted: true,
  audit: { exempt: 'Opening the session was recorded.' },
} as const;
const READ_PROBLEMS = [...SESSION_PROBLEMS, 'download.too-many', 'storage.denied'] as const;

export const readStoredObject = defineRoute({
  ...readInSession,
  path: '/v1/clusters/{cluster}/store/reads',
  summary: 'Read an encrypted object of the cluster',
  body: {
    schema: z
      .strictObject({
        name: objectName,
        version: version.optional(),
        range: z.strictObject({ offset: bytes, length: bytes }).optional(),
      })
      .meta({ id: 'ObjectRead' }),
    example: { name: 'kloset.json' },
  },
  answers: { 200: { description: 'The bytes, as they are stored.', type: 'application/octet-stream' } },
  problems: [...READ_PROBLEMS, 'storage.not-found', 'storage.bad-range', 'storage.frozen'],
});

const after = z.string().max(512).optional();
const storageClass = z.string().optional();
const versionSchema = z.object({
  version: z.string(),
  size: bytes,
  modified: time,
  isCurrent: z.boolean(),
  storageClass,
  contentTag: z.string().optional(),
});

const queryResultSchema = z
  .object({
    objects: z.array(z.object({ name: z.string(), size: bytes, modified: time, storageClass })).optional(),
    hasMore: z
      .boolean()
      .optional()
      .meta({ description: 'Whether a `list` continues after its last object.' }),
    readableClasses: z
      .array(z.string())
      .optional()
      .meta({ description: 'The storage classes in this result that need no retrieval.' }),
    folders: z.array(z.string()).optional(),
    versions: z.array(versionSchema).optional(),
    histories: z
      .array(z.object({ name: z.string(), versions: z.array(versionSchema), deletions: z.array(time) }))
      .optional(),
    lock: z
      .object({
        mode: z.enum(['governance', 'compliance', 'legal-hold', 'event-hold', 'unknown']),
        until: time.optional(),
      })
      .optional(),
    retrieval: z
      .object({ state: z.enum(['hot', 'frozen', 'thawing', 'thawed']), storageClass, until: time.optional() })
      .optional(),
    now: time.optional(),
  })
  .meta({ id: 'ObjectQueryResult' });
export type ObjectQueryResult = z.infer<typeof queryResultSchema>;

export const queryStoredObjects = defineRoute({
  ...readInSession,
  path: '/v1/clusters/{cluster}/store/queries',
  summary: 'List the cluster’s objects, or read their versions, locks and storage classes',
  description: 'The objects of other clusters and the key files do not exist for this route.',
  body: {
    schema: z
      .discriminatedUnion('operation', [
        z.strictObject({ operation: z.enum(['list', 'folders']), prefix: folder, after }),
        z.strictObject({
          operation: z.literal('removed'),
          prefix: folder,
          after,
          failIfDenied: z.boolean().optional(),
        }),
        z.strictObject({
          operation: z.literal('history'),
          prefix: namePart,
          after,
          limit: count.min(1).max(1000),
        }),
        z.strictObject({ operation: z.enum(['stat', 'versions', 'lock']), name: objectName }),
        z.strictObject({ operation: z.literal('retrieval'), name: objectName, version: version.optional() }),
        z.strictObject({ operation: z.literal('now') }),
      ])
      .meta({ id: 'ObjectQuery' }),
    example: { operation: 'list', prefix: 'clusters/' },
  },
  answers: { 200: { description: 'The fields of the operation.', schema: queryResultSchema } },
  problems: READ_PROBLEMS,
});

const chunkKeysSchema = z
  .object({
    sectionKeys: z
      .array(z.array(key))
      .meta({ description: 'For each chunk, the keys of its sections. A malformed header has none.' }),
  })
  .meta({ id: 'ChunkKeys' });
export type ChunkKeysView = z.infer<typeof chunkKeysSchema>;

export const deriveChunkKeys = defineRoute({
  ...readInSession,
  path: '/v1/clusters/{cluster}/store/chunk-keys',
  summary: 'Derive the keys of the cluster’s chunks from their headers',
  description: 'The keys are bound to this cluster, so they do not open a chunk of another one.',
  body: {
    schema: z
      .strictObject({
        chunks: z.array(z.strictObject({ epoch, encapsulatedKey: key.max(1496) })).max(MAX_CHUNKS),
      })
      .meta({ id: 'ChunkKeysRequest' }),
    example: { chunks: [] },
    extraBytes: MAX_CHUNKS * 1600,
  },
  answers: { 200: { description: 'The keys.', schema: chunkKeysSchema } },
  problems: READ_PROBLEMS,
});

const retrievalSchema = z
  .object({ outcome: z.enum(['asked', 'under-way', 'readable']) })
  .meta({ id: 'ObjectRetrieval' });
export type ObjectRetrievalView = z.infer<typeof retrievalSchema>;

export const retrieveStoredObject = defineRoute({
  ...readInSession,
  path: '/v1/clusters/{cluster}/store/retrievals',
  summary: 'Retrieve an object of the cluster from cold storage',
  audit: [{ action: 'task', detail: 'retrieval from cold storage', isOncePerSession: true }],
  body: {
    schema: z
      .strictObject({
        name: objectName,
        version: version.optional(),
        tier: z.enum(THAW_TIERS),
        days: count.min(1).max(365),
      })
      .meta({ id: 'ObjectRetrievalRequest' }),
    example: { name: 'kloset.json', tier: 'standard', days: 7 },
  },
  answers: { 200: { description: 'The state of the retrieval.', schema: retrievalSchema } },
  problems: [...READ_PROBLEMS, 'storage.not-found', 'storage.no-such-tier'],
});

const MAX_DELETED_UIDS = 20_000;

const entrySchema = z.object({ id: z.string() }).meta({ id: 'AccessRecordId' });
export type AccessRecordIdView = z.infer<typeof entrySchema>;

export const recordStoreAccess = defineRoute({
  ...inSession,
  path: '/v1/clusters/{cluster}/store/access-records',
  summary: 'Record what a command has read or restored',
  description:
    'The API writes the entry under the caller’s name. In the audit report, it replaces the entry that opened the session.',
  audit: { exempt: 'The request is itself an entry that names the caller.' },
  body: {
    schema: z
      .strictObject({
        action: z.enum(['read', 'restore', 'recover', 'delete']),
        detail: z.string().min(1).max(2000),
        snapshot: snapshotId.optional(),
        revision: revision.optional(),
        deletedUids: z
          .array(z.string().regex(/^[\w-]{1,64}$/))
          .max(MAX_DELETED_UIDS)
          .optional()
          .meta({ description: 'The Kubernetes objects that a revert has deleted.' }),
        recoveredEtcdCluster: z
          .string()
          .regex(/^[0-9a-f]{1,16}$/)
          .optional()
          .meta({ description: 'The id of the etcd cluster that `recover` creates.' }),
        undoneEtcdCluster: z
          .string()
          .regex(/^[0-9a-f]{1,16}$/)
          .optional()
          .meta({ description: 'The id of the etcd cluster that `recover --undo` has discarded.' }),
      })
      .meta({ id: 'AccessRecord' }),
    example: { action: 'restore', detail: 'snapshot file', revision: 81_734 },
    extraBytes: MAX_DELETED_UIDS * 40,
  },
  hasQuota: true,
  answers: { 200: { description: 'The entry is in the journal.', schema: entrySchema } },
  problems: [...SESSION_PROBLEMS, 'storage.denied', 'storage.full', 'storage.read-only'],
});

const temporaryKeySchema = z
  .object({ key: z.string().meta({ description: 'Keep it secret.' }), expiresAt: time })
  .meta({ id: 'TemporaryKey' });
export type TemporaryKeyView = z.infer<typeof temporaryKeySchema>;

export const createTemporaryKey = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/temporary-keys',
  tag,
  summary: 'Issue a key for the command line to a signed-in browser',
  description:
    'The key works only for commands with `--api`, and only for this cluster. It ends after an hour, or with the browser’s session.',
  role: 'operator',
  audit: [{ action: 'ticket', detail: 'temporary key for the command line' }],
  params: clusterParams,
  answers: { 200: { description: 'The key.', schema: temporaryKeySchema } },
  problems: ['cluster.unknown', 'auth.no-session', 'redis.unreachable'],
});

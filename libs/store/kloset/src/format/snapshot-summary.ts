import * as z from 'zod';
import { KlosetStoreError } from '../errors.ts';
import { keyCensusSchema } from './key-census.ts';
import { hasTooManyElements, parseJson } from './parse-json.ts';

/** The clocks of a host and a store can differ by this much without being noticed. */
export const CLOCK_MARGIN_MS = 3000;

const revision = z.number().int().nonnegative();
const bytes = z.number().int().nonnegative();
const count = z.number().int().nonnegative();

/**
 * One voting member's HashKV at the snapshot's revision, and whether it equals the hash of the stored rows.
 */
const hashAnswerSchema = z.object({
  member: z.string(),
  memberId: z.string(),
  revision,
  compactRevision: revision,
  /** The member's answer. */
  hash: z.number().int().nonnegative(),
  equal: z.boolean(),
  /** True for the member that the stream was read from. */
  source: z.boolean(),
});

/** How full the database of the fullest member was. */
const databaseUsageSchema = z.object({
  bytes,
  bytesInUse: bytes,
  quotaBytes: bytes,
  /**
   * The key prefixes that use the most space, with estimated sizes that include all versions of their keys. They are
   * recorded only if the database is near its quota.
   */
  largestPrefixes: z.array(z.object({ prefix: z.string(), bytes })).optional(),
});
export type DatabaseUsage = z.infer<typeof databaseUsageSchema>;

/**
 * Whether the database has reached 80% of its quota. etcd raises NOSPACE at the quota, and an operator needs time to
 * free space.
 */
export function isNearQuota(database: DatabaseUsage | undefined): database is DatabaseUsage {
  return database !== undefined && database.bytes >= 0.8 * database.quotaBytes;
}

/**
 * The metadata of a snapshot, which is all that listings, status and verification need. It is stored as
 * encrypted JSON in the record. Readers drop unknown fields. The field names are part of the store format and
 * must not change.
 */
export const summarySchema = z.object({
  format: z.literal(1),
  id: z.string(),
  /** The cluster name that the user chose. */
  cluster: z.string(),
  /** When the revision was read (or the time given for an imported file), RFC 3339. */
  time: z.iso.datetime(),
  /** How far the store's clock was ahead of `time`, in milliseconds, if the two clocks disagreed. */
  clockOffsetMs: z.number().int().optional(),
  source: z.enum(['cluster', 'file']),
  /** The ids and versions that etcd reported. For an imported file, only those that the file contains. */
  etcd: z.object({
    clusterId: z.string().optional(),
    /** The timeline number. It increases with each rollback. Imported files and snapshots from version 0.1 have none. */
    timeline: z.number().int().positive().optional(),
    /** The highest revision that the store already held and that the backup found unchanged in etcd. 0 if there was none. */
    linkedRevision: revision.optional(),
    /** Set if a wrong clock had dated snapshots or segments of earlier timelines after this snapshot: the latest of their times. */
    supersedesUntilMs: count.optional(),
    /** The leader's Raft index. `etcdutl snapshot restore` resets it, which reveals a rollback. */
    raftIndex: count.optional(),
    member: z.string().optional(),
    memberId: z.string().optional(),
    endpoint: z.string().optional(),
    version: z.string().optional(),
    storageVersion: z.string().optional(),
    members: z.array(
      z.object({ id: z.string(), name: z.string(), learner: z.boolean(), peerUrls: z.array(z.string()) }),
    ),
    alarms: z.array(z.object({ memberId: z.string(), alarm: z.string() })),
    /** Absent if etcd did not report its quota. */
    database: databaseUsageSchema.optional(),
    /** Set if the members that the backup reached had no quorum. */
    lackedQuorum: z.literal(true).optional(),
    /** When the client certificate of the backup expires. */
    certificateExpiresAt: z.iso.datetime().optional(),
    /** Set if the v2 API had keys, or hid them behind its authentication. The snapshot does not contain them. */
    v2Data: z.enum(['keys', 'locked']).optional(),
    /** Whether authentication is enabled in the database, and its auth revision. Incremental and opaque snapshots have neither. */
    auth: z.object({ enabled: z.boolean(), revision: count }).optional(),
  }),
  encoding: z.enum(['rows', 'opaque']),
  /** Why the file was stored as plain bytes instead of rows. */
  opaqueReason: z.string().optional(),
  revision,
  compactRevision: revision,
  /** CRC-32C of the first row of the last revision. The change log must continue from this row. */
  lastRowCrc: count.optional(),
  /**
   * The checksum of all rows of the last revision except the first. Absent if that revision is compacted. See
   * `checksumRowsAfterFirst`.
   */
  laterRowsCrc: count.optional(),
  pageSize: bytes,
  rows: z.object({ total: count, new: count }),
  /** Absent in opaque snapshots, and in those of releases up to 0.3. */
  keys: keyCensusSchema.optional(),
  /** Rows and bytes of each bucket, in name order. */
  buckets: z.array(
    z.object({ name: z.string(), rows: count, bytes, sequence: z.string().regex(/^[0-9]{1,20}$/) }),
  ),
  /** CRC-32C that `etcdutl snapshot status` prints, as a number. */
  statusHash: z.number().int().nonnegative(),
  /** The size and SHA-256 (hex) of etcd's snapshot stream, without its trailing checksum. */
  stream: z.object({ bytes, sha256: z.string() }),
  /** The bytes received from etcd, and the total size of the objects that this backup added to the store. */
  bytes: z.object({ stream: bytes, added: bytes }),
  chunks: z.object({ new: count, total: count }),
  hashKV: z.array(hashAnswerSchema),
  proof: z.enum(['proven', 'mismatch', 'unproven']),
  /** Why the snapshot is unverified, or which hashes differ. */
  proofReason: z.string().optional(),
  parent: z.string().optional(),
  /** Since this time, a backup has written or read back every object that the snapshot needs, except those in cold storage. */
  readBackAt: z.iso.datetime().optional(),
  /**
   * Set if this snapshot appears to come from a different etcd cluster than earlier snapshots of the same
   * name. It is the id of the last snapshot known to come from the original cluster. A user who asks for
   * `latest` must then choose between the clusters.
   */
  lastUnambiguousId: z.string().optional(),
  /**
   * The last snapshot that another cluster stored under this name, unless it has been forgotten. Nothing shows which
   * cluster was the right one.
   */
  contestedBy: z.string().optional(),
  /** Set in the first snapshot of a cluster that has taken over the name: the last snapshot of the cluster before. */
  newClusterAfter: z.string().optional(),
  /** The snapshot from which a recorded restore began this timeline. */
  restoredFrom: z.string().optional(),
  /** The point to which that restore returned. Releases up to 0.5 did not record it. */
  restoredTo: z.object({ timeline: z.number().int().positive().optional(), revision }).optional(),
  /** Set if the backup was requested outside the schedule: how long after `time` retention keeps it. */
  keepForMs: z.number().nonnegative().optional(),
  /** Set if a worker of the services took the snapshot. */
  request: z
    .object({
      /** The id of the backup job. */
      job: z.string(),
      trigger: z.string(),
      /** The names of all requesters, including those of joined requests. */
      requesters: z.array(z.string()),
      /** The keys of `labels` that requests chose. Releases up to 0.6 did not record them. */
      labelKeys: z.array(z.string()).optional(),
    })
    .optional(),
  /** The original store and snapshot, for a copy that was re-encrypted with other keys. */
  copiedFrom: z.object({ store: z.string(), snapshot: z.string() }).optional(),
  labels: z.record(z.string(), z.string()),
  attachments: z.array(
    z.object({
      name: z.string(),
      size: bytes,
      mode: count,
      sha256: z.string(),
      chunks: z.array(z.string()),
      /** `name` is the file's absolute path on its host, without the leading slash. */
      wholePath: z.boolean().optional(),
      /** On its host, `name` is a symbolic link to this file name in the same folder. */
      linkTo: z.string().optional(),
      /** The file was encrypted for the owner key before it was attached. */
      encrypted: z.boolean().optional(),
      /** Set for the manifest of an API server: the version of its image. */
      kubernetesVersion: z.string().optional(),
    }),
  ),
  /** Set if Kubernetes has encrypted values: whether an attachment is an EncryptionConfiguration. Absent if that is unknown. */
  hasEncryptionConfig: z.boolean().optional(),
  kubernetes: z
    .object({
      keys: count,
      /** The newest version of the API servers' mirror pods during the backup, such as `1.34.3`. */
      version: z.string().optional(),
      /**
       * The key prefixes of the API servers, such as `/registry`. Absent in early versions, which supported
       * only that prefix.
       */
      prefixes: z.array(z.string()).optional(),
      /**
       * Values that Kubernetes encrypted at rest, by provider and key name. `values` is 0 if they were not
       * counted.
       */
      encrypted: z.array(
        z.object({ provider: z.string(), key: z.string(), resources: z.array(z.string()), values: count }),
      ),
    })
    .optional(),
  /**
   * What an incremental snapshot needs to build on this one. Absent if no incremental snapshot was planned.
   */
  basis: z
    .object({
      /** The id of the last full snapshot. Absent if this snapshot is a full one. */
      full: z.string().optional(),
      /**
       * The CRC-32C of key ‖ value of all rows, by bucket name, for the buckets outside the last bucket
       * chunk.
       */
      crcs: z.record(z.string(), z.number().int().nonnegative()),
      /** Rows of the bucket `meta`: key and value, hex. */
      meta: z.array(z.tuple([z.string(), z.string()])),
    })
    .optional(),
  warnings: z.array(z.string()),
  durationMs: count,
  tool: z.object({ name: z.string(), version: z.string() }),
});

/** The store, like the API and the JSON output, calls `lastUnambiguousId` by its released name. */
const storedSummarySchema = summarySchema
  .omit({ lastUnambiguousId: true })
  .extend({ insteadOf: z.string().optional() });

export type SnapshotSummary = z.infer<typeof summarySchema>;
export type HashAnswer = z.infer<typeof hashAnswerSchema>;

/** @throws KlosetStoreError `object.malformed` if the summary is too large for `decodeSummary` */
export function encodeSummary(summary: SnapshotSummary): Uint8Array {
  const { lastUnambiguousId, ...fields } = summary;
  const plaintext = new TextEncoder().encode(JSON.stringify({ ...fields, insteadOf: lastUnambiguousId }));
  if (!hasTooManyElements(plaintext)) return plaintext;
  throw new KlosetStoreError(
    'object.malformed',
    `the snapshot summary is too large to be read back: it lists ${summary.attachments.length} attachments`,
    { advice: 'Attach fewer files. The limit is 100,000.' },
  );
}

/**
 * Returns the lowest compact revision for which a snapshot's rows reproduce etcd's hashes. It can be below the snapshot's own, because the
 * history of an incremental snapshot starts one revision after etcd's compaction.
 */
export function lowestCompactRevision({
  hashKV: memberHashAnswers,
  compactRevision = Infinity,
}: {
  readonly hashKV: readonly HashAnswer[];
  readonly compactRevision?: number;
}): number {
  return Math.min(compactRevision, ...memberHashAnswers.map((answer) => answer.compactRevision));
}

/** @throws KlosetStoreError `object.malformed`, `store.newer-format`. */
export function decodeSummary(plaintext: Uint8Array): SnapshotSummary {
  let unvalidatedSummary: unknown;
  try {
    unvalidatedSummary = parseJson(plaintext);
  } catch (cause) {
    throw new KlosetStoreError('object.malformed', 'the summary of a snapshot is not JSON', { cause });
  }
  const formatVersion = (unvalidatedSummary as { format?: unknown } | null)?.format;
  if (typeof formatVersion === 'number' && formatVersion > 1) {
    throw new KlosetStoreError('store.newer-format', `a snapshot was written in format ${formatVersion}`, {
      advice: 'Use a newer etcd-kloset for this store.',
    });
  }
  const parseResult = storedSummarySchema.safeParse(unvalidatedSummary);
  if (!parseResult.success) {
    const firstIssue = parseResult.error.issues[0];
    throw new KlosetStoreError(
      'object.malformed',
      `the summary of a snapshot is invalid: ${firstIssue?.path.join('.') ?? ''} ${firstIssue?.message ?? ''}`,
    );
  }
  const { insteadOf, ...summary } = parseResult.data;
  return insteadOf === undefined ? summary : { ...summary, lastUnambiguousId: insteadOf };
}

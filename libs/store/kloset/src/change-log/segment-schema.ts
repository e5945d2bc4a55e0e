import * as z from 'zod';

const count = z.int().nonnegative();
const revision = count;
const crc = count;

/** An answer to HashKV, with the names of the voting members that gave it. */
const hashSchema = z.object({ revision, compactRevision: revision, hash: crc, members: z.array(z.string()) });

/** How the keys of one namespace or folder came and went. See `encodeKeyGroups`. */
const keyGroupSchema = z.object({
  name: z.string(),
  base: revision,
  changes: z.base64(),
  cancelled: count.optional(),
  leased: z.base64().optional(),
  created: z.base64(),
  deleted: z.base64(),
});

/** The writes and deletions of one resource kind in one minute. */
const activitySchema = z.object({
  /** Minutes since 1970. */
  minute: count,
  /** The Kubernetes resource, such as `pods`. Other keys have an empty one, or `leased keys` if their lease ended. */
  kind: z.string(),
  written: count,
  deleted: count,
  /** The first revision that deleted one of these keys. */
  firstDeletion: revision.optional(),
  /** The first revision that updated an existing Namespace or CustomResourceDefinition. Their deletion starts with an update. */
  firstUpdate: revision.optional(),
  /** The deletions by namespace, except for routine kinds. For the kind `namespaces`, these are the removed namespaces. */
  namespaces: z.array(z.tuple([z.string(), count])).optional(),
  /** For the kind `namespaces`: the namespaces that were written in the phase Terminating. */
  terminating: z.array(z.string()).optional(),
  /** The kinds that lost all their objects: those whose definition was deleted, or `nodes` when the last Node was. */
  emptied: z.array(z.string()).optional(),
  /** The fewest live keys that the whole cluster had after one of these deletions. */
  keysLeft: count.optional(),
  /** The creations and deletions, except for the routine kinds of Kubernetes. */
  groups: z.array(keyGroupSchema).optional(),
});

/** The header fields that the follower provides. The names are part of the store format. */
export const descriptionSchema = z.object({
  /** etcd's cluster id. A rollback may keep it, so it does not identify a timeline. */
  etcdCluster: z.string(),
  /** The timeline number. Segments from version 0.1 have none. */
  timeline: z.int().positive().optional(),
  /** The segment holds every revision greater than `after`, up to and including `to`. */
  after: revision,
  to: revision,
  /** Pairs of a revision and a second since 1970: the last revision received in that second. Empty if the revisions were received late. */
  times: z.array(z.tuple([revision, count])),
  /** The same information as `times`, but in milliseconds. See `encodeWriteTimes`. */
  writeTimes: z.base64().optional(),
  /** For revisions that were received late: none of them was written before this time, in milliseconds since 1970. */
  notBefore: count.optional(),
  /** The writes reached the follower at most this many milliseconds after they were made. Releases up to 0.7 did not measure that. */
  maxDelay: count.optional(),
  /** Set when the follower has found another etcd at its endpoints: the last time at which they still led to this one, by the store's clock. */
  movedAfter: count.optional(),
  /** Set while the follower cannot read or back up the changes of users and roles. */
  missesUsers: z.boolean().optional(),
  /** The writes may be older than their recorded times by this many milliseconds, because the clocks of the follower and the store disagreed. */
  clockError: count.optional(),
  /** CRC-32C of the first row of revision `after`. It links this segment to the data before it. */
  before: crc.optional(),
  /** The checksum of all rows of revision `after` except the first. See `checksumRowsAfterFirst`. */
  beforeLaterRows: crc.optional(),
  /** The id of the segment that this one continues. It is absent if the follower started from a snapshot. */
  previous: z.string().optional(),
  /** Since when the follower has watched without interruption. The time is in milliseconds, by the store's clock. */
  connectedAt: count.optional(),
  /** The last time at which etcd showed that this segment was part of its history, in milliseconds by the store's clock. */
  seenAt: count.optional(),
  /**
   * A time at which etcd had no revision after `to`, in milliseconds by the store's clock. A segment without rows
   * records only this time, as a heartbeat.
   */
  upToDateAt: count.optional(),
  /**
   * A running follower stores its next segment by this time, in milliseconds by the store's clock. It is absent in the
   * last segment of a follower that was stopped.
   */
  nextRecordBy: count.optional(),
  /** A pair of the cluster's revision and the revision up to which etcd had compacted at that time. */
  compacted: z.tuple([revision, revision]).optional(),
  /**
   * Retracts what other segments hold between these two revisions, because etcd had different data. A segment with this
   * field has no rows.
   */
  missed: z.tuple([revision, revision]).optional(),
  /**
   * The revisions greater than the first number and up to the second have expired, or a repair found no copy of them. A
   * segment with this field has no rows.
   */
  lost: z.tuple([revision, revision]).optional(),
  /** etcd's own hashes, against which restore points are verified. */
  hashes: z.array(hashSchema).optional(),
  /** The granted TTL in seconds of each new lease, by hexadecimal lease id. */
  leases: z.record(z.string().regex(/^[0-9a-f]{1,16}$/), count).optional(),
  activity: z.array(activitySchema).optional(),
});

/** The whole header: the description, and the checksums that are computed from the rows. */
export const headerSchema = descriptionSchema.extend({
  format: z.literal(1),
  /** The keyed hash of the first row of revision `to`, in hexadecimal. */
  last: z.string().optional(),
  /** CRC-32C of the first row of revision `to`. */
  lastCrc: crc.optional(),
  /** CRC-32C of the first row of each revision, as little-endian 32-bit numbers. A long segment with write times has none. */
  rowCrcs: z.base64().optional(),
  /** CRC-32C of all rows in their order. */
  crc: crc.optional(),
  /** The size of all rows before compression. Earlier releases did not record it. */
  rowBytes: count.optional(),
  /** For each revision with several rows: the revision, then the CRC-32C of each row. etcd forgets their order when it compacts them. */
  several: z.array(z.array(count)).optional(),
  /** SHA-256 of the chunk. */
  chunk: z.string(),
});

export type SegmentDescription = z.infer<typeof descriptionSchema>;
export type RecordedHash = z.infer<typeof hashSchema>;
export type StoredKeyGroup = z.infer<typeof keyGroupSchema>;
export type SegmentActivity = z.infer<typeof activitySchema>;

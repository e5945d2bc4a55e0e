import * as z from 'zod';
import { outageSince, storeName, uuid } from './backup-job.ts';

/** Identifies a staged chunk by backup, attempt and sequence number (starting at 0). */
const chunkRefSchema = z.strictObject({
  backup: uuid,
  attempt: uuid,
  sequence: z.number().int().nonnegative(),
});
export type ChunkRef = z.infer<typeof chunkRefSchema>;

/**
 * A job in the `chunks` queue: compress and encrypt a staged chunk into a store object. It is a child of the
 * backup job.
 */
export const sealJobSchema = z.strictObject({
  version: z.literal(1),
  chunk: chunkRefSchema,
  store: storeName,
  /** The cluster's folder in the store: 32 hex digits, a keyed hash of the cluster name. */
  cluster: z.string().regex(/^[0-9a-f]{32}$/),
  epoch: z.number().int().positive(),
  /** The size of the chunk before it is compressed and encrypted. */
  bytes: z.number().int().nonnegative(),
  /** The Zstandard compression level. */
  level: z.number().int().min(1).max(19),
});
export type SealJob = z.infer<typeof sealJobSchema>;

/** A job in a `puts.…` queue: upload a staged chunk object to the store. It is a child of the backup job. */
export const putJobSchema = z.strictObject({
  version: z.literal(1),
  chunk: chunkRefSchema,
  store: storeName,
  cluster: z.string().regex(/^[0-9a-f]{32}$/),
  /** The SHA-256 of the encrypted object in hex, which is also the object's name. */
  digest: z.string().regex(/^[0-9a-f]{64}$/),
  /** The size of the encrypted object in bytes. */
  size: z.number().int().positive(),
  outageSince,
});
export type PutJob = z.infer<typeof putJobSchema>;

/** A chunk that is in the store. */
export interface StoredChunk {
  readonly digest: string;
  readonly size: number;
}

/**
 * A stored chunk as reported through Redis. Other clients can write to Redis, so verify `mac` before trusting
 * it.
 */
export interface ReportedChunk extends StoredChunk {
  /** The MAC from the chunk worker that encrypted the chunk. */
  readonly mac: string | undefined;
}

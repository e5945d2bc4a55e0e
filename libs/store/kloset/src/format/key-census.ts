import { createHmac } from 'node:crypto';
import * as z from 'zod';

const count = z.number().int().nonnegative();

const keyCountsSchema = z.object({
  live: count,
  /** Set if the following counts are estimated from a sample. */
  keysPerSample: z.number().positive().optional(),
  /** The live keys that have no lease and are not of a routinely deleted kind. */
  durable: count,
  /** The durable keys of Kubernetes in the largest namespaces. The empty name stands for all others. */
  namespaces: z.array(z.tuple([z.string(), count])),
  /** The other durable keys, by folder. */
  folders: z.array(z.tuple([z.string(), count])),
});

/** What a snapshot's summary records about its live keys. No compaction or revision bump changes it. */
export const keyCensusSchema = keyCountsSchema.extend({
  /** The hashes and creation revisions of some of the oldest keys. */
  oldest: z.array(z.tuple([z.string(), count])),
  /** The hashed UID of each `kube-system` namespace. */
  uids: z.array(z.string()),
  /** The key of these hashes. */
  hashKey: z.string(),
  /** A lower bound on the live keys of the parent snapshot, if that has no census. */
  parentLive: count.optional(),
  /** In the first snapshot after a restore: the keys at the earliest revision that the restored cluster still had. */
  restored: keyCountsSchema.extend({ revision: count }).optional(),
});
export type KeyCensus = z.infer<typeof keyCensusSchema>;

/** A writer key can read a summary, so the summary holds hashes instead of UIDs and whole key names. */
export function hashForCensus(hashKey: string, name: string): string {
  return createHmac('sha256', hashKey).update(name).digest().toString('base64url', 0, 9);
}

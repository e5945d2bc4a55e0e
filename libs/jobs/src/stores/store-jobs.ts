import * as z from 'zod';
import { clusterName, outageSince, storeName } from '../backup/backup-job.ts';

/** Of a cluster: 32 hex digits, a keyed hash of its name. Jobs go by it; they name the cluster for whoever is told of them. */
const folder = z.string().regex(/^[0-9a-f]{32}$/);
const snapshot = z.string().regex(/^[0-9]{8}t[0-9]{9}z-[0-9a-f]{8}$/);
const time = z.iso.datetime({ offset: true });
const requestedBy = z.string().max(200).optional();

/** What is done for a store again and again. */
export const STORE_TASKS = ['prune', 'check'] as const;
export type StoreTask = (typeof STORE_TASKS)[number];

/** What somebody wants of a store's keeper: that a snapshot stays, that it need not any more, that its history is in order. */
export const ORDERS = ['pin', 'unpin', 'accept'] as const;
export type OrderKind = (typeof ORDERS)[number];

const orderSchema = z.strictObject({
  cluster: clusterName,
  folder,
  snapshot,
  /** For how long it is pinned; without it until it is unpinned. */
  until: time.optional(),
  requestedAt: time,
  /** The API's: nobody else gives orders. */
  signature: z.string().max(200),
});
export type Order = z.infer<typeof orderSchema>;

/** A job of a queue `keeping.<store>`. */
export const keepingJobSchema = z
  .strictObject({
    version: z.literal(1),
    store: storeName,
    task: z.enum([...STORE_TASKS, ...ORDERS]),
    requestedBy,
    order: orderSchema.optional(),
    outageSince,
  })
  .refine(
    ({ task, order }) => (ORDERS as readonly string[]).includes(task) === (order !== undefined),
    'an order says what it is about',
  );
export type KeepingJob = z.infer<typeof keepingJobSchema>;

/** A job of a queue `drills.<store>`: try out whether the latest snapshot of a cluster brings it back. */
export const drillJobSchema = z.strictObject({
  version: z.literal(1),
  store: storeName,
  cluster: clusterName,
  folder,
  /** In place of the latest snapshot. */
  moment: z.strictObject({ snapshot, revision: z.int().positive() }).optional(),
  requestedBy,
  outageSince,
});
export type DrillJob = z.infer<typeof drillJobSchema>;

/** A job of a queue `copies.…`: carry a snapshot from one store to another that has the same keys. */
export const copyJobSchema = z
  .strictObject({
    version: z.literal(1),
    from: storeName,
    to: storeName,
    cluster: clusterName,
    /** The same in both stores. */
    folder,
    snapshot,
    outageSince,
  })
  .refine(({ from, to }) => from !== to, 'a store is no copy of itself');
export type CopyJob = z.infer<typeof copyJobSchema>;

/** What a copy's job returns. */
export const copyResultSchema = z.object({
  /** `gone`: the snapshot is not in its store any more, and nobody wants the copy. */
  outcome: z.enum(['copied', 'gone']),
  /** Carried, and their bytes. */
  objects: z.number(),
  bytes: z.number(),
  /** Objects that were in the target already. */
  present: z.number(),
});
export type CopyResult = z.infer<typeof copyResultSchema>;

/** What a copy's job tells about once a second while it carries. */
export const copyProgressSchema = z.object({
  objects: z.number(),
  bytes: z.number(),
  expectedBytes: z.number(),
});
export type CopyProgress = z.infer<typeof copyProgressSchema>;

/** One job for each snapshot in the queue of a target, whichever store it comes from. Ids of snapshots differ within a cluster. */
export function copyJobId({ folder, snapshot }: Pick<CopyJob, 'folder' | 'snapshot'>): string {
  return `${folder}-${snapshot}`;
}

export const THAW_TIERS = ['expedited', 'standard', 'bulk'] as const;

/** A job of the queue `thaws`: see to it that the chunks of a snapshot can be read. */
export const thawJobSchema = z.strictObject({
  version: z.literal(1),
  store: storeName,
  cluster: clusterName,
  folder,
  snapshot,
  tier: z.enum(THAW_TIERS),
  /** For how many days the readable copies stay. */
  days: z.number().int().min(1).max(365),
  requestedAt: time,
  requestedBy,
  /** Whether all was asked for; what comes then is looking whether it is there. */
  asked: z.boolean().optional(),
  /** Says that the API took the request. Without it nothing is asked for, only looked at. */
  authentic: z.strictObject({ epoch: z.number().int().positive(), mac: z.string().max(100) }).optional(),
});
export type ThawJob = z.infer<typeof thawJobSchema>;

/** What its job returns. */
export const thawResultSchema = z.object({
  /** Chunks that are readable now, and their bytes. */
  objects: z.number(),
  bytes: z.number(),
});
export type ThawResult = z.infer<typeof thawResultSchema>;

/** One job at a time for each snapshot of a store. */
export function thawJobId({
  store,
  folder,
  snapshot,
}: Pick<ThawJob, 'store' | 'folder' | 'snapshot'>): string {
  return `${store}-${folder}-${snapshot}`;
}

import * as z from 'zod';
import { clusterName, outageSince, storeName } from '../backup/backup-job.ts';

/**
 * A cluster's folder name: 32 hex digits, a keyed hash of its name. Workers use the folder; the cluster name
 * in a job is only for events.
 */
const folder = z.string().regex(/^[0-9a-f]{32}$/);
const snapshot = z.string().regex(/^[0-9]{8}t[0-9]{9}z-[0-9a-f]{8}$/);
const time = z.iso.datetime({ offset: true });
const requestedBy = z.string().max(200).optional();

/** The periodic maintenance tasks of a store. */
export const STORE_TASKS = ['prune', 'check'] as const;
export type StoreTask = (typeof STORE_TASKS)[number];

/**
 * The commands that users can send to the maintenance worker: pin a snapshot, unpin it, or confirm
 * incidents, which releases the restore points that they hold.
 */
const ORDERS = ['pin', 'unpin', 'accept'] as const;
export type OrderKind = (typeof ORDERS)[number];

const orderSchema = z.strictObject({
  cluster: clusterName,
  folder,
  snapshot,
  /** When the pin expires. Without this, the snapshot stays pinned until it is unpinned. */
  until: time.optional(),
  /** The incidents that an `accept` order confirms. */
  incidents: z.array(z.string().max(200)).max(1000).optional(),
  requestedAt: time,
  /** The API's signature, which prevents other Redis clients from forging commands. */
  signature: z.string().max(200),
});
export type Order = z.infer<typeof orderSchema>;

/** A job in the maintenance queue `keeping.<store>`. */
export const maintenanceJobSchema = z
  .strictObject({
    version: z.literal(1),
    store: storeName,
    task: z.enum([...STORE_TASKS, ...ORDERS, 'locks']),
    requestedBy,
    order: orderSchema.optional(),
    outageSince,
  })
  .refine(
    ({ task, order }) => (ORDERS as readonly string[]).includes(task) === (order !== undefined),
    'order is required for pin, unpin and accept, and not allowed for other tasks',
  )
  .refine(({ task, order }) => task !== 'accept' || order?.incidents !== undefined, 'accept needs incidents');
export type MaintenanceJob = z.infer<typeof maintenanceJobSchema>;

/** The maintenance tasks of a cluster, the most urgent first. */
export const CLUSTER_TASKS = ['locks', ...STORE_TASKS] as const;
export type ClusterTask = (typeof CLUSTER_TASKS)[number];

/** A job in the `tasks.<store>` queue: run one task for one cluster, if it is due or was requested. */
export const clusterTaskJobSchema = z.strictObject({
  version: z.literal(1),
  store: storeName,
  task: z.enum(CLUSTER_TASKS),
  folder,
  /** Absent if the cluster has no definition. */
  cluster: clusterName.optional(),
  outageSince,
});
export type ClusterTaskJob = z.infer<typeof clusterTaskJobSchema>;

/** A job in the `drills.<store>` queue: run a test restore of a cluster's latest snapshot. */
export const drillJobSchema = z.strictObject({
  version: z.literal(1),
  store: storeName,
  cluster: clusterName,
  folder,
  /** A restore point to test instead of the latest snapshot. */
  moment: z.strictObject({ snapshot, revision: z.int().positive() }).optional(),
  /** Set by the worker's own schedule. The job then only queues the cluster's drill, if that is due. */
  onlyDue: z.boolean().optional(),
  requestedBy,
  outageSince,
});
export type DrillJob = z.infer<typeof drillJobSchema>;

/** A job in a `copies.…` queue: replicate a snapshot to another store that has the same keys. */
export const copyJobSchema = z
  .strictObject({
    version: z.literal(1),
    from: storeName,
    to: storeName,
    cluster: clusterName,
    /** The cluster's folder name, which is the same in both stores. */
    folder,
    snapshot,
    outageSince,
  })
  .refine(({ from, to }) => from !== to, 'the source and target stores must differ');
export type CopyJob = z.infer<typeof copyJobSchema>;

/** The return value of a replication job. */
export const copyResultSchema = z.object({
  /** `gone` means that the snapshot no longer exists in the source store, so no copy is needed. */
  outcome: z.enum(['copied', 'gone']),
  /** The number of copied objects. `bytes` is their total size. */
  objects: z.number(),
  bytes: z.number(),
  /** The number of objects that were already in the target. */
  present: z.number(),
});
export type CopyResult = z.infer<typeof copyResultSchema>;

/** The progress that a replication job reports about once a second. */
export interface CopyProgress {
  readonly objects: number;
  readonly bytes: number;
  readonly expectedBytes: number;
}

/**
 * A target's queue has one job per snapshot, whatever the source store. Snapshot ids are only unique within a
 * cluster.
 */
export function copyJobId({ folder, snapshot }: Pick<CopyJob, 'folder' | 'snapshot'>): string {
  return `${folder}-${snapshot}`;
}

export const THAW_TIERS = ['expedited', 'standard', 'bulk'] as const;

/** A job in the `thaws` queue: retrieve the chunks of a snapshot from cold storage. */
export const thawJobSchema = z.strictObject({
  version: z.literal(1),
  store: storeName,
  cluster: clusterName,
  folder,
  snapshot,
  tier: z.enum(THAW_TIERS),
  /** How many days the retrieved copies stay readable. */
  days: z.number().int().min(1).max(365),
  requestedAt: time,
  requestedBy,
  /** Set once retrieval was requested for all chunks. From then on the job only polls. */
  asked: z.boolean().optional(),
  /**
   * Proves that the API accepted the request. Without it, the worker only polls and requests no retrieval.
   */
  authentic: z.strictObject({ epoch: z.number().int().positive(), mac: z.string().max(100) }).optional(),
});
export type ThawJob = z.infer<typeof thawJobSchema>;

/** The return value of a retrieval job. */
export interface ThawResult {
  /** The number of chunks that are now readable. `bytes` is their total size. */
  readonly objects: number;
  readonly bytes: number;
}

/** The id allows one retrieval job at a time for each snapshot in a store. */
export function thawJobId({
  store,
  folder,
  snapshot,
}: Pick<ThawJob, 'store' | 'folder' | 'snapshot'>): string {
  return `${store}-${folder}-${snapshot}`;
}

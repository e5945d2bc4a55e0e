/**
 * The names of all queues. A name never contains `:`. The Redis keys are `{<prefix>}:<queue>:…`, so they
 * share one hash slot and a BullMQ flow can span queues in a Redis Cluster.
 */

/** Backup requests from the API, schedules and other teams that have not been validated yet. */
export const REQUESTS_QUEUE = 'requests';
/** Chunks waiting to be compressed and encrypted. */
export const CHUNKS_QUEUE = 'chunks';
/** Snapshots to retrieve from cold storage. */
export const THAWS_QUEUE = 'thaws';

/** The storage backend of a store, determined by its address. */
export const DESTINATION_KINDS = ['local', 's3', 'sftp', 'azblob'] as const;
export type DestinationKind = (typeof DESTINATION_KINDS)[number];

/** The parts of a store's definition that queue names are built from. */
export interface Destination {
  readonly kind: DestinationKind;
  /** The store's name in the configuration: `[a-z0-9-]{1,40}`. */
  readonly store: string;
}

/**
 * The queue of backups to one store. Each store has its own, so that a hanging store does not block the
 * others.
 */
export function backupsQueue(store: string): BackupsQueue {
  return `backups.${store}`;
}

/**
 * The queue of chunk uploads to one store. A storage writer serves all stores of a backend, or only some of
 * them.
 */
export function putsQueue({ kind, store }: Destination): PutsQueue {
  return `puts.${kind}.${store}`;
}

/**
 * The queue of snapshots to replicate to one store. An unavailable target therefore blocks neither other
 * targets nor backups.
 */
export function copiesQueue({ kind, store }: Destination): CopiesQueue {
  return `copies.${kind}.${store}`;
}

/**
 * The queue of maintenance requests for a store: to prune or check all of it, or to pin, unpin or accept snapshots. Its
 * worker needs permission to delete objects.
 */
export function maintenanceQueue(store: string): MaintenanceQueue {
  return `keeping.${store}`;
}

/** The queue of the maintenance tasks of single clusters. It is separate, so that a pin never waits for long checks. */
export function clusterTasksQueue(store: string): ClusterTasksQueue {
  return `tasks.${store}`;
}

/** The queue of test restores for a store. Its worker needs the owner key. */
export function drillsQueue(store: string): DrillsQueue {
  return `drills.${store}`;
}

/**
 * The queue of deliveries to one webhook. Each webhook has its own, so that a slow receiver does not block
 * the others.
 */
export function webhookQueue(webhook: string): WebhookQueue {
  return `webhooks.${webhook}`;
}

export type BackupsQueue = `backups.${string}`;
export type PutsQueue = `puts.${DestinationKind}.${string}`;
export type CopiesQueue = `copies.${DestinationKind}.${string}`;
export type MaintenanceQueue = `keeping.${string}`;
export type ClusterTasksQueue = `tasks.${string}`;
export type DrillsQueue = `drills.${string}`;
export type WebhookQueue = `webhooks.${string}`;
export type QueueName =
  | typeof REQUESTS_QUEUE
  | typeof CHUNKS_QUEUE
  | typeof THAWS_QUEUE
  | BackupsQueue
  | PutsQueue
  | CopiesQueue
  | MaintenanceQueue
  | ClusterTasksQueue
  | DrillsQueue
  | WebhookQueue;

/** The kinds of queue. Each kind has one policy, one job schema and one type of worker. */
export const QUEUE_KINDS = [
  'requests',
  'backups',
  'chunks',
  'puts',
  'copies',
  'thaws',
  'keeping',
  'tasks',
  'drills',
  'webhooks',
] as const;
export type QueueKind = (typeof QUEUE_KINDS)[number];

/** Maps a queue name to its kind at the type level. */
export type KindOf<Name extends QueueName> = Name extends BackupsQueue
  ? 'backups'
  : Name extends PutsQueue
    ? 'puts'
    : Name extends CopiesQueue
      ? 'copies'
      : Name extends MaintenanceQueue
        ? 'keeping'
        : Name extends ClusterTasksQueue
          ? 'tasks'
          : Name extends DrillsQueue
            ? 'drills'
            : Name extends WebhookQueue
              ? 'webhooks'
              : Extract<Name, QueueKind>;

export function kindOfQueue(name: QueueName): QueueKind {
  const kind = name.split('.')[0] as QueueKind;
  if (!QUEUE_KINDS.includes(kind)) throw new TypeError(`there is no queue ${name}`);
  return kind;
}

/**
 * The names of all queues. They hold no `:`; Redis keys are `{<prefix>}:<queue>:…`, in one hash slot, so that a flow
 * may span queues in a Redis Cluster too.
 */

/** Requests for backups, from the API, from schedules and from other teams, before they are known to be good. */
export const REQUESTS_QUEUE = 'requests';
/** Plain chunks that wait to be sealed. */
export const CHUNKS_QUEUE = 'chunks';
/** Events on their way to webhooks, where they lay before each webhook had a queue of its own. */
export const WEBHOOKS_QUEUE = 'webhooks';
/** Snapshots whose chunks are to be thawed. */
export const THAWS_QUEUE = 'thaws';

/** What kind of place a store lives in, by its address. */
export const DESTINATION_KINDS = ['local', 's3', 'sftp', 'azblob'] as const;
export type DestinationKind = (typeof DESTINATION_KINDS)[number];

/** A store as queues know it. */
export interface Destination {
  readonly kind: DestinationKind;
  /** The store's name in the configuration: `[a-z0-9-]{1,40}`. */
  readonly store: string;
}

/** Backups into one store: a store that hangs holds up nobody else's. */
export function backupsQueue(store: string): BackupsQueue {
  return `backups.${store}`;
}

/** Sealed chunks on their way into one store; a writer serves one kind of destination, or some stores of it. */
export function putsQueue({ kind, store }: Destination): PutsQueue {
  return `puts.${kind}.${store}`;
}

/**
 * Snapshots on their way from other stores into this one: a target that is away holds up neither another target nor the
 * backups into it.
 */
export function copiesQueue({ kind, store }: Destination): CopiesQueue {
  return `copies.${kind}.${store}`;
}

/** What is done for a store by who may remove something there: its rules of retention, what nobody needs, checks. */
export function keepingQueue(store: string): KeepingQueue {
  return `keeping.${store}`;
}

/** Clusters whose latest snapshot in a store is to be tried out: by who has the owner's key. */
export function drillsQueue(store: string): DrillsQueue {
  return `drills.${store}`;
}

/** Events on their way to one webhook: one that hangs or is slow holds up no other. */
export function webhookQueue(webhook: string): WebhookQueue {
  return `webhooks.${webhook}`;
}

export type BackupsQueue = `backups.${string}`;
export type PutsQueue = `puts.${DestinationKind}.${string}`;
export type CopiesQueue = `copies.${DestinationKind}.${string}`;
export type KeepingQueue = `keeping.${string}`;
export type DrillsQueue = `drills.${string}`;
export type WebhookQueue = `webhooks.${string}`;
export type QueueName =
  | typeof REQUESTS_QUEUE
  | typeof CHUNKS_QUEUE
  | typeof WEBHOOKS_QUEUE
  | typeof THAWS_QUEUE
  | BackupsQueue
  | PutsQueue
  | CopiesQueue
  | KeepingQueue
  | DrillsQueue
  | WebhookQueue;

/** What flows through a queue; every kind has one policy, one schema and one sort of worker. */
export const QUEUE_KINDS = [
  'requests',
  'backups',
  'chunks',
  'puts',
  'copies',
  'thaws',
  'keeping',
  'drills',
  'webhooks',
] as const;
export type QueueKind = (typeof QUEUE_KINDS)[number];

/** The kind of a queue with this name, for types. */
export type KindOf<Name extends QueueName> = Name extends BackupsQueue
  ? 'backups'
  : Name extends PutsQueue
    ? 'puts'
    : Name extends CopiesQueue
      ? 'copies'
      : Name extends KeepingQueue
        ? 'keeping'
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

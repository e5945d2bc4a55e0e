import { once } from 'node:events';
import { type Redis } from 'ioredis';
import { JobsError } from '../errors.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { ConsumerGroup, type Delivered } from './consumer-group.ts';
import { type StreamedEvent } from './emit-event.ts';
import {
  toStreamEntry,
  type EventFilter,
  type EventGap,
  matchesFilter,
  tryParseEntry,
  STREAM_START,
  type UnreadableEntry,
} from './stream.ts';
import { retryUntilAborted } from './abortable-retry.ts';

/** Describes one delivery of an event to a handler. */
export interface Delivery {
  /** The id of the stream entry. */
  readonly id: string;
  /** 1 for the first delivery. Higher if an earlier handler failed or its process died. */
  readonly deliveries: number;
}

/** An event that was delivered `maxDeliveries` times without being handled. */
export interface PoisonEvent extends StreamedEvent {
  readonly deliveries: number;
  /**
   * The last error of this process's handler. It is `undefined` if another process had the last delivery or
   * crashed.
   */
  readonly error: unknown;
}

export interface ConsumeEventsOptions extends EventFilter {
  /** Each group gets all events; the consumers of one group share them. */
  readonly group: string;
  /**
   * A name for this process, such as its host name. It must be unique among the group's running consumers.
   */
  readonly consumer: string;
  /** Handles an event. The event is acknowledged when this resolves, and delivered again if it throws. */
  readonly handler: (event: StreamedEvent['event'], delivery: Delivery) => Promise<void> | void;
  /** Receives an event that failed `maxDeliveries` times. The event is acknowledged when this resolves. */
  readonly onPoison: (poison: PoisonEvent) => Promise<void> | void;
  /** Stops the consumer after the running handler has finished. */
  readonly signal: AbortSignal;
  /** Where a new group starts: `$` for future events, `0` for all events in the stream. Default: `$`. */
  readonly from?: '$' | '0';
  /**
   * How long a consumer may send no heartbeat before another consumer takes over its event. Default: 60,000.
   */
  readonly claimIdleMs?: number;
  /** Default: 5. */
  readonly maxDeliveries?: number;
  /** Called with errors thrown by `handler` or `onPoison`. The event is delivered again. */
  readonly onError?: (error: unknown, event: StreamedEvent) => void;
  /** Called for each entry that is not a valid event. The entry is acknowledged and skipped. */
  readonly onUnreadable?: (entry: UnreadableEntry) => void;
  /** Called when the stream has dropped events that the group had not yet read. */
  readonly onGap?: (gap: EventGap) => void;
}

const CLAIM_IDLE_MS = 60_000;
const MAX_DELIVERIES = 5;
const BLOCK_MS = 5000;

/**
 * Consumes events as a member of a consumer group, one at a time and at least once. If a handler fails or its
 * process dies, the event is delivered again to any consumer of the group after `claimIdleMs`.
 * Waits while Redis is unavailable or full. Resolves after `signal` is aborted.
 */
export async function consumeEvents(redis: RedisHandle, options: ConsumeEventsOptions): Promise<void> {
  const { signal, claimIdleMs = CLAIM_IDLE_MS, maxDeliveries = MAX_DELIVERIES } = options;
  if (signal.aborted) return;
  const connections = { client: redis.duplicateForBlocking(), blocking: redis.duplicateForBlocking() };
  const streamKey = keys.events(redis.prefix);
  const group = new ConsumerGroup(streamKey, options.group, options.consumer, connections, signal);
  const handleEntry = (delivered: Delivered): Promise<void> =>
    processAndAcknowledgeEntry(group, delivered, { ...options, claimIdleMs, maxDeliveries });
  try {
    await consumeEntries();
  } finally {
    await endConnection(connections.blocking);
    await endConnection(connections.client);
  }

  async function consumeEntries(): Promise<void> {
    await retryUntilAborted(signal, () => group.create(options.from ?? '$'));
    // Entries come from three sources: this consumer's pending entries from an earlier run, entries that
    // other consumers abandoned, and new entries.
    let pendingCursor: string | undefined = STREAM_START;
    let nextClaimAt = 0;
    while (!signal.aborted) {
      await retryUntilAborted(signal, async () => {
        try {
          if (pendingCursor !== undefined) await handleOwnPendingEntries(pendingCursor);
          pendingCursor = undefined;
          if (Date.now() >= nextClaimAt) {
            reportGap(await group.findGap());
            await claimAndHandleAbandonedEntries();
            nextClaimAt = Date.now() + claimIdleMs / 2;
          }
          const newEntry = await group.readNew(Math.min(BLOCK_MS, claimIdleMs / 2));
          if (newEntry !== undefined) await handleEntry(newEntry);
        } catch (error) {
          await recreateLostGroupOrRethrow(error);
        }
      });
    }
  }

  async function handleOwnPendingEntries(from: string): Promise<void> {
    let afterId: string | undefined = from;
    while (afterId !== undefined && !signal.aborted) {
      const pendingEntry = await group.readOwnPending(afterId);
      if (pendingEntry !== undefined) await handleEntry(pendingEntry);
      afterId = pendingEntry?.id;
    }
  }

  async function claimAndHandleAbandonedEntries(): Promise<void> {
    let startId = STREAM_START;
    do {
      const { taken: claimedEntries, next: nextCursor } = await group.claimIdleEntry(claimIdleMs, startId);
      for (const pendingEntry of claimedEntries) await handleEntry(pendingEntry);
      startId = nextCursor;
    } while (startId !== STREAM_START && !signal.aborted);
  }

  /** If Redis has lost its data, the group is gone too. Everything now in the stream is then unread. */
  async function recreateLostGroupOrRethrow(error: unknown): Promise<void> {
    const isGroupLost =
      error instanceof Error && !(error instanceof JobsError) && /NOGROUP|no such key/.test(error.message);
    if (!isGroupLost) throw error;
    await group.create('0');
    reportGap({ after: STREAM_START, next: undefined });
  }

  function reportGap(gap: EventGap | undefined): void {
    if (gap !== undefined) options.onGap?.(gap);
  }
}

type Options = ConsumeEventsOptions & { readonly claimIdleMs: number; readonly maxDeliveries: number };

/** Passes an entry to the handler. The group redelivers the entry unless it is acknowledged here. */
async function processAndAcknowledgeEntry(
  group: ConsumerGroup,
  delivered: Delivered,
  options: Options,
): Promise<void> {
  const stopHeartbeat = startHeartbeat(group, delivered.id, options.claimIdleMs);
  try {
    if (await processEntry(delivered, options)) await group.acknowledge(delivered.id);
  } finally {
    stopHeartbeat();
  }
}

/** Processes an entry and returns whether it can be acknowledged. */
async function processEntry(
  { id, fields, deliveries: deliveryCount }: Delivered,
  options: Options,
): Promise<boolean> {
  if (fields === undefined) {
    options.onGap?.({ after: id, next: undefined });
    return true;
  }
  const entry = toStreamEntry(id, fields);
  if (!matchesFilter(entry, options)) return true;
  const parsedEntry = tryParseEntry(entry);
  if ('unreadable' in parsedEntry) {
    options.onUnreadable?.(parsedEntry.unreadable);
    return true;
  }
  const streamedEvent = { id, event: parsedEntry.event };
  // The limit is already exceeded: the previous consumer died during the last allowed delivery.
  if (deliveryCount > options.maxDeliveries)
    return tryReportPoisonEvent(streamedEvent, deliveryCount - 1, undefined, options);
  try {
    await options.handler(parsedEntry.event, { id, deliveries: deliveryCount });
    return true;
  } catch (error) {
    options.onError?.(error, streamedEvent);
    return deliveryCount < options.maxDeliveries
      ? false
      : tryReportPoisonEvent(streamedEvent, deliveryCount, error, options);
  }
}

async function tryReportPoisonEvent(
  streamedEvent: StreamedEvent,
  deliveryCount: number,
  error: unknown,
  options: Options,
): Promise<boolean> {
  try {
    await options.onPoison({ ...streamedEvent, deliveries: deliveryCount, error });
    return true;
  } catch (poisonHandlerError) {
    options.onError?.(poisonHandlerError, streamedEvent);
    return false;
  }
}

/**
 * Sends heartbeats while a handler runs, so that no other consumer claims the entry. A failed heartbeat is
 * ignored because the next one follows soon.
 */
function startHeartbeat(group: ConsumerGroup, id: string, claimIdleMs: number): () => void {
  const timer = setInterval(() => void group.heartbeat(id).catch(() => undefined), claimIdleMs / 3);
  return () => clearInterval(timer);
}

const DISCONNECT_TIMEOUT_MS = 1000;

/**
 * Closes a connection and waits until Redis has noticed. Otherwise Redis could deliver the next entry to the
 * closed connection's blocking read, and the entry would stay unhandled until it is claimed.
 */
async function endConnection(client: Redis): Promise<void> {
  const isReady = client.status === 'ready';
  const disconnection = isReady
    ? once(client, 'end', { signal: AbortSignal.timeout(DISCONNECT_TIMEOUT_MS) })
    : undefined;
  client.disconnect();
  // Ignore the timeout, because a hung Redis server never closes its side of the connection.
  await disconnection?.catch(() => undefined);
}

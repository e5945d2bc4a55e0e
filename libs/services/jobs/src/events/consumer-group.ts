import { unlessAborted } from '@etcd-kloset/timing';
import { type Redis } from 'ioredis';
import { orRedisError, unwrapReplies } from '../redis/redis-errors.ts';
import { type EventGap, findGapAfter, type RawEntry, parseStreamInfo } from './stream.ts';
import { undefinedOnAbort } from './abortable-retry.ts';

/** How long to wait for the final acknowledgement when a handler finishes during shutdown. */
const FINAL_ACK_TIMEOUT_MS = 5000;

/** An entry that was delivered to this consumer and is not acknowledged yet. */
export interface Delivered {
  readonly id: string;
  /** `undefined` if the entry was trimmed from the stream before it was acknowledged. */
  readonly fields: readonly string[] | undefined;
  /** How often the entry was delivered to any consumer, including this time. */
  readonly deliveries: number;
}

/**
 * Resets an entry's idle time, but only if this consumer still owns it. A stalled consumer must not take it
 * back.
 */
const HEARTBEAT = `
  local pending = redis.call('XPENDING', KEYS[1], ARGV[1], ARGV[3], ARGV[3], 1, ARGV[2])
  if pending[1] then redis.call('XCLAIM', KEYS[1], ARGV[1], ARGV[2], 0, ARGV[3], 'JUSTID') end
`;

/**
 * The Redis commands for one consumer of a consumer group. The caller decides when to run them.
 * Entries are read one at a time, because Redis counts every read as a delivery. In a batch, entries behind
 * one that crashes the consumer would use up deliveries without ever being handled.
 */
export class ConsumerGroup {
  readonly #streamKey: string;
  readonly #group: string;
  readonly #consumer: string;
  readonly #client: Redis;
  /** A separate connection for the blocking read. */
  readonly #blockingClient: Redis;
  readonly #signal: AbortSignal;

  /** After `signal` is aborted, every method except `acknowledge` throws. */
  constructor(
    streamKey: string,
    group: string,
    consumer: string,
    connections: { readonly client: Redis; readonly blocking: Redis },
    signal: AbortSignal,
  ) {
    this.#streamKey = streamKey;
    this.#group = group;
    this.#consumer = consumer;
    this.#client = connections.client;
    this.#blockingClient = connections.blocking;
    this.#signal = signal;
  }

  /** Creates the group unless it exists. */
  async create(from: '$' | '0'): Promise<void> {
    try {
      await this.#awaitReplyUnlessAborted(
        this.#client.xgroup('CREATE', this.#streamKey, this.#group, from, 'MKSTREAM'),
      );
    } catch (error) {
      if (!(error instanceof Error && error.message.startsWith('BUSYGROUP'))) throw error;
    }
  }

  /** Returns the gap if the stream has dropped entries that the group had not read. */
  async findGap(): Promise<EventGap | undefined> {
    // Read the state of the stream and of the group in one transaction. Otherwise an entry that another consumer takes
    // in between would look lost.
    const infoTransaction = this.#client
      .multi()
      .xinfo('STREAM', this.#streamKey)
      .xinfo('GROUPS', this.#streamKey);
    const [streamInfo, groups] = (await this.#awaitReplyUnlessAborted(
      unwrapReplies(infoTransaction.exec()),
    )) as [unknown[], string[][]];
    const readInfoField = (group: readonly string[], name: string) => group[group.indexOf(name) + 1]!;
    const ownGroup = groups.find((group) => readInfoField(group, 'name') === this.#group);
    return ownGroup === undefined
      ? undefined
      : findGapAfter(readInfoField(ownGroup, 'last-delivered-id'), parseStreamInfo(streamInfo));
  }

  /** Waits up to `blockMs` for an entry that has not been delivered to any consumer. */
  async readNew(blockMs: number): Promise<Delivered | undefined> {
    const readGroupArgs = ['GROUP', this.#group, this.#consumer, 'COUNT', 1, 'BLOCK', blockMs] as const;
    const entry = await this.#readFirstEntry(
      this.#blockingClient.xreadgroup(...readGroupArgs, 'STREAMS', this.#streamKey, '>'),
    );
    return entry && { id: entry[0], fields: entry[1] ?? undefined, deliveries: 1 };
  }

  /** Reads the next pending entry that was delivered to this consumer in an earlier run and has an id greater than `after`. */
  async readOwnPending(after: string): Promise<Delivered | undefined> {
    const readGroupArgs = ['GROUP', this.#group, this.#consumer, 'COUNT', 1] as const;
    const entry = await this.#readFirstEntry(
      this.#client.xreadgroup(...readGroupArgs, 'STREAMS', this.#streamKey, after),
    );
    return entry && this.#withDeliveryCount(entry);
  }

  /**
   * Takes over one entry that has been pending for at least `idleMs`. `next` is the cursor for the next call,
   * and `0-0` at the end.
   * Redis 7 also returns pending entries that were trimmed. They have no fields and are already removed from
   * the group.
   */
  async claimIdleEntry(idleMs: number, from: string): Promise<{ taken: Delivered[]; next: string }> {
    const reply = await this.#awaitReplyUnlessAborted(
      this.#client.xautoclaim(this.#streamKey, this.#group, this.#consumer, idleMs, from, 'COUNT', 1),
    );
    const [nextCursor, entries, trimmedIds = []] = reply as [string, (RawEntry | null)[], string[]?];
    const trimmedEntries = trimmedIds.map((id) => ({ id, fields: undefined, deliveries: 0 }));
    const untrimmedEntryPromises = entries
      .filter((entry) => entry !== null)
      .map((entry) => this.#withDeliveryCount(entry));
    return { taken: [...trimmedEntries, ...(await Promise.all(untrimmedEntryPromises))], next: nextCursor };
  }

  /** Sends a heartbeat for an entry that is being handled, so that other consumers do not claim it. */
  async heartbeat(id: string): Promise<void> {
    await this.#awaitReplyUnlessAborted(
      this.#client.eval(HEARTBEAT, 1, this.#streamKey, this.#group, this.#consumer, id),
    );
  }

  /**
   * Acknowledges an entry. After an abort this waits only briefly; if it gives up, the entry is delivered
   * again.
   */
  async acknowledge(id: string): Promise<void> {
    const acknowledgement = orRedisError(this.#client.xack(this.#streamKey, this.#group, id));
    if (!this.#signal.aborted) await undefinedOnAbort(this.#signal, acknowledgement);
    if (this.#signal.aborted)
      await undefinedOnAbort(AbortSignal.timeout(FINAL_ACK_TIMEOUT_MS), acknowledgement);
  }

  #awaitReplyUnlessAborted<Result>(command: Promise<Result>): Promise<Result> {
    return unlessAborted(orRedisError(command), this.#signal);
  }

  async #readFirstEntry(pendingRead: Promise<unknown>): Promise<RawEntry | undefined> {
    const reply = (await this.#awaitReplyUnlessAborted(pendingRead)) as
      readonly (readonly [string, readonly RawEntry[]])[] | null;
    return reply?.[0]?.[1][0];
  }

  async #withDeliveryCount([id, fields]: RawEntry): Promise<Delivered> {
    const pendingEntries = await this.#awaitReplyUnlessAborted(
      this.#client.xpending(this.#streamKey, this.#group, id, id, 1),
    );
    const [firstEntry] = pendingEntries as (readonly [string, string, number, number])[];
    return { id, fields: fields ?? undefined, deliveries: firstEntry?.[3] ?? 1 };
  }
}

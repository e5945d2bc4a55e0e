import { setTimeout as sleep } from 'node:timers/promises';
import { unlessAborted } from '@etcd-kloset/timing';
import { type Redis } from 'ioredis';
import { JobsError } from '../errors.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { type StreamedEvent } from './emit-event.ts';
import {
  toStreamEntry,
  type EventFilter,
  type EventGap,
  findGapAfter,
  isStreamId,
  matchesFilter,
  chooseResumePosition,
  type RawEntry,
  tryParseEntry,
  STREAM_START,
  type StreamEntry,
  parseStreamInfo,
  type StreamInfo,
  type UnreadableEntry,
} from './stream.ts';
import { retryUntilAborted } from './abortable-retry.ts';

export interface ReadEventsOptions extends EventFilter {
  /**
   * Where to start: after this entry id, `0` for all events in the stream, or `$` for future events. Default:
   * `$`.
   */
  readonly from?: string;
  readonly signal: AbortSignal;
  /**
   * Called when events may have been missed because the stream no longer contains the reader's position. The
   * call precedes the first event after the gap.
   */
  readonly onGap?: (gap: EventGap) => void;
  /** A pause after the reader has reached the end of the stream. It lets one read fetch several events. Default: 0. */
  readonly pauseMs?: number;
  /** Called for each entry that is not a valid event. The entry is skipped. */
  readonly onUnreadable?: (entry: UnreadableEntry) => void;
}

/**
 * Yields events in the order they were emitted, and waits for new ones until `signal` is aborted. The reader
 * uses its own connection and waits while Redis is unavailable or full. Redis does not remember its position;
 * use `consumeEvents` for that.
 */
export async function* readEvents(
  redis: RedisHandle,
  options: ReadEventsOptions,
): AsyncGenerator<StreamedEvent, void, undefined> {
  const { from = '$', signal, onGap, onUnreadable, pauseMs = 0 } = options;
  for await (const entries of readBatches(redis, { from, signal, onGap })) {
    for (const entry of entries) {
      if (!matchesFilter(entry, options)) continue;
      const parsedEntry = tryParseEntry(entry);
      if ('unreadable' in parsedEntry) onUnreadable?.(parsedEntry.unreadable);
      else yield { id: entry.id, event: parsedEntry.event };
      if (signal.aborted) return;
    }
    if (pauseMs > 0 && entries.length > 0 && entries.length < BATCH_SIZE)
      await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
  }
}

interface ReadBatchesOptions {
  /** Where to start: after this entry id, `0` for all entries, or `$` for future entries. */
  readonly from: string;
  readonly signal: AbortSignal;
  /** How long to wait for an entry before yielding an empty batch. */
  readonly blockMs?: number;
  readonly onGap?: ((gap: EventGap) => void) | undefined;
}

const BLOCK_MS = 5000;
/**
 * The maximum number of entries in a batch. A shorter batch means that the reader has reached the end of the
 * stream.
 */
export const BATCH_SIZE = 100;

/**
 * Yields batches of stream entries in order until `signal` is aborted, and an empty batch after `blockMs`
 * without entries. Uses its own connection and waits while Redis is unavailable or full.
 */
export async function* readBatches(
  redis: RedisHandle,
  options: ReadBatchesOptions,
): AsyncGenerator<StreamEntry[], void, undefined> {
  const { from, signal, blockMs = BLOCK_MS, onGap } = options;
  if (from !== '$' && !isStreamId(from)) {
    throw new JobsError('event.bad-position', 'The position to read events from is not a valid stream id.', {
      advice: 'Use the id of an event, 0 for all events, or $ for future events.',
    });
  }
  if (signal.aborted) return;
  const client = redis.duplicateForBlocking();
  // Disconnect immediately on abort, even if the caller never requests another batch.
  const disconnectClient = (): void => client.disconnect();
  signal.addEventListener('abort', disconnectClient, { once: true });
  const streamKey = keys.events(redis.prefix);
  let afterId: string | undefined = from === '$' ? undefined : from;
  try {
    for (;;) {
      const batch = await retryUntilAborted(signal, () =>
        unlessAborted(readNextBatch(client, streamKey, afterId, blockMs), signal),
      );
      if (batch === undefined) return;
      if (batch.gap !== undefined) onGap?.(batch.gap);
      afterId = batch.after;
      yield batch.entries;
    }
  } finally {
    signal.removeEventListener('abort', disconnectClient);
    client.disconnect();
  }
}

interface Step {
  readonly entries: StreamEntry[];
  readonly after: string;
  readonly gap: EventGap | undefined;
}

async function readNextBatch(
  client: Redis,
  streamKey: string,
  after: string | undefined,
  blockMs: number,
): Promise<Step> {
  if (after === undefined) {
    const streamInfo = await readStreamInfo(client, streamKey);
    return { entries: [], after: streamInfo?.lastGenerated ?? STREAM_START, gap: undefined };
  }
  // Read the entries and the state of the stream in one transaction. Otherwise entries trimmed in between would be lost
  // without a gap report.
  const replies = await client
    .multi()
    .xinfo('STREAM', streamKey)
    .xread('COUNT', BATCH_SIZE, 'STREAMS', streamKey, after)
    .exec();
  const [infoReply, readReply] = replies!;
  if (readReply![0] !== null) throw readReply![0];
  const info = parseInfoReply(infoReply![0], infoReply![1]);
  const gap = findGapAfter(after, info);
  const resumeAfterId = chooseResumePosition(after, info);
  // Report the gap first. The next call reads from the corrected position.
  if (gap !== undefined && resumeAfterId !== after) return { entries: [], after: resumeAfterId, gap };

  const availableEntries = parseEntries(readReply![1]);
  const entries =
    availableEntries.length > 0
      ? availableEntries
      : parseEntries(
          await client.xread('COUNT', BATCH_SIZE, 'BLOCK', blockMs, 'STREAMS', streamKey, resumeAfterId),
        );
  return { entries, after: entries.at(-1)?.id ?? resumeAfterId, gap };
}

async function readStreamInfo(client: Redis, streamKey: string): Promise<StreamInfo | undefined> {
  try {
    return parseStreamInfo((await client.xinfo('STREAM', streamKey)) as unknown[]);
  } catch (error) {
    return parseInfoReply(error as Error, undefined);
  }
}

function parseInfoReply(error: Error | null, reply: unknown): StreamInfo | undefined {
  if (error === null) return parseStreamInfo(reply as unknown[]);
  if (/no such key/.test(error.message)) return undefined;
  throw error;
}

function parseEntries(reply: unknown): StreamEntry[] {
  const [streamReply] = (reply ?? []) as readonly (readonly [string, readonly RawEntry[]])[];
  return (streamReply?.[1] ?? []).map(([id, fields]) => toStreamEntry(id, fields ?? []));
}

/**
 * Returns the id of the newest entry. A reader that starts from it receives every event emitted after this
 * call.
 */
export async function lastEventId(redis: RedisHandle): Promise<string> {
  const newestEntries = await orRedisError(
    redis.client.xrevrange(keys.events(redis.prefix), '+', '-', 'COUNT', 1),
  );
  return newestEntries[0]?.[0] ?? STREAM_START;
}

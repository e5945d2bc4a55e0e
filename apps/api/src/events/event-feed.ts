import {
  type CloudEvent,
  compareStreamIds,
  type EventGap,
  lastEventId,
  readEvents,
  type RedisHandle,
  type StreamedEvent,
} from '@etcd-kloset/jobs/internal';
import { unlessAborted } from '@etcd-kloset/timing';
import { type EventHubService } from '../event-hub/event-hub.service.ts';

type PastItem =
  | { readonly is: 'event'; readonly streamed: StreamedEvent }
  /** Events after `after` may be missing: the stream has dropped them. */
  | { readonly is: 'gap'; readonly gap: EventGap };

/**
 * A feed starts with a `position` item, so that a client can resume even if it disconnects before the first
 * event.
 */
export type FeedItem = PastItem | { readonly is: 'position'; readonly id: string };

/** Whether a reader gets an event. It returns a promise if the decision needs a lookup. */
export type EventFilter = (event: CloudEvent) => boolean | Promise<boolean>;

interface FeedOptions {
  /** The id of the last event that the reader saw. Later events are replayed first. */
  readonly after: string | undefined;
  readonly signal: AbortSignal;
  /** Selects the reader's events. Events that the filter rejects are not buffered. */
  readonly isWanted: EventFilter;
  /** Called when the feed ends because the reader is too far behind. The reader can reconnect and resume. */
  readonly onTooSlow: () => void;
}

const STREAM_START = '0-0';

/** The maximum number of events that are buffered for one reader. */
export const MAX_BUFFERED_EVENTS = 1000;

export interface EventFeed {
  /** Ends when the signal is aborted. */
  readonly items: AsyncIterable<FeedItem>;
  /** The id at which to resume, or undefined until the start of the feed is known. */
  getResumeId(): string | undefined;
}

/**
 * The events for one reader, each once and in order: first the stored events since `after`, then live events
 * from the hub.
 */
export function openEventFeed(
  redis: RedisHandle,
  hub: EventHubService,
  { after: afterEventId, signal, isWanted, onTooSlow }: FeedOptions,
): EventFeed {
  const liveEvents = new LiveEvents(isWanted, onTooSlow);
  let lastSeenId: string | undefined;

  async function* iterateItems(): AsyncGenerator<FeedItem, void, undefined> {
    // Subscribe before the replay, so that events that arrive during it are buffered.
    const stopListening = hub.listen(
      (streamedEvent) => liveEvents.add(streamedEvent),
      (gap) => liveEvents.addGap(gap),
    );
    const endLiveEvents = (): void => liveEvents.end();
    if (signal.aborted) endLiveEvents();
    else signal.addEventListener('abort', endLiveEvents, { once: true });
    try {
      const replayEndId = await awaitUnlessAborted(signal, () =>
        hub.whenReady.then(() => lastEventId(redis)),
      );
      if (replayEndId === undefined) return;
      lastSeenId = afterEventId ?? replayEndId;
      yield { is: 'position', id: lastSeenId };
      for await (const item of replayStoredEvents(redis, lastSeenId, replayEndId, signal)) {
        if (item.is === 'gap' || (await isWanted(item.streamed.event))) yield item;
        if (item.is === 'event') lastSeenId = item.streamed.id;
      }
      for await (const item of liveEvents.iterateWantedItems()) {
        // Reset the position after a gap, because new ids can be lower than the old ones if Redis has lost its data.
        if (item.is === 'gap') lastSeenId = STREAM_START;
        if (item.is === 'gap' || compareStreamIds(item.streamed.id, lastSeenId) > 0) yield item;
      }
    } finally {
      signal.removeEventListener('abort', endLiveEvents);
      stopListening();
    }
  }

  return {
    items: iterateItems(),
    getResumeId: () => {
      const { lastProcessedId } = liveEvents;
      return lastSeenId === undefined ||
        lastProcessedId === undefined ||
        compareStreamIds(lastProcessedId, lastSeenId) < 0
        ? lastSeenId
        : lastProcessedId;
    },
  };
}

async function awaitUnlessAborted<Result>(
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await unlessAborted(work(), signal);
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** Replays the stored events after `after`, up to and including `end`. */
async function* replayStoredEvents(
  redis: RedisHandle,
  afterEventId: string,
  endEventId: string,
  signal: AbortSignal,
): AsyncGenerator<PastItem, void, undefined> {
  const replayAbortController = new AbortController();
  const pendingGaps: EventGap[] = [];
  if (compareStreamIds(endEventId, afterEventId) === 0) return;
  const events = readEvents(redis, {
    from: afterEventId,
    signal: AbortSignal.any([signal, replayAbortController.signal]),
    onGap: (gap) => pendingGaps.push(gap),
  });
  for await (const streamedEvent of events) {
    for (const gap of pendingGaps.splice(0)) yield { is: 'gap', gap };
    yield { is: 'event', streamed: streamedEvent };
    if (compareStreamIds(streamedEvent.id, endEventId) >= 0) return;
  }
}

class LiveEvents {
  readonly #isWanted: FeedOptions['isWanted'];
  readonly #onTooSlow: () => void;
  readonly #pendingItems: { readonly item: PastItem; readonly isWanted: true | Promise<boolean> }[] = [];
  #wake: () => void = () => undefined;
  #hasEnded = false;
  /** True while the reader has consumed everything and waits for the next event. */
  #isReaderWaiting = false;
  #lastReceivedId: string | undefined;
  /** The id up to which every event was delivered or filtered out. */
  lastProcessedId: string | undefined;

  constructor(isWanted: FeedOptions['isWanted'], onTooSlow: () => void) {
    this.#isWanted = isWanted;
    this.#onTooSlow = onTooSlow;
  }

  add(streamedEvent: StreamedEvent): void {
    const filterResult = !this.#hasEnded && this.#isWanted(streamedEvent.event);
    this.#lastReceivedId = streamedEvent.id;
    if (filterResult === false) {
      if (this.#isReaderWaiting && this.#pendingItems.length === 0) this.lastProcessedId = streamedEvent.id;
      return;
    }
    if (this.#pendingItems.length < MAX_BUFFERED_EVENTS) {
      this.#pendingItems.push({ item: { is: 'event', streamed: streamedEvent }, isWanted: filterResult });
      this.#wake();
      return;
    }
    this.end();
    this.#onTooSlow();
  }

  addGap(gap: EventGap): void {
    if (this.#hasEnded) return;
    this.#pendingItems.push({ item: { is: 'gap', gap }, isWanted: true });
    this.#wake();
  }

  end(): void {
    this.#hasEnded = true;
    this.#pendingItems.length = 0;
    this.#wake();
  }

  async *iterateWantedItems(): AsyncGenerator<PastItem, void, undefined> {
    while (!this.#hasEnded) {
      for (const { item, isWanted } of this.#pendingItems.splice(0)) {
        if (await isWanted) yield item;
        if (item.is === 'event') this.lastProcessedId = item.streamed.id;
      }
      if (!this.#isIdle()) continue;
      this.lastProcessedId = this.#lastReceivedId;
      this.#isReaderWaiting = true;
      await new Promise<void>((resolve) => (this.#wake = resolve));
      this.#isReaderWaiting = false;
    }
  }

  #isIdle(): boolean {
    return !this.#hasEnded && this.#pendingItems.length === 0;
  }
}

import { type EventGap, type StreamedEvent, lastEventId, readEvents } from '@etcd-kloset/jobs/internal';
import { BOOT, type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';

type Listener = (streamedEvent: StreamedEvent) => void;

type GapListener = (gap: EventGap) => void;

/** Every replica reads all events, so it reads them in batches. */
const PAUSE_MS = 200;

/** Reads the event stream once for the whole process and passes each event to its listeners, to save Redis connections. */
@Injectable()
export class EventHubService implements OnApplicationShutdown {
  /** Resolves once the start position is known. No event that is emitted afterwards is missed. */
  readonly whenReady: Promise<unknown>;
  readonly #gapHandlerByListener = new Map<Listener, GapListener | undefined>();
  readonly #reader: Background;

  constructor(@Inject(BOOT) { redis, log }: Pick<Boot, 'redis' | 'log'>) {
    const readyResolvers = Promise.withResolvers<undefined>();
    this.whenReady = readyResolvers.promise;
    // After a failure, reading resumes at this id.
    let resumeAfterEventId: string | undefined;
    // These commands wait while Redis is unavailable.
    this.#reader = startBackgroundLoop({ name: 'events', log, everyMs: 1000 }, async (signal) => {
      resumeAfterEventId ??= await unlessAborted(lastEventId(redis), signal);
      readyResolvers.resolve(undefined);
      const events = readEvents(redis, {
        from: resumeAfterEventId,
        signal,
        pauseMs: PAUSE_MS,
        onGap: (gap) => {
          log.warn('Some events were lost: the event stream has a gap.', { ...gap });
          for (const onGap of this.#gapHandlerByListener.values()) onGap?.(gap);
        },
        onUnreadable: ({ id, type, error }) => log.warn('An event cannot be read.', { id, type, error }),
      });
      for await (const streamedEvent of events) {
        resumeAfterEventId = streamedEvent.id;
        for (const listener of this.#gapHandlerByListener.keys()) listener(streamedEvent);
      }
    });
  }

  /** Subscribes to all future events. @returns a function that unsubscribes */
  listen(listener: Listener, onGap?: GapListener): () => void {
    this.#gapHandlerByListener.set(listener, onGap);
    return () => this.#gapHandlerByListener.delete(listener);
  }

  onApplicationShutdown(): Promise<void> {
    return this.#reader.stop();
  }
}

import { type CloudEvent, events } from '@etcd-kloset/client';
import { useDocumentVisibility } from '@mantine/hooks';
import { useEffect, useRef, useState } from 'react';
import { API_URL } from '../api/client.ts';

interface EventOptions {
  readonly types: CloudEvent['type'][];
  readonly cluster: string | undefined;
  readonly lookBackMs: number;
  /** How many events to keep. Older ones are dropped. */
  readonly limit: number;
  /** A further filter, for when the event type alone is not enough. */
  readonly filter?: (event: CloudEvent) => boolean;
  /** Called once for each batch of events that happened after the page was opened. */
  readonly onNewEvents?: () => void;
}

/** Past events arrive in a burst when the stream opens, so rendering is batched. */
const RENDER_INTERVAL_MS = 200;
/** The stream does not mark the end of the past events, so they get this long to arrive. */
const BACKLOG_MS = 1000;

/**
 * Streams recent and live events, newest first. The options are read only once: to change them, give the
 * component a new `key`.
 * Over HTTP/1.1, all tabs of a browser share six connections. A page therefore opens one stream, and a hidden
 * tab closes it and catches up when it becomes visible.
 */
export function useEvents(eventOptions: EventOptions) {
  const [initialOptions] = useState(() => ({ ...eventOptions, since: Date.now() }));
  const isVisible = useDocumentVisibility() === 'visible';
  const streamStateRef = useRef({
    seen: [] as readonly CloudEvent[],
    after: `${initialOptions.since - initialOptions.lookBackMs}-0`,
  });
  const [seenEvents, setSeenEvents] = useState<readonly CloudEvent[]>([]);
  const [isConnectionLost, setConnectionLost] = useState(false);
  const [isLoading, setLoading] = useState(true);
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    if (!isVisible) return undefined;
    const { types, cluster, limit, since: mountedAtMs, filter, onNewEvents } = initialOptions;
    const abortController = new AbortController();
    let hasNewEvents = false;
    let connectedAtMs = Infinity;
    const renderTimer = setInterval(() => {
      setSeenEvents(streamStateRef.current.seen);
      if (performance.now() - connectedAtMs > BACKLOG_MS) setLoading(false);
      if (hasNewEvents) onNewEvents?.();
      hasNewEvents = false;
    }, RENDER_INTERVAL_MS);
    const fetchEventStream = async (request: Request): Promise<Response> => {
      const response = await fetch(request);
      if (response.ok) {
        setConnectionLost(false);
        connectedAtMs = performance.now();
      }
      return response;
    };
    const followEvents = async (): Promise<void> => {
      const { after: lastEventId } = streamStateRef.current;
      const options = {
        types,
        cluster,
        after: lastEventId,
        signal: abortController.signal,
        onLost: () => setConnectionLost(true),
      };
      for await (const { id, event } of events({ url: API_URL, fetch: fetchEventStream }, options)) {
        streamStateRef.current.after = id;
        if (filter?.(event) === false) continue;
        // Delivery is at least once, so drop an earlier copy of this event.
        const eventsWithoutDuplicate = streamStateRef.current.seen.filter((each) => each.id !== event.id);
        streamStateRef.current.seen = [event, ...eventsWithoutDuplicate].slice(0, limit);
        hasNewEvents ||= Date.parse(event.time) >= mountedAtMs;
      }
    };
    followEvents().catch(setError);
    return () => {
      clearInterval(renderTimer);
      abortController.abort();
    };
  }, [initialOptions, isVisible]);
  return { seen: seenEvents, isLost: isConnectionLost, isLoading: isLoading && !isConnectionLost, error };
}

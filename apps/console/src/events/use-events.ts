import { type CloudEvent, events } from '@etcd-kloset/client';
import { useDocumentVisibility } from '@mantine/hooks';
import { useEffect, useRef, useState } from 'react';
import { API_URL } from '../api/client.ts';

interface Wanted {
  readonly types: CloudEvent['type'][];
  readonly cluster: string | undefined;
  readonly lookBackMs: number;
  /** Older ones are dropped. */
  readonly most: number;
  /** Where the type does not tell. */
  readonly isWanted?: (event: CloudEvent) => boolean;
  /** Told when something has happened while the view is open: once for all that come together. */
  readonly onNew?: () => void;
}

/** Many come at once in the beginning: they are drawn together. */
const DRAW_EVERY_MS = 200;

/**
 * What happened lately, and then what happens; the newest first. What is wanted at first holds: a view that wants others gets a new `key`.
 *
 * Over HTTP/1.1 a browser has six connections for all its tabs. So a view listens once, and a hidden tab not at all: it catches up when it is shown.
 */
export function useEvents(given: Wanted) {
  const [wanted] = useState(() => ({ ...given, since: Date.now() }));
  const isShown = useDocumentVisibility() === 'visible';
  const heard = useRef({ seen: [] as readonly CloudEvent[], after: `${wanted.since - wanted.lookBackMs}-0` });
  const [seen, setSeen] = useState<readonly CloudEvent[]>([]);
  const [isLost, setLost] = useState(false);
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    if (!isShown) return undefined;
    const { types, cluster, most, since, isWanted, onNew } = wanted;
    const end = new AbortController();
    let hasNew = false;
    const drawing = setInterval(() => {
      setSeen(heard.current.seen);
      if (hasNew) onNew?.();
      hasNew = false;
    }, DRAW_EVERY_MS);
    const connect = async (request: Request): Promise<Response> => {
      const answer = await fetch(request);
      if (answer.ok) setLost(false);
      return answer;
    };
    const follow = async (): Promise<void> => {
      const { after } = heard.current;
      const options = { types, cluster, after, signal: end.signal, onLost: () => setLost(true) };
      for await (const { id, event } of events({ url: API_URL, fetch: connect }, options)) {
        heard.current.after = id;
        if (isWanted?.(event) === false) continue;
        // An event may be told twice.
        const others = heard.current.seen.filter((each) => each.id !== event.id);
        heard.current.seen = [event, ...others].slice(0, most);
        hasNew ||= Date.parse(event.time) >= since;
      }
    };
    follow().catch(setError);
    return () => {
      clearInterval(drawing);
      end.abort();
    };
  }, [wanted, isShown]);
  return { seen, isLost, error };
}

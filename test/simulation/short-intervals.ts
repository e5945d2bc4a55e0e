/* Changes a history so that its followers write recent segments, roll-ups and header indexes, and so that damage hits those. */
import { type HistoryEvent } from './events.ts';
import { Random } from './runtime/random.ts';

/** An index needs ten segments in a period that has ended, and a roll-up holds a minute. */
const LONG_WRITE = { count: 24, everySeconds: 62 };

export function addShortIntervals(seed: number, events: readonly HistoryEvent[]): HistoryEvent[] {
  const random = new Random(`short intervals ${seed}`);
  const change = (event: HistoryEvent): object => {
    if (event.type === 'start follower')
      return { intervalSeconds: random.pick([1, 1, 3, event.intervalSeconds]) };
    if (event.type === 'write') return random.oneIn(8) ? LONG_WRITE : {};
    if (event.type !== 'damage' || event.object !== 'followed') return {};
    return {
      object: random.pick(['followed', '0-recent', '0-index', 'ordinary segments', 'ordinary segments']),
    };
  };
  return events.map((event) => ({ ...event, ...change(event) }));
}

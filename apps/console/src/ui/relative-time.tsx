import { useSyncExternalStore } from 'react';
import { formatRelativeTime } from './format.ts';
import { formatTime } from './time.ts';

/** Shows a time such as `3 h ago`, with the exact time as a tooltip. */
export function RelativeTime({ time }: { readonly time: string }) {
  const now = useNow();
  return (
    <time dateTime={time} title={formatTime(time)} className="nowrap">
      {formatRelativeTime(time, now)}
    </time>
  );
}

const TICK_MS = 10_000;
const listeners = new Set<() => void>();
let timer: ReturnType<typeof setInterval> | undefined;
let cachedNowMs = 0;

/** Returns the current time, and renders the component again every ten seconds. */
function useNow(): number {
  return useSyncExternalStore(subscribeToClockTicks, getCachedNow);
}

/** React needs the same value throughout a render, so the clock is read at most once a second. */
function getCachedNow(): number {
  if (Math.abs(Date.now() - cachedNowMs) >= 1000) cachedNowMs = Date.now();
  return cachedNowMs;
}

/** All components share one timer, because a list can show hundreds of timestamps. */
function subscribeToClockTicks(onTick: () => void): () => void {
  listeners.add(onTick);
  timer ??= setInterval(() => {
    for (const notify of listeners) notify();
  }, TICK_MS);
  return () => {
    listeners.delete(onTick);
    if (listeners.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  };
}

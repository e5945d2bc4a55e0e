export {
  createLimiter,
  forEachConcurrently,
  mapConcurrently,
  mapConcurrentlyInOrder,
} from './concurrency.ts';
export { exponentialDelayMs } from './exponential-delay.ts';
export { keepThreadPoolAwake } from './keep-thread-pool-awake.ts';
export { mapWithYields } from './map-with-yields.ts';
export { parseDuration, parseFutureTime, parsePastTime, parseTargetTime } from './parse-time.ts';
export { pollUntil } from './poll-until.ts';
export { type Release, Semaphore } from './semaphore.ts';
export { unlessAborted, withTimeout, withTimeoutOr } from './timeouts.ts';
export { formatDuration } from './format-duration.ts';
export { getUtcOffsetMs } from './utc-offset.ts';
export { DAY_MS, HOUR_MS, MINUTE_MS } from './units.ts';

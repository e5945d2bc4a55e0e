/** The back-off after `failureCount` failures in a row: it doubles from `firstMs` up to `longestMs`. The caller adds any jitter. */
export function exponentialDelayMs(firstMs: number, longestMs: number, failureCount: number): number {
  // The exponent is limited, because zero times an infinite power is NaN.
  return Math.min(longestMs, firstMs * 2 ** Math.min(failureCount - 1, 50));
}

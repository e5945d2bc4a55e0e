const INTERVAL_MS = 5000;

/**
 * Gives Node's thread pool a trivial request every few seconds, without keeping the process alive.
 *
 * glibc can lose the signal that wakes a thread of the pool (https://sourceware.org/bugzilla/show_bug.cgi?id=25847). The
 * request then stays queued until the next one arrives, so a backup or restore that awaits only that request would hang.
 */
export function keepThreadPoolAwake(): void {
  const timer: unknown = setInterval(
    () => void crypto.subtle.digest('SHA-256', new Uint8Array(1)),
    INTERVAL_MS,
  );
  // The cast is needed because the web console compiles this library with browser types, where a timer has no `unref`.
  (timer as { unref(): void }).unref();
}

import { type Cluster, type Store } from '@etcd-kloset/kloset';
import { withSignal } from '@etcd-kloset/storage';

/**
 * Returns the signal's abort reason, if there is one, in place of the error, because aborted work can fail with many
 * different errors.
 */
export function preferAbortReason(error: unknown, signal: AbortSignal | undefined): unknown {
  return signal?.aborted === true ? signal.reason : error;
}

/**
 * The longest that a loop may block the event loop. Timers must keep running, because one renews a job's
 * lock.
 */
const MAX_BLOCKING_MS = 20;

/**
 * Returns a function for a long, mostly synchronous loop to await at every step. It yields to the event loop
 * at intervals, and then throws if the signal is aborted.
 */
export function createEventLoopYielder(signal: AbortSignal | undefined): () => Promise<void> | undefined {
  let lastYieldAt = performance.now();
  return () => {
    if (performance.now() - lastYieldAt < MAX_BLOCKING_MS) return undefined;
    return new Promise<void>((resolve) => setImmediate(resolve)).then(() => {
      signal?.throwIfAborted();
      lastYieldAt = performance.now();
    });
  };
}

/**
 * Runs a generator to completion, yielding to the event loop between steps. Throws if the signal is aborted.
 */
export async function runWithYields<Result>(
  steps: Generator<undefined, Result, undefined>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  const yieldIfDue = createEventLoopYielder(signal);
  for (;;) {
    await yieldIfDue();
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Wraps a store so that every request to it fails with the signal's reason once the signal is aborted. */
export function abortableStore(store: Store, signal: AbortSignal | undefined): Store {
  return signal === undefined ? store : { ...store, storage: withSignal(store.storage, signal) };
}

export function abortableCluster(cluster: Cluster, signal: AbortSignal | undefined): Cluster {
  return { ...cluster, store: abortableStore(cluster.store, signal) };
}

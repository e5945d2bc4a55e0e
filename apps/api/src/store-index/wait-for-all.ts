import { withTimeoutOr } from '@etcd-kloset/timing';

/**
 * Waits for all promises to settle, but at most `ms`, so that an unresponsive store cannot block a request.
 */
export async function waitForAllWithTimeout(works: readonly Promise<unknown>[], ms: number): Promise<void> {
  await withTimeoutOr(Promise.allSettled(works), ms, () => undefined);
}
